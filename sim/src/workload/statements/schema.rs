//! DDL beside writers. An index is built and dropped, and the table is rewritten. Every snapshot finds the same rows
//! through the index as without it, and no acknowledged row is lost.

use super::connection::Connection;
use super::{check_ledger, insert_for_good};
use rand::Rng;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS item (id bigint PRIMARY KEY, v int NOT NULL, w int NOT NULL);
    INSERT INTO item SELECT id, 0, 0 FROM generate_series(1, 4) id ON CONFLICT DO NOTHING";

const ALL: &str = "SELECT id FROM item";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    let (row, v) = (world.pick(&[1, 2, 3, 4]), world.pick(&[0, 1]));
    match world.random(|rng| rng.random_range(0..100)) {
        0..40 => {
            let statements =
                in_block_or_alone(connection, format!("INSERT INTO item VALUES ({id}, {v}, 0)"));
            ("item", insert_for_good(connection, id, &statements).await)
        }
        40..55 => {
            let statements =
                in_block_or_alone(connection, format!("UPDATE item SET v = {v} WHERE id = {row}"));
            ("item", connection.run_all(&statements).await)
        }
        55..75 => ("ddl", change_table(connection).await),
        75..92 => ("index", check_index(connection).await),
        _ => ("items", check_ledger(connection, ALL).await),
    }
}

fn in_block_or_alone(connection: &Connection, statement: String) -> Vec<String> {
    match connection.world().chance(0.5) {
        true => vec![connection.begin_at_any_level(), statement, "COMMIT".into()],
        false => vec![statement],
    }
}

async fn change_table(connection: &mut Connection) -> SqlResult<()> {
    let world = connection.world();
    let statement = world.pick(&[
        "CREATE INDEX IF NOT EXISTS item_v ON item (v)",
        "CREATE INDEX IF NOT EXISTS item_v ON item (v)",
        "DROP INDEX IF EXISTS item_v",
        "ALTER TABLE item ALTER w TYPE bigint USING w + 1",
    ]);

    // Either of the last two removes what is wrong with the index.
    check_index(connection).await?;
    if world.chance(0.3) {
        return connection.run(statement).await;
    }
    connection.run_all(&[connection.begin_at_any_level(), statement.into()]).await?;
    connection.think().await;
    connection.run("COMMIT").await
}

/// Reads the rows of each value through the index, if there is one, and from the table.
async fn check_index(connection: &mut Connection) -> SqlResult<()> {
    let sum = |condition: &str| format!("(SELECT sum(id)::bigint FROM item WHERE {condition})");
    let sums = ["v = 0", "v = 1", "v + 0 = 0", "v + 0 = 1", "id <= 4"].map(sum);
    let found = connection.row(&format!("SELECT {}", sums.join(", "))).await?;

    // The first four rows are always there.
    let is_right = found[..2] == found[2..4] && found[4] == 10;
    connection.expect(is_right, || format!("the index and the table differ: {found:?}"));
    Ok(())
}

pub(super) async fn check_at_end(connection: &mut Connection) -> SqlResult<()> {
    check_index(connection).await?;
    connection.run("UPDATE item SET w = 0 WHERE id = 1").await?;
    connection.run("BEGIN; LOCK TABLE item; COMMIT").await?;
    check_ledger(connection, ALL).await
}
