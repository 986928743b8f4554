//! Demands a cause for each abort that PostgreSQL has not made itself.

use super::judge::Case;
use super::player::Player;
use super::trace::{DEADLOCK, Event, SERIALIZATION_FAILURE, Trace, Transaction};
use super::witness;
use std::collections::BTreeSet;

/// For each table of the open transaction: its OID, and how many scans and writes were counted so far.
const COUNTS: &str = "SELECT relid, seq_scan + coalesce(idx_scan, 0), n_tup_ins + n_tup_upd + n_tup_del \
                      FROM pg_stat_xact_user_tables";

/// The relations that it has locked or altered, and whether by DDL.
const LOCKED: &str = "SELECT relation, mode NOT IN ('AccessShareLock', 'RowShareLock', 'RowExclusiveLock') \
                      FROM pg_locks WHERE pid = pg_backend_pid() AND relation >= 16384 \
                      UNION SELECT oid, true FROM pg_class WHERE age(xmin) <= 0";

/// The tables of a transaction, as PostgreSQL tells them when it runs alone.
#[derive(Default)]
struct Footprint {
    used: BTreeSet<u32>,
    /// In rows or definition.
    changed: BTreeSet<u32>,
}

/// PostgreSQL has to deadlock at the same point.
pub(super) async fn of_deadlocks(
    postgres: &mut Player<'_>,
    case: Case<'_>,
) -> Result<(), Vec<String>> {
    let Case { level, theirs, ours, .. } = case;
    let has_victim = |event: &Event| event.values().any(|(_, own)| own.class() == DEADLOCK);
    for victim in ours.calls().iter().filter(|call| call.outcome.class() == DEADLOCK) {
        let event = victim.answered;
        let is_known = theirs.events.get(..event) == ours.events.get(..event)
            && theirs.events.get(event).is_some_and(has_victim);
        if !is_known && !witness::deadlock(postgres, level, ours, event).await {
            return Err(vec![format!("{}: no deadlock -> {DEADLOCK}", victim.statement.kind)]);
        }
    }
    Ok(())
}

/// While the victim ran, another transaction has to have committed a change of a table that the victim has used.
pub(super) async fn of_serialization_failures(
    postgres: &mut Player<'_>,
    trace: &Trace,
) -> Result<(), Vec<String>> {
    let all = trace.transactions();
    for victim in &all {
        let failure = victim.0.iter().position(|own| own.outcome.class() == SERIALIZATION_FAILURE);
        let Some(failure) = failure else { continue };
        let session = victim.0[0].statement.session;
        let victim = Transaction(victim.0[..=failure].to_vec());

        postgres.reset().await.expect("PostgreSQL is reset");
        let (used, mut has_cause) = (footprint(postgres, &victim).await.used, false);
        for rival in all.iter().filter(|own| own.0[0].statement.session != session) {
            let is_in_time =
                rival.last().sent <= victim.last().answered && !rival.precedes(&victim);
            if is_in_time && rival.has_committed() {
                has_cause |= !footprint(postgres, rival).await.changed.is_disjoint(&used);
            }
        }
        if !has_cause {
            let kind = &victim.last().statement.kind;
            return Err(vec![format!("{kind}: no conflict -> {SERIALIZATION_FAILURE}")]);
        }
    }
    Ok(())
}

/// Runs a transaction, and rolls it back.
async fn footprint(postgres: &Player<'_>, transaction: &Transaction<'_>) -> Footprint {
    let client = &postgres.observer;
    let counts = async || -> BTreeSet<(u32, i64, i64)> {
        let rows = client.query(COUNTS, &[]).await.expect(COUNTS);
        rows.iter().map(|row| (row.get(0), row.get(1), row.get(2))).collect()
    };
    client.batch_execute("BEGIN").await.expect("it begins");
    let before = counts().await;

    // A statement that fails leaves its counts.
    let statements = transaction.0.iter().map(|call| call.statement);
    let work = statements.filter(|own| !own.ends_transaction() && own.kind != "ROLLBACK");
    let texts = work.map(|own| own.sql.replace(" CONCURRENTLY", ""));
    for sql in texts.chain(["SET CONSTRAINTS ALL IMMEDIATE".into()]) {
        if client.batch_execute(&format!("SAVEPOINT footprint; {sql}")).await.is_err() {
            client.batch_execute("ROLLBACK TO footprint").await.expect("it goes on");

            // It may have failed before it counted anything, and its locks are gone. Its plan takes them again.
            if client.execute(&format!("EXPLAIN {sql}"), &[]).await.is_err() {
                client.batch_execute("ROLLBACK TO footprint").await.expect("it goes on");
            }
        }
    }

    let mut footprint = Footprint::default();
    for (table, scans, writes) in counts().await.difference(&before) {
        let was = before.iter().find(|(own, ..)| own == table).map_or((0, 0), |own| (own.1, own.2));
        footprint.used.extend(((*scans, *writes) != was).then_some(table));
        footprint.changed.extend((*writes != was.1).then_some(table));
    }
    for row in client.query(LOCKED, &[]).await.expect(LOCKED) {
        let (relation, is_altered): (u32, bool) = (row.get(0), row.get(1));
        footprint.used.insert(relation);
        footprint.changed.extend(is_altered.then_some(relation));
    }
    client.batch_execute("ROLLBACK").await.expect("it ends");
    footprint
}
