//! Existing relations that a statement names.

use super::Ddl;
use super::messages::{not_of_kind, system_catalog};
use super::schema::check_schema_exists;
use super::table_facts::is_materialized_view;
use catalog::{Table, TableKind};
use grammar::ast::{ObjectName, ObjectType};
use plan::CatalogView;
use sql::common::missing::missing_relation;
use sql::common::names::simple;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// An existing relation of any kind.
    pub(crate) fn find(&mut self, name: &ObjectName) -> SqlResult<catalog::Relation> {
        let (schema, relation) = self.qualified(name)?;
        let view = self.view();

        // A role without USAGE on the schema must not learn what is in it.
        if let Some(schema) = &schema {
            view.check_schema(schema)?;
        }
        if let Some(found) = view.find(schema.as_deref(), &relation) {
            return Ok(found.clone());
        }

        // PostgreSQL reports a missing schema before a missing relation.
        check_schema_exists(&view, schema.as_deref())?;
        Err(missing_relation(schema.as_deref(), &relation))
    }

    /// An existing relation that the session's role has to own.
    pub(super) fn find_owned(&mut self, name: &ObjectName) -> SqlResult<catalog::Relation> {
        let found = self.find(name)?;
        self.view().need_owner(found.oid())?;
        Ok(found)
    }

    /// The same for ALTER of this kind. ALTER TABLE may name a relation of any kind.
    pub(super) fn find_to_alter(
        &mut self,
        kind: ObjectType,
        name: &ObjectName,
    ) -> SqlResult<catalog::Relation> {
        if kind == ObjectType::Sequence {
            return self.find_owned_sequence(name);
        }

        let found = self.find_owned(name)?;
        let fits = match kind {
            ObjectType::View => matches!(found, catalog::Relation::View(_)),
            ObjectType::MaterializedView => is_materialized_view(&found),
            ObjectType::ForeignTable => {
                matches!(&found, catalog::Relation::Table(table) if table.is_foreign())
            }
            _ => true,
        };
        if fits { Ok(found) } else { Err(not_of_kind(found.name(), &format!("a {}", kind.word()))) }
    }

    /// False, with a notice, for a missing relation that the statement names with IF EXISTS. Other errors are left to
    /// what looks the relation up.
    pub(crate) fn is_there(&mut self, name: &ObjectName, if_exists: bool) -> SqlResult<bool> {
        match self.find(name) {
            Err(error) if if_exists && is_missing(&error) => {
                // PostgreSQL's notice does not name the schema.
                self.skip(&missing_relation(None, &simple(name)).message);
                Ok(false)
            }
            _ => Ok(true),
        }
    }

    /// An existing table that can be changed.
    pub(crate) fn find_table(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let table = self.find_stored(name)?;
        if table.materialized.is_some() {
            return Err(not_of_kind(&table.name, "a table"));
        }
        Ok(table)
    }

    /// An existing table that the session's role has to own.
    pub(super) fn find_owned_table(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let table = self.find_table(name)?;
        self.view().need_owner(table.oid)?;
        Ok(table)
    }

    /// An existing table or materialized view.
    pub(super) fn find_stored(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        match self.find(name)? {
            catalog::Relation::Table(table) if table.kind == TableKind::Virtual => {
                Err(system_catalog(&table.name))
            }
            catalog::Relation::Table(table) => Ok(table),
            other => Err(not_of_kind(other.name(), "a table")),
        }
    }

    /// An existing table or materialized view that the session's role has to own.
    pub(super) fn find_owned_stored(&mut self, name: &ObjectName) -> SqlResult<Arc<Table>> {
        let table = self.find_stored(name)?;
        self.view().need_owner(table.oid)?;
        Ok(table)
    }
}

/// True for the error about an object that does not exist, or whose schema does not. IF EXISTS is for these alone.
pub(crate) fn is_missing(error: &SqlError) -> bool {
    let codes = [
        sqlstate::UNDEFINED_SCHEMA,
        sqlstate::UNDEFINED_TABLE,
        sqlstate::UNDEFINED_OBJECT,
        sqlstate::UNDEFINED_FUNCTION,
    ];
    codes.contains(&error.code)
}
