//! Resolution without values: a command names intents, and each replica turns its own copies into versions.
//!
//! **All earlier entries of the log must be in the store first.** Then every replica finds what the leader has found
//! under its latches.

use base::{Key, Span, SpanSet, Timestamp};
use bincode::{Decode, Encode};
use std::ops::ControlFlow;
use storage::mvcc::{self, Entry, RawOp, ScanMode};
use storage::{Keyspace, Snapshot, StorageError, StorageResult, WriteBatch};

/// The intents that a command resolves, ahead of its effects.
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub enum Resolution {
    /// The intent under each key becomes a version at this timestamp. The effects remove or replace it.
    Keys(Vec<(Key, Timestamp)>),
    /// All intents of the span go. Those at or below the commit become versions.
    Span { span: Span, commit: Option<Timestamp> },
}

/// How much a command reads when it is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub enum ApplyReads {
    Nothing,
    Little,
    Much,
}

impl ApplyReads {
    /// An upper bound for a log entry, without decoding it. A command ends with its trigger, which is a zero if there is
    /// none, and a resolution ends with this value.
    pub(crate) fn of_entry(data: &[u8]) -> ApplyReads {
        match data.last() {
            Some(1) => ApplyReads::Little,
            Some(2) => ApplyReads::Much,
            _ => ApplyReads::Nothing,
        }
    }
}

impl Resolution {
    /// Adds its writes to a batch.
    pub fn apply(&self, snapshot: &Snapshot, batch: &mut WriteBatch) -> StorageResult<()> {
        match self {
            Resolution::Keys(commits) => commit_keys(snapshot, commits, batch),
            Resolution::Span { span, commit } => {
                if let Some(ts) = commit {
                    commit_span(snapshot, span, *ts, batch)?;
                }
                mvcc::remove_intents(batch, span);
                Ok(())
            }
        }
    }

    /// For a replica that cannot read the intents. Returns the keys whose versions it lacks then.
    pub(crate) fn apply_without_versions(&self, batch: &mut WriteBatch) -> SpanSet {
        match self {
            Resolution::Keys(commits) => {
                commits.iter().map(|(key, _)| Span::point(key.clone())).collect()
            }
            Resolution::Span { span, .. } => {
                mvcc::remove_intents(batch, span);
                span.clone().into()
            }
        }
    }
}

fn commit_keys(
    snapshot: &Snapshot,
    commits: &[(Key, Timestamp)],
    batch: &mut WriteBatch,
) -> StorageResult<()> {
    let keys: Vec<&Key> = commits.iter().map(|(key, _)| key).collect();
    let (mut entry, mut done) = (Entry::default(), 0);
    mvcc::visit_intents_of(snapshot, &keys, &mut |key, intent| {
        let Some(RawOp::Put(value)) = intent.map(|intent| intent.op) else {
            return ControlFlow::Break(());
        };
        entry.set_version(key, commits[done].1, Some(value), None);
        batch.put(Keyspace::Data, &entry.key, &entry.value);
        done += 1;
        ControlFlow::Continue(())
    })?;

    match keys.get(done) {
        Some(key) => {
            Err(StorageError::Corrupt(format!("the committed intent of {key} is missing")))
        }
        None => Ok(()),
    }
}

fn commit_span(
    snapshot: &Snapshot,
    span: &Span,
    ts: Timestamp,
    batch: &mut WriteBatch,
) -> StorageResult<()> {
    let mut entry = Entry::default();
    mvcc::visit_intents(snapshot, span, ScanMode::Forward, &mut |key, intent| {
        if intent.ts <= ts && intent.op != RawOp::Check {
            let value = if let RawOp::Put(value) = intent.op { Some(value) } else { None };
            entry.set_version(key, ts, value, None);
            batch.put(Keyspace::Data, &entry.key, &entry.value);
        }
        ControlFlow::Continue(())
    })
    .map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Command, Trigger};

    #[test]
    fn an_entry_tells_how_much_it_reads() {
        assert_eq!(ApplyReads::of_entry(&Command::default().encode()), ApplyReads::Nothing);
        for reads in [ApplyReads::Little, ApplyReads::Much] {
            let intents = Resolution::Span { span: Span::all(), commit: None };
            let trigger = Some(Trigger::Resolve { intents, reads });
            let command = Command { trigger, ..Command::default() };
            assert_eq!(ApplyReads::of_entry(&command.encode()), reads);
        }
    }
}
