//! An outbox that a replication slot reads. Each commit comes once and whole, in the order of its statements and without
//! what it has rolled back, at positions that no other change has.

use super::connection::Connection;
use super::{check_ledger, insert_for_good};
use std::collections::BTreeSet;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS outbox (id bigint PRIMARY KEY, n int DEFAULT 0);
    DROP PUBLICATION IF EXISTS p; CREATE PUBLICATION p FOR TABLE outbox (id); COMMIT;
    SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
    SELECT pg_create_logical_replication_slot('s', 'pgoutput')";

/// Insertions, deletions and commits: the letter of each message, its row and its position.
const MESSAGES: &str = "
    SELECT get_byte(data, 0) AS letter,
        CASE get_byte(data, 0) WHEN 67 THEN 0 ELSE encode(substr(data, 14), 'escape')::bigint END AS id,
        (lsn - '0/0')::bigint
    FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', 'p')
    WHERE chr(get_byte(data, 0)) NOT IN ('B', 'R')";

/// Added to an id, it names a row that its transaction deletes again.
const TRANSIENT: i64 = 1 << 50;

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    match connection.world().pick(&[0, 1, 1, 2, 2, 2, 2, 2]) {
        0 => ("slot", audit(connection).await),
        1 => ("event", insert_for_good(connection, id, &[insert(id as i64)]).await),
        _ => ("events", write_events(connection, id as i64).await),
    }
}

fn insert(id: i64) -> String {
    format!("INSERT INTO outbox (id) VALUES ({id})")
}

async fn write_events(connection: &mut Connection, id: i64) -> SqlResult<()> {
    let spill_bytes = connection.world().pick(&[1, 1_000_000]);
    let statements = [
        format!("SET sharddb.transaction_spill_bytes = {spill_bytes}"),
        connection.begin_at_any_level(),
        insert(id + TRANSIENT),
        format!("SAVEPOINT s; {}; ROLLBACK TO s", insert(-1 - id)),
        insert(id),
        format!("DELETE FROM outbox WHERE id = {}", id + TRANSIENT),
        "COMMIT".into(),
    ];
    insert_for_good(connection, id as u64, &statements).await
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let stored = connection.rows("SELECT id FROM outbox").await?;
    let messages = connection.rows(MESSAGES).await?;
    let (mut ids, mut positions) = (BTreeSet::new(), BTreeSet::new());
    for sent in messages.split_inclusive(|message| message[0] == i64::from(b'C')) {
        let id = sent[0][1] % TRANSIENT;
        let found: Vec<_> = sent.iter().map(|message| (message[0] as u8, message[1])).collect();
        let whole = [(b'I', id + TRANSIENT), (b'I', id), (b'D', id + TRANSIENT), (b'C', 0)];
        let is_whole = id >= 0 && (found == whole || found == [whole[1], whole[3]]);
        let is_placed = sent.is_sorted_by(|a, b| a[2] < b[2])
            && sent.iter().rev().skip(1).all(|change| positions.insert(change[2]));
        connection
            .expect(is_whole && is_placed && ids.insert(id), || format!("the slot sends {sent:?}"));
    }

    let missing = stored.iter().find(|row| !ids.contains(&row[0]));
    connection.expect(missing.is_none(), || format!("the slot lacks {missing:?}"));
    let again = connection.rows(MESSAGES).await?;
    connection
        .expect(again.starts_with(&messages), || format!("{messages:?} come again as {again:?}"));
    check_ledger(connection, &format!("SELECT id FROM ({MESSAGES}) m WHERE letter = 73")).await
}
