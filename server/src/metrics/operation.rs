//! The names of the internal API's operations, used as labels.

use base::api::RangeOp;
use base::api::local::LocalOp;
use base::meta_api::MetaRequest;

/// A local call has the name of its request.
pub(crate) fn local_operation(operation: &LocalOp<'_>) -> &'static str {
    match operation {
        LocalOp::Get { .. } => "get",
        LocalOp::Scan { .. } => "scan",
        LocalOp::Lock { .. } => "lock",
    }
}

/// The name of a request to a range.
pub(crate) fn range_operation(operation: &RangeOp) -> &'static str {
    // These are labels of metrics. With another text Prometheus begins a new series.
    match operation {
        RangeOp::Get(_) => "get",
        RangeOp::Scan(_) => "scan",
        RangeOp::Lock(_) => "lock",
        RangeOp::Unlock(_) => "unlock",
        RangeOp::Commit1Pc(_) => "commit_1pc",
        RangeOp::Prewrite(_) => "prewrite",
        RangeOp::EndTxn(_) => "end_txn",
        RangeOp::Resolve(_) => "resolve",
        RangeOp::Push(_) => "push",
        RangeOp::QueryIntent(_) => "query_intent",
        RangeOp::Recover(_) => "recover",
        RangeOp::Refresh(_) => "refresh",
        RangeOp::Increment(_) => "increment",
        RangeOp::Sequence(_) => "sequence",
        RangeOp::Gc(_) | RangeOp::Vacuum(..) => "gc",
        RangeOp::Sample(_) => "sample",
        RangeOp::Split(_) => "split",
        RangeOp::ChangeReplicas(_) => "change_replicas",
        RangeOp::TransferLeader(_) => "transfer_leader",
        RangeOp::Snapshot(_) => "snapshot",
        RangeOp::Ingest(_) => "ingest",
        RangeOp::Load(_) => "load",
        RangeOp::Stats(_) | RangeOp::ExpectsCommits(_) => "stats",
        RangeOp::Blockers(_) => "blockers",
        RangeOp::ListLocks(..) | RangeOp::LocksIn(..) => "list_locks",
        RangeOp::Running(_) => "running",
        RangeOp::Probe(_) => "probe",
        RangeOp::Cleanup(_) => "cleanup",
        RangeOp::QueryCommit(_) => "query_commit",
        RangeOp::Clear(_) => "clear",
        RangeOp::Merge(_) => "merge",
        RangeOp::TransferSpans(..) => "transfer_spans",
        RangeOp::Changes(_) => "changes",
        RangeOp::Rollback(_) => "rollback",
        RangeOp::WriteScan(_) => "write_scan",
        RangeOp::Spill(_) => "spill",
        RangeOp::ResolvePage(_) => "resolve_page",
        RangeOp::Outcome(..) => "outcome",
        RangeOp::Committed(..) => "committed",
        RangeOp::Batch(..) => "batch",
        RangeOp::ListPrepared(_) => "list_prepared",
        RangeOp::Ticket(_) => "ticket",
    }
}

/// The name of a request to meta.
pub(crate) fn meta_operation(request: &MetaRequest) -> &'static str {
    match request {
        MetaRequest::Timestamps { .. } => "timestamps",
        MetaRequest::AllocateIds { .. } => "allocate_ids",
        MetaRequest::Join { .. } => "join",
        MetaRequest::Heartbeat(_) => "heartbeat",
        MetaRequest::Lookup { .. } => "lookup",
        MetaRequest::Ranges { .. }
        | MetaRequest::RangePage { .. }
        | MetaRequest::SpanPage { .. } => "ranges",
        MetaRequest::Nodes => "nodes",
        MetaRequest::Quorums => "quorums",
        MetaRequest::Bottleneck => "bottleneck",
        MetaRequest::ReportRange(_) => "report_range",
        MetaRequest::ReportSplit { .. } => "report_split",
        MetaRequest::ReportColocation(_) => "report_colocation",
        MetaRequest::Memberships(..) => "memberships",
        MetaRequest::PlaceIndex(..) => "place_index",
        MetaRequest::PlaceStorage(..) => "place_storage",
        MetaRequest::MayVote { .. } => "may_vote",
        MetaRequest::SkipOracle { .. } => "skip_oracle",
        MetaRequest::TransactionId { .. } | MetaRequest::TransactionIdAfter { .. } => {
            "transaction_id"
        }
        MetaRequest::RecordEvent(..) => "record_event",

        MetaRequest::GetSettings { .. } => "get_settings",
        MetaRequest::SetSetting { .. } => "set_setting",
        MetaRequest::SafePoint | MetaRequest::SafePoints(_) => "safe_point",
        MetaRequest::RenewLease { .. } => "renew_lease",
        MetaRequest::ReturnLease { .. } => "return_lease",
        MetaRequest::RevokeLease { .. } => "revoke_lease",
        MetaRequest::RemoveNode { .. } => "remove_node",
        MetaRequest::DrainNode { .. } => "drain_node",
        MetaRequest::Wait(_) => "wait",
        MetaRequest::WaitDone(_) => "wait_done",
        MetaRequest::Leader => "leader",
    }
}
