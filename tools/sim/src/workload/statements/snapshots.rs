//! Snapshots that outlast DDL, and rows that change their primary keys. The table always has the same six items, so every
//! statement knows how many rows it has to find.

use super::connection::Connection;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS stock (id bigint PRIMARY KEY, item int NOT NULL, n int NOT NULL);
    INSERT INTO stock SELECT id, id, 0 FROM generate_series(1, 6) id ON CONFLICT DO NOTHING;
    CREATE MATERIALIZED VIEW IF NOT EXISTS listed AS SELECT id, n FROM stock;
    CREATE UNIQUE INDEX IF NOT EXISTS listed_id ON listed (id);
    CREATE OR REPLACE FUNCTION found(wanted int) RETURNS bigint STABLE LANGUAGE plpgsql AS $$
        BEGIN PERFORM pg_sleep(0.1); RETURN (SELECT count(*) FROM stock WHERE item = wanted); END $$";

const ITEMS: usize = 6;

/// Reads the table once itself, and once for each row by a function.
const BY_FUNCTION: &str = "SELECT found(item) FROM stock";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let item = connection.world().pick(&[1, 2, 3, 4, 5, 6]);
    let renumber = format!("UPDATE stock SET id = {id} WHERE item = {item} RETURNING 1");
    match connection.world().pick(&[0, 0, 1, 2, 3, 3, 4, 5]) {
        0 => ("new key", in_block(connection, &renumber, 1).await),
        1 => ("all rows", ones(connection, "UPDATE stock SET n = n + 1 RETURNING 1", ITEMS).await),
        2 => ("all rows", in_block(connection, "SELECT 1 FROM stock FOR UPDATE", ITEMS).await),
        3 => ("snapshot", read_again(connection).await),
        4 => ("function", ones(connection, BY_FUNCTION, ITEMS).await),
        _ => ("cursor", fetch_late(connection).await),
    }
}

/// Runs a statement that has to give so many rows, each with the number 1.
async fn ones(connection: &mut Connection, statement: &str, count: usize) -> SqlResult<()> {
    let rows = connection.rows(statement).await?;
    connection.expect(rows == vec![vec![1]; count], || format!("{statement} gives {rows:?}"));
    Ok(())
}

async fn in_block(connection: &mut Connection, statement: &str, count: usize) -> SqlResult<()> {
    connection.run_all(&[connection.begin_at_any_level(), "SELECT 1".into()]).await?;
    connection.think().await;
    ones(connection, statement, count).await?;
    connection.think().await;
    connection.run("COMMIT").await
}

pub(super) async fn read_again(connection: &mut Connection) -> SqlResult<()> {
    const QUERY: &str = "SELECT count(*), (SELECT count(*) FROM listed), (SELECT count(*) FROM stock WHERE item = 3),
        sum(n), (SELECT sum(n) FROM listed) FROM stock";
    let level =
        connection.world().pick(&["REPEATABLE READ", "REPEATABLE READ READ ONLY", "SERIALIZABLE"]);
    connection.run(&format!("BEGIN ISOLATION LEVEL {level}")).await?;
    let first = connection.row(QUERY).await?;
    connection.expect(first[..3] == [6, 6, 1], || format!("a snapshot counts {first:?}"));

    for _ in 0..3 {
        connection.think().await;
        let later = connection.row(QUERY).await?;
        connection.expect(later == first, || format!("one snapshot gives {first:?} and {later:?}"));
    }
    connection.run("COMMIT").await
}

async fn fetch_late(connection: &mut Connection) -> SqlResult<()> {
    connection.run(&format!("BEGIN; DECLARE c CURSOR FOR {BY_FUNCTION}")).await?;
    connection.think().await;
    ones(connection, "FETCH ALL FROM c", ITEMS).await?;
    connection.run("COMMIT").await
}
