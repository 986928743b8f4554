//! Compares the replicas of the ranges that this node leads, a page at a time (`docs/design/replication.md#comparison`).
//!
//! **A replica is distrusted only if a majority of the voters agree on another checksum at the same entry.**

use super::requests::{Request, Response, unavailable};
use crate::{Node, Reporter, ScrubPace};
use base::codec::{from_message, to_message};
use base::{Key, KvResult, NodeId, RangeDescriptor, RangeId, Span};
use bincode::{Decode, Encode};
use futures::future::{join, join_all};
use std::sync::Arc;
use std::time::Duration;
use storage::checksum;
use storage::{Durability, Keyspace, WriteBatch};

/// The key of the [`Position`] in [`Keyspace::Local`].
const POSITION: &[u8] = b"\x00comparison";

const PAGE_BYTES: usize = 4 << 20;

/// The others wait for a slow follower so long, and only once in a range.
const HOLD_PATIENCE: Duration = Duration::from_millis(250);
const SUM_PATIENCE: Duration = Duration::from_secs(30);

const IDLE: Duration = Duration::from_secs(1);

/// How far the comparison has come.
#[derive(Clone, Debug, Default, Encode, Decode)]
pub(crate) struct Position {
    /// The wall time at which the last pass has ended.
    ended_millis: u64,
    /// The last range of this pass.
    range: u64,
}

pub(crate) async fn run(node: Arc<Node>, pace: ScrubPace, reporter: Reporter) {
    let stored = node.disk.get(Keyspace::Local, POSITION).ok().flatten();
    let mut position: Position = stored.and_then(|own| from_message(&own).ok()).unwrap_or_default();
    let begin = node.clock.now() + pace.start_delay();
    loop {
        let age = Duration::from_millis(node.clock.wall_millis().abs_diff(position.ended_millis));
        if node.clock.now() < begin || age < pace.pause || node.disk.is_damaged() {
            node.clock.sleep(IDLE).await;
            reporter.succeed();
            continue;
        }

        let led = node.raft.groups().into_iter().filter(|group| group.is_leader);
        match led.map(|group| group.range).filter(|range| range.0 > position.range).min() {
            Some(range) => {
                position.range = range.0;
                reporter.report(node.compare_range(range, pace.bytes_per_second).await);
            }
            None => position = Position { ended_millis: node.clock.wall_millis(), range: 0 },
        }

        // Without it a restart only repeats some ranges.
        let mut batch = WriteBatch::new();
        batch.put(Keyspace::Local, POSITION, &to_message(&position));
        let _ = node.disk.write(batch, Durability::Buffered);
    }
}

impl Node {
    /// Compares the replicas of a range while this node leads it, and has those repaired that differ from the majority.
    pub async fn compare_range(
        self: &Arc<Self>,
        range: RangeId,
        bytes_per_second: u64,
    ) -> KvResult<()> {
        let (mut start, mut absent) = (Key::MIN, Vec::new());
        loop {
            let pinned = self.within(SUM_PATIENCE, self.raft.pin_from(range, 0)).await?;
            let group = pinned.descriptor.clone();
            let rest = group.spans.intersect(&Span::new(start.clone(), Key::max()).into());
            if !pinned.leads || rest.is_empty() || group.replicas.len() <= absent.len() + 1 {
                break;
            }

            let begun = self.clock.now();
            let page =
                self.on_disk(move |_| Ok(checksum::page_end(&pinned.view, &rest, PAGE_BYTES)?));
            let (end, bytes) = page.await?;
            self.compare_page(&group, Span::new(start, end.clone()), &mut absent).await?;

            // Each node also reads for the other leaders.
            let paced = (bytes * group.replicas.len()) as f64 / bytes_per_second as f64;
            self.clock
                .sleep(Duration::from_secs_f64(paced).max(4 * self.clock.now().since(begun)))
                .await;
            start = end;
        }

        let missed = |node| Err(unavailable(format!("{range} was not compared with {node}")));
        absent.first().map_or(Ok(()), missed)
    }

    async fn compare_page(
        self: &Arc<Self>,
        group: &RangeDescriptor,
        span: Span,
        absent: &mut Vec<NodeId>,
    ) -> KvResult<()> {
        let range = group.range;
        let mut others: Vec<NodeId> = group.replicas.iter().map(|own| own.node).collect();
        others.retain(|node| *node != self.id && !absent.contains(node));

        // Followers stop, and then go on to the entry at which this replica is. So no commit waits.
        let holds = others
            .iter()
            .map(|node| self.ask_replica(*node, Request::Hold { range }, HOLD_PATIENCE));
        let (mut index, mut held) = (0, Vec::new());
        for (node, answer) in others.iter().zip(join_all(holds).await) {
            match answer {
                Ok(Response::Held { index: own }) => {
                    index = index.max(own);
                    held.push(*node);
                }
                _ => absent.push(*node),
            }
        }
        let pinned = self.within(SUM_PATIENCE, self.raft.pin_from(range, index)).await?;

        let (group, safe_point) = (pinned.descriptor, pinned.safe_point);
        let spans = group.spans.intersect(&span.clone().into());
        let request = Request::Sum { range, index: pinned.index, span, safe_point };
        let asked = held.iter().map(|node| self.ask_replica(*node, request.clone(), SUM_PATIENCE));
        let (view, own_spans) = (pinned.view, spans.clone());
        let own = self.on_disk(move |_| Ok(checksum::of_spans(&view, &own_spans, safe_point)?));
        let (own, answers) = join(own, join_all(asked)).await;

        let mut sums = vec![(self.id, own?)];
        for (node, answer) in held.into_iter().zip(answers) {
            match answer {
                Ok(Response::Sum(sum)) => sums.push((node, sum)),
                _ => absent.push(node),
            }
        }

        let Some(outvoted) = outvoted(&group.voters().collect::<Vec<_>>(), &sums) else {
            self.raft.note_mismatch();
            tracing::error!(
                "the replicas of {range} differ in {}, and no majority agrees",
                spans.hull()
            );
            return Ok(());
        };
        for node in outvoted {
            self.raft.note_mismatch();
            tracing::error!(
                "the replica of {range} on {node} differs from the majority in {}",
                spans.hull()
            );
            self.ask_replica(node, Request::Distrust { range, spans: spans.clone() }, SUM_PATIENCE)
                .await?;
        }
        Ok(())
    }
}

/// The nodes that differ from a majority of the voters. `None` if some differ, and there is no majority.
fn outvoted<T: PartialEq>(voters: &[NodeId], sums: &[(NodeId, T)]) -> Option<Vec<NodeId>> {
    let votes =
        |sum: &T| sums.iter().filter(|(node, own)| own == sum && voters.contains(node)).count();
    let is_unanimous = sums.iter().all(|(_, sum)| *sum == sums[0].1);
    let (_, right) = sums.iter().find(|(_, sum)| is_unanimous || 2 * votes(sum) > voters.len())?;
    Some(sums.iter().filter(|(_, sum)| sum != right).map(|(node, _)| *node).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_majority_of_all_voters_outvotes() {
        let verdict = |voters: u64, sums: &str| {
            let sums: Vec<_> = (1..).map(NodeId).zip(sums.chars()).collect();
            let voters: Vec<_> = (1..=voters).map(NodeId).collect();
            outvoted(&voters, &sums)
                .map(|nodes| nodes.iter().map(|node| node.0).collect::<Vec<_>>())
        };
        assert_eq!([verdict(3, "aaa"), verdict(5, "aa")], [Some(vec![]), Some(vec![])]);
        assert_eq!([verdict(3, "baa"), verdict(3, "aabb")], [Some(vec![1]), Some(vec![3, 4])]);
        for (voters, sums) in [(3, "ab"), (3, "abc"), (5, "aab"), (2, "abb"), (4, "aabb")] {
            assert_eq!(verdict(voters, sums), None, "{sums} of {voters}");
        }
    }
}
