//! Accounts of tenants with their entries, and an outbox that a slot reads. Each account counts its entries, by the table and by
//! its index.

use super::connection::Connection;
use super::{connected, insert_for_good, slots};
use crate::clients::Clients;
use crate::placement::ROUND;
use types::SqlResult;

pub(crate) const TENANTS: i64 = 12;

pub(super) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS account (tenant int, id int, n int, note text, PRIMARY KEY (tenant, id)) WITH (colocation = off);
    CREATE TABLE IF NOT EXISTS entry (tenant bigint, id bigint, account int, note text, PRIMARY KEY (tenant, id),
        FOREIGN KEY (tenant, account) REFERENCES account) WITH (colocation = off);
    CREATE INDEX IF NOT EXISTS by_account ON entry (tenant DESC, account);
    INSERT INTO account SELECT t, a, 1, repeat('a', 900) FROM generate_series(1, 12) t, generate_series(1, 2) a ON CONFLICT DO NOTHING;
    INSERT INTO entry SELECT tenant, -id, id, note FROM account ON CONFLICT DO NOTHING";

pub(crate) const COLOCATE: &str =
    "ALTER TABLE account RESET (colocation); ALTER TABLE entry RESET (colocation)";

/// The rows of the ledger.
pub(super) const EVENTS: &str = "SELECT id FROM outbox";

pub(crate) async fn run_until_done(clients: &Clients, text: &str) {
    loop {
        let text = text.to_owned();
        if connected(clients, move |connection| {
            Box::pin(async move { connection.run(&text).await })
        })
        .await
        .is_some()
        {
            return;
        }
        clients.world().sleep(ROUND).await;
    }
}

/// One operation, with its name. With `has_events` each entry comes with a row of the outbox, which has no tenant.
pub(super) async fn one(
    connection: &mut Connection,
    id: u64,
    has_events: bool,
) -> (&'static str, SqlResult<()>) {
    let world = connection.world();
    match world.pick(&[0, 1, 2, 2, 2, 2, 2, 2]) {
        0 if world.chance(0.1) => {
            return ("reindex", connection.run("REINDEX INDEX by_account").await);
        }
        0 => return ("balance", check_balances(connection).await),
        1 => return slots::one(connection, id).await,
        _ => {}
    }

    let (tenant, account) = (world.pick(&Vec::from_iter(1..=TENANTS)), world.pick(&[1, 2]));
    let mut statements = vec![
        connection.begin_at_any_level(),
        format!(
            "UPDATE account SET n = n + 1, note = NULL WHERE tenant = {tenant} AND id = {account}"
        ),
        format!("INSERT INTO entry VALUES ({tenant}, {id}, {account})"),
        "COMMIT".into(),
    ];
    if !has_events {
        return ("entry", connection.run_all(&statements).await);
    }
    statements.insert(1, format!("INSERT INTO outbox (id) VALUES ({id})"));
    ("entry", insert_for_good(connection, id, &statements).await)
}

pub(super) async fn check_balances(connection: &mut Connection) -> SqlResult<()> {
    let query = "SELECT count(*) FILTER (WHERE n = (SELECT count(*) FROM entry e WHERE (e.tenant, e.account) = (a.tenant, a.id))),
        sum(n) - (SELECT count(coalesce(note, '')) FROM entry) FROM account a";
    let found = connection.row(query).await?;
    connection.expect(found == [2 * TENANTS, 0], || {
        format!("accounts that are right, and entries that are missing: {found:?}")
    });
    Ok(())
}

pub(super) async fn audit(connection: &mut Connection) -> SqlResult<()> {
    check_balances(connection).await?;
    slots::audit(connection).await
}
