//! What an index can answer reads no more rows in a table of ten times the size. The tables lie in several ranges on
//! three nodes.

use crate::common::{Cluster, rows};
use tokio_postgres::Client;

pub(crate) const EXPLAIN: &str = "EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF)";

const SIZES: [usize; 2] = [5_000, 50_000];

/// No query below has a reason to read more.
const READ_MAX: u64 = 700;

/// A value has the same number of rows at each size, except in `state` and `shop`.
fn schema(size: usize) -> String {
    let (users, third) = (size / 2, size / 3);
    format!(
        "CREATE SCHEMA s{size}; SET search_path = s{size}; SET timezone = 'UTC';
        CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE, org int, active boolean);
        INSERT INTO users SELECT g, 'User' || lpad(g::text, 6, '0'), g / 3, g > 4 FROM generate_series(1, {users}) g;
        CREATE INDEX ON users (lower(email)); CREATE INDEX ON users (org); CREATE INDEX ON users (active);
        CREATE TABLE visits AS SELECT g AS id, nullif(g / 2 * (g % 3), 0) AS seen FROM generate_series(1, {users}) g;
        CREATE INDEX ON visits (seen DESC NULLS LAST) WITH (buckets = 4);

        CREATE TABLE orders (id int PRIMARY KEY, buyer int NOT NULL, seller int, shop int, state text, made timestamp, note text);
        INSERT INTO orders SELECT g, 1 + g / 3, CASE WHEN g > 5 THEN 1 + g / 4 END, g % 4, CASE WHEN g <= 9 THEN 'new' ELSE 'done' END,
            timestamp '2024-01-01' - g / 2 * interval '1 hour', 'n' FROM generate_series(1, {size}) g;
        CREATE INDEX ON orders (buyer); CREATE INDEX ON orders (seller); CREATE INDEX ON orders (made);
        CREATE INDEX ON orders (shop, made); CREATE INDEX ON orders (id) WHERE state = 'new';

        CREATE TABLE events (at int PRIMARY KEY, device int) PARTITION BY RANGE (at);
        CREATE TABLE early PARTITION OF events FOR VALUES FROM (0) TO ({third});
        CREATE TABLE late PARTITION OF events FOR VALUES FROM ({third}) TO (MAXVALUE);
        INSERT INTO events SELECT g, g / 2 FROM generate_series(1, {users}) g;
        CREATE INDEX ON events (device);

        CREATE EXTENSION IF NOT EXISTS ltree SCHEMA public;
        CREATE TABLE places (span int8range, at point, path public.ltree, net inet, name text COLLATE \"en-x-icu\");
        INSERT INTO places SELECT int8range(g * 10, g * 10 + 25), point(g % 50, g / 50), ('r.a' || g / 20 || '.b' || g)::public.ltree,
            set_masklen('10.0.0.0'::inet + g * 16, 28), 'Name' || g FROM generate_series(1, {users}) g;
        CREATE INDEX ON places USING gist (span); CREATE INDEX ON places USING spgist (at); CREATE INDEX ON places USING gist (path);
        CREATE INDEX ON places USING gist (net inet_ops); CREATE INDEX ON places (name);

        PREPARE optional (int) AS SELECT id FROM orders WHERE $1 IS NULL OR buyer = $1;
        PREPARE in_state (text) AS SELECT count(note) FROM orders WHERE state = $1;
        PREPARE named (text) AS SELECT id FROM users WHERE email LIKE $1;
        PREPARE newest (bigint) AS SELECT o.id, u.email FROM orders o JOIN users u ON u.id = o.buyer ORDER BY made DESC LIMIT $1"
    )
}

const QUERIES: &[&str] = &[
    // Conditions become keys.
    "SELECT * FROM orders WHERE seller IS NULL",
    "SELECT * FROM users WHERE NOT active",
    "SELECT * FROM users WHERE active IS NOT TRUE",
    "SELECT * FROM users WHERE email LIKE 'User00012%'",
    "SELECT * FROM users WHERE lower(email) ~ '^user00012'",
    "SELECT * FROM orders WHERE made > date '2023-12-31'",
    "SELECT * FROM orders WHERE made > now() - interval '1 day'",
    "SELECT * FROM orders WHERE (shop, made) IN ((1, '2023-12-30 10:00'), (2, '2023-12-30 11:00'))",
    "SELECT * FROM orders WHERE (made, id) < ('2023-12-01', 70) ORDER BY made DESC, id DESC LIMIT 20",
    "SELECT * FROM orders WHERE (buyer, id) BETWEEN (70, 3) AND (72, 9)",
    "SELECT * FROM orders WHERE NOT (id > 10 OR seller IS NULL)",
    "SELECT * FROM orders WHERE id < ANY (ARRAY[3, 5])",
    "SELECT * FROM users WHERE email SIMILAR TO 'User00012%'",
    "SELECT * FROM orders WHERE (shop, made) > (1, '2023-12-01') ORDER BY shop, made LIMIT 20",
    "SELECT * FROM orders WHERE buyer = 77 OR seller = 77",
    "SELECT * FROM (SELECT id, note || 'x' FROM orders) v WHERE id = (SELECT max(id) FROM users)",
    "SELECT * FROM orders WHERE seller < 5 OR seller IS NULL",
    "DELETE FROM orders WHERE ctid IN (SELECT ctid FROM orders ORDER BY made DESC LIMIT 10)",
    "DELETE FROM orders WHERE ctid = ANY (ARRAY(SELECT ctid FROM orders ORDER BY made DESC LIMIT 10))",
    "SELECT * FROM places WHERE span && int8range(700, 750)",
    "SELECT * FROM places WHERE at <@ box '((3,3),(5,5))'",
    "SELECT * FROM places WHERE path OPERATOR(public.<@) 'r.a7'",
    "SELECT * FROM places WHERE net >>= '10.0.7.7'",
    "SELECT * FROM places WHERE name > 'name2' ORDER BY name LIMIT 5",
    // Order and LIMIT reach the scan.
    "SELECT * FROM orders o JOIN users u ON u.id = o.buyer ORDER BY o.made DESC LIMIT 10",
    "SELECT * FROM users u LEFT JOIN orders o ON u.id = o.buyer ORDER BY u.email LIMIT 5",
    "SELECT * FROM users u WHERE EXISTS (SELECT FROM orders o WHERE o.buyer = u.id) ORDER BY u.id LIMIT 5",
    "SELECT * FROM users u, LATERAL (SELECT count(*) FROM orders o WHERE o.buyer = u.id) n ORDER BY u.id LIMIT 5",
    "SELECT * FROM orders o JOIN users u ON u.id = o.buyer LIMIT 10",
    "SELECT id, (SELECT count(*) FROM orders o WHERE o.buyer = u.id) FROM users u ORDER BY id LIMIT 5",
    "SELECT EXISTS (SELECT FROM orders o JOIN users u ON u.id = o.buyer WHERE o.state = 'done')",
    "SELECT * FROM orders WHERE state = 'done' ORDER BY made DESC LIMIT 1 FOR UPDATE SKIP LOCKED",
    "SELECT * FROM orders WHERE shop = 2 ORDER BY made LIMIT 5 FOR UPDATE",
    "SELECT * FROM orders WHERE state = 'new' ORDER BY id LIMIT 5",
    "SELECT * FROM orders ORDER BY made DESC, note, id LIMIT 20",
    "SELECT * FROM users ORDER BY lower(email) LIMIT 20",
    "SELECT min(id), max(made), max(seller) FROM orders",
    "SELECT s, (SELECT max(made) FROM orders WHERE shop = s) FROM generate_series(0, 3) s",
    "SELECT buyer, count(*), max(note) FROM orders GROUP BY buyer ORDER BY buyer LIMIT 5",
    "SELECT DISTINCT seller FROM orders ORDER BY seller LIMIT 5",
    "SELECT * FROM (SELECT id, row_number() OVER (ORDER BY id) n FROM orders) w WHERE n <= 20",
    "SELECT id FROM orders UNION ALL SELECT id FROM users ORDER BY 1 LIMIT 10",
    "SELECT id, count(*) OVER (PARTITION BY buyer) FROM orders ORDER BY buyer, id LIMIT 5",
    "SELECT id, generate_series(1, 2) FROM orders ORDER BY made LIMIT 5",
    "SELECT * FROM events ORDER BY at DESC LIMIT 10",
    "SELECT * FROM events ORDER BY device LIMIT 10",
    "SELECT * FROM visits ORDER BY seen DESC NULLS LAST LIMIT 10",
    "SELECT * FROM visits ORDER BY seen NULLS FIRST LIMIT 10",
    // Keys come from outer rows.
    "SELECT * FROM orders WHERE buyer IN (SELECT id FROM users WHERE org = 7)",
    "SELECT * FROM users u WHERE EXISTS (SELECT FROM orders o WHERE o.buyer = u.id AND o.id < 9 AND o.seller <> u.org)",
    "SELECT * FROM users u JOIN orders o ON o.id = (SELECT max(id) FROM orders WHERE buyer = u.id) WHERE u.org = 7",
    "SELECT (SELECT count(*) FROM orders WHERE seller = u.id) FROM users u JOIN orders o ON buyer = u.id WHERE o.id < 5",
    "UPDATE orders SET note = 'x' WHERE id IN (VALUES (1), (38), (75))",
    "SELECT * FROM users u JOIN orders o ON o.id = ANY (ARRAY[u.id, u.org]) WHERE u.org = 7",
    "SELECT * FROM users u JOIN orders o ON o.id BETWEEN u.id AND u.id + 5 WHERE u.org = 7",
    "SELECT * FROM users u JOIN orders o ON o.buyer = u.id OR o.seller = u.id WHERE u.org = 7",
    "SELECT * FROM users u LEFT JOIN (orders o JOIN users s ON s.id = o.seller) ON o.buyer = u.id WHERE u.id = 7",
    "SELECT * FROM users u JOIN (SELECT buyer k FROM orders UNION ALL SELECT seller FROM orders) s ON k = id WHERE id = 7",
    "SELECT * FROM users u JOIN (SELECT buyer, count(*) FROM orders GROUP BY 1) s ON buyer = id WHERE org = 7",
    "SELECT * FROM users u JOIN events e ON e.device = u.id WHERE u.org = 7",
    "SELECT * FROM users u WHERE org = 1 AND EXISTS (SELECT FROM orders WHERE shop = u.id)",
    // Plans know the values that matter.
    "EXECUTE optional (77)",
    "EXECUTE in_state ('new')",
    "EXECUTE named ('User00012%')",
    "EXECUTE newest (10)",
];

/// How many rows a statement reads, and its plan.
async fn read_by(client: &Client, statement: &str) -> (u64, String) {
    read_in_plan(client, &format!("{EXPLAIN} {statement}")).await
}

/// The same for statements that answer with a plan. They are rolled back.
pub(crate) async fn read_in_plan(client: &Client, statements: &str) -> (u64, String) {
    client.batch_execute("BEGIN").await.unwrap();
    let plan = rows(client, statements).await.concat();
    client.batch_execute("ROLLBACK").await.unwrap();

    let counts = plan.iter().filter_map(|line| line.trim().strip_prefix("Rows Read: "));
    (counts.map(|count| count.parse::<u64>().unwrap()).sum(), plan.join("\n"))
}

#[tokio::test]
async fn ten_times_the_rows_are_not_read() {
    let cluster = Cluster::start(3).await;
    let (small, large) = (cluster.client(0).await, cluster.client(1).await);
    for (client, size) in [(&small, SIZES[0]), (&large, SIZES[1])] {
        client.batch_execute(&schema(size)).await.unwrap();
        client
            .batch_execute(
                "SELECT sharddb.split_table('orders', 50), sharddb.split_table('users', 1000)",
            )
            .await
            .unwrap();
        client.batch_execute("ANALYZE users, orders, events, places, visits").await.unwrap();
    }

    let mut wrong = Vec::new();
    for query in QUERIES {
        let ((before, small_plan), (after, plan)) =
            (read_by(&small, query).await, read_by(&large, query).await);

        // The first page is as long as estimates say, and these come from a sample.
        if before.max(after) > READ_MAX || after > before + before / 4 {
            wrong.push(format!(
                "{query}\nreads {before} rows:\n{small_plan}\nthen {after}:\n{plan}\n"
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));

    // A partition is left alone also where only the run knows that.
    for statement in
        ["UPDATE events SET device = 0 WHERE at = 5", "SELECT * FROM events WHERE at = (SELECT 5)"]
    {
        let (read, plan) = read_by(&large, statement).await;
        assert_eq!(read, 1, "{plan}");
    }
}

#[tokio::test]
async fn a_queue_is_not_read_from_its_start_again() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(1).await;
    let table = "CREATE TABLE q (id int PRIMARY KEY, at int UNIQUE);
        INSERT INTO q SELECT g, -g FROM generate_series(1, 5000) g; ANALYZE q";
    rows(&client, table).await;
    rows(&client, "SELECT sharddb.split_table('q', 100)").await;

    // A read under a lease counts only the rows that it returns, however many it has stepped over.
    rows(&client, "SET sharddb.disabled_shortcuts = read_lease").await;

    let (low, high) = ("id < 300", "id > 4700");
    for (order, head) in [("id", low), ("id DESC", high), ("at", high), ("at DESC", low)] {
        let pop = format!("DELETE FROM q WHERE id = (SELECT id FROM q ORDER BY {order} LIMIT 1)");

        // A scan cannot tell that the deletions at the other end are far off.
        for deleted in [head, "id NOT BETWEEN 300 AND 4700"] {
            let many = format!("DELETE FROM q WHERE {deleted}; {pop}; {pop}; {pop}");
            let (read, plan) = read_in_plan(&client, &format!("{many}; {EXPLAIN} {pop}")).await;
            assert!((2..=20).contains(&read), "{plan}");
        }
    }
}

/// Scripts of `testdata/sql` in which a line `# reads at most 10` stands above queries. Other tests check the answers.
const SCRIPTS: [&str; 10] = [
    "query/bounded_reads",
    "query/shared_reads",
    "query/simplified_reads",
    "privileges/barrier_keys",
    "privileges/policy_keys",
    "indexes/index_conditions",
    "indexes/index_searches",
    "partitions/pruning",
    "partitions/shared_join",
    "indexes/brin",
];

#[tokio::test]
async fn scripts_read_no_more_than_they_say() {
    let (cluster, mut wrong) = (Cluster::start(3).await, Vec::new());
    for (number, name) in SCRIPTS.iter().enumerate() {
        let path = format!("{}/../testdata/sql/{name}.slt", env!("CARGO_MANIFEST_DIR"));
        let (script, mut checked) = (std::fs::read_to_string(path).unwrap(), 0);
        let client = cluster.client(number % 3).await;
        let schema = format!("CREATE SCHEMA s{number}; GRANT ALL ON SCHEMA s{number} TO public");
        rows(&client, &format!("{schema}; SET search_path = s{number}")).await;

        for record in script.split("\n\n") {
            let mut lines = record.lines().filter(|line| !line.starts_with('#'));
            let (Some(kind), Some(sql)) = (lines.next(), lines.next()) else { continue };
            if let Some(most) =
                record.lines().find_map(|line| line.strip_prefix("# reads at most "))
            {
                let (read, plan) = read_by(&client, sql).await;
                if read > most.parse::<u64>().unwrap() {
                    wrong.push(format!("{sql}\nreads {read} rows, not {most}:\n{plan}\n"));
                }
                checked += 1;
            } else if kind.starts_with("statement") && !kind.contains("error") {
                rows(&client, sql).await;
            }
        }
        assert!(checked > 0, "{name} has no bounds");
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test]
async fn a_hash_join_reads_only_the_keys_between_those_of_its_other_side() {
    let cluster = Cluster::start(3).await;
    let client = cluster.client(0).await;
    let schema = "CREATE TABLE t (id int PRIMARY KEY, n bigint) WITH (autovacuum_enabled = false);
        INSERT INTO t SELECT g, g FROM generate_series(-5000, 5000) g; CREATE INDEX ON t (n DESC);
        SELECT sharddb.split_table('t', -4500); SET enable_nestloop = off; SET enable_mergejoin = off";
    client.batch_execute(schema).await.unwrap();

    let delete = "DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY id LIMIT 1000)";
    let (read, plan) = read_by(&client, delete).await;
    assert!(plan.contains("Hash Semi Join") && read == 2000, "{plan}");

    for (keys, expected) in
        [("-4500, 7, 5000", "3"), ("3000000000, 1, -3000000000", "1"), ("NULL", "0")]
    {
        for (table, column) in [("t", "id"), ("(SELECT n FROM t WHERE n > -6000) t", "n")] {
            let join = format!(
                "SELECT count(*) FROM {table} JOIN unnest(ARRAY[{keys}]::bigint[]) k ON k = {column}"
            );
            assert_eq!(rows(&client, &join).await, [[expected]], "{join}");
        }
    }
}
