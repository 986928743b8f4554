//! Relations and schemas by their names, as the session's search path finds them.

use super::statement_context::StatementContext;
use crate::state::session_state::SessionState;
use catalog::{CatalogSnapshot, Oid, Schema};
use std::sync::Arc;

impl StatementContext {
    /// A schema by name; `pg_temp` is the session's own.
    pub fn schema_named(&self, name: &str) -> Option<&Arc<Schema>> {
        find_schema(&self.shared, &self.catalog, name)
    }

    pub(crate) fn schema_oid(&self, name: &str) -> Option<Oid> {
        self.schema_named(name).map(|schema| schema.oid)
    }

    /// True for the schema of this session's temporary objects.
    pub fn is_own_temp_schema(&self, schema: Oid) -> bool {
        self.schema_oid("pg_temp") == Some(schema)
    }

    /// The path without the temporary schema, in which only relations and types are found by their plain names.
    pub fn lasting_path(&self) -> Vec<Oid> {
        let temporary = self.schema_oid("pg_temp");
        self.path.iter().copied().filter(|schema| Some(*schema) != temporary).collect()
    }

    /// Where a name of anything else is looked for: in the schema that it has, or else along that path.
    pub(crate) fn schemas_to_search(&self, schema: Option<&str>) -> Vec<Oid> {
        match schema {
            Some(schema) => self.schema_oid(schema).into_iter().collect(),
            None => self.lasting_path(),
        }
    }

    /// The schemas of the path, and behind them all others of the database.
    pub(crate) fn path_with_all_schemas(&self) -> Vec<Oid> {
        let all = self.catalog.schemas(self.shared.database).map(|schema| schema.oid);
        let others = all.filter(|schema| !self.path.contains(schema));
        self.path.iter().copied().chain(others).collect()
    }

    /// The schema in which unqualified names are created.
    pub fn creation_schema(&self) -> Option<&Arc<Schema>> {
        self.path_names
            .iter()
            .find_map(|name| self.schema_named(on_path(&self.catalog, self.role, name)))
    }

    /// A relation of any kind, indexes included.
    pub fn find(&self, schema: Option<&str>, name: &str) -> Option<&catalog::Relation> {
        match schema {
            Some(schema) => self.catalog.relation(self.schema_named(schema)?.oid, name),
            None => self.catalog.find_relation(&self.path, name),
        }
    }

    /// True when an unqualified name finds this relation.
    pub(crate) fn is_visible(&self, relation: Oid) -> bool {
        self.catalog.relation_by_oid(relation).is_some_and(|found| self.finds(&found))
    }

    /// The same for a relation that is at hand.
    pub fn finds(&self, relation: &catalog::Relation) -> bool {
        // No schema that comes before its own may have a relation of this name.
        let place = self.path.iter().position(|schema| *schema == relation.schema());
        place.is_some_and(|place| {
            self.catalog.find_relation(&self.path[..place], relation.name()).is_none()
        })
    }

    /// A name, in quotes if the session's version of PostgreSQL needs them, or its settings ask for them.
    pub fn quoted(&self, name: &str) -> String {
        self.quoting().name(name)
    }

    pub(crate) fn quoting(&self) -> grammar::keywords::Quoting {
        grammar::keywords::Quoting { version: self.version, quotes_all: self.quotes_all }
    }

    /// A relation's name as it must be written here: with its schema unless the path finds it.
    pub fn display_name(&self, relation: Oid) -> String {
        let Some(found) = self.catalog.relation_by_oid(relation) else {
            return relation.to_string();
        };
        let name = self.quoted(found.name());
        if self.is_visible(relation) {
            return name;
        }
        match self.catalog.schema(found.schema()) {
            Some(schema) => format!("{}.{name}", self.quoted(&schema.name)),
            None => name,
        }
    }

    /// True for schemas that `search_path` itself names.
    pub(crate) fn is_on_explicit_path(&self, schema: Oid) -> bool {
        self.path_names.iter().any(|name| {
            let name = on_path(&self.catalog, self.role, name);
            self.schema_named(name).is_some_and(|found| found.oid == schema)
        })
    }
}

/// The schema that a part of the search path names: `$user` is the one called like the role.
pub(super) fn on_path<'n>(catalog: &'n CatalogSnapshot, role: Oid, name: &'n str) -> &'n str {
    match name {
        "$user" => catalog.role(role).map_or("$user", |role| &role.name),
        name => name,
    }
}

pub(super) fn find_schema<'c>(
    shared: &SessionState,
    catalog: &'c CatalogSnapshot,
    name: &str,
) -> Option<&'c Arc<Schema>> {
    if name == "pg_temp" {
        return catalog.schema_named(shared.database, &shared.temp_schema_name());
    }
    catalog.schema_named(shared.database, name)
}
