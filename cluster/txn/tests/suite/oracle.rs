//! Concurrent draws share requests, but never one that was sent before they asked.

use crate::support::clock::{Runner, TestClock};
use base::api::{RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse};
use base::{BoxFuture, FragmentRun, KvError, KvResult, NodeId, Pushdown, Timestamp, Transport};
use futures::channel::oneshot;
use parking_lot::Mutex;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use txn::{TxnClient, TxnConfig, TxnEnv};

type Answer = oneshot::Sender<KvResult<MetaResponse>>;

/// Keeps draws until the test answers them.
#[derive(Clone, Default)]
struct Held(Arc<Mutex<Vec<(u32, Answer)>>>);

impl Held {
    /// Answers the one request that is on its way; tells how many timestamps it asked for.
    fn answer(&self, first: u64) -> u32 {
        let (count, answer) = self.0.lock().pop().expect("a request");
        let response = MetaResponse::Timestamps { first: Timestamp(first), count };
        let _ = answer.send(Ok(response));
        count
    }
}

impl Transport for Held {
    fn local_node(&self) -> NodeId {
        NodeId(1)
    }

    fn send_range(
        &self,
        node: NodeId,
        _: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        Box::pin(async move { Err(KvError::Unreachable { node, maybe_sent: false }) })
    }

    fn send_meta(
        &self,
        _: NodeId,
        request: MetaRequest,
    ) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let (sender, receiver) = oneshot::channel();
        match request {
            MetaRequest::Timestamps { count } => self.0.lock().push((count, sender)),
            MetaRequest::AllocateIds { .. } => self.0.lock().push((0, sender)),
            _ => {}
        }
        Box::pin(async move { receiver.await.unwrap_or(Err(KvError::Shutdown)) })
    }

    fn meta_nodes(&self) -> Vec<NodeId> {
        vec![NodeId(1)]
    }
}

struct NoFragments;

impl Pushdown for NoFragments {
    fn start(&self, _: &[u8]) -> KvResult<Box<dyn FragmentRun>> {
        Err(KvError::Fatal("no fragments".into()))
    }
}

fn client() -> (Held, Runner, TxnClient) {
    let (held, runner) = (Held::default(), Runner::new(TestClock::default()));
    let client = TxnClient::new(TxnEnv {
        transport: Arc::new(held.clone()),
        clock: Arc::new(runner.clock.clone()),
        pushdown: Arc::new(NoFragments),
        config: TxnConfig::default(),
    });
    (held, runner, client)
}

#[test]
fn late_callers_wait_for_the_next_request() {
    let (held, mut runner, client) = client();
    let draw = || {
        let client = client.clone();
        async move { client.now().await }
    };
    let first = runner.start(draw());
    runner.settle();
    let (second, third) = (runner.start(draw()), runner.start(draw()));
    runner.pass(Duration::from_millis(1));
    assert_eq!(held.answer(10), 1);
    runner.settle();
    assert_eq!(*first.borrow(), Some(Ok(Timestamp(10))));
    assert_eq!((second.borrow().is_some(), third.borrow().is_some()), (false, false));
    assert_eq!(held.answer(20), 2);
    runner.settle();
    assert_eq!(*second.borrow(), Some(Ok(Timestamp(20))));
    assert_eq!(*third.borrow(), Some(Ok(Timestamp(21))));
}

#[test]
fn callers_do_not_queue_for_a_distant_oracle() {
    let (held, mut runner, client) = client();
    let draw = || {
        let client = client.clone();
        async move { client.now().await }
    };
    for first in 1..5 {
        let early = runner.start(draw());
        runner.settle();
        runner.pass(Duration::from_millis(40));
        held.answer(first);
        assert_eq!(runner.finish(&early), Some(Ok(Timestamp(first))));
    }

    let draws = [runner.start(draw()), runner.start(draw()), runner.start(draw())];
    runner.settle();
    assert_eq!([30, 20, 10].map(|first| held.answer(first)), [1; 3]);
    runner.settle();
    assert!(draws.iter().all(|draw| matches!(*draw.borrow(), Some(Ok(_)))));
}

#[test]
fn a_caller_that_goes_away_hands_its_turn_on() {
    let (held, mut runner, client) = client();
    let abandoned = {
        let client = client.clone();
        let (draw, handle) = futures::future::abortable(async move { client.now().await });
        (runner.start(draw), handle)
    };
    runner.settle();
    let waiting = {
        let client = client.clone();
        runner.start(async move { client.now().await })
    };
    runner.settle();
    abandoned.1.abort();
    runner.settle();
    assert_eq!(held.answer(30), 1);
    assert_eq!(runner.finish(&waiting), Some(Ok(Timestamp(30))));
}

/// Meta does not answer: who waits behind others is told as soon as who waits alone.
#[test]
fn an_outage_ends_each_wait_after_the_same_time() {
    let (_held, mut runner, client) = client();
    let draw = || {
        let client = client.clone();
        async move { client.now().await }
    };
    let early = [runner.start(draw()), runner.start(draw())];
    runner.pass(Duration::from_secs(5));
    let late = runner.start(draw());
    runner.pass(TxnConfig::default().outage);
    let has_failed = |draw: &Rc<RefCell<Option<KvResult<Timestamp>>>>| {
        matches!(*draw.borrow(), Some(Err(KvError::Unavailable(_))))
    };
    assert!(early.iter().all(has_failed));
    assert!(late.borrow().is_none(), "it has waited for less");
    runner.pass(Duration::from_secs(5));
    assert!(has_failed(&late));
}

#[test]
fn waits_for_transaction_ids_do_not_add_up() {
    let (_held, mut runner, client) = client();
    let commit = |_| {
        let mut txn = client.begin(txn::Isolation::ReadCommitted, false);
        txn.begin_statement(true);
        txn.insert(base::Key::copy_from(b"k"), bytes::Bytes::new());
        runner.start(txn.commit())
    };
    let commits: Vec<_> = (0..5).map(commit).collect();
    runner.pass(TxnConfig::default().outage * 3 / 2);
    for commit in commits {
        assert!(matches!(*commit.borrow(), Some(Err(KvError::Unavailable(_)))));
    }
}
