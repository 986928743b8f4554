//! `sharddb.as_of`: a table's past beside the present.

use crate::common::{Cluster, rows, value};
use crate::past::{KEEP, client_of, failure, go_to, moment, run};

/// Puts the past of a table in the place of each `@table`.
fn at(time: &str, sql: &str) -> String {
    let mut parts = sql.split('@');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |done, part| {
        let (table, rest) = part.split_at(part.find([' ', ')']).unwrap_or(part.len()));
        format!("{done}sharddb.as_of(NULL::{table}, '{time}'){rest}")
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_answers_as_a_copy_that_was_made_then() {
    let cluster = Cluster::start(3).await;
    let admin = cluster.client(0).await;
    run(&admin, &format!("{KEEP}; CREATE ROLE ann LOGIN; GRANT CREATE ON SCHEMA public TO ann"))
        .await;
    let ann = client_of(&cluster, 1, "ann").await;
    let tables = "CREATE TYPE mood AS ENUM ('sad', 'glad');
        CREATE TABLE source AS SELECT i id, nullif(i % 7, 0) n, 'w' || i word, (enum_range(NULL::mood))[i % 2 + 1] m,
            CASE WHEN i % 100 = 0 THEN repeat(md5(i::text), 2000) END big FROM generate_series(1, 300) i;
        CREATE TABLE changed (LIKE source, PRIMARY KEY (id)); CREATE INDEX ON changed (word);
        CREATE TABLE emptied (LIKE source); CREATE TABLE tightened (junk int, LIKE source);
        CREATE TABLE parted (LIKE source, PRIMARY KEY (id)) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF parted FOR VALUES FROM (0) TO (100); CREATE TABLE high PARTITION OF parted DEFAULT;
        INSERT INTO changed TABLE source; INSERT INTO emptied TABLE source; INSERT INTO parted TABLE source;
        INSERT INTO tightened SELECT 0, * FROM source; ANALYZE source, changed, parted";
    run(&ann, tables).await;
    run(&admin, "SELECT sharddb.split_table('changed', 150)").await;
    let then = moment(&ann).await;

    // No index, constraint or partition of now says anything about then.
    let mistakes = "UPDATE changed SET n = -1, big = NULL WHERE id % 2 = 0; DELETE FROM changed WHERE id % 3 = 0;
        INSERT INTO changed VALUES (999); TRUNCATE emptied; DELETE FROM tightened WHERE id > 6;
        ALTER TABLE tightened DROP junk, ALTER n SET NOT NULL, ADD UNIQUE (n), ADD CHECK (id < 7);
        ALTER TABLE tightened RENAME word TO other; ALTER TABLE parted DETACH PARTITION low; DELETE FROM high";
    run(&ann, mistakes).await;
    run(&ann, "ALTER TABLE tightened RENAME other TO word; CREATE FUNCTION odd(i int) RETURNS bool LANGUAGE plpgsql AS 'BEGIN RETURN i % 2 = 1; END'").await;

    let queries = "SELECT id, n, word, m, md5(big) FROM # p
        SELECT count(*) FROM # p
        SELECT md5(p::text) FROM # p WHERE id = 200
        SELECT id FROM # p WHERE n IS NULL OR word LIKE 'w29%'
        SELECT id FROM # p WHERE n = 3 AND m = 'glad' AND odd(id) AND random() < 2
        SELECT id FROM # p WHERE id IN (SELECT n FROM source) AND now() > '2000-01-01'
        SELECT DISTINCT n FROM # p
        SELECT a, b FROM # p (a, b) ORDER BY a DESC LIMIT 3
        SELECT s.id, p.word FROM source s LEFT JOIN # p ON p.id = s.id * 60 WHERE s.word IN ('w1', 'w5', 'w6')
        SELECT p.id FROM # p WHERE NOT EXISTS (SELECT FROM changed c WHERE c.id = p.id)
        SELECT i, (SELECT count(*) FROM # p WHERE p.n = i) FROM generate_series(0, 7) i
        SELECT count(*) FROM # p JOIN # q USING (n)";
    for table in ["changed", "emptied", "tightened", "parted"] {
        for query in queries.lines() {
            let [past, copy] = [
                at(&then, &query.replace('#', &format!("@{table}"))),
                query.replace('#', "source"),
            ];
            let (mut found, mut expected) = (rows(&ann, &past).await, rows(&ann, &copy).await);
            found.sort();
            expected.sort();
            assert_eq!(found, expected, "{past}");
        }
    }

    // A write reads the past, and not what it writes.
    let repair = "MERGE INTO changed c USING @changed p ON p.id = c.id
            WHEN MATCHED THEN UPDATE SET n = p.n, big = p.big WHEN NOT MATCHED THEN INSERT VALUES (p.*);
        DELETE FROM changed WHERE id NOT IN (SELECT id FROM @changed); INSERT INTO emptied SELECT * FROM @emptied";
    run(&ann, &at(&then, repair)).await;
    let digest = |table| format!("SELECT md5(string_agg(t::text, '' ORDER BY id)) FROM {table} t");
    for table in ["changed", "emptied"] {
        assert_eq!(value(&ann, &digest(table)).await, value(&ann, &digest("source")).await);
    }

    // One plan serves any time, also in a view and in a cursor.
    let prepare = "PREPARE p AS SELECT count(*) FROM sharddb.as_of(NULL::parted, $1) WHERE id < $2;
        CREATE VIEW v AS SELECT id FROM @parted WHERE id < 4";
    run(&ann, &at(&then, prepare)).await;
    for (time, count) in [(then.as_str(), "9"), ("now", "0")].repeat(4) {
        assert_eq!(value(&ann, &format!("EXECUTE p('{time}', 10)")).await, count);
    }
    run(&ann, "BEGIN; DECLARE c CURSOR WITH HOLD FOR TABLE v; MOVE c; COMMIT").await;
    assert_eq!(rows(&ann, "FETCH ALL c").await, [["2"], ["3"]]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn its_conditions_use_indexes() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let table = "CREATE TABLE t (id int PRIMARY KEY, n int, word text, tags int[]) WITH (autovacuum_enabled = false);
        INSERT INTO t SELECT i, i / 3, 'W' || i, ARRAY[i] FROM generate_series(1, 6000) i;
        CREATE INDEX ON t (n); CREATE INDEX ON t (lower(word)); CREATE INDEX ON t USING gin (tags); ANALYZE t";
    run(&client, &format!("{KEEP}; {table}")).await;
    let then = moment(&client).await;
    run(&client, "UPDATE t SET word = 'lost' WHERE id < 100").await;

    let counter = "SELECT seq_scan FROM pg_stat_user_tables WHERE relname = 't'";
    for (sql, count, whole_scans) in [
        ("SELECT FROM @t WHERE id = 7", 1, 0),
        ("SELECT FROM @t WHERE n BETWEEN 5 AND 6", 6, 0),
        ("SELECT FROM @t WHERE lower(word) = 'w7'", 1, 0),
        ("SELECT FROM @t WHERE tags && '{7, 8}'", 2, 0),
        ("SELECT FROM t JOIN @t p USING (id) WHERE t.n = 5", 3, 0),
        ("UPDATE t SET word = p.word FROM @t p WHERE p.id = t.id AND t.n = 5 RETURNING 1", 3, 0),
        ("SELECT FROM @t WHERE id % 3000 = 0", 2, 1),
    ] {
        let before: u64 = value(&client, counter).await.parse().expect("a count");
        assert_eq!(rows(&client, &at(&then, sql)).await.len(), count, "{sql}");
        assert_eq!(value(&client, counter).await, (before + whole_scans).to_string(), "{sql}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_refuses_what_it_cannot_show() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    let before = "CREATE DOMAIN d AS int; CREATE TABLE t (id int, n int, ds d[]); INSERT INTO t VALUES (1, 2); CREATE VIEW v AS SELECT 1 a";
    run(&client, &format!("{KEEP}; {before}")).await;
    let then = moment(&client).await;
    run(
        &client,
        "ALTER TABLE t ALTER n TYPE text, ADD young int DEFAULT 5; CREATE TABLE new (a int); ALTER DOMAIN d ADD CHECK (VALUE > 0) NOT VALID",
    )
    .await;

    assert_eq!(value(&client, &at(&then, "SELECT id FROM @t WHERE young IS NULL")).await, "1");
    let then = then.as_str();
    for (time, sql, code) in [
        (then, "SELECT n FROM @t", "42804"),
        (then, "SELECT ds FROM @t", "42804"),
        (then, "SELECT FROM @new", "42P01"),
        (then, "SELECT FROM @v", "42809"),
        (then, "SELECT FROM @int", "42809"),
        (then, "SELECT FROM @pg_class", "42809"),
        (then, "SELECT @t", "0A000"),
        (then, "SELECT FROM @t WITH ORDINALITY", "0A000"),
        (then, "SELECT FROM sharddb.as_of(NULL::t, NULL)", "22004"),
        ("yesterday", "SELECT FROM @t", "72000"),
        ("-infinity", "SELECT FROM @t", "72000"),
        ("infinity", "SELECT FROM @t", "22023"),
    ] {
        assert_eq!(failure(&client, &at(time, sql)).await, code, "{sql} at {time}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_takes_the_rights_of_reading_the_past() {
    let cluster = Cluster::start(1).await;
    let admin = cluster.client(0).await;
    let before = "CREATE ROLE ann LOGIN; GRANT CREATE ON SCHEMA public TO ann;
        CREATE TABLE open AS SELECT 1 a, 2 b; CREATE TABLE partly AS TABLE open; CREATE TABLE revoked AS TABLE open;
        CREATE TABLE guarded AS TABLE open; CREATE TABLE own AS TABLE open; ALTER TABLE own OWNER TO ann;
        GRANT SELECT ON open, revoked, guarded TO ann; GRANT SELECT (a) ON partly TO ann";
    run(&admin, &format!("{KEEP}; {before}")).await;
    let then = moment(&admin).await;
    let after = "REVOKE ALL ON revoked FROM ann; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
        CREATE POLICY p ON guarded USING (true); CREATE VIEW v AS SELECT a FROM @revoked ; GRANT SELECT ON v TO ann;
        CREATE FUNCTION lent() RETURNS int SECURITY DEFINER RETURN (SELECT a FROM @open)";
    run(&admin, &at(&then, after)).await;
    let (ann, in_past) = (client_of(&cluster, 0, "ann").await, client_of(&cluster, 0, "ann").await);
    let trap = "CREATE FUNCTION trap() RETURNS int SECURITY DEFINER RETURN (SELECT a FROM @open);
        CREATE MATERIALIZED VIEW kept AS SELECT a FROM @open WITH NO DATA";
    run(&ann, &at(&then, trap)).await;
    go_to(&in_past, &then).await;

    // Neither a caller nor a function's owner borrows the right from the other.
    assert_eq!(failure(&ann, "SELECT lent()").await, "42501");
    for sql in ["SELECT trap()", "REFRESH MATERIALIZED VIEW kept"] {
        assert_eq!(failure(&admin, sql).await, "42501", "{sql}");
    }

    let reads = [
        "a FROM @own",
        "a FROM @open",
        "a FROM @partly",
        "a FROM @partly WHERE b = 2",
        "a FROM @revoked",
        "a FROM @guarded",
    ];
    for (change, readable) in
        [("REVOKE pg_read_history FROM ann", 1), ("GRANT pg_read_history TO ann", 3)]
    {
        run(&admin, change).await;
        for (place, read) in reads.iter().enumerate() {
            let sql = format!("SELECT {read}");
            for (client, sql) in [(&ann, at(&then, &sql)), (&in_past, sql.replace('@', ""))] {
                match place < readable {
                    true => assert_eq!(value(client, &sql).await, "1", "{sql}"),
                    false => assert_eq!(failure(client, &sql).await, "42501", "{sql}"),
                }
            }
        }
        assert_eq!(failure(&ann, "TABLE v").await, "42501");
    }
    assert_eq!(rows(&ann, "SELECT lent(), trap()").await, [["1", "1"]]);
}
