//! What sessions ask of the crate `system_views`, which depends on this one.

use crate::resolve::statement_context::StatementContext;
use base::BoxFuture;
use catalog::{SystemObjects, Table};
use executor::WantedRows;
use std::sync::Arc;
use types::{Datum, SqlResult};

/// The relations without stored rows, and the functions that describe the catalog.
pub trait SystemViews: Sync {
    /// Descriptors of the relations, and of the types that their columns have.
    fn objects(&self) -> Arc<SystemObjects>;

    /// About how many rows a relation has.
    fn estimate(&self, view: &StatementContext, table: &Table) -> u64;

    /// The rows of a relation.
    fn rows<'a>(
        &self,
        view: &'a StatementContext,
        table: &'a Table,
        wanted: &'a WantedRows<'_>,
    ) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>>;

    /// All rows of a relation of `pg_catalog` that this process can make by itself.
    fn own_rows(&self, view: &StatementContext, name: &str) -> Vec<Vec<Datum>>;

    /// Calls a function such as `pg_get_indexdef`; `None` when there is none of this name.
    fn call(&self, view: &StatementContext, name: &str, args: &[Datum])
    -> Option<SqlResult<Datum>>;

    /// Calls a function such as `pg_stat_get_numscans`.
    fn statistic<'a>(
        &self,
        view: &'a StatementContext,
        function: &'a str,
        object: Option<&'a Datum>,
    ) -> BoxFuture<'a, SqlResult<Datum>>;

    /// Calls a function such as `pg_relation_size`.
    fn size<'a>(
        &self,
        view: &'a StatementContext,
        function: &'a str,
        object: Option<&'a Datum>,
    ) -> BoxFuture<'a, Datum>;
}
