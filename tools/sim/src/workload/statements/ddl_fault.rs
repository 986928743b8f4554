//! DDL as a fault: like a split, it strikes the tables of every workload and must change no answer.

use super::connection::Connection;
use super::{Workload, connected, orders};
use crate::clients::Clients;
use std::time::Duration;
use types::SqlResult;

/// Runs DDL until then, on average with this pause.
pub(crate) async fn run(clients: Clients, pause: Duration, end: u64) {
    let (world, workload) = (clients.world().clone(), Workload::of(&clients));
    while world.now() < end {
        world.sleep(world.between(Duration::ZERO, pause * 2)).await;
        let session = connected(&clients, move |connection| {
            Box::pin(async move {
                connection.run("SET statement_timeout = '4s'").await?;
                let result = strike(connection, workload).await;
                connection.end_operation("ddl fault", &result).await
            })
        });
        session.await;
    }
}

/// The tables of a workload, each with an integer column.
fn targets(workload: Workload) -> &'static [(&'static str, &'static str)] {
    match workload {
        Workload::Joins => &[("invoice", "region"), ("line", "owner")],
        Workload::References => &[("parent", "n"), ("child", "parent")],
        Workload::Schema => &[("item", "u")],
        Workload::Locks => &[("mutex", "n"), ("mutex", "n"), ("counter", "n")],
        Workload::Prices => &[("product", "price"), ("ledger", "price"), ("sale", "product")],

        Workload::Tenants { .. } => &[("account", "n"), ("entry", "account"), ("outbox", "n")],
        Workload::Slots => &[("outbox", "n")],
        Workload::Payments => &[("wallet", "paid"), ("payment", "wallet")],
        Workload::Gifts => &[("member", "n"), ("club", "n"), ("gift", "member")],
        Workload::HotRows => &[("tally", "n")],
        Workload::Documents => &[("document", "hits")],
        Workload::Bids | Workload::Templates => &[("bid", "n"), ("rival_bid", "n")],
        Workload::Snapshots => &[("stock", "item")],
        Workload::Orders => &[
            ("orders", "n"),
            ("orders", "n"),
            ("invoice", "of_order"),
            ("invoice", "of_order"),
            ("line", "of_order"),
        ],
    }
}

async fn strike(connection: &mut Connection, workload: Workload) -> SqlResult<()> {
    let world = connection.world();
    let ((table, column), how) = (world.pick(targets(workload)), world.pick(&["", "CONCURRENTLY"]));
    let statement = match world.pick(&[0, 0, 1, 2, 3, 4, 5, 5]) {
        0 if table == "orders" && world.chance(0.7) => {
            return orders::index_partition(connection, how).await;
        }
        0 if world.chance(0.5) => format!(
            "CREATE INDEX {how} IF NOT EXISTS {table}_plain ON {table} ({column}) WITH (buckets = 3)"
        ),
        0 => format!("CREATE INDEX {how} IF NOT EXISTS {table}_plain ON {table} ({column})"),
        1 => format!("DROP INDEX {how} IF EXISTS {table}_plain"),
        2 => format!("REINDEX TABLE {how} {table}"),
        3 => format!(
            "DROP INDEX IF EXISTS {table}_sum; CREATE INDEX {table}_sum ON {table} (({column} + 7))"
        ),
        5 if workload == Workload::Snapshots => format!("REFRESH MATERIALIZED VIEW {how} listed"),
        // Fences both tables at once.
        5 if workload == Workload::References => {
            "BEGIN; ALTER TABLE child ADD FOREIGN KEY (parent) REFERENCES parent; ROLLBACK".into()
        }
        5 if workload == Workload::Orders => return orders::detach(connection).await,
        _ => format!("ALTER TABLE {table} ALTER {column} TYPE int USING {column} + 0"),
    };
    connection.run(&statement).await?;

    match workload {
        Workload::Orders => orders::write_after_ddl(connection, table).await,
        _ => Ok(()),
    }
}
