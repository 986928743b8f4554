//! The consistency conditions of clause 3.3.2. Condition 11 is left out: it holds only until the first Delivery.

use super::SEARCH_PATH;
use crate::bench::client::describe;
use crate::exit::{Failure, print_line};
use tokio_postgres::{Client, Error};

/// What each customer has been delivered.
const DELIVERED: &str = "SELECT o_w_id AS c_w_id, o_d_id AS c_d_id, o_c_id AS c_id, sum(ol_amount) AS delivered \
                         FROM orders JOIN order_line ON (ol_w_id, ol_d_id, ol_o_id) = (o_w_id, o_d_id, o_id) \
                         WHERE ol_delivery_d IS NOT NULL GROUP BY 1, 2, 3";

/// The number of each condition, and the end of a query for the rows that break it.
const CONDITIONS: [(u8, &str); 11] = [
    (
        1,
        "warehouse WHERE w_ytd IS DISTINCT FROM (SELECT sum(d_ytd) FROM district WHERE d_w_id = w_id)",
    ),
    (
        2,
        "district \
         WHERE d_next_o_id - 1 IS DISTINCT FROM (SELECT max(o_id) FROM orders WHERE o_w_id = d_w_id AND o_d_id = d_id) \
         OR d_next_o_id - 1 <> (SELECT max(no_o_id) FROM new_order WHERE no_w_id = d_w_id AND no_d_id = d_id)",
    ),
    (
        3,
        "(SELECT 1 FROM new_order GROUP BY no_w_id, no_d_id HAVING max(no_o_id) - min(no_o_id) + 1 <> count(*)) gaps",
    ),
    (
        4,
        "(SELECT o_w_id AS w, o_d_id AS d, sum(o_ol_cnt) AS stated FROM orders GROUP BY 1, 2) o \
         FULL JOIN (SELECT ol_w_id AS w, ol_d_id AS d, count(*) AS found FROM order_line GROUP BY 1, 2) l USING (w, d) \
         WHERE stated IS DISTINCT FROM found",
    ),
    (
        5,
        "orders FULL JOIN new_order ON no_w_id = o_w_id AND no_d_id = o_d_id AND no_o_id = o_id \
         WHERE o_id IS NULL OR (o_carrier_id IS NULL) = (no_o_id IS NULL)",
    ),
    (
        6,
        "orders FULL JOIN (SELECT ol_w_id AS o_w_id, ol_d_id AS o_d_id, ol_o_id AS o_id, count(*) AS found \
         FROM order_line GROUP BY 1, 2, 3) l USING (o_w_id, o_d_id, o_id) WHERE o_ol_cnt IS DISTINCT FROM found",
    ),
    (
        7,
        "orders JOIN order_line ON (ol_w_id, ol_d_id, ol_o_id) = (o_w_id, o_d_id, o_id) \
         WHERE (ol_delivery_d IS NULL) <> (o_carrier_id IS NULL)",
    ),
    (
        8,
        "warehouse FULL JOIN (SELECT h_w_id AS w_id, sum(h_amount) AS paid FROM history GROUP BY 1) h USING (w_id) \
         WHERE w_ytd IS DISTINCT FROM paid",
    ),
    (
        9,
        "district FULL JOIN (SELECT h_w_id AS d_w_id, h_d_id AS d_id, sum(h_amount) AS paid FROM history GROUP BY 1, 2) h \
         USING (d_w_id, d_id) WHERE d_ytd IS DISTINCT FROM paid",
    ),
    (
        10,
        "customer LEFT JOIN deliveries USING (c_w_id, c_d_id, c_id) \
          LEFT JOIN (SELECT h_c_w_id AS c_w_id, h_c_d_id AS c_d_id, h_c_id AS c_id, sum(h_amount) AS paid \
          FROM history GROUP BY 1, 2, 3) h USING (c_w_id, c_d_id, c_id) \
          WHERE c_balance IS DISTINCT FROM coalesce(delivered, 0) - paid",
    ),
    (
        12,
        "customer LEFT JOIN deliveries USING (c_w_id, c_d_id, c_id) \
          WHERE c_balance + c_ytd_payment IS DISTINCT FROM coalesce(delivered, 0)",
    ),
];

/// Fails unless all conditions hold.
pub(in crate::bench) async fn check(client: &Client) -> Result<(), Failure> {
    let broken = broken(client).await;
    let broken = broken
        .map_err(|error| Failure::new(format!("cannot check consistency: {}", describe(&error))))?;
    if !broken.is_empty() {
        return Err(Failure::new(format!("the tables are not consistent: {}", broken.join(", "))));
    }
    print_line(&format!("consistency:    all {} conditions hold", CONDITIONS.len()));
    Ok(())
}

async fn broken(client: &Client) -> Result<Vec<String>, Error> {
    // One snapshot, since another benchmark may be running.
    client.batch_execute(SEARCH_PATH).await?;
    client.batch_execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY").await?;

    let mut broken = Vec::new();
    for (number, rows) in CONDITIONS {
        let sql = format!("WITH deliveries AS ({DELIVERED}) SELECT count(*) FROM {rows}");
        let count: i64 = client.query_one(&sql, &[]).await?.try_get(0)?;
        if count > 0 {
            broken.push(format!("condition {number} fails for {count} rows"));
        }
    }
    client.batch_execute("COMMIT").await?;
    Ok(broken)
}
