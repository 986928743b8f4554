//! Stops the applier of one replica at an entry, so that its state there can be read or patched.
//!
//! A hold is only a slow applier: the tasks keep their order, and the replica goes on logging and voting. It ends by
//! itself, and **safety does not depend on it**, since an action fails unless the applied index is exactly its own.

use super::{PinnedReplica, owner};
use crate::raft::apply::state::{ApplyState, Service};
use crate::raft::events::ApplyTask;
use crate::raft::group::waiter::Reply;
use crate::raft::{Applier, RaftError, RaftLoop, local};
use base::zoo::Bug;
use base::{KvError, KvResult, MonoTime, RangeId};
use std::collections::BTreeMap;
use std::mem::take;
use std::time::Duration;
use storage::Patch;

/// How long an action waits for its entry. No task waits meanwhile.
const ACTION_LIMIT: Duration = Duration::from_secs(5);

/// See the methods of [`crate::raft::RaftHandle`].
pub(crate) enum HoldStep {
    Begin(Duration, Reply<u64>),
    Release,
    PinFrom(u64, Reply<PinnedReplica>),
    At(u64, Action),
}

pub(crate) enum Action {
    Pin(Reply<PinnedReplica>),
    Patch(Patch, Reply<()>),
}

impl Action {
    fn fail(self, range: RangeId) {
        let error = KvError::Unavailable(format!("{range} cannot stop at that entry"));
        match self {
            Action::Pin(reply) => drop(reply.send(Err(error))),
            Action::Patch(_, reply) => drop(reply.send(Err(error))),
        }
    }
}

/// Those of one applier.
#[derive(Default)]
pub(crate) struct Holds {
    by_range: BTreeMap<RangeId, Hold>,
    /// See [`HoldStep::PinFrom`].
    pins: Vec<(RangeId, u64, Reply<PinnedReplica>)>,
}

struct Hold {
    /// The last entry that may be applied.
    index: u64,
    /// The end is set when the applier next knows the time.
    limit: Duration,
    end: Option<MonoTime>,
    action: Option<(u64, Action)>,
    waiting: Vec<ApplyTask>,
}

impl Holds {
    pub(crate) fn is_empty(&self) -> bool {
        self.by_range.is_empty() && self.pins.is_empty()
    }

    pub(crate) fn next_end(&self) -> Option<MonoTime> {
        self.by_range.values().filter_map(|hold| hold.end).min()
    }

    /// Returns what of a task need not wait.
    pub(crate) fn admit(&mut self, mut task: ApplyTask) -> Option<ApplyTask> {
        let range = task.range();
        let Some(hold) = self.by_range.get_mut(&range) else { return Some(task) };
        match &mut task {
            // These may have been put back after later ones began to wait.
            ApplyTask::Entries { entries, .. } => {
                let later =
                    entries.split_off(entries.partition_point(|own| own.entry.index <= hold.index));
                if !later.is_empty() {
                    hold.waiting.push(ApplyTask::Entries { range, entries: later });
                }
                (!entries.is_empty()).then_some(task)
            }
            ApplyTask::Hold { .. } => Some(task),
            _ if hold.waiting.is_empty() => Some(task),
            _ => {
                hold.waiting.push(task);
                None
            }
        }
    }

    fn begin(&mut self, range: RangeId, index: u64, limit: Duration) -> &mut Hold {
        let new = || Hold { index, limit, end: None, action: None, waiting: Vec::new() };
        self.by_range.entry(range).or_insert_with(new)
    }
}

impl RaftLoop {
    pub(crate) fn pass_hold_step(&mut self, range: RangeId, step: HoldStep) {
        // Someone is going to wait for a follower.
        if let Some(slot) = self.groups.get(range) {
            self.core.expedite(&slot.shared);
        }
        self.tasks.push(ApplyTask::Hold { range, step });
    }
}

impl Applier {
    pub(crate) fn take_hold_step(&mut self, range: RangeId, step: HoldStep) {
        let applied = self.states.get(&range).map(|state| state.applied.index);
        let is_taken = self.holds.by_range.get(&range).is_some_and(|hold| hold.action.is_some());
        match (step, applied) {
            (HoldStep::Begin(_, reply), Some(applied)) if Bug::PatchAppliedLate.is_planted() => {
                drop(reply.send(Ok(applied)))
            }
            (HoldStep::Begin(limit, reply), Some(applied)) => {
                if reply.send(Ok(applied)).is_ok() {
                    let hold = self.holds.begin(range, applied, limit);
                    (hold.limit, hold.end) = (limit.max(hold.limit), None);
                }
            }
            (HoldStep::Begin(_, reply), None) => {
                drop(reply.send(Err(KvError::RangeNotFound(range))))
            }
            (HoldStep::Release, _) => {
                if let Some(hold) = self.holds.by_range.get_mut(&range).filter(|_| !is_taken) {
                    hold.end = Some(MonoTime::default());
                }
            }

            (HoldStep::PinFrom(index, reply), _) => self.holds.pins.push((range, index, reply)),
            (HoldStep::At(index, action), Some(applied)) if !is_taken => {
                let hold = self.holds.begin(range, applied, ACTION_LIMIT);
                (hold.action, hold.limit, hold.end) = (Some((index, action)), ACTION_LIMIT, None);
            }
            (HoldStep::At(_, action), _) => action.fail(range),
        }
    }

    /// Carries out the actions that are due, and ends holds. True if tasks may go on.
    ///
    /// All applied entries must be written, and no task may have been put back.
    pub(crate) fn settle_holds(&mut self, now: MonoTime) -> Result<bool, RaftError> {
        if self.holds.is_empty() {
            return Ok(false);
        }
        self.settle_pins();

        let mut released = Vec::new();
        for (range, mut hold) in take(&mut self.holds.by_range) {
            let applied = self.states.get(&range).map(|state| state.applied.index);
            let is_over = now >= *hold.end.get_or_insert(now + hold.limit) || applied.is_none();
            match hold.action.take() {
                Some((index, action)) if applied == Some(index) => self.act(range, action)?,
                Some((index, action))
                    if applied > Some(index) && Bug::PatchAppliedLate.is_planted() =>
                {
                    self.act(range, action)?
                }
                Some((index, action)) if is_over || applied > Some(index) => action.fail(range),
                None if is_over => {}
                action => {
                    if let Some((index, _)) =
                        action.as_ref().filter(|(index, _)| *index > hold.index)
                    {
                        hold.index = *index;
                        released.append(&mut hold.waiting);
                    }
                    self.holds.by_range.insert(range, Hold { action, ..hold });
                    continue;
                }
            }
            released.append(&mut hold.waiting);
        }

        let goes_on = !released.is_empty();
        self.tasks.put_back(released);
        Ok(goes_on)
    }

    fn settle_pins(&mut self) {
        for (range, index, reply) in take(&mut self.holds.pins) {
            match self.states.get(&range) {
                None => drop(reply.send(Err(KvError::RangeNotFound(range)))),
                Some(state) if state.applied.index >= index => {
                    drop(reply.send(Ok(self.pinned(state))))
                }
                Some(_) if reply.is_canceled() => {}
                Some(_) => self.holds.pins.push((range, index, reply)),
            }
        }
    }

    fn act(&mut self, range: RangeId, action: Action) -> Result<(), RaftError> {
        match action {
            Action::Pin(reply) => drop(reply.send(Ok(self.pinned(&self.states[&range])))),
            Action::Patch(patch, reply) => drop(reply.send(self.patch(range, patch)?)),
        }
        Ok(())
    }

    fn pinned(&self, state: &ApplyState) -> PinnedReplica {
        PinnedReplica {
            view: self.engine.snapshot(),
            descriptor: state.known.descriptor.clone(),
            leads: state.shared.lead_term() != 0,
            index: state.applied.index,
            safe_point: state.shared.safe_points.highest(),
        }
    }

    /// The outer error ends the process.
    fn patch(&mut self, range: RangeId, patch: Patch) -> Result<KvResult<()>, RaftError> {
        let Some(state) = self.states.get_mut(&range) else {
            return Ok(Err(KvError::RangeNotFound(range)));
        };

        // A blank machine skips commands, so an earlier part of its pairs would be stale by now.
        let pairs = local::span_of_pairs(range);
        let is_partial = matches!(state.service, Service::Machine(_)) && patch.span != pairs;
        if is_partial || !owner::owns(&state.known.descriptor, patch.keyspace, &patch.span) {
            return Ok(Err(state.stale()));
        }
        match self.engine.apply_patch(&patch) {
            Err(error @ storage::StorageError::SyncFailed(_)) => return Err(error.into()),
            Err(error) => return Ok(Err(error.into())),
            Ok(()) => {}
        }

        if let Service::Machine(machine) = &mut state.service
            && let Some(blank) = machine.blank.take()
        {
            let entries = patch.entries.into_iter();
            machine.restore(
                range,
                entries.map(|(key, value)| (key.0.slice(pairs.start.len()..), value.0)).collect(),
            )?;
            blank.lead.into_iter().for_each(|term| self.on_lead(range, term));
        }
        Ok(Ok(()))
    }
}
