//! A temporary table that each transaction reads often enough to copy it. Every statement finds the acknowledged rows,
//! no refused ones, and their number in row 0, also after a commit of unknown outcome.

use super::connection::{Connection, fate};
use crate::model::Fate;
use std::collections::BTreeMap;
use types::SqlResult;

const TABLE: &str =
    "CREATE TEMP TABLE scratch (k int PRIMARY KEY, n int); INSERT INTO scratch VALUES (0, 0)";

const TRANSACTIONS: i64 = 8;

pub(super) async fn session(connection: &mut Connection) -> SqlResult<()> {
    connection.run(TABLE).await?;
    let mut fates = BTreeMap::new();
    for key in 1..=TRANSACTIONS {
        connection.begin_operation().await;
        let result = insert(connection, key, &mut fates).await;
        fates.insert(key, fate(&result));
        connection.end_operation("temporary row", &result).await?;
    }
    Ok(())
}

async fn insert(
    connection: &mut Connection,
    key: i64,
    fates: &mut BTreeMap<i64, Fate>,
) -> SqlResult<()> {
    let (begin, bytes) =
        (connection.begin_at_any_level(), connection.world().pick(&[1, 1 << 20, 1 << 20]));
    connection
        .run(&format!("{begin}; SET LOCAL sharddb.transaction_spill_bytes = {bytes}"))
        .await?;
    for _ in 0..4 {
        compare(connection, fates).await?;
    }

    connection.think().await;
    connection.run("UPDATE scratch SET n = n + 1 WHERE k = 0").await?;
    connection.run(&format!("INSERT INTO scratch VALUES ({key}, 0)")).await?;
    fates.insert(key, Fate::Done);
    compare(connection, fates).await?;
    connection.run("COMMIT").await
}

async fn compare(connection: &mut Connection, fates: &BTreeMap<i64, Fate>) -> SqlResult<()> {
    let rows = connection.rows("SELECT k, n FROM scratch ORDER BY k").await?;
    let is_counted = rows.first().is_some_and(|first| *first == [0, rows.len() as i64 - 1]);
    let is_allowed =
        fates.iter().all(|(key, fate)| fate.allows(rows.iter().any(|row| row[0] == *key)));
    connection.expect(is_counted && is_allowed, || {
        format!("a temporary table has {rows:?} after {fates:?}")
    });
    Ok(())
}
