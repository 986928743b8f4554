//! The node's own view, for `sharddb status`, the console and support bundles. It asks no other node.

use super::Observed;
use crate::http::HttpState;
use cli::report::{NodeReport, ReplicaReport};
use node::Node;
use serde_json::{Value, json};
use shard::raft::GroupView;
use sql::monitor::{LoopStatus, Sample};

impl Observed {
    /// Without replicas and diagnostics.
    pub(super) fn own_view(&self) -> NodeReport {
        let mut report = NodeReport {
            address: self.settings.advertise_rpc.clone(),
            version: crate::version().to_owned(),
            uptime_s: self.started.elapsed().as_secs(),
            not_ready: self.ready().err(),
            peers: self.metrics.peers.get(),
            jobs: self.metrics.jobs.report(),
            ..NodeReport::default()
        };

        if let Some((node, peers)) = self.assembled.get() {
            (report.node, report.reaches_meta) = (node.id.0, node.reaches_meta());
            let keyspaces = [storage::Keyspace::Data, storage::Keyspace::Locks];
            report.has_all_files = keyspaces.iter().all(|own| node.disk.holes(*own).is_empty());
            report.meta_voters = peers.meta_voters().iter().map(|voter| voter.0).collect();
        }
        report
    }

    /// The whole report, in JSON.
    pub(crate) fn inspect(&self, with_diagnostics: bool) -> String {
        let node = self.assembled.get().map(|(node, _)| &**node);
        let ranges = node.map(|node| node.store.progress()).unwrap_or_default();
        let replicas = ranges.iter().map(|range| &range.descriptor).map(|own| ReplicaReport {
            range: own.range.0,
            epoch: own.epoch,
            voters: own.voters().map(|voter| voter.0).collect(),
        });

        let diagnostics = with_diagnostics.then(|| self.diagnostics(node));
        let report = NodeReport { replicas: replicas.collect(), diagnostics, ..self.own_view() };
        json!(report).to_string()
    }

    /// The texts of errors may quote rows, so they stay out.
    fn diagnostics(&self, node: Option<&Node>) -> Value {
        let groups = node.map(|node| node.raft.groups()).unwrap_or_default();
        let loops = node.map(|node| node.supervisor.statuses()).unwrap_or_default();

        // The nodes that answer give their own samples.
        let peers = self.metrics.peers.get();
        let mut samples = node.map(Node::all_samples).unwrap_or_default();
        samples
            .retain(|(of, _)| !peers.iter().any(|peer| peer.node == of.0 && peer.error.is_none()));
        json!({
            "is_healthy": self.health().is_ok(),
            "processors": std::thread::available_parallelism().ok(),
            "settings": self.settings.redacted(),
            "log": crate::log::recent(),
            "background_loops": loops.iter().map(background_loop).collect::<Value>(),
            "raft_groups": groups.iter().map(raft_group).collect::<Value>(),
            "samples": samples.iter().map(sample).collect::<Value>(),
            "metrics": self.metrics().lines().filter(|line| !line.starts_with('#')).collect::<Value>(),
        })
    }
}

fn background_loop(status: &LoopStatus) -> Value {
    json!({
        "name": status.name,
        "last_success_ms": status.last_success,
        "last_error_ms": status.last_error.as_ref().map(|(time, _)| time),
        "panics": status.panics,
    })
}

fn raft_group(group: &GroupView) -> Value {
    json!({
        "range": group.range.0,
        "is_leader": group.is_leader,
        "term": group.term,
        "last": group.last,
        "commit": group.commit,
        "applied": group.applied,
    })
}

/// In the units of the console's charts.
pub(super) fn sample((node, sample): &(base::NodeId, Sample)) -> Value {
    let seconds = sample.millis.max(1) as f64 / 1e3;
    json!({
        "node": node.0,
        "time": sample.time / 1_000,
        "seconds": seconds,
        "statements": sample.statements as f64 / seconds,
        "errors": sample.errors as f64 / seconds,
        "p99": (sample.statements > 0).then(|| sample.p99_micros as f64 / 1e3),
        "local": sample.reads.0.local_share(),
        "cores": sample.processor_micros as f64 / 1e6 / seconds,
        "connections": sample.connections,
        "memory": sample.memory_bytes,
        "disk": sample.disk_bytes,
        "free": sample.free_bytes,
    })
}
