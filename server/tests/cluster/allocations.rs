//! Allocations of the whole process for each transaction of `testdata/statements`.

use crate::common::{Cluster, succeeds};
use futures::SinkExt;
use std::process::Command;

const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../testdata/statements");

/// A script, the transactions of one measurement, and the most allocations of each.
const LIMITS: [(&str, u64, u64); 5] = [
    ("select_one", 1_000, 10),
    ("read_by_key", 1_000, 30),
    ("read_by_index", 1_000, 30),
    ("new_order", 60, 700),
    ("new_order_function", 60, 700),
];

/// A run of this length shows what connecting and planning cost.
const WARM_UP: u64 = 20;

/// One node whose `counter` is exact. A thread's cache would report its allocations only now and then.
pub(crate) fn counting_node() -> Cluster {
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[("MALLOC_CONF", "tcache:false")]);
    cluster
}

pub(crate) fn counter(cluster: &Cluster) -> u64 {
    metric(cluster, "sharddb_memory_allocations_total")
}

fn metric(cluster: &Cluster, name: &str) -> u64 {
    let text = crate::http::ask(cluster.nodes[0].http, "GET /metrics", "").1;
    let line = text.lines().find(|line| line.starts_with(name));
    line.and_then(|line| line.rsplit(' ').next()?.parse().ok()).expect("the metric")
}

/// The node's own work is counted too, so the quietest run tells.
fn allocations(cluster: &Cluster, script: &str, transactions: u64) -> u64 {
    let run = |_| {
        let before = counter(cluster);
        let output = Command::new("pgbench")
            .args(["-n", "-M", "prepared", "-t", &transactions.to_string()])
            .args(["-f", &format!("{FOLDER}/{script}.pgbench"), &cluster.url(0)])
            .output()
            .expect("pgbench runs");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        counter(cluster) - before
    };
    (0..4).map(run).min().expect("runs")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prepared_statements_allocate_little() {
    let cluster = counting_node();
    let client = cluster.client(0).await;

    let url = cluster.url(0);
    let load = ["--workload", "tpcc", "--shrink", "100", "--concurrency", "1", "--duration", "1"];
    succeeds(&[&["bench", "--url", &url][..], &load].concat());
    let setup = std::fs::read_to_string(format!("{FOLDER}/setup.sql")).expect("reads");
    client.batch_execute(&setup).await.expect("sets up");

    let mut excess = Vec::new();
    for (script, transactions, most) in LIMITS {
        let long = allocations(&cluster, script, WARM_UP + transactions);
        let all = long.saturating_sub(allocations(&cluster, script, WARM_UP));

        // Rounded, or the noise of the short run could turn one allocation into none.
        let each = (all + transactions / 2) / transactions;
        println!("{script}: {each}");
        if !(1..=most).contains(&each) {
            excess.push((script, each));
        }
    }
    assert_eq!(excess, []);
}

/// What follows the columns of a table, and how many allocations a row may cost beyond that of a plain one.
const FEATURES: [(&str, u64); 9] = [
    (")", 0),
    (", CHECK (n >= 0))", 2),
    (", g int GENERATED ALWAYS AS (n * 2) STORED)", 2),
    ("); CREATE INDEX ON t (n) WHERE n = 3", 2),
    ("); CREATE INDEX ON t ((n + 1))", 2),
    (", FOREIGN KEY (n) REFERENCES parent)", 2),
    (
        ") PARTITION BY HASH (id);
         CREATE TABLE t0 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 0);
         CREATE TABLE t1 PARTITION OF t FOR VALUES WITH (MODULUS 2, REMAINDER 1)",
        2,
    ),
    ("); CREATE TRIGGER pass BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION pass()", 30),
    ("); CREATE TRIGGER pass AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION pass()", 30),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_feature_of_a_table_is_a_cliff_for_copy() {
    const ROWS: u64 = 10_000;
    let cluster = counting_node();
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect(sql);

    // The rows take three times what the transaction may hold.
    run("CREATE TABLE parent (id int PRIMARY KEY); INSERT INTO parent SELECT generate_series(0, 99);
         CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
         SET sharddb.transaction_spill_bytes = '300kB'; SET sharddb.transaction_bytes_max = '1MB'")
    .await;
    let lines: String = (0..ROWS).map(|id| format!("{id}\t{}\t{id:0200}\n", id % 100)).collect();

    let mut counts = Vec::new();
    for (at, (feature, _)) in FEATURES.iter().enumerate() {
        run(&format!("CREATE SCHEMA s{at}; SET search_path = s{at}, public")).await;
        run(&format!("CREATE TABLE t (id int PRIMARY KEY, n int, w text{feature}")).await;
    }

    // In one transaction, so that no cleanup runs meanwhile.
    run("BEGIN").await;
    for (at, (feature, more)) in FEATURES.iter().enumerate() {
        let before = counter(&cluster);
        let copy = format!("COPY s{at}.t FROM STDIN");
        let mut sink = Box::pin(client.copy_in(&copy).await.expect("begins"));
        sink.send(bytes::Bytes::from(lines.clone())).await.expect("sends");
        assert_eq!(sink.as_mut().finish().await.expect(feature), ROWS);
        counts.push(((counter(&cluster) - before) / ROWS, *more));
    }
    println!("{counts:?}");
    assert!(counts.iter().all(|(each, more)| *each <= counts[0].0 + more), "{counts:?}");
}

/// A query over a table, and how many allocations a row may cost. A stored document or array is copied out of its row.
const QUERIES: [(&str, u64); 17] = [
    ("max(upper(split_part(note, ' ', 2)) || lpad(id::text, 10, '0')) FROM t", 0),
    (
        "max(replace(token::text, '-', '')), max(md5(note)), max(concat_ws('-', id, price)) FROM t",
        0,
    ),
    ("count(*) FROM t WHERE note ILIKE '%A_B%' OR note || id LIKE '%7'", 0),
    ("max(to_char(at, 'YYYY-MM-DD HH24')), max(at::text), sum(id::text::bigint) FROM t", 0),
    ("sum((price * 1.19)::numeric(10, 2)), sum(round(price, 1)) FROM t", 0),
    ("max(upper(note)) FILTER (WHERE note LIKE '%a%'), sum(price) FILTER (WHERE id > 5) FROM t", 0),
    ("sum(round(price / 7, 2)) FROM t", 0),
    ("max(doc ->> 'plan'), sum((doc ->> 'seats')::int), max(doc #>> '{address,city}') FROM t", 1),
    ("count(*) FROM t WHERE doc @> '{\"address\": {\"zip\": 7}}' OR doc ? 'other'", 1),
    ("max(length(doc::text)) FROM t", 1),
    ("count(*) FROM t WHERE doc @? '$.logins[*] ? (@ > 10 && @ < 12)'", 2),
    ("count(jsonb_build_object('note', note, 'id', id, 'price', price)) FROM t", 4),
    ("count(jsonb_set(doc, '{address,zip}', '1')) FROM t", 5),
    ("count(doc::text::jsonb) FROM t", 4),
    ("count(*) FROM t, generate_series(id, id)", 4),
    ("count(words @@ 'w7 & w21:*') FROM page", 16),
    ("count(ts_rank(words, 'w7')) FROM page", 9),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn functions_borrow_their_arguments() {
    const ROWS: u64 = 20_000;
    let cluster = counting_node();
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect(sql);

    run(&format!(
        "CREATE TABLE t (id int PRIMARY KEY, note text, token uuid, price numeric(10, 2), at timestamp, doc jsonb);
         INSERT INTO t SELECT g, 'note ' || md5(g::text), md5(g::text)::uuid, g / 100.0, date '2024-01-01' + g,
           jsonb_build_object('plan', 'p' || g % 5, 'seats', g % 97, 'logins', ARRAY[g % 7, g % 11, g % 13],
             'address', jsonb_build_object('city', 'c' || g % 500, 'zip', g))
         FROM generate_series(1, {ROWS}) g;
         CREATE TABLE page AS SELECT (SELECT to_tsvector('simple', string_agg('w' || n * 7, ' ')) FROM generate_series(1, 40) n) words
         FROM t"
    ))
    .await;

    let mut excess = Vec::new();
    for (query, most) in QUERIES {
        // The node's own work is counted too, so the quietest run tells.
        let mut least = u64::MAX;
        for _ in 0..4 {
            let before = counter(&cluster);
            run(&format!("SELECT {query}")).await;
            least = least.min(counter(&cluster) - before);
        }

        // Rounded down, since each batch has some allocations of its own.
        println!("{:.2} for {query}", least as f64 / ROWS as f64);
        if least / ROWS > most {
            excess.push((query, least / ROWS));
        }
    }
    assert_eq!(excess, []);
}

/// Django defers each foreign key, and sets a savepoint for each `get_or_create`. What a savepoint copies it also holds, so
/// the bytes of open ones show their cost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_savepoint_copies_no_deferred_checks_and_no_advisory_locks() {
    const ROWS: u64 = 2_000;
    const SAVEPOINTS: u64 = 2_000;
    let mut cluster = Cluster::plan(&[None]);
    cluster.nodes[0].spawn_with(&[]);
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect("runs");

    run("CREATE TABLE shop (id int PRIMARY KEY); INSERT INTO shop SELECT generate_series(0, 99);
         CREATE TABLE item (code int UNIQUE, shop int REFERENCES shop DEFERRABLE INITIALLY DEFERRED)")
    .await;
    run(&format!(
        "BEGIN; DO $$ BEGIN FOR i IN 1..{ROWS} LOOP
           PERFORM pg_advisory_xact_lock(i) WHERE i % 4 = 0;
           BEGIN INSERT INTO item VALUES (i, i % 100); EXCEPTION WHEN unique_violation THEN END;
         END LOOP; END $$"
    ))
    .await;

    let before = metric(&cluster, "sharddb_memory_charged_bytes");
    for _ in 0..SAVEPOINTS {
        run("SAVEPOINT s").await;
    }
    let each = metric(&cluster, "sharddb_memory_charged_bytes").saturating_sub(before) / SAVEPOINTS;
    println!("{each} bytes for each savepoint");

    // A copy would take 8 bytes for each check, and more for each lock.
    assert!((1..ROWS * 2).contains(&each), "{each}");
    run("COMMIT").await;
}

/// A statement with its preparation, the rows or entries that it writes, and the most allocations for each.
const BATCHES: [(&str, &str, u64, u64); 8] = [
    (
        "",
        "CREATE TABLE copied WITH (autovacuum_enabled = off) AS SELECT id, n FROM source",
        20_000,
        1,
    ),
    (
        "CREATE TABLE late WITH (autovacuum_enabled = off) AS TABLE source",
        "ALTER TABLE late ADD PRIMARY KEY (id)",
        20_000,
        3,
    ),
    ("", "CREATE INDEX ON source ((n + id))", 20_000, 4),
    ("", "CREATE INDEX ON source USING gin (tags)", 200_000, 3),
    (
        "",
        "INSERT INTO booking SELECT -n - 1, int4range(id, id + 1) FROM source ON CONFLICT DO NOTHING",
        20_000,
        120,
    ),
    (
        "CREATE TABLE stay WITH (autovacuum_enabled = off) AS TABLE booking",
        "ALTER TABLE stay ADD EXCLUDE USING gist (room WITH =, at WITH &&)",
        20_000,
        60,
    ),
    ("", "INSERT INTO booking SELECT n, int4range(id, id + 1) FROM source", 20_000, 80),
    (
        "CREATE TABLE apart (n int, EXCLUDE (n WITH =))",
        "INSERT INTO apart SELECT id FROM source",
        20_000,
        50,
    ),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn builds_and_checks_of_many_rows_allocate_little() {
    let cluster = counting_node();
    let client = cluster.client(0).await;
    let run = async |sql: &str| client.batch_execute(sql).await.expect(sql);
    run("CREATE EXTENSION btree_gist;
         CREATE TABLE booking (room int, at int4range, EXCLUDE USING gist (room WITH =, at WITH &&));
         CREATE TABLE source WITH (autovacuum_enabled = off) AS
           SELECT g AS id, g % 50 AS n, ARRAY(SELECT generate_series(g % 90, g % 90 + 9)) AS tags
           FROM generate_series(1, 20000) g")
    .await;

    let mut excess = Vec::new();
    for (preparation, statement, count, most) in BATCHES {
        run(preparation).await;
        let before = counter(&cluster);
        run(statement).await;
        let each = (counter(&cluster) - before) / count;
        println!("{statement}: {each}");
        excess.extend((each > most).then_some((statement, each)));
    }
    assert_eq!(excess, []);
}

/// A query over a number of rows or rounds, and the most allocations for each.
const CODE: [(&str, u64); 6] = [
    ("SELECT spin($1)", 0),
    ("SELECT sum(clamp(g)) FROM generate_series(1, $1) g", 0),
    ("SELECT count(*) FROM generate_series(1, $1) g WHERE outer_call(g) > 0", 0),
    // The aggregate gathers its rows as records before the first step.
    ("SELECT total(g) FROM generate_series(1, $1) g", 4),
    ("SELECT count(*) FROM counted($1)", 1),
    (
        "WITH RECURSIVE t(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM t WHERE n < $1) SELECT max(n) FROM t",
        1,
    ),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn code_that_only_computes_allocates_nothing_for_a_call_or_round() {
    const ROUNDS: u64 = 20_000;
    let cluster = counting_node();
    let client = cluster.client(0).await;
    let setup = "
        CREATE FUNCTION clamp(n int) RETURNS int LANGUAGE plpgsql AS $$
          BEGIN IF n % 3 = 0 THEN RETURN 0; END IF; RETURN least(n, 100); END $$;
        CREATE FUNCTION outer_call(n int) RETURNS int LANGUAGE plpgsql STABLE AS $$
          DECLARE s int := 0; BEGIN FOR i IN 1..3 LOOP s := s + clamp(n + i); END LOOP; RETURN s; END $$;
        CREATE FUNCTION spin(n int) RETURNS bigint LANGUAGE plpgsql AS $$
          DECLARE s bigint := 0; BEGIN WHILE n > 0 LOOP n := n - 1; s := s + clamp(n); END LOOP; RETURN s; END $$;
        CREATE FUNCTION counted(n int) RETURNS SETOF int LANGUAGE plpgsql AS $$
          BEGIN FOR i IN 1..n LOOP RETURN NEXT i; END LOOP; END $$;
        CREATE FUNCTION add(s int, n int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN s + clamp(n); END';
        CREATE AGGREGATE total(int) (SFUNC = add, STYPE = int, INITCOND = 0)";
    client.batch_execute(setup).await.expect("sets up");

    // The rows of a set-returning function cost the same in each query, and are not what is counted here.
    let each = async |query: &str| {
        let (sql, before) = (query.replace("$1", &ROUNDS.to_string()), counter(&cluster));
        client.batch_execute(&sql).await.expect(query);
        (counter(&cluster) - before) as f64 / ROUNDS as f64
    };
    let series = each("SELECT sum(g) FROM generate_series(1, $1) g").await;

    let mut excess = Vec::new();
    for (query, most) in CODE {
        let of_rows = if query.contains("generate_series") { series } else { 0.0 };
        let count = (each(query).await - of_rows).round() as u64;
        println!("{count}: {query}");
        excess.extend((count > most).then_some((query, count)));
    }
    assert_eq!(excess, []);
}
