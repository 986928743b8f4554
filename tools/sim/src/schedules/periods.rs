//! Schedules of temporal keys and foreign keys.

use super::script::{PROXY, Script, Verdict, require};
use crate::trap::{Moment, Step};
use crate::workload::statements::periods::{TABLES, WRONG_DAYS};
use futures::future::join;

const BOOK: &str = "INSERT INTO booking VALUES ('[1,2)', '[3,7)')";
const SHRINK: &str = "UPDATE rate SET valid = '[4,5)' WHERE valid = '[4,8)'";
const EARLY_RATE: &str = "INSERT INTO rate VALUES ('[1,2)', '[8,10)')";
const LATE_RATE: &str = "INSERT INTO rate VALUES ('[1,2)', '[9,12)')";

/// The first statement's transaction loses its locks, and tries to commit after the second statement.
async fn after_lost_locks(script: &Script, first: &str, second: &str) -> Verdict {
    let (mut slow, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    other.run(TABLES).await.expect("tables");
    slow.run("BEGIN").await.expect("a transaction");
    slow.run(first).await.expect("the first statement");
    super::failover::lose_locks(script).await;

    other.run(second).await.expect("the second statement");
    let committed = slow.run("COMMIT").await;
    let wrong = other.rows(WRONG_DAYS).await;
    require(committed.is_err() && wrong == Ok(Vec::new()), format!("{committed:?}, and {wrong:?}"))
}

/// The reference is a lone statement, whose key check does not notice a lost lock.
pub(super) async fn period_shrinks_under_a_reference(script: Script) -> Verdict {
    let (mut slow, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    other.run(TABLES).await.expect("tables");
    slow.run("SET sharddb.delegation = off").await.expect("a setting");

    let trap = script.trap(Step::OnePhase, Moment::Sending);
    let shrink = async {
        let _commit = trap.await.expect("the commit");
        super::failover::lose_locks(&script).await;
        other.run(SHRINK).await.expect("a shorter period");
    };
    let (booked, ()) = join(slow.run(BOOK), shrink).await;
    let wrong = other.rows(WRONG_DAYS).await;
    require(booked.is_err() && wrong == Ok(Vec::new()), format!("{booked:?}, and {wrong:?}"))
}

pub(super) async fn period_shrinks_under_a_block(script: Script) -> Verdict {
    after_lost_locks(&script, BOOK, SHRINK).await
}

pub(super) async fn reference_to_a_shrinking_period(script: Script) -> Verdict {
    after_lost_locks(&script, SHRINK, BOOK).await
}

pub(super) async fn periods_overlap_after_a_lost_lock(script: Script) -> Verdict {
    after_lost_locks(&script, EARLY_RATE, LATE_RATE).await
}

pub(super) async fn period_overlaps_a_prepared_one(script: Script) -> Verdict {
    let (mut first, mut other) = (script.connect(PROXY).await, script.connect(2).await);
    for sql in [TABLES, "BEGIN", EARLY_RATE, "PREPARE TRANSACTION 'early'"] {
        first.run(sql).await.expect(sql);
    }

    other.run("SET lock_timeout = '1s'").await.expect("a setting");
    let apart = other.run("INSERT INTO rate VALUES ('[1,2)', '[20,22)')").await;
    let overlapping = other.run(LATE_RATE).await;
    first.run("COMMIT PREPARED 'early'").await.expect("commits");
    require(apart.is_ok() && overlapping.is_err(), format!("{apart:?}, and {overlapping:?}"))
}
