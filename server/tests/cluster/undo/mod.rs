//! `sharddb.commits`, `sharddb.changes` and `sharddb.undo`.

mod generated;

use crate::common::{Cluster, eventually, rows, value};
use crate::past::{KEEP, failure, moment, run};
use tokio_postgres::Client;

async fn start(schema: &str) -> (Cluster, Client) {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, KEEP).await;
    run(&client, schema).await;
    (cluster, client)
}

/// Runs a transaction, and answers its id.
async fn commit(client: &Client, sql: &str) -> String {
    run(client, sql).await;
    value(client, "SELECT max(commit_id) FROM sharddb.commits()").await
}

/// The rows in one line.
async fn shown(client: &Client, sql: &str) -> String {
    let found = rows(client, sql).await;
    found.iter().map(|row| row.join("|")).collect::<Vec<_>>().join(" ")
}

async fn undo(client: &Client, arguments: &str) -> String {
    shown(client, &format!("SELECT * FROM sharddb.undo({arguments})")).await.replace("|NULL", "")
}

/// SQLSTATE, message and detail, with ID in the place of the commit.
async fn refusal(client: &Client, id: &str, options: &str) -> String {
    let sql = format!("SELECT sharddb.undo({id}{options})");
    let error = client.batch_execute(&sql).await.expect_err(&sql);
    let error = error.as_db_error().expect("an error of the server");
    let detail = error.detail().map(|detail| format!(": {detail}")).unwrap_or_default();
    format!("{} {}{detail}", error.code().code(), error.message()).replace(id, "ID")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn commits_and_changes_show_the_net_effect() {
    let (_cluster, client) = start("CREATE TABLE t (id int PRIMARY KEY, n int)").await;
    let since = moment(&client).await;
    for sql in [
        "INSERT INTO t SELECT i, 0 FROM generate_series(1, 4) i",
        "UPDATE t SET n = 1 WHERE id = 1; UPDATE t SET id = 9 WHERE id = 2; UPDATE t SET id = 8 WHERE id = 9; DELETE FROM t WHERE id = 3",
        "INSERT INTO t VALUES (5, 5); DELETE FROM t WHERE id = 5; CREATE TEMP TABLE own AS SELECT 1",
        "ALTER TABLE t ADD note text DEFAULT 'x', ALTER n TYPE bigint",
        "TRUNCATE t; INSERT INTO t VALUES (1, 7), (2, 7)",
        "CREATE TABLE u AS SELECT 1 AS a",
    ] {
        run(&client, sql).await;
    }
    let counts = "SELECT relation, inserted, updated, deleted, ddl FROM sharddb.commits";
    let of_t = "t|4|0|0|NULL t|0|2|1|NULL t|0|0|0|ALTER public.t t|1|1|2|TRUNCATE public.t";
    assert_eq!(shown(&client, &format!("{counts}('{since}', of_table => 't')")).await, of_t);
    assert_eq!(
        shown(&client, &format!("{counts}('{since}', 'infinity')")).await,
        format!("{of_t} u|1|0|0|CREATE public.u")
    );

    // Both ends of the period count.
    let second =
        format!("SELECT commit_id, committed_at FROM sharddb.commits('{since}') OFFSET 1 LIMIT 1");
    let [id, time] = &rows(&client, &second).await.concat()[..] else { panic!("no commit") };
    let changes = "SELECT operation, old_row, new_row FROM sharddb.changes";
    let expected = "UPDATE|(1,0,x)|(1,1,x) UPDATE|(2,0,x)|(8,0,x) DELETE|(3,0,x)|NULL";
    run(&client, "ALTER TABLE t ALTER n TYPE int").await;
    for which in [format!("'{time}', '{time}'"), format!("of_commit => {id}")] {
        let sql =
            format!("{changes}(NULL::t, {which}) WHERE commit_id = {id} ORDER BY (old_row).id");
        assert_eq!(shown(&client, &sql).await, expected);
    }
    assert_eq!(
        rows(&client, &format!("{changes}(NULL::t, of_commit => {id}, max_rows => 2)")).await.len(),
        2
    );

    assert_eq!(failure(&client, &format!("{changes}(NULL::t)")).await, "0A000");
    assert_eq!(failure(&client, &format!("{changes}(1)")).await, "42809");
    assert_eq!(failure(&client, &format!("{changes}(NULL::own)")).await, "42809");
    run(&client, "SELECT sharddb.set_setting('gc.retention_ms', '1')").await;
    let too_old = format!("{counts}('{since}')");
    eventually("collection", async || client.batch_execute(&too_old).await.is_err()).await;
    assert_eq!(failure(&client, &too_old).await, "72000");
    eventually("collection", async || {
        client.batch_execute(&format!("{counts}('{time}')")).await.is_err()
    })
    .await;
    assert_eq!(
        refusal(&client, id, "").await,
        "72000 commit ID does not exist, or its history is no longer kept"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_give_no_value_that_its_type_refuses_by_now() {
    let schema =
        "CREATE DOMAIN d AS int; CREATE TABLE long (v varchar(9)); CREATE TABLE signed (v d)";
    let (_cluster, client) = start(schema).await;
    for (table, value, later) in [
        ("long", "'123456789'", "ALTER TABLE long ALTER v TYPE varchar(5)"),
        ("signed", "-1", "ALTER DOMAIN d ADD CHECK (VALUE > 0)"),
    ] {
        run(&client, &format!("INSERT INTO {table} VALUES ({value})")).await;
        let id = commit(&client, &format!("DELETE FROM {table}")).await;
        run(&client, later).await;

        let changes = format!("sharddb.changes(NULL::{table}, of_commit => {id})");
        let sql = format!("INSERT INTO {table} SELECT (old_row).* FROM {changes}");
        assert_eq!(failure(&client, &sql).await, "0A000", "{table}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_old_row_gets_past_a_younger_domain() {
    let (_cluster, client) = start("CREATE TABLE t (v int); INSERT INTO t VALUES (-1)").await;
    let then = moment(&client).await;
    let id = commit(&client, "DELETE FROM t").await;
    let changes = format!("SELECT (old_row).* FROM sharddb.changes(NULL::t, of_commit => {id})");
    let reads = [
        changes.clone(),
        format!("SELECT * FROM sharddb.as_of(NULL::t, '{then}')"),
        format!("SELECT * FROM sharddb.undo({id}, dry_run => true)"),
    ];

    // The table is empty, so it takes any column.
    for (constraint, code) in [("NOT NULL", "23502"), ("CHECK (VALUE IS NOT NULL)", "23514")] {
        run(&client, &format!("CREATE DOMAIN d int {constraint}; ALTER TABLE t ADD w d")).await;
        for sql in &reads {
            assert_eq!(failure(&client, sql).await, code, "{sql}");
        }
        run(&client, "DROP DOMAIN d CASCADE").await;
    }

    run(&client, "CREATE DOMAIN positive int CHECK (VALUE > 0); ALTER TABLE t ADD w positive")
        .await;
    for (sql, answer) in reads.iter().zip(["-1|NULL", "-1|NULL", "t|insert|1|NULL"]) {
        assert_eq!(shown(&client, sql).await, answer);
    }

    run(&client, "CREATE DOMAIN d int; ALTER TABLE t ALTER v TYPE d").await;
    run(&client, "ALTER DOMAIN d ADD CHECK (VALUE > 0)").await;
    assert_eq!(failure(&client, &changes).await, "0A000");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn later_changes_are_listed_or_skipped() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT i, i FROM generate_series(1, 5) i";
    let (cluster, client) = start(schema).await;
    let mistake = "UPDATE t SET n = 0 WHERE id < 3; UPDATE t SET id = 7 WHERE id = 3;
        DELETE FROM t WHERE id IN (4, 5); INSERT INTO t VALUES (6, 0)";
    let id = commit(&client, mistake).await;
    run(&client, "UPDATE t SET n = n WHERE id = 1; UPDATE t SET n = 70 WHERE id = 7; INSERT INTO t VALUES (4, 40)").await;

    let listed = "t|conflict|1|(id)=(1) t|conflict|1|(id)=(7) t|conflict|1|(id)=(4) t|insert|1 t|update|1 t|delete|1";
    assert_eq!(undo(&client, &format!("{id}, dry_run => true")).await, listed);
    assert_eq!(
        refusal(&client, &id, "").await,
        "55000 cannot undo commit ID: 3 of its rows have changed since: t (id)=(1)\nt (id)=(7)\nt (id)=(4)"
    );
    assert_eq!(shown(&client, "TABLE t ORDER BY id").await, "1|0 2|0 4|40 6|0 7|70");
    assert_eq!(undo(&client, &format!("{id}, skip_conflicts => true")).await, listed);
    assert_eq!(shown(&client, "TABLE t ORDER BY id").await, "1|0 2|2 4|40 5|5 7|70");

    // A change that commits while the undo waits for its row.
    let (id, other) = (commit(&client, "UPDATE t SET n = -1").await, cluster.client(0).await);
    run(&other, "BEGIN; UPDATE t SET n = 20 WHERE id = 2").await;
    let (watcher, waiting) =
        (cluster.client(0).await, "SELECT count(*) FROM sharddb.waits WHERE blocked_by <> '{}'");
    let (error, ()) = tokio::join!(refusal(&client, &id, ""), async {
        eventually("the wait", async || value(&watcher, waiting).await == "1").await;
        run(&other, "COMMIT").await;
    });
    assert_eq!(error, "55000 cannot undo commit ID: 1 of its rows has changed since: t (id)=(2)");

    run(&client, "CREATE TABLE p (id int PRIMARY KEY, n int) PARTITION BY RANGE (id); CREATE TABLE high PARTITION OF p DEFAULT;
        CREATE TABLE low PARTITION OF p FOR VALUES FROM (0) TO (9); INSERT INTO p VALUES (1, 1)").await;
    let id = commit(&client, "UPDATE p SET id = 11").await;
    run(&client, "UPDATE p SET n = 2").await;
    assert!(
        refusal(&client, &id, ", skip_conflicts => true")
            .await
            .contains("between the partitions of \"p\"")
    );

    // The row arrives under the key of a deleted one.
    run(&client, "INSERT INTO p VALUES (2, 3)").await;
    let id = commit(&client, "DELETE FROM p WHERE id = 11; UPDATE p SET id = 11").await;
    run(&client, "UPDATE p SET n = 4").await;
    assert!(refusal(&client, &id, ", skip_conflicts => true").await.contains("cannot skip"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn constraints_are_checked_and_no_action_runs() {
    let schema = "CREATE TABLE parent (id int PRIMARY KEY, name text UNIQUE, n int);
        CREATE TABLE child (parent int REFERENCES parent ON DELETE CASCADE DEFERRABLE);
        CREATE RULE never AS ON INSERT TO child WHERE new.parent = 0 DO INSTEAD NOTHING";
    let (_cluster, client) = start(schema).await;
    for (mistake, later, code) in [
        ("INSERT INTO parent VALUES (3)", "INSERT INTO child VALUES (3)", "23503"),
        ("DELETE FROM child", "DELETE FROM parent", "23503"),
        ("DELETE FROM parent WHERE id = 2", "INSERT INTO parent VALUES (4, 'b')", "23505"),
        (
            "UPDATE parent SET name = 'z' WHERE id = 2",
            "INSERT INTO parent VALUES (4, 'b')",
            "23505",
        ),
        ("UPDATE parent SET n = 1", "ALTER TABLE parent ALTER n SET NOT NULL", "23502"),
        (
            "UPDATE parent SET name = name || name",
            "ALTER TABLE parent ADD CHECK (length(name) > 1)",
            "23514",
        ),
    ] {
        run(&client, "ALTER TABLE parent ALTER n DROP NOT NULL; DELETE FROM parent").await;
        run(&client, "INSERT INTO parent VALUES (1, 'a'), (2, 'b'); INSERT INTO child VALUES (1)")
            .await;
        let id = commit(&client, mistake).await;
        run(&client, later).await;

        let state = "SELECT p::text FROM parent p UNION ALL SELECT c::text FROM child c ORDER BY 1";
        let before = shown(&client, state).await;
        for mode in ["IMMEDIATE", "DEFERRED"] {
            let sql = format!("SET CONSTRAINTS ALL {mode}; SELECT sharddb.undo({id})");
            assert_eq!(failure(&client, &sql).await, code, "{mistake}");
        }
        assert_eq!(shown(&client, state).await, before);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_cannot_be_reversed_is_refused_by_name() {
    let (_cluster, client) = start("SELECT 1").await;
    let schema = "DROP SCHEMA IF EXISTS s CASCADE; CREATE SCHEMA s; SET search_path = s; CREATE DOMAIN d AS int;
        CREATE TABLE t (id int PRIMARY KEY, a d[], b varchar(9)); INSERT INTO t VALUES (1, '{1}')";
    for (beside, later, reason) in [
        ("ALTER TABLE t ADD c int", "", "it has altered table \"t\""),
        ("TRUNCATE t; ALTER TABLE t ADD c int", "", "it has altered table \"t\""),
        ("CREATE VIEW v AS SELECT 1", "", "it has created view \"v\""),
        ("DROP TABLE t", "", "it has dropped table \"t\""),
        ("SELECT lo_create(0)", "", "it has changed a large object"),
        ("", "DROP TABLE t", "table \"t\" was dropped since"),
        ("", "TRUNCATE t", "table \"t\" was truncated since"),
        (
            "",
            "ALTER TABLE t ALTER id TYPE text",
            "table \"t\" was rewritten, or has got another key, since",
        ),
        ("", "ALTER TABLE t ALTER b TYPE text", "column \"b\" of table \"t\" was retyped since"),
        ("", "ALTER DOMAIN d ADD CHECK (VALUE > 1) NOT VALID", "domain \"d\" was altered since"),
    ] {
        run(&client, schema).await;
        let id = commit(&client, &format!("UPDATE t SET a = NULL; {beside}")).await;
        run(&client, later).await;
        assert_eq!(
            refusal(&client, &id, "").await,
            format!("0A000 cannot undo commit ID: {reason}")
        );
    }

    // Other changes of the table are no obstacle.
    run(&client, schema).await;
    let id =
        commit(&client, "UPDATE t SET a = NULL, b = 'x'; CREATE TEMP TABLE own AS SELECT 1").await;
    run(&client, "ALTER TABLE t ADD c int DEFAULT 3, DROP b; CREATE INDEX ON t ((a[1] + c))").await;
    assert_eq!(
        failure(&client, &format!("SET TRANSACTION READ ONLY; SELECT sharddb.undo({id})")).await,
        "25006"
    );
    assert_eq!(undo(&client, &id).await, "t|update|1");
    assert_eq!(shown(&client, "TABLE t").await, "1|{1}|3");
    assert_eq!(shown(&client, "SELECT * FROM sharddb.check()").await, "");

    let between = value(&client, "SELECT pg_current_wal_lsn() - '0/0'").await;
    for id in [&*between, "9223372036854775807", "-5"] {
        assert_eq!(
            refusal(&client, id, "").await,
            "42704 commit ID does not exist in this database"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn triggers_that_were_disabled_only_within_the_commit_are_no_obstacle() {
    let schema = "CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p);
        CREATE TRIGGER same BEFORE UPDATE ON p FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger();
        INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)";
    let (_cluster, client) = start(schema).await;
    let script = "ALTER TABLE p DISABLE TRIGGER ALL; DELETE FROM p";

    let id = commit(&client, &format!("{script}; ALTER TABLE p ENABLE TRIGGER ALL")).await;
    assert_eq!(undo(&client, &id).await, "p|insert|1");
    let id = commit(&client, script).await;
    assert!(
        refusal(&client, &id, "").await.starts_with("0A000 cannot undo commit ID: it has altered")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_truncation_is_undone_once_and_its_sequence_goes_on() {
    let schema = "CREATE TABLE t (id serial, n int); INSERT INTO t (n) VALUES (1), (1), (2)";
    let (_cluster, client) = start(schema).await;
    let id = commit(&client, "TRUNCATE t RESTART IDENTITY").await;
    run(&client, "INSERT INTO t VALUES (0, 0)").await;
    assert_eq!(undo(&client, &id).await, "t|insert|3");
    assert!(
        refusal(&client, &id, "")
            .await
            .contains("3 of its rows have changed since: t (id, n)=(1, 1)")
    );
    assert_eq!(shown(&client, "TABLE t ORDER BY id").await, "0|0 1|1 2|1 3|2");
    assert_eq!(value(&client, "SELECT nextval('t_id_seq') > 3").await, "t");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_slot_gets_the_rows_of_an_undo() {
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3); CREATE PUBLICATION p FOR TABLE t";
    let (_cluster, client) = start(schema).await;
    let mistake = "DELETE FROM t WHERE id = 1; UPDATE t SET id = id * 10 WHERE id = 2; UPDATE t SET n = 0 WHERE id = 3; INSERT INTO t VALUES (4, 4)";
    let id = commit(&client, mistake).await;
    run(&client, "SELECT pg_create_logical_replication_slot('s', 'pgoutput')").await;
    undo(&client, &id).await;

    let kinds = "SELECT string_agg(chr(get_byte(data, 0)), '') FROM pg_logical_slot_peek_binary_changes('s', NULL, NULL,
        'proto_version', '1', 'publication_names', 'p')";
    assert_eq!(value(&client, kinds).await, "BRIUUDC");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_owner_undoes_only_what_lies_in_its_own_tables() {
    let schema = "CREATE ROLE owner; CREATE ROLE stranger; CREATE TABLE mine (a int); ALTER TABLE mine OWNER TO owner;
        CREATE TABLE theirs (a int); GRANT ALL ON mine, theirs TO PUBLIC;
        CREATE FUNCTION lent() RETURNS bigint SECURITY DEFINER LANGUAGE sql AS 'SELECT count(*) FROM sharddb.changes(NULL::theirs)'";
    let (_cluster, client) = start(schema).await;
    let both = commit(&client, "INSERT INTO mine VALUES (1); INSERT INTO theirs VALUES (1)").await;
    let own = commit(&client, "INSERT INTO mine VALUES (2)").await;
    assert_eq!(value(&client, "SELECT lent()").await, "1");

    run(&client, "SET ROLE stranger").await;
    for call in ["commits()", "changes(NULL::mine)", &format!("undo({own})")] {
        assert_eq!(failure(&client, &format!("SELECT sharddb.{call}")).await, "42501");
    }
    run(&client, "SET ROLE owner").await;
    assert_eq!(shown(&client, "SELECT DISTINCT relation FROM sharddb.commits()").await, "mine");
    assert_eq!(failure(&client, "SELECT lent()").await, "42501");
    assert_eq!(
        refusal(&client, &both, ", dry_run => true").await,
        "42501 permission denied to read the past of table theirs"
    );
    assert_eq!(undo(&client, &own).await, "mine|delete|1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_search_passes_over_what_was_written_before() {
    let (cluster, client) =
        start("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1)").await;
    run(&client, "CREATE TABLE large AS SELECT i FROM generate_series(1, 800000) i").await;
    let since = moment(&client).await;
    run(&client, "UPDATE t SET n = 2; INSERT INTO large VALUES (0)").await;

    // Reading all versions of the large table would take 25 pages.
    let requests = async || {
        crate::gc::counter(
            cluster.nodes[0].http,
            "sharddb_range_requests_total",
            "operation=\"changes\"",
        )
        .await
    };
    let before = requests().await;
    let counts = format!("SELECT relation, inserted, updated FROM sharddb.commits('{since}')");
    assert_eq!(shown(&client, &counts).await, "t|0|1 large|1|0");
    let used = requests().await - before;
    assert!((1..=12).contains(&used), "{used} requests");
}
