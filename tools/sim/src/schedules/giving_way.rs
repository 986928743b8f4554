//! Bulk writes beside short commits. The bulk writes come from the proxy, which has no replica that could tell it of the others.

use super::script::{Script, Verdict, get, key, require};
use crate::trap::{Moment, Step};
use crate::workload::number;
use futures::future::{Either, select};
use std::pin::pin;

/// Whole pages leave two rows. Those are too few for a span, so their resolution looks like that of a short commit.
const ROWS: u32 = 4_098;

/// Commits a batch of rows. True if that has taken one command.
async fn is_uncut(script: &Script, batch: u32) -> bool {
    let trap = script.trap(Step::OnePhase, Moment::Sending);
    let commit = pin!(script.write_all(batch * ROWS..(batch + 1) * ROWS, 1));
    match select(commit, trap).await {
        Either::Left(_) => false,
        Either::Right((catch, commit)) => {
            drop(catch);
            commit.await;
            true
        }
    }
}

/// A large commit is cut after a short one of another node, but not after the resolution of an earlier large one.
pub(super) async fn loader_meets_one_short_commit(script: Script) -> Verdict {
    let mut short = script.begin(2);
    script.sleep(2_000).await;
    short.put_unconditional(key(1), number(1));
    short.commit().await.expect("a short commit");

    // The leader expects the next short commit for a second.
    script.sleep(700).await;
    require(!is_uncut(&script, 1).await, "a large commit has not given way")?;
    script.sleep(700).await;
    require(is_uncut(&script, 2).await, "a large commit has given way to bulk work")?;

    let mut reader = script.snapshot().await;
    for row in [ROWS, 2 * ROWS - 1, 2 * ROWS, 3 * ROWS - 1] {
        require(get(&mut reader, row).await.expect("a read") == Some(1), "a row is missing")?;
    }
    Ok(())
}
