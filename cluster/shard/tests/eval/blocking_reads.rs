//! A seek behind a large deletion takes seconds. Maintenance must not make it on the threads that answer heartbeats.

use crate::common::world::World;
use base::api::sample::SampleRequest;
use base::api::{RangeOp, RangeRequest, RangeResponse};
use base::{Key, NodeId, Span, Timestamp};
use futures::FutureExt;
use shard::{GcThresholds, StoreConfig};
use storage::{Durability, Keyspace, WriteBatch, mvcc};

const LEADER: NodeId = NodeId(1);

fn world_with_old_versions() -> World {
    let gc = GcThresholds { small_bytes: 1024, ..GcThresholds::default() };
    let world = World::new(StoreConfig { gc, ..StoreConfig::default() });
    let mut batch = WriteBatch::new();
    for version in 0..3_000 {
        let key = Key::copy_from(format!("one index {:04}", version / 3).as_bytes());
        mvcc::put_version(&mut batch, &key, Timestamp(1 + version), Some(&[7; 100]), None);
    }
    world.engine(LEADER).write(batch, Durability::Buffered).expect("writes");
    world
}

/// The result, and the seeks outside of `Clock::compute`.
fn run<T: Send + 'static>(
    world: &World,
    work: impl Future<Output = T> + Send + 'static,
) -> (T, u64) {
    let (executor, seeks) = (&world.executor, || world.engine(LEADER).read_counts().seeks);
    let ((task, mut result), mut in_tasks) = (work.remote_handle(), 0);
    executor.start(Box::pin(task));
    for _ in 0..10_000 {
        executor.take_computations().into_iter().for_each(|computation| computation());

        let before = seeks();
        executor.settle();
        executor.skip(executor.nanos() + 1_000_000);
        in_tasks += seeks() - before;
        if let Some(result) = (&mut result).now_or_never() {
            return (result, in_tasks);
        }
    }
    panic!("the work does not end");
}

#[test]
fn a_sample_seeks_in_no_task() {
    let world = world_with_old_versions();
    let (store, descriptor) = (world.store(LEADER), world.group_of(b"").descriptor());
    let sample =
        SampleRequest { span: Span::all(), block_bytes: 1_000, stride_bytes: 10_000, seed: 1 };
    let body = RangeOp::Sample(Box::new(sample));
    let request = RangeRequest {
        range: descriptor.range,
        epoch: descriptor.epoch,
        txn: None,
        timeout_ms: 0,
        body,
    };

    let (answer, seeks) = run(&world, async move { store.execute(request).await });
    assert!(matches!(answer, Ok(RangeResponse::Sample(page)) if page.blocks.len() >= 30));
    assert_eq!(seeks, 0);
}

#[test]
fn the_collection_of_a_span_seeks_in_no_task() {
    let world = world_with_old_versions();
    let bytes = || world.engine(LEADER).approximate_bytes(Keyspace::Data, b"o", b"p");
    let (range, before) = (world.group_of(b"").descriptor().range, bytes());

    // A new leader's suspicion takes some rounds to become a task.
    for _ in 0..4 {
        let later = world.executor.nanos() + 3_600_000_000_000;
        while world.executor.skip(later) {}
        let (store, safe_point) = (world.store(LEADER), world.oracle.draw());
        store.ranges_to_collect(safe_point);
        let outcome = run(&world, async move { store.collect_versions(range, safe_point).await });
        assert_eq!(outcome, (Ok(()), 0));
    }
    assert_eq!(bytes(), before / 3);
}
