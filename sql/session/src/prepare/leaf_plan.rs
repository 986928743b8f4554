//! The write to a partition that rows are routed to. It is planned when the first one gets there.

use super::foreign_key_tables;
use super::planning::naming;
use crate::resolve::plan_dependencies::PlanDependencies;
use crate::resolve::statement_context::StatementContext;
use crate::transaction::referential::{WrittenTables, add_acting};
use base::memory::Meter;
use catalog::{Oid, Table, TableLock};
use executor::host::RoutedPartition;
use plan::routes::LeafNode;
use replication::publication::check_identity;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use types::{SqlError, SqlResult};

pub(crate) struct LeafPlan {
    pub(crate) node: Arc<LeafNode>,
    /// The other tables that its foreign keys read or change.
    pub(crate) related: Vec<(Oid, TableLock)>,
    /// Those that need EXECUTE.
    functions: Vec<Oid>,
    /// `None` if it was made for a private catalog, and serves no other.
    uses: Option<PlanDependencies>,
    /// The last catalog that it was found to fit.
    checked: AtomicU64,
}

impl LeafPlan {
    /// For the view under which the statement runs.
    pub(crate) fn cached(
        view: &StatementContext,
        partition: RoutedPartition<'_>,
    ) -> SqlResult<Arc<LeafPlan>> {
        let (cache, key) =
            (&view.shared.engine.partitions.leaves, (partition.routes.id, partition.node));
        if let Some(known) = cache.get(&key).filter(|known| known.fits(view)) {
            return view.check_calls(&known.functions).map(|()| known);
        }

        let (meter, table) = (Meter::start(), &partition.routes.tree.nodes[partition.node].table);
        let unlike = || {
            SqlError::internal(format!(
                "partition \"{}\" is unlike the others of its shape",
                table.name
            ))
        };
        let fresh = Arc::new(LeafPlan::new(view, partition, table)?.ok_or_else(unlike)?);
        cache.insert(key, fresh.clone(), meter.bytes());
        view.check_calls(&fresh.functions).map(|()| fresh)
    }

    /// `None` if the statement's plan is not ready for the calls of this table.
    fn new(
        view: &StatementContext,
        partition: RoutedPartition<'_>,
        table: &Arc<Table>,
    ) -> SqlResult<Option<LeafPlan>> {
        let RoutedPartition { plan, routes, node, .. } = partition;
        let (noting, settings) =
            (view.noting(), &naming(&Arc::new(view.without_notes()), &view.shared.settings()));
        let (leaf, columns, functions) =
            binder::bind_leaf(routes, table, &noting.bind_context("", settings))?;
        let sample = &routes.samples[routes.tree.nodes[node].shape];
        let node = planner::plan_leaf(
            leaf,
            columns,
            (plan, sample),
            &planner::PlanContext { settings, catalog: &noting },
        )?;

        let updates = routes.conflict.as_ref().is_some_and(|conflict| conflict.assigned.is_some());
        let mut written = WrittenTables::default();
        if updates {
            check_identity(&view.catalog, table, true, view.version, grammar::referenced_columns)?;
            add_acting(&noting, table.oid, &mut written);
        }
        let read = foreign_key_tables::of_insert(&noting, table, updates)
            .into_iter()
            .map(|oid| (oid, TableLock::RowShare));
        let related = written
            .list
            .into_iter()
            .map(|oid| (oid, TableLock::RowExclusive))
            .chain(read)
            .collect();

        let uses = (!view.catalog.is_private()).then(|| noting.uses());
        Ok(node.map(|node| LeafPlan {
            node: Arc::new(node),
            related,
            functions,
            uses,
            checked: view.catalog.id().into(),
        }))
    }

    fn fits(&self, view: &StatementContext) -> bool {
        let id = view.catalog.id();
        self.checked.load(Relaxed) == id || {
            let holds = self
                .uses
                .as_ref()
                .is_some_and(|uses| uses.hold(&view.catalog, &|table| uses.statistics_mark(table)));
            if holds {
                self.checked.store(id, Relaxed);
            }
            holds
        }
    }
}
