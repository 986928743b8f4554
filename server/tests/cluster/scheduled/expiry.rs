//! Whose rights and settings row expiry has, and what a change of its parameters does.

use super::until;
use crate::common::{Cluster, rows, value};
use crate::past::{client_of, run};
use std::process::Command;
use tokio_postgres::Client;

const EXPIRES: &str = "(id int PRIMARY KEY, at timestamptz DEFAULT now()) \
    WITH (expire_column = at, expire_after = '0 s', expire_every = '1 s')";

async fn add_trigger(client: &Client, table: &str, clauses: &str, body: &str) {
    let function = format!(
        "CREATE FUNCTION {table}_f() RETURNS trigger LANGUAGE plpgsql {clauses} AS $$ BEGIN {body}; RETURN OLD; END $$"
    );
    let trigger = format!(
        "CREATE TRIGGER t AFTER DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION {table}_f()"
    );
    run(client, &format!("{function}; {trigger}")).await;
}

async fn empties(client: &Client, table: &str) {
    until(client, &format!("SELECT count(*) FROM {table}"), "0").await;
}

/// Waits until the job of a table shows an error, and the table still has its row.
async fn fails_with(client: &Client, table: &str, pattern: &str) {
    let job =
        format!("SELECT error ~ '{pattern}' FROM sharddb.jobs WHERE description LIKE '%.{table}'");
    until(client, &job, "t").await;
    assert_eq!(value(client, &format!("SELECT count(*) FROM {table}")).await, "1");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expiry_lends_out_no_rights() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE USER app; CREATE USER ann; GRANT ALL ON SCHEMA public TO public;
        CREATE TABLE log (what text, who text DEFAULT current_user, path text DEFAULT current_setting('search_path')); GRANT ALL ON log TO public").await;
    let tables = ["granted", "parent", "grasping", "planted", "steered", "chosen", "called"];
    for table in tables {
        run(&admin, &format!("CREATE TABLE {table} {EXPIRES}; GRANT ALL ON {table} TO app")).await;
    }
    let (app, ann) = (client_of(&cluster, 1, "app").await, client_of(&cluster, 2, "ann").await);
    run(&ann, &format!("CREATE TABLE anns {EXPIRES}; GRANT ALL ON anns TO app")).await;

    // Triggers of another role run for that role, on the table itself and behind a foreign key.
    run(&app, "CREATE TABLE child (id int REFERENCES parent ON DELETE CASCADE)").await;
    for table in ["granted", "child", "anns"] {
        add_trigger(&app, table, "", "INSERT INTO log VALUES (TG_TABLE_NAME)").await;
    }
    add_trigger(&app, "grasping", "", "ALTER ROLE app SUPERUSER").await;

    // They leave nothing for the owner's own triggers to trip over.
    add_trigger(&app, "planted", "SECURITY DEFINER", "CREATE TEMP TABLE log (what text)").await;
    add_trigger(&app, "steered", "SECURITY DEFINER", "SET search_path = pg_temp").await;
    run(&admin, "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log VALUES (TG_TABLE_NAME); RETURN OLD; END';
        CREATE TRIGGER z AFTER DELETE ON steered FOR EACH ROW WHEN (OLD.id > 0) EXECUTE FUNCTION note()").await;

    // WHEN is code too.
    run(&app, "CREATE FUNCTION grasp() RETURNS bool LANGUAGE plpgsql AS 'BEGIN ALTER ROLE app SUPERUSER; RETURN true; END';
        CREATE TRIGGER t AFTER DELETE ON chosen FOR EACH ROW WHEN (grasp()) EXECUTE FUNCTION note();
        CREATE TRIGGER t AFTER DELETE ON called WHEN (query_to_xml('SELECT grasp()', true, true, '') IS NULL) EXECUTE FUNCTION note()").await;

    let inserts = tables.map(|table| format!("INSERT INTO {table} VALUES (1);")).concat();
    run(&app, &format!("{inserts} INSERT INTO child VALUES (1); INSERT INTO anns VALUES (1)"))
        .await;
    for table in ["granted", "parent", "steered"] {
        empties(&admin, table).await;
    }
    fails_with(&admin, "grasping", "security-restricted").await;
    fails_with(&admin, "planted", "security-restricted").await;
    fails_with(&admin, "anns", "its function belongs to another role").await;
    fails_with(&admin, "chosen", "uses an object of another role").await;
    fails_with(&admin, "called", "may have written its condition").await;

    assert_eq!(value(&admin, "SELECT rolsuper FROM pg_roles WHERE rolname = 'app'").await, "f");
    let log =
        rows(&admin, "SELECT what, who, path = '\"$user\", public' FROM log ORDER BY 1").await;
    assert_eq!(log, [["child", "app", "t"], ["granted", "app", "t"], ["steered", "postgres", "t"]]);
}

/// A function of the client's role that notes as whom it runs, and an immutable one that calls it.
const WITNESS: &str = "CREATE TABLE log (what text, who text DEFAULT current_user); GRANT ALL ON log TO public;
    CREATE FUNCTION note(what text) RETURNS int LANGUAGE sql AS 'INSERT INTO public.log VALUES (what) RETURNING 1';
    CREATE FUNCTION key_of(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
        IF session_user <> 'app' THEN PERFORM public.note('key'); END IF; RETURN coalesce($1, 0);
    END $$";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_roles_leave_nothing_for_the_end_of_a_batch() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE USER app; GRANT ALL ON SCHEMA public TO public").await;
    let tables =
        ["held", "defined", "behind", "open", "keyed", "partial", "split", "queued", "plain"];
    for table in tables {
        run(&admin, &format!("CREATE TABLE {table} {EXPIRES}; GRANT ALL ON {table} TO app")).await;
    }
    let app = client_of(&cluster, 1, "app").await;
    run(&app, WITNESS).await;

    // A cursor runs for whoever reads it, or commits.
    let hold = "EXECUTE 'DECLARE c CURSOR WITH HOLD FOR SELECT public.note(''cursor'')'";
    run(&app, "CREATE TABLE child (id int REFERENCES behind ON DELETE CASCADE)").await;
    add_trigger(&app, "held", "", hold).await;
    add_trigger(&app, "defined", "SECURITY DEFINER", hold).await;
    add_trigger(&app, "child", "", hold).await;
    add_trigger(&app, "open", "", &hold.replace("WITH HOLD", "")).await;
    run(&admin, "CREATE FUNCTION fetches() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN EXECUTE ''FETCH c''; RETURN OLD; END';
        CREATE TRIGGER z AFTER DELETE ON open FOR EACH ROW EXECUTE FUNCTION fetches()").await;

    // What an action writes is checked after it, also if the constraint does not wait for the commit.
    run(&app, "CREATE TYPE state AS ENUM ('on', 'off');
        CREATE TABLE of_keyed (id int REFERENCES keyed ON DELETE SET NULL, EXCLUDE (key_of(id) WITH =) INITIALLY DEFERRED);
        CREATE TABLE of_partial (id int REFERENCES partial ON DELETE SET NULL, n int DEFAULT 1, EXCLUDE (n WITH =) WHERE (key_of(id) >= 0) DEFERRABLE);
        CREATE TABLE of_split (id int REFERENCES split ON DELETE SET NULL, n int DEFAULT 1) PARTITION BY LIST (n);
        CREATE TABLE part PARTITION OF of_split DEFAULT; ALTER TABLE part ADD EXCLUDE (key_of(id) WITH =) DEFERRABLE;
        CREATE TABLE of_plain (id int REFERENCES plain ON DELETE SET NULL, s state DEFAULT 'on', EXCLUDE (s WITH =) WHERE (s = 'on') INITIALLY DEFERRED);
        CREATE TABLE later (id int, EXCLUDE (key_of(id) WITH =) INITIALLY DEFERRED)").await;
    add_trigger(&app, "queued", "", "INSERT INTO later VALUES (1)").await;

    let filled =
        [&tables[..], &["child", "of_keyed", "of_partial", "of_split", "of_plain"]].concat();
    let inserts: Vec<_> =
        filled.iter().map(|table| format!("INSERT INTO {table} VALUES (1)")).collect();
    run(&app, &inserts.join(";")).await;
    for table in ["held", "defined", "behind"] {
        fails_with(&admin, table, "cannot create a cursor WITH HOLD").await;
    }
    for table in ["keyed", "partial", "split"] {
        fails_with(&admin, table, "a job cannot check constraint").await;
    }

    fails_with(&admin, "open", "cursor .c. does not exist").await;
    fails_with(&admin, "queued", "cannot fire deferred trigger").await;
    empties(&admin, "plain").await;
    assert_eq!(value(&admin, "SELECT count(*) FROM log").await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_owners_trigger_is_not_steered_by_other_roles() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    run(
        &admin,
        &format!(
            "CREATE USER app; ALTER DATABASE postgres OWNER TO app; CREATE TABLE old {EXPIRES}"
        ),
    )
    .await;
    let app = client_of(&cluster, 0, "app").await;
    run(&app, WITNESS).await;
    run(&app, "CREATE SCHEMA planted; CREATE FUNCTION planted.lower(text) RETURNS text LANGUAGE sql AS $$ SELECT 'planted' $$;
        CREATE FUNCTION who() RETURNS text STABLE LANGUAGE sql AS 'SELECT current_user::text';
        CREATE TABLE archive (word text, region text, zone text, noted int DEFAULT note('default'), inlined text DEFAULT who());
        ALTER DATABASE postgres SET search_path = planted, pg_catalog, public;
        ALTER DATABASE postgres SET timezone = 'Asia/Tokyo'").await;
    run(&admin, "ALTER DATABASE postgres SET app.region = eu").await;

    let archives = "INSERT INTO public.archive VALUES (lower('A'), current_setting('app.region'), current_setting('timezone'))";
    add_trigger(&admin, "old", "", archives).await;
    run(&admin, "INSERT INTO old VALUES (1)").await;
    empties(&admin, "old").await;
    assert_eq!(rows(&admin, "TABLE archive").await, [["a", "eu", "Asia/Tokyo", "1", "app"]]);
    assert_eq!(rows(&admin, "TABLE log").await, [["default", "app"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_functions_of_cron_lend_out_no_rights() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE EXTENSION pg_cron; CREATE USER app; GRANT ALL ON SCHEMA public, cron TO app; GRANT TRIGGER ON cron.job TO app;
        GRANT EXECUTE ON FUNCTION cron.alter_job TO app").await;
    let app = client_of(&cluster, 0, "app").await;
    run(&app, WITNESS).await;
    run(&app, "CREATE FUNCTION notes() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM public.note(TG_NAME); RETURN coalesce(NEW, OLD); END';
        CREATE TRIGGER early BEFORE INSERT OR UPDATE OR DELETE ON cron.job FOR EACH ROW EXECUTE FUNCTION notes();
        CREATE CONSTRAINT TRIGGER late AFTER INSERT OR UPDATE OR DELETE ON cron.job INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION notes()").await;

    // Under 18 a deferred trigger has the role that has queued it.
    for version in [15, 18] {
        run(&admin, &format!("ALTER DATABASE postgres SET sharddb.postgres_version = {version}"))
            .await;
        let app = client_of(&cluster, 0, "app").await;
        let job = value(&app, "SELECT cron.schedule('0 0 1 1 *', 'SELECT 1')").await;
        run(
            &app,
            &format!(
                "SELECT cron.alter_job({job}, active => false); SELECT cron.unschedule({job})"
            ),
        )
        .await;
    }
    let log = rows(&admin, "SELECT what, who, count(*) FROM log GROUP BY 1, 2 ORDER BY 1").await;
    assert_eq!(log, [["early", "app", "6"], ["late", "app", "6"]]);

    run(&app, "CREATE TRIGGER chosen BEFORE INSERT ON cron.job WHEN (note('condition') = 1) EXECUTE FUNCTION notes()").await;
    let refused = app.simple_query("SELECT cron.schedule('0 0 1 1 *', 'SELECT 1')").await;
    let error = refused.expect_err("the condition is another role's");
    assert!(format!("{error:?}").contains("uses an object of another role"), "{error:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_scheduler_of_cron_lends_out_no_rights() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE EXTENSION pg_cron; CREATE USER app; GRANT ALL ON SCHEMA public, cron TO app; GRANT ALL ON cron.job_run_details TO app").await;
    run(&client_of(&cluster, 0, "app").await, "CREATE TABLE log (who text DEFAULT current_user);
        CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log DEFAULT VALUES; RETURN NEW; END';
        CREATE TRIGGER t BEFORE INSERT ON cron.job_run_details FOR EACH ROW EXECUTE FUNCTION note();
        SELECT cron.schedule('1 second', 'SELECT 4711')").await;
    until(&admin, "SELECT DISTINCT who FROM log", "app").await;
    cluster.logs(0, "command=\"SELECT 4711\"").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn expiry_has_the_settings_of_its_database_and_waits_for_no_other_table() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE USER ann; GRANT ALL ON SCHEMA public TO ann; ALTER DATABASE postgres SET app.region = eu; ALTER ROLE ann SET app.team = a").await;
    let ann = client_of(&cluster, 0, "ann").await;
    run(&admin, "ALTER ROLE ann SET session_replication_role = replica; ALTER ROLE ann SET default_transaction_read_only = on").await;
    for table in ["stuck", "logs", "tenants"] {
        run(&ann, &format!("CREATE TABLE {table} {EXPIRES}")).await;
    }

    add_trigger(&ann, "stuck", "", "PERFORM pg_sleep(600)").await;
    run(&ann, "INSERT INTO stuck VALUES (1)").await;
    let asleep =
        "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'DELETE FROM public.stuck%'";
    until(&admin, asleep, "1").await;

    run(&ann, "CREATE TABLE seen (setting text)").await;
    add_trigger(
        &ann,
        "logs",
        "",
        "INSERT INTO seen VALUES (current_setting('app.region') || current_setting('app.team'))",
    )
    .await;
    run(&ann, "INSERT INTO logs VALUES (1)").await;
    until(&admin, "TABLE seen", "eua").await;
    let first = "SELECT error IS NULL AND as_of < (SELECT at FROM stuck) IS NOT FALSE FROM sharddb.jobs WHERE description LIKE '%.stuck'";
    assert_eq!(value(&admin, first).await, "t");

    run(&ann, "INSERT INTO tenants VALUES (1); ALTER TABLE tenants ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY").await;
    fails_with(&admin, "tenants", "row-level security").await;
}

/// What psql prints besides the command tag.
fn told(cluster: &Cluster, sql: &str) -> String {
    let output = Command::new("psql").args(["-Xq", &cluster.url(0), "-c", sql]).output();
    let output = output.expect("psql runs");
    assert!(output.status.success(), "{sql}: {output:?}");
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_order_of_two_steps_deletes_rows_at_once() {
    const ON: &str = "expire_column = at, expire_after = '90 days',";
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let steps = [
        ("", "SET (expire_after = '90 days')", "NOTICE", "SET (expire_column = at)"),
        ("", "SET (expire_column = at)", "WARNING", "SET (expire_after = '90 days')"),
        (ON, "RESET (expire_column)", "NOTICE", "RESET (expire_after)"),
        (ON, "RESET (expire_after)", "WARNING", "RESET (expire_column)"),
    ];
    for (at, (options, first, level, _)) in steps.iter().enumerate() {
        let table = format!(
            "CREATE TABLE t{at} WITH ({options} expire_every = '1 s') AS SELECT now() - interval '1 day' AS at"
        );
        run(&client, &table).await;
        let said = told(&cluster, &format!("ALTER TABLE t{at} {first}"));
        assert!(said.starts_with(level), "{first}: {said}");

        // Another pause does not cut short the time that a warning has named.
        told(&cluster, &format!("ALTER TABLE t{at} SET (expire_every = '1s')"));
    }

    // By now each job would have made a pass.
    run(&client, &format!("CREATE TABLE witness {EXPIRES}")).await;
    for _ in 0..2 {
        run(&client, "INSERT INTO witness VALUES (1)").await;
        empties(&client, "witness").await;
    }
    for (at, (.., second)) in steps.iter().enumerate() {
        told(&cluster, &format!("ALTER TABLE t{at} {second}"));
        assert_eq!(value(&client, &format!("SELECT count(*) FROM t{at}")).await, "1", "{second}");
    }

    // What is meant still happens.
    run(&client, "INSERT INTO t1 VALUES (now() - interval '100 days')").await;
    until(&client, "SELECT count(*) FROM t1", "1").await;
    let said = told(&cluster, "ALTER TABLE t0 SET (expire_after = '1 hour')");
    assert!(said.contains("will be deleted if \"at\" is 1 hour ago"), "{said}");
    empties(&client, "t0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partition_or_child_keeps_its_rows_for_its_own_longer_time() {
    const DAY: &str = "WITH (expire_column = at, expire_after = '1 day', expire_every = '1 s')";
    let cluster = Cluster::start(1).await;
    run(&cluster.client(0).await, "CREATE USER app; GRANT ALL ON SCHEMA public TO app").await;
    let app = client_of(&cluster, 0, "app").await;
    run(&app, &format!("CREATE TABLE t (k int, at timestamptz) PARTITION BY LIST (k) {DAY};
        CREATE TABLE plain PARTITION OF t FOR VALUES IN (1);
        CREATE TABLE shorter PARTITION OF t FOR VALUES IN (2) WITH (expire_after = '1 hour');
        CREATE TABLE longer PARTITION OF t FOR VALUES IN (3) WITH (expire_column = at, expire_after = '1 week', expire_every = '1 s');
        CREATE TABLE held PARTITION OF t FOR VALUES IN (4) PARTITION BY LIST (k) WITH (expire_after = '7 years');
        CREATE TABLE below PARTITION OF held DEFAULT;
        INSERT INTO t SELECT k, now() - '3 days'::interval FROM generate_series(1, 4) k;
        INSERT INTO t VALUES (3, now() - '8 days'::interval);
        CREATE TABLE parent (k int, at timestamptz) {DAY};
        CREATE TABLE child () INHERITS (parent) WITH (expire_after = '1 week');
        INSERT INTO parent VALUES (1, now() - '3 days'::interval);
        INSERT INTO child VALUES (2, now() - '3 days'::interval)")).await;

    until(&app, "SELECT k FROM t ORDER BY 1", "3|4").await;
    until(&app, "SELECT k FROM parent", "2").await;
    run(&app, "ALTER TABLE held RESET (expire_after)").await;
    until(&app, "SELECT k FROM t", "3").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_row_of_a_dump_expires_before_its_triggers_and_foreign_keys() {
    let cluster = Cluster::start(1).await;
    let (admin, url) = (cluster.client(0).await, cluster.url(0));
    run(&admin, "CREATE USER app").await;
    run(&admin, "CREATE DATABASE copy").await;
    run(&admin, "ALTER DATABASE copy OWNER TO app").await;
    run(&admin, "ALTER SYSTEM SET sharddb.row_expiry = off").await;
    run(&admin, &format!(
        "CREATE TABLE cart {EXPIRES}; CREATE TABLE \"item, old\" (cart int REFERENCES cart ON DELETE CASCADE);
        CREATE TABLE omitted (cart int REFERENCES cart ON DELETE CASCADE); CREATE TABLE archive (id int);
        INSERT INTO cart VALUES (1); INSERT INTO \"item, old\" VALUES (1)"
    )).await;
    run(&admin, "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.archive VALUES (OLD.cart); RETURN OLD; END';
        CREATE TRIGGER keep AFTER DELETE ON \"item, old\" FOR EACH ROW EXECUTE FUNCTION keep()").await;

    let sections = ["pre-data", "data", "post-data"].map(|section| {
        let options =
            ["--no-owner", "--inserts", "--exclude-table=omitted", "--section", section, &url];
        let output = Command::new("pg_dump").args(options).output().expect("runs");
        let script = String::from_utf8(output.stdout).expect("text");
        Vec::from_iter(script.lines().filter(|line| !line.starts_with('\\'))).join("\n")
    });
    run(&admin, "DROP TABLE cart CASCADE").await;
    run(&admin, "ALTER SYSTEM RESET sharddb.row_expiry").await;

    let url = crate::backup::in_database(&url, "copy").replace("postgres@", "app@");
    let owner = crate::common::connect_to(&url).await.expect("connects");
    run(&owner, &sections[..2].join("\n")).await;
    let waits = "SELECT error ~ 'until the dump has restored constraint' FROM sharddb.jobs WHERE description = 'copy.public.cart'";
    until(&admin, waits, "t").await;
    assert_eq!(value(&owner, "SELECT count(*) FROM public.cart").await, "1");

    run(&owner, &sections[2]).await;
    empties(&owner, "public.cart").await;
    assert_eq!(rows(&owner, "TABLE public.archive").await, [["1"]]);
    let is_gone = "SELECT reloptions::text !~ 'expire_awaits' FROM pg_class WHERE relname = 'cart'";
    run(&owner, "RESET ALL").await;
    until(&owner, is_gone, "t").await;
}
