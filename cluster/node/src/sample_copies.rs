//! Each node copies the load samples of all others, so that they outlive a death and a rolling restart.
//! They stay in memory: the minutes before an outage matter most, and nothing can be written then.

use crate::Node;
use base::NodeId;
use futures::future::join_all;
use sql::monitor::{Answer, Question, Sample};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most nodes that are asked for all their copies in one round.
const FULL_COPIES_MAX: usize = 3;

#[derive(Default)]
pub(crate) struct SampleCopies {
    /// By node, time and series.
    samples: BTreeMap<(NodeId, u64, usize), Sample>,
    /// The nodes whose own copies this one has taken over.
    inherited: BTreeSet<NodeId>,
}

impl SampleCopies {
    fn questions(&self, nodes: &[NodeId]) -> Vec<(NodeId, Question)> {
        let new = nodes.iter().copied().filter(|node| !self.inherited.contains(node));
        let new: Vec<NodeId> = new.take(FULL_COPIES_MAX).collect();
        let question = |node: NodeId| {
            if new.contains(&node) {
                return Question::AllSamples;
            }
            let newest = self.samples.range((node, 0, 0)..(node, u64::MAX, 0)).next_back();
            Question::SamplesAfter(newest.map_or(0, |(_, sample)| sample.time))
        };
        nodes.iter().map(|node| (*node, question(*node))).collect()
    }

    fn insert(&mut self, node: NodeId, sample: Sample) {
        self.samples.insert((node, sample.time, sample.series()), sample);
    }

    fn take(&mut self, from: NodeId, answer: Option<Answer>) {
        match answer {
            Some(Answer::Samples(own)) => own.into_iter().for_each(|own| self.insert(from, own)),
            Some(Answer::AllSamples(all)) => {
                all.into_iter().for_each(|(node, sample)| self.insert(node, sample));
                self.inherited.insert(from);
            }
            _ => {}
        }
    }

    /// Also drops what a wrong clock has dated far ahead.
    fn expire(&mut self, now: u64) {
        self.samples.retain(|_, sample| {
            let (millis, kept) = Sample::SERIES[sample.series()];
            sample.time.abs_diff(now) < millis * kept as u64
        });
    }
}

impl Node {
    /// Fetches the new samples of the live nodes. `now` is in milliseconds since 1970.
    pub async fn copy_samples(self: &Arc<Self>, now: u64) {
        let mut nodes = self.concerned(&Question::Samples).await;
        nodes.retain(|node| *node != self.id);
        let questions = self.sample_copies.lock().questions(&nodes);
        let calls: Vec<_> = questions.into_iter().map(|(node, own)| self.ask(node, own)).collect();
        let answers = join_all(calls).await;

        let mut copies = self.sample_copies.lock();
        nodes.into_iter().zip(answers).for_each(|(node, answer)| copies.take(node, answer));
        copies.expire(now);
    }

    /// The copies, and the samples of this process. It asks no other node.
    pub fn all_samples(&self) -> Vec<(NodeId, Sample)> {
        let samples = self.sample_copies.lock().samples.clone();
        let mut all = SampleCopies { samples, ..SampleCopies::default() };
        self.host.samples().into_iter().for_each(|sample| all.insert(self.id, sample));
        all.samples.into_iter().map(|((node, ..), sample)| (node, sample)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_are_inherited_once_and_expire_with_their_series() {
        let (mut copies, node) = (SampleCopies::default(), NodeId(2));
        assert!(matches!(copies.questions(&[node])[0].1, Question::AllSamples));

        let sample = |millis| (node, Sample { time: 60_000, millis, ..Sample::default() });
        copies.take(node, Some(Answer::AllSamples(vec![sample(5_000), sample(60_000)])));
        assert!(matches!(copies.questions(&[node])[0].1, Question::SamplesAfter(60_000)));

        for (minutes, left) in [(15, 2), (16, 1), (360, 1), (361, 0)] {
            copies.expire(minutes * 60_000);
            assert_eq!(copies.samples.len(), left);
        }
    }
}
