//! The transactions that only read: Order-Status of clause 2.6, and Stock-Level of clause 2.8.

use super::inputs::{self, Terminal};
use super::session::Session;
use rand::RngExt;
use tokio_postgres::Error;

const CUSTOMER: &str = "SELECT c_balance, c_first, c_middle, c_last FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3";
const LAST_ORDER: &str = "SELECT o_id, o_entry_d, o_carrier_id FROM orders \
                          WHERE o_w_id = $1 AND o_d_id = $2 AND o_c_id = $3 ORDER BY o_id DESC LIMIT 1";
const LINES: &str = "SELECT ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_delivery_d FROM order_line \
                     WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3";
const NEXT_ORDER: &str = "SELECT d_next_o_id FROM district WHERE d_w_id = $1 AND d_id = $2";
const LOW_STOCK: &str = "SELECT count(DISTINCT s_i_id) FROM order_line JOIN stock ON s_w_id = $1 AND s_i_id = ol_i_id \
                         WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id < $3 AND ol_o_id >= $3 - 20 AND s_quantity < $4";

pub(super) async fn order_status(
    session: &mut Session<'_>,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<(), Error> {
    let (w, d, customer) =
        (terminal.warehouse, inputs::district(random), terminal.customer(random));

    session.execute("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", &[]).await?;
    let c = session.customer_id((w, d), &customer).await?;
    session.row(CUSTOMER, &[&w, &d, &c]).await?;
    let order: i32 = session.row(LAST_ORDER, &[&w, &d, &c]).await?.try_get(0)?;
    session.rows(LINES, &[&w, &d, &order]).await?;
    session.execute("COMMIT", &[]).await
}

/// The clause asks for committed rows only, so it needs no transaction block.
pub(super) async fn stock_level(
    session: &mut Session<'_>,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<(), Error> {
    let (w, d, threshold) =
        (terminal.warehouse, terminal.district, random.random_range(10..=20_i32));
    let next: i32 = session.row(NEXT_ORDER, &[&w, &d]).await?.try_get(0)?;
    session.row(LOW_STOCK, &[&w, &d, &next, &threshold]).await.map(drop)
}
