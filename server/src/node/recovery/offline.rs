//! `sharddb recover`: one stopped node becomes a cluster of its own.

use super::report;
use crate::cli::RecoverArgs;
use crate::exit::{Failure, print_line};
use crate::node::local_state::{LocalState, failure};
use base::{BoxFuture, NodeDescriptor, NodeId, Version};
use futures::executor::block_on;
use node::recovery::{
    Coordinator, Fate, KnownNodes, Outcome, Participant, Plan, Process, Record, Request, Response,
    Survivors,
};
use parking_lot::Mutex;
use std::path::PathBuf;
use storage::{Engine, EngineOptions, WriteBatch};

/// Says what may be lost and, if that is accepted, does it. After an interruption it can be repeated.
pub(crate) fn run(args: &RecoverArgs) -> Result<(), Failure> {
    let path = args.data_dir.clone();
    if storage::format_of(&path).map_err(failure)? < Version::FLOOR {
        return Err(Failure::new("start the node once with this program, to raise its format"));
    }
    let disk = Engine::open(&path, &EngineOptions::default()).map_err(failure)?;
    let local = LocalState::new(disk.clone());
    let node =
        local.identity()?.ok_or_else(|| Failure::new("the node has joined no cluster"))?.node;

    let rpc_addr = local.addresses()?.remove(&node).unwrap_or_default();
    let descriptor =
        NodeDescriptor { rpc_addr, is_meta: true, is_shard: true, ..NodeDescriptor::default() };
    let process = Directory { path, local };
    let only = OnlyNode(Mutex::new(Participant {
        disk: disk.clone(),
        descriptor,
        is_halted: true,
        process,
    }));
    block_on(recover(&only, node, args.accept_loss)).map_err(Failure::new)?;

    // Nobody has checked that the others are lost: this may be a copy. So it must not tell them to stop.
    Record::default().save(&disk, WriteBatch::new()).map_err(Failure::new)?;
    print_line(
        "Recovered. Start this node without --join, then join two nodes with empty directories.",
    );
    Ok(())
}

async fn recover(only: &OnlyNode, node: NodeId, accept_loss: bool) -> Outcome<()> {
    let coordinator = Coordinator::inspect(only, vec![node]).await?;
    let forecast = coordinator.forecast().await?;
    print_line(&report::text(&forecast));
    if forecast.meta == Fate::Gone || forecast.ranges.iter().any(|(_, fate)| *fate == Fate::Gone) {
        return Err("the node lacks meta or some keys: start all survivors, and run `sharddb cluster recover`".into());
    }

    print_line(&format!(
        "node {} holds meta and all keys, in {} ranges.",
        node.0,
        forecast.ranges.len()
    ));
    if !accept_loss {
        return Err("nothing is changed without --accept-loss".into());
    }
    super::recover(coordinator).await.map(drop)
}

struct OnlyNode(Mutex<Participant<Directory>>);

impl Survivors for OnlyNode {
    fn call(&self, _: NodeId, request: Request) -> BoxFuture<'_, Outcome<Response>> {
        Box::pin(std::future::ready(self.0.lock().serve(request)))
    }
}

struct Directory {
    path: PathBuf,
    local: LocalState,
}

impl Process for Directory {
    fn known(&self) -> Outcome<KnownNodes> {
        super::known(&self.local).map_err(|error| error.to_string())
    }

    fn reached(&self, _: Vec<NodeId>) -> Vec<NodeId> {
        Vec::new()
    }

    fn raise_min(&self, version: Version) -> Outcome<()> {
        storage::raise_format(&self.path, version).map(drop).map_err(|error| error.to_string())
    }

    fn adopt(&self, plan: &Plan) -> Outcome<()> {
        super::adopt(&self.local, plan).map_err(|error| error.to_string())
    }

    /// The operator does.
    fn restart(&self) {}
}
