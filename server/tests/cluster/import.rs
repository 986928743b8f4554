//! `sharddb import` ends, leaves its source as it was, and widens no right.

mod moves;

use crate::backup::{dump, in_database};
use crate::common::{
    Cluster, connect_to, eventually, fails, one_line, rows, sharddb, succeeds, value,
};
use crate::past::run;
use crate::postgres::Postgres;
use crate::version_18::tools::{Tools, assert_same, read};
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use tokio_postgres::Client;

const LEFTOVERS: &str =
    "SELECT (SELECT count(*) FROM pg_replication_slots) + (SELECT count(*) FROM pg_publication)";

/// A source with the database `shop`, and a cluster.
struct Ends {
    server: Postgres,
    cluster: Cluster,
    source: Client,
    from: String,
    to: String,
}

impl Ends {
    async fn start(nodes: usize, options: &str, schema: &str) -> Ends {
        Ends::with(Postgres::start().expect("PostgreSQL 15"), nodes, options, schema).await
    }

    async fn with(server: Postgres, nodes: usize, options: &str, schema: &str) -> Ends {
        let cluster = Cluster::start(nodes).await;
        run(
            &connect_to(&server.url()).await.expect("connects"),
            &format!("CREATE DATABASE shop {options}"),
        )
        .await;
        let (from, to) = (in_database(&server.url(), "shop"), in_database(&cluster.url(0), "shop"));
        let source = connect_to(&from).await.expect("connects");
        run(&source, schema).await;
        Ends { server, cluster, source, from, to }
    }

    fn args<'a>(&'a self, more: &[&'a str]) -> Vec<&'a str> {
        [&["import", "--from", &self.from, "--url", &self.to], more].concat()
    }

    /// Kills the command once it has printed this.
    fn run_until(&self, wanted: &str) {
        let mut import =
            sharddb().args(self.args(&[])).stdout(Stdio::piped()).spawn().expect("runs");
        let mut lines =
            BufReader::new(import.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
        let last = lines.find(|line| line.contains(wanted) || line.contains("in the first copy"));
        import.kill().and_then(|()| import.wait()).expect("ends");
        assert!(last.as_ref().is_some_and(|line| line.contains(wanted)), "{last:?}");
    }

    async fn target(&self) -> Client {
        connect_to(&self.to).await.expect("connects")
    }
}

const AWKWARD: &str = "CREATE ROLE app; REVOKE CONNECT ON DATABASE shop FROM PUBLIC; GRANT CONNECT ON DATABASE shop TO app;
    ALTER DATABASE shop CONNECTION LIMIT 7; CREATE EXTENSION ltree;
    CREATE FUNCTION one() RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT 1';
    CREATE FUNCTION plus(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 + one()';
    CREATE DOMAIN small AS int; CREATE TYPE pair AS (c regclass, f regproc);
    CREATE TABLE t (id int PRIMARY KEY CHECK (plus(id) > 0), v text, s small, c regclass, cs regtype[], p pair);
    CREATE INDEX ON t (plus(id));
    INSERT INTO t VALUES (1, 'a', 100, 't', '{small}', '(t,one)'), (2, 'B', 1, NULL, NULL, NULL);
    ALTER TABLE t ADD CONSTRAINT later CHECK (id > 1) NOT VALID; COMMENT ON CONSTRAINT later ON t IS 'new rows';
    ALTER DOMAIN small ADD CHECK (VALUE < 10) NOT VALID;
    CREATE MATERIALIZED VIEW m AS SELECT plus(id) FROM t WHERE id < 3;
    CREATE FUNCTION total() RETURNS bigint LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT sum(plus) FROM public.m); END';
    CREATE MATERIALIZED VIEW earlier AS SELECT total();
    CREATE TABLE parent (id int PRIMARY KEY); CREATE TABLE child (id int PRIMARY KEY REFERENCES parent) PARTITION BY RANGE (id);
    CREATE TABLE rest PARTITION OF child DEFAULT; INSERT INTO parent VALUES (1); INSERT INTO child VALUES (1);
    CREATE TABLE late (u int UNIQUE DEFERRABLE); CREATE TABLE bare (); INSERT INTO bare DEFAULT VALUES;
    CREATE TABLE paths (p ltree PRIMARY KEY); INSERT INTO paths VALUES ('a.b');
    CREATE TABLE derived (a int, g int GENERATED ALWAYS AS (a * 2) STORED PRIMARY KEY); INSERT INTO derived VALUES (1);
    CREATE TABLE log (id serial PRIMARY KEY);
    CREATE FUNCTION log_row() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log DEFAULT VALUES; RETURN NEW; END';
    CREATE FUNCTION log_ddl() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO public.log DEFAULT VALUES; END';
    CREATE CONSTRAINT TRIGGER checked AFTER INSERT ON late DEFERRABLE FOR EACH ROW EXECUTE FUNCTION log_row();
    CREATE EVENT TRIGGER ddl ON ddl_command_end EXECUTE FUNCTION log_ddl();
    CREATE TRIGGER rows AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION log_row(); ALTER TABLE t ENABLE ALWAYS TRIGGER rows";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn what_the_check_accepts_arrives_unchanged() {
    let ends =
        Ends::start(3, "TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'", AWKWARD).await;
    assert!(succeeds(&ends.args(&["--check"])).contains("the database can be imported"));
    ends.run_until("following");
    run(&ends.source, "INSERT INTO t SELECT 3, v, 1, c, cs, p FROM t WHERE id = 1; INSERT INTO late VALUES (1); TRUNCATE late, parent CASCADE; UPDATE paths SET p = 'c'; UPDATE derived SET a = 2").await;
    succeeds(&ends.args(&["--cut-over", "--recopy", "public.derived"]));

    assert_eq!(dump(&ends.to), dump(&ends.from));
    let facts = "SELECT min(v) FROM t; SELECT sum(plus) FROM m; TABLE earlier; SELECT datconnlimit, datacl FROM pg_database WHERE datname = 'shop'";
    assert_eq!(rows(&ends.target().await, facts).await, rows(&ends.source, facts).await);
    assert_eq!(value(&ends.source, LEFTOVERS).await, "0");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stopped_or_stuck_import_leaves_nothing_at_the_source() {
    let ends = Ends::start(
        1,
        "",
        "CREATE TABLE t (v text PRIMARY KEY); INSERT INTO t VALUES (repeat('x', 70000))",
    )
    .await;
    one_line(&fails(&ends.args(&["--check"])).1, "the rows of public.t cannot be moved");
    assert_eq!(
        value(
            &ends.cluster.client(0).await,
            "SELECT count(*) FROM pg_database WHERE datname = 'shop'"
        )
        .await,
        "0"
    );

    run(&ends.source, "BEGIN; INSERT INTO t VALUES ('open')").await;
    ends.run_until("open transactions");
    run(&ends.source, "COMMIT").await;
    eventually("no slot", async || {
        value(&ends.source, "SELECT count(*) FROM pg_replication_slots").await == "0"
    })
    .await;

    ends.run_until("in the first copy");
    let (target, name) =
        (ends.target().await, value(&ends.source, "SELECT min(pubname) FROM pg_publication").await);
    let errors = "SELECT sync_error_count > 0, apply_error_count, stats_reset IS NULL FROM pg_stat_subscription_stats";
    run(&target, &format!("ALTER SUBSCRIPTION {name} DISABLE")).await;
    assert_eq!(rows(&target, errors).await, [["t", "0", "t"]]);
    run(&target, "SELECT pg_stat_reset_subscription_stats(NULL)").await;
    assert_eq!(rows(&target, errors).await, [["f", "0", "f"]]);

    succeeds(&ends.args(&["--abort"]));
    eventually("nothing left", async || value(&ends.source, LEFTOVERS).await == "0").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn skipping_widens_no_right() {
    let schema = "CREATE ROLE staff; CREATE ROLE app IN ROLE staff; CREATE EXTENSION file_fdw; CREATE EXTENSION seg;
        CREATE FUNCTION who() RETURNS name SECURITY DEFINER LANGUAGE sql AS 'SELECT current_user'; ALTER FUNCTION who OWNER TO staff;
        CREATE SERVER s FOREIGN DATA WRAPPER file_fdw; CREATE FOREIGN TABLE f (a int) SERVER s OPTIONS (filename 'unread');
        CREATE TABLE t AS SELECT 1 AS a; GRANT SELECT ON t TO app; ALTER TABLE t ENABLE ROW LEVEL SECURITY;
        CREATE POLICY open ON t USING (true); CREATE POLICY shut ON t AS RESTRICTIVE USING (seg_same('1', '1'))";
    let ends = Ends::start(1, "", schema).await;
    run(&ends.cluster.client(0).await, "CREATE ROLE staff SUPERUSER").await;

    let said = succeeds(&ends.args(&["--cut-over", "--skip-unsupported"]));
    assert!(
        ["GRANT staff TO app", "who() runs as staff", "denies all rows"]
            .iter()
            .all(|text| said.contains(text)),
        "{said}"
    );
    let rights = "SET ROLE app; SELECT pg_has_role('staff', 'member'), who(), count(*) FROM t";
    assert_eq!(rows(&ends.target().await, rights).await, [["f", "app", "0"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn foreign_tables_come_along() {
    let ends = Ends::start(1, "", "CREATE TABLE t AS SELECT 1 AS a; CREATE ROLE app").await;
    run(&ends.source, "CREATE EXTENSION postgres_fdw; CREATE EXTENSION dblink").await;
    let schema = format!(
        "CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{}', dbname 'shop');
        CREATE USER MAPPING FOR postgres SERVER s OPTIONS (password 'hush'); GRANT USAGE ON FOREIGN SERVER s TO app;
        CREATE FOREIGN TABLE f (b int OPTIONS (column_name 'a')) SERVER s OPTIONS (table_name 't');
        ALTER FOREIGN TABLE f OWNER TO app; CREATE MATERIALIZED VIEW m AS TABLE f",
        ends.server.port
    );
    run(&ends.source, &schema).await;

    let said = succeeds(&ends.args(&["--cut-over"]));
    assert!(!said.contains("hush"), "{said}");
    assert_eq!(rows(&ends.target().await, "TABLE f UNION ALL TABLE m").await, [["1"], ["1"]]);
    let kept = "SELECT umoptions, srvacl, relowner::regrole FROM pg_user_mapping, pg_foreign_server, pg_class WHERE relname = 'f'";
    assert_eq!(rows(&ends.target().await, kept).await, rows(&ends.source, kept).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_first_copy_spills_and_a_keyless_update_uses_an_index() {
    let schema = "CREATE TABLE t (id int UNIQUE, up int REFERENCES t (id), v text); ALTER TABLE t REPLICA IDENTITY FULL;
        CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
        CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f();
        INSERT INTO t SELECT nullif(i, 9), 1, repeat('x', 2000) FROM generate_series(1, 3000) i;
        ALTER DATABASE shop SET sharddb.transaction_bytes_max = '4MB'; ALTER DATABASE shop SET sharddb.transaction_spill_bytes = '256kB'";
    let ends = Ends::start(1, "", schema).await;
    ends.run_until("following");

    let target = ends.target().await;
    run(&target, "SELECT pg_stat_reset()").await;
    run(&ends.source, "UPDATE t SET v = 'y' WHERE id > 2980 OR id IS NULL").await;
    eventually("the updates", async || {
        value(&target, "SELECT v FROM t WHERE id IS NULL").await == "y"
    })
    .await;
    assert_eq!(
        value(&target, "SELECT seq_tup_read + idx_tup_fetch < 30000 AND n_tup_upd = 21 FROM pg_stat_user_tables").await,
        "t"
    );
}

/// The recipes of PostgreSQL's manual. Without extensions `openssl x509` makes certificates of version 1.
const CERTIFICATES: &str = "set -e
    new() { name=$1; shift; openssl req -new -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -keyout $name.key \"$@\"; }
    sign() { name=$1 by=$2; shift 2; openssl x509 -req -CA $by.crt -CAkey $by.key -CAcreateserial -out $name.crt \"$@\"; cat $by.crt >> $name.crt; }
    echo basicConstraints=CA:TRUE > ca.ext; echo subjectAltName=DNS:other > other.ext
    new own -x509 -subj /CN=db -out own.crt; new root -x509 -subj /CN=root -out root.crt; new twin -x509 -subj /CN=root -out twin.crt
    new middle -subj /CN=middle | sign middle root -extfile ca.ext
    new old -subj /CN=db | sign old middle; new user -subj /CN=user | sign user root; new unfit -subj /CN=db | sign unfit user
    new named -subj /CN=db | sign named root -extfile other.ext
    chown --reference=. *.key";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificates_and_channel_binding_are_judged_as_by_libpq() {
    let ends = Ends::start(1, "", "CREATE ROLE bound LOGIN SUPERUSER PASSWORD 'p'").await;
    let (dir, port) =
        (value(&ends.source, "SHOW data_directory").await, value(&ends.source, "SHOW port").await);
    let made =
        Command::new("sh").args(["-c", CERTIFICATES]).current_dir(&dir).output().expect("runs");
    assert!(made.status.success(), "{made:?}");
    std::fs::write(
        format!("{dir}/pg_hba.conf"),
        "host all bound all scram-sha-256\nhost all all all trust\n",
    )
    .expect("writes");
    let client = ends.cluster.client(0).await;

    let cases = [
        ("own", "1.3", "sslrootcert=@own.crt", true),
        ("own", "1.3", "sslrootcert=@own.crt host=wrong", false),
        ("own", "1.3", "sslrootcert=@root.crt", false),
        ("old", "1.3", "sslmode=prefer", true),
        ("old", "1.2", "sslrootcert=@root.crt", true),
        ("old", "1.3", "sslrootcert=@twin.crt", false),
        ("old", "1.3", "sslmode=require channel_binding=require user=bound password=p", true),
        ("old", "1.3", "sslmode=require channel_binding=require", false),
        ("old", "1.3", "sslmode=disable channel_binding=require user=bound password=p", false),
        ("old", "1.2", "sslmode=require ssl_min_protocol_version=TLSv1.3", false),
        ("old", "1.3", "sslmode=require ssl_max_protocol_version=TLSv1.2 sslsni=0", true),
        ("unfit", "1.3", "sslrootcert=@root.crt", false),
        ("named", "1.3", "sslrootcert=@root.crt", false),
        ("named", "1.2", "sslrootcert=@root.crt host=other", true),
    ];
    for (turn, (name, version, options, is_accepted)) in (1..).zip(cases) {
        let settings = format!(
            "ssl = on\nssl_cert_file = '{name}.crt'\nssl_key_file = '{name}.key'\nssl_max_protocol_version = 'TLSv{version}'\nwork_mem = {turn}MB\n"
        );
        std::fs::write(format!("{dir}/postgresql.auto.conf"), settings).expect("writes");
        run(&ends.source, "SELECT pg_reload_conf()").await;
        eventually("the reload", async || {
            value(&ends.source, "SHOW work_mem").await == format!("{turn}MB")
        })
        .await;

        let from = format!(
            "host=db hostaddr=127.0.0.1 port={port} dbname=shop user=postgres sslmode=verify-full {}",
            options.replace('@', &format!("{dir}/"))
        );
        let psql = Command::new("psql").args(["-Xwc", "", &from]).output().expect("runs");
        let ours = client.batch_execute(&format!("CREATE SUBSCRIPTION s{turn} CONNECTION '{from}' PUBLICATION p WITH (create_slot = false, enabled = false)")).await;
        assert_eq!(
            [psql.status.success(), ours.is_ok()],
            [is_accepted; 2],
            "{name}, {options}: {ours:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rows_that_are_hashed_by_an_enum_stay_in_their_partitions() {
    let ends = Ends::start(1, "", crate::databases::HASHED_BY_ENUM).await;
    ends.run_until("following");
    run(
        &ends.source,
        "DELETE FROM t WHERE k > 'f'; INSERT INTO t SELECT unnest(enum_range('h'::e, NULL))",
    )
    .await;
    succeeds(&ends.args(&["--cut-over"]));

    let lacking =
        "INSERT INTO t SELECT unnest(enum_range(NULL::e)) ON CONFLICT DO NOTHING RETURNING k";
    assert_eq!(rows(&ends.target().await, lacking).await, [["g"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "make postgres-18"]
async fn newer_definitions_arrive_unchanged_from_postgres_18() {
    let keyless = "CREATE TABLE s (a int, g int GENERATED ALWAYS AS (a) STORED); ALTER TABLE s REPLICA IDENTITY FULL; INSERT INTO s VALUES (1);
        CREATE TABLE v (a int, g int GENERATED ALWAYS AS (a) VIRTUAL); ALTER TABLE v REPLICA IDENTITY FULL; INSERT INTO v VALUES (1)";
    let server = Postgres::start_18().expect("PG18_BIN, which is also first in PATH");
    let locale = "TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'C.UTF-8'";
    let ends = Ends::with(server, 3, locale, keyless).await;
    for file in ["roles.sql", "schema.sql"] {
        run(&ends.source, &read(file)).await;
    }
    assert!(succeeds(&ends.args(&["--check"])).contains("answers as PostgreSQL 18"));

    ends.run_until("following");
    let changes = "UPDATE s SET a = 2; UPDATE v SET a = 2; INSERT INTO customer (name) VALUES ('Bo'); SELECT raise_rates(); CALL pair_up();
        INSERT INTO \"Shop\".item (seller, price, count) VALUES (98, 3, 5000); DELETE FROM stay; DELETE FROM room WHERE rate = 7";
    run(&ends.source, changes).await;
    succeeds(&ends.args(&["--cut-over", "--recopy", "public.v"]));

    for (program, args) in
        [("pg_dump", &[][..]), ("pg_dumpall", &["--roles-only", "--database=shop"])]
    {
        let [ours, theirs] =
            [&ends.to, &ends.from].map(|url| Tools::of_18().dump(program, url, args));
        assert_same(&ours, &theirs);
    }
}
