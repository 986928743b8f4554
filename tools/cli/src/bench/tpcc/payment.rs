//! The Payment transaction: clause 2.5.

use super::inputs::{self, Terminal};
use super::session::Session;
use rand::RngExt;
use tokio_postgres::Error;

const WAREHOUSE: &str = "UPDATE warehouse SET w_ytd = w_ytd + $2 WHERE w_id = $1 \
                         RETURNING w_name, w_street_1, w_street_2, w_city, w_state, w_zip";
const DISTRICT: &str = "UPDATE district SET d_ytd = d_ytd + $3 WHERE d_w_id = $1 AND d_id = $2 \
                        RETURNING d_name, d_street_1, d_street_2, d_city, d_state, d_zip";
const CUSTOMER: &str = "UPDATE customer SET c_balance = c_balance - $4, c_ytd_payment = c_ytd_payment + $4, \
                        c_payment_cnt = c_payment_cnt + 1, \
                        c_data = CASE c_credit WHEN 'BC' THEN left($5 || c_data, 500) ELSE c_data END \
                        WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3 \
                        RETURNING c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone, \
                        c_since, c_credit, c_credit_lim, c_discount, c_balance";
const HISTORY: &str = "INSERT INTO history VALUES ($1, $2, $3, $4, $5, now(), $6, $7)";

pub(super) async fn run(
    session: &mut Session<'_>,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<(), Error> {
    let (w, d) = (terminal.warehouse, inputs::district(random));
    let c_w = terminal.warehouse_or_other(15, random);
    let c_d = if c_w == w { d } else { inputs::district(random) };
    let (customer, amount) = (terminal.customer(random), random.random_range(100..=500_000_i64));

    session.execute("BEGIN", &[]).await?;
    let c = session.customer_id((c_w, c_d), &customer).await?;
    let warehouse = session.row(WAREHOUSE, &[&w, &amount]).await?;
    let district = session.row(DISTRICT, &[&w, &d, &amount]).await?;
    let remark = format!("{c} {c_d} {c_w} {d} {w} {amount} ");
    session.row(CUSTOMER, &[&c_w, &c_d, &c, &amount, &remark]).await?;

    let names = [warehouse.try_get::<_, &str>(0)?, district.try_get(0)?].join("    ");
    session.execute(HISTORY, &[&c_w, &c_d, &c, &w, &d, &amount, &names]).await?;
    session.execute("COMMIT", &[]).await
}
