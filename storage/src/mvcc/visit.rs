//! The way through the intents of a span.

use super::alike::IntentRun;
use super::layout::intent_key;
use super::raw_intent::{Head, RawIntent};
use crate::dead_spans::Sweep;
use crate::{Keyspace, Snapshot, StorageResult};
use base::{Key, Span, Timestamp};
use std::ops::ControlFlow;

/// Takes the intents of a span.
pub trait IntentSink {
    /// Takes the key of an intent and the intent, or refuses it and ends the search.
    fn intent(&mut self, key: &[u8], intent: RawIntent<'_>) -> ControlFlow<()>;

    /// Takes the first of some intents that differ in their rows only. Answers how many; 0 if it wants to look at the
    /// next one itself.
    fn run(&mut self, _run: IntentRun) -> usize {
        0
    }
}

/// Takes one intent after the other.
struct Each<'a, F>(&'a mut F);

impl<F: FnMut(&[u8], RawIntent<'_>) -> ControlFlow<()>> IntentSink for Each<'_, F> {
    fn intent(&mut self, key: &[u8], intent: RawIntent<'_>) -> ControlFlow<()> {
        (self.0)(key, intent)
    }
}

/// The way through the intents of a span.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScanMode {
    /// In the order of their keys.
    Forward,
    /// The same where there are many, such as the partly resolved intents of a load: the next one passes them faster.
    ThroughMany,
    /// Against their order.
    Backward,
}

/// Gives the intents in a span to `take`. Answers the key of the one that was refused.
pub fn visit_intents(
    snapshot: &Snapshot,
    span: &Span,
    mode: ScanMode,
    take: &mut impl FnMut(&[u8], RawIntent<'_>) -> ControlFlow<()>,
) -> StorageResult<Option<Key>> {
    feed_intents(snapshot, span, mode, &mut Each(take))
}

/// Gives the intents in a span to a sink. Answers the key of the one that was refused.
pub fn feed_intents(
    snapshot: &Snapshot,
    span: &Span,
    mode: ScanMode,
    sink: &mut impl IntentSink,
) -> StorageResult<Option<Key>> {
    if span.is_empty() {
        return Ok(None);
    }
    let (lower, upper) = (intent_key(&span.start), intent_key(&span.end));
    let reverse = mode == ScanMode::Backward;
    let mut sweep = Sweep::new(snapshot, Keyspace::Locks, (&lower, &upper), Timestamp::MAX, mode);

    let mut is_valid = sweep.start()?;
    let mut head = Head::default();
    while is_valid {
        // After a load there are thousands in a row that need not be looked at one by one.
        if let Some(run) = sweep.iter.intents() {
            let (first, taken) = (run.first_entry(), sink.run(run));
            if taken > 0 {
                sweep.meet();
                sweep.iter.go_to(first + taken - 1);
                sweep.meet_visible(Timestamp::ZERO);
                is_valid = sweep.step()?;
                continue;
            }
        }

        match reverse {
            false => sweep.meet_visible(Timestamp::ZERO),
            true => {
                let entry = sweep.iter.key().to_vec();
                sweep.meet_backward(&entry, None, sweep.iter.steps());
            }
        }

        // The first byte only tells intents from records.
        let key = &sweep.iter.key()[1..];
        if sink.intent(key, head.parse(sweep.iter.value())?).is_break() {
            return Ok(Some(Key::copy_from(key)));
        }
        is_valid = sweep.step()?;
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mvcc::{Intent, RawOp, put_intent};
    use crate::{Durability, Engine, EngineOptions, MemDisk, WriteBatch};
    use base::api::{TxnAnchor, WriteOp};
    use base::{NodeId, TxnId};

    #[test]
    fn intents_are_read_as_they_were_written_both_ways() {
        let engine = Engine::in_memory(MemDisk::default());
        let mut batch = WriteBatch::new();
        let key = |name: &str| Key::copy_from(name.as_bytes());
        let ops = [WriteOp::Put(vec![7; 300].into()), WriteOp::Delete, WriteOp::Check];
        let intents: Vec<(Key, Intent)> = ["a", "b", "c"]
            .into_iter()
            .zip(ops)
            .map(|(name, op)| {
                let anchor =
                    TxnAnchor { txn: TxnId::new(NodeId(3), 1 << 40), anchor: key("anchor") };
                (key(name), Intent::new(anchor, Timestamp(u64::MAX / 3), op))
            })
            .collect();
        intents.iter().for_each(|(key, intent)| put_intent(&mut batch, key, intent));
        engine.write(batch, Durability::Buffered).expect("writes");

        let snapshot = engine.snapshot();
        for mode in [ScanMode::Forward, ScanMode::ThroughMany, ScanMode::Backward] {
            let mut expected: Vec<&(Key, Intent)> = intents.iter().collect();
            if mode == ScanMode::Backward {
                expected.reverse();
            }
            let mut seen = 0;
            let refused = visit_intents(&snapshot, &Span::all(), mode, &mut |key, intent| {
                if seen == 2 {
                    return ControlFlow::Break(());
                }
                let (own_key, own) = expected[seen];
                assert_eq!((key, intent), (&own_key[..], RawIntent::of(own)));
                assert_eq!(intent.to_intent(), *own);
                seen += 1;
                ControlFlow::Continue(())
            });
            assert_eq!(refused.expect("reads").as_ref(), Some(&expected[2].0));
        }
    }

    /// Takes as many intents at once as it is given.
    #[derive(Default)]
    struct Rows {
        rows: Vec<(Vec<u8>, Vec<u8>)>,
        runs: usize,
    }

    impl IntentSink for Rows {
        fn intent(&mut self, key: &[u8], intent: RawIntent<'_>) -> ControlFlow<()> {
            let RawOp::Put(value) = intent.op else { return ControlFlow::Continue(()) };
            self.rows.push((key.to_vec(), value.to_vec()));
            ControlFlow::Continue(())
        }

        fn run(&mut self, run: IntentRun) -> usize {
            let rows = run.rows(0..run.len());
            let rows =
                (0..rows.len()).map(|row| (rows.key(row).to_vec(), rows.value(row).to_vec()));
            self.rows.extend(rows);
            self.runs += 1;
            run.len()
        }
    }

    #[test]
    #[cfg_attr(not(feature = "rocksdb"), ignore = "needs RocksDB")]
    fn intents_of_a_load_are_taken_at_once() {
        let directory = tempfile::tempdir().expect("a directory");
        let engine = Engine::open(directory.path(), &EngineOptions::default()).expect("opens");
        let anchor = |txn| TxnAnchor { txn: TxnId(txn), anchor: Key::copy_from(b"anchor") };
        let row = |n: u32| (n.to_be_bytes().to_vec(), format!("row {n}").into_bytes());

        // The second transaction has also deleted a row, so each of its intents has to be looked at.
        for (txn, rows) in [(1, 0..600), (2, 600..1_200)] {
            let mut batch = WriteBatch::new();
            for (key, value) in rows.clone().map(row) {
                let op = WriteOp::Put(value.into());
                let intent = Intent::new(anchor(txn), Timestamp(9), op);
                put_intent(&mut batch, &Key::copy_from(&key), &intent);
            }
            if txn == 2 {
                let intent = Intent::new(anchor(txn), Timestamp(9), WriteOp::Delete);
                put_intent(&mut batch, &Key::copy_from(&9_999u32.to_be_bytes()), &intent);
            }
            engine.write(batch, Durability::Buffered).expect("writes");
        }

        let mut found = Rows::default();
        let refused = feed_intents(&engine.snapshot(), &Span::all(), ScanMode::Forward, &mut found);
        assert_eq!(refused.expect("reads"), None);
        assert_eq!(found.rows, (0..1_200).map(row).collect::<Vec<_>>());
        assert!(found.runs > 0);

        // A span begins and ends within a run.
        let (start, end) = (row(100).0, row(300).0);
        let span = Span::new(Key::copy_from(&start), Key::copy_from(&end));
        let mut found = Rows::default();
        feed_intents(&engine.snapshot(), &span, ScanMode::Forward, &mut found).expect("reads");
        assert_eq!(found.rows, (100..300).map(row).collect::<Vec<_>>());
    }
}
