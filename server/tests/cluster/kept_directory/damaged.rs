//! `sharddb.check()` finds what the DDL of release 0.3.0 could leave, and each problem can be repaired.

use super::fixture::{address, expect_answers, start};
use crate::common::{rows, succeeds, value};
use crate::past::{failure, run};
use std::process::Command;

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

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_commit_refuses_new_damage_and_a_copy_names_it() {
    let (cluster, dir) = (start(FIXTURE).await, tempfile::tempdir().expect("a folder"));
    let expect = |statements: &[&str], wanted: &[&str]| {
        let mut psql = Command::new("psql");
        psql.args(["-XAt", &cluster.url(0)]).args(statements.iter().flat_map(|sql| ["-c", sql]));
        let said = String::from_utf8(psql.output().expect("psql runs").stderr).expect("text");
        assert!(wanted.iter().all(|text| said.contains(text)), "{statements:?}: {said}");
        assert_eq!(
            said.contains("ERROR"),
            wanted[0].starts_with("ERROR"),
            "{statements:?}: {said}"
        );
    };

    // The child would get a default whose function is gone.
    let inherit = "CREATE TABLE heir () INHERITS (notes)";
    let refusal = ["ERROR:  invalid catalog: \"heir\" breaks the rule DependencyExists: function"];
    let turn_off = "SET sharddb.validate_catalog = off";
    expect(&[inherit], &refusal);
    expect(&["BEGIN", inherit, "PREPARE TRANSACTION 'heir'"], &refusal);
    expect(&["SET ROLE app", turn_off], &["ERROR:  permission denied to set parameter"]);
    expect(&[turn_off, inherit], &["WARNING:  the catalog is invalid", "\"heir\" breaks the rule"]);

    // Rows of a lost type cannot be copied.
    run(&cluster.client(0).await, "DROP TABLE moods").await;
    let key = "\"children_keyless_fkey\" of \"children\" breaks the rule ForeignKeyHasIndex";
    let place = format!("file://{}", dir.path().display());
    let backup = format!("SELECT sharddb.backup('{place}')");
    let restore = format!(
        "SELECT sharddb.restore('{place}', database => 'postgres', new_name => 'restored')"
    );
    expect(&[&backup, &restore], &["invalid objects", key]);
    expect(&["CREATE DATABASE twin TEMPLATE postgres"], &["WARNING:  the catalog is invalid", key]);
}
