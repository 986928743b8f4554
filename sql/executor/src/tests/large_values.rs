//! Work on a large value runs on another thread, so that a cancelled session need not wait for it.

use super::Db;
use functions::{BoxedCall, Waiter, with_waiter};
use plan::walk::deep;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// A session that is cancelled as soon as it waits for another thread.
struct CancelledWhileWaiting;

impl Waiter for CancelledWhileWaiting {
    fn interrupted(&self) -> Option<SqlError> {
        None
    }

    fn offload(&self, _: BoxedCall) -> SqlResult<()> {
        Err(SqlError::internal("cancelled"))
    }
}

fn runs_apart(sql: &str, value: &str) -> bool {
    let run = || Db::new().try_run(sql, &[value]);
    let Err(error) = with_waiter(Arc::new(CancelledWhileWaiting), run) else { return false };
    assert_eq!(error.message, "cancelled", "{sql}");
    true
}

/// The statement runs apart with the first value only.
fn assert_apart_if_large(sql: &str, large: &str, small: &str) {
    assert!(runs_apart(sql, large), "{sql}");
    assert!(!runs_apart(sql, small), "{sql}");
}

fn numbers(count: usize) -> String {
    vec!["1"; count].join(",")
}

#[test]
fn work_on_large_values_runs_apart() {
    let text: fn(usize) -> String = |count| format!("[{}]", numbers(count));
    let array: fn(usize) -> String = |count| format!("{{{}}}", numbers(count));
    let nested: fn(usize) -> String = |count| format!(r#"{{"a": 1, "b": [{}]}}"#, numbers(count));

    for (sql, value) in [
        ("select md5($1::text)", text),
        ("select concat($1::text, 1)", text),
        ("select $1::text::jsonb", text),
        ("select count(*) from regexp_split_to_table($1::text, ',')", text),
        ("select jsonb_array_elements($1::jsonb)", text),
        ("insert into teams values (1, $1)", text),
        ("select jsonb_pretty($1::jsonb)", nested),
        ("select $1::int[]::text", array),
        ("select g = any($1::int[]) from generate_series(1, 2) g", array),
        ("select array_to_string($1::int[], ',')", array),
    ] {
        assert_apart_if_large(sql, &value(200_000), &value(1_000));
    }
}

#[test]
fn work_that_grows_with_the_square_of_a_value_runs_apart() {
    let text: fn(usize) -> String = |count| "7".repeat(count);
    let document: fn(usize) -> String = |count| format!("[{}]", numbers(count));

    for (sql, value) in [
        ("select $1::text ~ '(a{1,200}){1,100}b'", text),
        ("select regexp_replace($1::text, $1::text, '')", text),
        ("select translate($1::text, $1::text, '')", text),
        (r#"select "pg_trgm.word_similarity"('a', $1::text)"#, text),
        ("select array_fill(1, array[length($1::text)]) && array_fill(2, array[500])", text),
        ("select gcd($1::numeric, 3)", text),
        ("select $1::jsonb @> $1::jsonb", document),
    ] {
        assert_apart_if_large(sql, &value(40_000), &value(40));
    }
}

#[test]
fn large_keys_and_inputs_of_aggregates_are_handled_apart() {
    let rows = "(select $1::text t, g from generate_series(1, 2) g offset 0) s";
    for sql in [
        format!("select distinct t from {rows}"),
        format!("select count(*) from {rows} group by t"),
        format!("select g from {rows} order by t desc"),
        format!("select g from {rows} join (select $1::text t offset 0) u using (t)"),
        format!("select t from {rows} except select 'a'"),
        format!("select rank() over (order by t) from {rows}"),
        format!("select count(distinct t) from {rows}"),
        format!("select array_agg(g order by t) from {rows}"),
        format!("select string_agg(t, '') is null from {rows}"),
        format!("select json_agg(t) over () is null from {rows}"),
    ] {
        assert_apart_if_large(&sql, &"x".repeat(300_000), &"x".repeat(3_000));
    }
}

#[test]
fn large_results_of_small_arguments_are_made_apart() {
    for call in
        ["repeat('x', $1)", "lpad('x', $1)", "rpad('x', $1)", "array_fill(1, array[$1::int])"]
    {
        let sql = format!("select {call}");
        assert_apart_if_large(&sql, "5000000", "1000");
    }
}

#[test]
fn an_aggregate_of_many_small_values_grows_apart() {
    // The division fails after the aggregate has grown and before it makes its result.
    let sql =
        "select string_agg(repeat('x', 1000 + 0 / (9000 - g)), '') from generate_series(1, $1) g";
    assert_apart_if_large(sql, "9000", "1000");
}

#[test]
fn a_loop_over_the_elements_of_a_large_value_stays_on_its_thread() {
    let (array, document) =
        (format!("{{{}}}", numbers(200_000)), format!("[{}]", numbers(200_000)));
    assert!(!runs_apart("select cardinality($1::int[]), ($1::int[])[5]", &array));
    assert!(!runs_apart("select jsonb_array_length($1::jsonb), $1::jsonb -> 5", &document));
}

#[test]
fn a_condition_with_a_huge_array_does_not_travel_to_the_shards() {
    let sql = "select count(*) from people where pay = any($1::numeric[])";
    for (count, travels) in [(1_000, true), (200_000, false)] {
        let mut db = Db::filled();
        db.store.lock().few_rows.clear();

        let (rows, _) = db.try_run(sql, &[&format!("{{{}}}", numbers(count))]).expect("a count");
        assert_eq!(rows, ["1"]);
        assert_eq!(!db.store.lock().few_rows.is_empty(), travels, "{count} elements");
    }
}

#[test]
fn a_plan_tells_that_it_holds_a_large_constant() {
    let db = Db::new();
    for sql in [
        "select repeat('x', N)",
        "insert into teams values (1, repeat('x', N))",
        "update teams set title = repeat('x', N)",
        "select id from people where pay = any(array_fill(1.0, array[N]))",
        "select (select max(name || repeat('x', N)) from people)",
    ] {
        let holds = |count| deep(|| db.planned(&sql.replace('N', count))).expect("a plan");
        assert!(holds("300000").has_large_constant, "{sql}");
        assert!(!holds("3000").has_large_constant, "{sql}");
    }
}
