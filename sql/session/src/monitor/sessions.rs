//! Sessions as all nodes see them, and who keeps whom waiting.

use super::{Answer, Question, gather, gathered};
use crate::locks::advisory;
use crate::state::engine::Engine;
use crate::state::listed_session::{Activity, SessionInfo, has_process_id};
use crate::state::session_state::{EPOCH_MICROS, SessionState};
use crate::transaction::info::AwaitedLock;
use base::codec::Since;
use base::session_wait::SessionId;
use base::{NodeId, Timestamp, TxnId, Version};
use bincode::{Decode, Encode};
use catalog::advisory::AdvisoryKey;
use catalog::{CatalogSnapshot, Oid, TableLock};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// A lock request that takes this long waits for another transaction, not for the network.
const LOCK_WAIT_MIN: Duration = Duration::from_millis(10);

/// One session at one moment.
#[derive(Clone, Debug, Encode, Decode)]
pub struct SessionReport {
    pub id: SessionId,
    pub pid: i32,
    pub role: Oid,
    pub database: Oid,
    pub application: String,
    pub client: Option<SocketAddr>,
    /// Milliseconds since 1970.
    pub started: u64,
    pub query_started: u64,
    pub state_changed: u64,
    /// Microseconds since 2000.
    pub transaction_started: i64,
    pub state: String,
    pub query: String,
    pub txn: Option<TxnId>,
    pub wait: Option<Wait>,
    pub progress: Option<Progress>,
    /// Empty unless they are asked for.
    pub locks: Locks,
    /// By COPY with ON_ERROR.
    pub skipped_rows: Since<7, u64>,
    /// The oldest one that it keeps from garbage collection.
    pub snapshot: Since<{ Version::LASTING_STATISTICS.0 }, Option<Timestamp>>,
    /// As in `pg_stat_statements`.
    pub query_id: Since<{ Version::LASTING_STATISTICS.0 }, Option<i64>>,
}

/// The sessions of all nodes at one moment.
#[derive(Debug)]
pub struct Sessions {
    pub all: Vec<Arc<SessionReport>>,
    places: FxHashMap<i32, usize>,
    pids_by_txn: FxHashMap<TxnId, i32>,
    pids_by_id: FxHashMap<SessionId, i32>,
}

/// What a session waits for. Table locks go by their numbers.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub enum Wait {
    Row,
    Table(Oid, u8),
    /// True for a shared one.
    Advisory(AdvisoryKey, bool),
    /// The answer of a range or of meta.
    Request,
}

/// What a session holds, and who is in its way.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Locks {
    pub tables: Vec<(Oid, u8)>,
    /// Sorted. True for a shared one.
    pub advisory: Vec<(AdvisoryKey, bool)>,
    /// The transactions that have locked its rows.
    pub behind_txns: Vec<TxnId>,
    /// The holder of a fence or an advisory lock.
    pub behind_session: Option<SessionId>,
}

/// How far a long command has got.
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Progress {
    pub command: LongCommand,
    /// 0 for the COPY of a query.
    pub table: Oid,
    pub rows: u64,
    pub bytes: u64,
}

/// The commands that show their progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum LongCommand {
    CopyFrom,
    CopyTo,
    CreateIndex { index: Oid, is_concurrent: bool },
}

impl SessionState {
    /// Shows that a command has got through some more rows and bytes.
    pub fn advance(&self, command: LongCommand, table: Oid, rows: u64, bytes: u64) {
        let mut activity = self.info.activity.lock();
        let known =
            activity.progress.filter(|known| (known.command, known.table) == (command, table));
        let (rows, bytes) =
            known.map_or((rows, bytes), |known| (known.rows + rows, known.bytes + bytes));
        activity.progress = Some(Progress { command, table, rows, bytes });
    }
}

pub(super) async fn reports(engine: &Engine, with_locks: bool) -> Vec<SessionReport> {
    let sessions = engine.sessions_and_shadows();
    if !with_locks {
        return sessions.iter().map(|session| report(engine, session)).collect();
    }

    let report = async |session: Arc<SessionInfo>| {
        let mut report = report(engine, &session);
        report.locks = locks(engine, &session).await;
        report
    };
    futures::future::join_all(sessions.into_iter().map(report)).await
}

fn report(engine: &Engine, session: &SessionInfo) -> SessionReport {
    let (activity, transaction) = (session.activity.lock().clone(), &session.transaction);
    let tells_all = engine.client().active_version() >= Version::LASTING_STATISTICS;
    let query_id = session.query_id.load(Ordering::Relaxed);

    SessionReport {
        snapshot: Since(oldest_snapshot(engine, session, &activity).filter(|_| tells_all)),
        query_id: Since(Some(query_id).filter(|id| *id != 0 && tells_all)),
        id: (engine.node(), session.id),
        pid: session.process_id,
        role: session.role,
        database: session.database,
        client: session.connection.map(|[client, _]| client),
        started: session.started_millis,
        query_started: activity.query_start_millis,
        state_changed: activity.state_change_millis,
        transaction_started: transaction.began(),
        state: activity.state.to_owned(),
        query: super::statements::redaction::redacted(activity.shown_query()),
        txn: transaction.rows.txn(),
        wait: wait_of(engine, session)
            .or_else(|| transaction.rows.awaits_request().then_some(Wait::Request)),
        progress: activity.progress,
        skipped_rows: Since(activity.skipped_rows),
        application: activity.application_name,
        locks: Locks::default(),
    }
}

/// Statements and cursors do not publish their snapshots, which would cost each of them time. Theirs are as old as they are.
fn oldest_snapshot(
    engine: &Engine,
    session: &SessionInfo,
    activity: &Activity,
) -> Option<Timestamp> {
    let is_active = activity.state == "active";
    let kept = activity.snapshot.filter(|_| activity.keeps_snapshot || !is_active);
    if activity.state == "idle" || kept.is_some() && activity.keeps_snapshot {
        return kept;
    }

    let statement = is_active.then(|| activity.query_start_millis as i64 * 1000 - EPOCH_MICROS);
    // A cursor WITH HOLD of an earlier transaction has stored its rows.
    let cursor = session.cursors.oldest_since(session.transaction.began());
    let begun = statement.into_iter().chain(cursor).map(|micros| engine.timestamp_at(micros));
    begun.chain(kept).min()
}

pub(crate) fn wait_of(engine: &Engine, session: &SessionInfo) -> Option<Wait> {
    match session.transaction.awaited() {
        Some(AwaitedLock::Table(table, lock)) => Some(Wait::Table(table, lock.number())),
        Some(AwaitedLock::Advisory { key, is_shared }) => Some(Wait::Advisory(key, is_shared)),
        None => {
            let (since, _) = session.transaction.rows.wanted()?;
            (engine.clock().now().since(since) >= LOCK_WAIT_MIN).then_some(Wait::Row)
        }
    }
}

async fn locks(engine: &Engine, session: &SessionInfo) -> Locks {
    // Most sessions wait for no row, and then no range is asked.
    let behind_txns = engine.client().blockers(&session.transaction.rows).await.unwrap_or_default();
    Locks {
        tables: session
            .transaction
            .tables()
            .into_iter()
            .map(|(table, lock)| (table, lock.number()))
            .collect(),
        advisory: session.transaction.advisory.lock().held().into_iter().collect(),
        behind_txns,
        behind_session: engine
            .fence_waits()
            .awaited_by(session.id)
            .or_else(|| advisory::blocker_of(engine, session.id))
            .map(|owner| (owner.node, owner.session)),
    }
}

/// Those of all nodes for a view. Each statement of a function expects to see what has happened before it.
pub async fn for_view(shared: &SessionState, with_locks: bool) -> Arc<Sessions> {
    if shared.code_depth.load(Ordering::Relaxed) > 0 {
        let mut activity = shared.info.activity.lock();
        (activity.gathered.sessions, activity.gathered.sessions_with_locks) = (None, None);
    }
    of_statement(shared, with_locks).await
}

/// Those of all nodes, as the statement has [gathered] them.
pub async fn of_statement(shared: &SessionState, with_locks: bool) -> Arc<Sessions> {
    let anew = Box::pin(of_cluster(shared, with_locks));
    if !with_locks {
        return gathered::once(shared, |kept| &mut kept.sessions, 0, anew).await;
    }
    let own_locks = shared.transaction.lock_count();
    gathered::once(shared, |kept| &mut kept.sessions_with_locks, own_locks, anew).await
}

/// Those of all nodes now.
pub(crate) async fn of_cluster(shared: &SessionState, with_locks: bool) -> Sessions {
    let reports = |(_, answer): (NodeId, Answer)| {
        if let Answer::Sessions(reports) = answer { reports } else { Vec::new() }
    };
    let all = gather(shared, Question::Sessions { with_locks }).await.into_iter().flat_map(reports);
    let (mut sessions, shadows): (Vec<SessionReport>, Vec<_>) =
        all.partition(|own| has_process_id(own.id.0, own.pid));

    // A shadow shows as the session for which it works.
    let mut shadows: BTreeMap<i32, SessionReport> =
        shadows.into_iter().map(|own| (own.pid, own)).collect();
    for session in &mut sessions {
        if let Some(shadow) =
            shadows.remove(&session.pid).filter(|own| own.state == "active" || own.txn.is_some())
        {
            session.absorb(shadow);
        }
    }

    Sessions {
        places: sessions.iter().enumerate().map(|(place, own)| (own.pid, place)).collect(),
        pids_by_txn: sessions.iter().filter_map(|own| Some((own.txn?, own.pid))).collect(),
        pids_by_id: sessions.iter().map(|own| (own.id, own.pid)).collect(),
        all: sessions.into_iter().map(Arc::new).collect(),
    }
}

impl SessionReport {
    fn absorb(&mut self, mut shadow: SessionReport) {
        if self.state == "active" {
            (self.query, self.txn, self.wait) =
                (shadow.query, shadow.txn.or(self.txn), shadow.wait);
            self.query_id = shadow.query_id;
            shadow.locks.tables.retain(|table| !self.locks.tables.contains(table));
            self.locks.tables.extend(shadow.locks.tables);
            self.locks.behind_txns.extend(shadow.locks.behind_txns);
        }
    }
}

impl Sessions {
    pub fn with_pid(&self, pid: i64) -> Option<&Arc<SessionReport>> {
        Some(&self.all[*self.places.get(&pid.try_into().ok()?)?])
    }

    pub fn with_txn(&self, txn: TxnId) -> Option<&Arc<SessionReport>> {
        self.with_pid((*self.pids_by_txn.get(&txn)?).into())
    }

    /// The process ids of the sessions that one waits for, sorted. One that is not listed is 0, as a prepared
    /// transaction is in PostgreSQL.
    pub fn blockers(&self, waiter: &SessionReport, catalog: &CatalogSnapshot) -> Vec<i32> {
        let pid = |owner: SessionId| self.pids_by_id.get(&owner).copied().unwrap_or(0);
        let txns = waiter.locks.behind_txns.iter();
        let mut pids: Vec<i32> =
            txns.map(|txn| self.with_txn(*txn).map_or(0, |other| other.pid)).collect();
        let conflicts = |wanted, held| {
            TableLock::of_number(wanted)
                .zip(TableLock::of_number(held))
                .is_some_and(|(wanted, held)| wanted.conflicts(held))
        };

        match (waiter.locks.behind_session, waiter.wait) {
            // A waiter notices only at its next look that a fence is gone.
            (Some(owner), Some(Wait::Table(table, lock))) => {
                let mut fences = catalog.fences().get(&table).into_iter().flatten();
                let holds = fences.any(|fence| {
                    (fence.owner.node, fence.owner.session) == owner
                        && conflicts(lock, fence.lock.number())
                });
                pids.extend(holds.then(|| pid(owner)));
            }
            // A refusal names only one of those who share a lock.
            (refuser, Some(Wait::Advisory(key, is_shared))) => {
                let holds = |other: &SessionReport, is_shared| {
                    other.locks.advisory.binary_search(&(key, is_shared)).is_ok()
                };
                let holders = self.all.iter().filter(|other| {
                    other.id != waiter.id
                        && (holds(other, false) || !is_shared && holds(other, true))
                });
                pids.extend(holders.map(|other| other.pid).chain(refuser.map(pid)));
            }
            (Some(owner), _) => pids.push(pid(owner)),
            (None, Some(Wait::Table(table, lock))) => {
                let is_in_the_way = |other: &&Arc<SessionReport>| {
                    other.id != waiter.id
                        && other
                            .locks
                            .tables
                            .iter()
                            .any(|(used, held)| *used == table && conflicts(lock, *held))
                };
                pids.extend(self.all.iter().filter(is_in_the_way).map(|other| other.pid));
            }
            _ => {}
        }
        pids.sort_unstable();
        pids.dedup();
        pids
    }
}
