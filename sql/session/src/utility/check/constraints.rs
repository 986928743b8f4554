//! Checks the constraints that concern several rows, by queries.

use super::Check;
use super::report::Problem;
use crate::execute::violations::{conflicting_rows, duplicate_keys, mixed_nulls, orphan_rows};
use crate::prepare::planning::plan_single;
use crate::resolve::statement_context::StatementContext;
use base::layout::PRIMARY_INDEX;
use catalog::{CatalogSnapshot, ColumnId, Descriptor, Extension, IndexState, Oid, Table};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use types::{Datum, Settings, SqlResult};

/// The types of `pg_catalog` have lower OIDs.
const FIRST_EXTENSION_TYPE: Oid = 10_000;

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
            let constraint =
                |problem| Constraint { table, name: &index.name, columns: &columns, problem };

            // A sound unique index has room for only one row under a key.
            if index.is_exclusion() {
                let catalog =
                    if suspects.is_empty() { &self.view.catalog } else { &self.unindexed };
                let view = self.query_view(catalog, table, &columns);
                let sql = conflicting_rows(&view, table, index);
                self.violations(&view, &constraint(Problem::ExclusionViolation), &sql).await?;
            } else if index.is_deferrable || index.is_unique && suspects.contains(&index.oid) {
                let view = self.query_view(&self.unindexed, table, &columns);
                let sql = duplicate_keys(&view, table, index);
                self.violations(&view, &constraint(Problem::DuplicateKey), &sql).await?;
            }
        }

        for key in &table.foreign_keys {
            let is_promised = !key.is_not_valid && !table.is_copy_for_partition(key);
            let Some(parent) = self.unindexed.table(key.references).filter(|_| is_promised) else {
                continue;
            };
            let view = self.query_view(&self.unindexed, parent, &key.referenced_columns);
            let queries =
                [Some(orphan_rows(&view, table, key, parent)), mixed_nulls(&view, table, key)];

            let constraint = Constraint {
                table,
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

    /// A view whose search path finds the operators of these columns' types, and none that a user has put on the caller's.
    fn query_view(
        &self,
        catalog: &Arc<CatalogSnapshot>,
        table: &Table,
        columns: &[ColumnId],
    ) -> Arc<StatementContext> {
        let shared = &self.view.shared;
        let mut schemas = Vec::new();
        for column in columns.iter().filter_map(|id| table.column(*id)) {
            let ty = types::base_oid(column.ty.oid);
            match catalog.object_with(ty) {
                _ if ty < FIRST_EXTENSION_TYPE => {}
                Some(object) => schemas.push(object.header().schema),
                None => {
                    schemas.extend(catalog.all::<Extension>().map(|extension| extension.schema))
                }
            }
        }

        let schemas = schemas.into_iter().filter_map(|schema| catalog.schema(schema));
        let path = schemas
            .filter(|schema| schema.database == shared.database)
            .map(|schema| schema.name.clone());
        Arc::new(StatementContext::new(shared.clone(), catalog.clone(), path.collect()))
    }

    /// Reports each row of a query. It pins no table: the snapshot keeps the storage that its catalog names.
    async fn violations(
        &mut self,
        view: &Arc<StatementContext>,
        constraint: &Constraint<'_>,
        sql: &str,
    ) -> SqlResult<()> {
        let settings = Settings { reads_former_labels: true, ..view.shared.settings() };
        let planned =
            Arc::new(plan_single(view, &grammar::parse_statement(sql)?, sql, &[], &settings)?);
        let mut run = planned.start_unchecked(Arc::new([]), settings)?;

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
