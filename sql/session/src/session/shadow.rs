//! The executing side of delegation: a node's shadow sessions, and the run of a request in one.

use super::Session;
use super::pipeline::signature;
use crate::common::api::BindParams;
use crate::delegation::message::{BlockModes, Feedback, Principal, Report, Script, Step};
use crate::delegation::shadow::{Run, Shadow};
use crate::delegation::{Decline, Request, RequestId, Response};
use crate::execute::ending::begin_transaction;
use crate::monitor::statements::Measurement;
use crate::monitor::traces::Span;
use crate::prepare::classify::{Class, classify};
use crate::prepare::prepared::{SharedStatement, Statement};
use crate::routine::functions::sequence;
use crate::state::cancel::{CancelToken, interruptible};
use crate::state::engine::Engine;
use crate::state::errors;
use crate::state::guc::Guc;
use crate::state::listed_session::SessionInfo;
use crate::state::session_state::SessionState;
use crate::transaction::{State, begin};
use base::Striped;
use base::codec::{Blob, from_message};
use base::{BoxFuture, Key, RangeId};
use bytestring::ByteString;
use catalog::Oid;
use grammar::ast::{SessionCommand, Statement as Ast, TransactionCommand};
use parking_lot::Mutex;
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use txn::{Costs, Footprint, Isolation};
use types::{SqlError, SqlResult, sqlstate};

/// Most requests that run at once, and most idle shadows.
const SHADOWS_MAX: usize = 2048;

/// Most statements that a shadow keeps prepared.
const STATEMENTS_MAX: usize = 64;

/// Beside so long a run, the saved round trips do not matter.
const LONG_RUN: Duration = Duration::from_secs(1);

/// The shadow sessions of a node. It declines all requests until it is opened.
#[derive(Default)]
pub struct Shadows {
    pools: Striped<Mutex<Pool>>,
    /// Over all pools.
    idle: AtomicUsize,
    running: AtomicUsize,
}

#[derive(Default)]
struct Pool {
    is_open: bool,
    idle: BTreeMap<Principal, Box<ShadowSession>>,
    running: BTreeMap<RequestId, Arc<CancelToken>>,
}

struct ShadowSession {
    session: Session,
    /// The parameters as they have come.
    settings: Blob,
    statements: FxHashMap<Blob, Arc<Statement>>,
    /// Since the last [`Shadows::trim`].
    was_used: bool,
}

/// What the `Session` of a shadow keeps during a request.
pub(super) struct Shadowing {
    /// The gateway has prepared the statements, and formats their rows, under these.
    types_key: u64,
    path: Vec<Oid>,
    timeout: Option<Duration>,
    /// For `sharddb.statements`, unless the gateway runs them again.
    pub(super) measured: Vec<Measured>,
}

/// A statement with its role.
type Measured = (Oid, Arc<SharedStatement>, Measurement, Option<Box<Span>>);

/// Lists a request as running until it is dropped.
struct Running<'a>(&'a Shadows, RequestId);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.pool(self.1).lock().running.remove(&self.1);
        self.0.running.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Shadows {
    fn pool(&self, id: RequestId) -> &Mutex<Pool> {
        self.pools.get(id.principal.session as usize)
    }

    /// Whether it takes requests. Those that run go on.
    pub fn set_open(&self, is_open: bool) {
        self.pools.iter().for_each(|pool| pool.lock().is_open = is_open);
    }

    pub fn running(&self) -> usize {
        self.running.load(Ordering::SeqCst)
    }

    pub fn cancel(&self, id: RequestId) {
        self.pool(id).lock().running.get(&id).into_iter().for_each(|token| token.cancel());
    }

    /// Ends the shadows that were not used since the last call.
    pub fn trim(&self) {
        let is_unused =
            |_: &Principal, own: &mut Box<ShadowSession>| !std::mem::take(&mut own.was_used);
        for pool in self.pools.iter() {
            let unused: Vec<_> = pool.lock().idle.extract_if(.., is_unused).collect();
            self.idle.fetch_sub(unused.len(), Ordering::Relaxed);
        }
    }

    /// Runs a request. If the future is dropped, the transaction is rolled back unless its commit has begun.
    #[inline(never)]
    pub fn run<'a>(&'a self, engine: &'a Arc<Engine>, request: Request) -> BoxFuture<'a, Response> {
        Box::pin(async move {
            let id = request.id;
            let Some(mut own) = self.admit(engine, id) else {
                return Response::Declined(Decline::Unavailable);
            };
            let running = Running(self, id);
            let response = txn::on_behalf_of(id.principal.node, pin!(own.run(request))).await;

            // From here on no cancel request finds it.
            drop(running);
            let is_clean = matches!(&response, Response::Answered(answer, _) if answer.error.is_none() && answer.declared.is_empty());
            if is_clean && own.session.shared.cancel.check_cancelled().is_ok() {
                let mut pool = self.pool(id).lock();
                if self.idle.load(Ordering::Relaxed) < SHADOWS_MAX
                    && pool.idle.insert(id.principal, own).is_none()
                {
                    self.idle.fetch_add(1, Ordering::Relaxed);
                }
            }
            response
        })
    }

    fn admit(&self, engine: &Arc<Engine>, id: RequestId) -> Option<Box<ShadowSession>> {
        if !engine.catalog().has_lease() || base::memory::is_short() {
            return None;
        }
        let idle = self.pool(id).lock().idle.remove(&id.principal);
        self.idle.fetch_sub(usize::from(idle.is_some()), Ordering::Relaxed);
        let own = idle.or_else(|| ShadowSession::open(engine, id.principal))?;

        let mut pool = self.pool(id).lock();
        if !pool.is_open || self.running() >= SHADOWS_MAX {
            return None;
        }
        self.running.fetch_add(1, Ordering::SeqCst);
        pool.running.insert(id, own.session.cancel_token());
        Some(own)
    }
}

impl ShadowSession {
    fn open(engine: &Arc<Engine>, principal: Principal) -> Option<Box<ShadowSession>> {
        let catalog = engine.catalog().current();
        let database = catalog.database(principal.database)?;
        let info = Arc::new(SessionInfo::of_shadow(engine, principal));

        let guc = Guc::new(principal.login, "", false);
        let state = SessionState::new(engine.clone(), database, principal.login, &info, guc);
        let shadow = Some(Box::new(Shadow::new(info.cancel.clone())));
        let session = Session::of(Arc::new(SessionState { shadow, ..state }), &catalog);
        Some(Box::new(ShadowSession {
            session,
            settings: Blob::default(),
            statements: FxHashMap::default(),
            was_used: true,
        }))
    }

    async fn run(&mut self, mut request: Request) -> Response {
        let shared = self.session.shared.clone();
        let (engine, shadow) =
            (&shared.engine, shared.shadow.as_deref().expect("a shadow session"));
        let (begun, epoch) = (engine.clock().now(), engine.catalog().lease_epoch());
        if self.begin(shadow, &mut request).await.is_err() {
            return Response::Declined(Decline::Transient);
        }

        let (mut costs, mut footprint) = (Costs::default(), Footprint::default());
        let result = {
            let work = pin!(self.run_script(shadow, &request.script));
            let work = pin!(shared.drafts.scope(work));
            let work = pin!(costs.measure(work));
            Footprint::record(Some(&mut footprint), work).await
        };

        // Its locks must be gone before the gateway asks for them.
        if result.is_err() {
            self.session.fail().await;

            // A value out of order may have caused the error.
            let _ = shadow.check_lock_order(&shared).await;
        }

        // A fault of this node is not the client's.
        match &result {
            Err(error) if is_fault(error) || engine.catalog().lease_epoch() != epoch => {
                drop(shadow.decline(Decline::Unavailable))
            }
            Err(error) if error.routine.is_some() => drop(shadow.decline(Decline::Transient)),
            _ => drop(shadow.check_session(&shared)),
        }
        let feedback = Box::new(Feedback {
            reads: base::codec::Since(costs.reads.delegated()),
            costs: [costs.round_trips, costs.draws, costs.commits, costs.distributed_commits],
            horizon: engine.client().horizon(),
            is_miss: footprint.remote > footprint.local
                || engine.clock().now().since(begun) > LONG_RUN,
            range: request
                .routed_by
                .and_then(|known| newer_route(engine, known))
                .map(|route| (route.descriptor.clone(), route.leader)),
        });
        let response = self.end(shadow, result, feedback);

        // The gateway runs it again, and should get the same values.
        if let Response::Declined(_) = response {
            let drawn = std::mem::take(&mut shadow.run.lock().drawn);
            let mut sequences = shared.sequences.lock().end_statement(engine);
            for (sequence, values) in drawn {
                for value in values.into_iter().rev() {
                    let unused = catalog::SequenceValues::single(&sequence, value);
                    engine.counters().ordered.put_back(&sequence, unused);
                }
                sequences.push((sequence, 0));
            }
            Box::pin(sequence::end_bulk(engine, sequences)).await;
        }
        response
    }

    /// Takes on the state of the gateway's session.
    async fn begin(&mut self, shadow: &Shadow, request: &mut Request) -> SqlResult<()> {
        self.was_used = true;
        let (shared, session) = (self.session.shared.clone(), &mut self.session);
        let (engine, catalog) = (&shared.engine, shared.engine.catalog());
        shared.cancel.clear_deadline();
        shared.transaction.rows.set_horizon(request.horizon);
        shadow.skew.fetch_add(request.now - shared.now_micros(), Ordering::Relaxed);

        let at = request.catalog;
        let adopt = async {
            catalog
                .adopt(at, None)
                .await
                .map_err(|error| errors::from_catalog(error, &catalog.current()))
        };
        interruptible(&shared.cancel, engine.clock(), adopt).await?;
        if self.settings != request.settings {
            shared.guc.lock().adopt(from_message(&request.settings)?);
            self.settings = request.settings.clone();
            self.statements.clear();
        }

        shared.sequences.lock().current.clear();
        shared.adopt_carried(&request.carried);
        let path = session.view().path.clone();
        let (settings, types_key, timeout) = {
            let guc = shared.guc.lock();
            (guc.snapshot(), guc.derived().types_key, guc.derived().statement_timeout)
        };
        session.shadowing = Some(Shadowing { types_key, path, timeout, measured: Vec::new() });
        *shadow.run.lock() = Run {
            settings,
            carried: std::mem::take(&mut request.carried),
            ticket: request.ticket.take(),
            is_in_block: request.block.is_some(),
            reserves: request.reserves.drain(..).map(|reserve| (reserve, 0)).collect(),
            ..Run::default()
        };

        engine.sessions.lock().insert(shared.session_id, shared.info.clone());
        if let Some((started, modes)) = &request.block {
            let mut open = begin_transaction(&shared, *started);
            open.txn = begin(&shared, &shared.guc.lock(), Isolation::ReadCommitted);
            (open.isolation, open.is_read_only) =
                (Isolation::ReadCommitted, modes.modes().is_read_only);
            *shared.modes.lock() = modes.modes();
            session.state = State::Block(open);
        }
        Ok(())
    }

    async fn run_script(&mut self, mut shadow: &Shadow, script: &Script) -> SqlResult<()> {
        let steps = match script {
            Script::Query(sql) => {
                return Box::pin(self.session.simple_query(&text_of(sql)?, &mut shadow)).await;
            }
            Script::Pipeline(steps) => steps,
        };

        // Errors of Parse and Bind are left to the gateway, which answers those messages.
        let mut statements = Vec::with_capacity(steps.len());
        for step in steps {
            statements
                .push(self.statement(step).await.map_err(|_| shadow.decline(Decline::Transient))?);
        }
        self.session.check_script(statements.iter().map(|statement| statement.ast.as_ref()))?;

        for (at, (step, statement)) in steps.iter().zip(statements).enumerate() {
            if self.bind(step, statement) != Ok(step.signature) {
                return Err(shadow.decline(Decline::Transient));
            }
            self.session.execute("", step.max_rows, at + 1 == steps.len(), &mut shadow).await?;
        }
        self.session.sync(&mut shadow).await
    }

    async fn statement(&mut self, step: &Step) -> SqlResult<Arc<Statement>> {
        if let Some(known) =
            self.statements.get(&step.sql).filter(|known| known.declared == step.declared)
        {
            return Ok(known.clone());
        }

        let sql = text_of(&step.sql)?;
        self.session.begin_planning();
        let statement = Box::pin(self.session.prepared("", &sql, &step.declared)).await?;
        self.session.shared.notices.lock().clear();

        // It means the time at which the gateway has prepared the statement.
        if statement.has_time_constant() {
            self.session.shared.require_gateway()?;
        }

        if self.statements.len() >= STATEMENTS_MAX {
            self.statements.clear();
        }
        if statement.is_cacheable() && sql.len() <= super::parse::TEXT_BYTES_MAX {
            self.statements.insert(step.sql.clone(), base::memory::reclaimable(statement.clone()));
        }
        Ok(statement)
    }

    /// Makes the unnamed portal, and returns the statement's signature here.
    fn bind(&mut self, step: &Step, statement: Arc<Statement>) -> SqlResult<u64> {
        let params = step.params.iter().map(|value| value.clone().map(|value| value.0)).collect();
        let bind =
            BindParams { param_formats: step.formats.clone(), params, result_formats: Vec::new() };
        self.session.begin_planning();

        let (types, fields) = self.session.shape_of(&statement)?;
        let signature = signature(&types, fields.as_deref());
        let portal = self.session.new_portal(("", ""), statement, (types, fields), &bind)?;
        self.session.shared.portals.put("", portal);
        Ok(signature)
    }

    fn end(&mut self, shadow: &Shadow, result: SqlResult<()>, feedback: Box<Feedback>) -> Response {
        let (shared, session) = (self.session.shared.clone(), &mut self.session);
        let (commit, declined, is_in_block, events) = {
            let mut run = shadow.run.lock();
            (run.commit, run.declined, run.is_in_block, std::mem::take(&mut run.events))
        };
        match (commit, declined) {
            (Some(at), _) if at.is_none() || result.is_err() => return Response::Unknown,
            (None, Some(reason)) => {
                *shared.info.counters.lock() = Default::default();
                return Response::Declined(reason);
            }
            _ => {}
        }

        let mut answer = Box::new(shadow.answer(&shared, events));
        answer.error = result.err().map(Report::of);
        match std::mem::take(&mut session.state) {
            State::Block(open) => answer.tables = open.pins.tables().collect(),
            State::Failed(_) if !is_in_block => {
                answer.failed_block = Some(BlockModes::of(*shared.modes.lock()))
            }
            _ => {}
        }
        session.end_portals();
        shared.guc.lock().rollback();

        // The first statement has waited for the request itself.
        let mut hop = 1;
        for (role, statement, mut measure, span) in
            session.shadowing.take().into_iter().flat_map(|own| own.measured)
        {
            measure.costs.round_trips += std::mem::take(&mut hop);
            measure.costs.reads = measure.costs.reads.delegated();
            session.export(span.map(|own| Box::new(Span { costs: measure.costs, ..*own })));
            session.record(role, &statement, statement.sample(), measure);
        }
        shared.engine.unregister(shared.session_id);
        Response::Answered(answer, feedback)
    }
}

impl Session {
    /// In a shadow, declines all but one whole transaction whose end is its last statement, or one query of the gateway's block.
    pub(super) fn check_script<'a>(
        &self,
        statements: impl ExactSizeIterator<Item = Option<&'a Ast>>,
    ) -> SqlResult<()> {
        if self.shadowing.is_none() {
            return Ok(());
        }

        let (count, mut has_plan, mut is_open) = (statements.len(), false, false);
        for (at, statement) in statements.enumerate() {
            match statement {
                Some(Ast::Explain(_) | Ast::Session(SessionCommand::SetSnapshot(_))) => {
                    return self.shared.require_gateway();
                }
                Some(Ast::Transaction(TransactionCommand::Begin { .. })) => is_open = true,
                Some(Ast::Transaction(
                    TransactionCommand::Commit { chain: false }
                    | TransactionCommand::Rollback { chain: false },
                )) if at + 1 == count => is_open = false,
                Some(Ast::Session(
                    SessionCommand::Set { .. }
                    | SessionCommand::SetTransaction(_)
                    | SessionCommand::SetCharacteristics(_),
                )) => {}
                Some(other) if classify(other) == Class::Plan => has_plan = true,
                _ => return self.shared.require_gateway(),
            }
        }
        if has_plan && !is_open && (self.is_idle() || count == 1) {
            Ok(())
        } else {
            self.shared.require_gateway()
        }
    }

    /// Before each statement of a shadow: declines if an earlier one has set what the gateway relies on.
    pub(super) fn check_settings(&mut self) -> SqlResult<()> {
        let view = self.view();
        let holds = self.shadowing.as_ref().is_none_or(|own| {
            let guc = self.shared.guc.lock();
            let now = guc.derived();
            now.allows_delegation()
                && (now.types_key, &view.path) == (own.types_key, &own.path)
                && (own.timeout.is_none() || own.timeout == now.statement_timeout)
        });
        if holds { Ok(()) } else { self.shared.require_gateway() }
    }
}

fn text_of(sql: &Blob) -> SqlResult<ByteString> {
    ByteString::try_from(sql.0.clone()).map_err(|_| crate::portal::invalid_utf8(sql))
}

/// True for the errors that another node may not have.
fn is_fault(error: &SqlError) -> bool {
    let is_of_node = ["08", "53", "57P", "58"].iter().any(|class| error.code.0.starts_with(class));
    !error.is_raised && (is_of_node || error.code == sqlstate::T_R_STATEMENT_COMPLETION_UNKNOWN)
}

/// The gateway sends no requests to the range, so it would not learn of a split or a new leader.
fn newer_route(
    engine: &Engine,
    (key, range, epoch): (Key, RangeId, u64),
) -> Option<Arc<txn::Route>> {
    let route = engine.client().router().cached(&key)?;
    ((route.descriptor.range, route.descriptor.epoch, route.leader)
        != (range, epoch, Some(engine.node())))
        .then_some(route)
}
