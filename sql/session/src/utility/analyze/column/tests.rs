//! Statistics of columns whose values are known.

use super::*;

fn found(values: impl IntoIterator<Item = i32>, rows: u64) -> ColumnStatistics {
    let mut seen = Values::new(SqlType::INT4);
    values.into_iter().for_each(|value| seen.add(&Datum::Int4(value)));
    seen.statistics(1, rows, 100)
}

fn key(value: i32) -> Vec<u8> {
    let mut key = Vec::new();
    types::key::put(&Datum::Int4(value), SqlType::INT4, Direction::Asc, &mut key);
    key
}

#[test]
fn bounds_cut_the_rows_into_equal_parts() {
    let unique = found(0..10_001, 10_001);
    let expected: Vec<Vec<u8>> = (0..=100).map(|part| key(part * 100)).collect();
    assert_eq!(unique.bounds, expected);
    assert!(unique.common.is_empty());
    assert_eq!(found([7; 100], 100).bounds, Vec::<Vec<u8>>::new());
}

#[test]
fn frequent_values_are_known_with_their_share() {
    let values = (0..1000).map(|i| if i % 4 == 0 { 7 } else { i + 10 });
    let known = found(values, 1000);
    assert_eq!(known.common.len(), 1);
    assert_eq!(known.common[0].key, key(7));
    assert_eq!(known.share_of_common(&known.common[0]), 0.25);
}

#[test]
fn a_value_that_is_frequent_by_chance_is_not_kept() {
    // Met twice among a thousand others: in a table of a million rows that says nothing.
    let values = (0..1000).map(|i| if i == 500 { 0 } else { i });
    assert!(found(values, 1_000_000).common.is_empty());
}

#[test]
fn values_that_are_met_once_stand_for_others() {
    // Ten values, each met often: there are no others.
    assert_eq!(found((0..1000).map(|i| i % 10), 100_000).distinct, 10);
    // All different: so is the whole column.
    assert_eq!(found(0..1000, 100_000).distinct, 100_000);
    // The whole column was met.
    assert_eq!(found((0..1000).map(|i| i % 700), 1000).distinct, 700);
}
