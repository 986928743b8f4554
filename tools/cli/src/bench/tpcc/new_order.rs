//! The New-Order transaction: clause 2.4.

use super::inputs::{self, Terminal};
use super::session::Session;
use rand::RngExt;
use tokio_postgres::Error;

const TAX: &str = "SELECT w_tax FROM warehouse WHERE w_id = $1";
const NEXT_ORDER: &str = "UPDATE district SET d_next_o_id = d_next_o_id + 1 WHERE d_w_id = $1 AND d_id = $2 \
                          RETURNING d_next_o_id - 1, d_tax";
const CUSTOMER: &str = "SELECT c_discount, c_last, c_credit FROM customer WHERE c_w_id = $1 AND c_d_id = $2 AND c_id = $3";
const ORDER: &str = "INSERT INTO orders VALUES ($1, $2, $3, $4, now(), NULL, $5, $6)";
const UNDELIVERED: &str = "INSERT INTO new_order VALUES ($1, $2, $3)";
const ITEM: &str = "SELECT i_price, i_name, i_data FROM item WHERE i_id = $1";
const STOCK: &str = "UPDATE stock SET s_quantity = s_quantity - $3 + CASE WHEN s_quantity - $3 < 10 THEN 91 ELSE 0 END, \
                     s_ytd = s_ytd + $3, s_order_cnt = s_order_cnt + 1, s_remote_cnt = s_remote_cnt + $4 \
                     WHERE s_w_id = $1 AND s_i_id = $2 RETURNING substr(s_dist, $5 * 24 - 23, 24), s_data";
const LINE: &str = "INSERT INTO order_line VALUES ($1, $2, $3, $4, $5, $6, NULL, $7, $8, $9)";

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Line {
    item: i32,
    supplier: i32,
    quantity: i32,
}

/// The lines of an order. They are sorted, so that two orders lock their stock in the same order.
fn lines(terminal: Terminal, random: &mut impl RngExt) -> Vec<Line> {
    let mut lines: Vec<Line> = (0..random.random_range(5..=15))
        .map(|_| Line {
            item: terminal.item(random),
            supplier: terminal.warehouse_or_other(1, random),
            quantity: random.random_range(1..=10),
        })
        .collect();

    // One order in a hundred names an item that does not exist, and is rolled back.
    if random.random_ratio(1, 100) {
        lines[0].item = terminal.scale.items + 1;
    }
    lines.sort();
    lines
}

pub(super) async fn run(
    session: &mut Session<'_>,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<(), Error> {
    let (w, d, c) = (terminal.warehouse, inputs::district(random), terminal.customer_id(random));
    let lines = lines(terminal, random);
    let all_local = lines.iter().all(|line| line.supplier == w);

    session.execute("BEGIN", &[]).await?;
    session.row(TAX, &[&w]).await?;
    session.row(CUSTOMER, &[&w, &d, &c]).await?;
    let order: i32 = session.row(NEXT_ORDER, &[&w, &d]).await?.try_get(0)?;
    session.execute(ORDER, &[&w, &d, &order, &c, &(lines.len() as i32), &all_local]).await?;
    session.execute(UNDELIVERED, &[&w, &d, &order]).await?;

    for (number, Line { item, supplier, quantity }) in (1_i32..).zip(lines) {
        let Some(found) = session.rows(ITEM, &[&item]).await?.pop() else {
            return session.execute("ROLLBACK", &[]).await;
        };
        let amount = found.try_get::<_, i64>(0)? * i64::from(quantity);
        let remote = i32::from(supplier != w);
        let stock = session.row(STOCK, &[&supplier, &item, &quantity, &remote, &d]).await?;
        let text: &str = stock.try_get(0)?;
        session
            .execute(LINE, &[&w, &d, &order, &number, &item, &supplier, &quantity, &amount, &text])
            .await?;
    }
    session.execute("COMMIT", &[]).await
}
