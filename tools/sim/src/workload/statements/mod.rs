//! The workloads in SQL. Their statements run in real sessions, with the catalog, its lease and its fences.
//!
//! * `references`: children and their parents in other ranges; no child is lost, and none is an orphan.
//! * `gifts`: foreign key checks beside updates of their parents; no deadlock.
//! * `periods`: temporal keys, beside `references`.
//! * `schema`: indexes are built and dropped and the table is rewritten, beside writers.
//! * `locks`: counters that are read and written under a lock; no two holders at once.
//! * `hot_rows`: increments of one row and sums of many; what a session sees is committed, and current.
//! * `documents`: large values; each reader gets those of its rows, and no chunk is left over.
//! * `two_phase`: write skew among prepared transactions; also the commits of `schema` and `locks` in two steps.
//! * `snapshots`: snapshots that outlast DDL, and changes of primary keys; every statement finds all its rows.
//! * `migrations`: definitions and rows that change together, beside `snapshots`; no statement mixes two moments.
//! * `orders`: foreign key checks that stay open during DDL; no orphan.
//! * `prices`: a cached table; no stale read and no orphan.
//! * `payments`: delegated transactions; each takes effect once, and its client gets its own answer.
//! * `joins`: parallel joins; each gives all its rows once, at one snapshot.
//! * `tenants`: accounts and their entries, which placement regroups; with the outbox of `slots`.
//! * `savepoints`: spilled writes that are rolled back, beside another workload.
//! * `bulk_writes`: writing fragments, likewise; each row is changed and counted once.
//! * `templates`: copies of a database beside the sweeper.
//! * `temporary`: temporary tables and their local copies, beside another workload.
//! * `slots`: an outbox whose replication slot has each commit once, in order.
//! * `backups`: copies of the database, by backup and restore.

pub(crate) mod backups;
pub(crate) mod bulk_writes;
mod causes;
pub(crate) mod connection;
pub(crate) mod ddl_fault;
mod documents;
mod gifts;
mod hot_rows;
pub(crate) mod joins;
mod locks;
mod migrations;
mod orders;
pub(crate) mod payments;
pub(crate) mod periods;
pub(crate) mod pinned;
mod prices;
mod references;
mod savepoints;
mod schema;
mod slots;
mod snapshots;
mod templates;
mod temporary;
pub(crate) mod tenants;
mod two_phase;

use crate::clients::Clients;
use crate::model::Fate;
use crate::scenario::Scenario;
use crate::theme::Theme;
use base::{BoxFuture, KvError};
use causes::Causes;
use connection::Connection;
use std::collections::BTreeSet;
use std::time::Duration;
use types::SqlResult;

/// Most transactions of one session.
const TRANSACTIONS_MAX: u64 = 4;

/// What the sessions of a run do.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Workload {
    References,
    Schema,
    Locks,
    HotRows,
    Documents,
    Gifts,
    Bids,
    Snapshots,
    Orders,
    Payments,
    Joins,
    Prices,
    Slots,
    Tenants {
        has_events: bool,
    },
    /// Bids, and now and then a copy.
    Templates,
}

impl Workload {
    fn of(clients: &Clients) -> Workload {
        match (clients.cluster.themes().first_of(&Theme::WITH_WORKLOAD), clients.cluster.scenario())
        {
            (Theme::LargeValues | Theme::Garbage, _) => Workload::Documents,
            (Theme::ForeignKeys, _) => Workload::Gifts,
            (Theme::CachedTables, _) => Workload::Prices,
            (Theme::Delegation, _) => Workload::Payments,
            (Theme::Colocation, scenario) => {
                Workload::Tenants { has_events: scenario == Scenario::Locks }
            }
            (Theme::Joins, _) => Workload::Joins,
            (Theme::Slots, _) => Workload::Slots,
            (Theme::HotRows, _) => Workload::HotRows,
            (Theme::Prepared, Scenario::References) => Workload::Bids,
            (Theme::Ddl, Scenario::References) => Workload::Orders,
            (Theme::Ddl, Scenario::Schema) => Workload::Snapshots,
            (Theme::Ddl, _) => Workload::Templates,
            (_, Scenario::References) => Workload::References,
            (_, Scenario::Schema) => Workload::Schema,
            _ => Workload::Locks,
        }
    }
}

/// Runs something in a session on some node. `None` if that fails or the node dies.
async fn connected(
    clients: &Clients,
    work: impl for<'c> FnOnce(&'c mut Connection) -> BoxFuture<'c, SqlResult<()>> + Send + 'static,
) -> Option<()> {
    connected_to(clients, "postgres", work).await
}

async fn connected_to(
    clients: &Clients,
    database: &str,
    work: impl for<'c> FnOnce(&'c mut Connection) -> BoxFuture<'c, SqlResult<()>> + Send + 'static,
) -> Option<()> {
    let (own, database) = (clients.clone(), database.to_owned());
    let result = clients.on_some_node(|life| {
        let engine = life.sql().cloned();
        Box::pin(async move {
            let mut connection =
                Connection::open(&engine.ok_or(KvError::Shutdown)?, database, own).await?;
            let result = work(&mut connection).await;
            connection.close().await;
            Ok(result.ok())
        })
    });
    result.await?.ok()?
}

/// Makes the tables; false if that has to be tried again.
pub(crate) async fn set_up(clients: &Clients) -> bool {
    let text = match Workload::of(clients) {
        Workload::Templates if !templates::set_up(clients).await => return false,
        Workload::Bids | Workload::Templates => two_phase::TABLES,
        Workload::Documents => documents::TABLES,
        Workload::Gifts => gifts::TABLES,
        Workload::HotRows => hot_rows::TABLES,
        Workload::References => references::TABLES,
        Workload::Schema => schema::TABLES,
        Workload::Locks => locks::TABLES,
        Workload::Snapshots => snapshots::TABLES,
        Workload::Orders => orders::TABLES,
        Workload::Prices => prices::TABLES,
        Workload::Joins => joins::TABLES,
        Workload::Payments => payments::TABLES,
        Workload::Slots => slots::TABLES,

        Workload::Tenants { .. } => {
            tenants::run_until_done(clients, tenants::TABLES).await;
            slots::TABLES
        }
    };
    let made = connected(clients, move |connection| {
        Box::pin(async move {
            if connection.themes().has(Theme::Spills) {
                connection.run(savepoints::TABLES).await?;
                connection.run(bulk_writes::TABLES).await?;
            }
            if text == references::TABLES {
                connection.run(periods::TABLES).await?;
            }
            if text == snapshots::TABLES {
                connection.run(migrations::TABLES).await?;
            }
            connection.run(text).await
        })
    });
    made.await.is_some()
}

/// One session with a few transactions; `id` is unique.
pub(crate) async fn session(clients: &Clients, id: u64) {
    let workload = Workload::of(clients);
    let session = connected(clients, move |connection| {
        Box::pin(async move {
            if connection.themes().has(Theme::TemporaryTables) && connection.world().chance(0.7) {
                return temporary::session(connection).await;
            }

            for id in (0..TRANSACTIONS_MAX).map(|number| id * TRANSACTIONS_MAX + number) {
                connection.begin_operation().await;
                connection.causes = Causes::of(connection.themes(), workload);
                let (what, result) = match workload {
                    _ if connection.themes().has(Theme::Spills)
                        && connection.world().chance(0.4) =>
                    {
                        ("savepoints", savepoints::one(connection, id).await)
                    }
                    _ if connection.themes().has(Theme::Spills)
                        && connection.world().chance(0.5) =>
                    {
                        // A row that has moved is locked out of turn.
                        connection.causes.has_cycles = true;
                        bulk_writes::one(connection).await
                    }
                    Workload::Templates if templates::is_due(connection) => {
                        ("copy", templates::copy(connection, id).await)
                    }
                    Workload::Bids | Workload::Templates => two_phase::one(connection).await,
                    Workload::Documents => documents::one(connection, id).await,
                    Workload::Gifts => gifts::one(connection, id).await,
                    Workload::HotRows => hot_rows::one(connection, id).await,
                    Workload::References if connection.world().chance(0.15) => {
                        ("period", periods::one(connection).await)
                    }
                    Workload::References => references::one(connection, id).await,
                    Workload::Schema => schema::one(connection, id).await,
                    Workload::Locks => locks::one(connection, id).await,
                    Workload::Snapshots if connection.world().chance(0.3) => {
                        migrations::one(connection).await
                    }
                    Workload::Snapshots => snapshots::one(connection, id).await,
                    Workload::Orders => orders::one(connection, id).await,
                    Workload::Joins => joins::one(connection).await,
                    Workload::Prices => prices::one(connection, id).await,
                    Workload::Payments => payments::one(connection, id).await,
                    Workload::Slots => slots::one(connection, id).await,
                    Workload::Tenants { has_events } => {
                        tenants::one(connection, id, has_events).await
                    }
                };
                connection.end_operation(what, &result).await?;
            }
            Ok(())
        })
    });

    session.await;
}

/// No client works any more: every lock can be had, and all that was acknowledged is there.
pub(crate) async fn check_at_end(clients: &Clients, limit: Duration) {
    let (world, workload) = (clients.world(), Workload::of(clients));
    let end = world.now() + limit.as_nanos() as u64;

    while world.now() < end {
        let checked = connected(clients, move |connection| {
            Box::pin(async move {
                connection.run("SET statement_timeout = '15s'").await?;
                if connection.themes().has(Theme::Spills) {
                    savepoints::audit(connection).await?;
                    bulk_writes::audit(connection).await?;
                }
                match workload {
                    Workload::Bids | Workload::Templates => two_phase::outbid(connection).await,
                    Workload::Documents => documents::check_at_end(connection).await,
                    Workload::Gifts => gifts::audit(connection).await,
                    Workload::HotRows => hot_rows::sum(connection).await.map(drop),
                    Workload::References => references::check_at_end(connection).await,
                    Workload::Schema => schema::check_at_end(connection).await,
                    Workload::Locks => locks::check_at_end(connection).await,
                    Workload::Snapshots => snapshots::read_again(connection).await,
                    Workload::Orders => orders::audit(connection).await,
                    Workload::Joins => joins::check(connection, joins::KEYS[1]).await,
                    Workload::Prices => prices::audit(connection).await,
                    Workload::Payments => payments::audit(connection).await,
                    Workload::Slots => slots::audit(connection).await,
                    Workload::Tenants { .. } => tenants::audit(connection).await,
                }
            })
        });
        if checked.await.is_some()
            && (workload != Workload::Templates || templates::check_at_end(clients).await.is_some())
        {
            return;
        }
        world.sleep(Duration::from_millis(200)).await;
    }
    clients.violation("the final statements fail although all is well".into());
}

/// As a transaction manager after a recovery: commits all that `pg_prepared_xacts` lists.
pub(crate) async fn end_prepared(clients: &Clients) {
    loop {
        let ended = connected(clients, |connection| Box::pin(two_phase::recover_all(connection)));
        if ended.await.is_some() {
            return;
        }
        clients.world().sleep(Duration::from_millis(200)).await;
    }
}

/// Runs the statements that insert a row which stays, and keeps account of their end.
async fn insert_for_good(
    connection: &mut Connection,
    id: u64,
    statements: &[String],
) -> SqlResult<()> {
    connection.model().with(|known| known.ledger.insert(id, Fate::Unknown));
    let result = connection.run_all(statements).await;
    connection.model().with(|known| known.ledger.insert(id, connection::fate(&result)));
    result
}

/// Compares the ids that a query finds with what clients were told before it.
async fn check_ledger(connection: &mut Connection, query: &str) -> SqlResult<()> {
    let known = connection.model().with(|known| known.ledger.clone());
    let found: BTreeSet<u64> =
        connection.rows(query).await?.iter().map(|row| row[0] as u64).collect();
    for (id, fate) in known {
        let is_there = found.contains(&id);
        connection
            .expect(fate.allows(is_there), || format!("row {id} ({fate:?}) is there: {is_there}"));
    }
    Ok(())
}
