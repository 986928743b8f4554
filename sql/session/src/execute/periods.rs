//! The queries of temporal foreign keys.

use super::constraint_statement::prepare;
use super::violations::{only_keyword, quoted_names};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors::catalog_changed;
use crate::transaction::referential::compared;
use catalog::{ColumnId, Oid, Table};
use executor::PeriodQuery;
use executor::host::ConstraintStatement;
use std::sync::Arc;
use types::SqlResult;

pub(crate) fn plan_query(
    view: &StatementContext,
    query: PeriodQuery<'_>,
) -> SqlResult<Arc<dyn ConstraintStatement>> {
    let (PeriodQuery::Covering(child, key) | PeriodQuery::Uncovered(child, key)) = query;
    let now = |oid: Oid| view.catalog.table(oid).ok_or_else(catalog_changed);
    let (child, parent) = (now(child.oid)?, now(key.references)?);
    let tables = [&**child, &**parent];
    let cast = |operands: Vec<String>| compared(operands, tables[0], key, tables[1]);
    let child = KeyEnd::new(view, child, &key.columns, &cast);
    let parent = KeyEnd::new(view, parent, &key.referenced_columns, &cast);

    let given = format!("${}", key.columns.len());
    let (within, covered) =
        ("OPERATOR(pg_catalog.<@)", format!("pg_catalog.range_agg({})", parent.period));
    match query {
        PeriodQuery::Covering(..) => {
            let sql =
                format!("SELECT ctid, {given} {within} {covered} OVER () {}", parent.overlapping);
            prepare(view, (&sql, &child.types), &tables, tables[1].owner)
        }
        // The rest of its period may never have been covered, under NOT VALID.
        PeriodQuery::Uncovered(..) => {
            let sql = format!(
                "SELECT 1 {} AND (({} OPERATOR(pg_catalog.*) {given}) {within} (SELECT {covered} {})) IS NOT TRUE LIMIT 1",
                child.overlapping, child.period, parent.overlapping
            );
            prepare(view, (&sql, &parent.types), &tables, tables[0].owner)
        }
    }
}

/// One end of a foreign key.
struct KeyEnd {
    /// FROM and WHERE for its rows that overlap the parameters.
    overlapping: String,
    period: String,
    types: Vec<Oid>,
}

impl KeyEnd {
    fn new(
        view: &StatementContext,
        table: &Table,
        columns: &[ColumnId],
        cast: &dyn Fn(Vec<String>) -> Vec<String>,
    ) -> KeyEnd {
        let types: Vec<Oid> = columns
            .iter()
            .filter_map(|id| Some(types::base_oid(table.column(*id)?.ty.oid)))
            .collect();
        let mut names = quoted_names(table, columns);
        let period = names.pop().unwrap_or_default();

        let mut overlapping =
            format!("FROM {}{} WHERE ", only_keyword(table), view.display_name(table.oid));
        let params = cast((1..=names.len()).map(|number| format!("${number}")).collect());
        for (name, param) in cast(names).iter().zip(params) {
            overlapping += &format!("{name} = {param} AND ");
        }
        overlapping += &format!("{period} OPERATOR(pg_catalog.&&) ${}", columns.len());
        KeyEnd { overlapping, period, types }
    }
}
