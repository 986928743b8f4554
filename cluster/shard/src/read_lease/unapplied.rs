//! The keys of an entry that a lease holder has received and not applied. Its commit may be acknowledged already.

use crate::command::{Command, Resolution, Trigger};
use crate::sequencer::latches::LatchSpans;
use base::zoo::Bug;
use base::{Key, Span, Timestamp};
use consensus::{Entry, EntryKind};
use storage::{Keyspace, mvcc};

#[derive(Default)]
pub(super) struct UnappliedEntry {
    pub(super) index: u64,
    /// What was closed when it arrived. It changes no snapshot up to there.
    pub(super) closed: Timestamp,
    pub(super) has_intents: bool,
    /// It may give keys to another range, or remove this replica.
    pub(super) changes_range: bool,
    /// Sorted.
    keys: Vec<Key>,
    span: Option<Span>,
}

impl UnappliedEntry {
    pub(super) fn of(entry: &Entry) -> UnappliedEntry {
        let mut own = UnappliedEntry { index: entry.index, ..UnappliedEntry::default() };
        let decode = || base::codec::from_shared_message::<Command>(&entry.data).ok();
        match (entry.kind == EntryKind::Normal).then(decode).flatten() {
            Some(command) => own.add(command),
            None => own.changes_range = true,
        }
        own.has_intents |= own.changes_range;
        own
    }

    fn add(&mut self, command: Command) {
        for effect in &command.effects {
            if effect.keyspace == Keyspace::Data as u8 {
                // Only garbage collection removes versions.
                self.keys.extend(effect.value.as_ref().map(|_| mvcc::row_of(&effect.key.0)));
            } else if let Some(key) = mvcc::row_of_intent(&effect.key.0) {
                self.has_intents = true;
                self.keys.push(key);
            }
        }
        self.keys.sort_unstable();

        let Some(trigger) = command.trigger else { return };
        match trigger {
            _ if Bug::HolderIgnoresTriggers.is_planted() => {}
            Trigger::Split { .. } | Trigger::MergePhase { .. } | Trigger::Merge { .. } => {
                self.changes_range = true
            }
            Trigger::Clear { start, end } => self.span = Some(Span::new(start, end)),
            Trigger::Load(versions) => self.span = Some(versions.rows.span.clone()),
            Trigger::Resolve { intents: Resolution::Span { span, .. }, .. } => {
                self.span = Some(span)
            }
            Trigger::Resolve { intents: Resolution::Keys(_), .. }
            | Trigger::SafePoint(_)
            | Trigger::TableSafePoint(..)
            | Trigger::Collect(..)
            | Trigger::TruncateLog { .. }
            | Trigger::Forfeit(..)
            | Trigger::Locks { .. } => {}
        }
    }

    pub(super) fn overlaps(&self, read: LatchSpans<'_>) -> bool {
        let has_key = |key: &Key| {
            self.keys.binary_search(key).is_ok()
                || self.span.as_ref().is_some_and(|own| own.contains(key))
        };
        let has_span = |span: &Span| {
            !self.keys_in(span).is_empty()
                || self.span.as_ref().is_some_and(|own| own.overlaps(span))
        };
        read.keys.iter().any(has_key) || read.spans.iter().any(has_span)
    }

    pub(super) fn keys_in(&self, span: &Span) -> &[Key] {
        let rest = &self.keys[self.keys.partition_point(|key| *key < span.start)..];
        &rest[..rest.partition_point(|key| *key < span.end)]
    }
}
