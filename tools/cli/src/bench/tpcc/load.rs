//! Makes the tables of TPC-C. The items are one transaction and each warehouse is another, so an interrupted load goes
//! on with the next run, and a run with more warehouses adds them.

use super::SEARCH_PATH;
use super::inputs::{SYLLABLES, Scale};
use crate::bench::client::describe;
use crate::exit::{Failure, print_line};
use tokio_postgres::{Client, Error};

const SCHEMA: &str = include_str!("schema.sql");
const WAREHOUSE: &str = include_str!("warehouse.sql");
const FOREIGN_KEYS: &str = include_str!("foreign_keys.sql");
const TABLES: &str =
    "warehouse, district, customer, history, orders, new_order, order_line, item, stock";

pub(in crate::bench) async fn prepare(client: &Client, scale: Scale) -> Result<(), Failure> {
    let failed = |error: Error| {
        Failure::new(format!("cannot make the tables of TPC-C: {}", describe(&error)))
    };
    client.batch_execute(SEARCH_PATH).await.map_err(failed)?;
    let (items, warehouses) = tables(client, scale).await.map_err(failed)?;
    if items != scale.items {
        let advice = "give the same --shrink, or DROP SCHEMA sharddb_bench_tpcc CASCADE";
        return Err(Failure::new(format!(
            "the tables have {items} items, not {}: {advice}",
            scale.items
        )));
    }

    for warehouse in warehouses + 1..=scale.warehouses {
        let rows = filled(WAREHOUSE, scale).replace("{w}", &warehouse.to_string());
        client.batch_execute(&rows).await.map_err(failed)?;
        print_line(&format!("made warehouse {warehouse}"));
    }
    if warehouses < scale.warehouses {
        client.batch_execute(&format!("ANALYZE {TABLES}")).await.map_err(failed)?;
    }
    add_foreign_keys(client).await.map_err(failed)
}

/// After the rows, which is quicker, and also serves tables that an older release has made.
async fn add_foreign_keys(client: &Client) -> Result<(), Error> {
    let sql = "SELECT FROM pg_constraint WHERE conrelid = 'district'::regclass AND contype = 'f'";
    if client.query(sql, &[]).await?.is_empty() {
        client.batch_execute(FOREIGN_KEYS).await?;
    }
    Ok(())
}

/// Makes the schema unless it exists. Returns the numbers of its items and its warehouses.
async fn tables(client: &Client, scale: Scale) -> Result<(i32, i32), Error> {
    let is_missing = client.query_one("SELECT to_regclass('warehouse') IS NULL", &[]).await?;
    if is_missing.try_get(0)? {
        let schema = filled(SCHEMA, scale);
        client.batch_execute(&format!("CREATE SCHEMA sharddb_bench_tpcc;\n{schema}")).await?;
    }

    let sql = "SELECT (SELECT count(*)::int FROM item), (SELECT count(*)::int FROM warehouse)";
    let counts = client.query_one(sql, &[]).await?;
    Ok((counts.try_get(0)?, counts.try_get(1)?))
}

/// A script with the sizes in their places.
fn filled(script: &str, scale: Scale) -> String {
    script
        .replace("{items}", &scale.items.to_string())
        .replace("{customers}", &scale.customers.to_string())
        .replace("{names}", &scale.names().to_string())
        .replace("{delivered}", &(scale.customers * 7 / 10).to_string())
        .replace("{syllables}", &format!("{{{}}}", SYLLABLES.join(",")))
}
