//! Rows as a read sees them where there are intents: stored versions, and what visible intents write.

use super::intent_rows::IntentRows;
use base::{KvResult, StoredRows};
use std::cmp::Ordering;
use std::ops::{ControlFlow, Range};
use storage::mvcc::{RowSink, Scan};

/// Fewer neighbouring rows than this are given one by one: what takes many at once prepares itself for them.
const AT_ONCE_MIN: usize = 16;

/// Gives the rows of a scan to a sink until it breaks or the rows end. What intents write comes at its place and
/// replaces the stored rows.
pub(super) fn feed(
    scan: &mut Scan,
    written: &IntentRows,
    reverse: bool,
    sink: &mut impl RowSink,
) -> KvResult<()> {
    // Without intents nothing has to be merged.
    if written.is_empty() {
        let _ = scan.feed(sink)?;
        return Ok(());
    }

    let mut merge = Merge { written, next: 0, reverse, sink };
    if scan.feed(&mut merge)?.is_continue() {
        let _ = merge.write_up_to(written.len());
    }
    Ok(())
}

/// Takes the stored rows and hands on all of them.
struct Merge<'a, S> {
    written: &'a IntentRows,
    /// The first written row that was not handed on.
    next: usize,
    reverse: bool,
    sink: &'a mut S,
}

impl<S: RowSink> Merge<'_, S> {
    /// Hands on the written rows before this one.
    fn write_up_to(&mut self, end: usize) -> ControlFlow<()> {
        while self.next < end {
            let rows = self.written.live(self.next, end);
            if rows.is_empty() {
                // The row is deleted.
                self.next += 1;
                continue;
            }
            let (taken, flow) = give(self.sink, rows);
            self.next += taken;
            flow?;
        }
        ControlFlow::Continue(())
    }

    /// The first written row that the scan does not meet before this key.
    fn place(&self, key: &[u8]) -> usize {
        let is_before = |row: usize| {
            let order = self.written.key(row).map(|written| written.cmp(key));
            order == Some(if self.reverse { Ordering::Greater } else { Ordering::Less })
        };

        // Mostly there is none between two stored rows.
        if is_before(self.next) {
            first_not(self.next..self.written.len(), is_before)
        } else {
            self.next
        }
    }
}

impl<S: RowSink> RowSink for Merge<'_, S> {
    fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
        let place = self.place(key);
        self.write_up_to(place)?;
        if self.written.key(place) != Some(key) {
            return self.sink.row(key, value);
        }

        // The intent replaces the stored row, or deletes it.
        self.next = place + 1;
        match self.written.value(place) {
            Some(value) => self.sink.row(key, value),
            None => ControlFlow::Continue(()),
        }
    }

    fn rows(&mut self, rows: StoredRows<'_>) -> (usize, ControlFlow<()>) {
        // Scans give many rows at once only in the order of their keys.
        let ahead = match self.written.key(self.next) {
            None => rows.len(),
            Some(next) => first_not(0..rows.len(), |row| rows.key(row) < next),
        };
        if ahead == 0 {
            return (1, self.row(rows.key(0), rows.value(0)));
        }
        give(self.sink, rows.split(ahead).0)
    }
}

/// The first row for which this is not true. It is true for all rows before that one.
fn first_not(rows: Range<usize>, is_before: impl Fn(usize) -> bool) -> usize {
    let Range { start: mut low, end: mut high } = rows;
    while low < high {
        let middle = usize::midpoint(low, high);
        if is_before(middle) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

fn give(sink: &mut impl RowSink, rows: StoredRows<'_>) -> (usize, ControlFlow<()>) {
    if rows.len() < AT_ONCE_MIN { sink.each(&rows) } else { sink.rows(rows) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    type Rows = Vec<(Vec<u8>, Vec<u8>)>;

    /// Takes so many rows.
    struct Taken {
        rows: Rows,
        limit: usize,
    }

    impl RowSink for Taken {
        fn row(&mut self, key: &[u8], value: &[u8]) -> ControlFlow<()> {
            self.rows.push((key.to_vec(), value.to_vec()));
            let is_full = self.rows.len() == self.limit;
            if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        }
    }

    /// Gives stored rows to a merge as a scan does, many at once or one by one.
    fn scan(stored: &IntentRows, at_once: usize, merge: &mut Merge<'_, Taken>) -> ControlFlow<()> {
        let mut next = 0;
        while next < stored.len() {
            let rows = stored.live(next, stored.len().min(next + at_once));
            let (taken, flow) = match at_once {
                1 => (1, merge.row(rows.key(0), rows.value(0))),
                _ => merge.rows(rows),
            };
            flow?;
            next += taken;
        }
        merge.write_up_to(merge.written.len())
    }

    fn written(rows: &[(Vec<u8>, Option<Vec<u8>>)]) -> IntentRows {
        let mut written = IntentRows::default();
        rows.iter().for_each(|(key, value)| written.push(key, value.as_deref()));
        written
    }

    /// Stored rows and written ones alternate in stretches of different lengths, and some written rows are
    /// deleted.
    #[test]
    fn written_rows_come_at_their_places_and_replace_stored_ones() {
        for (seed, reverse) in (1..60u32).flat_map(|seed| [(seed, false), (seed, true)]) {
            let is_in = |row: u32, stretch: u32| !(row / stretch + seed).is_multiple_of(3);
            let key = |row: u32| row.to_be_bytes().to_vec();
            let mut stored: Vec<_> = (0..200u32)
                .filter(|row| is_in(*row, seed))
                .map(|row| (key(row), Some(b"stored".to_vec())))
                .collect();
            let mut laid: Vec<_> = (0..200u32)
                .filter(|row| is_in(*row + 7, seed % 23 + 1))
                .map(|row| (key(row), (row % 5 > 0).then(|| b"written".to_vec())))
                .collect();

            let all: BTreeMap<_, _> = stored.iter().chain(&laid).cloned().collect();
            let live = all.into_iter().filter_map(|(key, value)| Some((key, value?)));
            let mut expected: Rows = live.collect();
            if reverse {
                stored.reverse();
                laid.reverse();
                expected.reverse();
            }

            let (stored, laid) = (written(&stored), written(&laid));
            for (limit, at_once) in [(1_000, 1), (1_000, 40), (50, 1), (50, 40)] {
                // Backward scans give one row after the other.
                if reverse && at_once > 1 {
                    continue;
                }
                let mut sink = Taken { rows: Vec::new(), limit };
                let mut merge = Merge { written: &laid, next: 0, reverse, sink: &mut sink };
                let _ = scan(&stored, at_once, &mut merge);
                assert_eq!(sink.rows, expected[..limit.min(expected.len())], "{seed} {reverse}");
            }
        }
    }
}
