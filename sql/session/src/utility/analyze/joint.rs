//! How several columns and expressions go together: what CREATE STATISTICS asks for, computed as PostgreSQL
//! does it.

use super::collapse::Collapsed;
use super::column::Values;
use catalog::{Combinations, CommonTuple, JointStatistics, ValueDependency};
use rustc_hash::FxHashMap;

/// What a sample tells of some columns and expressions. `kinds` are those of `stxkind`.
pub(super) fn statistics(
    kinds: &str,
    parts: &[&Values],
    rows: u64,
    target: usize,
) -> JointStatistics {
    let seen = parts.first().map_or(0, |part| part.rows.len());
    let mut found = JointStatistics { seen: seen as u32, ..JointStatistics::default() };

    // A single column or expression has no combinations.
    if parts.len() < 2 || seen == 0 {
        return found;
    }

    let count = parts.len() as u16;

    // `d` asks how many combinations there are, `f` which columns decide on others, `m` for the
    // most frequent combinations.
    if kinds.contains('d') {
        let sets = (2..=count).flat_map(|size| subsets(count, size));
        found.distinct = sets.map(|set| combinations(parts, set, rows)).collect();
    }
    if kinds.contains('f') {
        found.dependencies = dependencies(parts, count);
    }
    if kinds.contains('m') {
        found.common = common(parts, rows, target);
    }
    found
}

/// Rows with the same values in some parts.
struct Groups {
    /// The group of each row.
    rows: Vec<u32>,
    /// How many rows each group has.
    counts: Vec<u32>,
}

impl Groups {
    /// By the values in these parts.
    fn of(parts: &[&Values], set: &[u16]) -> Groups {
        let mut set = set.iter().map(|at| parts[usize::from(*at)]);
        let Some(first) = set.next() else {
            return Groups { rows: Vec::new(), counts: Vec::new() };
        };
        let first = Groups { rows: first.rows.clone(), counts: first.counts.clone() };
        set.fold(first, |groups, part| groups.divided(part))
    }

    /// The same groups, each divided by the values in one more part.
    fn divided(&self, by: &Values) -> Groups {
        // Rows stay together if they have the same value there, too.
        let mut numbers: FxHashMap<(u32, u32), u32> = FxHashMap::default();
        let mut counts: Vec<u32> = Vec::new();
        let mut number = |pair: (u32, u32)| {
            let number = *numbers.entry(pair).or_insert(counts.len() as u32);
            if number as usize == counts.len() {
                counts.push(0);
            }
            counts[number as usize] += 1;
            number
        };

        let rows = self.rows.iter().zip(&by.rows).map(|(a, b)| number((*a, *b))).collect();
        Groups { rows, counts }
    }

    /// How many rows are in groups that decide on the value in one more part.
    fn rows_deciding_on(&self, part: &Values) -> u32 {
        // A row goes along with it if all rows of its group have the same value.
        let divided = self.divided(part);
        let is_alike =
            |(a, b): &(&u32, &u32)| self.counts[**a as usize] == divided.counts[**b as usize];
        self.rows.iter().zip(&divided.rows).filter(is_alike).count() as u32
    }
}

/// All choices of so many numbers below a limit, in their order.
fn subsets(limit: u16, size: u16) -> Vec<Vec<u16>> {
    let mut sets = vec![Vec::new()];
    for _ in 0..size {
        sets = sets.iter().flat_map(|set| longer_sets(set, limit)).collect();
    }
    sets
}

/// The sets that have one more number below a limit.
fn longer_sets(set: &[u16], limit: u16) -> impl Iterator<Item = Vec<u16>> {
    // A set grows by numbers above its last one only, so no set comes twice.
    let next = set.last().map_or(0, |last| last + 1);
    (next..limit).map(|at| set.iter().copied().chain([at]).collect())
}

/// How many different combinations of values there are in the whole table.
fn combinations(parts: &[&Values], set: Vec<u16>, rows: u64) -> Combinations {
    let groups = Groups::of(parts, &set);
    let (seen, rows) = (groups.rows.len() as f64, rows as f64);
    let different = groups.counts.len() as f64;
    let once = groups.counts.iter().filter(|count| **count == 1).count() as f64;

    // The estimator Duj1 of Haas and Stokes.
    let expected = match &parts[0].block_ends[..] {
        [] => seen * different / (seen - once + once * seen / rows),
        ends => Collapsed::of(&groups.rows, ends, groups.counts.len(), None).distinct(rows),
    };
    let expected = expected.clamp(different, rows.max(different));
    Combinations { parts: set, count: (expected + 0.5).floor() as u64, ..Default::default() }
}

/// How far some parts decide on another one.
fn dependencies(parts: &[&Values], count: u16) -> Vec<ValueDependency> {
    let mut out = Vec::new();
    for size in 1..count {
        for set in subsets(count, size) {
            let groups = Groups::of(parts, &set);
            for implied in (0..count).filter(|at| !set.contains(at)) {
                let rows = groups.rows_deciding_on(parts[usize::from(implied)]);
                if rows > 0 {
                    // The part that is decided on comes last in the list.
                    let parts = set.iter().copied().chain([implied]).collect();
                    out.push(ValueDependency { parts, rows, ..Default::default() });
                }
            }
        }
    }
    out
}

/// The most frequent combinations of values, if they are frequent enough to say something of the whole table.
fn common(parts: &[&Values], rows: u64, target: usize) -> Vec<CommonTuple> {
    let all: Vec<u16> = (0..parts.len() as u16).collect();
    let groups = Groups::of(parts, &all);

    // A row of each group shows its values.
    let mut shown: Vec<usize> = vec![0; groups.counts.len()];
    for (row, group) in groups.rows.iter().enumerate() {
        shown[*group as usize] = row;
    }

    let keys: Vec<Vec<Option<&Vec<u8>>>> = parts.iter().map(|part| part.keys()).collect();

    // A combination with a cut key is left out.
    let tuple = |(row, count): (&usize, &u32)| {
        let numbers = || parts.iter().map(|part| part.rows[*row] as usize);
        let keys = numbers().zip(&keys).map(|(number, keys)| keys[number].cloned());
        Some(CommonTuple {
            keys: keys.collect::<Option<_>>()?,
            rows: *count,
            alone: numbers().zip(parts).map(|(number, part)| part.counts[number]).collect(),
            ..CommonTuple::default()
        })
    };

    let least = least_count(groups.rows.len() as f64, rows as f64);
    let frequent = shown.iter().zip(&groups.counts).filter(|(_, c)| f64::from(**c) >= least);
    let mut found: Vec<CommonTuple> = frequent.filter_map(tuple).collect();

    // Where the counts are equal, the keys decide, so that each ANALYZE gives the same order.
    found.sort_by(|a, b| b.rows.cmp(&a.rows).then_with(|| a.keys.cmp(&b.keys)));
    found.truncate(target);
    found
}

/// How often a sample has to show a combination to say something of the whole table.
fn least_count(seen: f64, rows: f64) -> f64 {
    // The error of a share is to be less than a fifth of it.
    let scale = rows - seen + 0.04 * seen * (rows - 1.0);
    if scale > 0.0 { seen * (rows - seen) / scale } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use types::{Datum, SqlType};

    fn values(values: impl Iterator<Item = i32>) -> Values {
        let mut out = Values::new(SqlType::INT4);
        values.for_each(|value| out.add(&Datum::Int4(value)));
        out
    }

    #[test]
    fn a_column_that_decides_on_another_is_found() {
        // The second column is a tenth of the first; the third goes its own way.
        let columns = [
            values((0..1000).map(|i| i % 100)),
            values((0..1000).map(|i| i % 100 / 10)),
            values((0..1000).map(|i| i % 7)),
        ];
        let parts: Vec<&Values> = columns.iter().collect();
        let found = statistics("dfm", &parts, 1000, 100);

        let count = |set: &[u16]| found.distinct.iter().find(|c| c.parts == set).map(|c| c.count);
        assert_eq!(count(&[0, 1]), Some(100));
        assert_eq!(count(&[0, 2]), Some(700));

        let rows = |set: &[u16]| found.dependencies.iter().find(|d| d.parts == set).map(|d| d.rows);
        assert_eq!(rows(&[0, 1]), Some(1000));
        assert_eq!(rows(&[1, 0]), None);

        assert_eq!(found.common.len(), 100);
        assert_eq!((found.common[0].rows, &*found.common[0].alone), (2, &[10, 100, 143][..]));
    }
}
