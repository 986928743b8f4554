//! Carries the questions of the views of statistics to all nodes, and answers those about the store.

use super::control::{ControlRequest, ControlResponse};
use super::peers::Peers;
use crate::metrics::History;
use crate::time_slices::beside_tasks;
use base::codec::{from_message, to_message};
use base::{BoxFuture, NodeId, Span, layout};
use futures::future::join_all;
use parking_lot::Mutex;
use shard::Store;
use sql::Engine;
use sql::monitor::{Answer, Nodes, Question};
use std::sync::{Arc, Weak};
use std::time::Duration;
use storage::Keyspace;
use txn::TxnClient;

/// How long meta may take to list the nodes, and a node to answer.
const LIST_TIMEOUT: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// One per process.
pub(crate) struct Monitor {
    pub(super) client: TxnClient,
    pub(super) peers: Arc<Peers>,
    pub(super) store: Arc<Store>,
    pub(super) disk: storage::Engine,
    pub(super) engine: Weak<Engine>,
    pub(super) history: Arc<History>,
    /// The other live nodes at the last answer of meta. Sessions can thus be seen and ended without a majority.
    pub(super) others: Mutex<Vec<NodeId>>,
}

/// The monitor as the engine has it.
pub(super) struct AllNodes(pub(super) Arc<Monitor>);

impl Nodes for AllNodes {
    fn ask(&self, question: Question) -> BoxFuture<'static, Vec<(NodeId, Option<Answer>)>> {
        let monitor = self.0.clone();
        Box::pin(async move {
            let nodes = monitor.concerned(&question).await;
            join_all(
                nodes
                    .into_iter()
                    .map(async |node| (node, monitor.ask(node, question.clone()).await)),
            )
            .await
        })
    }
}

impl Monitor {
    async fn concerned(&self, question: &Question) -> Vec<NodeId> {
        let own = self.client.node();
        let has_session = |node| match question {
            Question::Signal { pid, .. } | Question::Cancel { pid, .. } => {
                Some(sql::has_process_id(node, *pid))
            }
            _ => None,
        };
        if has_session(own) == Some(true) {
            return vec![own];
        }

        if let Ok(Ok(nodes)) = tokio::time::timeout(LIST_TIMEOUT, self.client.nodes()).await {
            let live = nodes.iter().filter(|node| node.is_live).map(|node| node.descriptor.node);
            *self.others.lock() = live.filter(|node| *node != own).collect();
        }
        let mut nodes = [&self.others.lock()[..], &[own]].concat();
        nodes.retain(|node| has_session(*node) != Some(false));
        nodes.sort_unstable();
        nodes
    }

    async fn ask(&self, node: NodeId, question: Question) -> Option<Answer> {
        if node == self.client.node() {
            return Some(self.answer(question).await);
        }
        let answer = self
            .peers
            .call_control(node, &to_message(&ControlRequest::Monitor(question)), ANSWER_TIMEOUT)
            .await;
        match from_message(&answer.ok()?) {
            Ok(ControlResponse::Monitor(answer)) => Some(answer),
            _ => None,
        }
    }

    pub(super) async fn answer(&self, question: Question) -> Answer {
        match (question, self.engine.upgrade()) {
            (Question::Samples, _) => Answer::Samples(self.history.samples()),
            (Question::Sizes(indexes), _) => Answer::Sizes(beside_tasks(|| self.sizes(&indexes))),
            (Question::Requests, _) => {
                let used = beside_tasks(|| self.store.ranges())
                    .into_iter()
                    .filter(|range| range.reads + range.writes > 0);
                Answer::Requests(
                    used.map(|range| (range.descriptor.range, range.reads, range.writes)).collect(),
                )
            }
            (question, Some(engine)) => engine.answer(question).await,
            (_, None) => Answer::Done,
        }
    }

    fn sizes(&self, indexes: &[(u32, u16)]) -> Vec<u64> {
        let ranges = self.store.ranges().into_iter();
        let led = ranges
            .filter(|range| range.leader.is_some_and(|leader| leader.node == self.client.node()));
        let mut led: Vec<Span> = led.map(|range| range.descriptor.span).collect();
        led.sort_by(|a, b| a.start.cmp(&b.start));

        let size = |(storage, index): &(u32, u16)| {
            let span = layout::index_span(*storage, *index);
            let later = &led[led.partition_point(|range| range.end <= span.start)..];
            let parts = later
                .iter()
                .take_while(|range| range.start < span.end)
                .map(|range| range.intersect(&span));
            parts.map(|part| self.disk.stored_bytes(Keyspace::Data, &part.start, &part.end)).sum()
        };
        indexes.iter().map(size).collect()
    }
}
