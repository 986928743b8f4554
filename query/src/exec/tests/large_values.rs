//! Work on a large value runs on another thread, so that a cancelled session need not wait for it.

use super::Db;
use functions::{BoxedCall, Waiter, with_waiter};
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// A session that is cancelled as soon as it waits for another thread.
struct CancelledWhileWaiting;

impl Waiter for CancelledWhileWaiting {
    fn interrupted(&self) -> Option<SqlError> {
        None
    }

    fn run_apart(&self, _: BoxedCall) -> SqlResult<()> {
        Err(SqlError::internal("cancelled"))
    }
}

fn runs_apart(sql: &str, value: &str) -> bool {
    let run = || Db::new().try_run(sql, &[value]);
    let Err(error) = with_waiter(Arc::new(CancelledWhileWaiting), run) else { return false };
    assert_eq!(error.message, "cancelled", "{sql}");
    true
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
        ("select array_to_string($1::int[], ',')", array),
    ] {
        assert!(runs_apart(sql, &value(200_000)), "{sql}");
        assert!(!runs_apart(sql, &value(1_000)), "{sql}");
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
        assert!(runs_apart(sql, &value(40_000)), "{sql}");
        assert!(!runs_apart(sql, &value(40)), "{sql}");
    }
}

#[test]
fn large_results_of_small_arguments_are_made_apart() {
    for call in
        ["repeat('x', $1)", "lpad('x', $1)", "rpad('x', $1)", "array_fill(1, array[$1::int])"]
    {
        let sql = format!("select {call}");
        assert!(runs_apart(&sql, "5000000"), "{sql}");
        assert!(!runs_apart(&sql, "1000"), "{sql}");
    }
}

#[test]
fn a_loop_over_the_elements_of_a_large_value_stays_on_its_thread() {
    let (array, document) =
        (format!("{{{}}}", numbers(200_000)), format!("[{}]", numbers(200_000)));
    assert!(!runs_apart("select cardinality($1::int[]), ($1::int[])[5]", &array));
    assert!(!runs_apart("select jsonb_array_length($1::jsonb), $1::jsonb -> 5", &document));
}
