//! The commands of a range. Each has its own file, which also says which keys the command touches:
//! a command may read only keys that it has latched or recorded as read.
//!
//! Most writes have the same steps:
//!
//! ```text
//!   let term  = call.leading()             this replica leads
//!   let latch = sequencer.write(keys)      no other request is active on these keys
//!   let view  = call.pin(term)             the newest state of the data
//!   check conditions, collect effects
//!   replicate(view, latch, plan)           the command is in the log and applied
//! ```
//!
//! A read calls `read::read` with the keys that it touches.

mod blockers;
mod change_replicas;
mod changes;
mod cleanup;
mod clear;
mod commit_1pc;
mod committed;
mod end_txn;
mod follower;
mod foreign_locks;
pub(crate) mod gc;
mod get;
pub(crate) mod increment;
mod ingest;
mod intent_rows;
mod key_checks;
mod latched;
pub(crate) mod leased;
mod list_locks;
mod list_prepared;
mod load;
mod lock;
mod lock_first;
mod lock_intents;
mod lock_marks;
mod locked;
pub(crate) mod merge;
mod merged;
mod overlay;
mod prewrite;
mod probe;
mod push;
mod query_commit;
mod query_intent;
mod read;
mod recover;
mod refresh;
mod resolve;
mod rollback;
mod sample;
mod scan;
mod scan_blocks;
mod scan_page;
mod sequence;
mod snapshot;
pub(crate) mod span_transfer;
mod spill;
mod split;
pub(crate) mod stats;
pub(crate) mod ticket;
pub(crate) mod transfer_leader;
mod unlock;
mod vacuum;
mod write;
mod write_scan;

use crate::call::Call;
use base::api::local::LocalOp;
use base::api::scan::ScanRequest;
use base::api::{RangeOp, RangeResponse as Answer};
use base::{BoxFuture, KvResult, Timestamp};

/// Evaluates a request. Each command is boxed by itself, so that a small one does not need the
/// memory of the largest.
pub(crate) fn run(mut call: Call, body: RangeOp) -> BoxFuture<'static, KvResult<Answer>> {
    /// Runs a command and wraps its answer.
    macro_rules! boxed {
        ($command:ident($request:ident) => $wrap:expr) => {
            Box::pin(async move { $command::run(&call, $request).await.map($wrap) })
        };
    }

    call.is_repeatable_commit = matches!(body, RangeOp::Commit1Pc(_) | RangeOp::Prewrite(_))
        && call.deadline <= call.now() + base::api::lock::UNLOCKED_COMMIT_WAIT;
    match body {
        RangeOp::Get(request) => boxed!(get(request) => Answer::Get),
        RangeOp::Scan(request) => boxed!(scan(request) => Answer::Scan),
        RangeOp::Probe(request) => boxed!(probe(request) => Answer::Probe),
        RangeOp::Lock(request) if request.limit.0 > 0 => {
            boxed!(lock_first(request) => Answer::Lock)
        }
        RangeOp::Lock(request) => {
            call.lock_timeout = request.lock_timeout();
            boxed!(lock(request) => Answer::Lock)
        }
        RangeOp::Unlock(request) => boxed!(unlock(request) => done),
        RangeOp::Blockers(request) => boxed!(blockers(request) => Answer::Blockers),
        RangeOp::ListLocks(spans) => {
            boxed!(list_locks(spans) => Answer::Locks)
        }
        RangeOp::Commit1Pc(request) => boxed!(commit_1pc(request) => Answer::Commit1Pc),
        RangeOp::Prewrite(request) => boxed!(prewrite(request) => Answer::Prewrite),
        RangeOp::Rollback(request) => boxed!(rollback(request) => Answer::Gc),
        RangeOp::Spill(request) => boxed!(spill(request) => done),
        RangeOp::WriteScan(request) => {
            boxed!(write_scan(request) => Answer::WriteScan)
        }
        RangeOp::ResolvePage(request) => {
            Box::pin(async move { resolve::page(&call, request).await.map(Answer::Gc) })
        }
        RangeOp::EndTxn(request) => boxed!(end_txn(request) => Answer::EndTxn),
        RangeOp::Resolve(request) => boxed!(resolve(request) => done),
        RangeOp::Push(request) => boxed!(push(request) => Answer::Push),
        RangeOp::QueryIntent(request) => boxed!(query_intent(request) => Answer::QueryIntent),
        RangeOp::Recover(request) => boxed!(recover(request) => Answer::Recover),
        RangeOp::Refresh(request) => boxed!(refresh(request) => done),
        RangeOp::Increment(request) => boxed!(increment(request) => Answer::Increment),
        RangeOp::Sequence(request) => {
            Box::pin(async move { Ok(Answer::Sequence(sequence::run(&call, *request).await?)) })
        }
        RangeOp::Gc(request) => boxed!(gc(request) => Answer::Gc),
        RangeOp::Vacuum(span) => boxed!(vacuum(span) => Answer::Gc),
        RangeOp::Sample(request) => {
            Box::pin(async move { Ok(Answer::Sample(sample::run(&call, *request).await?)) })
        }
        RangeOp::Split(request) => boxed!(split(request) => std::convert::identity),
        RangeOp::ChangeReplicas(request) => boxed!(change_replicas(request) => Answer::Descriptor),
        RangeOp::TransferLeader(request) => boxed!(transfer_leader(request) => done),
        RangeOp::Snapshot(request) => boxed!(snapshot(request) => Answer::Snapshot),
        RangeOp::Ingest(request) => boxed!(ingest(request) => done),
        RangeOp::Load(request) => {
            Box::pin(async move { Ok(Answer::QueryCommit(load::run(&call, *request).await?)) })
        }
        RangeOp::Cleanup(request) => boxed!(cleanup(request) => Answer::Cleanup),
        RangeOp::QueryCommit(request) => {
            boxed!(query_commit(request) => Answer::QueryCommit)
        }
        RangeOp::Ticket(request) => {
            boxed!(ticket(request) => Answer::Ticket)
        }
        RangeOp::ListPrepared(request) => {
            boxed!(list_prepared(request) => Answer::ListPrepared)
        }
        RangeOp::Clear(request) => boxed!(clear(request) => Answer::Gc),
        RangeOp::Changes(request) => boxed!(changes(request) => Answer::Changes),
        RangeOp::Merge(request) => Box::pin(merge::run(call, request)),
        RangeOp::TransferSpans(request) => Box::pin(async move {
            Ok(Answer::TransferSpans(Box::new(span_transfer::run(call, *request).await?)))
        }),
        RangeOp::Committed(ts) => boxed!(committed(ts) => done),
        RangeOp::Batch(..) => {
            Box::pin(std::future::ready(Err(base::KvError::Fatal("a batch is for a node".into()))))
        }
        // The store answers these: no range does.
        RangeOp::Running(_) => Box::pin(std::future::ready(Ok(Answer::Running(true)))),
        RangeOp::Outcome(..) => Box::pin(std::future::ready(Ok(Answer::QueryCommit(None)))),
        RangeOp::LocksIn(_, needs) => {
            Box::pin(std::future::ready(Ok(Answer::LocksIn(Vec::new(), needs))))
        }
        RangeOp::ExpectsCommits(needs) => {
            let answer = call.replica.env.admission.expects_commits(call.now());
            Box::pin(std::future::ready(Ok(Answer::ExpectsCommits(answer, needs))))
        }
        RangeOp::Stats(request) => {
            let answer = stats::run(&call, request).map(Answer::Stats);
            Box::pin(std::future::ready(answer))
        }
    }
}

/// See [`base::Transport::call_local`].
pub(crate) fn try_run(call: &Call, op: &mut LocalOp<'_>) -> Option<Timestamp> {
    match op {
        LocalOp::Get { keys, at, values } => get::try_run(call, keys, *at, values),
        LocalOp::Lock { keys, mode, values, is_proposed } => {
            lock::try_run(call, keys, *mode, values, is_proposed)
        }

        LocalOp::Scan { span, reverse, at, limit_rows, limit_bytes, rows, resume } => {
            let request = ScanRequest {
                span: (*span).clone(),
                reverse: *reverse,
                at: *at,
                limit_rows: *limit_rows,
                limit_bytes: *limit_bytes,
                fragment: None,
                parts: 0,
            };
            let page = scan::try_run(call, &request, rows)?;
            **resume = page.resume;
            Some(page.read_ts)
        }
    }
}

fn done(_nothing: ()) -> Answer {
    Answer::Done
}
