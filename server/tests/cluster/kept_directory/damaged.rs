//! `sharddb.check()` finds what the DDL of release 0.3.0 could leave, and each problem can be repaired.

use super::fixture::{address, expect_answers, start};
use crate::common::{rows, succeeds, value};
use crate::past::{failure, run};

const FIXTURE: &str = "format-8-damaged";

/// Without the OIDs in details.
const PROBLEMS: &str = r"SELECT concat_ws(' | ', table_name, object_name, problem, regexp_replace(detail, '\d{5}', 'N'))
    FROM sharddb.check() ORDER BY 1";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_damage_of_an_earlier_release_is_found_and_repaired() {
    let cluster = start(FIXTURE).await;
    let client = cluster.client(0).await;
    expect_answers(FIXTURE, &address(&cluster)).await;

    let script = testkit::repository_file("testdata/directory/format-8-damaged.repairs");
    let script = std::fs::read_to_string(script).expect("a script");
    let (problems, repairs): (Vec<&str>, Vec<&str>) =
        script.lines().filter(|line| !line.is_empty()).partition(|line| line.starts_with("-- "));
    let mut problems: Vec<&str> = problems.iter().map(|line| &line[3..]).collect();
    problems.sort_unstable();
    assert_eq!(rows(&client, PROBLEMS).await.concat(), problems);

    for call in
        ["recreate_schema(99999, 'a')", "recreate_role(99999, 'a')", "recreate_role(10, 'a')"]
    {
        assert_eq!(failure(&client, &format!("SELECT sharddb.{call}")).await, "42704");
    }
    for sql in repairs {
        run(&client, sql).await;
    }
    succeeds(&["check", "--url", &cluster.url(0)]);
    assert_eq!(value(&client, "TABLE found.boxes").await, "1");
    crate::backup::dump(&cluster.url(0));
}
