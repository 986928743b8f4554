//! The order in which a sort leaves rows that it does not tell apart.
//!
//! SQL leaves that open, but statements are seen to give the same rows in the same order again, and
//! their authors come to expect it. So small inputs are sorted as PostgreSQL sorts them: with the quicksort
//! of Bentley and McIlroy ("Engineering a sort function", 1993), which parts rows into smaller, equal and
//! larger ones, after a look whether they are in order already.

use std::cmp::Ordering;

/// Fewer rows are sorted by insertion.
const INSERTION_ROWS: usize = 7;
/// From more rows on, nine of them are looked at to find the middle one.
const NINTHER_ROWS: usize = 40;

/// Sorts rows.
pub(super) fn sort<T>(rows: &mut [T], cmp: &impl Fn(&T, &T) -> Ordering) {
    let mut rows = rows;
    loop {
        if rows.len() < INSERTION_ROWS {
            return insert(rows, cmp);
        }

        // PostgreSQL makes this test too, and it decides how equal rows come out.
        if rows.windows(2).all(|pair| cmp(&pair[0], &pair[1]).is_le()) {
            return;
        }

        // The shorter part is sorted by a call: there are never many of those within each other.
        let (smaller, larger) = part(rows, cmp);
        let all = std::mem::take(&mut rows);
        let (first, last) = all.split_at_mut(all.len() - larger);
        let first = &mut first[..smaller];
        if smaller <= larger {
            sort(first, cmp);
            rows = last;
        } else {
            sort(last, cmp);
            rows = first;
        }
    }
}

fn insert<T>(rows: &mut [T], cmp: &impl Fn(&T, &T) -> Ordering) {
    for row in 1..rows.len() {
        let mut at = row;
        while at > 0 && cmp(&rows[at - 1], &rows[at]).is_gt() {
            rows.swap(at - 1, at);
            at -= 1;
        }
    }
}

/// Brings rows smaller than a middle one to the front and larger ones to the end; answers how many
/// there are of both.
fn part<T>(rows: &mut [T], cmp: &impl Fn(&T, &T) -> Ordering) -> (usize, usize) {
    let count = rows.len();

    // The others are compared with this row, which waits at the front.
    let middle = middle(rows, cmp);
    rows.swap(0, middle);

    // Equal rows gather at both ends: in front of `equal` and behind `last_equal`.
    let (mut equal, mut low) = (1, 1);
    let (mut high, mut last_equal) = (count - 1, count - 1);
    loop {
        while low <= high {
            match cmp(&rows[low], &rows[0]) {
                Ordering::Greater => break,
                Ordering::Equal => {
                    rows.swap(equal, low);
                    equal += 1;
                }
                Ordering::Less => {}
            }
            low += 1;
        }

        while low <= high {
            match cmp(&rows[high], &rows[0]) {
                Ordering::Less => break,
                Ordering::Equal => {
                    rows.swap(high, last_equal);
                    last_equal -= 1;
                }
                Ordering::Greater => {}
            }
            high -= 1;
        }

        if low > high {
            break;
        }
        rows.swap(low, high);
        low += 1;
        high -= 1;
    }

    // Then they go to the middle.
    let (smaller, larger) = (low - equal, last_equal - high);
    exchange(rows, 0, low, equal.min(smaller));
    exchange(rows, low, count, larger.min(count - 1 - last_equal));
    (smaller, larger)
}

/// Exchanges so many rows from `start` on with those in front of `end`.
fn exchange<T>(rows: &mut [T], start: usize, end: usize, count: usize) {
    for at in 0..count {
        rows.swap(start + at, end - count + at);
    }
}

/// The place of a row that is probably in the middle.
fn middle<T>(rows: &[T], cmp: &impl Fn(&T, &T) -> Ordering) -> usize {
    let (last, middle) = (rows.len() - 1, rows.len() / 2);

    // Looking for a better row does not pay for so few.
    if rows.len() == INSERTION_ROWS {
        return middle;
    }
    let median = |a: usize, b: usize, c: usize| {
        let is_less = |x: usize, y: usize| cmp(&rows[x], &rows[y]).is_lt();
        match is_less(a, b) {
            true if is_less(b, c) => b,
            true if is_less(a, c) => c,
            true => a,
            false if is_less(c, b) => b,
            false if is_less(a, c) => a,
            false => c,
        }
    };

    if rows.len() <= NINTHER_ROWS {
        return median(0, middle, last);
    }

    // The median of three medians is closer to the middle than one of three rows.
    let step = rows.len() / 8;
    let low = median(0, step, 2 * step);
    let high = median(last - 2 * step, last - step, last);
    median(low, median(middle - step, middle, middle + step), high)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_come_in_order_however_many_are_equal() {
        for count in [0, 1, 6, 7, 8, 40, 41, 1000] {
            for values in [1, 2, 10, 1_000_000] {
                let scrambled = |n: u64| (n.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 40) % values;
                let mut rows: Vec<u64> = (0..count).map(scrambled).collect();
                let mut expected = rows.clone();
                expected.sort_unstable();
                sort(&mut rows, &Ord::cmp);
                assert_eq!(rows, expected);
            }
        }
    }

    /// `SELECT g FROM generate_series(0, 11) g ORDER BY g % 3` in PostgreSQL 15.
    #[test]
    fn equal_rows_come_in_postgresqls_order() {
        let mut rows: Vec<u32> = (0..12).collect();
        sort(&mut rows, &|a, b| (a % 3).cmp(&(b % 3)));
        assert_eq!(rows, [0, 3, 6, 9, 10, 1, 7, 4, 11, 5, 8, 2]);
    }
}
