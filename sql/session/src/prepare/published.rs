//! Updates and deletions of published tables need a replica identity.

use catalog::{CatalogSnapshot, Publication, Table};
use plan::logical::{LogicalPlan, MergeAction};
use replication::publication::check_identity;
use std::sync::Arc;
use types::{PostgresVersion, SqlResult};

/// Fails for the first table whose changes a subscriber could not follow.
pub(super) fn check(
    catalog: &CatalogSnapshot,
    rel: &LogicalPlan,
    version: PostgresVersion,
) -> SqlResult<()> {
    let mut result = Ok(());
    if catalog.all::<Publication>().next().is_none() {
        return result;
    }

    rel.visit(&mut |node| {
        let tables: Vec<&Arc<Table>> =
            node.targets().into_iter().map(|target| &target.table).collect();
        let has_action = |merge: &plan::logical::Merge, is: fn(&MergeAction) -> bool| {
            merge.clauses.iter().any(|when| is(&when.action))
        };
        let (updates, deletes) = match node {
            LogicalPlan::Update(_) => (true, false),
            LogicalPlan::Delete(_) => (false, true),
            LogicalPlan::Merge(merge) => (
                has_action(merge, |action| matches!(action, MergeAction::Update(_))),
                has_action(merge, |action| matches!(action, MergeAction::Delete)),
            ),
            LogicalPlan::Insert(insert) => {
                (insert.conflict.as_ref().is_some_and(|conflict| conflict.update.is_some()), false)
            }
            _ => return,
        };

        let kinds = [updates.then_some(true), deletes.then_some(false)].into_iter().flatten();
        for (table, is_update) in
            kinds.flat_map(|kind| tables.iter().map(move |table| (table, kind)))
        {
            if result.is_ok() && !table.is_partitioned() {
                result =
                    check_identity(catalog, table, is_update, version, grammar::referenced_columns);
            }
        }
    });
    result
}
