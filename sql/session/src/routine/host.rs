//! The session as the executor sees it: functions with side effects, virtual tables, numbers.

use super::language::extension_functions;
use super::{
    functions, language, large_object_comments, large_objects, row_functions, statistics,
    transaction_functions, user_ordering,
};
use crate::delegation::reserve::Counter;
use crate::execute::{constraint_statement, periods, routing};
use crate::logical::message;
use crate::resolve::statement_context::StatementContext;
use crate::state::{acting_owner, errors};
use crate::transaction::{Transaction, action_order, exclusion, referential, shared_snapshot};
use base::{BoxFuture, Key, NodeId, RangeId, Span};
use catalog::{Index, Oid, Table, Timing};
use executor::host::{ConstraintStatement, NewerHost, PausedCall, RoutedPartition, SessionCalls};
use executor::parallel::Parallelism;
use executor::spill::ResourceLimits;
use executor::spill::ResultRows;
use executor::{Acting, Action, ExecResult, Firing, Host, PeriodQuery, TxnOwner, WantedRows};
use plan::Plan;
use plan::catalog_view::{HostFunction, Relation};
use plan::partition_tree::PartitionTree;
use plan::references::ChildKey;
use plan::routes::LeafNode;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Record, Settings, SqlError, SqlResult};

impl Host for StatementContext {
    fn count(&self, used: executor::TableUse<'_>) {
        self.shared.count_use(used);
    }

    fn changed_settings(&self, known: &Settings) -> Option<Settings> {
        self.shared.changed_settings(known)
    }

    fn call<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Datum>> {
        self.note_call(function);
        match function.code.is_some() {
            true => Box::pin(language::call(self, function, args, txn)),
            false
                if self.shared.shadow.is_some()
                    && !runs_in_shadow(function)
                    && let Err(error) = self.shared.require_gateway() =>
            {
                Box::pin(async move { Err(error.into()) })
            }
            // These need the transaction of the query that calls them.
            false if function.name == "pg_export_snapshot" => {
                Box::pin(shared_snapshot::export(&self.shared, txn))
            }
            false if transaction_functions::has(&function.name) => Box::pin(async move {
                transaction_functions::call(self, &function.name, &args, txn).await
            }),
            false if function.name == message::NAME => {
                Box::pin(async move { message::emit(self, &args, txn).await })
            }
            false if statistics::has(&function.name) => {
                Box::pin(async move { statistics::call(self, &function.name, &args, txn).await })
            }
            false if extension_functions::has(&function.name) => {
                Box::pin(async move { extension_functions::call(self, function, &args, txn).await })
            }
            false if row_functions::has(&function.name) => {
                Box::pin(async move { row_functions::call(self, &function.name, &args, txn).await })
            }
            false if user_ordering::has(function) => {
                Box::pin(async move { user_ordering::call(self, &function.name, &args, txn).await })
            }
            false if function.name == "obj_description" => {
                Box::pin(
                    async move { large_object_comments::describe(self, &args, txn.as_mut()).await },
                )
            }
            false if large_objects::has(&function.name) => {
                Box::pin(async move { large_objects::call(self, &function.name, &args, txn).await })
            }
            false => Box::pin(async move {
                if matches!(function.name.as_str(), "nextval" | "setval") {
                    functions::sequence::pin(self, &args, txn).await?;
                }
                Ok(functions::call(self, function, args).await?)
            }),
        }
    }

    fn plain_calls(&self, plan: &Plan, txn: &mut dyn TxnOwner) -> Option<Box<dyn SessionCalls>> {
        language::plain_calls(self, plan, txn)
    }

    fn call_rows<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<ResultRows>> {
        if function.code.is_some() {
            return Box::pin(language::call_rows(self, function, args, txn));
        }

        Box::pin(async move {
            if !function.returns_set {
                let value = Host::call(self, function, args, txn).await?;
                return Ok(vec![functions::columns_of(function, value)].into());
            }
            self.note_call(function);
            self.shared.require_gateway()?;
            if super::undo::has(function) {
                return super::undo::call(self, function, &args, txn).await;
            }
            Ok(functions::call_set(self, function, &args).await?.into())
        })
    }

    fn call_lazily<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        paused: &'a mut Option<PausedCall>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<ResultRows>> {
        if language::can_pause(function) {
            Box::pin(language::call_lazily(self, function, args, paused, txn))
        } else {
            Host::call_rows(self, function, args, txn)
        }
    }

    fn transition_table(&self, table: &Table) -> Option<Arc<executor::TransitionRows>> {
        self.transition_rows(table).cloned()
    }

    fn rows<'a>(&'a self, wanted: &'a WantedRows<'a>) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>> {
        Box::pin(async move {
            let columns = wanted.columns;
            self.shared.require_gateway()?;
            match wanted.relation {
                // Only another trigger of the function names it.
                Relation::Table(table) if super::language::Transition::is_table(table) => {
                    let message = format!("relation \"{}\" does not exist", table.name);
                    Err(SqlError::new(types::sqlstate::UNDEFINED_TABLE, message))
                }
                Relation::Table(table) => {
                    self.shared.engine.system_views.rows(self.shown(), table, wanted).await
                }
                // A sequence is a relation with one row.
                Relation::Sequence(sequence) => {
                    let rows = functions::sequence::state(self, sequence).await?;
                    Ok(rows.iter().map(|row| picked(row, columns)).collect())
                }
                // Queries read a view as the query that it stands for.
                Relation::View(view) => {
                    Err(SqlError::internal(format!("view \"{}\" has no rows", view.name)))
                }
            }
        })
    }

    fn stored_rows<'a>(
        &'a self,
        wanted: &'a WantedRows<'a>,
        resume: &'a mut Option<(Oid, u64)>,
        txn: &'a mut txn::Txn,
    ) -> Option<BoxFuture<'a, ExecResult<Vec<Vec<Datum>>>>> {
        match wanted.relation {
            Relation::Table(table) if table.name == "pg_largeobject" => {
                Some(Box::pin(large_objects::pieces(self.shown(), wanted, resume, txn)))
            }
            Relation::Table(table) if table.name == "pg_largeobject_metadata" => {
                Some(Box::pin(large_objects::metadata(self.shown(), wanted.columns, txn)))
            }

            Relation::Table(table)
                if table.name == "pg_description"
                    && large_object_comments::are_wanted(self.shown(), wanted) =>
            {
                Some(Box::pin(large_object_comments::descriptions(self, wanted, txn)))
            }
            _ => None,
        }
    }

    fn open_foreign<'a>(
        &'a self,
        scan: &'a plan::physical::ForeignScan,
        values: &'a executor::host::RemoteValues,
    ) -> BoxFuture<'a, SqlResult<Box<dyn executor::host::ForeignCursor>>> {
        Box::pin(crate::foreign::scan::open(self, scan, values))
    }

    fn open_past<'a>(
        &'a self,
        scan: &'a plan::physical::PastScan,
        time: Option<i64>,
    ) -> BoxFuture<'a, SqlResult<Box<dyn executor::host::PastRows>>> {
        Box::pin(super::as_of::open(self, scan, time))
    }

    fn ranges<'a>(&'a self, span: &'a Span) -> BoxFuture<'a, Vec<(RangeId, NodeId)>> {
        Box::pin(async move {
            let routes = self.shared.engine.client().router().ranges(span).await;
            let routes = routes.unwrap_or_default();
            routes
                .iter()
                .map(|route| (route.descriptor.range, route.leader.unwrap_or(NodeId(0))))
                .collect()
        })
    }

    fn is_time_slice_over(&self) -> bool {
        self.shared.is_time_slice_over()
    }

    fn offload_drop(&self, remains: Box<dyn Send>) {
        self.shared.engine.clock().compute(Box::new(move || drop(remains)));
    }

    fn limits(&self) -> ResourceLimits {
        self.shared.limits()
    }

    fn log_plan(&self, level: types::Severity, micros: i64, plan: &str) {
        let (shared, millis) = (&self.shared, micros as f64 / 1000.0);
        crate::monitor::log::session_line!(shared, plan, "duration: {:.3} ms", millis);

        let message = format!("duration: {millis:.3} ms  plan:\n{plan}");
        shared.notice(
            types::SqlError::new(types::sqlstate::SUCCESSFUL_COMPLETION, message)
                .with_severity(level),
        );
    }

    fn parallelism(&self, rows: u64) -> Option<Parallelism> {
        let rows_min =
            self.shared.guc.lock().derived().parallel_join_rows.filter(|least| rows >= *least)?;
        Some(Parallelism { worker: self.shared.engine.joins.clone(), rows_min })
    }

    fn row_ids<'a>(&'a self, table: &'a Table, count: u64) -> BoxFuture<'a, SqlResult<i64>> {
        Box::pin(async move {
            if let Some(shadow) = &self.shared.shadow {
                return shadow.take(Counter::RowIds(table.storage_id), (0, 0), count);
            }
            let engine = &self.shared.engine;
            let ids = engine.counters().row_ids(engine.client(), table.storage_id, count).await;
            ids.map_err(|error| errors::from_kv(error, &self.catalog))
        })
    }

    fn expect_values(&self, sequence: types::Oid, count: usize) {
        super::functions::sequence::expect_values(self, sequence, count);
    }

    fn is_deferred(&self, timing: Timing) -> bool {
        self.shared.constraints.lock().is_deferred(timing)
    }

    fn is_replica(&self) -> bool {
        StatementContext::is_replica(self)
    }

    fn fire<'a>(
        &'a self,
        firing: &'a Firing<'a>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Option<Arc<Record>>>> {
        Box::pin(language::fire(self, firing, txn))
    }

    fn admit_condition(
        &self,
        trigger: &catalog::Trigger,
        condition: &plan::expr::Expr,
    ) -> SqlResult<()> {
        self.check_trigger_condition(trigger, Some(condition))
    }

    fn trigger_role(&self) -> Option<Oid> {
        (self.database_version().is_18() && !self.shared.has_borrowed(self.role))
            .then_some(self.role)
    }

    fn acting_for(&self, role: Oid) -> Option<Acting> {
        acting_owner::acting_for(self, role).or_else(|| acting_owner::acting_as_before(self))
    }

    fn may_batch_actions(&self, child: &Table) -> bool {
        let mut known = self.constraint_plans.batched.lock();
        *known.entry(child.oid).or_insert_with(|| referential::may_batch_actions(self, child))
    }

    fn ordered_keys(&self, children: &[&ChildKey], is_update: bool) -> BTreeSet<Oid> {
        let keys = children.iter().map(|child| child.key.oid).collect();
        let mut known = self.constraint_plans.ordered.lock();
        known
            .entry((keys, is_update))
            .or_insert_with(|| action_order::ordered_keys(self, children, is_update))
            .clone()
    }

    fn open_partition<'a>(
        &'a self,
        partition: RoutedPartition<'a>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, SqlResult<Arc<LeafNode>>> {
        Box::pin(routing::open_partition(self, partition, txn))
    }

    fn pin_partitions<'a>(
        &'a self,
        tables: Vec<Oid>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, SqlResult<NewerHost>> {
        Box::pin(routing::pin_partitions(self, tables, txn))
    }

    fn after_own_ddl(&self, txn: &mut dyn TxnOwner) -> NewerHost {
        let transaction = Transaction::behind(txn)?;
        if [0, self.changes_version].contains(&transaction.changes_version) {
            return None;
        }
        Some(language::current_view(&self.shared, transaction))
    }

    fn changed_partitions(&self, planned: &PartitionTree) -> SqlResult<Option<Arc<PartitionTree>>> {
        let has_changed =
            self.catalog.partition_generation(planned.root().oid) != planned.generation;
        has_changed
            .then(|| self.shared.engine.partitions.tree(&self.catalog, planned.root()))
            .transpose()
    }

    fn plan_action(&self, action: &Action<'_>) -> SqlResult<Arc<dyn ConstraintStatement>> {
        if self.is_audited {
            crate::audit::log_referential_action(self, action)?;
        }
        if action.change != executor::Change::Delete {
            self.check_exclusions_below(action.child)?;
        }
        let (sql, declared) = referential::action_text(self, action)?;
        let child = action.child;
        constraint_statement::prepare(self, (&sql, &declared), &[child], child.owner)
            .map(|statement| acting_owner::without_forced_policies(self, statement))
    }

    fn plan_exclusion(&self, table: &Table, index: &Index) -> SqlResult<Arc<Plan>> {
        exclusion::plan_query(self, table, index)
    }

    fn plan_exclusion_test(&self, table: &Table, index: &Index) -> SqlResult<Arc<Plan>> {
        exclusion::plan_test(self, table, index)
    }

    fn plan_predicate(&self, table: &Table, index: &Index) -> SqlResult<Arc<Plan>> {
        exclusion::plan_predicate(self, table, index)
    }

    fn plan_periods(&self, query: PeriodQuery<'_>) -> SqlResult<Arc<dyn ConstraintStatement>> {
        periods::plan_query(self, query)
    }

    fn table_of_key(&self, key: &Key) -> Option<Arc<Table>> {
        let storage = base::layout::table_of(key)?;
        self.catalog.table_by_storage(storage).cloned()
    }

    fn table_now(&self, table: &Arc<Table>) -> Option<Arc<Table>> {
        self.catalog.table(table.oid).cloned()
    }
}

impl StatementContext {
    /// A volatile function of the server may wait for other sessions, as the advisory locks do, or ask another server.
    fn note_call(&self, function: &HostFunction) {
        if function.code.is_none()
            && function.volatility == ::functions::Volatility::Volatile
            && !runs_in_shadow(function)
        {
            self.shared.transaction.rows.note_observation();
        }
    }
}

/// The values that a row has in these columns.
fn picked(row: &[Datum], columns: &[usize]) -> Vec<Datum> {
    columns.iter().map(|at| row[*at].clone()).collect()
}

/// The functions of the server that need no more of a session than its shadow has.
fn runs_in_shadow(function: &HostFunction) -> bool {
    matches!(function.name.as_str(), "nextval" | "currval" | "lastval")
        || user_ordering::has(function)
}
