//! The parts of one outgoing snapshot.
//!
//! Only a few parts are sent without an acknowledgement, so that a slow network or disk of the
//! receiver sets the speed. Parts are kept until they are acknowledged, and sent again if no answer
//! comes. A receiver that has restarted reports fewer parts than before: the stream then reads them again.

use crate::raft::snapshot::pinned::SnapshotTail;
use crate::raft::snapshot::reader::Reader;
use base::MonoTime;
use base::codec::{Blob, to_message};
use std::collections::{BTreeMap, VecDeque};
use storage::StorageResult;
use storage::chunks::Position;

/// Most parts without an acknowledgement.
const WINDOW: usize = 8;

/// The stream can go back by so many parts. A receiver's checkpoints are closer together.
const POSITIONS_MAX: usize = 512;

/// A silent receiver is waited for in proportion to the work that would be lost: so many ticks for each part, up to a limit.
const SUSPENSION_TICKS_PER_PART: u64 = 2;
pub(super) const SUSPENSION_TICKS_MAX: u64 = 3_000;

/// Reads the same parts again, from a position on.
pub(crate) type Reopener = Box<dyn Fn(&Position) -> Reader + Send>;

/// The progress of sending one snapshot.
pub(crate) struct Stream {
    /// Identifies the stream for the receiver; 0 until the first part is sent.
    pub(crate) id: u64,
    pub(crate) tail: SnapshotTail,
    /// The next part may leave at this time.
    pub(crate) due: MonoTime,
    /// Ticks in which it has rightly waited, for the reader or the receiver.
    pub(crate) waiting_ticks: u64,
    /// Those for the receiver since the last progress.
    pub(crate) suspended_ticks: u64,
    /// It holds the pinned state until all parts have arrived. Meta's snapshot has none.
    pub(crate) reopener: Option<Reopener>,
    /// Where the latest parts begin.
    positions: BTreeMap<u64, Position>,
    /// What the latest answer has said.
    reported: u64,
    /// `None` once the last part is read.
    reader: Option<Reader>,
    /// The parts from `acknowledged` on, in case they must be sent again.
    window: VecDeque<Part>,
    acknowledged: u64,
    /// The next part to send, for the first time or again.
    next: u64,
    /// The tick at which parts were last sent again.
    went_back: u64,
}

/// One part of a snapshot.
#[derive(Clone)]
pub(crate) struct Part {
    pub(crate) sequence: u64,
    pub(crate) data: Blob,
    /// Set on the last one.
    pub(crate) tail: Option<Blob>,
}

impl Stream {
    pub(crate) fn new(reader: Reader, tail: SnapshotTail) -> Stream {
        Stream {
            id: 0,
            tail,
            due: MonoTime(0),
            waiting_ticks: 0,
            suspended_ticks: 0,
            reopener: None,
            positions: BTreeMap::new(),
            reported: 0,
            reader: Some(reader),
            window: VecDeque::new(),
            acknowledged: 0,
            next: 0,
            went_back: 0,
        }
    }

    /// The next part, if one may be sent now. The last one has no data, but the tail.
    pub(crate) fn next_part(&mut self) -> StorageResult<Option<Part>> {
        if !self.may_send() {
            return Ok(None);
        }
        let known = (self.next - self.acknowledged) as usize;

        // All parts in the window were sent, so a new one is taken.
        if known == self.window.len()
            && let Some(reader) = &mut self.reader
        {
            let data = reader.take()?;
            let tail = data.is_none().then(|| Blob::from(to_message(&self.tail)));
            if tail.is_some() {
                self.reader = None;
            }
            let data: Blob = data.unwrap_or_default().into();
            self.positions.extend(Position::of(&data).map(|position| (self.next, position)));
            if self.positions.len() > POSITIONS_MAX {
                self.positions.pop_first();
            }
            self.window.push_back(Part { sequence: self.next, data, tail });
        }

        self.next += 1;
        Ok(self.window.get(known).cloned())
    }

    /// True if a part may be sent when its time has come.
    pub(crate) fn may_send(&self) -> bool {
        let known = (self.next - self.acknowledged) as usize;
        let is_ready = || self.reader.as_ref().is_some_and(Reader::is_ready);
        // The first part asks the receiver for a place.
        let window = if self.acknowledged == 0 { 1 } else { WINDOW };
        known < self.window.len() || (known < window && is_ready())
    }

    /// True if the receiver has all parts so far, and the next one is not read yet.
    pub(crate) fn waits_for_reader(&self) -> bool {
        self.window.is_empty() && self.reader.is_some()
    }

    /// Records that the first `parts` parts have arrived. Returns true if that is new.
    pub(crate) fn acknowledge(&mut self, parts: u64) -> bool {
        // After the stream has gone back, the receiver may have more than was sent again.
        self.reported = parts;
        let parts = parts.min(self.acknowledged + self.window.len() as u64);
        if parts <= self.acknowledged {
            return false;
        }

        self.window.drain(..(parts - self.acknowledged) as usize);
        (self.acknowledged, self.suspended_ticks) = (parts, 0);

        // After a repetition the answer may be ahead of the next part to send.
        self.next = self.next.max(parts);
        true
    }

    /// Sends all parts again that are not acknowledged, at most once in a tick.
    pub(crate) fn go_back(&mut self, tick: u64) {
        if std::mem::replace(&mut self.went_back, tick) == tick {
            return;
        }

        // If the answer was only late, some parts travel twice.
        if (1..self.acknowledged).contains(&self.reported)
            && let (Some(reopen), Some(position)) =
                (&self.reopener, self.positions.get(&self.reported))
        {
            (self.reader, self.acknowledged) = (Some(reopen(position)), self.reported);
            self.window.clear();
        }
        self.next = self.acknowledged;
    }

    /// Counts ticks without an answer. False if the stream is not worth waiting any longer.
    pub(crate) fn suspend(&mut self, ticks: u64) -> bool {
        let limit = (self.acknowledged * SUSPENSION_TICKS_PER_PART).min(SUSPENSION_TICKS_MAX);
        let waits = self.suspended_ticks + ticks <= limit;
        if waits {
            self.suspended_ticks += ticks;
            self.waiting_ticks += ticks;
        }
        waits
    }

    /// That of a stream that is done.
    pub(crate) fn last_part(&self) -> Part {
        let tail = Some(to_message(&self.tail).into());
        Part { sequence: self.acknowledged - 1, data: Blob::default(), tail }
    }

    /// Number of acknowledged parts.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.acknowledged
    }

    /// True if all parts have arrived.
    pub(crate) fn is_done(&self) -> bool {
        self.reader.is_none() && self.window.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::local::{AppliedState, KnownState};
    use crate::raft::{Job, RaftNotify};
    use base::{NodeId, RangeDescriptor};
    use consensus::Membership;
    use std::sync::Arc;

    fn stream(parts: u8) -> Stream {
        let descriptor = RangeDescriptor::first(&[NodeId(1)]);
        let known = KnownState::new(descriptor, Membership::of_voters([1]));
        let applied = AppliedState::default();
        let tail = SnapshotTail {
            known,
            applied,
            message: Blob::from(Vec::new()),
            table_safe_points: Default::default(),
        };

        let idle = Arc::new(|| {});
        let background = Arc::new(|job: Job| job());
        let notify = RaftNotify { raft: idle.clone(), apply: idle.clone(), sync: idle, background };
        Stream::new(Reader::begin(Box::new((0..parts).map(|n| Ok(vec![n]))), &notify), tail)
    }

    fn send_all(stream: &mut Stream) -> Vec<u64> {
        std::iter::from_fn(|| stream.next_part().unwrap()).map(|part| part.sequence).collect()
    }

    #[test]
    fn a_window_travels_at_a_time_and_again_when_it_is_lost() {
        let mut stream = stream(10);
        assert_eq!(send_all(&mut stream), [0], "the receiver has to have a place first");
        assert!(stream.acknowledge(1));
        assert_eq!(send_all(&mut stream), (1..9).collect::<Vec<_>>());
        assert!(!stream.may_send());

        assert!(stream.acknowledge(3));
        assert!(!stream.acknowledge(3) && !stream.acknowledge(2));
        assert_eq!(send_all(&mut stream), [9, 10]);
        stream.go_back(1);
        assert!(stream.may_send());
        assert_eq!(send_all(&mut stream), (3..11).collect::<Vec<_>>());
        assert!(!stream.is_done());
        assert!(stream.acknowledge(11));
        assert!(stream.is_done() && !stream.may_send());
    }
}
