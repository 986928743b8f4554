//! What the binder sees of the catalog through a session.

mod casts;
mod operators;
mod relations;
mod type_lookup;

use super::view::SessionView;
use catalog::acl::right;
use catalog::{Oid, PG_CATALOG, Policy, Statistics, Table, TableKind, TriggerFiring};
use plan::catalog_view::{CatalogView, HostFunction, Relation, TypeOrder, UserCast, UserOperator};
use relations::readable;
use std::sync::Arc;
use types::{RowType, SqlError, SqlResult};

impl CatalogView for SessionView {
    fn follows_rules(&self, firing: TriggerFiring) -> bool {
        self.runs_rules(firing)
    }

    fn relation(&self, schema: Option<&str>, name: &str) -> Option<Relation> {
        self.relation_in_sight(schema, name)
    }

    fn is_anothers(&self, table: &Table) -> bool {
        table.kind == TableKind::Temporary && !self.is_own_temp_schema(table.schema)
    }

    fn relation_by_oid(&self, oid: Oid) -> Option<Relation> {
        self.note_object(oid);
        readable(&self.catalog.relation_by_oid(oid)?)
    }

    fn table_by_oid(&self, oid: Oid) -> Option<Arc<Table>> {
        self.note_object(oid);
        self.catalog.table(oid).cloned()
    }

    fn type_named(&self, schema: Option<&str>, name: &str) -> Option<Oid> {
        self.type_in_sight(schema, name)
    }

    fn row_type(&self, relation: Oid) -> Option<Oid> {
        self.type_of_rows(relation)
    }

    fn fields_of(&self, ty: Oid) -> Option<Arc<RowType>> {
        let found = types::fields_of(ty)?.clone();
        self.note_object(ty);
        Some(found)
    }

    fn relation_of_rows(&self, row_type: Oid) -> Option<Relation> {
        self.relation_by_oid(self.catalog.object_with(row_type)?.header().oid)
    }

    fn policies(&self, table: &Table, role: Option<Oid>) -> SqlResult<Option<Vec<Policy>>> {
        if let Some(notes) = &self.notes {
            notes.policies(self.role, self.row_security);
        }
        self.policies_for(table, role.unwrap_or(self.role))
    }

    fn check_schema(&self, name: &str) -> SqlResult<()> {
        match self.schema_named(name) {
            Some(schema) if !self.is_superuser => self.need_of(schema.oid, right::USAGE),
            _ => Ok(()),
        }
    }

    fn schema_name(&self, oid: Oid) -> Option<String> {
        self.catalog.schema(oid).map(|schema| schema.name.clone())
    }

    fn schema_exists(&self, name: &str) -> bool {
        self.schema_named(name).is_some()
    }

    fn referencing(&self, table: Oid) -> Vec<Arc<Table>> {
        self.tables_referring_to(table)
    }

    fn statistics(&self, table: &Table) -> Option<Arc<Statistics>> {
        let found = self.statistics_of(table.oid);
        if let Some(notes) = &self.notes {
            notes.statistics(table.oid, found.as_ref().map(|found| found.mark));
        }
        found
    }

    fn virtual_rows(&self, table: &Table) -> u64 {
        match self.transition_rows(table.oid) {
            Some(rows) => rows.len() as u64,
            None => crate::views::estimate(self, table),
        }
    }

    fn reg_oid(&self, reg_type: Oid, text: &str) -> Option<Oid> {
        self.noted_reg_oid(reg_type, text)
    }

    fn reg_problem(&self, reg_type: Oid, text: &str) -> Option<SqlError> {
        super::reg_text::problem(reg_type, text)
    }

    fn host_functions(&self, schema: Option<&str>, name: &str) -> Vec<Arc<HostFunction>> {
        super::functions::named(self, schema, name)
    }

    fn is_before_built_in(&self, schema: &str) -> bool {
        let place = |schema: Oid| self.path.iter().position(|known| *known == schema);
        let own = self.schema_oid(schema).and_then(place);
        own.is_some_and(|own| place(PG_CATALOG).is_some_and(|built_in| own < built_in))
    }

    fn function(&self, oid: Oid) -> Option<Arc<HostFunction>> {
        let found = self.catalog.function(oid)?;
        Some(Arc::new(super::functions::host_function(self, found)))
    }

    fn operators(&self, schema: Option<&str>, symbol: &str) -> Vec<UserOperator> {
        self.operators_in_sight(schema, symbol)
    }

    fn all_operators(&self, symbol: &str) -> Vec<UserOperator> {
        self.operators_anywhere(symbol)
    }

    fn type_order(&self, ty: Oid) -> TypeOrder {
        self.order_of_type(ty)
    }

    fn cast(&self, source: Oid, target: Oid) -> Option<UserCast> {
        self.written_cast(source, target)
    }

    fn is_own_database(&self, name: &str) -> bool {
        *name == *self.shared.database_name
    }

    fn is_restricted(&self, view: Oid) -> bool {
        let guc = self.shared.guc.lock();
        let kinds = guc.get("restrict_nonsystem_relation_kind").unwrap_or_default();
        view > types::BUILT_IN_MAX && kinds.split(',').any(|kind| kind.trim() == "view")
    }

    fn with_search_path(&self, search_path: &[String]) -> Arc<dyn CatalogView> {
        let names = search_path.to_vec();
        let mut view = SessionView::new(self.shared.clone(), self.catalog.clone(), names);
        view.notes.clone_from(&self.notes);
        Arc::new(view)
    }

    fn interrupted(&self) -> Option<SqlError> {
        // A planner on another thread also stops once the session has left it behind.
        functions::waiter_interrupted().or_else(|| self.shared.interrupted())
    }
}
