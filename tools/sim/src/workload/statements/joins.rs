//! Parallel joins of invoices and their lines. Each invoice has the sum of its lines, and the same lines for ever, so every join
//! knows its rows.

use super::connection::Connection;
use crate::model::Fate;
use types::SqlResult;

pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS region (id int PRIMARY KEY, weight int);
    CREATE TABLE IF NOT EXISTS invoice (id int PRIMARY KEY, region int, total bigint);
    CREATE TABLE IF NOT EXISTS line (invoice bigint, n int, owner int, amount int, PRIMARY KEY (invoice, n));
    INSERT INTO region VALUES (0, 1), (1, 1) ON CONFLICT DO NOTHING;
    INSERT INTO invoice SELECT id, id % 2, 3 FROM generate_series(1, 24) id ON CONFLICT DO NOTHING;
    INSERT INTO line SELECT id, n, id, 1 FROM generate_series(1, 24) id, generate_series(1, 3) n ON CONFLICT DO NOTHING";

pub(crate) const PARALLEL: &str =
    "SET sharddb.parallel_join_rows = 3; SET sharddb.delegation = off";

const INVOICES: i64 = 24;

/// The columns of a line that make a join in place, and one through an exchange.
pub(crate) const KEYS: [&str; 2] = ["invoice", "owner"];

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    let (id, key) = (world.pick(&Vec::from_iter(1..=INVOICES)), world.pick(&KEYS));
    let split = format!(
        "SELECT sharddb.split_table('{}', {})",
        world.pick(&["invoice", "line"]),
        id / 9 * 9
    );
    let done = match world.pick(&[0, 0, 0, 1, 1, 2, 3]) {
        0 => ("join", check(connection, key).await),
        1 => ("charge", connection.run(&charge(id)).await),
        2 => ("join of own writes", check_own_writes(connection, id, key).await),
        _ => ("table split", connection.run(&split).await),
    };

    for (count, what) in
        connection.take_join_counts().into_iter().zip(["rows sent by tasks", "task retry"])
    {
        if count > 0 {
            connection.model().count(what, Fate::Done);
        }
    }
    done
}

pub(crate) fn charge(id: i64) -> String {
    format!(
        "UPDATE invoice SET total = total + 3 WHERE id = {id}; UPDATE line SET amount = amount + 1 WHERE invoice = {id}"
    )
}

/// Queries, each with its rows in ascending order.
pub(crate) fn queries(key: &str) -> [(String, Vec<Vec<i64>>); 4] {
    let lines = (1..=INVOICES).flat_map(|id| (1..=3).map(move |n| vec![id, n, 0])).collect();
    let chain = format!("line l JOIN invoice i ON i.id = l.{key} JOIN region r ON r.id = i.region");
    let partner = format!("SELECT FROM line WHERE {key} = id AND total = 3 * amount");
    [
        (
            format!("SELECT id, n, total - 3 * amount FROM invoice FULL JOIN line ON id = {key}"),
            lines,
        ),
        (
            format!("SELECT sum(weight), max(abs(total - 3 * amount)) FROM {chain}"),
            vec![vec![3 * INVOICES, 0]],
        ),
        // An anti join, and a top-N over an outer join.
        (format!("SELECT count(*) FROM invoice WHERE NOT EXISTS ({partner})"), vec![vec![0]]),
        (
            format!(
                "SELECT id, total - sum(amount) FROM invoice LEFT JOIN line ON id = {key} GROUP BY id, total ORDER BY 2, 1 LIMIT 2"
            ),
            vec![vec![1, 0], vec![2, 0]],
        ),
    ]
}

pub(super) async fn check(connection: &mut Connection, key: &str) -> SqlResult<()> {
    let at: usize = connection.world().pick(&[0, 0, 1, 2, 3]);
    let (query, expected) = queries(key)[at].clone();
    connection.run(PARALLEL).await?;
    let mut found = connection.rows(&query).await?;
    found.sort();
    connection.expect(found == expected, || format!("{query} gives {found:?}"));
    Ok(())
}

async fn check_own_writes(connection: &mut Connection, id: i64, key: &str) -> SqlResult<()> {
    let spills = format!(
        "SET LOCAL sharddb.transaction_spill_bytes = {}",
        connection.world().pick(&[1, 1_000_000])
    );
    let change = format!("UPDATE invoice SET region = 7 WHERE id = {id}");
    connection.run_all(&[PARALLEL.into(), connection.begin_at_any_level(), spills, change]).await?;

    let query = format!(
        "SELECT count(*), count(*) FILTER (WHERE region = 7) FROM invoice JOIN line ON id = {key}"
    );
    let found = connection.row(&query).await?;
    connection.expect(found == [3 * INVOICES, 3], || format!("{query} gives {found:?}"));
    connection.run("ROLLBACK").await
}
