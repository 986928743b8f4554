//! Schedules after which a table must have exactly the chunks that its rows refer to.

use super::script::{PROXY, Script, Verdict, require};
use crate::workload::statements::connection::Connection;
use futures::future::join;

/// Runs transactions on a table with one large value, and checks it.
async fn run(script: &Script, transactions: &[&str]) -> Result<Connection, String> {
    let mut session = script.connect(PROXY).await;
    let set_up = [
        "SET sharddb.inline_bytes_max = 2",
        "CREATE TABLE t (id int PRIMARY KEY, hits int, body text)",
        "INSERT INTO t VALUES (1, 0, 'first')",
    ];
    for text in set_up.iter().chain(transactions) {
        session.run(text).await.expect(text);
    }

    let problems = session.rows("SELECT 1 FROM sharddb.check('t')").await.expect("a check");
    require(problems.is_empty(), "rows and chunks do not match").map(|()| session)
}

pub(super) async fn value_is_kept(script: Script) -> Verdict {
    run(&script, &["UPDATE t SET hits = 1"]).await.map(drop)
}

pub(super) async fn key_is_used_again(script: Script) -> Verdict {
    let steps = [
        "UPDATE t SET id = 2",
        "INSERT INTO t VALUES (1, 0, 'first')",
        "DELETE FROM t WHERE id = 1",
    ];
    run(&script, &steps).await.map(drop)
}

pub(super) async fn stored_row_is_deleted(script: Script) -> Verdict {
    run(&script, &["DELETE FROM t"]).await.map(drop)
}

pub(super) async fn own_row_is_deleted(script: Script) -> Verdict {
    run(&script, &["INSERT INTO t VALUES (2, 0, 'own'); DELETE FROM t WHERE id = 2"])
        .await
        .map(drop)
}

pub(super) async fn value_changes_before_the_lock(script: Script) -> Verdict {
    let (mut writer, mut reader) = (run(&script, &[]).await?, script.connect(2).await);
    writer.run("BEGIN; UPDATE t SET body = 'second'").await.expect("an update");
    let commit = async {
        script.sleep(500).await;
        writer.run("COMMIT").await.expect("a commit");
    };

    let found = join(reader.rows("SELECT length(body) FROM t FOR UPDATE"), commit).await.0;
    require(found.as_ref().is_ok_and(|rows| *rows == [[6]]), format!("the lock finds {found:?}"))
}
