//! A plan with what the session has to know about it, and a run of it.

use super::arbiters::OpenArbiters;
use super::audited::PendingEntries;
use super::foreign_key_tables;
use super::literals::LiteralInput;
use super::planning::state_of;
use super::snapshot_timing::SnapshotTiming;
use super::template::Template;
use crate::access::RequiredPrivileges;
use crate::audit::Origin;
use crate::common::sink::Field;
use crate::common::tag::CommandTag;
use crate::resolve::plan_dependencies::PlanDependencies;
use crate::resolve::statement_context::StatementContext;
use crate::routine::{large_objects, undo};
use crate::transaction::referential::{WrittenTables, add_acting};
use base::Span;
use base::api::lock::LockStrength;
use catalog::acl::right;
use catalog::{Oid, Table, TableKind, TableLock};
use executor::Execution;
use functions::with_waiter;
use plan::expr::ExprKind;
use plan::logical::{FunctionScan, FunctionSource, LogicalPlan};
use plan::physical::Awaited;
use plan::{Batch, BoundStatement, Command, HostFunction, Plan};
use std::collections::{BTreeMap, VecDeque};
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use types::{Datum, Settings, SqlError, SqlResult, SqlType};

/// A query that is expected to give no more rows gets no plan of its own for the first one.
const FEW_ROWS: f64 = 20.0;

/// A plan with what a session has to know of it. It belongs to no session.
pub struct PlannedStatement {
    pub plan: Arc<Plan>,
    /// The memory that it holds.
    pub(crate) bytes: usize,
    /// What custom plans are made of, if it has parameters and reads tables, or may gain from the next field.
    pub(super) bound: Option<BoundStatement>,
    /// Set if the plan only describes the statement: each run gets one for the partitions that it needs.
    pub(super) template: Option<Box<Template>>,
    /// Set if the values of parameters choose the arbiters of ON CONFLICT: each run gets a plan for its own.
    pub(super) open_arbiters: Option<Box<OpenArbiters>>,
    /// The plan for a reader that wants only the first row, once there was one; `None` if it is the usual plan.
    pub(super) first_row: OnceLock<Option<Arc<Plan>>>,
    /// For EXPLAIN EXECUTE: the arguments, which are the parameters of each run.
    pub(super) arguments: Option<Arc<[Datum]>>,
    /// Result columns; `None` for writes without RETURNING.
    pub fields: Option<Arc<[Field]>>,
    pub params: Arc<[Oid]>,
    pub param_types: Arc<[SqlType]>,
    /// Set if the parameters stand for the literals of a simple query.
    pub(crate) literals: Option<LiteralInput>,
    pub command: Command,
    /// What EXPLAIN ANALYZE runs; `command` for other statements.
    pub runs: Command,
    /// Tables that it writes to.
    pub written: Vec<Oid>,
    /// Those that it writes itself, without referential actions.
    pub(crate) targets: Vec<Oid>,
    /// Tables that it reads, and how it locks them.
    pub read: Vec<(Oid, TableLock)>,
    /// Views that it reads or writes through, and how it locks them.
    pub(crate) views: Vec<(Oid, TableLock)>,
    /// The indexes of the temporary ones among all these, each with its schema.
    pub temporary: Vec<(Oid, Span)>,
    /// Tables of which it locks rows that it reads: FOR UPDATE and the like.
    pub locked: Vec<(Oid, LockStrength)>,
    /// It calls functions that users have written, or those of large objects: they may write.
    pub runs_code: bool,
    pub(crate) timing: SnapshotTiming,
    /// What it needs privileges for.
    pub(crate) needs: RequiredPrivileges,
    /// For the audit log.
    pub(super) origin: Origin,
    /// Why the state of its tables does not let it run.
    pub(super) refusal: Option<SqlError>,
    /// What it rests on in the catalog.
    pub(crate) uses: PlanDependencies,
    /// The snapshot in which that was last found unchanged, and the counts of rows at that time.
    pub(crate) checked: [AtomicU64; 2],
    /// Made for what one transaction sees: of no use for another catalog.
    pub(crate) is_private: bool,
    pub(crate) path: Vec<Oid>,
    pub(super) planner_key: u64,
    /// The `application_name` that it was made for, if stored hints ask for that.
    pub(super) application: Option<String>,
}

/// A plan for a session that sees this catalog.
pub struct CachedPlan {
    pub(crate) statement: Arc<PlannedStatement>,
    pub view: Arc<StatementContext>,
}

impl Deref for CachedPlan {
    type Target = PlannedStatement;

    fn deref(&self) -> &PlannedStatement {
        &self.statement
    }
}

/// One run of a plan.
pub struct Run {
    pub(crate) execution: Execution,
    pub(crate) planned: Arc<CachedPlan>,
    pub settings: Settings,
    /// Rows that went to the client so far.
    pub(crate) rows_sent: u64,
    /// It has not begun, and no other statement will use its snapshot.
    pub(crate) may_read_ahead: bool,
    /// What the execution has given already.
    pub(crate) ahead: HeldBatches,
    pub(crate) audit: Option<Box<PendingEntries>>,
}

/// A queue that needs no memory of its own for one batch.
#[derive(Default)]
pub(crate) struct HeldBatches {
    first: Option<SqlResult<Batch>>,
    rest: VecDeque<SqlResult<Batch>>,
}

impl HeldBatches {
    pub(crate) fn is_empty(&self) -> bool {
        self.first.is_none()
    }

    pub(crate) fn push_back(&mut self, batch: SqlResult<Batch>) {
        match self.first {
            None => self.first = Some(batch),
            Some(_) => self.rest.push_back(batch),
        }
    }

    pub(crate) fn pop_front(&mut self) -> Option<SqlResult<Batch>> {
        std::mem::replace(&mut self.first, self.rest.pop_front())
    }
}

impl PlannedStatement {
    pub(crate) fn read_tables(&self) -> Vec<Oid> {
        self.read.iter().map(|(table, _)| *table).collect()
    }

    /// True if a cache may hand it to later statements.
    pub(crate) fn is_cacheable(&self) -> bool {
        !self.plan.has_large_constant && !self.uses.has_time_constant
    }

    /// The plan for a session that sees this catalog, if it may use it.
    pub(crate) fn for_view(self: &Arc<Self>, view: &Arc<StatementContext>) -> Option<CachedPlan> {
        self.fits(view).then(|| CachedPlan { statement: self.clone(), view: view.clone() })
    }

    /// Whether a session that sees this catalog may use it.
    pub(crate) fn fits(&self, view: &StatementContext) -> bool {
        let chose_rules = |for_replica: bool| for_replica == view.is_replica();
        // The path decides what names mean. Policies decide what a role sees, and privileges how calls are bound.
        if self.path != view.path
            || self.planner_key != view.planner_key()
            || self
                .application
                .as_ref()
                .is_some_and(|own| *own != super::options::application(view))
            || !self.uses.seen_by.is_none_or(|reader| reader == view.policy_reader())
            || !self.uses.is_replica.is_none_or(chose_rules)
            || self.uses.rights.iter().any(|(needs, had)| view.can_run(needs) != *had)
        {
            return false;
        }
        let now = state_of(view);
        let is_checked = |(known, now): (&AtomicU64, &u64)| known.load(Ordering::Acquire) == *now;

        if !self.checked.iter().zip(&now).all(is_checked) {
            // The catalog has changed since then, but perhaps nothing that the plan uses.
            let mark = |table| view.statistics_mark(table);
            if self.is_private || !self.uses.hold(&view.catalog, &mark) {
                return false;
            }
            for (known, now) in self.checked.iter().zip(now) {
                known.store(now, Ordering::Release);
            }
        }
        true
    }

    /// The plan for the next attempt of a running statement, for which newer statistics are no reason to fail.
    pub(crate) fn for_retry(self: &Arc<Self>, view: &Arc<StatementContext>) -> Option<CachedPlan> {
        self.for_view(view).or_else(|| {
            let holds = !self.is_private
                && self.uses.hold(&view.catalog, &|table| self.uses.statistics_mark(table));
            holds.then(|| CachedPlan { statement: self.clone(), view: view.clone() })
        })
    }
}

impl CachedPlan {
    /// The part that belongs to no session.
    pub(crate) fn statement(&self) -> &Arc<PlannedStatement> {
        &self.statement
    }

    /// True when it changes rows.
    pub(crate) fn is_write(&self) -> bool {
        !self.written.is_empty()
    }

    /// True when it locks rows that it reads.
    pub(crate) fn has_locks(&self) -> bool {
        !self.locked.is_empty()
    }

    /// True when it can be run piece by piece, since it only reads.
    pub(crate) fn only_reads(&self) -> bool {
        self.is_query() && !self.has_locks() && !self.runs_code
    }

    /// True for a query that writes nothing itself. Functions that it calls may.
    pub(crate) fn is_query(&self) -> bool {
        self.command == Command::Select && !self.is_write() && !self.plan.writes_aside
    }

    /// True for a query that may run twice, unless a function that it calls has effects of its own.
    pub(crate) fn is_repeatable(&self) -> bool {
        self.is_query()
            && !self.has_effects()
            && !self.plan.awaited.iter().any(|awaited| awaited.is_volatile())
    }

    /// True when it locks rows or calls volatile functions.
    pub(crate) fn has_effects(&self) -> bool {
        self.has_locks() || !self.plan.pace.is_empty()
    }

    /// True when it has other effects than row locks.
    pub(crate) fn has_volatile_calls(&self) -> bool {
        self.has_effects() && !self.has_locks()
            || self.timing.calls_waiting
            || self.plan.awaited.iter().any(|awaited| awaited.is_volatile())
    }

    /// True for a query whose effects show how many of its rows were read, if any was.
    pub(crate) fn has_effects_by_row(&self) -> bool {
        self.is_query() && self.has_effects() && !self.plan.root.is_single_row()
    }

    /// The word for messages.
    pub(crate) fn command_name(&self) -> &'static str {
        match self.runs {
            Command::Select => "SELECT",
            Command::Insert => "INSERT",
            Command::Update => "UPDATE",
            Command::Delete => "DELETE",
            Command::Merge => "MERGE",
            Command::Call => "CALL",
            Command::Explain => "EXPLAIN",
        }
    }

    /// Fails if the session's role may not do what the plan does.
    pub(crate) fn check(&self) -> SqlResult<()> {
        self.view.check_needs(&self.needs)?;
        self.check_state()
    }

    /// Fails if it reads a materialized view without data, or changes rows that subscribers could not find.
    pub(crate) fn check_state(&self) -> SqlResult<()> {
        self.refusal.clone().map_or(Ok(()), Err)
    }

    /// Begins a run for the session's role, if it may.
    pub fn start(self: &Arc<Self>, params: Arc<[Datum]>, settings: Settings) -> SqlResult<Run> {
        self.check()?;

        // The audit log has the statement that a query of the server's own serves.
        let audit = if self.view.security.is_none() { self.audit(&params)? } else { None };
        let instance = self.instance(&params, &settings)?;
        let mut run = instance.as_ref().unwrap_or(self).start_for(false, params, settings);
        run.audit = audit;
        Ok(run)
    }

    /// The plan that runs in its place, if values choose its partitions or arbiters.
    #[inline]
    pub(crate) fn instance(
        &self,
        params: &[Datum],
        settings: &Settings,
    ) -> SqlResult<Option<Arc<CachedPlan>>> {
        self.instance_for((params, false), settings)
    }

    /// The queries whose results prune its partitions further.
    #[inline]
    pub(crate) fn key_queries(&self) -> &[planner::KeyQuery] {
        match &self.template {
            Some(template) if self.arguments.is_none() => template.key_queries(),
            _ => &[],
        }
    }

    /// [`CachedPlan::instance`] for parameters, and whether those results follow them.
    #[inline]
    pub(crate) fn instance_for(
        &self,
        params: (&[Datum], bool),
        settings: &Settings,
    ) -> SqlResult<Option<Arc<CachedPlan>>> {
        if let Some(open) = &self.open_arbiters {
            let chosen = open.choose(&self.view, self.arguments.as_ref(), params.0)?;
            chosen.check()?;
            return Ok(Some(chosen.instance_for(params, settings)?.unwrap_or(chosen)));
        }

        let Some(template) = &self.template else { return Ok(None) };
        let instance = template.instance(&self.view, self.arguments.as_ref(), params, settings)?;
        self.view.check_calls(&instance.needs.functions)?;
        instance.check_state()?;
        Ok(Some(instance))
    }

    /// Begins a run of a query that ends after so many rows: SELECT INTO, or the value of a function.
    pub(crate) fn start_limited(
        self: &Arc<Self>,
        rows: usize,
        params: Arc<[Datum]>,
        settings: Settings,
    ) -> SqlResult<Run> {
        self.check()?;
        let audit = self.audit(&params)?;
        let instance = self.instance(&params, &settings)?;
        let planned = instance.as_ref().unwrap_or(self);
        let mut run = planned.start_for(planned.plan.root.rows > FEW_ROWS, params, settings);
        run.audit = audit;
        run.execution.stop_after(rows);
        Ok(run)
    }

    /// Begins a run of a plan that is no template, after its [`CachedPlan::check`] or that of its template.
    pub(crate) fn start_for(
        self: &Arc<Self>,
        wants_first: bool,
        params: Arc<[Datum]>,
        settings: Settings,
    ) -> Run {
        assert!(self.template.is_none(), "a template reads no partition");
        let (mut settings, host) = (settings, self.view.for_functions());
        settings.names = Some(types::Names(host.clone()));
        let params = self.arguments.clone().unwrap_or(params);
        let custom = self.custom_plan(wants_first, &params, &settings);

        let context = executor::Context { host, settings: settings.clone() };
        let execution = executor::start(custom.as_ref().unwrap_or(&self.plan), params, context);
        Run {
            execution,
            planned: self.clone(),
            settings,
            rows_sent: 0,
            may_read_ahead: false,
            ahead: HeldBatches::default(),
            audit: None,
        }
    }

    /// A plan for these values, where they matter, or for the first row.
    fn custom_plan(
        &self,
        wants_first: bool,
        params: &[Datum],
        settings: &Settings,
    ) -> Option<Arc<Plan>> {
        let bound = self.bound.as_ref()?;
        let forced = self.view.shared.guc.lock().derived().custom_plans;
        if !params.is_empty() && forced.unwrap_or(self.plan.values_matter) {
            return self.replan(bound, wants_first, params, settings);
        }
        if !wants_first {
            return None;
        }

        if self.first_row.get().is_none() {
            // Planning may pause, so other sessions must not wait for it. If it was interrupted, the next run tries again.
            let plan = match has_slow_start(&bound.rel) {
                true => Some(self.replan(bound, true, &[], settings)?),
                false => None,
            };
            self.first_row.get_or_init(|| plan);
        }
        self.first_row.get()?.clone()
    }

    fn replan(
        &self,
        bound: &BoundStatement,
        wants_first: bool,
        params: &[Datum],
        settings: &Settings,
    ) -> Option<Arc<Plan>> {
        // The generic plan meets the same errors, but only if a row gets to them.
        let (shared, context) =
            (&self.view.shared, planner::PlanContext { settings, catalog: &*self.view });
        let plan = || {
            planner::plan_first_rows(
                planner::with_values(bound, params),
                wants_first.then_some(1.0),
                &context,
            )
        };
        let plan = with_waiter(shared.clone(), || plan::walk::deep(plan)).ok()?;
        plan.fails.is_none().then(|| Arc::new(plan))
    }
}

/// The functions whose [denied calls](HostFunction::denied) the planner has left in a plan.
pub(super) fn denied_calls(plan: &Plan) -> impl Iterator<Item = Oid> {
    plan.awaited.iter().filter_map(|awaited| match awaited {
        Awaited::Call(function) if function.is_denied() => Some(function.oid),
        _ => None,
    })
}

/// Whether the plan for all rows may read many before it gives the first.
pub(super) fn has_slow_start(rel: &LogicalPlan) -> bool {
    let mut found = false;
    rel.visit(&mut |rel| {
        found |= matches!(
            rel,
            LogicalPlan::Sort { .. } | LogicalPlan::Join { .. } | LogicalPlan::Window { .. }
        );
    });
    found
}

impl Run {
    /// The rows of a batch, which count as sent from now on.
    pub(crate) fn hand_out(&mut self, batch: &Batch) -> VecDeque<Vec<Datum>> {
        self.rows_sent += batch.rows as u64;
        (0..batch.rows).map(|i| batch.row(i)).collect()
    }

    /// The command tag, once the run has ended.
    pub(crate) fn tag(&self) -> CommandTag {
        let affected = self.execution.rows_affected();
        match self.planned.command {
            Command::Select => CommandTag::Counted("SELECT", self.rows_sent),
            Command::Insert => CommandTag::Counted("INSERT 0", affected),
            Command::Update => CommandTag::Counted("UPDATE", affected),
            Command::Delete => CommandTag::Counted("DELETE", affected),
            Command::Merge => CommandTag::Counted("MERGE", affected),
            Command::Call => CommandTag::Text("CALL".to_owned()),
            Command::Explain => CommandTag::Text("EXPLAIN".to_owned()),
        }
    }
}

// The tables that a plan reads, writes and locks, and whether it runs code of users.

/// Calls `look` on every operator of a query. Subqueries in expressions are no part of the tree.
fn visit_all(rel: &LogicalPlan, look: &mut dyn FnMut(&LogicalPlan)) {
    rel.visit(look);
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Subquery(subquery) = &expr.kind {
            subquery.rel.visit(look);
        }
    });
}

pub(super) fn locked_tables(rel: &LogicalPlan) -> Vec<(Oid, LockStrength)> {
    let mut out = Vec::new();
    visit_all(rel, &mut |node| {
        if let LogicalPlan::Lock { targets, lock, .. } = node {
            out.extend(targets.iter().map(|(table, _)| (table.oid, lock.strength)));
        }
    });
    out
}

pub(super) fn runs_code(rel: &LogicalPlan) -> bool {
    let mut found = false;
    let mut look = |function: &HostFunction| {
        // Such functions may write, whatever the query looks like.
        found |= function.code.is_some()
            || large_objects::has(&function.name)
            || undo::writes(function)
            || function.name == crate::logical::message::NAME;
    };
    visit_all(rel, &mut |node| match node {
        LogicalPlan::Function(FunctionScan { source: FunctionSource::Host(f), .. }) => look(f),
        LogicalPlan::ProjectSet { calls, .. } => {
            for (_, source, _) in calls {
                if let FunctionSource::Host(function) = source {
                    look(function);
                }
            }
        }
        _ => {}
    });

    // Functions are called in expressions as well.
    rel.visit_exprs(&mut |expr| {
        if let ExprKind::Host(function, _) = &expr.kind {
            look(function);
        }
    });
    found
}

/// Tables from which rows come, or whose rows foreign keys look for.
pub(super) fn read_tables(view: &StatementContext, rel: &LogicalPlan) -> Vec<(Oid, TableLock)> {
    let mut out: Vec<(Oid, TableLock)> = Vec::new();

    // A table that is used in several ways needs the strongest of its locks.
    let mut places = BTreeMap::new();
    let mut add = |table: Oid, lock: TableLock| {
        let at = *places.entry(table).or_insert(out.len());
        out.extend((at == out.len()).then_some((table, lock)));
        out[at].1 = out[at].1.max(lock);
    };

    // A lock names the table of the query, and comes before the scans of that table's partitions and children.
    let mut locked = Vec::new();
    let mut look = |node: &LogicalPlan| match node {
        LogicalPlan::Get(get) if get.lock.is_some() || inherits(view, &get.table, &locked) => {
            add(get.table.oid, TableLock::RowShare)
        }
        LogicalPlan::Get(get) => add(get.table.oid, TableLock::AccessShare),
        LogicalPlan::Lock { targets, .. } => {
            targets.iter().for_each(|(table, _)| add(table.oid, TableLock::RowShare));
            locked.extend(targets.iter().map(|(table, _)| table.oid));
        }
        _ => foreign_key_tables::of(view, node)
            .into_iter()
            .for_each(|table| add(table, TableLock::RowShare)),
    };

    visit_all(rel, &mut look);
    out
}

/// The views of users among the relations that a statement needs privileges for.
pub(super) fn used_views(
    view: &StatementContext,
    needs: &RequiredPrivileges,
) -> Vec<(Oid, TableLock)> {
    let writes = right::INSERT | right::UPDATE | right::DELETE;
    let is_view = |oid: Oid| oid > types::BUILT_IN_MAX && view.catalog.view(oid).is_some();
    let accesses = needs.accesses().iter().filter(|own| is_view(own.relation));
    accesses
        .map(|own| match own.privileges & writes {
            0 => (own.relation, TableLock::AccessShare),
            _ => (own.relation, TableLock::RowExclusive),
        })
        .collect()
}

fn inherits(view: &StatementContext, table: &Table, ancestors: &[Oid]) -> bool {
    let mut parents = table.parents.iter().filter_map(|oid| view.catalog.table(*oid));
    !ancestors.is_empty()
        && parents
            .any(|parent| ancestors.contains(&parent.oid) || inherits(view, parent, ancestors))
}

pub(super) fn target_tables(rel: &LogicalPlan) -> Vec<Oid> {
    let mut out = Vec::new();
    rel.visit(&mut |node| out.extend(node.targets().iter().map(|target| target.table.oid)));
    out
}

pub(super) fn written_tables(view: &StatementContext, rel: &LogicalPlan) -> Vec<Oid> {
    let mut out = WrittenTables::default();
    rel.visit(&mut |node| {
        // Nothing is stored in a view.
        for target in node.targets().into_iter().filter(|t| t.table.kind != TableKind::Virtual) {
            let table = target.table.oid;
            out.insert(table);
            if foreign_key_tables::may_remove_keys(node) {
                add_acting(view, table, &mut out);
            }
        }
    });
    out.list
}
