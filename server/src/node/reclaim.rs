//! The loop that gives the space of deleted data back. It needs no cluster, which a full disk may keep from starting.

use base::meta_api::DiskState;
use node::Reporter;
use std::time::Duration;
use storage::Engine;
use tokio::time::{Instant, sleep};

const PAUSE: Duration = Duration::from_secs(2);

/// While there are space and writes, it rests so many times as long as it has worked.
const REST_FACTOR: u32 = 2;

/// A store that writes fewer keys in a pause is idle.
const BUSY_KEYS: u64 = 500;

pub(super) async fn run(disk: Engine, reporter: Reporter) {
    loop {
        let (own, begun) = (disk.clone(), Instant::now());
        reporter.report(tokio::task::spawn_blocking(move || own.reclaim()).await);

        let rested = Instant::now() + begun.elapsed() * REST_FACTOR;
        loop {
            let written = disk.keys_written();
            sleep(PAUSE).await;
            let is_busy = disk.keys_written() >= written + BUSY_KEYS;
            if !is_busy || Instant::now() >= rested || disk.space() != DiskState::Healthy {
                break;
            }
        }
    }
}
