//! Reads the whole store slowly, so that damage is found while the other copies are still good.

use crate::{Node, Reporter};
use base::codec::{from_message, to_message};
use bincode::{Decode, Encode};
use futures::channel::oneshot;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use storage::{Durability, Engine, Keyspace, StorageError, StorageResult, WriteBatch};

/// The key of the [`Position`] in [`Keyspace::Local`].
const POSITION: &[u8] = b"\x00scrub";

const STEP_BYTES: usize = 1 << 20;
const STEPS_BETWEEN_SAVES: u64 = 256;

/// A node that has just started has better use for its disk.
const START_DELAY: Duration = Duration::from_secs(600);
const IDLE: Duration = Duration::from_secs(1);

/// How fast a node verifies its files.
#[derive(Clone, Copy, Debug)]
pub struct ScrubPace {
    /// From the end of one pass to the start of the next.
    pub pause: Duration,
    pub bytes_per_second: u64,
}

impl ScrubPace {
    pub(crate) fn start_delay(&self) -> Duration {
        self.pause.min(START_DELAY)
    }
}

/// How far the scrub has come. It is stored, or a node that restarts often would never reach its last keys.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Position {
    /// The wall time at which the last pass has ended.
    ended_millis: u64,
    keyspace: usize,
    key: Vec<u8>,
}

impl Position {
    /// One that cannot be read begins a pass.
    fn load(disk: &Engine) -> Position {
        let bytes = disk.get(Keyspace::Local, POSITION).ok().flatten();
        let stored = bytes.and_then(|bytes| from_message::<Position>(&bytes).ok());
        stored.filter(|own| own.keyspace < Keyspace::ALL.len()).unwrap_or_default()
    }

    /// Verifies the next entries.
    fn advance(mut self, node: &Node, saves: bool) -> StorageResult<Position> {
        match node.disk.verify(Keyspace::ALL[self.keyspace], &self.key, STEP_BYTES) {
            Ok(Some(key)) => self.key = key,
            // It goes on here after the repair.
            Err(StorageError::Corrupt(_)) if node.disk.is_replicated() => {}
            // The store has reported the damage, and no iterator gets past it.
            Ok(None) | Err(StorageError::Corrupt(_)) => {
                (self.keyspace, self.key) = (self.keyspace + 1, Vec::new())
            }
            Err(error) => return Err(error),
        }

        let has_ended = self.keyspace == Keyspace::ALL.len();
        if has_ended {
            self = Position { ended_millis: node.clock.wall_millis(), ..Position::default() };
        }
        if saves || has_ended {
            let mut batch = WriteBatch::new();
            batch.put(Keyspace::Local, POSITION, &to_message(&self));
            node.disk.write_if_room(&batch, Durability::Buffered)?;
        }
        Ok(self)
    }
}

pub(crate) async fn run(node: Arc<Node>, pace: ScrubPace, reporter: Reporter) {
    let (clock, mut position, mut steps) = (&node.clock, Position::load(&node.disk), 0_u64);
    let begin = clock.now() + pace.start_delay();
    let step_time = Duration::from_secs_f64(STEP_BYTES as f64 / pace.bytes_per_second as f64);
    loop {
        node.scrubbed_millis.store(position.ended_millis, Relaxed);
        let age = Duration::from_millis(clock.wall_millis().abs_diff(position.ended_millis));
        let is_in_repair = node.disk.is_replicated() && node.disk.is_damaged();
        if clock.now() < begin || age < pace.pause || node.disk.is_behind() || is_in_repair {
            clock.sleep(IDLE).await;
            reporter.succeed();
            continue;
        }

        steps += 1;
        let (own, from, saves) =
            (node.clone(), position.clone(), steps.is_multiple_of(STEPS_BETWEEN_SAVES));
        let ((sender, answer), begun) = (oneshot::channel(), clock.now());
        clock.compute(Box::new(move || drop(sender.send(from.advance(&own, saves)))));
        if let Ok(outcome) = answer.await {
            reporter.report(outcome.map(|next| position = next));
        }

        // A busy disk or processor makes the step slow, and gets more rest.
        clock.sleep(step_time.max(4 * clock.now().since(begun))).await;
    }
}
