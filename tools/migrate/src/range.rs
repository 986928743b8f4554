//! The last state of a range: what one replica has applied, and the rest of its log on top of that.

use crate::error::malformed;
use crate::message::{self, Change, Command, Membership, RangeDescriptor, ReplicaKind, Trigger};
use crate::node::{Entry, Node, Replica, local_key};
use crate::{Keyspace, Pairs, Result};
use std::collections::BTreeMap;
use std::ops::Bound;
use std::rc::Rc;

/// The Raft group of meta.
pub(crate) const META: u64 = 0;
/// First byte of the pairs of meta in [`Keyspace::Local`].
const PAIR: u8 = 0x12;
/// The variant of meta's commands that changes a cluster setting.
const SET_SETTING: u32 = 5;

/// The writes of the entries that were not applied, by keyspace and key. `None` deletes.
type Overlay = BTreeMap<(Keyspace, Vec<u8>), Option<Vec<u8>>>;

pub(crate) struct Range {
    pub(crate) descriptor: RangeDescriptor,
    pub(crate) membership: Membership,
    node: Rc<Node>,
    overlay: Rc<Overlay>,
}

/// A replica that is applying its log.
struct Replay {
    descriptor: RangeDescriptor,
    membership: Membership,
    overlay: Overlay,
    /// The right halves of splits.
    split_off: Vec<RangeDescriptor>,
}

impl Range {
    /// Applies the replica's whole log, as it would on becoming leader. Returns the range, and those
    /// that these entries have split off it.
    pub(crate) fn replay(node: &Rc<Node>, replica: &Replica) -> Result<(Range, Vec<Range>)> {
        let mut replay = Replay {
            descriptor: replica.descriptor.clone(),
            membership: replica.membership.clone(),
            overlay: Overlay::new(),
            split_off: Vec::new(),
        };
        if replica.last != replica.applied {
            for entry in node.entries_after(replica.descriptor.range, replica.applied.index) {
                replay.apply(&entry?)?;
            }
        }

        // Behind a split the log writes to the left half alone, so the halves share the overlay.
        let overlay = Rc::new(replay.overlay);
        let range = |membership, descriptor| Range {
            descriptor,
            membership,
            node: node.clone(),
            overlay: overlay.clone(),
        };
        let halves = replay.split_off.into_iter().map(|right| range(members_of(&right), right));
        Ok((range(replay.membership, replay.descriptor), halves.collect()))
    }

    pub(crate) fn get(&self, keyspace: Keyspace, key: &[u8]) -> Result<Option<Vec<u8>>> {
        match self.overlay.get(&(keyspace, key.to_vec())) {
            Some(written) => Ok(written.clone()),
            None => self.node.store.get(keyspace, key),
        }
    }

    /// The pairs from `lower` on and below `upper`, which must be greater.
    pub(crate) fn scan(&self, keyspace: Keyspace, lower: Vec<u8>, upper: Vec<u8>) -> Pairs<'_> {
        let mut stored = self.node.store.scan(keyspace, &lower, &upper).peekable();
        let bounds = (Bound::Included((keyspace, lower)), Bound::Excluded((keyspace, upper)));
        let mut written = self.overlay.range(bounds).peekable();

        Box::new(std::iter::from_fn(move || {
            loop {
                let mut comes_first = |key: &[u8]| match stored.peek() {
                    Some(Ok((next, _))) => key <= &next[..],
                    Some(Err(_)) => false,
                    None => true,
                };
                let Some(((_, key), value)) = written.next_if(|((_, key), _)| comes_first(key))
                else {
                    return stored.next();
                };
                stored.next_if(|pair| pair.as_ref().is_ok_and(|(next, _)| next == key));
                if let Some(value) = value {
                    return Some(Ok((key.clone(), value.clone())));
                }
            }
        }))
    }
}

impl Replay {
    fn apply(&mut self, entry: &Entry) -> Result<()> {
        if entry.is_change {
            let (change, descriptor): (Change, RangeDescriptor) =
                message::decode(&entry.data, "change of members")?;
            if descriptor.epoch == self.descriptor.epoch + 1
                && let Some(membership) = changed(&self.membership, &change)
            {
                (self.descriptor, self.membership) = (descriptor, membership);
            }
            return Ok(());
        }

        match (&entry.data[..], self.descriptor.range) {
            ([], _) => Ok(()),
            (data, META) => self.apply_to_meta(data),
            (data, _) => self.apply_command(message::decode(data, "command")?, entry.position.term),
        }
    }

    /// Of meta only the cluster settings are migrated.
    fn apply_to_meta(&mut self, data: &[u8]) -> Result<()> {
        if message::decode_start::<u32>(data, "command of meta")?.0 == SET_SETTING {
            let (_, name, value): (u32, String, _) = message::decode(data, "command of meta")?;
            self.overlay.insert((Keyspace::Local, setting_key(&name)), value);
        }
        Ok(())
    }

    fn apply_command(&mut self, command: Command, term: u64) -> Result<()> {
        // A command counts only in the term and under the descriptor in which it was evaluated.
        if command.term != term || command.epoch != self.descriptor.epoch {
            return Ok(());
        }
        if let Some(Trigger::Split { left, right }) = command.trigger {
            if !self.may_split(&left, &right) {
                return Ok(());
            }
            self.descriptor = left;
            self.split_off.push(right);
        }

        for effect in command.effects {
            let mut keyspaces = [Keyspace::Data, Keyspace::Locks].into_iter();
            let keyspace = keyspaces.find(|keyspace| *keyspace as u8 == effect.keyspace);
            let keyspace = keyspace.ok_or_else(|| malformed("command"))?;
            self.overlay.insert((keyspace, effect.key), effect.value);
        }
        Ok(())
    }

    fn may_split(&self, left: &RangeDescriptor, right: &RangeDescriptor) -> bool {
        let old = &self.descriptor;
        left.range == old.range
            && right.range != old.range
            && left.epoch == old.epoch + 1
            && left.replicas == old.replicas
            && left.span.start == old.span.start
            && left.span.end == right.span.start
            && right.span.end == old.span.end
            && left.span.start < left.span.end
            && right.span.start < right.span.end
            && self.membership.outgoing.is_empty()
    }
}

/// The members after a change; `None` if the change does not fit, and so does nothing.
fn changed(members: &Membership, change: &Change) -> Option<Membership> {
    let mut next = members.clone();
    let fits = match (change, members.outgoing.is_empty()) {
        (Change::Leave, false) => {
            next.outgoing.clear();
            true
        }
        (Change::Leave, true) | (_, false) => false,
        (Change::AddLearner(id), true) => !next.voters.contains(id) && next.learners.insert(*id),
        (Change::RemoveLearner(id), true) => next.learners.remove(id),

        // Enters the joint state.
        (Change::Replace { promote, remove }, true) => {
            next.outgoing.clone_from(&members.voters);
            next.voters.extend(promote);
            promote.iter().all(|id| next.learners.remove(id))
                && remove.iter().all(|id| next.voters.remove(id))
                && !next.voters.is_empty()
        }
    };
    fits.then_some(next)
}

/// The members with which a new range begins.
pub(crate) fn members_of(descriptor: &RangeDescriptor) -> Membership {
    let of_kind =
        |kind| descriptor.replicas.iter().filter(|r| r.kind == kind).map(|r| r.replica).collect();
    let (voters, learners) = (of_kind(ReplicaKind::Voter), of_kind(ReplicaKind::Learner));
    Membership { voters, learners, ..Membership::default() }
}

/// Where meta keeps a cluster setting, in [`Keyspace::Local`].
pub(crate) fn setting_key(name: &str) -> Vec<u8> {
    local_key(PAIR, META, format!("s{name}").as_bytes())
}
