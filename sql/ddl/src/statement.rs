//! Which statement is carried out where.

use super::Ddl;
use grammar::Utility;
use grammar::ast::{Ident, ObjectName, Statement, TypeDefinition};
use sql::common::names::fold;
use sql::prepare::catalog_write::CatalogWrite;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    /// Runs a statement; the command tag.
    pub(super) async fn statement(&mut self, statement: &Statement) -> SqlResult<String> {
        match statement {
            Statement::Utility(utility) => self.utility(utility).await,
            // SELECT INTO is the older form of CREATE TABLE AS.
            Statement::Query(query) => self.select_into(query).await,
            _ if let Some(write) = CatalogWrite::of(statement) => self.write_catalog(&write).await,
            other => Err(SqlError::not_supported(format!("{} is not supported", other.tag()))),
        }
    }

    /// The same for what is no query.
    pub(super) async fn utility(&mut self, utility: &Utility) -> SqlResult<String> {
        match utility {
            // Arms that return have a command tag of their own, such as `SELECT 3`.
            Utility::CreateTableAs(create) => return self.create_table_as(create).await,
            Utility::CreateView(create) if create.materialized => {
                return self.create_materialized_view(create).await;
            }

            Utility::CreateTable(create) => self.create_table(create).await?,
            Utility::CreateIndex(create) => self.create_index(create).await?,
            Utility::CreateView(create) => self.create_view(create).await?,
            Utility::CreateSequence { name, temporary, if_not_exists, options } => {
                self.create_sequence(name, *temporary, *if_not_exists, options).await?
            }
            Utility::AlterTable(alter) => self.alter_table(alter).await?,
            Utility::Truncate(truncate) => self.truncate(truncate).await?,
            Utility::Drop(drop) => self.drop_statement(drop).await?,
            Utility::RenameSchema { name, to } => self.rename_schema(&fold(name), fold(to)).await?,

            Utility::CreateType { name, definition: TypeDefinition::Shell }
                if self.is_built_in_script() =>
            {
                self.create_coded_type(name).await?
            }
            Utility::CreateType { name, definition } => self.create_type(name, definition).await?,
            Utility::RenameType { name, to } => {
                let ty = self.own_type(name)?;
                self.rename_type(&ty, fold(to)).await?
            }
            Utility::AddLabel { name, label } => self.add_value(name, label).await?,
            Utility::RenameLabel { name, from, to } => self.rename_label(name, from, to).await?,

            Utility::CreateExtension(create) => self.create_extension(create).await?,
            Utility::CreateOperator(create) => self.create_operator(create).await?,
            Utility::AlterOperator(alter) => self.alter_operator(alter).await?,
            Utility::DropOperator(drop) => self.drop_operators(drop).await?,
            Utility::CreateOperatorClass(create) => self.create_operator_class(create).await?,
            Utility::DropOperatorClass(drop) => self.drop_operator_classes(drop).await?,
            other => self.change_other(other).await?,
        }
        Ok(utility.tag())
    }

    /// Schemas, databases, roles, and what is attached to tables.
    async fn change_other(&mut self, utility: &Utility) -> SqlResult<()> {
        match utility {
            Utility::CreateSchema { name, owner, if_not_exists, elements } => {
                let names = (name.as_ref(), owner.as_ref());
                self.create_filled_schema(names, *if_not_exists, elements).await?;
            }
            Utility::Role(command) => self.role_command(command).await?,
            Utility::Grant(grant) => {
                let before = self.view();
                self.grant(grant).await?;
                self.note_initial_acls(&before.catalog).await?;
            }
            Utility::Policy(command) => self.policy_command(command).await?,
            Utility::EventTrigger(command) => self.event_trigger(command).await?,
            Utility::Replication(command) => Box::pin(self.replication_command(command)).await?,
            Utility::Tablespace(command) => Box::pin(self.tablespace_command(command)).await?,
            Utility::Foreign(command) => Box::pin(self.foreign_command(command)).await?,
            Utility::Rule(command) => self.rule_command(command).await?,
            Utility::Definition(command) => Box::pin(self.definition(command)).await?,
            Utility::Preset { of, change, .. } => self.change_preset(of, change).await?,
            Utility::Reindex(reindex) => self.reindex(reindex).await?,
            Utility::Cluster { table: Some(table), index } => {
                self.cluster(table, index.as_ref()).await?
            }
            // CLUSTER alone repeats earlier ones. Rows always lie in the order of their key.
            Utility::Cluster { table: None, .. } => {}
            Utility::CreateStatistics(create) => self.create_statistics(create).await?,
            Utility::AlterStatistics { name, if_exists, change } => {
                self.alter_statistics(name, *if_exists, change).await?
            }
            Utility::DropStatistics { names, if_exists } => {
                self.drop_statistics(names, *if_exists).await?
            }
            Utility::OwnLargeObject { oid, owner } => self.own_large_object(*oid, owner).await?,
            Utility::CreateDatabase { name, options } => {
                self.create_database(name, options).await?
            }
            Utility::RenameDatabase { name, to } => self.rename_database(name, to).await?,
            Utility::AlterDatabase { name, options } => {
                self.alter_database(&crate::drop::plain_name(name), options).await?
            }
            Utility::DropDatabase { name, if_exists, force } => {
                self.drop_database(std::slice::from_ref(name), *if_exists, *force).await?
            }
            other => self.change_code(other).await?,
        }
        Ok(())
    }

    /// Types, triggers, functions and casts.
    async fn change_code(&mut self, utility: &Utility) -> SqlResult<()> {
        match utility {
            Utility::CreateBaseType { name, options } => {
                self.create_base_type(name, options).await?
            }
            Utility::AlterType { name, changes, cascade } => {
                self.change_attributes(name, changes, *cascade).await?
            }
            Utility::Domain(command) => self.domain(command).await?,
            Utility::AlterExtension { name, change } => self.alter_extension(name, change).await?,

            Utility::CreateTrigger(create) => self.create_trigger(create).await?,
            Utility::DropTrigger { if_exists, name, table, cascade } => {
                self.drop_trigger(name, table, *if_exists, *cascade).await?
            }
            Utility::RenameTrigger { name, table, to } => {
                self.rename_trigger(name, table, to).await?
            }

            Utility::CreateFunction(create) => self.create_function(create).await?,
            Utility::CreateAggregate(create) => self.create_aggregate(create).await?,
            Utility::DropFunction { kind, if_exists, functions, cascade } => {
                self.drop_functions(*kind, functions, *if_exists, *cascade).await?
            }
            Utility::AlterFunction { kind, function, change } => {
                self.alter_function(*kind, function, change).await?
            }

            Utility::CreateCast { types, method, applies } => {
                self.create_cast(types, method, *applies).await?
            }
            Utility::DropCast { types, if_exists, cascade } => {
                self.drop_cast(types, *if_exists, *cascade).await?
            }
            other => self.change_relation(other).await?,
        }
        Ok(())
    }

    /// Changes of sequences.
    async fn change_relation(&mut self, utility: &Utility) -> SqlResult<()> {
        match utility {
            Utility::AlterSequence { name, if_exists, options, restart } => {
                self.alter_sequence(name, *if_exists, options, *restart).await?
            }
            Utility::RenameSequence { name, if_exists, to } => {
                self.rename_sequence(name, *if_exists, to).await?
            }
            other => self.change_index(other).await?,
        }
        Ok(())
    }

    /// Changes of indexes, and of relations of all kinds.
    async fn change_index(&mut self, utility: &Utility) -> SqlResult<()> {
        match utility {
            Utility::AlterIndex { name, if_exists, change } => {
                if self.is_there(name, *if_exists)? {
                    let found = self.find_owned(name)?;
                    self.alter_index(found, change).await?;
                }
            }
            Utility::AttachIndex { name, if_exists, partition } => {
                if self.is_there(name, *if_exists)? {
                    let found = self.find_owned(name)?;
                    self.attach_index(found, partition).await?;
                }
            }

            Utility::SetSchema { kind, name, if_exists, schema } => {
                if self.is_there(name, *if_exists)? {
                    let found = self.find_to_alter(*kind, name)?;
                    self.move_to_schema(&found, &fold(schema)).await?;
                }
            }
            Utility::Refresh { name, is_concurrent, with_data } => {
                self.refresh(name, *is_concurrent, *with_data).await?
            }
            other => self.change_comment(other).await?,
        }
        Ok(())
    }

    /// COMMENT ON.
    async fn change_comment(&mut self, utility: &Utility) -> SqlResult<()> {
        match utility {
            Utility::CommentOnTrigger { name, table, text } => {
                self.comment_on_trigger(name, table, text.clone()).await?
            }
            Utility::CommentOn { object, text } => {
                self.comment_on_object(object, text.as_deref()).await?
            }
            Utility::CommentOnConstraint { constraint, table, text } => {
                self.comment_on_constraint(constraint, table, text.clone()).await?
            }
            Utility::CommentOnFunction { kind, function, text } => {
                let found = self.function_named(*kind, function)?;
                self.set_comment(found.oid, text.clone()).await?;
            }
            other => return Err(SqlError::internal(format!("{other:?} is no DDL"))),
        }
        Ok(())
    }

    async fn rename_sequence(
        &mut self,
        name: &ObjectName,
        if_exists: bool,
        to: &Ident,
    ) -> SqlResult<()> {
        if !self.is_there(name, if_exists)? {
            return Ok(());
        }
        let found = self.find_owned_sequence(name)?;
        self.rename_relation(&found, fold(to)).await
    }
}
