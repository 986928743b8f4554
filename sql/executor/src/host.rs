//! What the executor asks of the session around it.

use crate::errors::ExecResult;
use crate::owner::TxnOwner;
use crate::spill::ResourceLimits;
use crate::spill::ResultRows;
use crate::write::{Action, PeriodQuery, TransitionRows, TransitionTables};
use base::{BoxFuture, Key, NodeId, RangeId, Span};
use functions::FunctionEnv;
use plan::Plan;
use plan::catalog_view::{HostFunction, Relation};
use plan::partition_tree::PartitionTree;
use plan::physical::WriteTarget;
use plan::references::ChildKey;
use plan::routes::{LeafNode, RoutesNode};
use schema::descriptor::{Index, Oid, Table, Timing, Trigger};
use std::any::Any;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, Record, RowType, Settings, SqlError, SqlResult};

/// What a query reads of a relation whose rows the session makes up.
pub struct WantedRows<'a> {
    /// The relation.
    pub relation: &'a Relation,
    /// Positions of columns, in the order in which rows are to have them.
    pub columns: &'a [usize],
    /// Values of which a column has to have one, by its position. The query checks that itself: more
    /// rows than these do no harm.
    pub equal: &'a [(usize, Vec<Datum>)],
    /// Of rows that are equal in these columns, the first is enough.
    pub ignores_duplicates: bool,
}

/// The values that a column is compared with, each with its type.
pub type RemoteOperands = Vec<(Datum, Oid)>;

/// What is known of a [`plan::physical::ForeignScan`] only when it begins.
pub struct RemoteValues {
    /// For each of its tests.
    pub operands: Vec<RemoteOperands>,
    /// The keys for which joins have partners, by the positions of their columns.
    pub keys: Vec<(usize, RemoteOperands)>,
    /// How many of the first rows are looked at.
    pub limit: Option<u64>,
}

/// An open scan on another server.
pub trait ForeignCursor: Send {
    /// The next rows; none at the end.
    fn fetch<'a>(&'a mut self, settings: &'a Settings)
    -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>>;
}

/// A table at one moment of the past. Its history is kept while this lives.
pub trait PastRows: Send {
    /// The plan for a scan's rows, whose parameters are these operands, and the transaction in which it has to run.
    fn begin(
        &mut self,
        scan: &plan::physical::PastScan,
        operands: &[Datum],
        settings: &Settings,
    ) -> SqlResult<(Arc<Plan>, txn::Txn)>;
}

/// What a trigger runs for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TriggerEvent {
    Insert,
    Update,
    Delete,
    Truncate,
}

impl TriggerEvent {
    /// Whether a trigger runs for it.
    pub fn is_of(self, trigger: &Trigger) -> bool {
        match self {
            TriggerEvent::Insert => trigger.on_insert,
            TriggerEvent::Update => trigger.on_update,
            TriggerEvent::Delete => trigger.on_delete,
            TriggerEvent::Truncate => trigger.on_truncate,
        }
    }
}

/// A trigger that is to run.
pub struct Firing<'a> {
    /// The table or view.
    pub relation: Oid,
    pub name: &'a str,
    pub schema: &'a str,
    pub trigger: &'a Trigger,
    pub event: TriggerEvent,
    pub old: Option<Arc<Record>>,
    pub new: Option<Arc<Record>>,
    /// `None` unless the trigger's code may read them.
    pub system: Option<Box<crate::write::system_columns::SystemColumns>>,
    pub tables: TransitionTables,
    /// The columns of the table.
    pub row_type: Option<Arc<RowType>>,
}

impl<'a> Firing<'a> {
    /// One without rows.
    pub fn new(target: &'a WriteTarget, trigger: &'a Trigger, event: TriggerEvent) -> Firing<'a> {
        Firing {
            relation: target.table.oid,
            name: &target.table.name,
            schema: &target.schema,
            trigger,
            event,
            old: None,
            new: None,
            system: None,
            tables: TransitionTables::default(),
            row_type: target.triggers.as_ref().map(|triggers| triggers.row_type.clone()),
        }
    }
}

/// A session while it acts for another role.
pub struct Acting {
    pub host: Arc<dyn Surroundings>,
    /// For [`Settings::names`], through which the conditions of domains call functions.
    pub names: types::Names,
    /// The role of before counts again once this is dropped.
    pub before: Box<dyn Any + Send>,
}

/// What a statement has done with a table, for `pg_stat_all_tables` and its kin.
#[derive(Clone, Copy, Debug)]
pub enum TableUse<'a> {
    Read { scan: &'a plan::physical::Scan, scans: u64, rows: u64 },
    Written { table: Oid, inserted: u64, updated: u64, deleted: u64 },
}

/// A partition that gets its first row of a run.
#[derive(Clone, Copy)]
pub struct RoutedPartition<'a> {
    pub plan: &'a Plan,
    pub routes: &'a RoutesNode,
    /// Its number in the tree of the routes.
    pub node: usize,
}

/// A statement of a foreign key. It runs within [`txn::ViewScope::latest`].
pub trait ConstraintStatement: Send + Sync {
    /// The plan for these parameters, with its partitions pinned.
    fn open<'a>(
        self: Arc<Self>,
        params: &'a [Datum],
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Arc<Plan>>>;
}

/// Without partitions, the client's statement has pinned all that it needs.
impl ConstraintStatement for Plan {
    fn open<'a>(
        self: Arc<Self>,
        _: &'a [Datum],
        _: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Arc<Plan>>> {
        Box::pin(std::future::ready(Ok(self)))
    }
}

/// The session under a newer catalog, if DDL has outdated the one at hand.
pub type NewerHost = Option<Arc<dyn Surroundings>>;

/// What the session keeps of a set-returning function between its rows.
pub type PausedCall = Box<dyn Any + Send>;

/// Users' functions as the session would run them at one moment.
pub trait SessionCalls: plan::eval::PlainCalls + Send {
    /// False once the session's settings, role or own definitions have changed.
    fn is_current(&self, txn: &mut dyn TxnOwner) -> bool;
}

/// The session as the executor sees it.
pub trait Host: Send + Sync {
    /// Calls a function of the session ([`HostFunction`]) for its value: sequences, settings, cluster
    /// commands, and what users have written, which reads and writes in the same transaction.
    fn call<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Datum>>;
    /// What calls the functions of a plan without waiting; `None` if none of them can be called so.
    fn plain_calls(&self, _plan: &Plan, _txn: &mut dyn TxnOwner) -> Option<Box<dyn SessionCalls>> {
        None
    }
    /// Calls one for its rows.
    fn call_rows<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<ResultRows>>;
    /// Calls one for its next rows. If more may follow, it leaves in `paused` what the next call needs in place of arguments.
    fn call_lazily<'a>(
        &'a self,
        function: &'a HostFunction,
        args: Vec<Datum>,
        _paused: &'a mut Option<PausedCall>,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<ResultRows>> {
        self.call_rows(function, args, txn)
    }
    /// The rows of a table that the running trigger names by REFERENCING.
    fn transition_table(&self, _table: &Table) -> Option<Arc<TransitionRows>> {
        None
    }
    /// The rows of a virtual table or of a sequence.
    fn rows<'a>(&'a self, wanted: &'a WantedRows<'a>) -> BoxFuture<'a, SqlResult<Vec<Vec<Datum>>>>;
    /// The same for a virtual table whose rows the transaction reads. `None` for any other. If more rows may
    /// follow, it leaves in `resume` where the next call goes on.
    fn stored_rows<'a>(
        &'a self,
        _wanted: &'a WantedRows<'a>,
        _resume: &'a mut Option<(Oid, u64)>,
        _txn: &'a mut txn::Txn,
    ) -> Option<BoxFuture<'a, ExecResult<Vec<Vec<Datum>>>>> {
        None
    }
    /// Begins the scan of a foreign table. `operands`: those of each of its conditions.
    fn open_foreign<'a>(
        &'a self,
        _scan: &'a plan::physical::ForeignScan,
        _values: &'a RemoteValues,
    ) -> BoxFuture<'a, SqlResult<Box<dyn ForeignCursor>>> {
        Box::pin(std::future::ready(Err(SqlError::internal("a foreign scan without a session"))))
    }
    /// Finds the table of a scan as it was at a time, if the session may read it there.
    fn open_past<'a>(
        &'a self,
        _scan: &'a plan::physical::PastScan,
        _time: Option<i64>,
    ) -> BoxFuture<'a, SqlResult<Box<dyn PastRows>>> {
        Box::pin(std::future::ready(Err(SqlError::internal(
            "a scan of the past without a session",
        ))))
    }
    /// The ranges that overlap a span with their leaders, as far as the router knows: EXPLAIN.
    fn ranges<'a>(&'a self, span: &'a Span) -> BoxFuture<'a, Vec<(RangeId, NodeId)>>;
    /// True when the statement should let others run first: `base::Clock::is_time_slice_over`.
    fn is_time_slice_over(&self) -> bool {
        false
    }
    /// The settings of a run with the session's present time zone and formats, if these differ.
    fn changed_settings(&self, _known: &Settings) -> Option<Settings> {
        None
    }
    /// Counts a use of a table.
    fn count(&self, _use: TableUse<'_>) {}
    /// Frees something large where the client does not wait for it.
    fn offload_drop(&self, _remains: Box<dyn Send>) {}
    /// Takes the plan of a slow run.
    fn log_plan(&self, _level: types::Severity, _micros: i64, _plan: &str) {}
    /// How much memory and disk the operators of a statement may use.
    fn limits(&self) -> ResourceLimits {
        ResourceLimits::default()
    }
    /// `None` unless a join of so many rows may run as tasks.
    fn parallelism(&self, _rows: u64) -> Option<crate::parallel::Parallelism> {
        None
    }
    /// The first of `count` fresh numbers for the hidden key of a table without a primary key.
    fn row_ids<'a>(&'a self, table: &'a Table, count: u64) -> BoxFuture<'a, SqlResult<i64>>;
    /// The statement is about to call `nextval` so many times, so one request can fetch the values.
    fn expect_values(&self, _sequence: Oid, _count: usize) {}
    /// Whether a constraint is checked at the end of the transaction, not of the statement.
    fn is_deferred(&self, timing: Timing) -> bool {
        timing.initially_deferred
    }
    /// Whether the session replicates the writes of another server, which has checked them.
    fn is_replica(&self) -> bool {
        false
    }
    /// Runs a trigger. Answers the row that it returns.
    fn fire<'a>(
        &'a self,
        firing: &'a Firing<'a>,
        _txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Option<Arc<Record>>>> {
        let message = format!("trigger \"{}\" cannot run here", firing.trigger.name);
        Box::pin(async move { Err(SqlError::internal(message).into()) })
    }
    /// Fails if the session must not evaluate the WHEN of a trigger.
    fn admit_condition(&self, _trigger: &Trigger, _condition: &plan::expr::Expr) -> SqlResult<()> {
        Ok(())
    }
    /// The role for which a trigger that is queued now is to run; `None` for whichever counts then.
    fn trigger_role(&self) -> Option<Oid> {
        None
    }
    /// The session as it acts for a role from now on; `None` if it does so already.
    fn acting_for(&self, _role: Oid) -> Option<Acting> {
        None
    }
    /// True if it does not show how many statements the actions of foreign keys on this table take, or in which order.
    fn may_batch_actions(&self, _child: &Table) -> bool {
        false
    }
    /// Those of some foreign keys that all have to be done with one deleted or updated row before the next one's turn.
    fn ordered_keys(&self, children: &[&ChildKey], _is_update: bool) -> BTreeSet<Oid> {
        children.iter().map(|child| child.key.oid).collect()
    }
    /// Pins a partition, and plans the write to it.
    fn open_partition<'a>(
        &'a self,
        _partition: RoutedPartition<'a>,
        _txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, SqlResult<Arc<LeafNode>>> {
        Box::pin(async { Err(SqlError::internal("rows cannot be routed here")) })
    }

    /// Pins partitions in which a foreign key is about to look for rows.
    fn pin_partitions<'a>(
        &'a self,
        _tables: Vec<Oid>,
        _txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, SqlResult<NewerHost>> {
        Box::pin(async { Err(SqlError::internal("a partition cannot be pinned here")) })
    }

    /// The host with the newest catalog, if the transaction has run DDL that this one does not know. A trigger may have.
    fn after_own_ddl(&self, _txn: &mut dyn TxnOwner) -> NewerHost {
        None
    }

    /// The partitions of a table, if they have changed since a plan was made.
    fn changed_partitions(
        &self,
        _planned: &PartitionTree,
    ) -> SqlResult<Option<Arc<PartitionTree>>> {
        Ok(None)
    }

    /// Plans the statement of a foreign key's action.
    fn plan_action(&self, _action: &Action<'_>) -> SqlResult<Arc<dyn ConstraintStatement>> {
        Err(SqlError::internal("a foreign key cannot act here"))
    }
    /// Plans the query for rows that conflict with another one under an EXCLUDE constraint: their keys, then
    /// the values in the constraint's columns. Its parameters are the values of the other row. It answers
    /// two rows if there are so many, as the row itself may be among them.
    fn plan_exclusion(&self, table: &Table, index: &Index) -> SqlResult<Arc<Plan>>;
    /// Plans the query that answers a row if two rows conflict. Its parameters are the values of one, then of the other.
    fn plan_exclusion_test(&self, _table: &Table, _index: &Index) -> SqlResult<Arc<Plan>> {
        Err(SqlError::internal("an exclusion constraint cannot be checked here"))
    }
    /// Plans the query that computes the predicate of such a constraint for the rows of its table.
    fn plan_predicate(&self, _table: &Table, _index: &Index) -> SqlResult<Arc<Plan>> {
        Err(SqlError::internal("an exclusion constraint cannot be checked here"))
    }
    /// Plans a query of a temporal foreign key.
    fn plan_periods(&self, _query: PeriodQuery<'_>) -> SqlResult<Arc<dyn ConstraintStatement>> {
        Err(SqlError::internal("a temporal foreign key cannot be checked here"))
    }

    /// The table that a key belongs to, if the catalog still has it.
    fn table_of_key(&self, key: &Key) -> Option<Arc<Table>>;
    /// A table as it is by now; `None` if it is gone. What a constraint has left for the end of the transaction knows
    /// other tables as they were then, and DDL may have given them new storage since.
    fn table_now(&self, table: &Arc<Table>) -> Option<Arc<Table>> {
        Some(table.clone())
    }
}

/// The whole session: what operators and what functions ask of it.
pub trait Surroundings: Host + FunctionEnv {
    /// The same session, as functions see it.
    fn functions(&self) -> &dyn FunctionEnv;
}

impl<T: Host + FunctionEnv> Surroundings for T {
    fn functions(&self) -> &dyn FunctionEnv {
        self
    }
}
