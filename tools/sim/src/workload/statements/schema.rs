//! DDL beside writers. Indexes are built and dropped, also concurrently, and the table is rewritten. Every snapshot finds the
//! same rows through an index as without it, a valid unique index has no duplicates, and no acknowledged row is lost.

use super::connection::Connection;
use super::{check_ledger, insert_for_good, two_phase};
use rand::RngExt;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS anchor ();
    CREATE TABLE IF NOT EXISTS item (id bigint PRIMARY KEY, v int NOT NULL, w int NOT NULL, u int);
    INSERT INTO item SELECT id, 0, 0, id FROM generate_series(1, 4) id ON CONFLICT DO NOTHING";

/// The values of `u`, which is unique at times. They are few, so that rows meet.
const KEYS: [i32; 7] = [1, 2, 3, 4, 5, 6, 7];

/// About half a minute.
const JOB_LOOKS_MAX: u32 = 240;

pub(super) const ALL: &str = "SELECT id FROM item";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    let (row, v) = (world.pick(&[1, 2, 3, 4]), world.pick(&[0, 1]));
    let u = world.pick(&KEYS);

    let change = match world.random(|rng| rng.random_range(0..100)) {
        0..28 => {
            let statements =
                in_block_or_alone(connection, format!("INSERT INTO item VALUES ({id}, {v}, 0)"));
            return ("item", insert_for_good(connection, id, &statements).await);
        }
        28..40 => format!("UPDATE item SET v = {v} WHERE id = {row}"),
        40..44 => format!("UPDATE item SET u = {u} WHERE id = {row}"),
        44..50 => format!("UPDATE item SET u = nullif(id, {u}), v = 1 - v WHERE id <= 4"),
        50..70 => return ("ddl", change_table(connection).await),
        70..79 => return ("concurrent ddl", change_concurrently(connection).await),
        79..95 => return ("index", check_index(connection).await),
        _ => return ("items", check_ledger(connection, ALL).await),
    };
    let statements = in_block_or_alone(connection, change);
    ("item", connection.run_all(&statements).await)
}

fn in_block_or_alone(connection: &Connection, statement: String) -> Vec<String> {
    let (begin, commit) = (connection.begin_at_any_level(), "COMMIT".to_owned());
    match connection.world().pick(&[0, 0, 1, 2]) {
        0 => vec![statement],
        1 => vec![begin, statement, commit],
        // It stays open for as long as a build takes.
        _ => vec![begin, statement, "SELECT pg_sleep(0.3)".into(), commit],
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

    build_as_if_large(connection).await?;

    // Either of the last two removes what is wrong with the index.
    check_index(connection).await?;
    if world.chance(0.3) {
        return connection.run(statement).await;
    }

    // Behind another fence, that of the table is unlogged if no writer is there.
    let mut block = vec![connection.begin_at_any_level(), statement.into()];
    if world.chance(0.5) {
        block.insert(1, "LOCK TABLE anchor".into());
    }
    connection.run_all(&block).await?;
    connection.think().await;
    two_phase::commit(connection).await
}

/// Makes most builds use all nodes, or several batches.
async fn build_as_if_large(connection: &mut Connection) -> SqlResult<()> {
    match connection.world().chance(0.6) {
        true => connection.run("SET sharddb.transaction_spill_bytes = 64").await,
        false => Ok(()),
    }
}

/// What ends one of these early leaves an invalid index, which a later one finds, or a job that races with it.
async fn change_concurrently(connection: &mut Connection) -> SqlResult<()> {
    let world = connection.world();
    let (name, kind, columns) = world.pick(&[
        ("item_v", "INDEX", "(v)"),
        ("item_u", "UNIQUE INDEX", "(u) INCLUDE (v)"),
        ("item_u", "UNIQUE INDEX", "(u) INCLUDE (v) WITH (buckets = 3)"),
        ("item_v", "INDEX", "(v, id) WITH (buckets = 3)"),
        ("item_e", "INDEX", "((v * 2))"),
    ]);

    build_as_if_large(connection).await?;
    check_index(connection).await?;
    if world.chance(0.6) {
        connection.run(&format!("DROP INDEX CONCURRENTLY IF EXISTS {name}")).await?;
        check_index(connection).await?;
    }

    // These statements take turns. Three of each client would outlast the end of a run across regions.
    if connection.is_over() {
        return Ok(());
    }
    connection
        .run(&format!("CREATE {kind} CONCURRENTLY IF NOT EXISTS {name} ON item {columns}"))
        .await?;
    if columns.contains("buckets") {
        connection.model().count("hash buckets", crate::model::Fate::Done);
    }

    let how = world.pick(&["", "CONCURRENTLY", "CONCURRENTLY"]);
    if !connection.is_over() {
        connection.run(&format!("REINDEX INDEX {how} {name}")).await?;
    }
    check_index(connection).await
}

/// Reads the rows of each value through the indexes, as far as there are any, and from the table.
async fn check_index(connection: &mut Connection) -> SqlResult<()> {
    let sum =
        |condition: &str| format!("(SELECT sum(id * 3 + v)::bigint FROM item WHERE {condition})");
    let mut pairs = vec![
        ("v = 0".to_owned(), "v + 0 = 0".to_owned()),
        ("v = 1".to_owned(), "v + 0 = 1".to_owned()),
        ("v * 2 = 0".to_owned(), "v + 0 = 0".to_owned()),
        ("v * 2 = 2".to_owned(), "v + 0 = 1".to_owned()),
    ];

    // The buckets of an index are merged.
    let last = |v: &str| format!("id IN (SELECT id FROM item ORDER BY {v} DESC, id DESC LIMIT 3)");
    pairs.push((last("v"), last("v + 0")));

    // A row that a unique index has let in beside another one is not found by its key.
    pairs.extend(KEYS.map(|u| (format!("u = {u}"), format!("u + 0 = {u}"))));
    let sums: Vec<String> = pairs.iter().flat_map(|(a, b)| [sum(a), sum(b)]).collect();
    let first = "(SELECT sum(id)::bigint FROM item WHERE id <= 4)";
    let found = connection.row(&format!("SELECT {first}, {}", sums.join(", "))).await?;

    // The first four rows are always there.
    let is_right = found[0] == 10 && found[1..].chunks(2).all(|pair| pair[0] == pair[1]);
    connection.expect(is_right, || format!("an index and the table differ: {found:?}"));
    Ok(())
}

pub(super) async fn check_at_end(connection: &mut Connection) -> SqlResult<()> {
    let jobs = "SELECT count(*) FILTER (WHERE finished IS NULL), count(*) FILTER (WHERE state = 'succeeded')
        FROM sharddb.jobs WHERE kind = 'index'";
    let mut counts = connection.row(jobs).await?;
    for _ in 0..JOB_LOOKS_MAX {
        if counts[0] > 0 {
            connection.think().await;
            counts = connection.row(jobs).await?;
        }
    }
    connection.expect(counts[0] == 0, || "an index build does not end".into());
    (0..counts[1]).for_each(|_| connection.model().count("index job", crate::model::Fate::Done));

    check_index(connection).await?;
    connection.run("UPDATE item SET w = 0 WHERE id = 1").await?;
    connection.run("BEGIN; LOCK TABLE item; COMMIT").await?;
    check_ledger(connection, ALL).await
}
