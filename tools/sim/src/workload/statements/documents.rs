//! Rows whose large value follows from another column. Writers keep, replace, move and delete the values; each kind of
//! reader compares the two.

use super::connection::Connection;
use crate::theme::Theme;
use std::time::Duration;
use types::SqlResult;

pub(super) const TABLES: &str = "
    SET sharddb.inline_bytes_max = 2;
    CREATE TABLE IF NOT EXISTS document (id int PRIMARY KEY, hits int DEFAULT 0, edition bigint, body text);
    INSERT INTO document SELECT id, 0, 0, 'text 0' FROM generate_series(0, 7) id ON CONFLICT DO NOTHING";

const IS_WRONG: &str = "(body IS DISTINCT FROM 'text ' || edition)::int";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    if connection.themes().has(Theme::Garbage) && connection.world().chance(0.06) {
        return match connection.world().chance(0.3) {
            true => ("old snapshot", old_snapshot(connection).await),
            false => ("vacuum", connection.run("VACUUM document").await),
        };
    }
    ("document", transaction(connection, id).await)
}

/// A snapshot keeps its rows and their values through rounds of garbage collection. Only a fault may end it.
async fn old_snapshot(connection: &mut Connection) -> SqlResult<()> {
    let query = format!("SELECT id, hits, edition, {IS_WRONG} FROM document ORDER BY id");
    connection.run("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
    let before = connection.rows(&query).await?;
    connection.world().sleep(Duration::from_secs(7)).await;

    let after = connection.rows(&query).await;
    let has_faults = !connection.themes().has(Theme::Faultless);
    let holds = after.as_ref().map_or(has_faults, |after| *after == before);
    connection.expect(holds, || format!("a snapshot had {before:?}, and now {after:?}"));
    after.map(drop)
}

async fn transaction(connection: &mut Connection, id: u64) -> SqlResult<()> {
    // Rows change between both forms.
    let world = connection.world();
    connection
        .run(&format!("SET sharddb.inline_bytes_max = {}", world.pick(&[2, 2, 2, 99])))
        .await?;
    if world.chance(0.5) {
        return statement(connection, id).await;
    }

    connection.run(&connection.begin_at_any_level()).await?;
    for next in ["SAVEPOINT s", world.pick(&["ROLLBACK TO s", "RELEASE s"]), "COMMIT"] {
        statement(connection, id).await?;
        connection.run(next).await?;
    }
    Ok(())
}

async fn statement(connection: &mut Connection, id: u64) -> SqlResult<()> {
    // An edition that comes back has the keys of deleted chunks.
    let world = connection.world();
    let (row, edition) = (world.pick(&[0, 0, 0, 1, 4, 7]), world.pick(&[0, 1, id]));
    let test = format!("id {} {row}", world.pick(&["=", "=", "<="]));
    let edit = format!("edition = {edition}, body = 'text {edition}'");
    let insert = format!(
        "INSERT INTO document VALUES ({row}, 0, {edition}, 'text {edition}') ON CONFLICT (id)"
    );

    let lock = world.pick(&["FOR UPDATE", "FOR KEY SHARE"]);
    let source = format!("generate_series(0, {row}) n");
    let joined = world.pick(&["id = n", "abs(id) = n"]);
    let texts = [
        format!("UPDATE document SET hits = hits + 1 WHERE {test}"),
        format!("UPDATE document SET hits = hits + 1 WHERE {test} RETURNING {IS_WRONG}"),
        format!("UPDATE document SET {edit} WHERE {test}"),
        format!("UPDATE document SET {edit} WHERE {test} AND body LIKE 'text%'"),
        format!("UPDATE document SET id = -1 - id WHERE id IN ({row}, -1 - {row})"),
        format!("DELETE FROM document WHERE id IN ({row}, -1 - {row})"),
        format!("{insert} DO UPDATE SET hits = 0 RETURNING {IS_WRONG}"),
        format!("{insert} DO UPDATE SET {edit}"),
        format!("{insert} DO UPDATE SET hits = 1"),
        format!("UPDATE document SET hits = n FROM {source} WHERE {joined}"),
        format!(
            "MERGE INTO document USING {source} ON {joined} WHEN MATCHED THEN UPDATE SET hits = n"
        ),
        format!("SELECT {IS_WRONG} FROM document WHERE {test}"),
        format!("SELECT {IS_WRONG} FROM document WHERE {test} {lock}"),
        format!("SELECT sum({IS_WRONG}) FROM document"),
    ];
    expect_zeros(connection, world.pick(&texts.each_ref().map(String::as_str))).await
}

async fn expect_zeros(connection: &mut Connection, text: &str) -> SqlResult<()> {
    let rows = connection.rows(text).await?;
    connection.expect(rows.iter().all(|row| row[0] == 0), || format!("{text}: {rows:?}"));
    Ok(())
}

pub(super) async fn check_at_end(connection: &mut Connection) -> SqlResult<()> {
    expect_zeros(connection, &format!("SELECT {IS_WRONG} FROM document FOR UPDATE")).await?;
    let problems =
        "SELECT count(*) FROM sharddb.check('document') WHERE problem <> 'replica_unavailable'";
    expect_zeros(connection, problems).await
}
