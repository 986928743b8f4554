//! Commits in two steps, and the recovery of a transaction manager.
//!
//! Its own workload is write skew at SERIALIZABLE: each transaction writes one more than the largest number of all rows
//! into one of them. No two commit the same number.

use super::connection::Connection;
use crate::theme::Theme;
use rand::RngExt;
use types::{SqlError, SqlResult, sqlstate};

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS bid (id int PRIMARY KEY, n int NOT NULL);
    CREATE TABLE IF NOT EXISTS rival_bid (id int PRIMARY KEY, n int NOT NULL);
    INSERT INTO bid VALUES (1, 0), (2, 0) ON CONFLICT DO NOTHING;
    INSERT INTO rival_bid VALUES (3, 0) ON CONFLICT DO NOTHING";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection) -> (&'static str, SqlResult<()>) {
    ("bid", outbid(connection).await)
}

pub(super) async fn outbid(connection: &mut Connection) -> SqlResult<()> {
    let (table, row) = connection.world().pick(&[("bid", 1), ("bid", 2), ("rival_bid", 3)]);
    connection.run("BEGIN ISOLATION LEVEL SERIALIZABLE").await?;
    let number = connection
        .row("SELECT greatest(max(n), (SELECT max(n) FROM rival_bid)) + 1 FROM bid")
        .await?[0];
    connection.run(&format!("UPDATE {table} SET n = {number} WHERE id = {row}")).await?;
    if connection.themes().has(Theme::Ddl) {
        connection.think().await;
    }
    commit(connection).await?;

    let is_first = connection.model().with(|known| known.increments.insert((0, number)));
    connection.expect(is_first, || format!("two transactions have bid {number}"));
    Ok(())
}

/// Ends a block; often in two steps, if that is the theme.
pub(super) async fn commit(connection: &mut Connection) -> SqlResult<()> {
    let world = connection.world();
    if !connection.themes().prepares() || world.chance(0.4) {
        return connection.run("COMMIT").await;
    }
    let name: u32 = world.random(|rng| rng.random());
    connection.run(&format!("PREPARE TRANSACTION '{name}'")).await?;
    connection.think().await;

    // A recovery may have committed it, or may do so later.
    let committed = connection.run(&format!("COMMIT PREPARED '{name}'")).await;
    committed.map_err(|error| {
        SqlError::new(sqlstate::T_R_STATEMENT_COMPLETION_UNKNOWN, error.message.clone())
    })
}

/// Commits what has been prepared for a second or more.
pub(super) async fn recover(connection: &mut Connection) -> SqlResult<()> {
    let listed = "SELECT gid::bigint FROM pg_prepared_xacts WHERE prepared NOT BETWEEN now() - interval '1s' AND now()";
    for row in connection.rows(listed).await? {
        // Its own client may be faster.
        _ = connection.run(&format!("COMMIT PREPARED '{}'", row[0])).await;
    }
    Ok(())
}

/// Goes on until none is left.
pub(super) async fn recover_all(connection: &mut Connection) -> SqlResult<()> {
    while connection.row("SELECT count(*) FROM pg_prepared_xacts").await? != [0] {
        connection.think().await;
        recover(connection).await?;
    }
    Ok(())
}
