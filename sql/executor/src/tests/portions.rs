//! Rows that take much memory or time come in small batches.

use super::Db;

#[test]
fn large_values_make_small_batches_even_if_the_result_is_small() {
    let mut db = Db::new();
    let rows = db.run("select length(repeat('x', 1000000 + g)) from generate_series(1, 20) g");

    assert_eq!(rows, (1_000_001..=1_000_020).map(|n| n.to_string()).collect::<Vec<_>>());
    assert_eq!(db.batch_rows, [2, 8, 8, 2]);
}

#[test]
fn small_values_fill_their_batches() {
    let mut db = Db::new();
    db.run("select repeat('x', g % 9) from generate_series(1, 2048) g");
    assert_eq!(db.batch_rows, [2, 1022, 1024]);

    // Numbers need no trial.
    db.run("select g + 1 from generate_series(1, 2048) g");
    assert_eq!(db.batch_rows, [1024, 1024]);
}

#[test]
fn a_fragment_with_a_call_begins_with_few_rows() {
    let mut db = Db::new();
    db.run("insert into teams select g, g from generate_series(1, 400) g");
    let mut sizes = |condition: &str| {
        assert_eq!(db.run(&format!("select count(*) from teams where {condition}")), ["400"]);
        let mut sizes = std::mem::take(&mut db.store.lock().few_rows);
        sizes.dedup();
        sizes
    };

    assert_eq!(sizes("title <> ''"), [None]);
    assert!(sizes("title ~ '[0-9]'").starts_with(&[Some(1), Some(4)]));
}
