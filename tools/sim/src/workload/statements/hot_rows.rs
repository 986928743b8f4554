//! Blind increments, most of them of one row, and sums over all rows. Each increment of the hot row leaves a witness
//! in the same range, and names the witness of the one before it.

use super::connection::{Connection, fate};
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS tally (id bigint PRIMARY KEY, n int NOT NULL, last bigint, before bigint);
    INSERT INTO tally SELECT id, 0, 0, 0 FROM generate_series(0, 11) id ON CONFLICT DO NOTHING";

/// The ids of witnesses begin here.
const WITNESSES: u64 = 100;

/// In the model all increments count as those of one counter.
const COUNTER: u32 = 0;

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    match connection.world().pick(&[0, 0, 0, 1, 2, 3, 4]) {
        0 => ("hot increment", in_a_block(connection, WITNESSES + id).await),
        1 => {
            let row = connection.world().pick(&[0, 0, 1, 4, 7, 11]);
            (
                "lone increment",
                commit(connection, &format!("UPDATE tally SET n = n + 1 WHERE id = {row}")).await,
            )
        }
        2 => ("sum", sum(connection).await.map(drop)),
        3 => ("repeated sum", sum_twice(connection).await),
        _ => ("descending locks", lock_descending(connection).await),
    }
}

async fn in_a_block(connection: &mut Connection, witness: u64) -> SqlResult<()> {
    connection
        .run(&format!(
            "BEGIN; UPDATE tally SET n = n + 1, before = last, last = {witness} WHERE id = 0"
        ))
        .await?;
    if connection.world().chance(0.7) {
        let before = connection.row("SELECT before FROM tally WHERE id = 0").await?[0];
        let found = connection.rows(&format!("SELECT id FROM tally WHERE id = {before}")).await?;
        connection.expect(found.len() == 1, || {
            format!("the write of {before} was seen, but is not committed")
        });
    }

    connection.run(&format!("INSERT INTO tally VALUES ({witness}, 0)")).await?;
    commit(connection, "COMMIT").await
}

/// All lock against the order of the keys, one by one or at once. So none can deadlock.
async fn lock_descending(connection: &mut Connection) -> SqlResult<()> {
    let upsert = "INSERT INTO tally VALUES (11, 0), (7, 0), (4, 0) ON CONFLICT (id) DO UPDATE SET n = tally.n";
    let statements = connection.world().pick(&[
        "SELECT FROM tally WHERE id = 11 FOR UPDATE; SELECT FROM tally WHERE id = 4 FOR UPDATE",
        "SELECT id FROM tally WHERE id BETWEEN 4 AND 11 ORDER BY id DESC FOR UPDATE",
        "SELECT id FROM tally WHERE id BETWEEN 4 AND 11 ORDER BY -id FOR UPDATE",
        upsert,
    ]);
    connection.run("BEGIN").await?;
    for statement in statements.split("; ") {
        connection.run(statement).await?;
        connection.think().await;
    }
    connection.run("COMMIT").await
}

/// Runs the statement that commits an increment.
async fn commit(connection: &mut Connection, statement: &str) -> SqlResult<()> {
    connection.model().begin_increment(COUNTER);
    let result = connection.run(statement).await;
    connection.model().end_increment(COUNTER, fate(&result));
    result
}

pub(super) async fn sum(connection: &mut Connection) -> SqlResult<i64> {
    let (acked, _) = connection.model().bounds(COUNTER);
    let sum = connection.row("SELECT sum(n) FROM tally WHERE n > 0").await?[0];

    let (_, most) = connection.model().bounds(COUNTER);
    connection.expect((acked..=most).contains(&sum), || {
        format!("the sum is {sum}: {acked} increments were acknowledged, at most {most} made")
    });
    Ok(sum)
}

async fn sum_twice(connection: &mut Connection) -> SqlResult<()> {
    connection.run("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
    let first = sum(connection).await?;
    connection.think().await;
    let second = connection.row("SELECT sum(n) FROM tally").await?[0];
    connection.expect(first == second, || {
        format!("the sum went from {first} to {second} in one snapshot")
    });
    connection.run("COMMIT").await
}
