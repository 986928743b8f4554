//! Foreign tables and `dblink` in both servers, which reach the same database of PostgreSQL.
//!
//! `testdata/foreign` has that database, and scripts with a statement on each line.

use super::generated::{compare, paragraphs, report, run};
use super::servers::Servers;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tables_on_three_nodes() {
    compare(3, (0, 1), |servers, _| differences(servers, "foreign/tables.sql")).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dblink_on_three_nodes() {
    compare(3, (0, 1), |servers, _| differences(servers, "foreign/dblink.sql")).await;
}

fn differences(servers: &mut Servers, script: &str) -> Vec<String> {
    for sql in paragraphs("foreign/remote.sql").concat() {
        assert_eq!(servers.postgres.run(&sql).expect("PostgreSQL answers").error, None, "{sql}");
    }

    let mut reports = Vec::new();
    for sql in paragraphs(script).concat() {
        // Only a line with `!` in front may fail, so that two servers do not agree by both failing.
        let (is_failure, sql) = (sql.starts_with('!'), sql.trim_start_matches("! ").to_owned());
        let both = run(servers, &sql);
        if both.postgres.error.is_some() != is_failure {
            reports.push(format!("{sql}\n  PostgreSQL: {:?}", both.postgres.error));
        }
        reports.extend(report(&[sql], &both));
    }
    reports
}
