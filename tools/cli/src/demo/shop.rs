//! The demo's sample database, and a light load on it.

use crate::remote::{Address, Connection};
use std::time::Duration;
use types::SqlResult;

/// Clients of each node, and the pause after each of their requests.
const CLIENTS: usize = 2;
const PAUSE: Duration = Duration::from_millis(50);

/// How often a step of the set-up is tried.
const ATTEMPTS_MAX: usize = 10;

/// The cluster reacts within the patience of someone who watches it.
const SETTINGS: &str = "SELECT sharddb.set_setting('repair.after_ms', '10000'), sharddb.set_setting('placement.window_ms', '5000')";

const SPLITS: &str =
    "SELECT sharddb.split_table('customers', id) FROM unnest('{1,1000}'::int8[]) id;
    SELECT sharddb.split_table('products', 1);
    SELECT sharddb.split_table('orders', id) FROM unnest('{1,100,300,600,1000,1500}'::int8[]) id";

async fn connect(port: u16, database: &str) -> SqlResult<Connection> {
    Address::parse(&format!("host=127.0.0.1 port={port} dbname={database}"))?
        .connect(&[("search_path", "public")], "shop")
        .await
}

/// Runs statements, and again after an error: on an overloaded machine they may time out. Their commit may have succeeded
/// all the same, so `is_done` is a query that gives a row if they must not be repeated.
pub(super) async fn set_up(
    port: u16,
    database: &str,
    sql: &str,
    is_done: Option<&str>,
) -> SqlResult<()> {
    let attempt = async || -> SqlResult<()> {
        let mut connection = connect(port, database).await?;
        if connection.query(is_done.unwrap_or_default()).await?.is_empty() {
            connection.query(sql).await?;
        }
        Ok(())
    };

    for _ in 1..ATTEMPTS_MAX {
        if attempt().await.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    attempt().await
}

/// Makes the database `shop`, and starts its clients.
pub(super) async fn open(ports: &[u16]) -> SqlResult<()> {
    let has_database = "SELECT FROM pg_database WHERE datname = 'shop'";
    set_up(ports[0], "postgres", "CREATE DATABASE shop", Some(has_database)).await?;
    let has_tables = "SELECT FROM pg_class WHERE relname = 'orders'";
    set_up(ports[0], "shop", include_str!("shop.sql"), Some(has_tables)).await?;
    for sql in ["ANALYZE", SPLITS, SETTINGS] {
        set_up(ports[0], "shop", sql, None).await?;
    }

    for port in ports.repeat(CLIENTS) {
        tokio::spawn(async move {
            // Its node may be killed, and started again.
            while shop(port).await.is_err() {
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        });
    }
    Ok(())
}

/// Ends only with an error.
async fn shop(port: u16) -> SqlResult<()> {
    let mut connection = connect(port, "shop").await?;
    loop {
        connection.query(&request()).await?;
        tokio::time::sleep(PAUSE).await;
    }
}

/// Customers with low numbers come more often, so that some ranges are hotter than others.
fn request() -> String {
    let (customer, product) =
        (1 + (rand::random::<f64>().powi(3) * 2000.0) as u32, rand::random_range(1..=200));
    match rand::random_range(0..200) {
        0 => "SELECT city, sum(quantity * price) AS revenue FROM orders JOIN customers c ON c.id = customer JOIN products p ON p.id = product GROUP BY city ORDER BY revenue DESC".to_owned(),
        1..30 => format!("UPDATE products SET stock = stock - 1 WHERE id = {product}; INSERT INTO orders (customer, product, quantity) VALUES ({customer}, {product}, 1)"),
        30..90 => format!("SELECT name, quantity, placed FROM orders JOIN products p ON p.id = product WHERE customer = {customer} ORDER BY placed DESC LIMIT 10"),
        90..140 => format!("SELECT name, city FROM customers WHERE id = {customer}"),
        _ => format!("SELECT name, price, stock FROM products WHERE id = {product}"),
    }
}
