//! Backups and restores beside the other workloads, and under their faults.
//!
//! **A copy has all that was acknowledged before its backup began, and nothing that was refused.** No job fails.

use super::{connected, connected_to, references, schema, tenants};
use crate::clients::Clients;
use crate::model::Fate;
use crate::scenario::Scenario;
use crate::theme::Theme;
use backup::{MemoryStore, Store, Stores};
use base::ClusterId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use types::SqlResult;

/// How long the restores may take when all is well.
const RESTORES_MAX: Duration = Duration::from_secs(200);

/// One place for all nodes, whatever the URL.
#[derive(Default)]
pub(crate) struct Place {
    store: Arc<MemoryStore>,
    draws: AtomicU64,
}

impl Stores for Place {
    fn open(&self, _: &str) -> SqlResult<Arc<dyn Store>> {
        Ok(self.store.clone())
    }

    fn cluster(&self) -> ClusterId {
        ClusterId(1)
    }

    fn random(&self) -> u64 {
        self.draws.fetch_add(1, Ordering::Relaxed)
    }
}

/// A database that is being restored, and the rows that it must have.
pub(crate) type Copies = Vec<(String, BTreeSet<u64>)>;

/// Starts a continuous backup, at times a schedule that prunes all it may, and makes copies until then.
pub(crate) async fn make_copies(clients: Clients, end: u64) -> Copies {
    let (world, mut copies) = (clients.world().clone(), Copies::new());
    run(&clients, "SELECT sharddb.backup('', continuous => true, detached => true)".to_owned())
        .await;
    if world.chance(0.4) {
        let call = "SELECT sharddb.schedule_backup('', '15 s', keep => '0', detached => true)";
        run(&clients, call.to_owned()).await;
    }
    for attempt in (1..).take_while(|_| world.now() < end) {
        world.sleep(world.between(Duration::ZERO, Duration::from_secs(8))).await;
        copies.extend(copy(&clients, format!("copy_{attempt}")).await);
    }
    copies
}

/// Each run of a schedule adds rows to the table of jobs, whose tiny ranges would split for ever.
pub(crate) async fn cancel_schedule(clients: Clients) {
    let call = "SELECT count(sharddb.cancel_job(job_id)) FROM sharddb.jobs WHERE kind = 'backup schedule' AND state = 'running'";
    while run(&clients, call.to_owned()).await.is_none() {
        clients.world().sleep(Duration::from_secs(1)).await;
    }
}

async fn run(clients: &Clients, text: String) -> Option<()> {
    connected(clients, move |connection| Box::pin(async move { connection.run(&text).await })).await
}

async fn copy(clients: &Clients, name: String) -> Option<(String, BTreeSet<u64>)> {
    let done = clients.model.with(|known| {
        known.ledger.iter().filter(|(_, fate)| **fate == Fate::Done).map(|(id, _)| *id).collect()
    });
    run(
        clients,
        format!(
            "SET statement_timeout = '5s'; SELECT sharddb.backup('', incremental => {})",
            clients.world().chance(0.7)
        ),
    )
    .await?;
    run(clients, format!("SELECT sharddb.restore('', database => 'postgres', new_name => '{name}', detached => true)")).await?;
    Some((name, done))
}

/// Makes one more copy, and looks into all.
pub(crate) async fn check_at_end(clients: Clients, mut copies: Copies) {
    let world = clients.world().clone();
    let (end, mut attempts) = (world.now() + RESTORES_MAX.as_nanos() as u64, 0);
    let mut has_last = false;

    while world.now() < end && !(has_last && copies.is_empty()) {
        attempts += 1;
        if !has_last && let Some(last) = copy(&clients, format!("last_{attempts}")).await {
            copies.push(last);
            has_last = true;
        }
        while let Some((name, done)) = copies.last()
            && look_into(&clients, name, done.clone()).await.is_some()
        {
            clients.model.count("restore", Fate::Done);
            copies.pop();
        }
        world.sleep(Duration::from_secs(1)).await;
    }

    if !(has_last && copies.is_empty()) {
        clients.violation(format!(
            "backup or restore has not ended: {:?}",
            copies.last().map(|copy| &copy.0)
        ));
    }
    let none_failed = connected(&clients, |connection| {
        Box::pin(async {
            let failed = connection
                .rows("SELECT job_id FROM sharddb.jobs WHERE state IN ('failed', 'reverting') AND kind <> 'index'")
                .await?;
            connection.expect(failed.is_empty(), || format!("jobs have failed: {failed:?}"));
            Ok(())
        })
    });
    none_failed.await;
}

async fn look_into(clients: &Clients, name: &str, done: BTreeSet<u64>) -> Option<()> {
    let query = match clients.cluster.scenario() {
        _ if clients.cluster.themes().has(Theme::Colocation) => tenants::EVENTS,
        Scenario::References => references::LASTING,
        Scenario::Schema => schema::ALL,
        _ => "SELECT id FROM witness WHERE false",
    };

    let check = connected_to(clients, name, move |connection| {
        Box::pin(async move {
            let found: BTreeSet<u64> =
                connection.rows(query).await?.iter().map(|row| row[0] as u64).collect();
            let is_refused = |id: &u64| {
                connection.model().with(|known| known.ledger.get(id) == Some(&Fate::Failed))
            };
            connection.expect(done.is_subset(&found) && !found.iter().any(is_refused), || {
                "a copy lacks rows, or has refused ones".into()
            });

            if query == tenants::EVENTS {
                tenants::check_balances(connection).await?;
            }
            if query == references::LASTING {
                let orphans = connection
                    .rows("SELECT id FROM child WHERE parent NOT IN (SELECT id FROM parent)")
                    .await?;
                connection
                    .expect(orphans.is_empty(), || format!("a copy has orphans: {orphans:?}"));
            }
            Ok(())
        })
    });
    check.await
}
