//! Formats tables for the terminal.

use base::NodeId;
use base::meta_api::{NodeQuorum, NodeStatus};
use meta::{Member, Roster};

/// A table with one line for each node.
pub(super) fn nodes(roster: &Roster, quorums: &[NodeQuorum]) -> String {
    let header = "node state rpc sql http roles replicas leaders MiB versions tls zone disk lagging may-stop";
    let has_regions = roster.members.iter().any(|member| !member.status.region().is_empty());
    let line = |member: &Member| {
        let region = Some(member.status.region()).filter(|own| !own.is_empty()).unwrap_or("-");
        node(member, quorums).into_iter().chain(has_regions.then(|| region.to_owned())).collect()
    };
    let header: Vec<&str> = header.split(' ').chain(has_regions.then_some("region")).collect();
    table(&header, roster.members.iter().map(line))
}

/// What an operator should know: an upgrade that is not complete, and ports that let anyone in.
pub(super) fn remarks(roster: &Roster) -> Vec<String> {
    let (active, target, known) = (roster.active, roster.target(), roster.known_to_all());
    let mut remarks = Vec::new();
    if target > active {
        remarks.push(format!("the cluster's version is being raised from {active} to {target}"));
    } else if known > active {
        remarks.push(format!(
            "the cluster is at version {active}, and all nodes know {known}: \
             see `sharddb cluster upgrade`"
        ));
    }

    let exposed = roster.members.iter().filter(|m| m.standing.is_some_and(|own| own.is_exposed));
    let exposed: Vec<NodeId> = exposed.map(|member| member.status.descriptor.node).collect();
    if !exposed.is_empty() {
        remarks.push(format!(
            "warning: the RPC port of {} is open beyond loopback without certificates: \
             rows and passwords cross the network in clear",
            node_list(&exposed)
        ));
    }
    remarks
}

/// `node 2`, or `nodes 2, 3`.
pub(super) fn node_list(nodes: &[NodeId]) -> String {
    let ids: Vec<String> = nodes.iter().map(|node| node.0.to_string()).collect();
    format!("{} {}", if ids.len() == 1 { "node" } else { "nodes" }, ids.join(", "))
}

fn node(Member { status, standing }: &Member, quorums: &[NodeQuorum]) -> Vec<String> {
    let node = &status.descriptor;
    let quorum = quorums.iter().find(|own| own.node == node.node);
    // The star marks the leader of the meta group.
    let roles =
        status.roles().join(",").replace("meta", if status.leads_meta { "meta*" } else { "meta" });

    vec![
        node.node.0.to_string(),
        state(status).to_owned(),
        node.rpc_addr.clone(),
        node.sql_addr.clone(),
        node.http_addr.clone(),
        roles,
        status.replicas.to_string(),
        status.leaders.to_string(),
        mebibytes(status.bytes),
        standing.map_or("-".into(), |own| own.versions.to_string()),
        standing.map_or("-", |own| if own.certificate.is_some() { "yes" } else { "no" }).into(),
        if status.condition.0.zone.is_empty() { "-" } else { &status.condition.0.zone }.into(),
        if status.is_live { status.condition.0.disk.0.name() } else { "-" }.into(),
        quorum.map_or("-".into(), |own| own.lagging.len().to_string()),
        quorum.map_or("-", |own| if own.may_stop() { "yes" } else { "no" }).into(),
    ]
}

pub(super) fn state(status: &NodeStatus) -> &'static str {
    let states = [
        (!status.is_live, "dead"),
        (status.condition.0.is_damaged, "damaged"),
        (status.is_draining.0, "draining"),
    ];
    states.iter().find(|(holds, _)| *holds).map_or("live", |(_, name)| name)
}

/// `1,2,3`.
pub(super) fn ids(ids: &[u64]) -> String {
    ids.iter().map(u64::to_string).collect::<Vec<_>>().join(",")
}

pub(super) fn mebibytes(bytes: u64) -> String {
    format!("{:.1}", bytes as f64 / f64::from(1 << 20))
}

/// Aligns the cells in columns, each as wide as its widest cell.
pub(super) fn table(header: &[&str], rows: impl Iterator<Item = Vec<String>>) -> String {
    let mut lines: Vec<Vec<String>> = vec![header.iter().map(|h| (*h).to_owned()).collect()];
    lines.extend(rows);
    let widths: Vec<usize> = (0..header.len())
        .map(|i| lines.iter().map(|line| line[i].len()).max().unwrap_or(0))
        .collect();

    let print = |line: &Vec<String>| {
        let cells = line.iter().zip(&widths).map(|(cell, width)| format!("{cell:<width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    lines.iter().map(print).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exposed_node_is_named() {
        use base::meta_api::{MetaRequest, MetaResponse};
        let descriptor = base::NodeDescriptor { node: NodeId(2), ..Default::default() };
        let (replicas, leaders, bytes) = (0, 0, 0);
        let status = NodeStatus {
            descriptor,
            is_live: true,
            replicas,
            leaders,
            bytes,
            leads_meta: true,
            condition: Default::default(),
            is_draining: Default::default(),
        };
        let meta = async |request| match request {
            MetaRequest::Nodes => Ok(MetaResponse::Nodes(vec![status.clone()])),
            _ => Ok(MetaResponse::Settings(Vec::new())),
        };
        let mut roster = futures::executor::block_on(Roster::read(&meta)).unwrap();
        assert!(remarks(&roster).is_empty());

        let versions = base::Versions::ALL;
        let standing = meta::Standing { life: 0, versions, certificate: None, is_exposed: true };
        roster.members[0].standing = Some(standing);
        assert!(remarks(&roster)[1].starts_with("warning: the RPC port of node 2 is open"));
    }

    #[test]
    fn columns_are_aligned() {
        let rows = vec![vec!["1".to_owned(), "live".to_owned()]];
        assert_eq!(table(&["node", "state"], rows.into_iter()), "node  state\n1     live");
    }
}
