//! Which statement is carried out where.

use super::Ddl;
use sql::prepare::classify::command_name;
use sqlparser::ast::Statement;
use types::{SqlError, SqlResult};

impl Ddl<'_> {
    pub(super) async fn statement(&mut self, statement: &Statement) -> SqlResult<String> {
        match statement {
            // Arms that return have a command tag of their own, such as `SELECT 3`.
            Statement::CreateTable(create) if create.query.is_some() => {
                return self.create_table_as(create).await;
            }
            Statement::CreateTable(create) => self.create_table(create).await?,
            // SELECT INTO is the older form of CREATE TABLE AS.
            Statement::Query(query) => return self.select_into(query).await,
            Statement::CreateIndex(create) => self.create_index(create).await?,
            Statement::CreateView(create) if create.materialized => {
                return self.create_materialized_view(create).await;
            }
            Statement::CreateView(create) => self.create_view(create).await?,
            Statement::CreateSchema { schema_name, if_not_exists, .. } => {
                self.create_schema(schema_name, *if_not_exists).await?;
            }
            Statement::CreateDatabase { db_name, if_not_exists, .. } => {
                self.create_database(db_name, *if_not_exists, &[]).await?;
            }
            Statement::CreateSequence { temporary, if_not_exists, name, sequence_options } => {
                self.create_sequence(name, *temporary, *if_not_exists, sequence_options).await?;
            }
            Statement::CreateType { name, representation } => {
                self.create_type(name, representation.as_ref()).await?;
            }
            Statement::AlterType(alter) => self.alter_type(alter).await?,
            Statement::AlterTable(alter) => return self.alter_table(alter).await,
            Statement::AlterView(alter) => self.alter_view(alter).await?,
            Statement::AlterSchema(alter) => self.alter_schema(alter).await?,
            Statement::Truncate(truncate) => self.truncate(truncate).await?,
            Statement::Comment { object_type, object_name, comment, .. } => {
                self.comment(object_type, object_name, comment.as_deref()).await?;
            }
            Statement::Drop { .. } => return self.drop_statement(statement).await,
            other => self.extension_statement(other).await?,
        }

        Ok(command_name(statement))
    }

    /// Statements on extensions, and on what these bring along: operators and their classes.
    async fn extension_statement(&mut self, statement: &Statement) -> SqlResult<()> {
        match statement {
            Statement::CreateExtension(create) => self.create_extension(create).await?,
            Statement::DropExtension(drop) => self.drop_extensions(drop).await?,
            Statement::CreateOperator(create) => self.create_operator(create).await?,
            Statement::DropOperator(drop) => self.drop_operators(drop).await?,
            Statement::CreateOperatorClass(create) => self.create_operator_class(create).await?,
            Statement::DropOperatorClass(drop) => self.drop_operator_classes(drop).await?,
            other => {
                return Err(SqlError::not_supported(format!(
                    "{} is not supported",
                    command_name(other)
                )));
            }
        }
        Ok(())
    }
}
