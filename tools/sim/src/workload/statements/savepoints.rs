//! Random writes, savepoints and rollbacks in a transaction that spills. It owns some rows, which must always be those of
//! its model, also after a statement has failed. All transactions count in shared rows, so that statements run again.

use super::connection::{Connection, fate};
use std::collections::BTreeMap;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS draft (k int, owner bigint, n int, PRIMARY KEY (k, owner));
    CREATE INDEX IF NOT EXISTS by_owner ON draft (owner, n);
    INSERT INTO draft SELECT k, -1, 0 FROM generate_series(1, 4) k ON CONFLICT DO NOTHING; COMMIT;
    SELECT sharddb.split_table('draft', 3)";

/// `n` by `k`. Row 0 says how often the transaction has counted.
type Rows = BTreeMap<i64, i64>;

pub(super) async fn one(connection: &mut Connection, id: u64) -> SqlResult<()> {
    let world = connection.world();
    let (bytes, begin) = (world.pick(&[1, 1, 600]), connection.begin_at_any_level());
    connection
        .run(&format!("{begin}; SET LOCAL sharddb.transaction_spill_bytes = {bytes}; SAVEPOINT s"))
        .await?;

    let (mut rows, mut saved) = (Rows::new(), vec![Rows::new()]);
    for _ in 0..world.pick(&[2, 4, 6]) {
        let statement =
            write(world.pick(&[0, 0, 1, 1, 2, 3, 4, 5]), world.pick(&[1, 2, 3]), id, &mut rows);
        if connection.run(&statement).await.is_err() || world.chance(0.3) {
            let result = connection.run("ROLLBACK TO s").await;
            connection.model().count("rollback of spills", fate(&result));
            result?;
            rows = saved.last().cloned().unwrap_or_default();
            compare(connection, id, &rows).await?;
        } else if saved.len() > 1 && world.chance(0.3) {
            connection.run("RELEASE s").await?;
            saved.pop();
        } else if world.chance(0.6) {
            connection.run("SAVEPOINT s").await?;
            saved.push(rows.clone());
        }
    }

    connection.think().await;
    connection.run("COMMIT").await?;
    compare(connection, id, &rows).await?;
    audit(connection).await
}

/// A statement of some kind, which the model carries out.
fn write(kind: u32, first: i64, id: u64, rows: &mut Rows) -> String {
    let (keys, add) = (format!("generate_series({first}, 4) g"), "UPDATE SET n = draft.n + 1");
    let upsert =
        format!("INSERT INTO draft SELECT g, {id}, 1 FROM {keys} ON CONFLICT (k, owner) DO {add}");
    match kind {
        0 | 1 => (first..=4).for_each(|k| *rows.entry(k).or_default() += 1),
        2 => rows.retain(|k, _| *k <= first),
        3 => *rows.entry(0).or_default() += 1,
        _ => {}
    }

    match kind {
        0 => upsert,
        1 => format!(
            "MERGE INTO draft USING {keys} ON k = g AND owner = {id}
             WHEN MATCHED THEN {add} WHEN NOT MATCHED THEN INSERT VALUES (g, {id}, 1)"
        ),
        2 => format!("DELETE FROM draft WHERE owner = {id} AND k > {first}"),
        3 => format!(
            "WITH own AS (INSERT INTO draft VALUES (0, {id}, 1) ON CONFLICT (k, owner) DO {add} RETURNING k)
             UPDATE draft SET n = n + 1 FROM own WHERE owner = -1 AND draft.k > own.k"
        ),
        4 => format!("DO $$ BEGIN {upsert}; RAISE no_data_found; EXCEPTION WHEN no_data_found THEN NULL; END $$"),
        _ => format!("INSERT INTO draft VALUES (9, {id}, 9), ({first}, -1, 9)"),
    }
}

async fn compare(connection: &mut Connection, id: u64, rows: &Rows) -> SqlResult<()> {
    for owner in ["owner", "owner + 0"] {
        let found = connection
            .rows(&format!("SELECT k, n FROM draft WHERE {owner} = {id} ORDER BY k"))
            .await?;
        let is_equal = found.iter().map(|row| (&row[0], &row[1])).eq(rows);
        connection
            .expect(is_equal, || format!("the rows of {owner} {id} are {found:?}, not {rows:?}"));
    }
    Ok(())
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let counts =
        "SELECT min(n), max(n), (SELECT sum(n) FROM draft WHERE k = 0) FROM draft WHERE owner = -1";
    let found = connection.row(counts).await?;
    connection.expect(found == [found[0]; 3], || format!("the counts differ: {found:?}"));
    Ok(())
}
