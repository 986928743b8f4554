//! The usual move of a primary key from `int` to `bigint`. **A step either lets writers go on, or reads and writes as much
//! for any size of table** (`docs/design/catalog.md#dropped-primary-keys`).

use crate::common::{Cluster, eventually, rows, value};
use std::collections::BTreeMap;
use tokio_postgres::Client;

const ROWS: u64 = 20_000;

/// Descriptors, fences and the node's own work. A pass over a table takes twenty times as many.
const KEYS_MAX: u64 = ROWS / 20;

/// What a step means to the writers of its tables.
#[derive(Clone, Copy, PartialEq)]
enum Writers {
    Wait,
    /// It may pass over the rows, in a transaction.
    GoOn,
    /// It does so in transactions of its own, as `concurrent_index.rs` tests.
    GoOnBetween,
}

const STEPS: [(Writers, &str); 15] = [
    (Writers::Wait, "ALTER TABLE orders ADD new_id bigint; ALTER TABLE lines ADD new_order bigint"),
    (
        Writers::Wait,
        "CREATE FUNCTION copy_id() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.new_id := NEW.id; RETURN NEW; END';
         CREATE TRIGGER copy BEFORE INSERT OR UPDATE ON orders FOR EACH ROW EXECUTE FUNCTION copy_id();
         CREATE FUNCTION copy_order() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.new_order := NEW.order_id; RETURN NEW; END';
         CREATE TRIGGER copy BEFORE INSERT OR UPDATE ON lines FOR EACH ROW EXECUTE FUNCTION copy_order()",
    ),
    (Writers::GoOnBetween, "UPDATE orders SET new_id = id; UPDATE lines SET new_order = order_id"),
    (Writers::GoOnBetween, "CREATE UNIQUE INDEX CONCURRENTLY orders_next ON orders (new_id)"),
    (Writers::GoOnBetween, "CREATE UNIQUE INDEX CONCURRENTLY lines_next ON lines (new_order, n)"),
    (
        Writers::Wait,
        "ALTER TABLE orders ADD CONSTRAINT filled CHECK (new_id IS NOT NULL) NOT VALID;
         ALTER TABLE lines ADD CONSTRAINT filled CHECK (new_order IS NOT NULL) NOT VALID",
    ),
    (Writers::GoOn, "ALTER TABLE orders VALIDATE CONSTRAINT filled"),
    (Writers::GoOn, "ALTER TABLE lines VALIDATE CONSTRAINT filled"),
    // The new key of `lines` rests on the check alone.
    (Writers::Wait, "ALTER TABLE orders ALTER new_id SET NOT NULL; ALTER TABLE orders DROP CONSTRAINT filled"),
    (
        Writers::Wait,
        "ALTER TABLE lines ADD CONSTRAINT next FOREIGN KEY (new_order) REFERENCES orders (new_id) ON DELETE CASCADE NOT VALID",
    ),
    (Writers::GoOn, "ALTER TABLE lines VALIDATE CONSTRAINT next"),
    (
        Writers::Wait,
        "BEGIN; LOCK orders, lines;
         DROP TRIGGER copy ON orders; DROP TRIGGER copy ON lines;
         ALTER TABLE orders DROP CONSTRAINT orders_pkey CASCADE, ADD CONSTRAINT orders_pkey PRIMARY KEY USING INDEX orders_next;
         ALTER SEQUENCE orders_id_seq AS bigint OWNED BY orders.new_id;
         ALTER TABLE orders ALTER new_id SET DEFAULT nextval('orders_id_seq'), ALTER id DROP DEFAULT, ALTER id DROP NOT NULL;
         ALTER TABLE orders RENAME id TO old_id; ALTER TABLE orders RENAME new_id TO id;
         ALTER TABLE lines DROP COLUMN order_id; ALTER TABLE lines RENAME new_order TO order_id;
         ALTER TABLE lines ADD CONSTRAINT lines_pkey PRIMARY KEY USING INDEX lines_next;
         COMMIT",
    ),
    (Writers::Wait, "ALTER TABLE lines DROP CONSTRAINT filled; ALTER TABLE lines RENAME CONSTRAINT next TO lines_order_id_fkey"),
    (Writers::Wait, "ALTER TABLE orders DROP COLUMN old_id"),
    (Writers::Wait, "ALTER SEQUENCE orders_id_seq RESTART 3000000000"),
];

/// What the application does between the steps. It changes the totals of both tables by 2.
const TRAFFIC: &str = "WITH new AS (INSERT INTO orders (total) VALUES (1) RETURNING id) INSERT INTO lines (order_id, n, total) SELECT id, 1, 1 FROM new;
    UPDATE orders SET total = total + 1 WHERE id = 7; UPDATE lines SET total = total + 1 WHERE order_id = 7";

/// The rows that queries have read of each table and index.
async fn rows_read(client: &Client) -> BTreeMap<u32, i64> {
    let sql = "SELECT relid, seq_tup_read FROM pg_stat_user_tables UNION ALL SELECT indexrelid, idx_tup_read FROM pg_stat_user_indexes";
    let rows = client.query(sql, &[]).await.expect(sql);
    rows.iter().map(|row| (row.get(0), row.get(1))).collect()
}

/// The keys that the store has written.
fn keys_written(cluster: &Cluster) -> u64 {
    let metrics = crate::http::ask(cluster.nodes[0].http, "GET /metrics", "").1;
    let written = ["writes", "ingested_keys"].map(|name| {
        let line =
            metrics.lines().find(|line| line.starts_with(&format!("sharddb_storage_{name}_total")));
        line.and_then(|line| line.rsplit(' ').next()?.parse::<u64>().ok()).expect("the metric")
    });
    written.iter().sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_step_that_stops_writers_passes_over_the_rows() {
    let cluster = Cluster::start(1).await;
    let (migration, application) = (cluster.client(0).await, cluster.client(0).await);
    let run = async |client: &Client, sql: &str| client.batch_execute(sql).await.expect(sql);
    let schema = format!(
        "CREATE TABLE orders (id serial PRIMARY KEY, total int); CREATE INDEX ON orders (total);
         CREATE TABLE lines (order_id int REFERENCES orders, n int, total int, PRIMARY KEY (order_id, n));
         INSERT INTO orders (total) SELECT 0 FROM generate_series(1, {ROWS}); INSERT INTO lines SELECT id, 1, 0 FROM orders"
    );
    run(&migration, &schema).await;

    // A writer that waits for the open transaction of a step would wait for ever.
    run(&application, "SET lock_timeout = '60s'").await;
    let mut validated = 0;
    for (writers, sql) in STEPS {
        // A large commit beside a short one leaves intents, whose resolution is no work of the next step.
        let intents = "SELECT sum(sharddb.count_intents(range_id, 1))::text FROM sharddb.ranges";
        eventually("no intent is left", async || value(&migration, intents).await == "0").await;

        let (read_before, written_before) = (rows_read(&migration).await, keys_written(&cluster));
        if writers == Writers::GoOn {
            run(&migration, &format!("BEGIN; {sql}")).await;
            run(&application, TRAFFIC).await;
            run(&migration, "COMMIT").await;
        } else {
            run(&migration, sql).await;
        }

        // A dropped index takes its count along, so the sum of all may fall.
        let read = rows_read(&migration).await.into_iter();
        let read = read.map(|(oid, rows)| rows - read_before.get(&oid).unwrap_or(&0));
        let read: u64 = read.map(|rows| u64::try_from(rows).unwrap_or(0)).sum();
        let written = keys_written(&cluster) - written_before;
        match writers {
            Writers::Wait => {
                assert!(read == 0 && written < KEYS_MAX, "{read} read, {written} written: {sql}")
            }
            Writers::GoOn => validated += read,
            Writers::GoOnBetween => assert!(written >= ROWS, "{written} written: {sql}"),
        }
        if writers != Writers::GoOn {
            run(&application, TRAFFIC).await;
        }
    }

    // An index answers the checks, but the foreign key needs every row.
    assert!(validated >= ROWS, "only {validated} reads of validation are counted");

    let (count, total) = (ROWS + STEPS.len() as u64, 2 * STEPS.len());
    let joined = "SELECT count(*), sum(o.total), sum(l.total), max(id) FROM orders o JOIN lines l ON order_id = id";
    let expected =
        [count.to_string(), total.to_string(), total.to_string(), "3000000000".to_owned()];
    assert_eq!(rows(&application, joined).await, [expected]);
    assert_eq!(value(&application, "SELECT count(*)::text FROM sharddb.check()").await, "0");
}
