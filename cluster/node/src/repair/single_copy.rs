//! Damage in rows of which no other node has a copy.
//!
//! Say a single node has a bad block among the rows of a table. Nothing can bring those rows back, so the operator drops
//! the table. Its keys are then cleared by one range deletion, and reads skip the block. A compaction would still read it,
//! so the file has to be replaced like any other damaged one, except that now all that is left of it can be copied.
//!
//! **Such a repair begins only when it can end.** It stops compactions and stores the file's rows a second time, which
//! would be in vain while an unreadable row is still wanted. So a trial first reads what the repair is going to copy.

use super::{owner, requests::unavailable};
use crate::Node;
use base::layout::table_of;
use base::{Key, KvError, KvResult, Span};
use shard::raft::repair::Owner;
use storage::{Keyspace, StorageError};

/// The sweeper deletes the rows of a small table one by one if it can read them, perhaps from a cache. That would leave
/// the bad block in the way of reads for good.
pub(super) fn tell_sweeper(node: &Node) {
    if let Some(engine) = &node.engine {
        let has_lasting_damage = node.disk.is_damaged() && !node.disk.is_replicated();
        engine.catalog().sweeper().set_clears_all(has_lasting_damage);
    }
}

/// How far the damaged files have proved to be replaceable.
#[derive(Default)]
pub(super) struct Trial {
    /// The spans of those files, and what is still to be read of them.
    damaged: Vec<(Keyspace, Span)>,
    unread: Vec<(Keyspace, Span)>,
}

impl Trial {
    /// Fails while a damaged file has unreadable keys that are wanted and exist nowhere else. The next run goes on there.
    pub(super) async fn run(&mut self, node: &Node) -> KvResult<()> {
        if node.disk.is_replicated() {
            return Ok(());
        }
        let damaged = node.on_disk(|disk| Ok(disk.damaged_spans()?)).await?;
        if damaged != self.damaged {
            (self.unread, self.damaged) = (damaged.clone(), damaged);
        }

        while let Some((keyspace, rest)) = self.unread.last_mut() {
            rest.start = pass(node, *keyspace, rest.clone()).await?.min(rest.end.clone());
            self.unread.pop_if(|(_, rest)| rest.is_empty());
        }
        Ok(())
    }
}

/// Returns the key behind the first entries of a span, if a repair could write those anew.
async fn pass(node: &Node, keyspace: Keyspace, rest: Span) -> KvResult<Key> {
    let (start, bytes_max) = (rest.start.clone(), node.patch_bytes);
    let read = node.on_disk(move |disk| Ok(disk.snapshot().patch(keyspace, &rest, bytes_max)));
    match read.await? {
        Err(StorageError::Corrupt(_)) => {}
        read => return Ok(read?.span.end),
    }

    match owner(node, keyspace, &start).await? {
        Owner::Replica(group, span) if group.replicas.iter().any(|own| own.node != node.id) => {
            Ok(span.end)
        }
        Owner::Log(_, span) => Ok(span.end),
        Owner::Nobody(next) => Ok(next),
        Owner::Replica(..) | Owner::Node => Err(lost(node, keyspace, &start)),
    }
}

fn lost(node: &Node, keyspace: Keyspace, key: &Key) -> KvError {
    let storage = table_of(key).filter(|_| keyspace == Keyspace::Data);
    let name = storage.zip(node.engine.as_ref()).and_then(|(storage, engine)| {
        Some(engine.catalog().current().table_by_storage(storage)?.name.clone())
    });
    unavailable(match name {
        Some(name) => {
            format!("the only copy of some keys is damaged, in or behind table \"{name}\"")
        }
        None => "the only copy of some keys is damaged".to_owned(),
    })
}
