//! Threads that compete for latches: writers exclude each other, and each request gets its turn.

use super::*;
use futures::executor::block_on;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

const KEYS: usize = 4;
const THREADS: u64 = 4;
const ROUNDS: u64 = 5_000;

fn key(place: usize) -> Key {
    Key::copy_from(&[b'a' + place as u8])
}

/// Counts the writers inside each key's latch.
#[derive(Default)]
struct Inside([AtomicU64; KEYS]);

impl Inside {
    fn visit(&self, places: &[usize]) {
        for place in places {
            assert_eq!(self.0[*place].fetch_add(1, Ordering::SeqCst), 0, "two writers at once");
        }
        thread::yield_now();
        for place in places {
            self.0[*place].fetch_sub(1, Ordering::SeqCst);
        }
    }
}

fn compete(sequencer: &Arc<Sequencer>, inside: &Inside, thread: u64) {
    for round in 0..ROUNDS {
        let mix = (round * THREADS + thread).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40;
        let (a, b) = (mix as usize % KEYS, (mix >> 4) as usize % KEYS);
        let at = Timestamp(round + 1);
        match mix >> 8 & 3 {
            0 => block_on(sequencer.read(LatchSpans::keys(&[key(a)]), at, None)),
            1 => {
                let span = Span::new(key(a.min(b)), key(a.max(b)).after());
                let places: Vec<usize> = (a.min(b)..=a.max(b)).collect();
                let latch = block_on(sequencer.write(LatchSpans::spans(&[span]), at));
                inside.visit(&places);
                drop(latch);
            }
            2 => {
                // Gives up waiting, if it has to wait at all.
                let span = [Span::new(key(0), Key::max())];
                let waiting = sequencer.write(LatchSpans::spans(&span), at);
                let mut waiting = Box::pin(waiting);
                let mut context = std::task::Context::from_waker(std::task::Waker::noop());
                drop(waiting.as_mut().poll(&mut context));
            }
            _ => {
                let latch = block_on(sequencer.write(LatchSpans::keys(&[key(a)]), at));
                inside.visit(&[a]);
                drop(latch);
            }
        }
    }
}

#[test]
fn writers_exclude_each_other_and_all_come_through() {
    let sequencer = Sequencer::new(Timestamp::ZERO, 1 << 16);
    let inside = Inside::default();
    thread::scope(|scope| {
        for thread in 0..THREADS {
            let (sequencer, inside) = (&sequencer, &inside);
            scope.spawn(move || compete(sequencer, inside, thread));
        }
    });
    assert!(sequencer.state.lock().latches.is_empty());
    // Every read has left its trace.
    let floor = sequencer.floor([&key(0)], None);
    assert!(floor > Timestamp::ZERO && floor <= Timestamp(ROUNDS));
}

#[test]
fn a_read_of_many_keys_is_recorded_once_for_each_index_and_waits_only_for_its_own_keys() {
    let row = |index: u16, id: u32| {
        Key::from([&base::layout::index_prefix(20_000, index)[..], &id.to_be_bytes()].concat())
    };
    let keys: Vec<Key> =
        [1, 3].into_iter().flat_map(|index| (0..500).map(move |id| row(index, 2 * id))).collect();
    let spans: Vec<Span> = keys.iter().cloned().map(Span::point).collect();

    for read in [LatchSpans::keys(&keys), LatchSpans::spans(&spans)] {
        let sequencer = Sequencer::new(Timestamp::ZERO, 1 << 20);
        let floor = |key: &Key| sequencer.floor([key], None);
        assert!(sequencer.try_read(read, Timestamp(10), None));
        assert!(keys.iter().all(|key| floor(key) == Timestamp(10)));
        assert_eq!(floor(&row(2, 4)), Timestamp::ZERO);
        assert!(sequencer.cache_bytes() < 1_000, "{}", sequencer.cache_bytes());

        // A write between the keys neither holds the read up, nor has its floor raised under its latch.
        let write = |key: Key| block_on(sequencer.write(LatchSpans::keys(&[key]), Timestamp(11)));
        let _between = write(row(1, 5));
        assert!(sequencer.try_read(read, Timestamp(20), None));
        assert!(keys.iter().all(|key| floor(key) == Timestamp(20)));
        assert_eq!(floor(&row(1, 5)), Timestamp(10));

        let _own = write(row(3, 6));
        assert!(!sequencer.try_read(read, Timestamp(30), None));
    }
}
