//! A move beside writers and migrations: in, and back. "Complete" means that nothing is missing.

use super::{Ends, LEFTOVERS};
use crate::backup::{dump, in_database};
use crate::common::{connect_to, eventually, rows, sharddb, succeeds, value};
use crate::past::{failure, run};
use crate::postgres::{Postgres, programs};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio_postgres::Client;

const BANK: &str = "CREATE ROLE app LOGIN;
    CREATE TABLE accounts (id int PRIMARY KEY, balance bigint NOT NULL); INSERT INTO accounts SELECT i, 0 FROM generate_series(0, 9) i;
    CREATE TABLE ledger (id bigserial, day int, amount int, PRIMARY KEY (id, day)) PARTITION BY RANGE (day); CREATE INDEX ON ledger (amount);
    CREATE TABLE ledger_0 PARTITION OF ledger FOR VALUES FROM (0) TO (1); INSERT INTO ledger (day, amount) VALUES (0, 0);
    CREATE TABLE ledger_1 PARTITION OF ledger FOR VALUES FROM (1) TO (2);
    CREATE TABLE log (account int);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log VALUES (NEW.id); RETURN NEW; END';
    CREATE TRIGGER noted AFTER UPDATE ON accounts FOR EACH ROW EXECUTE FUNCTION note(); ALTER TABLE accounts ENABLE ALWAYS TRIGGER noted;
    CREATE FUNCTION floor_of() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 0';
    CREATE FUNCTION is_covered(bigint) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 >= floor_of(); END';
    ALTER TABLE accounts ADD CHECK (is_covered(balance));
    GRANT ALL ON ALL TABLES IN SCHEMA public TO app; GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO app";

/// The application behind a pooler: whoever holds the lock has paused it.
struct Application {
    client: Client,
    day: u32,
    /// The ids of the deposits that were acknowledged.
    deposits: Vec<String>,
}

async fn as_app(url: &str) -> Client {
    let client = connect_to(url).await.expect("connects");
    run(&client, "SET SESSION AUTHORIZATION app").await;
    client
}

async fn deposit_for_ever(application: Arc<Mutex<Application>>) {
    for turn in 1..=u32::MAX {
        let mut own = application.lock().await;
        let deposit = format!(
            "UPDATE accounts SET balance = balance + {turn} WHERE id = {turn} % 10; INSERT INTO ledger (day, amount) VALUES ({}, {turn}) RETURNING id",
            own.day
        );
        let id = value(&own.client, &deposit).await;
        own.deposits.push(id);
        drop(own);
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn some_deposits(application: &Mutex<Application>, day: u32) {
    application.lock().await.day = day;
    let wanted = application.lock().await.deposits.len() + 5;
    eventually("deposits", async || application.lock().await.deposits.len() > wanted).await;
}

/// The server has each acknowledged deposit once, and no other.
async fn check_books(server: &Client, application: &Application) {
    let ids = rows(server, "SELECT id FROM ledger ORDER BY id").await.concat();
    assert_eq!(ids, application.deposits);
    let sums = "SELECT (SELECT sum(balance) FROM accounts) - (SELECT sum(amount) FROM ledger), (SELECT count(*) FROM log)";
    assert_eq!(rows(server, sums).await, [["0".to_owned(), ids.len().to_string()]]);
}

/// All that a command prints which has to fail.
fn refusal(ends: &Ends, more: &[&str]) -> String {
    let output = sharddb().args(ends.args(more)).output().expect("runs");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(!output.status.success(), "{more:?}: {said}");
    said
}

#[track_caller]
fn assert_says(said: &str, texts: &[&str]) {
    for text in texts {
        assert!(said.contains(text), "no {text:?} in:\n{said}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_bank_moves_in_and_back_and_loses_no_deposit() {
    let ends = Ends::start(3, "", BANK).await;
    let client = as_app(&ends.from).await;
    let application = Arc::new(Mutex::new(Application { client, day: 1, deposits: Vec::new() }));
    let writer = tokio::spawn(deposit_for_ever(application.clone()));
    succeeds(&ends.args(&["--prepare", "--reverse"]));

    // A new column goes to the follower first. All else is brought over.
    let (old, other_node) = (&ends.source, in_database(&ends.cluster.url(2), "shop"));
    let new = connect_to(&other_node).await.expect("connects");
    for server in [&new, old] {
        run(server, "ALTER TABLE accounts ADD currency text NOT NULL DEFAULT 'EUR'").await;
    }
    run(old, "CREATE INDEX ON accounts (currency); DROP TABLE ledger_0").await;
    run(old, "CREATE TABLE ledger_2 PARTITION OF ledger FOR VALUES FROM (2) TO (3)").await;
    some_deposits(&application, 2).await;
    succeeds(&ends.args(&["--prepare"]));

    // Only the table without a key is read while the application waits.
    let mut paused = application.lock().await;
    let said = succeeds(&ends.args(&["--cut-over", "--reverse"]));
    assert_says(&said, &["equal checksums: 4, of which compared just now: 1"]);
    check_books(&new, &paused).await;
    paused.client = as_app(&other_node).await;
    drop(paused);
    assert_eq!(failure(&as_app(&ends.from).await, "DELETE FROM log").await, "25006");

    some_deposits(&application, 2).await;
    for server in [old, &new] {
        run(server, "ALTER TABLE accounts ADD opened date DEFAULT '2030-01-01'").await;
    }
    run(&new, "CREATE TABLE ledger_3 PARTITION OF ledger FOR VALUES FROM (3) TO (4)").await;
    run(&new, "REVOKE TRUNCATE ON accounts FROM app").await;
    some_deposits(&application, 3).await;
    succeeds(&ends.args(&["--prepare"]));

    let mut paused = application.lock().await;
    let said = succeeds(&ends.args(&["--return"]));
    assert_says(&said, &["equal checksums: 5, of which compared just now: 1"]);
    assert_eq!(dump(&ends.from), dump(&ends.to));
    paused.client = as_app(&ends.from).await;
    drop(paused);

    some_deposits(&application, 3).await;
    let paused = application.lock().await;
    writer.abort();
    check_books(old, &paused).await;
    for server in [old, &new] {
        let left = format!("{LEFTOVERS} + (SELECT count(*) FROM pg_subscription)");
        assert_eq!(value(server, &left).await, "0");
    }
}

const SHOP: &str = "CREATE ROLE clerk LOGIN; CREATE ROLE staff; GRANT staff TO clerk;
    CREATE TABLE users (id int PRIMARY KEY, email text, pay int); INSERT INTO users VALUES (1, 'a', 100); CREATE INDEX by_pay ON users (pay);
    GRANT SELECT, UPDATE (pay) ON users TO clerk; CREATE POLICY own ON users USING (true); COMMENT ON POLICY own ON users IS 'stays';
    CREATE FUNCTION vat() RETURNS int LANGUAGE sql AS 'SELECT 19'; CREATE FUNCTION \"old one\"(a text) RETURNS int LANGUAGE sql AS 'SELECT 1';
    CREATE TABLE events (at timestamptz PRIMARY KEY) PARTITION BY RANGE (at);
    CREATE TABLE events_1 PARTITION OF events FOR VALUES FROM ('2030-01-01') TO ('2030-02-01'); INSERT INTO events VALUES ('2030-01-05');
    CREATE TABLE replaced (id int PRIMARY KEY); INSERT INTO replaced VALUES (1); CREATE TABLE keyless AS SELECT 1 AS a;
    CREATE MATERIALIZED VIEW totals AS SELECT sum(pay) FROM users; CREATE PUBLICATION warehouse FOR TABLE users";

const DEPLOYMENT: &str = "CREATE UNIQUE INDEX one_email ON users (email); DROP INDEX by_pay; ALTER TABLE users ENABLE ROW LEVEL SECURITY;
    ALTER POLICY own ON users USING (email = current_user); REVOKE SELECT ON users FROM clerk; GRANT INSERT ON users TO staff;
    CREATE OR REPLACE FUNCTION vat() RETURNS int LANGUAGE sql AS 'SELECT 21'; DROP FUNCTION \"old one\";
    ALTER TABLE events DETACH PARTITION events_1; ALTER TABLE keyless REPLICA IDENTITY FULL;
    DROP TABLE replaced; CREATE TABLE replaced (id int PRIMARY KEY); INSERT INTO replaced VALUES (2);
    UPDATE users SET pay = 200; REFRESH MATERIALIZED VIEW totals; ALTER PUBLICATION warehouse ADD TABLE replaced;
    CREATE ROLE boss LOGIN PASSWORD 'hush'; ALTER ROLE clerk PASSWORD 'hush'; REVOKE staff FROM clerk; GRANT staff TO boss;
    ALTER ROLE clerk SET lock_timeout = '3s'; ALTER DATABASE shop SET app.mode = 'b'; REVOKE TEMPORARY ON DATABASE shop FROM PUBLIC";

const FACTS: &str = "SELECT '02/03/2030'::date::text, '2030-01-01 02:00+00'::timestamptz::text, current_setting('app.mode'), current_setting('app.site');
    SELECT rolname, rolpassword, pg_has_role(oid, 'staff', 'member') FROM pg_authid WHERE rolname IN ('clerk', 'boss') ORDER BY 1;
    SELECT rolconfig, has_database_privilege(oid, 'shop', 'TEMP') FROM pg_roles WHERE rolname = 'clerk';
    SELECT pubname, tablename FROM pg_publication_tables ORDER BY 2";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_change_of_a_definition_is_brought_over_or_named() {
    let args = ["-c", "timezone=America/New_York", "-c", "datestyle=iso, dmy"];
    let server = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), &args);
    let ends = Ends::with(server, 1, "", SHOP).await;
    for statement in
        ["SET app.site = 'x'", "ALTER SYSTEM SET app.site = 'north'", "SELECT pg_reload_conf()"]
    {
        run(&ends.source, statement).await;
    }
    assert_says(
        &succeeds(&ends.args(&["--prepare"])),
        &["publication warehouse", "public.keyless"],
    );
    let target = ends.target().await;
    for write in ["UPDATE users SET pay = 0", "COPY users FROM STDIN"] {
        assert_eq!(failure(&target, write).await, "25006");
    }

    // A rewrite changes rows past the subscription, and no definition.
    run(&ends.source, DEPLOYMENT).await;
    run(&ends.source, "ALTER TABLE events_1 ADD size int; SELECT lo_create(7)").await;
    run(&ends.source, "ALTER TABLE users ALTER id TYPE int USING id + 1").await;
    run(&target, "GRANT SELECT ON keyless TO clerk; CREATE INDEX more ON keyless (a)").await;
    let said = refusal(&ends, &["--prepare"]);
    let differing: Vec<_> =
        said.lines().filter_map(|line| line.strip_prefix("differs: ")).collect();
    let expected = [
        "ACL TABLE keyless in public: exists only here",
        "TABLE events_1 in public: has [size integer] at the source",
        "large objects: cannot be moved",
        "public.events_1: ",
        "public.users: 1 rows",
    ];
    assert_says(&differing.join("\n"), &expected);
    assert!(differing.len() == expected.len() && !said.contains("SCRAM"), "{said}");
    assert_says(&refusal(&ends, &["--cut-over"]), &["nothing was switched"]);

    run(
        &target,
        "ALTER TABLE events_1 ADD size int; REVOKE ALL ON keyless FROM clerk; DROP INDEX more",
    )
    .await;
    let remedies = ["--accept", "large objects", "--recopy", "public.users", "--cut-over"];
    succeeds(&ends.args(&remedies));
    run(&ends.source, "SELECT lo_unlink(7)").await;
    assert_eq!(dump(&ends.to), dump(&ends.from));
    let (old, new) = (connect_to(&ends.from).await.expect("connects"), ends.target().await);
    for query in [FACTS, "TABLE totals"] {
        assert_eq!(rows(&new, query).await, rows(&old, query).await);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cut_over_that_fails_or_is_killed_can_be_run_again() {
    let args = ["-c", "shared_preload_libraries=pg_cron"];
    let server = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), &args);
    let home = connect_to(&server.url()).await.expect("connects");
    let ends = Ends::with(server, 1, "", "CREATE TABLE t (id serial PRIMARY KEY)").await;
    let schedule = "CREATE EXTENSION pg_cron; SELECT cron.schedule_in_database(name, '0 3 31 2 *', 'SELECT 1', 'shop', active => name = 'on') \
        FROM unnest(ARRAY['on', 'off']) name";
    run(&home, schedule).await;
    succeeds(&ends.args(&["--prepare"]));
    let (target, cluster) = (ends.target().await, ends.cluster.client(0).await);

    run(&ends.source, "BEGIN; INSERT INTO t DEFAULT VALUES").await;
    assert_says(&refusal(&ends, &["--cut-over"]), &["writers at the source are not stopped"]);
    run(&ends.source, "COMMIT").await;
    let nowhere = in_database(&ends.cluster.url(0), "nowhere");
    let said = refusal(&ends, &["--cut-over", "--reverse", "--reverse-url", &nowhere]);
    assert_says(&said, &["the old server cannot subscribe", "nothing was switched"]);
    assert_eq!(value(&target, LEFTOVERS).await, "0");

    // The lock stops each command where it waits for it: first while it checks, and then behind the switch.
    let waits = async || {
        let waiters = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'relation' AND application_name = 'sharddb import'";
        eventually("a waiting command", async || value(&ends.source, waiters).await != "0").await;
    };
    let start = || {
        let mut command = sharddb();
        command.args(ends.args(&["--cut-over", "--reverse"]));
        command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().expect("runs")
    };
    run(&home, "BEGIN; LOCK cron.job").await;
    let late = start();
    waits().await;
    run(&ends.source, "INSERT INTO t DEFAULT VALUES").await;
    run(&home, "COMMIT").await;
    let said = late.wait_with_output().expect("ends").stderr;
    assert_says(&String::from_utf8_lossy(&said), &["tables have changed during this command"]);

    run(&home, "BEGIN; LOCK cron.job IN SHARE MODE").await;
    let mut killed = start();
    waits().await;
    killed.kill().and_then(|()| killed.wait()).expect("ends");
    run(&home, "COMMIT").await;
    assert_eq!(value(&target, "INSERT INTO t DEFAULT VALUES RETURNING id").await, "3");
    for _ in 0..2 {
        assert_says(&succeeds(&ends.args(&["--cut-over", "--reverse"])), &["import is complete"]);
    }

    let jobs = "SELECT jobname, active, database FROM cron.job ORDER BY 1";
    let [running, stopped] = ["t", "f"].map(|is_on| [["off", "f", "shop"], ["on", is_on, "shop"]]);
    assert_eq!(rows(&cluster, jobs).await, running);
    assert_eq!(rows(&home, jobs).await, stopped);
    succeeds(&ends.args(&["--return"]));
    assert_eq!(rows(&home, jobs).await, running);
    assert_eq!(rows(&cluster, jobs).await, stopped);
    let all = "INSERT INTO t DEFAULT VALUES; SELECT array_agg(id ORDER BY id) FROM t";
    assert_eq!(value(&connect_to(&ends.from).await.expect("connects"), all).await, "{1,2,3,4}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_are_compared_again_if_the_target_may_have_stored_other_values() {
    let schema = "CREATE TABLE rounded (id int PRIMARY KEY, v numeric(8, 2)); CREATE TABLE same (id int PRIMARY KEY);
        CREATE TABLE freed (id int PRIMARY KEY, v int GENERATED ALWAYS AS (id) STORED)";
    let ends = Ends::start(1, "", schema).await;
    succeeds(&ends.args(&["--prepare"]));

    // Neither change rewrites a table. The rows arrive before the target has it.
    let migration =
        "ALTER TABLE rounded ALTER v TYPE numeric; ALTER TABLE freed ALTER v DROP EXPRESSION";
    run(&ends.source, migration).await;
    run(&ends.source, "INSERT INTO rounded VALUES (1, 1.2345); INSERT INTO freed VALUES (1, 7)")
        .await;
    let target = ends.target().await;
    eventually("the rows", async || value(&target, "SELECT count(*) FROM freed").await == "1")
        .await;
    run(&target, migration).await;
    let said = refusal(&ends, &["--cut-over"]);
    assert_says(&said, &["differs: public.rounded", "differs: public.freed", "2 of 3 tables"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_generated_column_is_compared_again_when_its_function_changes() {
    let function = |rate| {
        format!(
            "CREATE OR REPLACE FUNCTION tax(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN $1 * {rate}; END'"
        )
    };
    let table = "CREATE TABLE t (id int PRIMARY KEY, v int GENERATED ALWAYS AS (tax(id)) STORED)";
    let ends = Ends::start(1, "", &format!("{}; {table}", function(19))).await;
    succeeds(&ends.args(&["--prepare"]));

    run(&ends.source, &format!("{}; INSERT INTO t VALUES (1)", function(21))).await;
    assert_says(&refusal(&ends, &["--cut-over"]), &["differs: public.t"]);
    succeeds(&ends.args(&["--cut-over", "--recopy", "public.t"]));
    assert_eq!(value(&ends.target().await, "SELECT v FROM t").await, "21");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pg_dump_reads_the_database_of_the_command_whatever_the_environment_says() {
    let ends = Ends::start(1, "", "CREATE TABLE other ()").await;
    let home = connect_to(&ends.server.url()).await.expect("connects");
    run(&home, "CREATE TABLE t AS SELECT 1 AS id").await;

    // Without a name, the database is that of the user.
    let from = in_database(&ends.from, "");
    let mut command = sharddb();
    command.args(["import", "--from", from.as_str(), "--url", ends.to.as_str(), "--cut-over"]);
    let output = command.env("PGDATABASE", "shop").output().expect("runs");
    assert!(output.status.success(), "{output:?}");
    assert_eq!(value(&ends.target().await, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_way_back_needs_the_right_database_and_finds_a_read_only_primary() {
    let mut ends = Ends::start(1, "", "CREATE TABLE t (id int PRIMARY KEY)").await;
    ends.from += "?target_session_attrs=read-write";
    let other = in_database(&ends.cluster.url(0), "postgres");
    let said = refusal(&ends, &["--cut-over", "--reverse", "--reverse-url", &other]);
    assert_says(&said, &["has reached another database", "nothing was switched"]);

    succeeds(&ends.args(&["--cut-over", "--reverse"]));
    run(&ends.target().await, "INSERT INTO t VALUES (1)").await;
    succeeds(&ends.args(&["--return"]));
    assert_eq!(value(&ends.source, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make postgres-18"]
async fn forced_policies_do_not_stop_the_way_back_to_postgres_18() {
    let schema = "CREATE ROLE app; CREATE TABLE t (id int PRIMARY KEY);
        ALTER TABLE t OWNER TO app, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY";
    let server = Postgres::start_18().expect("PG18_BIN, which is also first in PATH");
    let ends = Ends::with(server, 1, "", schema).await;
    succeeds(&ends.args(&["--cut-over", "--reverse"]));
    run(&ends.target().await, "INSERT INTO t VALUES (1)").await;
    succeeds(&ends.args(&["--return"]));
    assert_eq!(value(&ends.source, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_statement_that_is_still_running_stops_the_switch_in_both_directions() {
    let ends = Ends::start(1, "", "CREATE TABLE t (id int PRIMARY KEY)").await;
    let steps = [
        (ends.from.as_str(), &["--cut-over", "--reverse"][..]),
        (ends.to.as_str(), &["--return"][..]),
    ];
    succeeds(&ends.args(&["--prepare"]));

    for (id, (url, switch)) in steps.into_iter().enumerate() {
        let holder = connect_to(url).await.expect("connects");
        let writer = connect_to(url).await.expect("connects");
        run(&holder, "SELECT pg_advisory_lock(1)").await;
        let insert = format!("INSERT INTO t SELECT {id} FROM pg_advisory_xact_lock(1)");
        let writing = tokio::spawn(async move { run(&writer, &insert).await });
        let waiters = "SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
        eventually("the statement waits", async || value(&holder, waiters).await == "1").await;

        assert_says(&refusal(&ends, switch), &["transactions are open", "nothing was switched"]);
        run(&holder, "SELECT pg_advisory_unlock(1)").await;
        writing.await.expect("inserts");
        succeeds(&ends.args(switch));
    }
    assert_eq!(value(&ends.source, "SELECT count(*) FROM t").await, "2");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn columns_that_were_added_in_another_order_are_named() {
    let ends = Ends::start(1, "", "CREATE TABLE t (id int PRIMARY KEY)").await;
    succeeds(&ends.args(&["--prepare"]));
    run(&ends.target().await, "ALTER TABLE t ADD b int, ADD a int").await;
    run(&ends.source, "ALTER TABLE t ADD a int, ADD b int").await;
    let said = refusal(&ends, &["--prepare"]);
    assert_says(&said, &["TABLE t in public: has the same parts in another order"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_differs_in_a_role_that_the_cluster_has_is_named() {
    let roles =
        "CREATE ROLE app LOGIN; CREATE ROLE gone NOLOGIN; CREATE ROLE staff; GRANT staff TO app";
    let ends = Ends::start(1, "", roles).await;
    let earlier = "CREATE ROLE app LOGIN; CREATE ROLE gone LOGIN; GRANT pg_monitor TO gone";
    run(&ends.cluster.client(0).await, earlier).await;

    let said = succeeds(&ends.args(&["--check", "--schema-only"]));
    let expected = [
        "ROLE gone differs",
        "MEMBERSHIP of app in staff exists only at the source",
        "MEMBERSHIP of gone in pg_monitor exists only here",
    ];
    assert_says(&said, &expected);
    assert!(!said.contains("ROLE app"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_switch_into_a_database_that_was_dropped_is_not_completed() {
    let args = ["-c", "shared_preload_libraries=pg_cron"];
    let server = Postgres::start_with_args(&programs().expect("PostgreSQL 15"), &args);
    let home = connect_to(&server.url()).await.expect("connects");
    let ends = Ends::with(server, 1, "", "CREATE TABLE t AS SELECT 1 AS id").await;

    // The trigger fails the first step behind the switch.
    let job = "CREATE EXTENSION pg_cron; SELECT cron.schedule_in_database('job', '0 3 31 2 *', 'SELECT 1', 'shop');
        CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE division_by_zero; END';
        CREATE TRIGGER refuse BEFORE UPDATE ON cron.job EXECUTE FUNCTION refuse()";
    run(&home, job).await;
    assert_says(&refusal(&ends, &["--cut-over"]), &["the switch is made"]);
    run(&home, "DROP FUNCTION refuse CASCADE").await;
    run(&ends.cluster.client(0).await, "DROP DATABASE shop WITH (FORCE)").await;

    succeeds(&ends.args(&["--cut-over"]));
    assert_eq!(value(&ends.target().await, "TABLE t").await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_old_database_gets_texts_in_its_own_encoding() {
    let schema = "CREATE TYPE größe AS ENUM ('groß'); CREATE TABLE städte (ä text PRIMARY KEY, ö größe, ü text);
        INSERT INTO städte VALUES ('Köln', 'groß', NULL), ('Fürth', NULL, NULL)";
    let ends = Ends::start(1, "TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'", schema).await;
    succeeds(&ends.args(&["--cut-over", "--reverse"]));

    let changes = "INSERT INTO städte VALUES ('Gießen', 'groß', 'é'); UPDATE städte SET ä = 'Cölln' WHERE ä = 'Köln';
        DELETE FROM städte WHERE ä = 'Fürth'";
    run(&ends.target().await, changes).await;
    succeeds(&ends.args(&["--return"]));
    let all = "SELECT concat_ws(' ', ä, ö, ü) FROM städte ORDER BY 1";
    assert_eq!(rows(&ends.source, all).await, [["Cölln groß"], ["Gießen groß é"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_renamed_table_keeps_its_sequence() {
    let schema = "CREATE TABLE post (id serial PRIMARY KEY); INSERT INTO post DEFAULT VALUES";
    let ends = Ends::start(1, "", schema).await;
    succeeds(&ends.args(&["--prepare"]));

    // The row stops the subscription, so the new table is made while the old one has to stay.
    run(&ends.source, "ALTER TABLE post RENAME TO article; INSERT INTO article DEFAULT VALUES")
        .await;
    succeeds(&ends.args(&["--cut-over"]));
    let facts = "SELECT to_regclass('post') IS NULL, nextval(pg_get_serial_sequence('article', 'id')), (SELECT count(*) FROM article)";
    assert_eq!(rows(&ends.target().await, facts).await, [["t", "3", "2"]]);
}
