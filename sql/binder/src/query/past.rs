//! `sharddb.as_of(NULL::orders, time)` in FROM. Its privileges are checked when it runs, under the catalog of that time.

use super::from_function::FromFunction;
use crate::Binder;
use plan::catalog_view::Relation;
use plan::logical::{FunctionSource, PastTable};
use schema::TableKind;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// The table whose past a call reads; `None` for any other function.
    pub(super) fn past_table(
        &self,
        called: &FromFunction,
        has_ordinality: bool,
    ) -> SqlResult<Option<Arc<PastTable>>> {
        let FunctionSource::Host(function) = &called.source else { return Ok(None) };
        if !function.is_as_of() {
            return Ok(None);
        }
        if has_ordinality {
            return Err(SqlError::not_supported("sharddb.as_of does not number its rows"));
        }

        let (catalog, ty) = (self.context.catalog, function.returns.oid);
        let table = match catalog.relation_of_rows(ty) {
            Some(Relation::Table(table))
                if catalog.row_type(table.oid) == Some(ty)
                    && table.kind != TableKind::Virtual
                    && !table.is_foreign() =>
            {
                table
            }
            _ => {
                let message = format!("type {} is not that of a stored table", function.returns);
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_hint(
                    "Name the table as in NULL::orders. sharddb.read_at shows the past of views.",
                ));
            }
        };

        // The columns of the call are the fields of the type, which the process may know in another version.
        let visible = table.columns.iter().enumerate().filter(|(_, column)| column.is_visible());
        let (positions, shape): (Vec<_>, Vec<_>) =
            visible.map(|(at, column)| (at, (column.name.clone(), column.ty.oid))).unzip();
        if !called.shape.iter().map(|(name, ty)| (name.clone(), ty.oid)).eq(shape) {
            let message = format!("the definition of table \"{}\" has changed", table.name);
            return Err(SqlError::new(sqlstate::T_R_SERIALIZATION_FAILURE, message));
        }

        let statistics = catalog.statistics(&table);
        Ok(Some(Arc::new(PastTable { table, positions, statistics })))
    }
}
