//! A cached table of products, written in short bursts. Reads of it are linearizable, agree with a table that is not
//! cached, and no sale is an orphan.

use super::connection::{Connection, fate};
use super::two_phase;
use crate::model::Fate;
use std::time::Duration;
use types::SqlResult;

/// Product 0 stays, and `ledger` has its price too. The pause lets the faults begin with leases in force.
pub(super) const TABLES: &str = "BEGIN;
    CREATE TABLE IF NOT EXISTS product (id int PRIMARY KEY, code int UNIQUE, price int NOT NULL) WITH (cached = on);
    CREATE TABLE IF NOT EXISTS ledger (id int PRIMARY KEY, price int NOT NULL) WITH (cached = off);
    CREATE TABLE IF NOT EXISTS sale (id bigint PRIMARY KEY, product int REFERENCES product ON DELETE CASCADE);
    INSERT INTO product SELECT id, id, 0 FROM generate_series(0, 3) id ON CONFLICT DO NOTHING;
    INSERT INTO ledger VALUES (0, 0) ON CONFLICT DO NOTHING;
    COMMIT; SELECT pg_sleep(3)";

/// Products are written only at the start of each period, so that leases are taken in between.
const PERIOD: Duration = Duration::from_secs(7);
const BURST: Duration = Duration::from_secs(1);

/// The price of product 0 in the model.
const COUNTER: u32 = 0;

/// One operation, with its name.
pub(super) async fn one(connection: &mut Connection, id: u64) -> (&'static str, SqlResult<()>) {
    let (world, client) = (connection.world(), connection.client());
    let is_burst = u128::from(world.now()) % PERIOD.as_nanos() < BURST.as_nanos();
    let before = client.cache_counts();
    let done = match world.pick(&[0, 1, 2, 3, 4, 5]) {
        0 if is_burst => ("price change", raise_price(connection).await),
        1 if is_burst => ("product change", replace_product(connection).await),
        0 | 2 => ("price", read_price(connection).await),
        1 | 3 | 4 => ("sale", sell(connection, id).await),
        _ => ("sale audit", audit(connection).await),
    };

    let after = client.cache_counts();
    if after.hits > before.hits {
        connection.model().count("beside a copy", Fate::Done);
    }
    if after.revocations > before.revocations {
        connection.model().count("beside a revocation", Fate::Done);
    }
    done
}

async fn begin(connection: &mut Connection) -> SqlResult<()> {
    connection.run(&connection.begin_at_any_level()).await?;
    if connection.world().chance(0.2) {
        connection.run("SET LOCAL sharddb.transaction_spill_bytes = 1").await?;
    }
    Ok(())
}

async fn raise_price(connection: &mut Connection) -> SqlResult<()> {
    begin(connection).await?;
    connection.run("SELECT count(*) FROM product").await?;
    connection.run("UPDATE product SET price = price + 1 WHERE id = 0").await?;
    connection.run("UPDATE ledger SET price = price + 1").await?;

    connection.model().begin_increment(COUNTER);
    let result = two_phase::commit(connection).await;
    connection.model().end_increment(COUNTER, fate(&result));
    result
}

async fn replace_product(connection: &mut Connection) -> SqlResult<()> {
    let product = connection.world().pick(&[1, 2, 3]);
    begin(connection).await?;
    let deleted =
        connection.rows(&format!("DELETE FROM product WHERE id = {product} RETURNING id")).await?;
    if deleted.is_empty() {
        connection.run(&format!("INSERT INTO product VALUES ({product}, {product}, 0)")).await?;
    }
    connection.think().await;
    two_phase::commit(connection).await
}

async fn read_price(connection: &mut Connection) -> SqlResult<()> {
    let query = connection.world().pick(&[
        "SELECT price, price FROM product WHERE id = 0",
        "SELECT sum(price), max(price) FROM product",
        "SELECT price, (SELECT price FROM ledger WHERE id = p.id) FROM product p WHERE code = 0",
        "SELECT price, (SELECT price FROM product WHERE id = l.id) FROM ledger l WHERE id = 0",
    ]);
    let seen = connection.model().with(|known| known.highest_reads.get(&COUNTER).copied());
    let least = connection.model().bounds(COUNTER).0.max(seen.unwrap_or(0));
    if connection.world().chance(0.5) {
        begin(connection).await?;
    }

    let row = connection.row(query).await?;
    let (_, most) = connection.model().bounds(COUNTER);
    connection.expect(row[0] == row[1] && (least..=most).contains(&row[0]), || {
        format!("{query} gives {row:?}, but the price is between {least} and {most}")
    });
    connection.model().with(|known| {
        let highest = known.highest_reads.entry(COUNTER).or_default();
        *highest = row[0].max(*highest);
    });
    Ok(())
}

async fn sell(connection: &mut Connection, id: u64) -> SqlResult<()> {
    let world = connection.world();
    let insert = || format!("INSERT INTO sale VALUES ({id}, {})", world.pick(&[0, 1, 2, 3]));
    if world.chance(0.3) {
        return connection.run(&insert()).await;
    }

    begin(connection).await?;
    if world.chance(0.2) {
        connection.run(&format!("SAVEPOINT s; {}; ROLLBACK TO s", insert())).await?;
    }
    connection.run(&insert()).await?;
    connection.think().await;
    match world.chance(0.1) {
        true => two_phase::commit(connection).await,
        false => connection.run("COMMIT").await,
    }
}

/// Its snapshot may outlast a lease, or be older than the next one.
pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    connection.run("BEGIN ISOLATION LEVEL REPEATABLE READ").await?;
    let noted = connection.row("SELECT price FROM ledger").await?;
    connection.think().await;
    let price = connection.row("SELECT price FROM product WHERE id = 0").await?;
    connection
        .expect(price == noted, || format!("one snapshot has the prices {price:?} and {noted:?}"));

    let orphans =
        connection.rows("SELECT * FROM sale WHERE product NOT IN (SELECT id FROM product)").await?;
    connection.expect(orphans.is_empty(), || format!("sales without their product: {orphans:?}"));
    connection.run("COMMIT").await
}
