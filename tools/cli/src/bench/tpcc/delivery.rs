//! The Delivery transaction: clause 2.7. It delivers the oldest order of each district.

use super::inputs::{DISTRICTS, Terminal};
use super::session::Session;
use rand::RngExt;
use tokio_postgres::Error;

const OLDEST: &str = "SELECT no_o_id FROM new_order WHERE no_w_id = $1 AND no_d_id = $2 ORDER BY no_o_id LIMIT 1 FOR UPDATE";
const DELIVERED: &str =
    "DELETE FROM new_order WHERE no_w_id = $1 AND no_d_id = $2 AND no_o_id = $3";
const CARRIER: &str = "UPDATE orders SET o_carrier_id = $4 WHERE o_w_id = $1 AND o_d_id = $2 AND o_id = $3 RETURNING o_c_id";
const LINES: &str = "UPDATE order_line SET ol_delivery_d = now() WHERE ol_w_id = $1 AND ol_d_id = $2 AND ol_o_id = $3 \
                     RETURNING ol_amount";
const CUSTOMER: &str = "UPDATE customer SET c_balance = c_balance + $4, c_delivery_cnt = c_delivery_cnt + 1 \
                        WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3";

pub(super) async fn run(
    session: &mut Session<'_>,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<(), Error> {
    let (w, carrier) = (terminal.warehouse, random.random_range(1..=10_i32));
    session.execute("BEGIN", &[]).await?;

    for d in 1..=DISTRICTS {
        let Some(oldest) = session.rows(OLDEST, &[&w, &d]).await?.pop() else { continue };
        let order: i32 = oldest.try_get(0)?;
        session.execute(DELIVERED, &[&w, &d, &order]).await?;
        let c: i32 = session.row(CARRIER, &[&w, &d, &order, &carrier]).await?.try_get(0)?;
        let lines = session.rows(LINES, &[&w, &d, &order]).await?;
        let amount = lines.iter().map(|line| line.try_get::<_, i64>(0)).sum::<Result<i64, _>>()?;
        session.execute(CUSTOMER, &[&w, &d, &c, &amount]).await?;
    }
    session.execute("COMMIT", &[]).await
}
