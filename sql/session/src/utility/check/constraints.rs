//! Checks the constraints that concern several rows, by queries.

use super::Check;
use super::report::Problem;
use crate::access::ServerQuery;
use crate::execute::violations::{
    conflicting_rows, duplicate_keys, keys_differing_in_case, mixed_nulls, orphan_rows,
};
use crate::prepare::planning::plan_server_query;
use crate::resolve::statement_context::StatementContext;
use base::layout::PRIMARY_INDEX;
use catalog::{CatalogSnapshot, ColumnId, Descriptor, IndexState, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Datum, SqlResult, oid};

/// A catalog under which queries neither read secondary indexes nor rely on them.
pub(super) fn without_indexes(catalog: &CatalogSnapshot) -> CatalogSnapshot {
    let indexed = catalog.tables().filter(|table| table.secondary_indexes().next().is_some());
    let changes = indexed.map(|table| {
        let mut table = Table::clone(table);
        for index in table.indexes.iter_mut().filter(|index| index.id != PRIMARY_INDEX) {
            index.state = IndexState::Incomplete;
        }
        (table.oid, Some(Descriptor::Table(Arc::new(table))))
    });
    catalog.with_changes(&changes.collect::<BTreeMap<_, _>>())
}

/// A constraint whose violations a query finds.
struct Constraint<'a> {
    table: &'a Table,
    /// The table whose rows are compared with those of `table`.
    other: Oid,
    name: &'a str,
    columns: &'a [ColumnId],
    problem: Problem,
}

impl Check {
    /// `suspects`: the indexes that differ from the table.
    pub(super) async fn constraints(
        &mut self,
        table: &Table,
        suspects: &BTreeSet<Oid>,
    ) -> SqlResult<()> {
        for index in table.indexes.iter().filter(|index| index.is_valid()) {
            let columns: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
            let constraint = |problem| Constraint {
                table,
                other: table.oid,
                name: &index.name,
                columns: &columns,
                problem,
            };

            // A sound unique index has room for only one row under a key.
            if index.is_exclusion() {
                let catalog =
                    if suspects.is_empty() { &self.view.catalog } else { &self.unindexed };
                let view = self.query_view(catalog);
                let sql = conflicting_rows(&view, table, index);
                self.violations(&view, &constraint(Problem::ExclusionViolation), &sql).await?;
            } else if index.is_deferrable || index.is_unique && suspects.contains(&index.oid) {
                let view = self.query_view(&self.unindexed);
                let sql = duplicate_keys(&view, table, index);
                self.violations(&view, &constraint(Problem::DuplicateKey), &sql).await?;
            }
        }

        for key in &table.foreign_keys {
            let is_promised = !key.is_not_valid && !table.is_copy_for_partition(key);
            let Some(parent) = self.unindexed.table(key.references).filter(|_| is_promised) else {
                continue;
            };
            let (parent, view) = (&parent.clone(), self.query_view(&self.unindexed));
            let queries =
                [Some(orphan_rows(&view, table, key, parent)), mixed_nulls(&view, table, key)];

            let constraint = Constraint {
                table,
                other: parent.oid,
                name: &key.name,
                columns: &key.columns,
                problem: Problem::OrphanRow,
            };
            for sql in queries.into_iter().flatten() {
                self.violations(&view, &constraint, &sql).await?;
            }
        }
        Ok(())
    }

    /// Under the locale `C`, `citext` takes `müller` and `MÜLLER` for two keys, which its users hardly expect.
    pub(super) async fn citext_keys(&mut self, table: &Table) -> SqlResult<()> {
        // Such keys lie in one partition, which is checked by itself, unless `citext` is what divides them.
        let mut parts = table.partition_key.iter().flat_map(|key| &key.parts);
        if table.is_partitioned() && !parts.any(|part| types::base_oid(part.ty.oid) == oid::CITEXT)
        {
            return Ok(());
        }

        let view = self.query_view(&self.unindexed);
        for index in table.indexes.iter().filter(|index| index.is_valid()) {
            let Some(sql) = keys_differing_in_case(&view, table, index) else { continue };
            let columns: Vec<ColumnId> = index.columns.iter().map(|key| key.column).collect();
            let constraint = Constraint {
                table,
                other: table.oid,
                name: &index.name,
                columns: &columns,
                problem: Problem::CaseVariant,
            };
            self.violations(&view, &constraint, &sql).await?;
        }
        Ok(())
    }

    fn query_view(&self, catalog: &Arc<CatalogSnapshot>) -> StatementContext {
        let StatementContext { shared, path_names, .. } = &*self.view;
        StatementContext::new(shared.clone(), catalog.clone(), path_names.clone())
    }

    /// Reports each row of a query, or its failure.
    async fn violations(
        &mut self,
        view: &StatementContext,
        constraint: &Constraint<'_>,
        sql: &str,
    ) -> SqlResult<()> {
        let listed = self.list_violations(view, constraint, sql).await;
        self.report.unless_failed(Some(constraint.name), listed).map(drop)
    }

    /// The query pins no table: the snapshot keeps the storage that its catalog names.
    async fn list_violations(
        &mut self,
        view: &StatementContext,
        constraint: &Constraint<'_>,
        sql: &str,
    ) -> SqlResult<()> {
        let tables = [constraint.table.oid, constraint.other];
        let planned = Arc::new(plan_server_query(view, ServerQuery::new(sql, &tables))?);
        let mut run = planned.start(Arc::new([]), view.server_settings())?;

        loop {
            let batch = run.execution.next_batch(&mut *self.tx).await;
            let Some(batch) = batch.map_err(|error| self.failed(error))? else { return Ok(()) };
            for at in 0..batch.rows {
                self.report.add(constraint.problem, Some(constraint.name), || {
                    constraint.detail(&batch.row(at))
                });
            }
        }
    }
}

impl Constraint<'_> {
    /// `row`: the texts of one key, or of two.
    fn detail(&self, row: &[Datum]) -> String {
        let columns = self.columns.iter().filter_map(|id| self.table.column(*id));
        let names = columns.map(|column| column.name.as_str()).collect::<Vec<_>>().join(", ");
        let keys = row.chunks(self.columns.len()).map(|key| {
            let texts = key
                .iter()
                .map(|value| if let Datum::Text(text) = value { &**text } else { "null" });
            format!("key ({names})=({})", texts.collect::<Vec<&str>>().join(", "))
        });
        keys.collect::<Vec<_>>().join(" and ")
    }
}
