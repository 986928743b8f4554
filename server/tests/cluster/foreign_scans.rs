//! What a foreign scan sends to the other server: it saves rows, and changes no answer.

use crate::common::{Cluster, connect_to, rows};
use crate::past::run;
use crate::postgres::Postgres;
use tokio_postgres::Client;

const REMOTE: &str = "CREATE TYPE mood AS ENUM ('sad', 'glad'); CREATE TYPE pair AS (a int, b int); CREATE EXTENSION citext;
    CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TABLE near (id int PRIMARY KEY, name text COLLATE \"en-x-icu\", loose text COLLATE blind, code char(3), price numeric(10, 4),
        weight float4, day date, key uuid, mood mood, pair pair, doc json, digits text, flag bool, mail citext);
    INSERT INTO near SELECT g, ('{a,B,é,_}'::text[])[g % 5] || g, ('{x,X,y}'::text[])[g % 4], g % 7, g / 1000.0, g / 10.0, date '2026-01-01' + g % 30,
        md5(g::text)::uuid, ('{sad,glad}'::mood[])[g % 3], CASE WHEN g % 3 > 0 THEN (nullif(g % 2, 0), NULL)::pair END, to_json(nullif(g % 9, 0)),
        g, nullif(g % 3, 0) = 1, ('{m,M}'::text[])[g % 3] FROM generate_series(1, 600) g";

/// The columns as the other server has them, and as someone might declare them instead.
const DECLARATIONS: [&str; 2] = [
    "id int, name text, loose text, code char(3), price numeric(10, 4), weight float4, day date, key uuid, mood text, pair text, doc text, digits text, flag bool, mail citext",
    "id bigint, name varchar(20), loose text COLLATE \"en-x-icu\", code text, price numeric(8, 2), weight float8, day timestamp, key text, mood varchar, pair text, doc text, digits int, flag bool, mail text",
];

const LOCAL: &str = "CREATE EXTENSION citext; CREATE TABLE wanted (id int, word text, cost numeric, at date);
    INSERT INTO wanted VALUES (77, 'glad', 0.12, '2026-01-02'), (78, 'X', 0.5, NULL), (78, 'a6', NULL, NULL), (NULL, '1  ', 7, NULL), (9999, NULL, NULL, NULL)";

const CONDITIONS: [&str; 33] = [
    "true",
    "id = 7 OR id > 590",
    "id = 7 OR id % 100 = 0",
    "id < 9 OR (id > 500 AND id % 2 = 0)",
    "id <> 599 AND id NOT IN (1, 600)",
    "id NOT IN (1, NULL)",
    "id = 1 OR id = 1 / (SELECT 1)",
    "name LIKE 'a1%' OR name LIKE '_7'",
    "name NOT LIKE '\\_%'",
    "name ILIKE 'b1%'",
    "name < 'a'",
    "name < 'a' COLLATE \"en-x-icu\"",
    "name = 'A1' COLLATE blind",
    "loose = 'x'",
    "loose <> 'x'",
    "loose LIKE 'X%'",
    "code = '1'",
    "code <> '1  '",
    "code LIKE '1'",
    "price = 0.12",
    "price >= 0.6",
    "weight = 0.1 OR weight = 0.2::float4",
    "day = '2026-01-02' OR day > timestamp '2026-01-29 12:00'",
    "key::text = 'no uuid'",
    "mood IN ('glad', 'unknown')",
    "mood <> 'sad'",
    "pair IS NOT NULL",
    "pair IS NULL",
    "doc = '1' OR doc IS NULL",
    "digits < '20'",
    "flag IS NOT TRUE",
    "mail = 'm'",
    "mail <> 'm'",
];

const ORDERS: [&str; 8] = [
    "id DESC",
    "name, id",
    "name COLLATE \"en-x-icu\" DESC NULLS LAST, id",
    "price, id DESC",
    "mood, id",
    "digits",
    "loose NULLS FIRST, id",
    "mail, id",
];

const OTHERS: [&str; 14] = [
    "SELECT count(*) FROM @",
    "SELECT min(id), max(name), max(price), min(digits), max(mood) FROM @ WHERE id > 5",
    "SELECT count(*) FROM (SELECT FROM @ WHERE loose = 'x' LIMIT 100) t",
    "SELECT id FROM @ ORDER BY day, flag FETCH FIRST 2 ROWS WITH TIES",
    "SELECT t.id FROM wanted JOIN @ t USING (id)",
    "SELECT w.id, t.id FROM wanted w LEFT JOIN @ t USING (id)",
    "SELECT w.id, t.id FROM wanted w FULL JOIN @ t USING (id)",
    "SELECT id FROM @ t WHERE NOT EXISTS (SELECT FROM wanted w WHERE w.id = t.id)",
    "SELECT id FROM @ WHERE id IN (SELECT id FROM wanted) OR digits::int IN (SELECT id + 1 FROM wanted)",
    "SELECT t.id FROM wanted JOIN @ t ON word = mood UNION ALL SELECT t.id FROM wanted JOIN @ t ON word = code",
    "SELECT t.id FROM wanted JOIN @ t ON word = loose UNION ALL SELECT t.id FROM wanted JOIN @ t ON word = key::text",
    "SELECT t.id FROM wanted JOIN @ t ON cost = price UNION ALL SELECT t.id FROM wanted JOIN @ t ON at = day",
    "SELECT t.id FROM wanted JOIN (SELECT id FROM @ ORDER BY id DESC LIMIT 523) t USING (id)",
    "SELECT g, (SELECT count(*) FROM wanted w JOIN @ t ON t.id = w.id + g), (SELECT max(id) FROM @ WHERE id < g) FROM generate_series(1, 3) g",
];

/// Queries, and the rows that their foreign scans give. The table has 600.
const COSTS: [(&str, usize); 10] = [
    ("SELECT * FROM far ORDER BY id DESC LIMIT 3", 3),
    ("SELECT id + 1 FROM far WHERE loose = 'x' ORDER BY name LIMIT 3 OFFSET 2", 5),
    ("SELECT * FROM far WHERE id > 5 LIMIT 2", 2),
    ("SELECT min(id), max(day) FROM far WHERE flag", 2),
    ("SELECT * FROM far WHERE id = 1 OR name LIKE 'a60%' OR name LIKE 'a59_'", 3),
    ("SELECT * FROM wanted JOIN far USING (id)", 2),
    ("SELECT * FROM wanted LEFT JOIN far USING (id)", 2),
    ("SELECT * FROM far WHERE name IN (SELECT word FROM wanted)", 1),
    ("SELECT * FROM wanted JOIN far ON cost = price", 2),
    ("SELECT * FROM far WHERE id % 2 = 0 ORDER BY id LIMIT 3", 600),
];

async fn declare(client: &Client, columns: &str) {
    let sql = format!(
        "DROP FOREIGN TABLE IF EXISTS far; DROP TABLE IF EXISTS fetched;
        CREATE FOREIGN TABLE far ({columns}) SERVER other OPTIONS (table_name 'near'); CREATE TABLE fetched AS TABLE far"
    );
    run(client, &sql).await;
}

async fn fetched_rows(client: &Client, query: &str) -> usize {
    let plan = rows(client, &format!("EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) {query}")).await;
    let count = |line: &String| {
        let (_, rest) = line.split_once("Foreign Scan")?.1.split_once("rows=")?;
        rest.split([' ', '.']).next()?.parse::<usize>().ok()
    };
    plan.concat().iter().filter_map(count).sum()
}

/// The judge is a local copy of the foreign table, for which all of it was fetched.
async fn check(client: &Client, port: u16, database: &str) {
    let server = format!(
        "CREATE EXTENSION postgres_fdw; CREATE COLLATION blind (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', port '{port}', dbname '{database}');
        CREATE USER MAPPING FOR PUBLIC SERVER other OPTIONS (user 'postgres')"
    );
    run(client, &format!("{server}; {LOCAL}")).await;

    let mut queries = OTHERS.map(str::to_owned).to_vec();
    for condition in CONDITIONS {
        queries.push(format!("SELECT id FROM @ WHERE {condition}"));
        queries.push(format!("SELECT id FROM @ WHERE {condition} ORDER BY id DESC LIMIT 4"));
    }
    queries
        .extend(ORDERS.map(|order| format!("SELECT id FROM @ ORDER BY {order} LIMIT 4 OFFSET 1")));

    for columns in DECLARATIONS {
        declare(client, columns).await;
        for query in &queries {
            let answer = async |table: &str| {
                let mut found = rows(client, &query.replace('@', table)).await;
                found.sort();
                found
            };
            assert_eq!(answer("far").await, answer("fetched").await, "{query} with {columns}");
        }
    }

    declare(client, DECLARATIONS[0]).await;
    for (query, count) in COSTS {
        assert_eq!(fetched_rows(client, query).await, count, "{query}");
    }
    let plan = rows(client, "EXPLAIN SELECT count(*) FROM far").await.concat().concat();
    assert!(plan.contains("Remote Aggregate: count(*)"), "{plan}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn from_postgresql() {
    let (server, cluster) = (Postgres::start().expect("PostgreSQL 15"), Cluster::start(3).await);
    run(&connect_to(&server.url()).await.expect("connects"), REMOTE).await;
    check(&cluster.client(2).await, server.port, "postgres").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn from_sharddb() {
    let cluster = Cluster::start(1).await;
    let client = cluster.client(0).await;
    run(&client, "CREATE DATABASE other").await;
    let other = crate::backup::in_database(&cluster.url(0), "other");
    run(&connect_to(&other).await.expect("connects"), REMOTE).await;
    check(&client, cluster.nodes[0].sql, "other").await;
}
