//! Migrations that change definitions and rows in one transaction, beside `snapshots`. The fares always add up to 30, and the
//! view of notes never outlives its table.

use super::connection::Connection;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS fare (id int PRIMARY KEY, price int);
    INSERT INTO fare VALUES (1, 10), (2, 20) ON CONFLICT DO NOTHING;
    CREATE TABLE IF NOT EXISTS note (n int)";

const TOTAL: &str = "SELECT sum(price) FROM fare";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection) -> (&'static str, SqlResult<()>) {
    match connection.world().pick(&[0, 1, 1, 2, 3, 4]) {
        0 => ("migration", replace_column(connection).await),
        1 => ("total", totals(connection).await),
        2 => ("total", totals_in_block(connection).await),
        3 => ("new view", make_view(connection).await),
        _ => ("new table", replace_table(connection).await),
    }
}

async fn replace_column(connection: &mut Connection) -> SqlResult<()> {
    connection
        .run("ALTER TABLE fare DROP price, ADD price int; UPDATE fare SET price = 10 * id")
        .await
}

async fn totals(connection: &mut Connection) -> SqlResult<()> {
    for _ in 0..20 {
        let total = connection.row(TOTAL).await?;
        connection.expect(total == [30], || format!("the fares add up to {total:?}"));
    }
    Ok(())
}

async fn totals_in_block(connection: &mut Connection) -> SqlResult<()> {
    connection.run_all(&[connection.begin_at_any_level(), "SELECT 1".into()]).await?;
    connection.think().await;
    totals(connection).await?;
    connection.run("COMMIT").await
}

async fn make_view(connection: &mut Connection) -> SqlResult<()> {
    connection.run("BEGIN; CREATE OR REPLACE VIEW noted AS SELECT n FROM note").await?;
    connection.think().await;
    connection.run("COMMIT").await
}

async fn replace_table(connection: &mut Connection) -> SqlResult<()> {
    // A view without its table is an internal error.
    connection.run("DROP TABLE note CASCADE; CREATE TABLE note (n int)").await?;
    connection.think().await;
    connection.run("TABLE noted").await
}
