//! Repairs the node's store from the other replicas (`docs/design/replication.md#repair`).
//!
//! It fills holes, and writes all keys of a damaged file anew: from its own store where that is readable, and from
//! another replica where not. **Nothing is deleted before its replacement has arrived.**
//!
//! A node that has the only copy of some rows can still get rid of a damaged file once their table is dropped: see
//! [`single_copy`].

pub(crate) mod comparison;
mod requests;
mod single_copy;

pub(crate) use requests::{Request, Response};

use crate::{Node, Reporter};
use base::{Key, KvResult, NodeId, RangeDescriptor, RangeId, Span};
use requests::unavailable;
use shard::raft::repair::{Owner, owner_of};
use std::sync::Arc;
use std::time::Duration;
use storage::{DamagedFile, Keyspace, Patch, StorageError};

const LOOK_EVERY: Duration = Duration::from_millis(500);

/// After a round that has failed the pause doubles up to this: each attempt holds a replica.
const PAUSE_MAX: Duration = Duration::from_secs(8);

/// How long another node may take to send a patch, and this one to apply it.
const PATIENCE: Duration = Duration::from_secs(5);

/// After so many spans that no replica can send, a round leaves the others of a keyspace to the next.
const FAILURES_MAX: usize = 16;

/// Intents come first: while they are lost, their resolutions make further holes.
const ORDER: [Keyspace; 3] = [Keyspace::Local, Keyspace::Locks, Keyspace::Data];

/// What a repair keeps from round to round. After a restart it reads its files again.
#[derive(Default)]
struct Repair {
    files: Vec<DamagedFile>,
    /// By file: the keys before this one are written anew.
    done: std::collections::BTreeMap<String, Key>,
    /// The node that has last sent a patch. It is asked first.
    donor: Option<NodeId>,
    trial: single_copy::Trial,
}

pub(crate) async fn run(node: Arc<Node>, reporter: Reporter) {
    let (mut repair, mut pause, mut last_error) = (Repair::default(), LOOK_EVERY, String::new());
    loop {
        let outcome = note_copies(&node).and(repair.round(&node).await);
        pause = if outcome.is_ok() { LOOK_EVERY } else { (2 * pause).min(PAUSE_MAX) };
        let error = outcome.as_ref().err().map(ToString::to_string).unwrap_or_default();
        if error != std::mem::replace(&mut last_error, error.clone()) && !error.is_empty() {
            tracing::warn!("the repair of the store waits: {error}");
        }

        reporter.report(outcome);
        node.clock.sleep(pause).await;
    }
}

/// Tells the store whether it could be repaired. It has to know that when it is opened.
fn note_copies(node: &Node) -> KvResult<()> {
    let groups = node.raft.descriptors();
    let is_shared = |group: &Arc<RangeDescriptor>| group.voters().any(|voter| voter != node.id);
    let is_replicated = groups.iter().any(is_shared)
        && groups.iter().all(|group| is_shared(group) || group.range == RangeId::META);
    Ok(node.disk.set_replicated(is_replicated)?)
}

impl Repair {
    async fn round(&mut self, node: &Arc<Node>) -> KvResult<()> {
        single_copy::tell_sweeper(node);
        if !node.disk.is_damaged() {
            return Ok(());
        }
        let mut outcome = Ok(());
        for keyspace in ORDER {
            outcome = outcome.and(self.fill_holes(node, keyspace).await);
        }
        outcome = outcome.and(match self.trial.run(node).await {
            Ok(()) => self.replace_files(node).await,
            lost => lost,
        });
        if node.disk.has_damaged_blobs() {
            outcome = outcome.and(drop_blobs(node).await);
        }

        node.on_disk(|disk| Ok(disk.end_repairs()?)).await?;
        if !node.disk.is_damaged() {
            tracing::warn!("the damage of the store is repaired");
        }
        outcome
    }

    /// What no replica can send holds up no other range.
    async fn fill_holes(&mut self, node: &Arc<Node>, keyspace: Keyspace) -> KvResult<()> {
        let (mut holes, mut failures) = (node.disk.holes(keyspace), Vec::new());
        while !holes.is_empty() && failures.len() < FAILURES_MAX {
            // One patch ends all small holes that it reaches.
            let rest = holes.hull();
            let end = match self.replace(node, keyspace, &rest).await {
                Ok(end) => end,
                Err(error) => {
                    failures.push(error);
                    let first = holes.first().map_or(rest.end.clone(), |hole| hole.end.clone());
                    match owner(node, keyspace, &rest.start).await? {
                        Owner::Replica(_, span) => span.end.min(first),
                        _ => first,
                    }
                }
            };
            holes = holes.subtract(&Span::new(rest.start, end).into());
        }
        failures.into_iter().next().map_or(Ok(()), Err)
    }

    async fn replace_files(&mut self, node: &Arc<Node>) -> KvResult<()> {
        let mut files = std::mem::take(&mut self.files);
        let begin = node.on_disk(move |disk| Ok((disk.begin_repairs(&mut files), files)));
        let (begun, files) = begin.await?;
        self.done.retain(|name, _| files.iter().any(|file| file.name == *name));

        let mut outcome = begun.map_err(Into::into);
        for mut file in files {
            let rewritten = self.rewrite(node, &file).await;
            if rewritten.is_ok() {
                let drop = node.on_disk(move |disk| Ok((disk.drop_file(&mut file), file)));
                let (dropped, again) = drop.await?;
                (outcome, file) = (outcome.and(dropped.map(|_| ()).map_err(Into::into)), again);
            }
            outcome = outcome.and(rewritten);
            self.files.push(file);
        }
        outcome
    }

    /// Covers all keys of a file by patches.
    async fn rewrite(&mut self, node: &Arc<Node>, file: &DamagedFile) -> KvResult<()> {
        let keyspace = file.keyspace;
        loop {
            let start = self.done.get(&file.name).unwrap_or(&file.span.start).clone();
            let rest = Span::new(start, file.span.end.clone());
            if rest.is_empty() {
                return Ok(());
            }
            while node.disk.is_behind() {
                node.clock.sleep(LOOK_EVERY).await;
            }

            let (span, bytes_max) = (rest.clone(), node.patch_bytes);
            let copy = node.on_disk(move |disk| {
                Ok(disk.rewrite(|view| view.patch(keyspace, &span, bytes_max)))
            });
            let end = match copy.await? {
                Err(StorageError::Corrupt(_)) => self.replace(node, keyspace, &rest).await?,
                copied => copied?,
            };
            self.done.insert(file.name.clone(), end);
        }
    }

    /// Replaces the first entries of a span without reading them. Returns the key behind those.
    async fn replace(
        &mut self,
        node: &Arc<Node>,
        keyspace: Keyspace,
        rest: &Span,
    ) -> KvResult<Key> {
        match owner(node, keyspace, &rest.start).await? {
            Owner::Replica(group, span) => {
                let span = if group.range == RangeId::META { span } else { span.intersect(rest) };
                self.fetch(node, &group, keyspace, span).await
            }
            Owner::Log(range, span) => {
                match node.within(PATIENCE, node.raft.rewrite_log(range)).await? {
                    kept if kept.is_empty() || kept.end <= rest.start => Ok(span.end),
                    kept if rest.start < kept.start => Ok(kept.start),
                    _ => Err(unavailable(format!("a damaged entry of {range} is not applied yet"))),
                }
            }
            // Files may hold what a replica has left here.
            Owner::Nobody(_) => clear(node, keyspace, rest.clone()).await,
            Owner::Node => Err(unavailable("no other node has a copy of this node's own records")),
        }
    }

    /// Asks the other replicas in turn.
    async fn fetch(
        &mut self,
        node: &Arc<Node>,
        group: &RangeDescriptor,
        keyspace: Keyspace,
        span: Span,
    ) -> KvResult<Key> {
        let (range, mut error) =
            (group.range, unavailable(format!("{} has no other replica", group.range)));
        let mut donors: Vec<NodeId> = group.replicas.iter().map(|own| own.node).collect();
        donors.retain(|donor| *donor != node.id);
        donors.sort_by_key(|donor| {
            (Some(*donor) != self.donor, std::cmp::Reverse(node.raft.last_heard(*donor)))
        });

        for donor in donors {
            let index = node.within(PATIENCE, node.raft.hold(range, PATIENCE)).await?;
            let request = Request::Fetch { range, index, keyspace, span: span.clone() };
            match node.ask_replica(donor, request, PATIENCE).await {
                Ok(Response::Fetched { index, patch }) if patch.span.start == span.start => {
                    let end = patch.span.end.clone();
                    self.donor = Some(donor);
                    return node
                        .within(PATIENCE, node.raft.patch_at(range, index, patch))
                        .await
                        .map(|()| end);
                }
                answer => error = answer.err().unwrap_or(error),
            }
            node.raft.release(range);
        }
        self.donor = None;
        Err(error)
    }
}

/// Blob files hold large entries of Raft logs, and no error tells whose.
async fn drop_blobs(node: &Node) -> KvResult<()> {
    for group in node.raft.descriptors() {
        node.within(PATIENCE, node.raft.rewrite_log(group.range)).await?;
    }
    node.on_disk(|disk| Ok(disk.verify_blobs()?)).await
}

async fn owner(node: &Node, keyspace: Keyspace, key: &Key) -> KvResult<Owner> {
    let key = key.clone();
    node.on_disk(move |disk| Ok(owner_of(disk, keyspace, &key)?)).await
}

/// Removes the first entries of a span, as far as no replica has them.
async fn clear(node: &Node, keyspace: Keyspace, rest: Span) -> KvResult<Key> {
    let work = node.on_disk(move |disk| {
        // A replica may have come meanwhile. Now none can.
        Ok(disk.rewrite(|_| match owner_of(disk, keyspace, &rest.start)? {
            Owner::Nobody(next) => {
                let end = if next >= Key::max() { rest.end } else { next.min(rest.end) };
                Ok(Patch { keyspace, span: Span::new(rest.start, end), entries: Vec::new() })
            }
            _ => Err(StorageError::Io("the keys have got a replica".into())),
        })?)
    });
    work.await
}
