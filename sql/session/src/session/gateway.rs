//! The client's side of delegation: where a transaction goes, the request, and what a lost answer means.

use super::Session;
use super::pipeline::Replay;
use crate::common::sink::RowSink;
use crate::delegation::arguments::{self, Argument, Call, Source};
use crate::delegation::message::{Answer, BlockModes, Feedback, Principal, Report, Script};
use crate::delegation::profile::{Advice, Profile, Provisions};
use crate::delegation::route::Route;
use crate::delegation::{Decline, Mode, Request, RequestId, Response, reserve};
use crate::execute::pins::pin_to_read;
use crate::state::cancel::{interruptible, interruption};
use crate::state::errors;
use crate::state::guc::GucSnapshot;
use crate::state::session_state::SessionState;
use crate::transaction::State;
use base::api::ticket::{Ticket, TicketOutcome};
use base::codec::{Blob, from_message, to_message};
use base::layout::{FIRST_USER_OID, PRIMARY_INDEX, index_prefix};
use base::zoo::Bug;
use base::{BoxFuture, Key, KvError, MonoTime, NodeId, RangeId};
use bytestring::ByteString;
use catalog::{CatalogSnapshot, Oid, TableLock};
use futures::FutureExt;
use futures::future::{Either, select};
use rustc_hash::FxHasher;
use std::hash::{Hash, Hasher};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use txn::{Access, Costs, Footprint, Isolation};
use types::{SqlResult, sqlstate};

/// Longer texts and pipelines are not delegated.
pub const DELEGATED_BYTES_MAX: usize = 32 << 10;

/// Nor are the transactions of a session that has used more sequences: their values go with each request.
const SEQUENCES_MAX: usize = 256;

/// Most requests for one transaction, while the gateway learns what it has to provide.
const REQUESTS_MAX: u32 = 12;

/// How long an interrupted session waits for its shadow, before it settles its ticket.
const PATIENCE: Duration = Duration::from_millis(400);

/// A cancel request may overtake its transaction, so it is sent so often meanwhile.
const CANCELS: u32 = 8;

/// The shadow's own timeout comes first by so much.
const TIMEOUT_GRACE: Duration = Duration::from_millis(100);

/// A run that takes longer for each round trip is long work.
const TRIP_TIME_MAX: Duration = Duration::from_millis(250);

/// A session as a gateway.
#[derive(Default)]
pub(super) struct Gateway {
    /// The server's own sessions do not delegate.
    pub(super) serves_client: bool,
    pub(super) observation: Option<Box<Observation>>,
    pub(super) replay: Option<Box<Replay>>,
    /// When a lone statement was delegated. If it returns, its timeout still counts from then.
    pub(super) delegated_at: Option<MonoTime>,
    requests: u64,
    /// The parameters as they were last sent.
    settings: Option<(GucSnapshot, Blob)>,
}

/// A transaction that runs here, and whose profile learns from it.
pub(super) struct Observation {
    pub(super) footprint: Footprint,
    shape: u64,
    /// `None` if its route has led here.
    arguments: Option<Vec<(Source, Argument)>>,
    was_idle: bool,
    begun: MonoTime,
}

/// Where a transaction goes.
pub(super) struct Target {
    shape: u64,
    node: NodeId,
    key: Key,
    /// The key's range and its epoch.
    range: Option<(RangeId, u64)>,
    is_distributed: bool,
}

impl Session {
    /// False if the next transaction certainly runs here, so that [`Session::look_ahead`] is of no use.
    pub fn may_delegate(&self) -> bool {
        let is_possible = || match &self.state {
            State::Idle => true,
            State::Block(open) => {
                open.isolation == Isolation::ReadCommitted
                    && !open.txn.has_writes()
                    && open.changes.is_empty()
                    && open.fences.is_empty()
            }
            State::Implicit(_) | State::Failed(_) => false,
        };
        self.engine().delegation.has_peers()
            && self.gateway.serves_client
            && is_possible()
            && self.shared.guc.lock().derived().allows_delegation()
    }

    /// True if the session has state that no request carries.
    fn is_tied(&mut self) -> bool {
        let (view, shared) = (self.view(), &self.shared);
        view.schema_named("pg_temp").is_some()
            || shared.is_in_past()
            || !shared.transaction.advisory.lock().held().is_empty()
            || shared.portals.any(|portal| portal.is_declared)
            || shared.random.lock().is_seeded()
            || shared.drafts.tid_aliases().is_used()
            || shared.sequences.lock().current.len() > SEQUENCES_MAX
            || shared.copy_checkpoint.lock().is_some()
    }

    fn profile<T>(&self, shape: u64, work: impl FnOnce(&mut Profile) -> T) -> T {
        self.engine().delegation.profiles.with(shape, work)
    }

    /// Decides where a transaction runs; `None` is here. `texts` has hashed its statements.
    pub(super) fn choose_target(
        &mut self,
        mut texts: FxHasher,
        calls: &[Call<'_>],
    ) -> Option<Target> {
        (self.shared.database, self.is_idle()).hash(&mut texts);
        let view = self.view();
        view.path.hash(&mut texts);

        // An audited transaction stays here, which says nothing about those of other sessions.
        if view.is_audited {
            self.shared.login.hash(&mut texts);
        }
        let (shape, mode) = (texts.finish(), self.shared.guc.lock().derived().delegation);

        let target = if mode == Mode::Always {
            let node = self.engine().delegation.first_available(self.clock().now())?;
            let key = index_prefix(FIRST_USER_OID, PRIMARY_INDEX).into();
            Target { shape, node, key, range: None, is_distributed: true }
        } else {
            match self.profile(shape, Profile::advise) {
                Advice::Stay => return None,
                Advice::Study => {
                    let arguments = arguments::all(calls, &self.shared.guc.lock());
                    self.observe(shape, Some(arguments));
                    return None;
                }
                Advice::Follow(route) => self.follow(shape, &route, calls)?,
            }
        };
        (self.has_lease() && !self.is_tied()).then_some(target)
    }

    fn follow(&mut self, shape: u64, route: &Route, calls: &[Call<'_>]) -> Option<Target> {
        let engine = self.engine();
        let key = route.key(calls, &self.shared.guc.lock());

        let follower_reads = self.shared.guc.lock().derived().follower_reads;
        let is_read_here = |key: &_| {
            engine.client().is_cached(key)
                || engine.client().reads_under_lease(key)
                || follower_reads
        };
        let key = key.filter(|key| route.writes || !is_read_here(key));
        let range = key.as_ref().and_then(|key| engine.client().router().cached(key));
        let node =
            range.as_ref().and_then(|range| range.leader).filter(|node| *node != engine.node());
        let (Some(key), Some(range), Some(node)) = (key, range, node) else {
            self.observe(shape, None);
            return None;
        };

        let range = Some((range.descriptor.range, range.descriptor.epoch));
        let target = Target { shape, node, key, range, is_distributed: route.is_distributed };
        engine.delegation.is_available(node, engine.clock().now()).then_some(target)
    }

    fn observe(&mut self, shape: u64, arguments: Option<Vec<(Source, Argument)>>) {
        let footprint =
            if arguments.is_some() { Footprint::detailed() } else { Footprint::default() };
        let (was_idle, begun) = (self.is_idle(), self.clock().now());
        self.gateway.observation =
            Some(Box::new(Observation { footprint, shape, arguments, was_idle, begun }));
    }

    /// An observed run has ended without an error.
    pub(super) fn learn(&self, observation: &Observation) {
        let Observation { footprint, shape, arguments, was_idle, begun } = observation;
        let Some(arguments) = arguments else {
            return self
                .profile(*shape, |profile| profile.judge(footprint.remote > footprint.local));
        };

        let only_reads = || {
            self.may_delegate()
                && footprint.requests.iter().all(|(access, _)| *access == Access::Read)
        };
        let is_whole = *was_idle == self.is_idle() && (*was_idle || only_reads());
        let is_short = self.clock().now().since(*begun)
            <= TRIP_TIME_MAX.mul_f64(footprint.remote as f64 + 2.0);
        let (router, catalog) =
            (self.engine().client().router(), self.engine().catalog().current());
        let route = (is_whole && is_short)
            .then(|| Route::of_run(footprint, arguments, (router, &catalog, &self.settings())));
        self.profile(*shape, |profile| profile.learn(route.flatten()));
    }

    /// Decides where a Query message runs.
    pub(super) fn target_of_query(&mut self, sql: &ByteString) -> Option<Target> {
        if !self.may_delegate() || sql.len() > DELEGATED_BYTES_MAX {
            return None;
        }
        let mut texts = FxHasher::default();
        arguments::hash_shape(sql, &mut texts);
        self.choose_target(texts, &[(sql.clone(), None)])
    }

    /// `None` if it has to run here after all.
    pub(super) async fn delegate_query(
        &mut self,
        target: Target,
        sql: &ByteString,
        sink: &mut dyn RowSink,
    ) -> Option<SqlResult<()>> {
        self.note_time();
        let answer = self.delegate(target, Script::Query(Blob(sql.as_bytes().clone()))).await?;
        self.drop_unnamed();
        Some(self.replay(&mut Replay::of(answer), false, sink))
    }

    /// Has a shadow run a transaction. `None` if that has had no effect, and never will.
    #[inline(never)]
    pub(super) fn delegate(
        &mut self,
        target: Target,
        script: Script,
    ) -> BoxFuture<'_, Option<Answer>> {
        Box::pin(async move {
            let shared = self.shared.clone();
            self.begin_waiting(&script);
            let outcome = self.negotiate(&target, Arc::new(script)).await;

            // The shadow knows only that it was cancelled, and not why.
            let interrupted = shared.interrupted();
            shared.cancel.clear_deadline();
            let error = match (outcome, interrupted) {
                (Ok(Some(mut answer)), interrupted) => {
                    let is_cancel = |error: &Report| {
                        error.clone().into_error().code == sqlstate::QUERY_CANCELED
                    };
                    if let Some(mut reason) =
                        interrupted.filter(|_| answer.error.as_deref().is_some_and(is_cancel))
                    {
                        reason.context =
                            answer.error.take().and_then(|error| error.into_error().context.take());
                        answer.error = Some(Report::of(reason));
                    }
                    shared.adopt_carried(&answer.carried);
                    answer.declared.drain(..).for_each(|name| shared.guc.lock().declare(name));
                    return Some(answer);
                }
                (Ok(None), interrupted) => interrupted?,
                (Err(error), _) => error,
            };
            Some(Answer { error: Some(Report::of(error)), ..Answer::default() })
        })
    }

    /// The shadow times each statement. The gateway's deadline is for a node that has fallen silent.
    fn begin_waiting(&mut self, script: &Script) {
        if self.is_idle() {
            self.shared.transaction.begin(self.now_micros());
            self.shared.time_transaction(&self.shared.guc.lock());
        }
        let Some(timeout) = self.shared.guc.lock().derived().statement_timeout else { return };
        let statements = match script {
            Script::Query(sql) => arguments::statement_count(&String::from_utf8_lossy(sql)),
            Script::Pipeline(steps) => steps.len(),
        };
        self.gateway.delegated_at = (statements == 1).then(|| self.clock().now());
        let limit = (timeout * statements as u32).min(Duration::from_millis(u32::MAX.into()));
        self.shared.cancel.clear_deadline();
        self.shared.cancel.begin_timeout(self.clock().now() + limit + TIMEOUT_GRACE);
    }

    async fn negotiate(
        &mut self,
        target: &Target,
        script: Arc<Script>,
    ) -> SqlResult<Option<Answer>> {
        let shared = self.shared.clone();
        let (engine, delegation) = (&shared.engine, &shared.engine.delegation);

        for _ in 0..REQUESTS_MAX {
            let catalog = engine.catalog().current();
            let mut provisions = self.profile(target.shape, |profile| profile.provisions.clone());
            provisions
                .demands
                .retain(|own| !reserve::is_left_to_shadow(&shared, &catalog, own.counter));
            let request = self.request(target, script.clone(), &provisions, &catalog).await?;
            let (reserves, ticket) = (request.reserves.clone(), request.ticket.clone());

            let outcome = match exchange(&shared, target.node, request).await {
                Response::Answered(answer, feedback) => {
                    delegation.counts.answered.fetch_add(1, Ordering::Relaxed);
                    self.take_feedback(target, *feedback);
                    self.lock_tables(&catalog, &answer.tables).map(|()| *answer)
                }
                Response::Declined(reason) => {
                    delegation.counts.declined.fetch_add(1, Ordering::Relaxed);
                    Costs::note(Costs { round_trips: 1, ..Costs::default() });
                    Err(reason)
                }
                Response::Unknown => {
                    delegation.counts.lost.fetch_add(1, Ordering::Relaxed);
                    delegation.avoid(target.node, engine.clock().now());
                    Box::pin(settle(&shared, ticket)).await?.ok_or(Decline::Unavailable)
                }
            };

            let used = outcome.as_ref().map_or(&[][..], |answer| &answer.used[..]);
            reserve::put_back(engine, &catalog, &reserves, used);
            match outcome {
                Ok(answer) => {
                    self.profile(target.shape, |profile| profile.note_use(&reserves, &answer.used));
                    return Ok(Some(answer));
                }
                Err(Decline::Unavailable) => {
                    delegation.avoid(target.node, engine.clock().now());
                    break;
                }
                Err(reason)
                    if self.profile(target.shape, |profile| {
                        profile.note_decline(reason, &provisions)
                    }) => {}
                Err(_) => break,
            }
        }
        Ok(None)
    }

    async fn request(
        &mut self,
        target: &Target,
        script: Arc<Script>,
        provisions: &Provisions,
        catalog: &CatalogSnapshot,
    ) -> SqlResult<Request> {
        let shared = self.shared.clone();
        let engine = &shared.engine;
        let horizon = engine.client().horizon();
        let provide = async {
            let mut reserves = Vec::new();
            for demand in &provisions.demands {
                reserves.push(Box::pin(reserve::draw(engine, catalog, *demand)).await?);
            }
            let ticket = match provisions.needs_ticket {
                true => Some(engine.client().issue_ticket(&target.key).await?),
                false => None,
            };
            Ok::<_, KvError>((reserves, ticket))
        };
        let provide = async { provide.await.map_err(|error| errors::from_kv(error, catalog)) };
        let (reserves, ticket) = interruptible(&shared.cancel, engine.clock(), provide).await?;

        let snapshot = shared.guc.lock().snapshot();
        let known = self.gateway.settings.take().filter(|(known, _)| *known == snapshot);
        let settings = known.map_or_else(|| Blob::from(to_message(&snapshot)), |(_, bytes)| bytes);
        self.gateway.settings = Some((snapshot, settings.clone()));
        self.gateway.requests += 1;

        let block = match &self.state {
            State::Block(open) => Some((open.started, BlockModes::of(*shared.modes.lock()))),
            _ => None,
        };
        Ok(Request {
            id: RequestId { principal: principal(&shared), number: self.gateway.requests },
            settings,
            catalog: engine.catalog().changed_at(),
            now: shared.now_micros(),
            horizon,
            carried: shared.carried(),
            reserves,
            ticket,
            routed_by: target.range.map(|(range, epoch)| (target.key.clone(), range, epoch)),
            block,
            script,
        })
    }

    fn take_feedback(&self, target: &Target, feedback: Feedback) {
        let [round_trips, draws, commits, distributed_commits] = feedback.costs;
        Costs::note(Costs {
            round_trips: round_trips + 1,
            draws,
            commits,
            distributed_commits,
            retries: 0,
            reads: feedback.reads.0,
        });
        self.engine().statement_statistics.count_reads(feedback.reads.0);
        self.engine().client().note_recent(feedback.horizon);

        if commits == 0 && target.range.is_some() {
            self.engine().client().note_forwarded_read(&target.key);
        }

        // The ticket may be all that has made the commit cross ranges.
        let mut is_miss = feedback.is_miss || (distributed_commits > 0 && !target.is_distributed);
        if let Some((descriptor, leader)) = feedback.range {
            let router = self.engine().client().router();
            router.insert(descriptor, leader);
            is_miss &=
                router.cached(&target.key).is_some_and(|range| range.leader == Some(target.node));
        }
        self.profile(target.shape, |profile| profile.judge(is_miss));
    }

    /// A block keeps the tables that its query has read. No lock can have come in between if the catalog is still the same.
    fn lock_tables(&mut self, catalog: &CatalogSnapshot, tables: &[Oid]) -> Result<(), Decline> {
        let State::Block(open) = &mut self.state else { return Ok(()) };
        open.has_run = true;
        for table in tables {
            let pinned =
                pin_to_read(&self.shared, open, *table, TableLock::AccessShare).now_or_never();
            pinned.and_then(Result::ok).ok_or(Decline::Transient)?;
        }

        let present = self.shared.engine.catalog();
        let holds =
            tables.is_empty() || (present.has_lease() && present.current_id() == catalog.id());
        if holds { Ok(()) } else { Err(Decline::Transient) }
    }
}

fn principal(shared: &SessionState) -> Principal {
    Principal {
        node: shared.engine.node(),
        process_started: shared.engine.started_millis(),
        session: shared.session_id,
        process_id: shared.process_id,
        login: shared.login,
        database: shared.database,
        connection: shared.info.connection,
    }
}

/// Sends a request, and passes an interruption of the session on.
async fn exchange(shared: &SessionState, node: NodeId, request: Request) -> Response {
    let (engine, id, ticket) = (&shared.engine, request.id, request.ticket.clone());
    let Some(delegates) = engine.delegation.delegates.get() else {
        return Response::Declined(Decline::Unavailable);
    };
    let call = delegates.run(node, request);
    let call = pin!(async {
        match &ticket {
            Some(ticket) => engine.client().holding_ticket(ticket, call).await,
            None => call.await,
        }
    });

    let give_up = pin!(async {
        interruption(&shared.cancel, engine.clock()).await;
        for _ in 0..CANCELS {
            engine.clock().spawn(delegates.cancel(node, id));
            engine.clock().sleep(PATIENCE / CANCELS).await;
        }
    });
    match select(call, give_up).await {
        Either::Left((Ok(response), _)) => response,
        Either::Left((Err(error), _)) if !error.is_ambiguous() => {
            Response::Declined(Decline::Unavailable)
        }
        _ => Response::Unknown,
    }
}

/// The answer in the receipt; `None` if the transaction has not committed and never will.
async fn settle(shared: &SessionState, ticket: Option<Ticket>) -> SqlResult<Option<Answer>> {
    let Some(ticket) = ticket.filter(|_| !Bug::DelegatedRunsTwice.is_planted()) else {
        return Ok(None);
    };
    let engine = &shared.engine;

    // The commit may have been sent, so no interrupt ends this wait.
    match engine.client().settle_ticket(&ticket).await {
        TicketOutcome::Fenced => Ok(None),
        TicketOutcome::Committed(Some(bytes))
            if let Ok(answer) = from_message::<Answer>(&bytes) =>
        {
            Ok(Some(answer))
        }
        _ => {
            let lost =
                KvError::Ambiguous("the node that ran the transaction does not answer".into());
            Err(errors::from_kv(lost, &engine.catalog().current()))
        }
    }
}
