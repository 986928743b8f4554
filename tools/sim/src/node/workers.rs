//! The tasks that stand in for the replication threads of a node.

use super::life::drive;
use super::{Life, Site};
use crate::bell::Bell;
use shard::raft::{RaftNotify, RaftWorkers, Syncer};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// How long a round of a Raft loop usually takes, at most.
const RAFT_TIME: Duration = Duration::from_micros(200);

/// How a schedule slows the workers of one life down.
#[derive(Default)]
pub(crate) struct Brakes {
    /// Added to each half of a sync.
    pub(crate) sync_millis: AtomicU64,
    /// A bit for each partition whose applier does nothing.
    pub(crate) stopped_appliers: AtomicU64,
}

/// What wakes the tasks.
pub(super) struct Bells {
    /// Those of the loop and of the applier.
    partitions: Vec<[Bell; 2]>,
    sync: Bell,
}

impl Bells {
    pub(super) fn new(partitions: usize) -> Bells {
        Bells {
            partitions: (0..partitions).map(|_| Default::default()).collect(),
            sync: Bell::default(),
        }
    }

    pub(super) fn callbacks(&self) -> Vec<RaftNotify> {
        let ring = |bell: &Bell| -> Arc<dyn Fn() + Send + Sync> {
            let bell = bell.clone();
            Arc::new(move || bell.ring())
        };
        let of = |[raft, apply]: &[Bell; 2]| RaftNotify {
            raft: ring(raft),
            apply: ring(apply),
            sync: ring(&self.sync),
            background: Arc::new(|job| job()),
        };
        self.partitions.iter().map(of).collect()
    }

    pub(super) fn spawn(self, site: &Site, life: &Life, workers: RaftWorkers) {
        let (id, owner, clock) = (life.node.id, life.owner, &life.node.clock);
        let spawn = |task: base::BoxFuture<'static, ()>| site.executor.spawn(owner, task);

        let partitions = self.partitions.into_iter().zip(workers.partitions);
        for (number, ([raft, apply], (mut raft_loop, applier))) in partitions.enumerate() {
            let poll = move |now| {
                let poll = raft_loop.poll(|| now).map_err(|error| error.to_string())?;
                Ok((poll.did_work, poll.next_wake))
            };
            spawn(Box::pin(drive(id, owner, site.clone(), clock.clone(), raft, RAFT_TIME, poll)));

            applier.delay_notifications();
            let (brakes, time) = (life.brakes.clone(), site.limits.apply_time);
            let poll = move |now: base::MonoTime| {
                if brakes.stopped_appliers.load(Relaxed) & (1 << number) != 0 {
                    return Ok((false, Some(now + Duration::from_millis(100))));
                }
                let poll = applier.poll(now).map_err(|error| error.to_string())?;
                Ok((poll.did_work, poll.next_wake))
            };
            spawn(Box::pin(drive(id, owner, site.clone(), clock.clone(), apply, time, poll)));
        }
        spawn(Box::pin(sync(site.clone(), life.clone(), self.sync, workers.syncer)));
    }
}

/// Time passes before the disk has the writes, and again before the loops hear of it.
async fn sync(site: Site, life: Life, bell: Bell, mut syncer: Syncer) {
    let executor = &site.executor;
    let half = || {
        let added = Duration::from_millis(life.brakes.sync_millis.load(Relaxed));
        executor.sleep(added + executor.between(Duration::ZERO, site.limits.sync_time / 2))
    };

    loop {
        while !syncer.is_wanted() {
            bell.wait().await;
        }
        half().await;
        match syncer.sync() {
            Ok(true) => {
                half().await;
                syncer.report();
            }
            Ok(false) => {}
            Err(error) => {
                executor.note(|| format!("{} ends: {error}", life.node.id));
                return (site.on_failure)(life.node.id, life.owner);
            }
        }
    }
}
