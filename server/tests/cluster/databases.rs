//! Databases with a locale, and copies of databases. Scripts run on PostgreSQL too, whose answers are the expected ones.

use crate::common::{Cluster, connect_to, eventually, rows, value};
use crate::past::{client_of, run};
use crate::postgres::Postgres;

/// What each step answers. A step is the name of a database and a statement; each has a session of its own.
async fn answers(url: &str, steps: &[(&str, &str)]) -> Vec<String> {
    let (server, _) = url.rsplit_once('/').expect("URL with a database");
    let mut all = Vec::new();
    for (database, sql) in steps {
        let client = connect_to(&format!("{server}/{database}")).await.expect("connects");
        all.push(match sql.strip_prefix('!') {
            Some(sql) => format!("{:?}", client.batch_execute(sql).await.expect_err(sql).code()),
            None => format!("{:?}", rows(&client, sql).await),
        });
    }
    all
}

/// A `!` marks a statement that has to fail.
async fn as_in_postgres(steps: &[(&str, &str)]) {
    let postgres = Postgres::start().expect("PostgreSQL 15 is installed (see .ci/install)");
    let cluster = Cluster::start(3).await;
    let (theirs, ours) =
        (answers(&postgres.url(), steps).await, answers(&cluster.url(1), steps).await);
    for ((step, theirs), ours) in steps.iter().zip(theirs).zip(ours) {
        assert_eq!(ours, theirs, "{step:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_database_sorts_by_its_locale() {
    let sorted = "SELECT x FROM unnest(ARRAY['Zebra', 'apple', 'Äpfel']) x ORDER BY x";
    let by_key = "SELECT name FROM t WHERE name > 'b' ORDER BY name";
    as_in_postgres(&[
        ("postgres", "CREATE DATABASE en TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'en-US'"),
        ("postgres", "CREATE DATABASE sv TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'sv'"),
        ("postgres", "CREATE DATABASE bytes TEMPLATE template0 LOCALE 'C.UTF-8'"),
        ("postgres", "!CREATE DATABASE other TEMPLATE template0 LOCALE 'xx_XX'"),
        ("postgres", "!CREATE DATABASE other TEMPLATE en ICU_LOCALE 'sv'"),
        ("postgres", sorted),
        ("en", sorted),
        ("sv", sorted),
        ("bytes", sorted),
        ("bytes", "CREATE EXTENSION pg_trgm; CREATE TABLE w AS SELECT unnest(ARRAY['Москва', 'Düsseldorf', 'dorf', 'ёжик abc']) w"),
        ("bytes", "SELECT show_trgm(w), similarity(w, 'москвы'), word_similarity('DÜSSEL', w) FROM w ORDER BY w"),
        ("bytes", "CREATE INDEX ON w USING gin (w gin_trgm_ops)"),
        ("bytes", "SET enable_seqscan = off; SELECT w FROM w WHERE w % 'ёжик x' OR w % 'düsseldorfer' ORDER BY w"),
        ("sv", "CREATE TABLE t (name text PRIMARY KEY, c text COLLATE \"C\", v varchar(9), p char(9)); CREATE INDEX ON t (v text_pattern_ops)"),
        ("sv", "INSERT INTO t SELECT x, x, x, x FROM unnest(ARRAY['Zebra', 'apple', 'Äpfel', 'Bee']) x"),
        ("sv", by_key),
        ("sv", "CREATE TABLE j AS SELECT jsonb_build_object('k', c) AS d FROM t; CREATE INDEX ON j (d); ANALYZE j"),
        ("sv", r#"SET enable_seqscan = off; SELECT d FROM j WHERE d > '{"k": "b"}' ORDER BY d LIMIT 9"#),
        ("sv", "SELECT min(name), min(c), min(v), min(p), count(*) FILTER (WHERE v LIKE 'Z%') FROM t"),
        ("sv", "SELECT v FROM t WHERE v > 'b' ORDER BY v"),
        ("sv", "DO $$ DECLARE a text := 'a'; BEGIN ASSERT a < 'B'; END $$"),
        ("postgres", "CREATE DATABASE twin TEMPLATE sv"),
        ("twin", by_key),
        ("twin", "SELECT datlocprovider, daticulocale FROM pg_database WHERE datname = current_database()"),
    ])
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_databases_are_copies_of_template1() {
    let listed = "SELECT oid, datname, datallowconn, datacl, shobj_description(oid, 'pg_database') FROM pg_database WHERE datistemplate ORDER BY 1";
    as_in_postgres(&[
        ("template1", listed),
        ("postgres", "!DROP DATABASE template0"),
        ("postgres", "!CREATE DATABASE template1"),
        ("template1", "CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t DEFAULT VALUES"),
        ("template1", "CREATE DATABASE filled"),
        ("template1", "CREATE DATABASE bare TEMPLATE template0"),
        ("filled", "INSERT INTO t DEFAULT VALUES; SELECT id FROM t ORDER BY 1"),
        ("bare", "!TABLE t"),
        ("bare", "SELECT nspacl, nspowner::regrole FROM pg_namespace WHERE nspname = 'public'"),
        ("postgres", "ALTER DATABASE template1 IS_TEMPLATE false"),
        ("postgres", "DROP DATABASE template1"),
        ("postgres", "CREATE DATABASE template1 TEMPLATE template0"),
        ("template1", listed),
    ])
    .await;
}

const APPLICATION: &str = "
    CREATE EXTENSION citext; CREATE SCHEMA app;
    CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE TYPE pair AS (m mood, n int); CREATE DOMAIN positive AS int CHECK (VALUE > 0);
    CREATE TABLE users (id serial PRIMARY KEY, mail citext UNIQUE, m mood DEFAULT 'glad', moods mood[], p pair, n positive);
    CREATE INDEX ON users (m); CREATE INDEX ON users (lower(mail)); CREATE INDEX ON users USING gin (moods);
    CREATE TABLE app.log (id int REFERENCES users ON DELETE CASCADE, what text) PARTITION BY HASH (id);
    CREATE TABLE app.log0 PARTITION OF app.log FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE app.log1 PARTITION OF app.log FOR VALUES WITH (MODULUS 2, REMAINDER 1);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO app.log VALUES (NEW.id, NEW.mail); RETURN NULL; END';
    CREATE TRIGGER note AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION note();
    INSERT INTO users (mail, moods, p, n) SELECT 'U' || g, '{sad}', ROW('sad', g)::pair, g FROM generate_series(1, 2000) g;
    CREATE VIEW glad AS SELECT id, p FROM users WHERE m = 'glad'; CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM users;
    COMMENT ON TABLE users IS 'people'; SELECT lo_from_bytea(77, 'large')";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_has_all_of_its_template_and_a_life_of_its_own() {
    let counts = "SELECT (SELECT count(*) FROM glad), (SELECT count(*) FROM app.log), * FROM total";
    as_in_postgres(&[
        ("postgres", "CREATE DATABASE original"),
        ("original", APPLICATION),
        ("postgres", "CREATE DATABASE copy TEMPLATE original"),
        ("copy", "INSERT INTO users (mail) VALUES ('new') RETURNING *"),
        ("copy", "!INSERT INTO users (mail) VALUES ('u7')"),
        ("copy", "!UPDATE users SET n = 0"),
        ("copy", "DELETE FROM users WHERE id < 10"),
        ("original", counts),
        ("postgres", "DROP DATABASE original WITH (FORCE)"),
        ("copy", counts),
        ("copy", "SELECT *, (p).m FROM users WHERE lower(mail) = 'u77'"),
        ("copy", "SET enable_seqscan = off; SELECT count(*) FROM users WHERE moods @> '{sad}' UNION ALL SELECT count(*) FROM users WHERE m = 'glad'"),
        ("copy", "SELECT obj_description('users'::regclass), lo_get(77), pg_get_viewdef('glad'), pg_get_serial_sequence('users', 'id')"),
        ("copy", "!DROP TYPE mood"),
        ("postgres", "!CREATE DATABASE other TEMPLATE original"),
    ])
    .await;
}

pub(crate) const HASHED_BY_ENUM: &str = "
    CREATE TYPE e AS ENUM ('a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', 'j', 'k', 'l');
    CREATE TABLE t (k e PRIMARY KEY) PARTITION BY HASH (k);
    CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1);
    INSERT INTO t SELECT unnest(enum_range(NULL::e))";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_a_copy_keeps_hashes_and_default_privileges() {
    as_in_postgres(&[
        ("postgres", "CREATE DATABASE a"),
        ("a", HASHED_BY_ENUM),
        ("a", "CREATE ROLE reader; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader"),
        ("postgres", "CREATE DATABASE b TEMPLATE a"),
        ("b", "ALTER TYPE e ADD VALUE 'm'"),
        ("postgres", "CREATE DATABASE c TEMPLATE b"),
        ("postgres", "DROP DATABASE a WITH (FORCE)"),
        ("postgres", "DROP DATABASE b WITH (FORCE)"),
        (
            "c",
            "INSERT INTO t SELECT unnest(enum_range(NULL::e)) ON CONFLICT DO NOTHING RETURNING k",
        ),
        ("c", "CREATE TABLE later (); SELECT has_table_privilege('reader', 'later', 'SELECT')"),
        ("postgres", "DROP DATABASE c WITH (FORCE)"),
        ("postgres", "DROP ROLE reader"),
    ])
    .await;
}

/// For every function that takes an OID and every column of the catalog that holds one: what it says of an object.
const PROBES: &str = "
    CREATE FUNCTION answer(query text, object oid) RETURNS text LANGUAGE plpgsql AS $$
    DECLARE said text;
    BEGIN
        EXECUTE format('SELECT array_agg(q)::text FROM (%s) q', replace(query, '?', object::text)) INTO said;
        RETURN replace(said, object::text, '?');
    EXCEPTION WHEN OTHERS THEN RETURN replace(SQLERRM, object::text, '?');
    END $$;
    CREATE TABLE probes AS
        SELECT format('SELECT %I(%s)::text', proname, string_agg(
            CASE WHEN typname ~ '^(oid|reg)' THEN quote_literal('?') ELSE quote_literal(1) END || '::' || t.oid::regtype, ', ' ORDER BY n)) AS query
        FROM pg_proc p, unnest(proargtypes::oid[]) WITH ORDINALITY a(ty, n), pg_type t
        WHERE t.oid = ty AND prokind = 'f' AND pronamespace = 11 AND proname !~ '^(lo_|hash|binary_upgrade|pg_tablespace_size)|send$'
        GROUP BY p.oid, proname HAVING bool_or(typname ~ '^(oid|reg)')
    UNION ALL
        SELECT format('SELECT * FROM %I WHERE %I = ?', relname, attname) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
        WHERE relnamespace = 11 AND relkind = 'r' AND atttypid = 26 AND attnum > 0 AND relname <> 'pg_shdepend'
    UNION ALL
        SELECT format('SELECT ?::%I::text', typname) FROM pg_type WHERE typname ~ '^reg'
    UNION ALL
        SELECT format('SELECT pg_describe_object(%s, ?, 0)', class) FROM unnest('{1247,1255,1259,2606,2615,2620}'::oid[]) class";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oids_of_another_database_name_nothing() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    run(&admin, "CREATE DATABASE other").await;
    let other = connect_to(&format!(
        "host=127.0.0.1 port={} user=postgres dbname=other",
        cluster.nodes[0].sql
    ))
    .await
    .expect("connects");
    let objects = "CREATE TYPE secret_type AS ENUM ('1'); CREATE TABLE secret (id serial PRIMARY KEY CHECK (id > 0));
        CREATE VIEW secret_view AS TABLE secret; COMMENT ON TABLE secret IS 'x'; COMMENT ON COLUMN secret.id IS 'x';
        CREATE FUNCTION secret() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
        CREATE TRIGGER secret AFTER INSERT ON secret EXECUTE FUNCTION secret(); CREATE STATISTICS secret ON (id + 1) FROM secret;
        CREATE POLICY secret ON secret USING (true); CREATE TEXT SEARCH CONFIGURATION secret (COPY = english);
        GRANT ALL ON secret, secret_id_seq TO PUBLIC; CREATE ROLE ann LOGIN";
    run(&other, objects).await;
    run(&other, "SELECT sharddb.split_table('secret', 987654)").await;
    let catalogs = "class type proc constraint trigger statistic_ext policy ts_config namespace attrdef rewrite";
    let oids: Vec<_> = catalogs
        .split(' ')
        .map(|name| format!("SELECT oid FROM pg_{name} WHERE oid >= 16384"))
        .collect();
    let oids =
        value(&other, &format!("SELECT array_agg(oid) FROM ({}) q", oids.join(" UNION "))).await;

    run(&admin, PROBES).await;
    assert_eq!(value(&admin, "SELECT count(*) > 300 FROM probes").await, "t");
    let leaks = format!(
        "SELECT query, min(answer(query, o)), nothing FROM probes, answer(query, 999999) nothing, unnest('{oids}'::oid[]) o
         WHERE answer(query, o) IS DISTINCT FROM nothing GROUP BY 1, 3"
    );
    assert_eq!(rows(&admin, &leaks).await, Vec::<Vec<String>>::new());

    let ann = client_of(&cluster, 0, "ann").await;
    let shown = "SELECT count(*) FROM sharddb.ranges WHERE concat(start_key, end_key, table_name) ~ 'secret|987654'";
    eventually("the split is listed", async || value(&admin, shown).await != "0").await;
    assert_eq!(value(&ann, shown).await, "0");
    let ty = other.prepare("SELECT $1::secret_type").await.expect("prepares").params().to_vec();
    assert!(
        ann.prepare_typed("SELECT enum_range($1)::text", &ty)
            .await
            .is_err_and(|error| error.code().is_some())
    );
}
