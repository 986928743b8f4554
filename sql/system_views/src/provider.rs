//! The calls by which sessions enter this crate.

use super::size::size;
use super::{ScanRequest, describe, estimate, objects, own_rows, rows};
use base::BoxFuture;
use catalog::{SystemObjects, Table};
use executor::WantedRows;
use sql::resolve::statement_context::StatementContext;
use sql::state::system_views::SystemViews;
use std::sync::{Arc, LazyLock};
use types::{Datum, SqlResult};

/// The system views for an [`sql::Engine`].
pub struct Provider;

impl SystemViews for Provider {
    fn objects(&self) -> Arc<SystemObjects> {
        static ALL: LazyLock<Arc<SystemObjects>> =
            LazyLock::new(|| Arc::new(SystemObjects::new(objects)));
        ALL.clone()
    }

    fn estimate(&self, view: &StatementContext, table: &Table) -> u64 {
        estimate(view, table)
    }

    fn rows<'a>(
        &self,
        view: &'a StatementContext,
        table: &'a Table,
        wanted: &'a WantedRows<'_>,
    ) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        let request = ScanRequest {
            columns: wanted.columns,
            equal: wanted.equal,
            ignores_duplicates: wanted.ignores_duplicates,
            table,
        };
        Box::pin(async move { rows(view, &request).await })
    }

    fn own_rows(&self, view: &StatementContext, name: &str) -> Vec<Vec<Datum>> {
        own_rows(view, name)
    }

    fn call(
        &self,
        view: &StatementContext,
        name: &str,
        args: &[Datum],
    ) -> Option<SqlResult<Datum>> {
        describe::call(view, name, args)
    }

    fn statistic<'a>(
        &self,
        view: &'a StatementContext,
        function: &'a str,
        object: Option<&'a Datum>,
    ) -> BoxFuture<'a, SqlResult<Datum>> {
        Box::pin(crate::statistic::call(view, function, object))
    }

    fn size<'a>(
        &self,
        view: &'a StatementContext,
        function: &'a str,
        object: Option<&'a Datum>,
    ) -> BoxFuture<'a, Datum> {
        Box::pin(size(view, function, object))
    }
}
