//! Operators that users have made.

use crate::session::view::SessionView;
use catalog::{CatalogSnapshot, Oid};
use plan::catalog_view::UserOperator;

impl SessionView {
    pub(super) fn operators_in_sight(
        &self,
        schema: Option<&str>,
        symbol: &str,
    ) -> Vec<UserOperator> {
        operators_in(&self.catalog, &self.schemas_to_search(schema), symbol)
    }

    pub(super) fn operators_anywhere(&self, symbol: &str) -> Vec<UserOperator> {
        operators_in(&self.catalog, &self.path_with_all_schemas(), symbol)
    }
}

fn operators_in(catalog: &CatalogSnapshot, schemas: &[Oid], symbol: &str) -> Vec<UserOperator> {
    let named = schemas.iter().flat_map(|schema| catalog.operators_named(*schema, symbol));
    named.map(|operator| for_binder(operator)).collect()
}

fn for_binder(operator: &catalog::Operator) -> UserOperator {
    let catalog::Operator { left, right, function, .. } = *operator;
    UserOperator { oid: operator.oid, schema: operator.schema, left, right, function }
}
