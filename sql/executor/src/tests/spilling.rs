//! Operators that have no room in memory give the same rows as those that have.

use super::Db;
use crate::spill::{MemorySpace, ResourceLimits};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// The least `work_mem` that can be set.
const TINY: usize = 64 << 10;

/// Rows with many different values in `a`, few in `b`, and NULLs in `c`.
const ROWS: &str = "(select x as a, x % 7 as b, nullif(x * 31 % 1000, 5) as c, \
                    repeat('x', x % 50) || x as t from generate_series(1, 20000) x) r";

fn db(work_mem: Option<usize>) -> Db {
    let limits = ResourceLimits { work_mem, ..ResourceLimits::default() };
    Db { limits, ..Db::filled() }
}

/// Runs a query with and without room. With `in_order` the rows have to come in the same order.
fn compare(sql: &str, in_order: bool) {
    let mut roomy = db(None).run(sql);
    let mut short = db(Some(TINY));
    let mut rows = short.run(sql);
    assert_eq!(short.limits.used.load(Ordering::Relaxed), 0, "files are gone after {sql}");

    if !in_order {
        roomy.sort();
        rows.sort();
    }
    let differs = roomy.iter().zip(&rows).position(|(a, b)| a != b);
    assert_eq!(rows.len(), roomy.len(), "{sql}");
    assert!(differs.is_none(), "{sql}: row {differs:?} of {}", rows.len());
}

#[test]
fn sorts() {
    compare(&format!("select a, t from {ROWS} order by b desc, c nulls first, a"), true);
    compare(&format!("select t from {ROWS} order by t limit 9000 offset 8000"), true);
    compare(&format!("select a from {ROWS} order by c, a offset 15000"), true);
    compare(&format!("select distinct on (c) c, a from {ROWS} order by c, t desc"), true);
}

#[test]
fn windows() {
    compare(
        &format!(
            "select a, row_number() over (partition by b order by t), sum(a) over (order by c, a), \
             lag(t) over (partition by b order by t) from {ROWS}"
        ),
        false,
    );
    compare(
        &format!(
            "select a, rank() over w, dense_rank() over w, row_number() over (order by t) \
             from {ROWS} window w as (partition by b order by c)"
        ),
        false,
    );
}

#[test]
fn aggregates() {
    compare(&format!("select t, count(*), sum(a), max(c) from {ROWS} group by t"), false);
    compare(
        &format!(
            "select a % 9000, b, count(*), grouping(b) from {ROWS} group by cube (a % 9000, b)"
        ),
        false,
    );
    compare(
        &format!(
            "select count(distinct a), count(distinct t), max(distinct c), sum(distinct a) from {ROWS}"
        ),
        false,
    );
    compare(
        &format!("select b, array_agg(t), string_agg(t, ''), jsonb_agg(a) from {ROWS} group by b"),
        false,
    );
    compare(
        &format!(
            "select b, count(distinct a), string_agg(t, ',' order by c, a), \
             array_agg(distinct a % 2000) from {ROWS} group by b"
        ),
        false,
    );
    compare(&format!("select distinct a % 15000, b from {ROWS}"), false);
}

#[test]
fn set_operations() {
    for operation in ["union", "intersect", "intersect all", "except", "except all"] {
        let sql = format!(
            "select a % 9000, t from {ROWS} {operation} select a % 9000, t from {ROWS} where b < 4"
        );
        compare(&sql, false);
    }
}

#[test]
fn joins() {
    let right = ROWS.replace("20000) x) r", "15000) x) s");
    for kind in ["join", "left join", "right join", "full join"] {
        compare(&format!("select r.t, s.t from {ROWS} {kind} {right} on r.a = s.a + 7000"), false);
        // Half of the rows have the same key.
        compare(
            &format!(
                "select r.a, s.a from {ROWS} {kind} {right} \
                 on case when r.a % 2 = 0 then 0 else r.a end = case when s.a < 9000 then 1 else s.a end \
                 and s.t <> r.t"
            ),
            false,
        );
    }
    for test in ["in", "not in"] {
        let sql = format!("select a from {ROWS} where a {test} (select s.a * 2 from {right})");
        compare(&sql, false);
    }
    compare(
        &format!("select a from {ROWS} where not exists (select 1 from {right} where s.t = r.t)"),
        false,
    );
}

#[test]
fn kept_rows() {
    compare(
        &format!(
            "with w as materialized (select * from {ROWS}) \
                  select count(*), sum(x.a) from w x join w y on x.a = y.a"
        ),
        false,
    );
    compare(
        &format!("select count(*) from generate_series(1, 3) g join {ROWS} on g < r.b and g > r.c"),
        false,
    );
    compare(
        "with recursive w (a, t) as (select g, repeat('x', g % 90) from generate_series(1, 5000) g \
         union all select a + 5000, t from w where a < 15000) select * from w",
        false,
    );
}

#[test]
fn explain_tells_how_rows_were_sorted() {
    let sql = format!("explain (analyze, costs off, timing off) select a from {ROWS} order by c");
    let has = |lines: Vec<String>, text: &str| lines.iter().any(|line| line.contains(text));
    assert!(has(db(None).run(&sql), "Sort Method: quicksort  Memory: "));
    assert!(has(db(Some(TINY)).run(&sql), "Sort Method: external merge  Disk: "));
}

#[test]
fn a_full_disk_and_the_limit_of_the_session_are_errors() {
    let sql = format!("select a from {ROWS} order by t");
    let mut full = db(Some(TINY));
    full.limits.space = Arc::new(MemorySpace { bytes_max: Some(TINY as u64) });
    assert_eq!(full.error(&sql).0, "53100");

    let mut limited = db(Some(TINY));
    limited.limits.file_limit = Some(100);
    let message = "temporary file size exceeds temp_file_limit (100kB)";
    assert_eq!(limited.error(&sql), ("53400".to_owned(), message.to_owned()));
    assert_eq!(limited.limits.used.load(Ordering::Relaxed), 0);
}
