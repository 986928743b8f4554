//! Schedules for the hidden row ids of tables without a primary key.

use super::script::{PROXY, Script, Verdict, require};
use base::api::increment::IncrementOp;
use base::{KvError, KvResult, NodeId, Timestamp};
use catalog::Counters;
use catalog::layout::row_id_key;
use futures::future::join_all;

const STORAGE: u32 = 20_000;
const SESSIONS: usize = 50;
const ROWS: u64 = 500;

/// All sessions of a node find the block empty. Answers the first id of each.
async fn burst(script: &Script) -> Vec<KvResult<i64>> {
    let (counters, client) = (Counters::default(), script.client(PROXY));
    join_all((0..SESSIONS).map(|_| counters.row_ids(&client, STORAGE, ROWS))).await
}

/// The first session fetches for itself, and the next one for all that have come meanwhile.
pub(super) async fn sessions_fetch_together(script: Script) -> Verdict {
    let mut firsts: Vec<i64> =
        burst(&script).await.into_iter().map(|first| first.expect("ids")).collect();
    firsts.sort_unstable();
    require(firsts.windows(2).all(|pair| pair[1] - pair[0] >= ROWS as i64), "an id comes twice")?;

    script.sleep(1_000).await;
    let disk = script.cluster.life(NodeId(1)).expect("a running node").node.disk.clone();
    let fetches = storage::mvcc::versions(&disk.snapshot(), &row_id_key(STORAGE), Timestamp::ZERO);
    let fetches = fetches.expect("the counter").len();
    require(fetches == 2, format!("{fetches} fetches"))
}

/// The range may have advanced the counter. That only skips ids, so nobody hears of an unknown outcome.
pub(super) async fn fetch_without_an_answer(script: Script) -> Verdict {
    let (client, counters) = (script.client(PROXY), Counters::default());
    counters.row_ids(&client, STORAGE, 1).await.expect("an id");

    // The cut comes between the draw and the request.
    let ts = client.now().await.expect("a timestamp");
    script.cut(PROXY, &[1, 2, 3]);
    let op = IncrementOp::Next { by: 1, count: 1, min: 1, max: i64::MAX, start: 1, cycle: false };
    let lost = client.increment_at(row_id_key(STORAGE), op, ts).await;
    require(matches!(lost, Err(KvError::Unavailable(_))), format!("{lost:?}"))?;

    let begun = client.clock().now();
    let answers = burst(&script).await;
    require(answers.iter().all(Result::is_err), "ids have come from nowhere")?;
    let outages = client.clock().now().since(begun).div_duration_f64(client.config().outage);
    require(outages < 4.0, format!("the waiters have sat through {outages} outages"))
}
