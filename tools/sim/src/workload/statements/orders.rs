//! Foreign keys whose checks stay open while DDL runs. Lines go with their order and change their primary keys; an invoice keeps
//! its order. No snapshot shows an orphan.

use super::connection::Connection;
use types::SqlResult;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS orders (id int PRIMARY KEY, n int NOT NULL) PARTITION BY LIST (id);
    CREATE TABLE IF NOT EXISTS most_orders PARTITION OF orders FOR VALUES IN (1, 2);
    CREATE TABLE IF NOT EXISTS last_orders PARTITION OF orders FOR VALUES IN (3);
    CREATE TABLE IF NOT EXISTS line (id bigint PRIMARY KEY, of_order int REFERENCES orders ON DELETE CASCADE);
    CREATE TABLE IF NOT EXISTS invoice (id bigint PRIMARY KEY, of_order int REFERENCES orders);
    INSERT INTO orders SELECT id, 0 FROM generate_series(1, 3) id ON CONFLICT DO NOTHING";

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let order = connection.world().pick(&[1, 2, 3]);
    let statement = match connection.world().pick(&[0, 0, 1, 2, 3, 3, 4, 5, 5, 6, 6, 7]) {
        0 => format!("INSERT INTO line VALUES ({id}, {order}); SELECT pg_sleep(1)"),
        1 => format!("INSERT INTO invoice VALUES ({id}, {order})"),
        2 => format!("UPDATE line SET id = -id WHERE of_order = {order}"),
        3 => format!("DELETE FROM invoice WHERE of_order = {order}"),
        4 => format!("DELETE FROM orders WHERE id = {order}"),
        // It looks for invoices long after it was planned.
        5 => format!("DELETE FROM orders WHERE id = (SELECT {order} FROM pg_sleep(0.8))"),
        // It pins its partition long after it was planned.
        7 => format!(
            "INSERT INTO orders SELECT {order}, 0 FROM pg_sleep(0.8) ON CONFLICT DO NOTHING"
        ),
        _ => format!("INSERT INTO orders VALUES ({order}, 0) ON CONFLICT DO NOTHING"),
    };

    let done = async {
        connection.run_all(&[connection.begin_at_any_level(), statement]).await?;
        connection.think().await;
        connection.run("COMMIT").await?;
        audit(connection).await
    };
    ("order", done.await)
}

/// Right after DDL on a table, writes what a check on its abandoned keys would miss.
pub(super) async fn write_after_ddl(connection: &mut Connection, table: &str) -> SqlResult<()> {
    let statement = match table {
        "invoice" => {
            "INSERT INTO invoice SELECT id, id FROM orders FOR KEY SHARE SKIP LOCKED ON CONFLICT DO NOTHING"
        }
        _ => {
            "DELETE FROM invoice; DELETE FROM orders WHERE id IN (SELECT id FROM orders FOR UPDATE SKIP LOCKED LIMIT 2)"
        }
    };
    connection.run(statement).await
}

/// Builds an index on one partition, which leaves the table unfenced. A row that was routed past it would lack its entry.
pub(super) async fn index_partition(connection: &mut Connection, how: &str) -> SqlResult<()> {
    connection.run("DROP INDEX IF EXISTS most_orders_own").await?;
    connection.run(&format!("CREATE INDEX {how} most_orders_own ON most_orders (n)")).await
}

/// Takes a partition away for a while, if no row refers to it.
pub(super) async fn detach(connection: &mut Connection) -> SqlResult<()> {
    // An earlier attempt may have left it detached.
    _ = connection.run("ALTER TABLE orders DETACH PARTITION last_orders").await;
    connection.think().await;
    audit(connection).await?;
    connection.run("ALTER TABLE orders ATTACH PARTITION last_orders FOR VALUES IN (3)").await
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    let query = "SELECT * FROM (SELECT * FROM line UNION ALL SELECT * FROM invoice) child
        WHERE of_order NOT IN (SELECT id FROM orders)
        UNION ALL (SELECT * FROM most_orders EXCEPT SELECT * FROM most_orders WHERE n = 0)";
    let orphans = connection.rows(query).await?;
    connection.expect(orphans.is_empty(), || {
        format!("rows without their order or index entry: {orphans:?}")
    });
    Ok(())
}
