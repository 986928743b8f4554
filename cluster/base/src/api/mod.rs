//! The request API between transaction coordinators and ranges. Each request has its own file.
//!
//! The coordinator ([`crate::Transport`]) sends a [`RangeRequest`] to the node that leads the
//! range; the range evaluates it under latches and answers. All conditions that make a write safe
//! travel with the write itself, so a lost lock or a leader change can cost a retry, never an
//! anomaly.
//!
//! **The transaction protocol in one page.**
//!
//! * Reads carry a timestamp; the leader records it in its timestamp cache and no later write goes
//!   at or below it. A query without effects lets the leaders choose it ([`ReadAt::Latest`]).
//! * Locking reads ([`lock`]) take in-memory locks on the leader, wait in a FIFO queue per key, and
//!   return the newest committed version with its timestamp: the *observed* timestamp.
//! * Writes are buffered by the coordinator and sent at COMMIT with the timestamp drawn from the
//!   oracle for it. Each carries its condition ([`WriteCondition`]): the observed version is still
//!   the newest one, or nothing is under the key at all.
//! * All writes in one range: [`commit_1pc`], no intents. Several ranges: [`prewrite`] in all of
//!   them in parallel, the one of the anchor key also writes the STAGING record. When every
//!   prewrite has succeeded at the same timestamp the transaction is committed; when some leader
//!   had to choose a higher one, an explicit [`end_txn`] commits at the highest. Afterwards
//!   [`end_txn`] and [`resolve`] clean up in the background.
//! * A reader or writer that finds an intent asks the range of the record for the state of the
//!   transaction ([`push`]). If the coordinator died while the record was STAGING, [`recover`]
//!   decides: the transaction is committed if all of its declared intents exist.
//!
//! For example, two rows in two ranges:
//!
//! ```text
//!   coordinator            range A (anchor)              range B
//!   COMMIT ──prewrite a──► intent a, record STAGING
//!          ──prewrite b────────────────────────────────► intent b
//!   client ◄─ committed: both intents exist at the record's timestamp
//!          ──committed───► lock on a released            lock on b too
//!          ──end_txn─────► record COMMITTED
//!          ──resolve─────► intent a becomes a version    intent b too
//! ```

pub mod admin;
pub mod batch;
pub mod changes;
pub mod cleanup;
pub mod commit_1pc;
pub mod end_txn;
pub mod forfeits;
pub mod gc;
pub mod get;
pub mod increment;
pub mod list_prepared;
pub mod load;
pub mod local;
pub mod lock;
pub mod prewrite;
pub mod probe;
pub mod push;
pub mod query_intent;
pub mod recover;
pub mod refresh;
pub mod resolve;
pub mod sample;
pub mod scan;
pub mod sequence;
pub mod snapshot;
pub mod span_transfer;
pub mod spill;
pub mod stats;
pub mod ticket;
mod write;
pub mod write_scan;

use crate::codec::Needs;
use crate::{Key, RangeDescriptor, RangeId, Timestamp, TxnId, Version};
use bincode::{Decode, Encode};

pub use write::{Write, WriteCondition, WriteOp};

/// A request to one range.
#[derive(Clone, Debug, Encode, Decode)]
pub struct RangeRequest {
    /// The range it was routed to.
    pub range: RangeId,
    /// The descriptor epoch it was routed by; refused with the newer descriptor when stale.
    pub epoch: u64,
    /// The transaction that sends the request, if any. Its own locks and intents do not block it.
    pub txn: Option<TxnId>,
    /// How long the caller will wait, in milliseconds; lock waits end by then.
    pub timeout_ms: u64,
    /// The operation.
    pub body: RangeOp,
}

/// An operation on a range. New variants go to the end.
#[derive(Clone, Debug, Encode, Decode)]
pub enum RangeOp {
    Get(get::GetRequest),
    Scan(scan::ScanRequest),
    Lock(lock::LockRequest),
    Unlock(lock::UnlockRequest),
    Commit1Pc(commit_1pc::Commit1PcRequest),
    Prewrite(prewrite::PrewriteRequest),
    EndTxn(end_txn::EndTxnRequest),
    Resolve(resolve::ResolveRequest),
    Push(push::PushRequest),
    QueryIntent(query_intent::QueryIntentRequest),
    Recover(recover::RecoverRequest),
    Refresh(refresh::RefreshRequest),
    Increment(increment::IncrementRequest),
    Gc(gc::GcRequest),
    Split(admin::SplitRequest),
    ChangeReplicas(admin::ChangeReplicasRequest),
    TransferLeader(admin::TransferLeaderRequest),
    Snapshot(snapshot::SnapshotRequest),
    Ingest(snapshot::IngestRequest),
    Stats(stats::StatsRequest),
    Blockers(lock::BlockersRequest),
    Running(lock::RunningRequest),
    Probe(probe::ProbeRequest),
    Cleanup(cleanup::CleanupRequest),
    QueryCommit(commit_1pc::QueryCommitRequest),
    Clear(gc::ClearRequest),
    Merge(admin::MergeRequest),
    Changes(changes::ChangesRequest),
    Spill(spill::SpillRequest),
    ResolvePage(resolve::ResolvePageRequest),
    /// Asks the node of a transaction whether it knows it to be committed. The answer is `QueryCommit`.
    Outcome(TxnId),
    Ticket(ticket::TicketRequest),
    /// Announces that the request's transaction is committed at this timestamp, whatever its record says so far. The leader
    /// releases its row locks, and logs nothing.
    Committed(Timestamp),
    /// For the node, which passes each part on to its range.
    Batch(Vec<batch::BatchPart>),
    Rollback(spill::RollbackRequest),
    Load(Box<load::LoadRequest>),
    WriteScan(Box<write_scan::WriteScanRequest>),
    ListPrepared(list_prepared::ListPreparedRequest),
    /// Lists the exclusive locks of other transactions in sorted spans. The answer is `Locks`.
    ListLocks(Vec<crate::Span>),
    Sequence(Box<sequence::SequenceRequest>),
    Sample(Box<sample::SampleRequest>),
    /// Has the next round of garbage collection look at the range's first part of a span. The answer is `Gc`.
    Vacuum(crate::Span),
    TransferSpans(Box<span_transfer::TransferRequest>),
    /// Asks whether short commits are passing the appliers of the range's node. Every replica answers.
    ExpectsCommits(Needs<{ Version::GIVING_WAY.0 }>),
    /// For the node, not for one of its ranges.
    LocksIn(lock::LocksInRequest, Needs<{ Version::RECLAIMED_LOCKS.0 }>),
}

/// The answers to [`RangeOp`]. New variants go to the end.
#[derive(Clone, Debug, Encode, Decode)]
pub enum RangeResponse {
    Get(get::GetResponse),
    Scan(scan::ScanResponse),
    Lock(lock::LockResponse),
    Commit1Pc(commit_1pc::Commit1PcResponse),
    Prewrite(prewrite::PrewriteResponse),
    EndTxn(end_txn::EndTxnResponse),
    Push(push::PushResponse),
    QueryIntent(query_intent::QueryIntentResponse),
    Recover(recover::RecoverResponse),
    Increment(increment::IncrementResponse),
    Gc(gc::GcResponse),
    Split(admin::SplitResponse),
    /// The descriptor after a change of replicas, or a merge.
    Descriptor(RangeDescriptor),
    Snapshot(snapshot::SnapshotResponse),
    Stats(stats::StatsResponse),
    /// Done; nothing to report (Unlock, Resolve, Refresh, TransferLeader, Ingest, Spill).
    Done,
    Blockers(lock::BlockersResponse),
    /// False: the transaction has ended, and holds nothing any more.
    Running(bool),
    Probe(probe::ProbeResponse),
    Cleanup(cleanup::CleanupResponse),
    /// The timestamp of the commit, if it has happened.
    QueryCommit(Option<Timestamp>),
    /// The row locks of a range that has frozen, and its forfeits.
    Frozen(Vec<lock::GrantedLock>, crate::codec::Since<10, forfeits::Forfeits>),
    Changes(changes::ChangesResponse),
    Ticket(ticket::TicketOutcome),
    Batch(Vec<batch::PartResponse>),
    WriteScan(Box<write_scan::WriteScanResponse>),
    ListPrepared(list_prepared::ListPreparedResponse),
    Locks(Vec<lock::ListedLock>),
    Sequence(sequence::SequenceResponse),
    Sample(sample::SampleResponse),
    TransferSpans(Box<span_transfer::TransferResponse>),
    ExpectsCommits(bool, Needs<{ Version::GIVING_WAY.0 }>),
    LocksIn(Vec<lock::ReportedLock>, Needs<{ Version::RECLAIMED_LOCKS.0 }>),
}

/// The timestamp of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ReadAt {
    /// Read the newest versions at or below this timestamp.
    Snapshot(Timestamp),
    /// At a timestamp that the leader draws. No node sends it, but the later variants need its place.
    Leader,
    /// At this snapshot, on any replica that has applied far enough to know it (follower read).
    Follower(Timestamp),
    /// The latest committed state of the keys: at `ts` if that shows it, and else higher. With `is_free`, no other
    /// read depends on `ts`, so the leader may also go lower (`docs/design/transactions.md#optimistic-snapshots`).
    Latest { ts: Timestamp, is_free: bool },
    /// Like `Snapshot`, but without what the transaction itself has written from this sequence number on.
    Before { ts: Timestamp, sequence: u64 },
    /// Like `Snapshot` or `Latest`, on a follower with a read lease. It fails instead of waiting.
    Leased { ts: Timestamp, is_latest: bool },
}

/// Identifies a transaction and the place of its record.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct TxnAnchor {
    /// The transaction.
    pub txn: TxnId,
    /// The first key it wrote. The record lies in this key's range, beside the key.
    pub anchor: Key,
}

/// State of a transaction record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum TxnStatus {
    /// Running: no other transaction sees its intents. A transaction without a record has this
    /// state.
    Pending,
    /// All writes are on their way at this timestamp; committed if and only if all declared
    /// intents are present at or below it.
    Staging(Timestamp),
    /// Committed at this timestamp.
    Committed(Timestamp),
    /// Aborted: its intents are void.
    Aborted,
}
