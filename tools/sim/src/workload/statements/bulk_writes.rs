//! UPDATEs and DELETEs that run at the shards, beside writers of single rows. Each transaction adds the row counts of its
//! statements to a total, which every snapshot must find equal to the tables and their indexes.

use super::connection::Connection;
use types::SqlResult;

pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS shelf (id int PRIMARY KEY, n int NOT NULL);
    CREATE INDEX IF NOT EXISTS shelf_n ON shelf (n);
    CREATE TABLE IF NOT EXISTS parcel (id int PRIMARY KEY, code int UNIQUE);
    CREATE TABLE IF NOT EXISTS total (id int PRIMARY KEY, n bigint, parcels bigint);
    INSERT INTO shelf SELECT id, 0 FROM generate_series(0, 15) id ON CONFLICT DO NOTHING;
    INSERT INTO total VALUES (0, 0, 0) ON CONFLICT DO NOTHING";

/// Three equal sums, and three equal counts.
pub(crate) const AUDIT: &str = "SELECT
    n, (SELECT sum(n) FROM shelf), (SELECT sum(n) FROM (SELECT n FROM shelf ORDER BY n LIMIT 99) i),
    parcels, (SELECT count(*) FROM parcel), (SELECT count(code) FROM (SELECT code FROM parcel ORDER BY code LIMIT 99) i)
    FROM total";

/// Runs a statement, and then assigns to the total with its row count `c`.
pub(crate) fn counted(statement: &str, assignment: &str) -> String {
    format!(
        "DO $$ DECLARE c bigint; BEGIN {statement}; GET DIAGNOSTICS c = ROW_COUNT;
        UPDATE total SET {assignment} WHERE id = 0; END $$"
    )
}

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection) -> (&'static str, SqlResult<()>) {
    let (world, insert) =
        (connection.world(), "INSERT INTO parcel SELECT g, -g FROM generate_series(0, 15) g");
    let row = world.pick(&[0, 0, 3, 8, 13]);
    let (what, text) = match world.pick(&[0, 0, 0, 1, 2, 3, 3, 4, 4]) {
        0 => (
            "bulk update",
            counted(&format!("UPDATE shelf SET n = n + 1 WHERE id % 32 >= {row}"), "n = n + c"),
        ),
        1 => (
            "row update",
            counted(&format!("UPDATE shelf SET n = n + 1 WHERE id = {row}"), "n = n + c"),
        ),
        2 => ("row move", format!("UPDATE shelf SET id = id # 32 WHERE id % 32 = {row}")),

        3 => (
            "bulk delete",
            counted(&format!("DELETE FROM parcel WHERE id % 32 >= {row}"), "parcels = parcels - c"),
        ),
        _ => (
            "refill",
            counted(&format!("{insert} ON CONFLICT DO NOTHING"), "parcels = parcels + c"),
        ),
    };
    (what, write(connection, &text).await)
}

async fn write(connection: &mut Connection, text: &str) -> SqlResult<()> {
    connection.run(&connection.begin_at_any_level()).await?;
    if connection.world().chance(0.3) {
        connection.run(&format!("SAVEPOINT s; {text}; ROLLBACK TO s")).await?;
    }
    if connection.world().chance(0.9) {
        connection.run(text).await?;
    }
    connection.run("COMMIT").await?;
    audit(connection).await
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let found = connection.row(AUDIT).await?;
    let agrees = found.chunks(3).all(|three| three.iter().all(|own| *own == three[0]));
    connection.expect(agrees, || format!("totals, tables and indexes differ: {found:?}"));
    Ok(())
}
