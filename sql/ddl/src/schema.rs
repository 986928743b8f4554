//! CREATE, ALTER and DROP SCHEMA.

use super::Ddl;
use super::drop::plain_name;
use super::messages::required_by_system;
use super::related::{linked_to_table, owned_sequences};
use catalog::acl::right;
use catalog::{Descriptor, Header, NameKind, Oid, Relation, Schema};
use grammar::Utility;
use grammar::ast::{Ident, ObjectName};
use grammar::utility::role::RoleName;
use sql::access::denied;
use sql::common::names::fold;
use sql::depend::{Address, SCHEMA};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_schema(
        &mut self,
        name: String,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        let owner = self.view().role;
        self.create_schema_of(owner, name, if_not_exists).await
    }

    async fn create_schema_of(
        &mut self,
        owner: Oid,
        name: String,
        if_not_exists: bool,
    ) -> SqlResult<()> {
        // PostgreSQL asks for the privilege before it looks for the schema.
        self.view().need_of(self.shared.database, right::CREATE)?;
        check_not_reserved(&name)?;

        if let Some(found) = self.view().schema_named(&name) {
            return self.skip_existing(
                found.oid,
                name_taken(NameKind::Schema, &name),
                if_not_exists,
            );
        }

        // The default privileges of its owner count, whoever makes it.
        let header = Header::new(self.new_oid().await?, 0, name).owned_by(owner);
        let mut schema: Descriptor =
            Schema { header, database: self.shared.database, ..Schema::default() }.into();
        schema.header_mut().acl = self.first_acl(&schema);
        self.create_owned(schema).await
    }

    pub(super) async fn rename_schema(&mut self, name: &str, to: String) -> SqlResult<()> {
        let view = self.view();
        let schema = existing_schema(&view, name)?;
        view.need_owner(schema.oid)?;
        if view.schema_named(&to).is_some() {
            return Err(name_taken(NameKind::Schema, &to));
        }
        // As in PostgreSQL, a new name takes the same privilege as a new schema.
        view.need_of(schema.database, right::CREATE)?;
        check_not_reserved(&to)?;

        let old = self.lock(schema.oid).await?;
        let Descriptor::Schema(locked) = &old else { return Err(no_schema("")) };
        let mut new = (**locked).clone();
        new.name = to;
        self.replace(&old, Descriptor::Schema(Arc::new(new))).await
    }

    pub(super) async fn drop_schemas(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut schemas = Vec::with_capacity(names.len());
        for name in names {
            let name = plain_name(name);
            let Some(schema) = self.view().schema_named(&name).cloned() else {
                self.skip_if_exists(no_schema(&name), if_exists)?;
                continue;
            };
            if schema.database == 0 {
                return Err(required_by_system(&format!("schema {name}")));
            }

            self.view().need_owner(schema.oid)?;
            schemas.push(Address::new(SCHEMA, schema.oid));
        }

        // All go at once: objects in one schema may depend on objects in another.
        self.drop_with_dependents(&schemas, cascade).await
    }
}

fn check_not_reserved(name: &str) -> SqlResult<()> {
    if !name.starts_with("pg_") {
        return Ok(());
    }
    let message = format!("unacceptable schema name \"{name}\"");
    Err(SqlError::new(sqlstate::RESERVED_NAME, message)
        .with_detail("The prefix \"pg_\" is reserved for system schemas."))
}

pub(super) fn no_schema(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_SCHEMA, format!("schema \"{name}\" does not exist"))
}

// CREATE SCHEMA with an owner, and with objects in it.

impl Ddl<'_> {
    /// CREATE SCHEMA with an owner, and with objects in it: their names without a schema are those of the
    /// new one, and they are made by its owner.
    pub(super) async fn create_filled_schema(
        &mut self,
        (name, owner): (Option<&Ident>, Option<&RoleName>),
        if_not_exists: bool,
        elements: &[Utility],
    ) -> SqlResult<()> {
        let owner = owner.map(|owner| self.role_named(owner)).transpose()?;

        // A schema without a name is called like its owner.
        let name = match (name, &owner) {
            (Some(name), _) => fold(name),
            (None, owner) => owner.as_ref().map_or_else(String::new, |owner| owner.name.clone()),
        };

        // A role can give the schema only to roles that it is a member of.
        if let Some(owner) = &owner {
            self.view().need_membership(owner.oid)?;
        }
        if if_not_exists && !elements.is_empty() {
            return Err(SqlError::not_supported(
                "CREATE SCHEMA IF NOT EXISTS cannot include schema elements",
            ));
        }

        // Without AUTHORIZATION, the session's role makes the elements.
        let Some(owner) = owner else {
            self.create_schema(name.clone(), if_not_exists).await?;
            return self.fill_schema(name, elements).await;
        };

        self.create_schema_of(owner.oid, name.clone(), if_not_exists).await?;
        self.fill_as(owner.oid, name, elements).await
    }

    /// The elements are made in the name of the owner.
    async fn fill_as(&mut self, owner: Oid, name: String, elements: &[Utility]) -> SqlResult<()> {
        // The role of before returns even after an error.
        let before = self.shared.guc.lock().mark();
        self.shared.guc.lock().act_for(owner);
        self.tx.changed();
        let filled = self.fill_schema(name, elements).await;
        self.take_back(&before);
        filled
    }

    async fn fill_schema(&mut self, name: String, elements: &[Utility]) -> SqlResult<()> {
        // The elements find names without a schema in the new one first.
        self.first_schema = Some(name);

        // Each finds what it needs, in whatever order they are written.
        let mut elements: Vec<&Utility> = elements.iter().collect();
        elements.sort_by_key(|element| turn(element));

        for element in elements {
            Box::pin(self.utility(element)).await?;
        }
        Ok(())
    }
}

/// When an element of CREATE SCHEMA is made: sequences, tables, views, indexes, others, privileges.
fn turn(element: &Utility) -> u8 {
    match element {
        Utility::CreateSequence { .. } => 0,
        Utility::CreateTable(_) | Utility::CreateTableAs(_) => 1,
        Utility::CreateView(_) => 2,
        Utility::CreateIndex(_) => 3,
        Utility::Grant(_) => 5,
        _ => 4,
    }
}

// Existing schemas, and those in which a name is looked for.

pub(super) fn existing_schema(view: &StatementContext, name: &str) -> SqlResult<Arc<Schema>> {
    view.schema_named(name).cloned().ok_or_else(|| no_schema(name))
}

/// Fails if a name has a schema in front that does not exist.
pub(super) fn check_schema_exists(view: &StatementContext, name: Option<&str>) -> SqlResult<()> {
    match name {
        Some(name) if view.schema_named(name).is_none() => Err(no_schema(name)),
        _ => Ok(()),
    }
}

/// The schema that stands in front of a name, or the search path. A missing schema gives none.
pub(super) fn searched_schemas(view: &StatementContext, name: Option<&str>) -> Vec<Oid> {
    match name {
        Some(name) => view.schema_named(name).map(|schema| schema.oid).into_iter().collect(),
        None => view.lasting_path(),
    }
}

/// The first schema of the search path, to which new objects go.
pub(super) fn default_schema(view: &StatementContext) -> SqlResult<Arc<Schema>> {
    let message = "no schema has been selected to create in";
    let found = view.creation_schema().cloned();
    found.ok_or_else(|| SqlError::new(sqlstate::UNDEFINED_SCHEMA, message))
}

/// The OID of the session's schema for temporary objects, if it has one.
pub(super) fn temporary_schema_oid(view: &StatementContext) -> Option<Oid> {
    view.schema_named("pg_temp").map(|schema| schema.oid)
}

/// The schema, if there is one, and the plain name among the parts of a name.
pub(super) fn split_schema(parts: &[String]) -> SqlResult<(Option<&str>, &String)> {
    match parts {
        [schema, name] => Ok((Some(schema), name)),
        [name] => Ok((None, name)),
        _ => Err(SqlError::new(sqlstate::SYNTAX_ERROR, "improper qualified name")),
    }
}

/// True when a name with this schema in front, or with none, can mean a built-in object.
pub(super) fn reaches_built_in(schema: Option<&str>) -> bool {
    schema.is_none_or(|schema| schema == "pg_catalog")
}

// ALTER … SET SCHEMA.

impl Ddl<'_> {
    /// The schema that SET SCHEMA names, for an object of the schema `from`: the session's role may make
    /// objects there.
    pub(super) fn new_schema_of(&mut self, from: Oid, name: &str) -> SqlResult<Oid> {
        let view = self.view();
        let target = existing_schema(&view, name)?;
        let temporary = temporary_schema_oid(&view);

        // Where nothing moves, no rights are needed.
        if from == target.oid {
            return Ok(from);
        }

        // What is in a temporary schema ends with its session.
        if temporary.is_some_and(|t| t == from || t == target.oid) {
            return Err(SqlError::not_supported(
                "cannot move objects into or out of temporary schemas",
            ));
        }

        // Built-in schemas belong to no database and take no objects.
        if target.database == 0 {
            return Err(denied("schema", name));
        }
        view.need_of(target.oid, right::CREATE)?;
        Ok(target.oid)
    }

    /// ALTER … SET SCHEMA. A table takes its indexes and sequences along.
    pub(super) async fn move_to_schema(
        &mut self,
        relation: &Relation,
        schema: &str,
    ) -> SqlResult<()> {
        if let Relation::Index(..) = relation {
            let message = format!("cannot change schema of index \"{}\"", relation.name());
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message)
                .with_hint("Change the schema of the table instead."));
        }

        let target = self.new_schema_of(relation.schema(), schema)?;
        if relation.schema() == target {
            return Ok(());
        }
        self.check_moves_alone(relation)?;

        // With the lock of its descriptor it could not wait for other fences.
        self.fence_shared(relation.oid(), catalog::TableLock::AccessExclusive).await?;

        let view = self.view();
        for oid in moved_with(&view, relation) {
            let mut new = self.lock(oid).await?;
            let old = new.clone();
            match &mut new {
                Descriptor::Table(table) => Arc::make_mut(table).schema = target,
                Descriptor::View(view) => Arc::make_mut(view).schema = target,
                Descriptor::Sequence(sequence) => Arc::make_mut(sequence).schema = target,
                _ => return Err(SqlError::not_supported("an index stays with its table")),
            }

            if view.catalog.relation(target, old.name()).is_some() {
                let message =
                    format!("relation \"{}\" already exists in schema \"{schema}\"", old.name());
                return Err(SqlError::new(sqlstate::DUPLICATE_TABLE, message));
            }
            self.replace(&old, new).await?;
        }
        Ok(())
    }

    /// The sequence of a column moves with its table only.
    fn check_moves_alone(&mut self, relation: &Relation) -> SqlResult<()> {
        if let Relation::Sequence(sequence) = relation
            && let Some(owner) = sequence.owned_by
        {
            let message = "cannot move an owned sequence into another schema";
            let detail = linked_to_table(&self.view().catalog, sequence, owner.table);
            return Err(SqlError::not_supported(message).with_detail(detail));
        }
        Ok(())
    }
}

/// The relation and its sequences.
fn moved_with(view: &StatementContext, relation: &Relation) -> Vec<Oid> {
    // The sequences of SERIAL and IDENTITY columns have descriptors of their own. Indexes have none.
    let mut moved = vec![relation.oid()];
    moved.extend(owned_sequences(&view.catalog, relation.oid()).iter().map(|owned| owned.oid));
    moved
}
