//! What a slot sends of a transaction, held against what PostgreSQL sends of it.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::past::{failure, run};
use crate::postgres::Postgres;
use futures::SinkExt;
use replication::pgoutput::{Message, OldRow, Value};
use std::collections::{BTreeMap, BTreeSet};
use tokio_postgres::Client;

const CREATE_SLOT: &str = "SELECT pg_create_logical_replication_slot('s', 'pgoutput')";

/// `verb` is `peek` or `get`.
async fn messages(client: &Client, verb: &str) -> Vec<(u64, Message)> {
    let query = format!(
        "SELECT (lsn - '0/0')::int8, data FROM pg_logical_slot_{verb}_binary_changes('s', NULL, NULL,
         VARIADIC ARRAY['proto_version', '1', 'publication_names', 'p'])"
    );
    let decode = |row: &tokio_postgres::Row| {
        let message = Message::decode(row.get::<_, Vec<u8>>(1).into()).expect("decodes");
        (row.get::<_, i64>(0) as u64, message.expect("a known message"))
    };
    client.query(&query, &[]).await.expect("reads").iter().map(decode).collect()
}

/// Consumes the slot: a line for each change and each commit, without OIDs and times. Checks the positions.
pub(crate) async fn changes(client: &Client) -> Vec<String> {
    let (mut relations, mut lines) = (BTreeMap::new(), Vec::new());
    let (mut last, mut used) = (0, BTreeSet::new());
    for (at, message) in messages(client, "get").await {
        let name = |oid: u32| relations.get(&oid).map_or("unknown", String::as_str);
        lines.push(match message {
            Message::Relation(own) => {
                let columns = own
                    .columns
                    .iter()
                    .map(|own| format!("{}{}", own.name, if own.is_key { "*" } else { "" }));
                relations.insert(
                    own.oid,
                    format!("{}({})", own.name, columns.collect::<Vec<_>>().join(",")),
                );
                continue;
            }
            Message::Begin { .. } | Message::Type { .. } => continue,
            Message::Commit { commit, .. } => {
                assert!(std::mem::take(&mut last) < commit.0);
                lines.push("COMMIT".into());
                continue;
            }
            Message::Insert { relation, new } => format!("I {} {}", name(relation), shown(&new)),
            Message::Update { relation, old, new } => {
                format!(
                    "U {} {}{}",
                    name(relation),
                    old.map(shown_old).unwrap_or_default(),
                    shown(&new)
                )
            }
            Message::Delete { relation, old } => format!("D {} {}", name(relation), shown_old(old)),
            Message::Truncate { relations, cascades, restarts_identity } => {
                let names: Vec<_> = relations.into_iter().map(name).collect();
                format!("T {} {cascades} {restarts_identity}", names.join(" "))
            }
        });

        // PostgreSQL gives the rows of a COPY one position for each page.
        if at > u64::from(u32::MAX) {
            assert!(at > std::mem::replace(&mut last, at) && used.insert(at), "{:?}", lines.last());
        }
    }
    lines
}

fn shown(values: &[Value]) -> String {
    let text = |value: &Value| match value {
        Value::Text(text) => String::from_utf8_lossy(text).into_owned(),
        other => format!("{other:?}"),
    };
    values.iter().map(text).collect::<Vec<_>>().join(",")
}

fn shown_old(old: OldRow) -> String {
    format!("{}[{}]", if old.is_whole { "row" } else { "key" }, shown(&old.values))
}

const SCHEMA: &str = "CREATE TABLE t (id int PRIMARY KEY, v text);
    CREATE TABLE c (id serial PRIMARY KEY, t int REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE);
    CREATE TABLE bare (id int, v text); CREATE TABLE quiet (id int PRIMARY KEY);
    CREATE TABLE parted (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF parted DEFAULT;
    CREATE SCHEMA whole; CREATE PUBLICATION p FOR TABLE t, c, bare, parted, TABLES IN SCHEMA whole";

const TRANSACTIONS: &[&str] = &[
    "INSERT INTO t VALUES (3, 'c'), (1, 'a'); INSERT INTO c (t) VALUES (1); INSERT INTO t VALUES (2, 'b')",
    "INSERT INTO t VALUES (9, 'outbox'); DELETE FROM t WHERE id = 9",
    "UPDATE t SET v = 'x' WHERE id = 2; INSERT INTO quiet VALUES (1); UPDATE t SET v = 'b' WHERE id = 2",
    "UPDATE t SET id = 4 WHERE id = 3",
    "UPDATE t SET id = 5 WHERE id = 1; DELETE FROM t WHERE id = 5",
    "INSERT INTO t VALUES (7, 'new'), (2, 'met') ON CONFLICT (id) DO UPDATE SET v = excluded.v",
    "MERGE INTO t USING (VALUES (7), (8)) s (id) ON t.id = s.id WHEN MATCHED THEN DELETE WHEN NOT MATCHED THEN INSERT VALUES (s.id)",
    "BEGIN; INSERT INTO bare VALUES (1, 'A'); ALTER TABLE bare RENAME v TO w; SAVEPOINT a; INSERT INTO bare VALUES (-1); SAVEPOINT b;
     ALTER TABLE bare ADD never int; INSERT INTO bare VALUES (-2); ROLLBACK TO b; INSERT INTO bare VALUES (-3); ROLLBACK TO a;
     INSERT INTO bare VALUES (2, 'B'); SAVEPOINT c; TRUNCATE bare; ROLLBACK TO c; COMMIT",
    "DO $$ BEGIN FOR i IN 6..9 LOOP BEGIN INSERT INTO bare VALUES (i); INSERT INTO t VALUES (i);
     EXCEPTION WHEN unique_violation THEN END; END LOOP; END $$",
    "UPDATE t SET v = 'A' WHERE id = 2; CREATE INDEX ON t (lower(v))",
    "UPDATE t SET v = v WHERE id = 2",
    "CREATE INDEX CONCURRENTLY ON bare (lower(w))",
    "REINDEX TABLE t",
    "DELETE FROM t WHERE id = 6; ALTER TABLE t ADD n int DEFAULT 1; INSERT INTO t VALUES (6); ALTER TABLE t ALTER n TYPE text USING n || '!';
     UPDATE t SET v = 'y' WHERE id = 6; ALTER TABLE t DROP n",
    "ALTER TABLE bare REPLICA IDENTITY FULL; DELETE FROM bare WHERE id = 1; ALTER TABLE bare REPLICA IDENTITY DEFAULT",
    "ALTER PUBLICATION p DROP TABLE bare; INSERT INTO bare VALUES (-4); ALTER PUBLICATION p ADD TABLE bare",
    "INSERT INTO quiet VALUES (2); ALTER PUBLICATION p ADD TABLE quiet; INSERT INTO quiet VALUES (3)",
    "CREATE TABLE n (LIKE quiet); INSERT INTO n TABLE quiet; DROP TABLE quiet; ALTER TABLE n RENAME TO quiet; ALTER PUBLICATION p ADD TABLE quiet",
    "CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE whole.brief AS SELECT 'sad'::mood m; ALTER TYPE mood RENAME VALUE 'sad' TO 'glad';
     INSERT INTO whole.brief VALUES ('glad'); DROP TABLE whole.brief; DROP TYPE mood",
    "INSERT INTO parted VALUES (1, 'a'); UPDATE parted SET id = 11; ALTER TABLE parted DETACH PARTITION high; DELETE FROM high",
    "ALTER PUBLICATION p SET (publish_via_partition_root); INSERT INTO low VALUES (2); TRUNCATE low; TRUNCATE parted",
    "INSERT INTO t VALUES (20); TRUNCATE bare, t RESTART IDENTITY CASCADE; INSERT INTO t VALUES (21)",
    "BEGIN; INSERT INTO t VALUES (31), (30); DELETE FROM t WHERE id = 31; PREPARE TRANSACTION 'x'",
    "INSERT INTO t VALUES (32)",
    "COMMIT PREPARED 'x'",
    "INSERT INTO low VALUES (1, repeat('long', 200000)), (2, 'short')",
    "COPY t FROM STDIN",
    "BEGIN; TRUNCATE bare",
    "COPY bare FROM STDIN",
    "COMMIT",
];

/// Runs all of [`TRANSACTIONS`] in a new database.
async fn decoded(url: &str, database: &str, settings: &str) -> Vec<String> {
    run(&connect_to(url).await.expect("connects"), &format!("CREATE DATABASE {database}")).await;
    let client = connect_to(&crate::backup::in_database(url, database)).await.expect("connects");
    for text in [SCHEMA, settings, CREATE_SLOT].iter().chain(TRANSACTIONS) {
        if !text.starts_with("COPY") {
            run(&client, text).await;
            continue;
        }
        let data: String = (100..400).rev().map(|id| format!("{id}\t{id:0500}\n")).collect();
        let mut sink = std::pin::pin!(client.copy_in(*text).await.expect("begins"));
        sink.send(bytes::Bytes::from(data)).await.expect("sends");
        sink.finish().await.expect("ends");
    }

    let lines = changes(&client).await;
    run(&client, "SELECT pg_drop_replication_slot('s')").await;
    lines
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transactions_come_as_from_postgresql() {
    let server = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let (wanted, cluster) = (decoded(&server.url(), "control", "").await, Cluster::start(3).await);
    assert!(wanted.len() > 650);

    let spills = "SET sharddb.transaction_spill_bytes = 1; SELECT sharddb.split_table('t', '3')";
    let buckets =
        "ALTER TABLE t DROP CONSTRAINT t_pkey CASCADE, ADD PRIMARY KEY (id) WITH (buckets = 4);
        ALTER TABLE c ADD FOREIGN KEY (t) REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE";
    let large = "SET sharddb.inline_bytes_max = 0";
    for (database, settings) in
        [("plain", ""), ("spilling", spills), ("buckets", buckets), ("large", large)]
    {
        let found = decoded(&cluster.url(1), database, settings).await;
        for (at, line) in wanted.iter().enumerate() {
            assert_eq!(
                found.get(at),
                Some(line),
                "{database}, after {:?}",
                found.get(at.saturating_sub(3)..at)
            );
        }
        assert_eq!(found.len(), wanted.len());
    }
}

async fn with_slot(cluster: &Cluster) -> Client {
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); INSERT INTO t VALUES (1, 1), (2, 2); CREATE PUBLICATION p FOR TABLE t").await;
    run(&client, CREATE_SLOT).await;
    client
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_that_is_confirmed_in_part_comes_again_at_the_same_positions() {
    let mut cluster = Cluster::start(1).await;
    let client = with_slot(&cluster).await;
    let xid = value(
        &client,
        "INSERT INTO t SELECT generate_series(10, 109); SELECT pg_current_xact_id()::xid",
    )
    .await;
    run(&client, "DELETE FROM t WHERE id = 1").await;
    let first = messages(&client, "peek").await;
    assert!(matches!(first[0].1, Message::Begin { xid: sent, .. } if sent.to_string() == xid));
    assert!(first.is_sorted_by_key(|(at, _)| *at));

    run(
        &client,
        &format!("SELECT pg_replication_slot_advance('s', '0/1'::pg_lsn + {})", first[101].0),
    )
    .await;
    cluster.kill(0);
    cluster.restart(0);
    let client = cluster.client(0).await;
    assert_eq!(messages(&client, "get").await, first);

    let counted = "SELECT slot_name, total_txns, total_bytes > 0, stats_reset IS NULL FROM pg_stat_replication_slots";
    assert_eq!(rows(&client, counted).await, [["s", "4", "t", "t"]]);
    run(&client, "SELECT pg_stat_reset_replication_slot(NULL)").await;
    assert_eq!(rows(&client, counted).await, [["s", "0", "f", "f"]]);
    assert_eq!(failure(&client, "SELECT pg_stat_reset_replication_slot('none')").await, "22023");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_that_pass_keys_on_can_be_applied_one_by_one() {
    let cluster = Cluster::start(1).await;
    let client = with_slot(&cluster).await;
    run(&client, "UPDATE t SET id = id + 1; UPDATE t SET u = 3 - u").await;
    let shifted = ["U t(id*,u) key[2,Null]3,2", "U t(id*,u) key[1,Null]2,1"];
    let swapped = ["D t(id*,u) key[2,Null]", "U t(id*,u) 3,1", "I t(id*,u) 2,2", "COMMIT"];
    assert_eq!(changes(&client).await, [&shifted[..], &swapped].concat());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_that_runs_again_is_sent_once() {
    let cluster = Cluster::start(1).await;
    let (client, other) = (with_slot(&cluster).await, cluster.client(0).await);
    run(&other, "BEGIN; UPDATE t SET u = 10 WHERE id = 1").await;
    let waiting = "BEGIN; WITH n AS (INSERT INTO t VALUES (3, 3) RETURNING u) UPDATE t SET u = t.u + n.u FROM n WHERE id = n.u - 2; COMMIT";
    let release = async {
        let waits = "SELECT count(*) > 0 FROM pg_locks WHERE NOT granted";
        eventually("a wait", async || value(&other, waits).await == "t").await;
        run(&other, "COMMIT").await;
    };

    tokio::join!(run(&client, waiting), release);
    assert_eq!(
        changes(&client).await,
        ["U t(id*,u) 1,10", "COMMIT", "I t(id*,u) 3,3", "U t(id*,u) 1,13", "COMMIT"]
    );
}

/// A snapshot does not wait for open transactions, so a subscriber's first copy would lack these rows.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_that_is_published_beside_its_writer_loses_no_change() {
    let cluster = Cluster::start(1).await;
    let (client, writer) = (with_slot(&cluster).await, cluster.client(0).await);
    run(&client, "CREATE SCHEMA late; CREATE TABLE late.l (id int PRIMARY KEY)").await;
    run(&writer, "BEGIN; INSERT INTO late.l VALUES (1), (2); INSERT INTO t VALUES (4), (3)").await;
    run(&client, "ALTER PUBLICATION p ADD TABLES IN SCHEMA late").await;
    run(&writer, "DELETE FROM late.l WHERE id = 1; INSERT INTO late.l VALUES (3); COMMIT").await;
    assert_eq!(
        changes(&client).await,
        ["I t(id*,u) 4,Null", "I t(id*,u) 3,Null", "I l(id*) 2", "I l(id*) 3", "COMMIT"]
    );
}

#[test]
fn stored_change_logs_stay_readable() {
    testkit::kept_bytes! {
        "change_log_header": base::change_log::LogHeader,
        "change_log_entry": base::change_log::LogEntry,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ranges_that_make_room_for_each_other_stay_updates() {
    let cluster = Cluster::start(1).await;
    let client = with_slot(&cluster).await;
    run(&client, "CREATE TABLE e (id int PRIMARY KEY, r int4range, EXCLUDE USING gist (r WITH &&)); INSERT INTO e VALUES (1, '[0,2)'), (2, '[2,4)')").await;
    run(&client, "ALTER PUBLICATION p ADD TABLE e").await;
    for step in [1, -1] {
        run(&client, &format!("UPDATE e SET r = int4range(lower(r) + {step}, upper(r) + {step})"))
            .await;
    }

    let mut found = changes(&client).await;
    found.retain(|line| line.contains(" e("));
    assert_eq!(
        found,
        ["2,[3,5)", "1,[1,3)", "1,[0,2)", "2,[2,4)"].map(|row| format!("U e(id*,r) {row}"))
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn transaction_ids_fit_snapshots() {
    let cluster = Cluster::start(1).await;
    let client = with_slot(&cluster).await;
    let before = value(&client, "SELECT pg_current_snapshot()").await;
    run(&client, "INSERT INTO t VALUES (10)").await;
    run(&client, "UPDATE t SET u = 10 WHERE id = 10").await;
    run(&client, "DELETE FROM t WHERE id = 10").await;
    let after = value(&client, "SELECT pg_current_snapshot()").await;

    // Time passes between these statements, but only transactions move the ids.
    let next = types::Snapshot::parse(&before).expect("a snapshot").next as u32;
    let mut distances = Vec::new();
    for (_, message) in messages(&client, "get").await {
        let Message::Begin { commit, xid, .. } = message else { continue };
        assert!(!is_visible(xid, &before) && is_visible(xid, &after));
        distances.push(xid.wrapping_sub(next) / 2);

        let by_position = format!("SELECT pg_visible_in_snapshot('{}', '{before}')", commit.0);
        assert_eq!(failure(&client, &by_position).await, "0A000");
    }
    assert_eq!(distances, [0, 1, 2]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_tells_what_became_of_a_transaction() {
    let mut cluster = Cluster::start(3).await;
    let (other, mut ids) = (cluster.client(1).await, Vec::new());
    run(&other, "CREATE TABLE t (a int)").await;

    let mut sessions = Vec::new();
    for (work, end) in [
        ("INSERT INTO t VALUES (1)", "COMMIT"),
        ("", "COMMIT"),
        ("INSERT INTO t VALUES (2)", "ROLLBACK"),
        ("INSERT INTO t VALUES (3)", "PREPARE TRANSACTION 'x'"),
        ("INSERT INTO t VALUES (4)", ""),
    ] {
        let session = cluster.client(0).await;
        ids.push(value(&session, &format!("BEGIN; {work}; SELECT txid_current()")).await);
        run(&session, end).await;
        sessions.push(session);
    }

    let ask = format!("SELECT txid_status(id) FROM unnest(ARRAY[{}]) id", ids.join(","));
    let ended = ["committed", "committed", "aborted"];
    assert_eq!(rows(&other, &ask).await.concat(), [&ended[..], &["in progress"; 2]].concat());

    cluster.kill(0);
    cluster.restart(0);
    let restarted = cluster.client(0).await;
    run(&restarted, "COMMIT PREPARED 'x'").await;
    for client in [restarted, cluster.client(2).await] {
        let expected = [&ended[..], &["committed", "aborted"]].concat();
        assert_eq!(rows(&client, &ask).await.concat(), expected);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_refuses_to_judge_the_stream_of_a_node_that_has_died() {
    let mut cluster = Cluster::start(3).await;
    let reader = cluster.client(1).await;
    run(&reader, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t").await;
    run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t").await;
    run(&cluster.client(0).await, "INSERT INTO t VALUES (1)").await;

    cluster.kill(0);
    cluster.restart(0);
    run(&cluster.client(0).await, "INSERT INTO t VALUES (2)").await;
    assert_eq!(crate::past::failure(&reader, "SELECT pg_current_snapshot()").await, "40001");
    run(&reader, "ROLLBACK; SELECT pg_current_snapshot()").await;

    // The node counts as dead before the call, which so does not wait for it.
    run(&reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t").await;
    run(&cluster.client(0).await, "INSERT INTO t VALUES (3)").await;
    cluster.kill(0);
    let other = cluster.client(2).await;
    let live = "SELECT count(*) FROM sharddb.nodes WHERE is_live";
    crate::common::eventually("it is dead", async || value(&other, live).await == "2").await;
    assert_eq!(crate::past::failure(&reader, "SELECT pg_current_snapshot()").await, "40001");
}

/// Judges the 32 bits of the stream as a sync service does.
fn is_visible(xid: u32, snapshot: &str) -> bool {
    let snapshot = types::Snapshot::parse(snapshot).expect("a snapshot");
    (xid.wrapping_sub(snapshot.next as u32) as i32) < 0
        && snapshot.running.iter().all(|running| *running as u32 != xid)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_and_the_stream_behind_it_have_each_row_once() {
    let cluster = Cluster::start(3).await;
    let (reader, holder) = (with_slot(&cluster).await, cluster.client(1).await);
    let snapshot = async || {
        let sql = "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_snapshot(); SELECT id FROM t; COMMIT";
        let begun = std::time::Instant::now();
        let copy = rows(&reader, sql).await.concat();

        // After half a second a snapshot gives up waiting for a commit under way, and lists it.
        (copy, begun.elapsed().as_millis() >= 500)
    };
    run(
        &holder,
        "BEGIN; SELECT txid_current(); INSERT INTO t VALUES (98); PREPARE TRANSACTION 'late'",
    )
    .await;
    run(&holder, "BEGIN; SELECT txid_current(); INSERT INTO t VALUES (99)").await;

    // Snapshots are taken amid commits, of which some have ids of their own.
    let write = async |node: usize| {
        let client = cluster.client(node).await;
        for id in (1..=60).map(|n| n * 100 + node) {
            let asks = if id % 300 < 100 { "SELECT txid_current();" } else { "" };
            run(&client, &format!("{asks} INSERT INTO t VALUES ({id})")).await;
        }
    };
    let read = async {
        let mut copies = Vec::new();
        while copies.len() < 40 {
            copies.push(snapshot().await);
        }
        copies
    };
    let (.., mut copies) = tokio::join!(write(0), write(1), write(2), read);
    run(&holder, "COMMIT").await;
    run(&holder, "COMMIT PREPARED 'late'").await;
    copies.push(snapshot().await);

    let (mut current, mut count) = (0, 0);
    for (_, message) in messages(&reader, "get").await {
        match message {
            Message::Begin { xid, .. } => current = xid,
            Message::Insert { new, .. } => {
                let Value::Text(id) = &new[0] else { panic!("{new:?}") };
                for (copy, may_list_more) in &copies {
                    let has_row = copy[1..].iter().any(|own| own.as_bytes() == &id[..]);
                    assert!(
                        is_visible(current, &copy[0]) == has_row || has_row && *may_list_more,
                        "{id:?} by {current} in {}",
                        copy[0]
                    );
                }
                count += 1;
            }
            _ => {}
        }
    }
    assert_eq!(count, 182);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renamed_publication_loses_no_change() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION old FOR TABLE t").await;
    for statement in [
        CREATE_SLOT,
        "INSERT INTO t VALUES (1)",
        "ALTER PUBLICATION old RENAME TO p",
        "INSERT INTO t VALUES (2), (3)",
    ] {
        run(&client, statement).await;
    }
    let sent = changes(&client).await;
    assert_eq!(sent.iter().map(|line| &line[..1]).collect::<String>(), "ICIIC", "{sent:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slot_goes_with_its_database() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE DATABASE gone").await;
    let url = crate::backup::in_database(&cluster.url(0), "gone");
    run(&connect_to(&url).await.expect("connects"), CREATE_SLOT).await;
    run(&client, "DROP DATABASE gone (FORCE)").await;

    assert_eq!(value(&client, "SELECT count(*) FROM pg_replication_slots").await, "0");
    run(&client, CREATE_SLOT).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_without_its_publication_stops_the_stream() {
    const DROP: &str = "DROP PUBLICATION p";
    const CREATE: &str = "CREATE PUBLICATION p FOR TABLE t";
    const PEEK: &str = "SELECT count(*) FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL,
        'proto_version', '1', 'publication_names', 'p') WHERE get_byte(data, 0) = ascii('I')";
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, &format!("CREATE TABLE t (a int); CREATE TABLE other (a int); {CREATE}")).await;

    run(&client, "ALTER ROLE postgres SET sharddb.postgres_version = 18").await;
    let newer = cluster.client(0).await;

    let harmless = format!("{DROP}; {CREATE}");
    for (statements, stops) in [
        (&[DROP, "INSERT INTO t VALUES (2)", CREATE][..], true),
        (&[DROP, "INSERT INTO t VALUES (2), (3)", CREATE], true),
        (&[DROP, "TRUNCATE t", CREATE], true),
        (&[harmless.as_str()], false),
        (&[DROP, "INSERT INTO other VALUES (2)", CREATE], false),
        (&[DROP, "CREATE TABLE new (a int)", "CREATE PUBLICATION p FOR TABLE t, new"], false),
    ] {
        for statement in [&[CREATE_SLOT], statements, &["INSERT INTO t VALUES (1)"]].concat() {
            run(&client, statement).await;
        }
        if stops {
            assert_eq!(failure(&client, PEEK).await, "42704", "{statements:?}");
        }
        let consumer = if stops { &newer } else { &client };
        assert_eq!(value(consumer, PEEK).await, "1", "{statements:?}");
        run(&client, "SELECT pg_drop_replication_slot('s')").await;
    }

    // What the replacing transaction itself changes in between is sent.
    run(&client, CREATE_SLOT).await;
    run(&client, &format!("{DROP}; INSERT INTO t VALUES (2); {CREATE}")).await;
    assert_eq!(value(&client, PEEK).await, "1");
    run(&client, "SELECT pg_drop_replication_slot('s')").await;

    // One that joins another publication of the consumer counts from its creation.
    for statement in [
        CREATE_SLOT,
        "INSERT INTO other VALUES (1)",
        "CREATE PUBLICATION added FOR TABLE other",
        "INSERT INTO other VALUES (2)",
    ] {
        run(&client, statement).await;
    }
    assert_eq!(value(&client, &PEEK.replace("'p'", "'p,added'")).await, "1");
}

/// Rows go in before, between and after the DROP and the CREATE of a publication.
#[derive(Debug)]
struct Replacement {
    /// Those of the consumer.
    names: &'static str,
    rows_between: u32,
    /// The steps that the writer has in one transaction.
    together: std::ops::Range<usize>,
    is_by_writer: bool,
    writer_alters: bool,
    resumes_between: bool,
}

impl Replacement {
    fn all() -> Vec<Replacement> {
        let mut all = Vec::new();
        for together in [0..0, 0..3, 0..4, 0..5, 1..4, 1..5, 2..4, 2..5] {
            for number in 0..12 {
                let (rows_between, variant) = (number % 3, number / 3);
                let is_apart = together.is_empty() || together.start == 2;
                all.push(Replacement {
                    names: if variant < 2 { "a,p" } else { "p" },
                    rows_between,
                    together: together.clone(),
                    is_by_writer: variant % 2 == 0 || together.end == 3,
                    writer_alters: variant == 3,
                    resumes_between: is_apart && variant % 2 == 0,
                });
            }
        }
        all
    }

    /// True if the stream stops. Otherwise it has to give a subscriber all rows.
    async fn stops(&self, [writer, other]: &[Client; 2]) -> bool {
        const ROWS: &str = "SELECT a FROM t ORDER BY 1";
        let insert = |first: u32, count: u32| {
            format!("INSERT INTO t SELECT generate_series({first}, {})", first + count - 1)
        };
        let alter = if self.writer_alters { "ALTER TABLE t SET (fillfactor = 90)" } else { "" };
        let steps = [
            insert(10, 2),
            "DROP PUBLICATION p".to_owned(),
            insert(20, self.rows_between),
            "CREATE PUBLICATION p FOR TABLE t".to_owned(),
            format!("{}; {alter}", insert(30, 1)),
        ];
        run(other, "DELETE FROM t").await;
        run(other, CREATE_SLOT).await;

        let mut copy = Vec::new();
        for (at, step) in steps.iter().enumerate() {
            if at == 2 && self.resumes_between {
                run(other, "SELECT pg_replication_slot_advance('s', pg_current_wal_lsn())").await;
                copy = rows(other, ROWS).await.concat();
            }
            if self.together.contains(&at) && at == self.together.start {
                run(writer, "BEGIN").await;
            }
            run(if at % 2 == 0 || self.is_by_writer { writer } else { other }, step).await;
            if at + 1 == self.together.end {
                run(writer, "COMMIT").await;
            }
        }

        let peek = format!(
            "SELECT data FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL, 'proto_version', '1', 'publication_names', '{}')",
            self.names
        );
        let sent = other.query(&peek, &[]).await;
        run(other, "SELECT pg_drop_replication_slot('s')").await;
        let sent = match sent {
            Ok(sent) => sent,
            Err(error) => {
                assert_eq!(error.code().map(|code| code.code()), Some("42704"));
                return true;
            }
        };

        for row in sent {
            match Message::decode(row.get::<_, Vec<u8>>(0).into()).expect("decodes") {
                Some(Message::Insert { new, .. }) => copy.push(shown(&new)),
                Some(Message::Truncate { .. }) => copy.clear(),
                _ => {}
            }
        }
        copy.sort();
        assert_eq!(copy, rows(other, ROWS).await.concat(), "{self:?}");
        false
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_publication_loses_no_row_and_stops_only_where_postgresql_does() {
    let server = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(1).await;
    let connect = async || connect_to(&server.url()).await.expect("connects");
    let theirs = [connect().await, connect().await];
    let ours = [cluster.client(0).await, cluster.client(0).await];
    for [client, _] in [&theirs, &ours] {
        run(client, "CREATE TABLE t (a int PRIMARY KEY); CREATE PUBLICATION a; CREATE PUBLICATION p FOR TABLE t").await;
    }

    let mut stopped = 0;
    for case in Replacement::all() {
        if case.stops(&ours).await {
            assert!(case.stops(&theirs).await, "{case:?}");
            stopped += 1;
        }
    }
    assert!(stopped > 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slot_remembers_a_publication_that_its_consumer_has_added() {
    let read = |verb: &str, upto: &str| {
        format!(
            "SELECT count(*) FROM pg_logical_slot_{verb}_binary_changes('s', {upto}, NULL, 'proto_version', '1', 'publication_names', 'p,added')"
        )
    };
    let cluster = Cluster::start(1).await;
    let client = with_slot(&cluster).await;
    run(&client, "CREATE TABLE late (a int)").await;
    run(&client, "INSERT INTO late VALUES (1)").await;
    run(&client, "CREATE PUBLICATION added FOR TABLE late").await;

    // The row before its creation is passed by, but not silently.
    let psql = std::process::Command::new(
        crate::postgres::programs().expect("PostgreSQL 15").join("psql"),
    )
    .args([&cluster.url(0), "-Xc", &read("get", "NULL")])
    .output();
    let said = String::from_utf8(psql.expect("runs").stderr).expect("text");
    assert!(said.contains("WARNING:  skipped loading publication \"added\""), "{said}");

    run(&client, "DROP PUBLICATION added").await;
    let between = value(&client, "SELECT quote_literal(pg_current_wal_lsn())").await;
    run(&client, "INSERT INTO late VALUES (2)").await;
    run(&client, "CREATE PUBLICATION added FOR TABLE late").await;
    assert_eq!(value(&client, &read("get", &between)).await, "0");
    assert_eq!(failure(&client, &read("peek", "NULL")).await, "42704");
}
