//! Sorting that can be interrupted.

pub(crate) mod buffer;
pub(crate) mod key;
mod quicksort;

use functions::FunctionEnv;
use std::cmp::Ordering;
use std::collections::VecDeque;
use types::SqlResult;

/// Rows sorted or merged between two looks whether the statement should end.
const STRETCH_ROWS: usize = 16 * 1024;

/// Long keys may take long to compare, so a stretch has about so many bytes of them at most.
const STRETCH_BYTES: usize = 16 << 20;

/// The rows of a stretch, if `rows` have keys of `key_bytes` together.
fn stretch_rows(rows: usize, key_bytes: usize) -> usize {
    let stretches = key_bytes.div_ceil(STRETCH_BYTES).max(1);
    (rows / stretches).clamp(1, STRETCH_ROWS)
}

/// Sorts rows by a key. Those with equal keys come in PostgreSQL's order if there are not too many rows,
/// else as `T` orders them.
pub(crate) fn sort_by_key<T: Ord>(
    mut rows: Vec<T>,
    cmp: &impl Fn(&T, &T) -> Ordering,
    key_bytes: usize,
    session: &dyn FunctionEnv,
) -> SqlResult<Vec<T>> {
    if rows.len() > stretch_rows(rows.len(), key_bytes) {
        return sort(rows, key_bytes, session);
    }
    quicksort::sort(&mut rows, cmp);
    Ok(rows)
}

/// Sorts rows whose keys have `key_bytes` together. Equal ones may change places.
pub(crate) fn sort<T: Ord>(
    mut rows: Vec<T>,
    key_bytes: usize,
    session: &dyn FunctionEnv,
) -> SqlResult<Vec<T>> {
    let step = stretch_rows(rows.len(), key_bytes);
    if rows.len() <= step {
        rows.sort_unstable();
        return Ok(rows);
    }

    // Stretches are sorted one by one.
    let mut stretches = VecDeque::with_capacity(rows.len() / step + 1);
    let mut rest = rows.into_iter();
    while rest.len() > 0 {
        let mut stretch: Vec<T> = rest.by_ref().take(step).collect();
        stretch.sort_unstable();
        stretches.push_back(stretch);
        go_on(session)?;
    }

    // The two that have waited longest are merged, until one is left.
    while let Some(first) = stretches.pop_front() {
        let Some(second) = stretches.pop_front() else { return Ok(first) };
        stretches.push_back(merge(first, second, step, session)?);
    }
    Ok(Vec::new())
}

/// Merges two sorted lists, and asks after every `step` rows whether the statement should end.
fn merge<T: Ord>(
    left: Vec<T>,
    right: Vec<T>,
    step: usize,
    session: &dyn FunctionEnv,
) -> SqlResult<Vec<T>> {
    let mut out = Vec::with_capacity(left.len() + right.len());
    let (mut left, mut right) = (left.into_iter().peekable(), right.into_iter().peekable());
    let mut check_at = step;
    while let (Some(a), Some(b)) = (left.peek(), right.peek()) {
        // Of equal rows the left one comes first, which keeps their old order.
        let next = if a <= b { left.next() } else { right.next() };
        out.extend(next);

        if out.len() == check_at {
            check_at += step;
            go_on(session)?;
        }
    }
    out.extend(left);
    out.extend(right);
    Ok(out)
}

/// Fails once the statement should end.
fn go_on(session: &dyn FunctionEnv) -> SqlResult<()> {
    session.interrupted().map_or(Ok(()), Err)
}

#[cfg(test)]
mod tests {
    use super::*;
    use functions::NoEnv;
    use std::sync::atomic::{AtomicUsize, Ordering as Access};
    use types::SqlError;

    /// A session that is cancelled after it has been asked a few times.
    struct Cancelled(AtomicUsize);

    impl FunctionEnv for Cancelled {
        fn interrupted(&self) -> Option<SqlError> {
            let left = self.0.fetch_sub(1, Access::Relaxed);
            (left == 1).then(|| SqlError::internal("cancelled"))
        }
    }

    fn scrambled(count: u64) -> Vec<u64> {
        (0..count).map(|n| n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40).collect()
    }

    #[test]
    fn stretches_become_one_order() {
        for count in [0, 1, 100, STRETCH_ROWS as u64, 5 * STRETCH_ROWS as u64 + 7] {
            let rows = scrambled(count);
            let mut expected = rows.clone();
            expected.sort_unstable();
            assert_eq!(sort(rows, 0, &NoEnv).expect("an order"), expected, "{count} rows");
        }
    }

    #[test]
    fn a_sort_ends_when_its_statement_does() {
        // While stretches are sorted, and while they are merged.
        for looks in [1, 7] {
            let session = Cancelled(AtomicUsize::new(looks));
            let error = sort(scrambled(5 * STRETCH_ROWS as u64), 0, &session);
            assert!(error.is_err(), "after {looks} looks");
        }
    }

    #[test]
    fn a_sort_of_few_huge_keys_can_end_too() {
        let key_bytes = 100 * STRETCH_BYTES;
        assert!(sort(scrambled(100), key_bytes, &NoEnv).expect("an order").is_sorted());

        let session = Cancelled(AtomicUsize::new(300));
        assert!(sort_by_key(scrambled(100), &u64::cmp, key_bytes, &session).is_err());
    }
}
