//! Carries the questions of the views of statistics to all nodes, and answers those about the store.

use crate::Node;
use crate::control::{ControlRequest, ControlResponse};
use base::{BoxFuture, KvResult, NodeId, layout, timeout};
use futures::future::join_all;
use sql::monitor::{Answer, Nodes, Question, Sample};
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::Keyspace;
use txn::Spawned;

/// How long meta may take to list the nodes, and a node to answer.
const LIST_TIMEOUT: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The SQL engine's way to all nodes. Weak, as the node owns the engine.
pub(crate) struct AllNodes(pub(crate) Weak<Node>);

impl Nodes for AllNodes {
    fn ask(&self, question: Question) -> BoxFuture<'static, Vec<(NodeId, Option<Answer>)>> {
        let own = self.0.upgrade();
        Box::pin(async move {
            let Some(own) = own else { return Vec::new() };
            let nodes = own.concerned(&question).await;
            let calls: Vec<_> = nodes.iter().map(|node| own.ask(*node, question.clone())).collect();
            let answers = join_all(calls).await;
            nodes.into_iter().zip(answers).collect()
        })
    }

    fn copied_samples(&self) -> Vec<(NodeId, Sample)> {
        self.0.upgrade().map(|own| own.all_samples()).unwrap_or_default()
    }
}

impl Node {
    pub(crate) async fn concerned(&self, question: &Question) -> Vec<NodeId> {
        let own = self.id;
        let has_session = |node| match question {
            Question::Signal { pid, .. } | Question::Cancel { pid, .. } => {
                Some(sql::has_process_id(node, *pid))
            }
            _ => None,
        };
        if has_session(own) == Some(true) {
            return vec![own];
        }

        if let Some(Ok(nodes)) = timeout(&*self.clock, LIST_TIMEOUT, self.client.nodes()).await {
            let live = nodes.iter().filter(|node| node.is_live).map(|node| node.descriptor.node);
            *self.others.lock() = live.filter(|node| *node != own).collect();
        }
        let mut nodes = [&self.others.lock()[..], &[own]].concat();
        nodes.retain(|node| has_session(*node) != Some(false));
        nodes.sort_unstable();
        nodes
    }

    pub(crate) async fn ask(self: &Arc<Self>, node: NodeId, question: Question) -> Option<Answer> {
        if node == self.id {
            return self.answer(question).await.ok();
        }

        match self
            .links
            .call_control(node, &ControlRequest::Monitor(question), ANSWER_TIMEOUT)
            .await
        {
            Ok(ControlResponse::Monitor(answer)) => Some(answer),
            _ => None,
        }
    }

    /// This node's part of a view.
    #[inline(never)]
    pub(crate) fn answer(self: &Arc<Self>, question: Question) -> BoxFuture<'_, KvResult<Answer>> {
        Box::pin(async move {
            let (node, clock) = (self.clone(), &*self.clock);

            match (question, &self.engine) {
                (Question::Samples, _) => Ok(Answer::Samples(self.host.samples())),
                (Question::SamplesAfter(time), _) => {
                    let samples = self.host.samples().into_iter();
                    Ok(Answer::Samples(samples.filter(|sample| sample.time > time).collect()))
                }
                (Question::AllSamples, _) => Ok(Answer::AllSamples(self.all_samples())),
                (Question::Process, _) => Ok(Answer::Process(self.host.process())),
                (Question::RoundTrips, _) => {
                    let micros = |(node, took): (NodeId, Duration)| (node, took.as_micros() as u64);
                    Ok(Answer::RoundTrips(self.distances.all().into_iter().map(micros).collect()))
                }
                (Question::Loops, _) => Ok(Answer::Loops(self.supervisor.statuses())),
                (Question::Sizes(indexes), _) => {
                    Spawned::compute(clock, move || Answer::Sizes(node.sizes(&indexes)))
                        .answer()
                        .await
                }
                (Question::Requests, _) => {
                    Spawned::compute(clock, move || node.requests()).answer().await
                }
                (question, Some(engine)) => Ok(engine.answer(question).await),
                (_, None) => Ok(Answer::Done),
            }
        })
    }

    fn requests(&self) -> Answer {
        let used = self.store.progress().into_iter().filter(|range| range.reads + range.writes > 0);
        Answer::Requests(
            used.map(|range| (range.descriptor.range, range.reads, range.writes)).collect(),
        )
    }

    fn sizes(&self, indexes: &[(u32, u16)]) -> Vec<u64> {
        let size = |(storage, index): &(u32, u16)| {
            let span = layout::index_span(*storage, *index);
            let parts = self.store.led_parts(&span).into_iter();
            parts.map(|part| self.disk.stored_bytes(Keyspace::Data, &part.start, &part.end)).sum()
        };
        indexes.iter().map(size).collect()
    }
}
