//! A statement pays for the partitions that it uses, and writes correctly beside DDL on single partitions.

use crate::common::{Cluster, eventually, rows, value};
use futures::SinkExt;
use tokio_postgres::Client;

async fn create(client: &Client, partitions: usize) {
    let mut sql =
        "CREATE TABLE t (day int, id int, n int, PRIMARY KEY (day, id)) PARTITION BY LIST (day)"
            .to_owned();
    for day in 0..partitions {
        sql += &format!(
            "; CREATE TABLE t{day} PARTITION OF t (CHECK (day = {day})) FOR VALUES IN ({day})"
        );
    }
    rows(client, &sql).await;
}

#[tokio::test]
async fn a_statement_pins_only_its_partitions() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    create(&client, 40).await;
    rows(&client, "INSERT INTO t SELECT g, 1, 0 FROM generate_series(0, 39) g").await;
    rows(&client, "CREATE TABLE child (day int, id int, FOREIGN KEY (day, id) REFERENCES t)").await;
    rows(&client, "CREATE TABLE late (day int, id int, FOREIGN KEY (day, id) REFERENCES t DEFERRABLE);
        CREATE TABLE days (id int PRIMARY KEY, day int8); INSERT INTO days SELECT g, g + 1 FROM generate_series(0, 39) g;
        CREATE TABLE acting (day int PRIMARY KEY); INSERT INTO acting SELECT generate_series(0, 39);
        ALTER TABLE t ADD FOREIGN KEY (day) REFERENCES acting ON DELETE CASCADE").await;
    let pinned = "SELECT string_agg(DISTINCT relname, ' ') FROM pg_locks l JOIN pg_class c ON c.oid = l.relation
        WHERE relispartition AND pid = pg_backend_pid()";

    for (statement, expected) in [
        ("SELECT * FROM t WHERE day = $1", "t7"),
        ("SELECT * FROM t WHERE day BETWEEN $1 AND $1 + 1 FOR UPDATE", "t7 t8"),
        ("INSERT INTO t SELECT g, 2 FROM generate_series($1, 8) g", "t7 t8"),
        ("INSERT INTO t VALUES ($1, 1) ON CONFLICT (day, id) DO UPDATE SET n = 1", "t7"),
        (
            "SELECT * FROM t a JOIN t b USING (day) LEFT JOIN t c ON c.day = a.day WHERE b.day = $1",
            "t7",
        ),
        ("INSERT INTO child VALUES ($1, 1)", "t7"),
        ("INSERT INTO late VALUES ($1, 1)", "t7"),
        ("DELETE FROM acting WHERE day IN ($1, 9)", "t7 t9"),
        (
            "WITH gone AS (DELETE FROM t WHERE day = $1) UPDATE acting SET day = 99 WHERE day = $1",
            "t7",
        ),
        (
            "MERGE INTO t USING (VALUES ($1), (9)) s (day) ON t.day = s.day WHEN MATCHED THEN DELETE",
            "t7 t9",
        ),
        (
            "MERGE INTO t USING days s ON t.day = $1 AND s.id = 0 WHEN NOT MATCHED THEN INSERT VALUES (9, -s.id)",
            "t7 t9",
        ),
        ("UPDATE t SET n = 1 WHERE day = (SELECT max(day) FROM days WHERE id < $1)", "t7"),
        ("DELETE FROM t WHERE day IN (SELECT day FROM days WHERE id IN ($1, 8))", "t8 t9"),
        ("SELECT * FROM days d LEFT JOIN t ON t.day = d.day WHERE d.id = $1", "t8"),
        ("UPDATE t SET n = 1 FROM unnest(ARRAY[$1, 9]) d WHERE day = d", "t7 t9"),
        ("UPDATE t SET n = 1 WHERE day = $1", "t7"),
        ("UPDATE t SET day = 9, id = 2 WHERE day = $1", "t7 t9"),
        ("DELETE FROM t WHERE day = $1 AND id IN (SELECT id FROM t WHERE day = 3)", "t3 t7"),
    ] {
        rows(&client, &format!("DEALLOCATE ALL; PREPARE q (int) AS {statement}")).await;
        let code = statement.replace("$1", "v").replace("SELECT *", "PERFORM *");
        for form in [
            statement.replace("$1", "7"),
            "EXECUTE q (7)".to_owned(),
            format!("DO 'DECLARE v int = 7; BEGIN {code}; END'"),
        ] {
            rows(&client, &format!("BEGIN; {form}")).await;
            assert_eq!(value(&client, pinned).await, expected, "{statement} as {form}");
            rows(&client, "ROLLBACK").await;
        }
    }
}

#[tokio::test]
async fn a_copy_goes_on_after_ddl_on_partitions_that_it_had_not_reached() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    create(&client, 4).await;
    rows(&client, "CREATE TABLE rest PARTITION OF t DEFAULT; INSERT INTO t SELECT g, -1, 0 FROM generate_series(0, 3) g").await;
    let copy = async |meanwhile: &str, lines: &'static str| {
        let mut sink = Box::pin(client.copy_in("COPY t FROM STDIN").await.expect("begins"));
        rows(&other, meanwhile).await;
        sink.send(bytes::Bytes::from(lines)).await.expect("sends");
        sink.as_mut()
            .finish()
            .await
            .map_err(|error| error.code().expect("a code").code().to_owned())
    };

    let ddl = "CREATE INDEX ON t1 (n); TRUNCATE t2; CREATE INDEX ON t3 ((n + 1));
        CREATE TABLE t4 (LIKE t); ALTER TABLE t ATTACH PARTITION t4 FOR VALUES IN (4)";
    assert_eq!(copy(ddl, "0\t1\t1\n1\t1\t1\n2\t1\t1\n3\t1\t1\n9\t1\t1\n").await, Ok(5));
    for (ddl, lines, code) in [
        ("ALTER TABLE t1 ADD FOREIGN KEY (day, n) REFERENCES t3 NOT VALID", "1\t2\t1\n", "23503"),
        ("ALTER TABLE t3 ADD UNIQUE (n) DEFERRABLE", "3\t2\t1\n", "23505"),
        ("ALTER TABLE t0 ADD CHECK (n < 5)", "0\t2\t7\n", "23514"),
        ("CREATE UNIQUE INDEX ON t2 (n)", "2\t2\t1\n", "23505"),
    ] {
        assert_eq!(copy(ddl, lines).await, Err(code.to_owned()), "{ddl}");
    }
    assert_eq!(value(&other, "SELECT count(*) FROM t WHERE n = 1 AND n + 1 = 2").await, "5");
    assert_eq!(value(&other, "SELECT count(*) FROM sharddb.check('t')").await, "0");
}

#[tokio::test]
async fn an_insert_finds_the_partition_that_was_added_while_it_waited() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    create(&client, 1).await;
    rows(&client, "CREATE TABLE rest PARTITION OF t DEFAULT").await;
    let is_waiting = format!(
        "SELECT cardinality(pg_blocking_pids({})) > 0",
        value(&client, "SELECT pg_backend_pid()").await
    );

    for (day, level) in [(1, "READ COMMITTED"), (2, "REPEATABLE READ")] {
        rows(&other, &format!("BEGIN; CREATE TABLE t{day} PARTITION OF t FOR VALUES IN ({day})"))
            .await;
        let commit = async {
            eventually(level, async || value(&other, &is_waiting).await == "t").await;
            rows(&other, "COMMIT").await;
        };
        let insert = format!(
            "BEGIN ISOLATION LEVEL {level}; INSERT INTO t VALUES (0, {day}), ({day}, 1); COMMIT"
        );
        tokio::join!(rows(&client, &insert), commit);
    }
    let places = "SELECT string_agg(tableoid::regclass::text, ' ' ORDER BY day) FROM t";
    assert_eq!(value(&other, places).await, "t0 t0 t1 t2");
}

#[tokio::test]
async fn a_copy_keeps_its_earlier_rows_when_it_gets_a_new_plan() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    create(&client, 3).await;
    rows(&client, "CREATE TABLE rest PARTITION OF t DEFAULT; CREATE TABLE seen (n int8);
        CREATE FUNCTION earlier() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN new.n = count(*) FROM t0; RETURN new; END';
        CREATE FUNCTION total() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO seen SELECT count(*) FROM added; RETURN NULL; END'").await;

    // The first COPY sends its rows past the transaction's buffer. The second gathers them for a transition table.
    for day in [1, 2] {
        let mut sink = Box::pin(client.copy_in("COPY t FROM STDIN").await.expect("begins"));
        rows(&other, &format!("CREATE TRIGGER earlier BEFORE INSERT ON t{day} FOR EACH ROW EXECUTE FUNCTION earlier();
            CREATE TABLE t1{day} (LIKE t); ALTER TABLE t ATTACH PARTITION t1{day} FOR VALUES IN (1{day})")).await;
        let mut lines: Vec<String> = (0..30_000).map(|id| format!("0\t{day}{id}\t0\n")).collect();
        lines.push(format!("{day}\t0\t0\n1{day}\t0\t0\n0\t-{day}\t0\n"));
        sink.send(bytes::Bytes::from(lines.concat())).await.expect("sends");
        assert_eq!(sink.as_mut().finish().await.expect("ends"), 30_003);
        rows(&client, "CREATE OR REPLACE TRIGGER total AFTER INSERT ON t REFERENCING NEW TABLE added EXECUTE FUNCTION total()").await;
    }

    let places =
        "SELECT string_agg(tableoid::regclass || '=' || n, ' ' ORDER BY day) FROM t WHERE day > 0";
    assert_eq!(value(&other, places).await, "t1=30000 t2=60001 t11=0 t12=0");
    assert_eq!(value(&other, "SELECT n FROM seen").await, "30003");
}

#[tokio::test]
async fn the_foreign_key_of_a_copy_follows_ddl_on_referenced_partitions() {
    let cluster = Cluster::start(3).await;
    let (client, other) = (cluster.client(0).await, cluster.client(1).await);
    create(&client, 2).await;
    rows(&client, "INSERT INTO t VALUES (0, 1), (1, 1); CREATE TABLE child (day int, id int, FOREIGN KEY (day, id) REFERENCES t)").await;

    for (ddl, line, expected) in [
        (
            "CREATE TABLE t2 (LIKE t); ALTER TABLE t ATTACH PARTITION t2 FOR VALUES IN (2); INSERT INTO t VALUES (2, 1)",
            "2\t1\n",
            Ok(1),
        ),
        ("ALTER TABLE t DETACH PARTITION t1 CONCURRENTLY", "1\t1\n", Err("23503".to_owned())),
        ("BEGIN; LOCK t2", "0\t1\n", Ok(1)),
    ] {
        let mut sink = Box::pin(client.copy_in("COPY child FROM STDIN").await.expect("begins"));
        rows(&other, ddl).await;
        sink.send(bytes::Bytes::from(line)).await.expect("sends");
        let count = sink.as_mut().finish().await;
        assert_eq!(
            count.map_err(|error| error.code().expect("a code").code().to_owned()),
            expected,
            "{ddl}"
        );
    }
}
