//! A partitioned table is bound as one scan. After pruning, that is expanded to the partitions that are left.

use crate::make::oid_constant;
use crate::query::with_columns;
use crate::scope::Item;
use crate::{BindContext, Binder};
use plan::BoundStatement;
use plan::expr::{ColId, Expr};
use plan::logical::{Branch, Get, LogicalPlan, Merge, MergeHolders, append};
use plan::partition::Limits;
use plan::partition_tree::{Selection, Unexpanded};
use plan::pruning::PartitionLevel;
use plan::simplify::fold_expr;
use plan::walk::each_rel;
use schema::descriptor::Table;
use schema::layout::STAMP;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType};

/// Expands all scans of partitioned tables. UPDATE and DELETE must have been bound for the same selection.
pub fn expand_partitions(
    bound: &mut BoundStatement,
    selection: &Selection,
    context: &BindContext<'_>,
) -> SqlResult<()> {
    let columns = std::mem::take(&mut bound.columns);
    let mut binder = Binder { columns, ignores_rights: true, ..Binder::new(context) };
    let (mut result, mut open) = (Ok(()), 0_usize);
    each_rel(&mut bound.rel, &mut |rel| match rel {
        // A target is left only if it has none of the partitions.
        LogicalPlan::Get(get) if get.unexpanded.as_ref().is_some_and(|own| own.is_target) => {
            get.unexpanded = None;
            *rel = rel.take().filter(Expr::bool(false));
        }
        LogicalPlan::Get(get) => open += usize::from(get.unexpanded.is_some()),
        LogicalPlan::Merge(merge) if result.is_ok() => {
            result = binder.expand_merge(merge, selection)
        }
        _ if open == 0 || result.is_err() => {}
        _ => result = binder.expand(rel, selection).map(|is_done| open -= usize::from(is_done)),
    });

    bound.functions.extend(binder.accesses.get_mut().take().1);
    bound.columns = binder.columns;
    result?;
    if open == 0 { Ok(()) } else { Err(not_expanded()) }
}

fn not_expanded() -> SqlError {
    SqlError::internal("a partitioned table was not expanded")
}

impl Binder<'_> {
    /// Lets the scan of a partitioned table stand for those of its partitions.
    pub(crate) fn leave_unexpanded(&mut self, scan: &mut Get, is_target: bool) -> SqlResult<()> {
        let tree = self.context.catalog.partition_tree(&scan.table)?;
        let keys = tree
            .keys
            .iter()
            .map(|table| self.pruning_key(table, scan))
            .collect::<SqlResult<_>>()?;

        // A hidden column in the place of an expression would not match the keys.
        scan.computed.clear();
        scan.unexpanded = Some(Box::new(Unexpanded { tree, keys, is_target }));
        Ok(())
    }

    /// The partition key of a table over the scan of any table of its family; empty if it cannot prune.
    fn pruning_key(&mut self, table: &Table, scan: &Get) -> SqlResult<Vec<Expr>> {
        // Pruning cannot call a user-defined hash function.
        if self.is_kept()
            || table.partition_key.iter().flat_map(|key| &key.parts).any(|part| part.hash != 0)
        {
            return Ok(Vec::new());
        }
        let item = Item::of_table(&scan.table, &scan.columns);
        let mut key = self.uncalled(|binder| binder.partition_key(table, &scan.table, &item))?;
        key.iter_mut().for_each(|part| fold_expr(part, self.context.settings));
        Ok(key)
    }

    /// What the tables above a partition say of the rows of its scan.
    pub(crate) fn partition_levels(&mut self, scan: &Get) -> SqlResult<Vec<PartitionLevel>> {
        let (mut lower, mut levels) = (scan.table.clone(), Vec::new());
        while let Some(bound) = &lower.bound {
            let Some(parent) = self.parent_of(&lower) else { break };
            let key = self.pruning_key(&parent, scan)?;

            if let Some(own) = parent.partition_key.as_ref().filter(|_| !key.is_empty()) {
                let tree = bound
                    .is_default
                    .then(|| self.context.catalog.partition_tree(&parent))
                    .transpose()?;
                let siblings =
                    tree.and_then(|tree| Some(tree.nodes[0].fork.as_ref()?.bounds.clone()));
                levels.push(PartitionLevel {
                    key,
                    limits: Arc::new(Limits::new(bound, own, siblings)?),
                });
            }
            lower = parent;
        }
        Ok(levels)
    }

    /// MERGE changes rows in the partitions that it reads. New rows are routed.
    fn expand_merge(&mut self, merge: &mut Merge, selection: &Selection) -> SqlResult<()> {
        if let Some(MergeHolders { targets, routes: Some(routes), .. }) = &mut merge.holders {
            *targets = self.holder_targets(
                &merge.target.table,
                &selection.leaves(&routes.tree, false),
                &merge.clauses,
            )?;
        }
        Ok(())
    }

    /// False unless the plan is what [`Binder::with_children`] makes of a partitioned table.
    fn expand(&mut self, rel: &mut LogicalPlan, selection: &Selection) -> SqlResult<bool> {
        let LogicalPlan::Project { input, exprs } = rel else { return Ok(false) };
        let LogicalPlan::Extend { input: scan, .. } = &mut **input else { return Ok(false) };
        let LogicalPlan::Get(get) = &mut **scan else { return Ok(false) };
        let Some(unexpanded) = get.unexpanded.take() else { return Ok(false) };

        let wanted: Option<Vec<ColId>> = exprs.iter().map(|(_, expr)| expr.as_column()).collect();
        let wanted = wanted.ok_or_else(not_expanded)?;
        let leaves = selection.leaves(&unexpanded.tree, false).into_iter();
        let branches: Vec<Branch> = leaves
            .map(|leaf| self.partition_scan(get, &wanted, &leaf))
            .collect::<SqlResult<_>>()?;

        if branches.is_empty() {
            **scan = scan.take().filter(Expr::bool(false));
        } else {
            *rel = append(branches, exprs.iter().map(|(id, _)| *id).collect(), &mut self.columns);
        }
        Ok(true)
    }

    /// The scan of a partition, with its counterparts of some columns of the whole table's.
    fn partition_scan(
        &mut self,
        whole: &Get,
        wanted: &[ColId],
        table: &Arc<Table>,
    ) -> SqlResult<Branch> {
        self.context.catalog.interrupted().map_or(Ok(()), Err)?;
        let positions = wanted.iter().filter_map(|id| Some((*id, whole.position(*id)?)));
        let (stamps, shown): (Vec<_>, Vec<_>) =
            positions.partition(|(_, at)| whole.table.columns[*at].id == STAMP);
        let columns = self.branch_columns(whole, &shown, table)?;
        let (oid, key) = (self.new_column("tableoid", SqlType::OID), self.new_row_key());
        let mut pairs: Vec<_> =
            shown.iter().zip(&columns).map(|(outer, own)| (outer.0, own.0)).collect();
        pairs.extend(whole.row_key.zip(Some(key)));

        let Get { alias, columns, statistics, predicates, computed, .. } =
            self.table_scan(table, &table.name, columns)?;
        let mut scan = Get {
            table: table.clone(),
            alias,
            columns,
            statistics,
            predicates,
            computed,
            row_key: Some(key),
            ..whole.clone()
        };
        scan.partition = self.partition_levels(&scan)?;
        let mut scan = LogicalPlan::Get(scan);
        self.apply_collations(&mut scan)?;
        pairs.extend(stamps.into_iter().map(|(outer, _)| (outer, self.new_stamp(&mut scan))));

        // Only `tableoid` does not come from the scan.
        let own =
            |id: &ColId| pairs.iter().find(|(outer, _)| outer == id).map_or(oid, |(_, own)| *own);
        Ok((
            with_columns(scan, vec![(oid, oid_constant(table.oid))]),
            wanted.iter().map(own).collect(),
        ))
    }
}
