//! Sessions that never retry, while leaders crash at random moments (`docs/design/transactions.md#failover`).
//! They run on the proxy, which stays healthy. **Any error is a violation.**

use super::script::{PROXY, Script, Verdict, require};
use base::NodeId;
use futures::future::{join, try_join_all};
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

const TABLES: &str = "CREATE TABLE account (id int PRIMARY KEY, n int) WITH (cached = off);
    CREATE TABLE entry (account int REFERENCES account);
    CREATE TABLE event (id bigint PRIMARY KEY);
    CREATE TABLE cart (id bigint PRIMARY KEY);
    CREATE TABLE item (cart bigint REFERENCES cart ON DELETE CASCADE);
    CREATE TABLE job (id int PRIMARY KEY);
    INSERT INTO account SELECT id, 0 FROM generate_series(1, 9) id;
    INSERT INTO job SELECT generate_series(1, 300)";

/// Transactions, and what each adds to the sum of all accounts. `#` is a unique number.
const WORK: [(&str, i64); 12] = [
    ("SELECT n FROM account WHERE id = 1 FOR UPDATE; UPDATE account SET n = n + 1 WHERE id = 1", 1),
    ("UPDATE account SET n = n + 1 WHERE id = 2", 1),
    ("UPDATE account SET n = n + 1 WHERE id = 2; SELECT n FROM account WHERE id = 2", 1),
    ("UPDATE account SET n = n - 1 WHERE id = 3; UPDATE account SET n = n + 1 WHERE id = 8", 0),
    ("SELECT n FROM account WHERE id = 4 FOR UPDATE; INSERT INTO event VALUES (#)", 0),
    ("INSERT INTO event VALUES (#); NOTIFY events", 0),
    ("SELECT n FROM account WHERE id = 6 FOR UPDATE", 0),
    ("SELECT n FROM account WHERE id = 1 FOR KEY SHARE", 0),
    ("INSERT INTO entry VALUES (2), (8); SELECT n FROM account WHERE id = 6 FOR KEY SHARE", 0),
    ("INSERT INTO entry VALUES (7); UPDATE account SET n = n + 1 WHERE id = 7", 1),
    (
        "INSERT INTO cart VALUES (#); COMMIT; BEGIN; SELECT id FROM cart WHERE id = # FOR UPDATE; \
         DELETE FROM cart WHERE id = #",
        0,
    ),
    (
        "DELETE FROM job WHERE id = (SELECT id FROM job ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED); \
         INSERT INTO job VALUES (1000 + #)",
        0,
    ),
];

/// Each kind of transaction has so many sessions.
const RIVALS: usize = 2;

#[derive(Default)]
struct Load {
    /// The sessions work only around the crashes, which keeps the run short.
    is_busy: AtomicBool,
    is_over: AtomicBool,
    last_number: AtomicI64,
    sum: AtomicI64,
}

async fn work(script: &Script, load: &Load, (statements, added): (&str, i64)) -> Verdict {
    let mut session = script.connect(PROXY).await;
    while !load.is_over.load(Ordering::Relaxed) {
        if !load.is_busy.load(Ordering::Relaxed) {
            script.sleep(20).await;
            continue;
        }

        let number = load.last_number.fetch_add(1, Ordering::Relaxed);
        let block = format!("BEGIN; {statements}; COMMIT").replace('#', &number.to_string());
        for sql in block.split("; ") {
            session.run(sql).await.map_err(|error| format!("{sql} of {block}: {error:?}"))?;
        }
        load.sum.fetch_add(added, Ordering::Relaxed);
    }
    Ok(())
}

/// Each node crashes twice, so meta loses its leader too. The accounts lie in two ranges.
pub(super) async fn crashes_fail_no_session(script: Script) -> Verdict {
    let mut admin = script.connect(PROXY).await;
    admin.run(TABLES).await.expect("tables");
    admin.run("SELECT sharddb.split_table('account', 5)").await.expect("a split");
    script.sleep(1_000).await;

    let (load, world) = (Load::default(), &script.cluster.executor);
    let crashes = async {
        for victim in [1, 2, 3, 1, 2, 3] {
            script.lead(1, victim).await;
            load.is_busy.store(true, Ordering::Relaxed);
            world.sleep(world.between(Duration::from_millis(60), Duration::from_millis(120))).await;
            script.cluster.crash(NodeId(victim));
            script.sleep(100).await;
            load.is_busy.store(false, Ordering::Relaxed);

            script.sleep(4_000).await;
            script.cluster.restart(NodeId(victim));
            script.sleep(4_000).await;
        }
        load.is_over.store(true, Ordering::Relaxed);
    };
    let sessions: Vec<_> =
        WORK.repeat(RIVALS).into_iter().map(|kind| work(&script, &load, kind)).collect();
    join(try_join_all(sessions), crashes).await.0?;

    let expected = vec![vec![load.sum.into_inner(), 300]];
    let found = admin.rows("SELECT sum(n), (SELECT count(*) FROM job) FROM account").await;
    require(found.as_ref() == Ok(&expected), format!("{found:?} instead of {expected:?}"))
}
