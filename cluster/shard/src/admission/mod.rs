//! Admission: bulk commands take turns while short commits arrive (`docs/design/replication.md#flow-control`).
//!
//! A commit waits behind whatever its applier has been given. So beside short commits **each applier has about
//! [`PAGE_KEYS`] keys of bulk work at a time**. Without them bulk work runs at full speed.
//!
//! [`Admission::expects_commits`] is the only signal for that: coordinators ask for it before they send many keys. **Bulk
//! work does not raise the signal itself**, although its last page may be as small as a short commit. Otherwise a loader
//! would give way to its own previous batch for ever.
//!
//! **A request waits for a bounded time**, and before it takes latches. So the wait cannot be part of a deadlock: for
//! the protocol it is a slow network.

mod pace;

pub(crate) use pace::pause;

use crate::call::Call;
use crate::command::{Command, Effect, Resolution, Trigger};
use base::api::{Write, WriteOp};
use base::layout::{FIRST_USER_OID, split_key};
use base::zoo::Bug;
use base::{MonoTime, NodeId, RangeDescriptor};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;
use storage::Keyspace;

/// Beside short commits, the pages of bulk work end after so many keys.
const PAGE_KEYS: usize = 512;

/// From so many keys or bytes on, a command is bulk work.
const BULK_KEYS: usize = 256;
const BULK_BYTES: usize = 128 << 10;

/// For so long after a short commit another one is expected.
const EXPECTED_FOR: Duration = Duration::from_secs(1);

/// A turn is waited for this long, and for as long as its bytes take at this pace. It may be stuck behind a lock.
const TURN_TIME: Duration = Duration::from_millis(20);
const BYTES_PER_MICROSECOND: u64 = 4;

/// About what a page takes on its way through a range in one region.
const PAGE_TIME: Duration = Duration::from_millis(5);

/// Longest wait of one command. Its sender would take a long silence for a failure.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// So many timestamps of bulk work are remembered. It is a prime, because the low bits of timestamps are mostly zero.
const BULK_TIMESTAMPS: usize = 31;

/// That of one node.
#[derive(Default)]
pub(crate) struct Admission {
    /// Until when short commits are expected.
    expected_until: AtomicU64,
    /// The timestamps of recent bulk commands, each in the slot of its remainder.
    bulk_timestamps: [AtomicU64; BULK_TIMESTAMPS],
    pace: pace::CleanupPace,
    /// The usual round trips to the nodes in other regions.
    distances: Mutex<BTreeMap<NodeId, Duration>>,
    /// By applier.
    queues: Mutex<BTreeMap<usize, Arc<Mutex<Queue>>>>,
}

/// The open turns by their numbers.
type Queue = BTreeMap<u64, OpenTurn>;

struct OpenTurn {
    keys: usize,
    /// How long it is waited for.
    patience: Duration,
    /// From then on it counts as stuck, and newcomers pass it.
    overdue: MonoTime,
    /// Dropped when it ends.
    followers: Vec<oneshot::Sender<()>>,
}

/// Dropping it lets the next commands begin.
#[must_use]
pub(crate) struct Turn {
    queue: Arc<Mutex<Queue>>,
    number: u64,
}

impl Drop for Turn {
    fn drop(&mut self) {
        let _ended = self.queue.lock().remove(&self.number);
    }
}

impl Admission {
    /// Followers take note too: their leaders' bulk work passes all appliers.
    pub(crate) fn note_applied(&self, command: &Command, now: impl FnOnce() -> MonoTime) {
        let ts = command.max_ts.0;
        let slot = &self.bulk_timestamps[(ts % BULK_TIMESTAMPS as u64) as usize];
        if is_bulk(command) {
            slot.store(ts, Relaxed);
        } else if commits_user_rows(command)
            && (slot.load(Relaxed) != ts || Bug::BulkGivesWayToItself.is_planted())
        {
            self.expected_until.store((now() + EXPECTED_FOR).0, Relaxed);
        }
    }

    pub(crate) fn expects_commits(&self, now: MonoTime) -> bool {
        now.0 < self.expected_until.load(Relaxed)
    }

    /// How many keys a range may have under way. Those that are crossing to another region delay no applier.
    fn room(&self, range: &RangeDescriptor) -> usize {
        let known = self.distances.lock();
        if known.is_empty() {
            return PAGE_KEYS;
        }
        let distance = |node| known.get(&node).copied().unwrap_or_default();
        let mut distances: Vec<Duration> = range.voters().map(distance).collect();
        distances.sort_unstable();
        let quorum = distances.get(distances.len() / 2).copied().unwrap_or_default();
        PAGE_KEYS * (1 + quorum.div_duration_f64(PAGE_TIME) as usize)
    }

    /// A new turn. If earlier ones leave no room for it: the end of the last of those, and how long to wait for that.
    fn enqueue(
        &self,
        now: MonoTime,
        (applier, room): (usize, usize),
        keys: usize,
        bytes: usize,
    ) -> (Turn, Option<(oneshot::Receiver<()>, Duration)>) {
        let queue = self.queues.lock().entry(applier).or_default().clone();
        let (mut open, keys) = (queue.lock(), weight(keys, bytes));

        let mut together = keys;
        let running = open.values_mut().rev().filter(|turn| now < turn.overdue);
        let mut earlier = running.skip_while(|turn| {
            together += turn.keys;
            together <= room
        });
        let wait = earlier.next().map(|last| {
            let (end, ended) = oneshot::channel();
            last.followers.push(end);
            let patience = last.patience + earlier.map(|turn| turn.patience).sum::<Duration>();
            (ended, patience.min(WAIT_MAX))
        });

        let number = open.last_key_value().map_or(0, |(last, _)| last + 1);
        let patience = TURN_TIME + Duration::from_micros(bytes as u64 / BYTES_PER_MICROSECOND);
        let overdue = now + wait.as_ref().map_or(Duration::ZERO, |(_, wait)| *wait) + patience;
        open.insert(number, OpenTurn { keys, patience, overdue, followers: Vec::new() });
        drop(open);
        (Turn { queue, number }, wait)
    }
}

impl crate::Store {
    /// The usual round trips to the nodes in other regions.
    pub fn set_distances(&self, distances: BTreeMap<NodeId, Duration>) {
        *self.ranges.env.admission.distances.lock() = distances;
    }
}

/// The size of a command in keys.
fn weight(keys: usize, bytes: usize) -> usize {
    keys.max(bytes * BULK_KEYS / BULK_BYTES)
}

fn is_bulk(command: &Command) -> bool {
    command.effects.len() >= BULK_KEYS
        || command.effects.iter().map(Effect::bytes).sum::<usize>() >= BULK_BYTES
        || matches!(
            command.trigger,
            Some(Trigger::Resolve { intents: Resolution::Span { .. }, .. })
        )
}

fn commits_user_rows(command: &Command) -> bool {
    let is_users = |key: &[u8]| split_key(key).is_some_and(|(table, ..)| table >= FIRST_USER_OID);
    let is_version = |effect: &Effect| {
        effect.keyspace == Keyspace::Data as u8 && effect.value.is_some() && is_users(&effect.key)
    };
    let resolved = match &command.trigger {
        Some(Trigger::Resolve { intents: Resolution::Keys(keys), .. }) => &keys[..],
        _ => &[],
    };
    command.effects.iter().any(is_version) || resolved.iter().any(|(key, _)| is_users(key))
}

/// Waits until a command of this size may be evaluated. Small ones never wait.
pub(crate) async fn admit(call: &Call, keys: usize, bytes: usize) -> Option<Turn> {
    let admission = &call.replica.env.admission;
    if keys < BULK_KEYS && bytes < BULK_BYTES || !admission.expects_commits(call.now()) {
        return None;
    }

    let replication = &call.replica.replication;
    let room = admission.room(&replication.descriptor());
    let (turn, wait) = admission.enqueue(call.now(), (replication.applier(), room), keys, bytes);
    if let Some((ended, patience)) = wait {
        Box::pin(call.within(patience, ended)).await;
    }
    Some(turn)
}

/// [`admit`] for a command with these writes.
pub(crate) async fn admit_writes(call: &Call, writes: &[Write]) -> Option<Turn> {
    admit(call, writes.len(), bytes_of(writes)).await
}

/// The keys of the next page of bulk work, which has `usual` ones if it delays nobody.
pub(crate) fn page_keys(call: &Call, usual: usize) -> usize {
    match call.replica.env.admission.expects_commits(call.now()) {
        true => usual.min(PAGE_KEYS),
        false => usual,
    }
}

/// The size of these writes in a command.
pub(crate) fn bytes_of(writes: &[Write]) -> usize {
    let value = |write: &Write| if let WriteOp::Put(value) = &write.op { value.len() } else { 0 };
    writes.iter().map(|write| write.key.len() + value(write)).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::effects::Effects;
    use base::layout::index_prefix;
    use base::{Key, Timestamp};

    fn at(millis: u64) -> MonoTime {
        MonoTime(0) + Duration::from_millis(millis)
    }

    fn commit(table: u32, rows: u32, ts: u64) -> Command {
        let mut effects = Effects::default();
        for row in 0..rows {
            let key = Key::from([&index_prefix(table, 1)[..], &row.to_be_bytes()].concat());
            effects.put_version(&key, Timestamp(ts), Some(b"v"), None);
        }
        Command { effects: effects.into_list(), max_ts: Timestamp(ts), ..Command::default() }
    }

    #[test]
    fn only_short_commits_of_users_slow_bulk_work_down() {
        // A page of bulk work, a change of the catalog, the last page of that bulk work, and a short commit.
        let (admission, table) = (Admission::default(), FIRST_USER_OID);
        let commits = [(table, 1_000, 1), (table - 1, 1, 2), (table, 1, 1), (table, 1, 3)];
        let signals = commits.map(|(table, rows, ts)| {
            admission.note_applied(&commit(table, rows, ts), || at(0));
            admission.expects_commits(at(1))
        });
        assert_eq!(signals, [false, false, false, true]);
        assert_eq!([999, 1_000].map(|now| admission.expects_commits(at(now))), [true, false]);
    }

    #[test]
    fn a_turn_follows_the_one_before_it_on_its_applier() {
        let admission = Admission::default();
        let (first, wait) = admission.enqueue(at(0), (0, PAGE_KEYS), 1_000, 4_000);
        assert!(wait.is_none() && admission.enqueue(at(0), (1, PAGE_KEYS), 1_000, 0).1.is_none());

        let (second, wait) = admission.enqueue(at(0), (0, PAGE_KEYS), 1_000, 0);
        let (mut ended, patience) = wait.expect("no room");
        assert_eq!((patience.as_millis(), ended.try_recv()), (21, Ok(None)));
        drop(first);
        assert!(ended.try_recv().is_err());

        drop(second);
        assert!(admission.enqueue(at(0), (0, PAGE_KEYS), 1_000, 0).1.is_none());
    }

    #[test]
    fn a_stuck_turn_is_waited_for_only_once() {
        let admission = Admission::default();
        let _stuck = admission.enqueue(at(0), (0, PAGE_KEYS), PAGE_KEYS, 0);
        let waits = |now| admission.enqueue(at(now), (0, PAGE_KEYS), PAGE_KEYS, 0).1.is_some();
        assert_eq!([19, 20].map(waits), [true, false]);
    }

    #[test]
    fn smaller_commands_share_a_page() {
        let admission = Admission::default();
        let turns = [(); 4].map(|()| admission.enqueue(at(0), (0, PAGE_KEYS), 150, 0));
        assert_eq!(turns.each_ref().map(|(_, wait)| wait.is_some()), [false, false, false, true]);
    }

    #[test]
    fn a_distant_majority_has_more_pages_under_way() {
        let admission = Admission::default();
        *admission.distances.lock() =
            [(NodeId(4), Duration::from_millis(150)), (NodeId(5), Duration::from_millis(80))]
                .into();
        let room = |voters: [u64; 3]| {
            admission.room(&RangeDescriptor::first(&voters.map(NodeId))) / PAGE_KEYS
        };
        assert_eq!([[1, 2, 3], [1, 2, 4], [1, 4, 5]].map(room), [1, 1, 17]);
    }

    #[test]
    fn waits_are_bounded() {
        let admission = Admission::default();
        let turns: Vec<_> =
            (0..100).map(|_| admission.enqueue(at(0), (0, PAGE_KEYS), 0, 1 << 20)).collect();
        let waits = turns.iter().filter_map(|(_, wait)| Some(wait.as_ref()?.1));
        assert_eq!(waits.max(), Some(WAIT_MAX));
    }
}
