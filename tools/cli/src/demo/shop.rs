//! The demo's sample database, and a light load on it.

use crate::remote::{Address, Connection};
use std::time::Duration;
use types::SqlResult;

/// Clients of each node, and the pause after each of their requests.
const CLIENTS: usize = 2;
const PAUSE: Duration = Duration::from_millis(50);

/// The cluster reacts within the patience of someone who watches it.
const SETTINGS: &str = "SELECT sharddb.set_setting('repair.after_ms', '10000'), sharddb.set_setting('placement.window_ms', '5000')";

const SPLITS: &str =
    "SELECT sharddb.split_table('customers', id) FROM unnest('{1,1000}'::int8[]) id;
    SELECT sharddb.split_table('products', 1);
    SELECT sharddb.split_table('orders', id) FROM unnest('{1,100,300,600,1000,1500}'::int8[]) id";

pub(super) async fn connect(port: u16, database: &str) -> SqlResult<Connection> {
    Address::parse(&format!("host=127.0.0.1 port={port} dbname={database}"))?
        .connect(&[("search_path", "public")], "shop")
        .await
}

/// Makes the database `shop`, and starts its clients.
pub(super) async fn open(ports: &[u16]) -> SqlResult<()> {
    connect(ports[0], "postgres").await?.query("CREATE DATABASE shop").await?;
    let mut connection = connect(ports[0], "shop").await?;
    for sql in [include_str!("shop.sql"), "ANALYZE", SPLITS, SETTINGS] {
        connection.query(sql).await?;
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
