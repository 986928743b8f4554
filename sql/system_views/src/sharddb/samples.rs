//! `sharddb.samples`: the load of each node in the last hours.

use crate::cell::{int8, moment};
use crate::source::{Items, ScanRequest, source};
use base::{BoxFuture, NodeId};
use sql::monitor::{Answer, Question, Sample, gather};
use sql::resolve::statement_context::StatementContext;
use types::{Datum, SqlResult};

source! {
    "samples", Items::Later(rows), |found: (NodeId, Sample), view| {
        node_id => int8(found.0.0),
        time => moment(found.1.time),
        seconds => Datum::Float8(found.1.millis as f64 / 1e3),
        statements => int8(found.1.statements),
        errors => int8(found.1.errors),
        median_ms => latency(&found.1, found.1.median_micros),
        p99_ms => latency(&found.1, found.1.p99_micros),
        processor_seconds => Datum::Float8(found.1.processor_micros as f64 / 1e6),
        connections => int8(found.1.connections),
        memory_bytes => int8(found.1.memory_bytes),
        disk_bytes => int8(found.1.disk_bytes),
        free_bytes => int8(found.1.free_bytes),
        local_reads => int8(found.1.reads.0.local),
        remote_reads => int8(found.1.reads.0.remote),
        local_read_share => found.1.reads.0.local_share().map_or(Datum::Null, Datum::Float8),
    }
}

fn latency(sample: &Sample, micros: u64) -> Datum {
    if sample.statements == 0 { Datum::Null } else { Datum::Float8(micros as f64 / 1e3) }
}

fn rows<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(NodeId, Sample)>>> {
    let of_node = |(node, answer)| match answer {
        Answer::Samples(samples) => samples.into_iter().map(|sample| (node, sample)).collect(),
        _ => Vec::new(),
    };
    Box::pin(async move {
        let live = gather(&view.shared, Question::Samples).await;
        let mut all = view.shared.engine.copied_samples();
        all.extend(live.into_iter().flat_map(of_node));

        all.sort_by_key(|(node, sample)| (*node, sample.series(), sample.time));
        all.dedup_by_key(|(node, sample)| (*node, sample.series(), sample.time));
        Ok(all)
    })
}
