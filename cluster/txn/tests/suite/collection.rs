//! A round of garbage collection may take longer than any single request: each page is a request.

use crate::support::clock::{Runner, TestClock};
use base::api::gc::GcResponse;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::meta_api::{MetaRequest, MetaResponse, RangeStatus};
use base::{BoxFuture, Clock, FragmentRun, Key, KvError, KvResult, NodeId, Pushdown};
use base::{RangeDescriptor, Span, Timestamp, Transport};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use txn::{Isolation, TxnClient, TxnConfig, TxnEnv};

/// Pages of the range, and how long each of them takes.
const PAGES: u8 = 60;
const PAGE: Duration = Duration::from_millis(800);

/// One range that is collected slowly.
#[derive(Clone)]
struct Slow {
    clock: TestClock,
    /// The pages that were asked for.
    asked: Arc<Mutex<Vec<u8>>>,
    /// This one fails, once.
    broken: Arc<Mutex<Option<u8>>>,
}

impl Transport for Slow {
    fn local_node(&self) -> NodeId {
        NodeId(1)
    }

    fn send_range(
        &self,
        _: NodeId,
        request: RangeRequest,
    ) -> BoxFuture<'static, KvResult<RangeResponse>> {
        if let RangeOp::Sample(_) = request.body {
            let lost = KvError::Unreachable { node: NodeId(1), maybe_sent: true };
            return Box::pin(std::future::ready(Err(lost)));
        }

        let RangeOp::Gc(page) = request.body else { panic!("only pages are asked for") };
        let page = page.resume.map_or(0, |key| key[0]);
        self.asked.lock().push(page);
        let is_broken = self.broken.lock().take_if(|broken| *broken == page).is_some();
        let working = self.clock.sleep(PAGE);
        Box::pin(async move {
            working.await;
            if is_broken {
                return Err(KvError::DiskFull);
            }
            let next = (page + 1 < PAGES).then(|| Key::copy_from(&[page + 1]));
            Ok(RangeResponse::Gc(GcResponse { next }))
        })
    }

    fn send_meta(&self, _: NodeId, _: MetaRequest) -> BoxFuture<'static, KvResult<MetaResponse>> {
        let descriptor = RangeDescriptor::first(&[NodeId(1)]);
        let range = RangeStatus {
            descriptor,
            leader: Some(NodeId(1)),
            bytes: 0,
            span_bytes: Default::default(),
        };
        Box::pin(async move { Ok(MetaResponse::Ranges(vec![range])) })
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

fn slow_range(runner: &Runner, broken: Option<u8>) -> (Slow, TxnClient) {
    let broken = Arc::new(Mutex::new(broken));
    let slow = Slow { clock: runner.clock.clone(), asked: Arc::default(), broken };
    let client = TxnClient::new(TxnEnv {
        transport: Arc::new(slow.clone()),
        clock: Arc::new(runner.clock.clone()),
        pushdown: Arc::new(NoFragments),
        config: TxnConfig::default(),
    });
    (slow, client)
}

#[test]
fn a_long_round_ends_only_at_an_error() {
    let mut runner = Runner::new(TestClock::default());
    let (slow, client) = slow_range(&runner, Some(40));
    let span = Span::new(Key::copy_from(&[5]), Key::max());

    let begun = runner.clock.now();
    let round = runner.start(async move { client.collect_garbage_of(&span, Timestamp(9)).await });
    assert_eq!(runner.finish(&round), Some(Err(KvError::DiskFull)));
    assert!(runner.clock.now().since(begun) > 2 * TxnConfig::default().outage);

    let expected: Vec<u8> = (5..=40).collect();
    assert_eq!(*slow.asked.lock(), expected);
}

/// VACUUM of a small table must not walk through the large one in the same range.
#[test]
fn a_table_is_collected_without_its_neighbours() {
    let mut runner = Runner::new(TestClock::default());
    let (slow, client) = slow_range(&runner, None);

    let table = Span::new(Key::copy_from(&[10]), Key::copy_from(&[13]));
    let collecting =
        runner.start(async move { client.collect_garbage_of(&table, Timestamp(9)).await });

    assert_eq!(runner.finish(&collecting), Some(Ok(())));
    assert_eq!(*slow.asked.lock(), [10, 11, 12]);
}

#[test]
fn a_lost_sample_is_not_ambiguous() {
    let mut runner = Runner::new(TestClock::default());
    let txn = slow_range(&runner, None).1.begin(Isolation::ReadCommitted, true);
    let mut sampler = txn::BlockSampler::new(&txn, &[], 1).expect("the latest version");
    let sampling = runner.start(async move { sampler.bytes(Span::all()).await });
    let lost = runner.finish(&sampling).expect("it ends");
    assert!(matches!(lost, Err(KvError::Unavailable(_))), "{lost:?}");
}
