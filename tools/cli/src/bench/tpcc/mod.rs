//! The workload of TPC-C, without its keying and thinking times: each connection sends its next transaction at once.
//! So its rate compares servers, but is no tpmC. Clauses are those of the specification's revision 5.11.

mod consistency;
mod delivery;
mod inputs;
mod load;
mod new_order;
mod payment;
mod queries;
mod session;

pub(super) use consistency::check;
pub(super) use inputs::{Scale, Terminal};
pub(super) use load::prepare;
pub(super) use session::Statements;

use rand::RngExt;
use session::Session;
use tokio_postgres::{Client, Error};

/// Makes a connection find the tables.
pub(super) const SEARCH_PATH: &str = "SET search_path = sharddb_bench_tpcc";

/// Runs one transaction of the mix of clause 5.2.3. True if it was a New-Order.
pub(super) async fn transaction(
    client: &Client,
    statements: &mut Statements,
    terminal: Terminal,
    random: &mut impl RngExt,
) -> Result<bool, Error> {
    let mut session = Session::new(client, statements);
    let percent = random.random_range(0..100);
    let outcome = match percent {
        0..45 => new_order::run(&mut session, terminal, random).await,
        45..88 => payment::run(&mut session, terminal, random).await,
        88..92 => delivery::run(&mut session, terminal, random).await,
        92..96 => queries::order_status(&mut session, terminal, random).await,
        _ => queries::stock_level(&mut session, terminal, random).await,
    };

    if outcome.is_err() {
        // If this fails too, the connection is lost, and the first error says why.
        let _ = client.batch_execute("ROLLBACK").await;
    }
    outcome.map(|()| percent < 45)
}
