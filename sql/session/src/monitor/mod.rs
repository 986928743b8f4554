//! What the views of statistics are made of (`docs/monitoring.md`). Each node keeps its own in memory, and a view asks
//! all of them.

pub mod ages;
mod cluster_counters;
pub mod counters;
pub mod ddl_log;
pub(crate) mod events;
pub(crate) mod fingerprint;
pub(crate) mod gathered;
pub(crate) mod log;
pub mod sessions;
pub mod statements;
pub mod traces;

pub(crate) use fingerprint::Fingerprint;
pub use sessions::SessionReport;
pub use statements::StatementReport;

use crate::state::engine::Engine;
use crate::state::session_state::SessionState;
use crate::transaction::shared_snapshot::is_exported;
use base::codec::{Needs, Since};
use base::{BoxFuture, NodeId, RangeId, ReadCounts, Timestamp, Version};
use bincode::{Decode, Encode};
use catalog::Oid;
use types::{Severity, SqlError, sqlstate};

/// What one node asks of others.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Question {
    /// With locks, ranges are asked for whom each session waits.
    Sessions {
        with_locks: bool,
    },
    Signal {
        pid: i32,
        terminates: bool,
    },
    /// A client's request, with the key of its session.
    Cancel {
        pid: i32,
        secret: i32,
    },
    Counters,
    ResetCounters(Vec<Oid>),
    Statements,
    /// By role, database and id; 0 for any.
    ResetStatements(Oid, Oid, i64),
    /// The bytes of indexes, by storage and id, in the ranges that the node leads.
    Sizes(Vec<(u32, u16)>),
    Samples,
    Requests,
    /// Whether a session of the database exports this snapshot.
    Exports(Oid, Timestamp),
    Loops,
    CachedTables,
    StatementWindows,
    Process,
    /// The node's samples after this time.
    SamplesAfter(u64),
    /// Its samples, and its copies of those of others.
    AllSamples,
    DdlLog,
    RoundTrips,
    /// `pg_reload_conf()`.
    Reload(Needs<{ Version::RELOAD.0 }>),
    /// With the time of the reset, in milliseconds since 1970.
    ResetCountersAt(Needs<{ Version::LASTING_STATISTICS.0 }>, Vec<Oid>, u64),
    /// Those of a node that stops.
    KeepCounters(Needs<{ Version::LASTING_STATISTICS.0 }>, NodeId, Vec<counters::Entry>),
}

/// A node's part.
#[derive(Clone, Debug, Encode, Decode)]
pub enum Answer {
    Done,
    Sessions(Vec<SessionReport>),
    Counters(Vec<counters::Entry>),
    /// And how often rare ones were forgotten.
    Statements(Vec<StatementReport>, u64),
    Sizes(Vec<u64>),
    Samples(Vec<Sample>),
    /// The reads and writes that each replica has served.
    Requests(Vec<(RangeId, u64, u64)>),
    Exported,
    Loops(Vec<LoopStatus>),
    /// Storage, timestamp of the copy, bytes and hits.
    CachedTables(Vec<(u32, Timestamp, u64, u64)>),
    StatementWindows(Vec<statements::Window>),
    Process(ProcessReport),
    AllSamples(Vec<(NodeId, Sample)>),
    DdlLog(Vec<ddl_log::DdlEntry>),
    /// The usual one to each other node, in microseconds.
    RoundTrips(Vec<(NodeId, u64)>),
    /// With the reason for which old files stay in force.
    Reloaded(Needs<{ Version::RELOAD.0 }>, Option<String>),
}

/// The running program of a node.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct ProcessReport {
    pub version: String,
    /// Milliseconds since 1970.
    pub started: u64,
    pub free_bytes: u64,
}

/// How a background loop has fared since its process started. Times are milliseconds since 1970.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct LoopStatus {
    pub name: String,
    pub last_success: Option<u64>,
    pub last_error: Option<(u64, String)>,
    pub panics: u64,
}

/// A node's load in some seconds.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub struct Sample {
    /// Their end, in milliseconds since 1970.
    pub time: u64,
    pub millis: u64,
    pub statements: u64,
    pub errors: u64,
    pub median_micros: u64,
    pub p99_micros: u64,
    pub processor_micros: u64,
    pub connections: u64,
    pub memory_bytes: u64,
    pub disk_bytes: u64,
    pub free_bytes: u64,
    pub reads: Since<8, ReadCounts>,
}

impl Sample {
    /// The milliseconds of a sample, and how many of them are kept: a quarter of an hour, and six hours.
    pub const SERIES: [(u64, usize); 2] = [(5_000, 180), (60_000, 360)];

    /// Its place in [`Sample::SERIES`].
    pub fn series(&self) -> usize {
        usize::from(self.millis >= Sample::SERIES[1].0)
    }
}

/// The way to all live nodes, the own one included.
pub trait Nodes: Send + Sync {
    /// `None` for a node that does not answer.
    fn ask(&self, question: Question) -> BoxFuture<'static, Vec<(NodeId, Option<Answer>)>>;

    /// This node's copies of the samples of all nodes, dead ones included.
    fn copied_samples(&self) -> Vec<(NodeId, Sample)>;
}

impl Engine {
    /// See [`Nodes::copied_samples`].
    pub fn copied_samples(&self) -> Vec<(NodeId, Sample)> {
        self.nodes.get().map(|nodes| nodes.copied_samples()).unwrap_or_default()
    }

    /// The reads of this node's clients since its start.
    pub fn reads(&self) -> ReadCounts {
        self.statement_statistics.reads()
    }

    /// Moves the windows of `sharddb.statement_windows` on.
    pub fn advance_statement_windows(&self, uptime: std::time::Duration) {
        self.statement_statistics.advance(uptime);
    }

    /// Without nodes to ask, only this one answers.
    pub async fn ask(&self, question: Question) -> Vec<(NodeId, Option<Answer>)> {
        match self.nodes.get() {
            Some(nodes) => nodes.ask(question).await,
            None => vec![(self.node(), Some(self.answer(question).await))],
        }
    }

    /// The part of a node that serves SQL.
    pub async fn answer(&self, question: Question) -> Answer {
        let with_pid = |pid| self.sessions().into_iter().find(|session| session.process_id == pid);
        match question {
            Question::Sessions { with_locks } => {
                return Answer::Sessions(sessions::reports(self, with_locks).await);
            }
            Question::Counters => return Answer::Counters(counters::of_node(self)),
            Question::Statements => return self.statement_statistics.reports(),
            Question::StatementWindows => {
                return Answer::StatementWindows(self.statement_statistics.windows());
            }
            Question::DdlLog => return Answer::DdlLog(self.ddl_log.entries()),
            Question::Reload(_) => return self.reload(),
            Question::CachedTables => {
                let tables = self.client().cached_tables().into_iter();
                let tables = tables.map(|copy| (copy.table, copy.since, copy.bytes, copy.hits));
                return Answer::CachedTables(tables.collect());
            }
            Question::Exports(database, at) if is_exported(self, database, at) => {
                return Answer::Exported;
            }

            Question::Signal { pid, terminates: true } => {
                with_pid(pid).iter().for_each(|session| session.cancel.terminate())
            }
            Question::Signal { pid, .. } => {
                with_pid(pid).iter().for_each(|session| session.cancel.cancel())
            }
            Question::Cancel { pid, secret } => with_pid(pid)
                .iter()
                .filter(|session| session.secret == Some(secret))
                .for_each(|session| session.cancel.cancel()),
            Question::ResetCounters(objects) => {
                // Without the time of the reset, nothing shows which counts of a copy are outdated.
                self.copied_counters.lock().clear();
                counters::reset(self, objects)
            }
            Question::ResetCountersAt(_, objects, millis) => {
                counters::reset_at(self, objects.into_iter().map(|own| (own, millis)).collect())
            }
            Question::KeepCounters(_, node, entries) => self.copy_counters(node, entries.into()),
            Question::ResetStatements(role, database, id) => {
                self.statement_statistics.reset((role, database, id))
            }
            Question::Sizes(_)
            | Question::Samples
            | Question::SamplesAfter(..)
            | Question::AllSamples
            | Question::Process
            | Question::Requests
            | Question::Exports(..)
            | Question::RoundTrips
            | Question::Loops => {}
        }
        Answer::Done
    }
}

/// The answers that come. A view is needed most when a node hangs, so that is only a warning.
#[inline(never)]
pub fn gather(shared: &SessionState, question: Question) -> BoxFuture<'_, Vec<(NodeId, Answer)>> {
    Box::pin(async move {
        let answered = |(node, answer): (NodeId, Option<Answer>)| {
            if answer.is_none() {
                warn_left_out(shared, node);
            }
            Some((node, answer?))
        };
        shared.engine.ask(question).await.into_iter().filter_map(answered).collect()
    })
}

fn warn_left_out(shared: &SessionState, node: NodeId) {
    let message = format!("node {} does not answer, and is left out", node.0);
    shared.notice(SqlError::new(sqlstate::WARNING, message).with_severity(Severity::Warning));
}
