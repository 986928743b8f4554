//! `sharddb recover`: the last resort when a majority is lost. One stopped node becomes a cluster of its own.

use super::local_state::{LocalState, failure};
use crate::cli::RecoverArgs;
use crate::exit::{Failure, print_line};
use base::{ClusterId, Key, RangeId, Version};
use meta::MetaMachine;
use node::control::{Identity, Member};
use shard::raft::RaftError;
use shard::raft::recover::{self, Survivor};
use storage::{Durability, Engine, EngineOptions, WriteBatch};

const LOSSES: &str = "\
Commits that had not reached this node are lost, although they were acknowledged. If it was behind, a
transaction may be there in part, and an index may differ from its table: check the data, and REINDEX.
A commit that was under way may be there although it was never acknowledged.
The other nodes cannot come back with their directories.";

/// Says what may be lost and, if that is accepted, does it. After an interruption it can be repeated.
pub(crate) fn run(args: &RecoverArgs) -> Result<(), Failure> {
    let path = &args.data_dir;
    if storage::format_of(path).map_err(failure)? < Version::FIRST {
        return Err(Failure::new("start the node once with this program, to raise its format"));
    }
    let engine = Engine::open(path, &EngineOptions::default()).map_err(failure)?;
    let local = LocalState::new(engine.clone());
    let node =
        local.identity()?.ok_or_else(|| Failure::new("the node has joined no cluster"))?.node;

    let ranges = checked_survivors(&engine)?.len() - 1;
    print_line(&format!("node {} holds meta and all keys, in {ranges} ranges.\n{LOSSES}", node.0));
    if !args.accept_loss {
        return Err(Failure::new("nothing is changed without --accept-loss"));
    }

    // First of all it gets another cluster's id, so that it can never mislead the old one.
    let address = local.addresses()?.remove(&node).unwrap_or_default();
    let cluster = ClusterId(rand::random());
    local.set_identity(&Identity { cluster, node, members: vec![Member { node, address }] })?;
    local.set_addresses(&Default::default())?;
    local.set_meta_nodes(&[node])?;

    let machine = MetaMachine::new();
    let view = machine.view();
    recover::apply_logs(&engine, node, Box::new(machine)).map_err(damaged)?;

    let survivors = checked_survivors(&engine)?;
    let written = survivors.iter().map(|own| own.written).max().unwrap_or_default();
    let last_range = survivors.iter().map(|own| own.descriptor.range).max().unwrap_or_default();
    let meta = view.read(|state| state.recovered((cluster, node), written, last_range));

    let mut batch = WriteBatch::new();
    recover::stand_alone(&engine, node, meta, &mut batch).map_err(damaged)?;
    engine.write(batch, Durability::Synced).map_err(failure)?;
    print_line(
        "Recovered. Start this node without --join, then join two nodes with empty directories.",
    );
    Ok(())
}

/// The node's replicas, if they are meta and ranges for all keys.
fn checked_survivors(engine: &Engine) -> Result<Vec<Survivor>, Failure> {
    let survivors = recover::survivors(engine).map_err(damaged)?;
    let lacks = |what: String| {
        Failure::new(format!("the node lacks {what}: try another, or restore a backup"))
    };
    let descriptors = survivors.iter().map(|own| &own.descriptor);
    let (meta, ranges): (Vec<_>, Vec<_>) = descriptors.partition(|own| own.range == RangeId::META);
    if meta.is_empty() {
        return Err(lacks("a replica of meta".into()));
    }

    let mut spans: Vec<_> = ranges.iter().flat_map(|range| &range.spans).collect();
    spans.sort_by_key(|span| &span.start);
    let (min, max) = (Key::MIN, Key::max());
    let ends = std::iter::once(&min).chain(spans.iter().map(|span| &span.end));
    let starts = spans.iter().map(|span| &span.start).chain([&max]);
    if let Some((end, start)) = ends.zip(starts).find(|(end, start)| end != start) {
        return Err(lacks(format!("the keys from {end} to {start}")));
    }
    Ok(survivors)
}

fn damaged(error: RaftError) -> Failure {
    Failure::new(error.to_string())
}
