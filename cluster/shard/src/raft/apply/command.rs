//! Applies one log entry. The result depends only on the entry and the state, so that all replicas
//! stay equal.

use crate::command::{Command, Effect, Resolution, Trigger};
use crate::raft::apply::Applier;
use crate::raft::apply::flush::{AfterWrite, Notification};
use crate::raft::apply::state::{ApplyState, Service};
use crate::raft::error::RaftError;
use crate::raft::events::ApplyEvent;
use crate::raft::group::committed::Committed;
use crate::raft::local;
use base::api::forfeits::Forfeits;
use base::zoo::Bug;
use base::{KvError, KvResult, RangeDescriptor, RangeId, Span, Timestamp};
use bytes::Bytes;
use consensus::{Entry, EntryKind};
use std::sync::Arc;
use storage::{Engine, Keyspace, StorageError, StorageResult, WriteBatch};

/// To find a smaller entry in the store costs more than to log its bytes again.
const REFERRED_BYTES_MIN: usize = 16 << 10;

impl Applier {
    /// Adds the effects of one entry to the batch. Skips entries that the state already contains
    /// because it came with a snapshot.
    pub(crate) fn apply_entry(
        &mut self,
        range: RangeId,
        committed: Committed,
    ) -> Result<(), RaftError> {
        let Committed { entry, waiter, command } = committed;
        let state = self.states.get_mut(&range);
        let Some(state) = state.filter(|state| entry.index > state.applied.index) else {
            if let Some(waiter) = waiter {
                let result = Err(KvError::Ambiguous("its outcome came with a snapshot".into()));
                self.notifications.push(Notification::Answer { waiter, result });
            }
            return Ok(());
        };

        // A gap would mean that committed writes are lost.
        if entry.index != state.applied.index + 1 {
            return Err(RaftError::Corrupt(format!(
                "{range}: entry {} follows entry {}",
                entry.index, state.applied.index
            )));
        }

        state.applied.index = entry.index;
        state.applied.term = entry.term;

        let result = self.effects_of(range, &entry, command)?;
        if let Some(waiter) = waiter {
            self.notifications.push(Notification::Answer { waiter, result });
        }
        Ok(())
    }

    /// Adds the effects of an entry to the batch. Returns the answer for the proposer.
    fn effects_of(
        &mut self,
        range: RangeId,
        entry: &Entry,
        decoded: Option<Box<Command>>,
    ) -> Result<KvResult<Bytes>, RaftError> {
        Ok(match &entry.kind {
            EntryKind::Change(_) => {
                // After a crash, a lone voter must know whether a learner may hold a read lease.
                self.must_sync = true;
                self.apply_change(range, entry)?;
                Ok(Bytes::new())
            }
            // The empty entry with which a leader begins its term.
            EntryKind::Normal if entry.data.is_empty() => Ok(Bytes::new()),
            EntryKind::Normal => self.apply_normal(range, entry, decoded)?,
        })
    }

    /// Applies a command. The outer error ends the process; the inner one is the answer for the
    /// proposer.
    fn apply_normal(
        &mut self,
        range: RangeId,
        entry: &Entry,
        decoded: Option<Box<Command>>,
    ) -> Result<KvResult<Bytes>, RaftError> {
        let Some(state) = self.states.get_mut(&range) else { return Ok(Ok(Bytes::new())) };
        if let Service::Machine(machine) = &mut state.service {
            return Ok(Ok(machine.apply(&mut self.batch, range, entry)));
        }

        tracing::trace!(target: "statement", "Applier::apply_normal");
        // Mostly it is decoded already.
        let command = match decoded {
            Some(command) => command,
            None => Box::new(decode(range, entry)?),
        };

        // A refused command has no effect on any replica, because all of them refuse it.
        if let Err(refused) = check(state, entry, &command) {
            return Ok(Err(refused));
        }

        state.applied.max_ts = state.applied.max_ts.max(command.max_ts).max(command.checks.0.seen);
        if let Some(Trigger::Resolve { intents, .. }) = &command.trigger {
            let has_copies = state.known.descriptor.voters().count() > 1;
            resolve(
                &self.engine,
                intents,
                (&state.known.descriptor.spans, has_copies),
                &mut self.batch,
            )?;
        }
        if !command.effects.is_empty() {
            if entry.data.len() >= REFERRED_BYTES_MIN {
                storage::raft_log::note_applied(&mut self.batch, range, entry.index);
            }
            put_effects(&mut self.batch, range, &command.effects)?;
        }

        if let Some(trigger) = &command.trigger
            && !matches!(trigger, Trigger::Resolve { .. })
        {
            self.run_trigger(range, trigger.clone(), entry.term)?;
        }

        self.notifications.push(Notification::Command { range, command });
        Ok(Ok(Bytes::new()))
    }

    /// Carries out the change beyond data that a command contains.
    fn run_trigger(
        &mut self,
        range: RangeId,
        trigger: Trigger,
        term: u64,
    ) -> Result<(), RaftError> {
        let Some(state) = self.states.get_mut(&range) else { return Ok(()) };
        match trigger {
            Trigger::Split { left, right } => {
                // Only the leader of the old range starts an election in the new one.
                let campaign = state.shared.lead_term() == term;
                let floor = (state.applied, state.shared.safe_points.tables());
                let mut forfeits = state.known.forfeits.clone();
                if Bug::SplitDropsForfeits.is_planted() {
                    forfeits.0 = Forfeits::all_but(&[], Timestamp(1));
                }
                self.set_descriptor(range, left);
                self.split_right(right, floor, forfeits, campaign)?;
            }
            Trigger::SafePoint(ts) => {
                state.applied.safe_point = state.applied.safe_point.max(ts);
                // Refuse older snapshots at once: commands in the same batch may remove versions
                // that they need.
                state.shared.safe_points.raise(ts);
                state.shared.safe_points.prune(&mut self.batch, range);
            }
            Trigger::TableSafePoint(table, ts, _) => {
                // After the recovery of a cluster, the oracle begins above this.
                state.applied.max_ts = state.applied.max_ts.max(ts);
                state.shared.safe_points.store_tables((&mut self.batch, range), [(table, ts)]);
            }
            Trigger::TruncateLog { index } => {
                self.after_write.push(AfterWrite::Tell(ApplyEvent::Truncate { range, index }));
            }
            Trigger::Clear { start, end } => {
                let own = state.known.descriptor.spans.clone();
                for span in own.parts_of(&Span::new(start, end)) {
                    // A range that is left nearly empty has to be seen so, or it does not merge.
                    let bytes = |span: &Span| {
                        self.engine.approximate_bytes(Keyspace::Data, &span.start, &span.end)
                    };
                    let left = own
                        .iter()
                        .try_fold(2 * bytes(&span), |left, own| left.checked_sub(bytes(own)));
                    if left.is_some() {
                        self.after_write.push(AfterWrite::Compact(span.clone()));
                    }
                    self.batch.delete_range(Keyspace::Data, &span.start, &span.end);
                }
            }
            Trigger::Collect(span) => {
                self.batch.delete_range(Keyspace::Data, &span.start, &span.end)
            }
            Trigger::Load(versions) => self.apply_load(range, &versions)?,
            Trigger::Forfeit(forfeits, _) => {
                let is_first = !state.known.forfeits.0.are_kept();
                state.known.forfeits.0.raise(&forfeits);
                state.publish_forfeits();
                if !Bug::ForfeitsNotStored.is_planted() || is_first {
                    local::put_replica(&mut self.batch, range, &state.record());
                }
            }
            // The observer keeps them.
            Trigger::Locks { .. } => {}
            // It has come before the effects.
            Trigger::Resolve { .. } => {}
            Trigger::MergePhase { descriptor, .. } => {
                // The merge rests on every replica having this phase, also after a crash.
                self.must_sync = true;
                self.set_descriptor(range, descriptor);
            }
            Trigger::Merge { merged, right, .. } => self.merge(merged, right)?,
        }
        Ok(())
    }

    /// Changes the descriptor of a range. It is written with the batch and published afterwards.
    pub(crate) fn set_descriptor(&mut self, range: RangeId, descriptor: RangeDescriptor) {
        let Some(state) = self.states.get_mut(&range) else { return };
        state.known.descriptor = descriptor.clone();
        local::put_replica(&mut self.batch, range, &state.record());
        self.after_write.push(AfterWrite::Descriptor { range, descriptor: Arc::new(descriptor) });
    }
}

/// Their record is written again with each change. Further ones include the rows between them.
const HOLES_MAX: usize = 256;

/// The versions of intents that cannot be read become holes, so the replica goes on.
fn resolve(
    engine: &Engine,
    intents: &Resolution,
    (spans, has_copies): (&base::SpanSet, bool),
    batch: &mut WriteBatch,
) -> StorageResult<()> {
    let may_skip = || {
        let is_expected = engine.is_replicated() && engine.is_damaged();
        has_copies && (is_expected || !engine.holes(Keyspace::Locks).is_empty())
    };

    match intents.apply(&engine.snapshot(), batch) {
        Err(StorageError::Corrupt(why)) if may_skip() => {
            let mut rows = intents.apply_without_versions(batch);
            if engine.holes(Keyspace::Data).len() + rows.len() > HOLES_MAX {
                rows = spans.intersect(&rows.hull().into());
            }
            engine.add_holes(Keyspace::Data, &rows, &why)
        }
        applied => applied,
    }
}

fn decode(range: RangeId, entry: &Entry) -> Result<Command, RaftError> {
    Command::decode(&entry.data)
        .map_err(|e| RaftError::Corrupt(format!("{range}: entry {}: {e}", entry.index)))
}

/// Refuses a command that was evaluated in another term or with another descriptor. Its conditions
/// may no longer be true.
fn check(state: &ApplyState, entry: &Entry, command: &Command) -> KvResult<()> {
    if command.term != entry.term {
        return Err(KvError::NotLeader { range: state.shared.range, leader: None });
    }

    // A split or a change of members came first, so the keys may belong to another range now.
    if command.epoch != state.known.descriptor.epoch {
        return Err(state.stale());
    }
    match &command.trigger {
        Some(Trigger::Split { left, right }) => Applier::check_split(&state.known, left, right),
        Some(Trigger::MergePhase { descriptor, .. }) => {
            Applier::check_merge_phase(&state.known, descriptor)
        }
        _ => Ok(()),
    }
}

/// Adds the writes of a command to the batch.
fn put_effects(
    batch: &mut WriteBatch,
    range: RangeId,
    effects: &[Effect],
) -> Result<(), RaftError> {
    for effect in effects {
        let keyspace = match Keyspace::try_from(effect.keyspace) {
            Ok(keyspace @ (Keyspace::Data | Keyspace::Locks)) => keyspace,
            // The other keyspaces hold the node's own records, which no replicated command may touch.
            _ => return Err(RaftError::Corrupt(format!("{range}: command writes elsewhere"))),
        };
        match &effect.value {
            Some(value) => batch.put(keyspace, &effect.key, value),
            None => batch.delete(keyspace, &effect.key),
        }
    }
    Ok(())
}
