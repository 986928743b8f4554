//! `sharddb status` and `sharddb cluster …`: shows and changes a cluster by asking one of its
//! nodes.

pub(crate) mod bundle;
pub(crate) mod control;
mod membership;
mod overview;
pub(crate) mod recover;
mod show;
mod status;
mod survey;

pub(crate) use status::status;

use crate::Daemon;
use crate::args::{ClusterAction, ClusterArgs};
use crate::exit::{Failure, print_result};
use base::api::RangeOp;
use base::api::admin::TransferLeaderRequest;
use base::meta_api::{MetaRequest, MetaResponse, NodeQuorum, RangeStatus};
use base::range_listing::{RangeListing, SpanDetail};
use base::{Key, KvError, NodeId, RangeId};
use control::{Control, unexpected};
use meta::Roster;
use overview::Overview;
use serde_json::json;
use survey::Survey;

/// A cluster, reached through one of its nodes.
type Cluster = dyn Control;

/// Carries out one cluster operation.
pub(crate) async fn cluster(args: &ClusterArgs, daemon: &dyn Daemon) -> Result<(), Failure> {
    let cluster = &*daemon.connect(&args.target).await?;
    match &args.action {
        ClusterAction::Nodes => {
            let roster = cluster.roster().await?;
            let quorums = cluster.quorums().await?;
            let nodes = overview::nodes_json(&roster, &quorums);
            print_result(&show::nodes(&roster, &quorums), &json!({ "nodes": nodes }));
        }
        ClusterAction::MayStop { node } => may_stop(cluster, NodeId(*node)).await?,
        ClusterAction::Peers => {
            let survey = Survey::take(&args.target, daemon, false).await;
            print_result(&survey.text(), &json!(survey));
        }
        ClusterAction::Drain { node, cancel: false } => {
            membership::drain(cluster, NodeId(*node)).await?
        }
        ClusterAction::Drain { node, cancel: true } => {
            membership::cancel_drain(cluster, NodeId(*node)).await?
        }
        ClusterAction::Remove { node } => membership::remove(cluster, NodeId(*node)).await?,
        ClusterAction::Recover(own) => recover::run(&args.target, own, daemon).await?,
        ClusterAction::Upgrade => membership::upgrade(cluster).await?,
        ClusterAction::Ranges => {
            let overview = Overview::read(cluster).await?;
            print_result(
                &overview.ranges_text(&Key::to_string),
                &json!({ "ranges": overview.ranges_json(&Key::to_string) }),
            );
        }
        // Without the values of a primary key, the first argument is a key in hex.
        ClusterAction::Split { key_or_table, at } if at.is_empty() => {
            split_at_key(cluster, key_or_table).await?;
        }
        ClusterAction::Split { key_or_table, at } => {
            split_table(cluster, key_or_table, at).await?;
        }
        ClusterAction::Move { range, node, from } => {
            move_range(cluster, RangeId(*range), NodeId(*node), from.map(NodeId)).await?;
        }
        ClusterAction::Transfer { range, node } => {
            let (range, target) = (RangeId(*range), NodeId(*node));
            let op = RangeOp::TransferLeader(TransferLeaderRequest { target });
            cluster.admin(range, op).await?;
            print_result(
                &format!("range {} is led by node {}", range.0, target.0),
                &json!({ "range": range.0, "leader": target.0 }),
            );
        }
    }

    Ok(())
}

/// Fails if a majority depends on the node.
async fn may_stop(cluster: &Cluster, node: NodeId) -> Result<(), Failure> {
    let (roster, id) = (cluster.roster().await?, node.0);
    if roster.members.iter().all(|member| member.status.descriptor.node != node) {
        return Err(Failure::new(format!("there is no node {id}")));
    }

    // Nothing depends on a dead node.
    let quorums = cluster.quorums().await?;
    let own = quorums.into_iter().find(|own| own.node == node).unwrap_or_default();
    if own.may_stop() {
        print_result(&format!("node {id} may stop"), &json!({ "node": id, "may_stop": true }));
        return Ok(());
    }

    let mut reason = format!("groups that have no majority without node {id}: {}", own.critical);
    if !own.awaited.is_empty() {
        reason += &format!("; wait for {} to catch up", show::node_list(&own.awaited));
    }

    let others = roster.members.iter().map(|member| &member.status);
    let damaged = others.filter(|other| other.is_live && other.condition.0.is_damaged);
    let damaged: Vec<NodeId> =
        damaged.map(|other| other.descriptor.node).filter(|other| *other != node).collect();
    if !damaged.is_empty() {
        reason += &format!("; wait for the repair of {}", show::node_list(&damaged));
    }
    Err(Failure::new(reason))
}

/// Splits a table before the row with these primary key values.
async fn split_table(cluster: &Cluster, table: &str, at: &[String]) -> Result<(), Failure> {
    cluster.split_table(table.to_owned(), at.to_vec()).await?;
    print_result(
        &format!("table {table} is split at ({})", at.join(", ")),
        &json!({ "table": table, "at": at }),
    );
    Ok(())
}

/// Splits a range at a key given in hex.
async fn split_at_key(cluster: &Cluster, text: &str) -> Result<(), Failure> {
    let key = hex(text)
        .ok_or_else(|| Failure::new("split takes a key in hex, or a table and key values"))?;
    let halves = cluster.split_key(key.clone()).await?.map(|(left, right)| (left.0, right.0));
    let text = match halves {
        Some((left, right)) => {
            format!("range {left} is split at {key}; the right side is range {right}")
        }
        None => format!("a range starts at {key} already"),
    };
    let (left, right) = halves.unzip();
    print_result(&text, &json!({ "key": key.to_string(), "left": left, "right": right }));
    Ok(())
}

/// Moves a replica of a range to another node.
async fn move_range(
    cluster: &Cluster,
    range: RangeId,
    to: NodeId,
    from: Option<NodeId>,
) -> Result<(), Failure> {
    let from = cluster.move_replica(range, to, from).await?;
    print_result(
        &format!("range {} moved from node {} to node {}", range.0, from.0, to.0),
        &json!({ "range": range.0, "from": from.0, "to": to.0 }),
    );
    Ok(())
}

/// Decodes a key from hex digits; `None` if the text is something else.
fn hex(text: &str) -> Option<Key> {
    const_hex::decode(text).ok().filter(|bytes| !bytes.is_empty()).map(Key::from)
}

impl Cluster {
    /// All nodes of the cluster, and its version.
    async fn roster(&self) -> Result<Roster, Failure> {
        let call = |request| async {
            self.meta(request).await.map_err(|failure| KvError::Fatal(failure.to_string()))
        };
        Roster::read(call).await.map_err(|error| Failure::new(error.to_string()))
    }

    /// The quorums that depend on each live node.
    async fn quorums(&self) -> Result<Vec<NodeQuorum>, Failure> {
        match self.meta(MetaRequest::Quorums).await? {
            MetaResponse::Quorums(quorums) => Ok(quorums),
            _ => Err(unexpected()),
        }
    }

    /// All ranges of the cluster.
    async fn ranges(&self) -> Result<Vec<RangeStatus>, Failure> {
        let mut listing = RangeListing::new(SpanDetail::All);
        while let Some(request) = listing.next_request() {
            listing.add(self.meta(request).await?).map_err(|_| unexpected())?;
        }
        Ok(listing.finish())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hex_keys() {
        assert_eq!(hex("08ff"), Some(Key::copy_from(&[0x08, 0xff])));
        assert_eq!(hex("8"), None);
        assert_eq!(hex("accounts"), None);
        assert_eq!(hex("äöü"), None);
    }
}
