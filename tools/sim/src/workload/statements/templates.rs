//! Copies of a database, while other DDL keeps the sweeper busy. Each copy keeps its rows.

use super::connection::{Connection, fate};
use super::{connected, connected_to};
use crate::clients::Clients;
use crate::model::Fate;
use std::time::Duration;
use types::SqlResult;

/// So many rows are loaded apart from the transaction of the copy.
const ROWS: i64 = 130;
const COPIES_MAX: usize = 4;

/// Longer than the sweeper waits before it deletes.
const SWEEP: Duration = Duration::from_secs(15);

pub(super) async fn set_up(clients: &Clients) -> bool {
    // An earlier attempt may have made it.
    connected(clients, |connection| Box::pin(connection.run("CREATE DATABASE original"))).await;
    let text = format!(
        "CREATE TABLE IF NOT EXISTS page AS SELECT repeat('x', 1000) FROM generate_series(1, {ROWS})"
    );
    let made = connected_to(clients, "original", |connection| {
        Box::pin(async move { connection.run(&text).await })
    });
    made.await.is_some()
}

/// True if the next operation is a copy.
pub(super) fn is_due(connection: &Connection) -> bool {
    connection.model().with(|known| known.ledger.len()) < COPIES_MAX
        && connection.world().chance(0.03)
}

pub(super) async fn copy(connection: &mut Connection, id: u64) -> SqlResult<()> {
    connection.model().with(|known| known.ledger.insert(id, Fate::Unknown));
    let result = connection.run(&format!("CREATE DATABASE copy_{id} TEMPLATE original")).await;
    connection.model().with(|known| known.ledger.insert(id, fate(&result)));
    result
}

/// `None` if a copy could not be read.
pub(super) async fn check_at_end(clients: &Clients) -> Option<()> {
    clients.world().sleep(SWEEP).await;
    let copies = clients.model.with(|known| known.ledger.clone());
    for (id, _) in copies.into_iter().filter(|(_, fate)| *fate == Fate::Done) {
        let name = format!("copy_{id}");
        let checked = connected_to(clients, &name, move |connection| {
            Box::pin(async move {
                let count = connection.row("SELECT count(*) FROM page").await?[0];
                connection.expect(count == ROWS, || format!("copy {id} has {count} rows"));
                Ok(())
            })
        });
        checked.await?;
    }
    Some(())
}
