//! Schedules of writes that save a draw or a round trip.

use super::script::{PROXY, Script, Verdict, require};
use futures::future::join;
use std::pin::pin;
use txn::Costs;

/// The row leaves the index entry by which it was found, while the statement waits for its lock.
pub(super) async fn row_changes_behind_its_entry(script: Script) -> Verdict {
    let (mut first, mut second) = (script.connect(PROXY).await, script.connect(PROXY).await);
    let schema =
        "CREATE TABLE task (id int PRIMARY KEY, owner int, n int); CREATE INDEX ON task (owner);
        INSERT INTO task SELECT g, g / 3, 0 FROM generate_series(1, 300) g; ANALYZE task";
    first.run(schema).await.expect("a schema");
    script.sleep(2_000).await;

    first.run("BEGIN").await.expect("a block");
    first.run("UPDATE task SET owner = 0 WHERE id = 3").await.expect("an update");
    first.run("UPDATE task SET id = 400 WHERE id = 4").await.expect("a move");
    let commit = async {
        script.sleep(300).await;
        first.run("COMMIT").await.expect("a commit");
    };
    join(commit, second.run("UPDATE task SET n = 1 WHERE owner = 1")).await.1.expect("an update");

    let changed = first.rows("SELECT id FROM task WHERE n = 1 ORDER BY id").await.expect("a query");
    require(changed == [[5], [400]], format!("the wrong rows have changed: {changed:?}"))
}

/// Ten values a second. The values that are fetched ahead neither show nor get lost.
pub(super) async fn steady_sequence(script: Script) -> Verdict {
    let mut client = script.connect(PROXY).await;
    client.run("CREATE SEQUENCE s CACHE 2").await.expect("a sequence");
    for value in 1..=124 {
        let mut costs = Costs::default();
        let found = costs.measure(pin!(client.rows("SELECT nextval('s')"))).await.expect("a value");
        require(found == [[value]], format!("{found:?} instead of {value}"))?;
        require(value <= 33 || costs.round_trips == 0, format!("value {value} was waited for"))?;
        script.sleep(100).await;
    }

    let last = client.rows("SELECT last_value FROM s").await.expect("its state");
    client.run("ALTER SEQUENCE s INCREMENT 2").await.expect("a change");
    let next = script.connect(2).await.rows("SELECT nextval('s')").await.expect("a value");
    require(last == [[124]] && next == [[126]], format!("{last:?} is followed by {next:?}"))
}
