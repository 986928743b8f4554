//! Joins, subqueries and windows read few rows, or at least do not compare all pairs. Their answers are in
//! `join_keys.slt`, `merge_join.slt` and `window_frames.slt`.

use crate::common::{Cluster, rows};

const SCHEMA: &str = "
    CREATE TABLE users (id int PRIMARY KEY, org int);
    INSERT INTO users SELECT g, g / 3 FROM generate_series(1, 5000) g;
    CREATE TABLE orders (id bigint PRIMARY KEY, buyer int, room int, day date, price money, stay int4range);
    INSERT INTO orders SELECT g, 1 + g / 2, g % 3, date '2000-01-01' + g, g::money, int4range(g, g + 2) FROM generate_series(1, 9000) g;
    CREATE INDEX ON users (org); CREATE INDEX ON orders (buyer); CREATE INDEX ON orders (day); CREATE INDEX ON orders USING gist (stay);
    CREATE VIEW all_orders AS SELECT * FROM orders;

    CREATE TABLE jobs (id int PRIMARY KEY) PARTITION BY HASH (id);
    CREATE TABLE jobs_0 PARTITION OF jobs FOR VALUES WITH (MODULUS 2, REMAINDER 0);
    CREATE TABLE jobs_1 PARTITION OF jobs FOR VALUES WITH (MODULUS 2, REMAINDER 1);
    INSERT INTO jobs SELECT generate_series(1, 4000);
    CREATE TABLE queue (name text, id int, done boolean, PRIMARY KEY (name, id));
    INSERT INTO queue SELECT 'q', generate_series(1, 1000);

    CREATE FUNCTION twice(n bigint) RETURNS bigint LANGUAGE plpgsql STABLE AS 'BEGIN RETURN 2 * n; END';
    CREATE FUNCTION fits(a int, b int) RETURNS boolean LANGUAGE plpgsql AS 'BEGIN RETURN a > b; END'";

/// Each table has more rows.
const READ_MAX: u64 = 400;

const BOUNDED: &[&str] = &[
    "SELECT * FROM users u WHERE EXISTS (SELECT FROM orders o WHERE buyer = u.id AND EXISTS (SELECT FROM users s WHERE s.id = o.id AND org = 7))",
    "SELECT * FROM users u WHERE EXISTS (SELECT FROM orders o WHERE buyer = u.id AND o.id IN (SELECT id FROM users WHERE org = 7))",
    "SELECT * FROM users u WHERE id = 7 AND NOT EXISTS (SELECT FROM orders o WHERE buyer = u.id AND NOT EXISTS (SELECT FROM users s WHERE s.id = o.id))",
    "SELECT * FROM users u JOIN orders o ON o.day = timestamp '2000-01-01' + u.id * interval '1 day' WHERE org = 7",
    "SELECT * FROM users u JOIN orders o ON o.id = twice(u.id) WHERE org = 7",
    "SELECT * FROM users u JOIN orders o ON o.id BETWEEN twice(u.id) AND twice(u.id + 1) WHERE org = 7",
    "SELECT * FROM users u LEFT JOIN orders o ON buyer = u.id AND fits(org, room) WHERE org = 7",
    "SELECT * FROM orders a JOIN orders b ON a.room = b.room AND a.stay && b.stay WHERE a.id IN (1, 500, 900)",
    "SELECT * FROM orders a JOIN orders b ON a.room = b.room AND b.id BETWEEN a.id AND a.id + 5 WHERE a.id IN (1, 500, 900)",
    "SELECT * FROM generate_series(1, 20) g JOIN jobs j ON j.id BETWEEN g * 10 AND g * 10 + 2",
    "SELECT * FROM users u JOIN jobs j ON j.id IN (u.id, org) WHERE org = 7",
    "SELECT * FROM users u LEFT JOIN jobs j ON j.id = ANY (ARRAY[u.id, org]) WHERE org = 7",
    "SELECT * FROM users u JOIN jobs j ON j.id = u.id OR j.id = org WHERE org = 7",
    "SELECT * FROM users u WHERE id = 7 AND (org = 0 OR EXISTS (SELECT FROM orders WHERE buyer = u.id))",
    "SELECT * FROM users u JOIN all_orders o ON o.id BETWEEN u.id AND u.id + 5 WHERE org = 7",
    "SELECT * FROM (SELECT id, unnest(ARRAY[buyer, 1]) FROM orders) x WHERE id = 7",
    "SELECT u.id FROM users u LEFT JOIN (SELECT room, sum(id) FROM orders GROUP BY room) s ON room = u.id WHERE org = 7",
    "SELECT u.id FROM users u LEFT JOIN (SELECT DISTINCT room FROM orders) s ON room = u.id WHERE org = 7",
    "WITH first AS (SELECT id FROM queue WHERE name = 'q' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED)
        UPDATE queue SET done = true FROM first WHERE name = 'q' AND queue.id = first.id",
    "SELECT * FROM users u FULL JOIN orders o ON o.id = u.id LIMIT 10",
    "SELECT * FROM users u FULL JOIN orders o ON buyer = u.id ORDER BY u.id LIMIT 10",
    "SELECT * FROM users u FULL JOIN orders o ON o.id = u.id ORDER BY o.id LIMIT 10",
    "SELECT * FROM users FULL JOIN jobs USING (id) ORDER BY id DESC LIMIT 10",
    "SELECT sum(buyer) OVER w, lag(day) OVER w, lead(day, 3) OVER w FROM orders WINDOW w AS (ORDER BY id) ORDER BY id LIMIT 10",
    "SELECT avg(id) OVER (ORDER BY day DESC ROWS BETWEEN 5 PRECEDING AND 5 FOLLOWING) FROM orders ORDER BY day DESC LIMIT 10",
];

/// Queries that read whole tables, with what spares them the pairs.
const KEYED: &[(&str, &str)] = &[
    ("Hash Cond", "SELECT * FROM orders a JOIN orders b ON b.day = a.day + interval '1 day'"),
    ("Hash Cond", "SELECT * FROM orders a FULL JOIN orders b ON b.day = a.day::timestamptz"),
    ("Hash Cond", "SELECT * FROM orders a JOIN orders b USING (price)"),
    ("Hash Cond", "SELECT * FROM orders a JOIN orders b ON a.id::real = b.id::float8"),
    ("Hash Cond", "SELECT * FROM orders a JOIN orders b ON a.id::name = b.id::text"),
    ("Hash Cond", "SELECT * FROM users u LEFT JOIN orders o ON twice(buyer) = twice(org)"),
    ("Merge Cond", "SELECT * FROM users u LEFT JOIN orders o ON buyer = u.id AND fits(org, room)"),
    (
        "Merge Cond",
        "SELECT * FROM users u LEFT JOIN orders o ON o.id = u.id ORDER BY u.id LIMIT 2000",
    ),
];

#[tokio::test]
async fn joins_do_no_needless_work() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    for script in
        [SCHEMA, "SELECT sharddb.split_table('orders', 6)", "ANALYZE users, orders, jobs, queue"]
    {
        client.batch_execute(script).await.unwrap();
    }

    let mut wrong = Vec::new();
    for query in BOUNDED {
        let plan = rows(&client, &format!("EXPLAIN (ANALYZE, TIMING OFF) {query}")).await.concat();
        let counts = plan.iter().filter_map(|line| line.trim().strip_prefix("Rows Read: "));
        let read: u64 = counts.map(|count| count.parse::<u64>().unwrap()).sum();
        if !(1..=READ_MAX).contains(&read) {
            wrong.push(format!("{query}\nreads {read} rows:\n{}", plan.join("\n")));
        }
    }
    for (method, query) in KEYED {
        let plan = rows(&client, &format!("EXPLAIN {query}")).await.concat().join("\n");
        if !plan.contains(method) {
            wrong.push(format!("{query}\nhas no {method}:\n{plan}"));
        }
    }

    // Only the two columns of the named table are made up.
    for join in ["JOIN", "LEFT JOIN"] {
        let query = format!(
            "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) SELECT column_default
            FROM pg_class c {join} information_schema.columns s ON s.table_name = c.relname WHERE c.relname = 'users'"
        );
        let plan = rows(&client, &query).await.concat().join("\n");
        if !plan.contains("Virtual Scan on s (actual rows=2 ") {
            wrong.push(plan);
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
}
