//! Nodes and ranges as meta knows them.

use super::{Cluster, show};
use crate::exit::Failure;
use base::meta_api::{NodeQuorum, RangeStatus};
use base::{Key, RangeId, Span, layout};
use meta::{Member, Roster};
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// The state of a range that can be neither read nor written.
pub(super) const NO_MAJORITY: &str = "no-majority";

/// How the bounds of ranges are written.
type KeyText<'a> = &'a dyn Fn(&Key) -> String;

pub(super) struct Overview {
    pub(super) roster: Roster,
    pub(super) ranges: Vec<RangeStatus>,
    pub(super) quorums: Vec<NodeQuorum>,
    live: BTreeSet<u64>,
    /// The ranges with a voter that lags on a live node.
    lagging: BTreeSet<RangeId>,
}

impl Overview {
    pub(super) async fn read(cluster: &Cluster) -> Result<Overview, Failure> {
        let roster = cluster.roster().await?;
        let live = roster.members.iter().filter(|member| member.status.is_live);
        let live = live.map(|member| member.status.descriptor.node.0).collect();
        let quorums = cluster.quorums().await?;
        let lagging = quorums.iter().flat_map(|own| &own.lagging).copied().collect();
        let ranges = cluster.ranges().await?;
        Ok(Overview { roster, live, quorums, lagging, ranges })
    }

    pub(super) fn state(&self, range: &RangeStatus) -> &'static str {
        let voters: Vec<u64> = range.descriptor.voters().map(|node| node.0).collect();
        match range_state(&voters, &self.live) {
            "ok" if self.lagging.contains(&range.descriptor.range) => "degraded",
            state => state,
        }
    }

    /// Meta remembers the last leader that has reported, also if it leads no more.
    fn leader(&self, range: &RangeStatus) -> Option<u64> {
        range
            .leader
            .map(|node| node.0)
            .filter(|node| self.live.contains(node) && self.state(range) != NO_MAJORITY)
    }

    /// A table with one line for each span of a range.
    pub(super) fn ranges_text(&self, key: KeyText<'_>) -> String {
        let line = |range: &RangeStatus| {
            let descriptor = &range.descriptor;
            vec![
                descriptor.range.0.to_string(),
                self.leader(range).map_or("-".to_owned(), |node| node.to_string()),
                show::ids(&replicas(range)),
                descriptor.epoch.to_string(),
                show::mebibytes(range.bytes),
                key(&descriptor.spans[0].start),
                key(&descriptor.spans[0].end),
                self.state(range).to_owned(),
                show::ids(&non_voters(range)),
            ]
        };

        let header =
            ["range", "leader", "replicas", "epoch", "MiB", "start", "end", "state", "non-voters"];
        show::table(&header, RangeStatus::by_span(&self.ranges).iter().map(line))
    }

    pub(super) fn ranges_json(&self, key: KeyText<'_>) -> Value {
        let span = |span: &Span| json!({ "start": key(&span.start), "end": key(&span.end) });
        let range = |range: &RangeStatus| {
            json!({
                "range": range.descriptor.range.0,
                "state": self.state(range),
                "leader": self.leader(range),
                "replicas": replicas(range),
                "non_voters": non_voters(range),
                "epoch": range.descriptor.epoch,
                "bytes": range.bytes,
                "spans": range.descriptor.spans.iter().map(span).collect::<Value>(),
            })
        };
        self.ranges.iter().map(range).collect()
    }

    pub(super) fn json(&self, key: KeyText<'_>) -> Value {
        let (nodes, ranges) = (nodes_json(&self.roster, &self.quorums), self.ranges_json(key));
        json!({ "version": self.roster.active.0, "nodes": nodes, "ranges": ranges })
    }
}

fn replicas(range: &RangeStatus) -> Vec<u64> {
    let all = range.descriptor.replicas.iter();
    all.filter(|own| own.kind != base::ReplicaKind::NON_VOTER).map(|own| own.node.0).collect()
}

fn non_voters(range: &RangeStatus) -> Vec<u64> {
    range.descriptor.non_voters().map(|node| node.0).collect()
}

pub(super) fn range_state(voters: &[u64], live: &BTreeSet<u64>) -> &'static str {
    match voters.iter().filter(|node| live.contains(node)).count() {
        count if 2 * count <= voters.len() => NO_MAJORITY,
        count if count < voters.len() => "degraded",
        _ => "ok",
    }
}

pub(super) fn nodes_json(roster: &Roster, quorums: &[NodeQuorum]) -> Value {
    let node = |Member { status, standing }: &Member| {
        let quorum = quorums.iter().find(|own| own.node == status.descriptor.node);
        json!({
            "node": status.descriptor.node.0,
            "state": show::state(status),
            "rpc_address": status.descriptor.rpc_addr,
            "sql_address": status.descriptor.sql_addr,
            "http_address": status.descriptor.http_addr,
            "roles": status.roles(),
            "leads_meta": status.leads_meta,
            "replicas": status.replicas,
            "leaders": status.leaders,
            "bytes": status.bytes,
            "versions": standing.map(|own| [own.versions.min.0, own.versions.max.0]),
            "tls": standing.map(|own| own.certificate.is_some()),
            "region": status.region(),
            "zone": status.condition.0.zone,
            "region": status.region(),
            "disk_state": status.is_live.then(|| status.condition.0.disk.0.name()),
            "lagging_replicas": quorum.map(|own| own.lagging.len()),
            "may_stop": quorum.map(NodeQuorum::may_stop),
        })
    };

    roster.members.iter().map(node).collect()
}

/// A bound by the ids of its table and index, without the values of a row.
pub(super) fn redacted_key(key: &Key) -> String {
    match (layout::split_key(key), layout::table_of(key)) {
        (Some((table, index, [])), _) => format!("/{table}/{index}"),
        (Some((table, index, _)), _) => format!("/{table}/{index}/?"),
        (None, Some(table)) => format!("/{table}"),
        _ if key.is_empty() => "/min".to_owned(),
        _ if *key == Key::max() => "/max".to_owned(),
        _ => "/?".to_owned(),
    }
}
