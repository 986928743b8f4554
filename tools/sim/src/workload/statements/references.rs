//! Children and their parents. The check of a foreign key locks the parent and leaves it as it is, so a
//! child's commit has an intent that writes nothing. Parents 1 to 3 stay, and so do their children; the others come
//! and go with theirs.

use super::connection::Connection;
use super::{check_ledger, insert_for_good};
use crate::theme::Theme;
use rand::RngExt;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS parent (id int PRIMARY KEY, n int NOT NULL);
    CREATE TABLE IF NOT EXISTS child (
        id bigint PRIMARY KEY, parent int NOT NULL REFERENCES parent ON DELETE CASCADE);
    INSERT INTO parent SELECT id, 0 FROM generate_series(1, 5) id ON CONFLICT DO NOTHING";

/// The children that stay.
pub(super) const LASTING: &str = "SELECT id FROM child WHERE parent <= 3";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    let (any, passing) = (world.pick(&[1, 2, 3, 4, 4, 5, 5]), world.pick(&[4, 5]));
    match world.random(|rng| rng.random_range(0..100)) {
        0..10 if connection.themes().has(Theme::Spills) => {
            ("parent", update_slowly(connection, any).await)
        }
        0..50 => ("child", add_child(connection, id, any).await),
        50..58 => (
            "parent",
            connection.run(&format!("UPDATE parent SET n = n + 1 WHERE id = {any}")).await,
        ),
        58..70 => {
            let delete = match world.pick(&[0, 0, 1, 2]) {
                0 => format!("DELETE FROM parent WHERE id = {passing}"),
                1 => "DELETE FROM parent WHERE id > 3".to_owned(),
                // It fails if the parent has children.
                _ => format!("UPDATE parent SET id = {id} + 6 WHERE id = {passing}"),
            };
            let statements = [connection.begin_at_any_level(), delete, "COMMIT".into()];
            ("parent", connection.run_all(&statements).await)
        }
        70..80 => {
            // An orphan would be hidden once its parent is back.
            let insert = format!("INSERT INTO parent VALUES ({passing}, 0) ON CONFLICT DO NOTHING");
            (
                "parent",
                async {
                    audit(connection).await?;
                    connection.run(&insert).await
                }
                .await,
            )
        }
        80..90 => ("orphans", audit(connection).await),
        _ => ("children", check_ledger(connection, LASTING).await),
    }
}

/// New children share the intent of the update, and a DELETE of the same transaction has to wait for them.
async fn update_slowly(connection: &mut Connection, parent: i32) -> SqlResult<()> {
    connection.run(&format!("BEGIN; UPDATE parent SET n = n + 1 WHERE id = {parent}")).await?;
    connection.think().await;
    if parent > 3 {
        connection.run(&format!("DELETE FROM parent WHERE id = {parent}")).await?;
    }
    connection.run("COMMIT").await
}

async fn add_child(connection: &mut Connection, id: u64, parent: i32) -> SqlResult<()> {
    let insert = |id: i64| format!("INSERT INTO child VALUES ({id}, {parent})");
    let (begin, commit) = (connection.begin_at_any_level(), "COMMIT".to_owned());
    let statements = match connection.world().pick(&[0, 1, 2]) {
        0 => vec![insert(id as i64)],
        1 => vec![begin, insert(id as i64), commit],
        // The return to the savepoint gives up the parent's lock, and the second insert takes it again.
        _ => {
            let (set, undo) = ("SAVEPOINT s".to_owned(), "ROLLBACK TO s".to_owned());
            vec![begin, set, insert(-(id as i64)), undo, insert(id as i64), commit]
        }
    };

    match parent {
        ..=3 => insert_for_good(connection, id, &statements).await,
        _ => connection.run_all(&statements).await,
    }
}

/// No snapshot shows a child without its parent, or one that was taken back.
async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let query =
        "SELECT id, parent FROM child WHERE id < 0 OR parent NOT IN (SELECT id FROM parent)";
    let wrong = connection.rows(query).await?;
    connection.expect(wrong.is_empty(), || format!("children that must not be there: {wrong:?}"));
    Ok(())
}

pub(super) async fn check_at_end(connection: &mut Connection) -> SqlResult<()> {
    connection.run("UPDATE parent SET n = n + 1").await?;
    audit(connection).await?;
    check_ledger(connection, LASTING).await
}
