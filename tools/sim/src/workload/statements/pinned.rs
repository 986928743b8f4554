//! Tables in a tablespace of two regions, with all that gives them new storage, and a register that all regions read.

use super::connected;
use super::tenants::run_until_done;
use crate::clients::Clients;
use crate::placement::ROUND;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::time::Duration;

/// Stands in each of their rows.
pub(crate) const SECRET: &str = "stays at home";

/// Makes the rules and the first table.
pub(crate) async fn set_up(clients: &Clients) {
    let readers = clients.world().pick(&["", "south", "west,south", "west,south"]);
    let rule = format!("regions = 'east,west,south', read_regions = '{readers}'");
    run_until_done(clients, &format!("ALTER TABLESPACE pg_default SET ({rule})")).await;
    run_until_done(clients, "CREATE TABLE IF NOT EXISTS register (id, n) AS VALUES (1, 0)").await;

    let create = "CREATE TABLESPACE home LOCATION '' WITH (regions = 'west,east')";
    let exists = "ALTER TABLESPACE home SET (seq_page_cost = 1)";
    while !attempt(clients, exists.into()).await {
        attempt(clients, create.into()).await;
        clients.world().sleep(ROUND).await;
    }
    let table =
        "CREATE TABLE IF NOT EXISTS pinned (id bigint PRIMARY KEY, n int, v text) TABLESPACE home";
    run_until_done(clients, table).await;
}

async fn attempt(clients: &Clients, text: String) -> bool {
    let run =
        connected(clients, move |connection| Box::pin(async move { connection.run(&text).await }));
    run.await.is_some()
}

/// Writes secrets until then.
pub(crate) async fn run(clients: Clients, end: u64) {
    let world = clients.world().clone();
    for id in (1_u64..).take_while(|_| world.now() < end) {
        world.sleep(world.between(Duration::ZERO, Duration::from_millis(600))).await;
        let insert = format!("INSERT INTO pinned VALUES ({id}, 0, '{SECRET}')");
        let (what, text) = match world.pick(&[0, 0, 0, 1, 2, 3, 4, 5, 6, 7]) {
            0 => ("pinned row", insert),
            1 => ("pinned storage", format!("BEGIN; TRUNCATE pinned; {insert}; COMMIT")),
            2 => ("pinned storage", "ALTER TABLE pinned ALTER n TYPE int USING n + 1".into()),
            3 => (
                "pinned storage",
                format!("CREATE TABLE pinned_{id} TABLESPACE home AS TABLE pinned"),
            ),
            4 => ("pinned row", format!("CREATE INDEX ON pinned (n) INCLUDE (v); {insert}")),
            5 => ("pinned row", "ANALYZE pinned".into()),
            6 => (
                "pinned storage",
                format!(
                    "CREATE TABLE pinned_{id} (v text); ALTER TABLE pinned_{id} SET TABLESPACE home;
                    INSERT INTO pinned_{id} VALUES ('{SECRET}')"
                ),
            ),
            _ => (
                "pinned storage",
                format!(
                    "SET temp_tablespaces = home; CREATE TEMP TABLE copied AS SELECT '{SECRET}' AS v"
                ),
            ),
        };

        let session = connected(&clients, move |connection| {
            Box::pin(async move {
                connection.run("SET statement_timeout = '15s'").await?;
                let result = connection.run(&text).await;
                connection.end_operation(what, &result).await
            })
        });
        session.await;
    }
}

/// Reads the register until then, and now and then raises it. `known` is the highest value that any session has seen.
pub(crate) async fn use_register(clients: Clients, known: Arc<AtomicI64>, end: u64) {
    let world = clients.world().clone();
    while world.now() < end {
        let known = known.clone();
        let session = connected(&clients, move |connection| {
            Box::pin(async move {
                let world = connection.world();
                for _ in 0..20 {
                    world.sleep(world.between(Duration::ZERO, Duration::from_millis(200))).await;
                    let text = match world.chance(0.05) {
                        true => "UPDATE register SET n = n + 1 RETURNING n",
                        false => "SELECT n FROM register",
                    };

                    let least = known.load(Relaxed);
                    let found = connection.row(text).await?[0];
                    connection
                        .expect(found >= least, || format!("{text} gives {found} after {least}"));
                    known.fetch_max(found, Relaxed);
                }
                connection.end_operation("register", &Ok(())).await
            })
        });
        session.await;
        world.sleep(ROUND).await;
    }
}
