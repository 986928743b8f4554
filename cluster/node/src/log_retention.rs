//! Derives the limits of retained Raft logs from the cluster's settings and the free space.

use crate::{Node, Reporter};
use base::KvResult;
use base::meta_api::{DiskState, MetaRequest, MetaResponse};
use base::placement::REPAIR_AFTER_MS;
use base::zoo::Bug;
use shard::raft::LogRetention;
use std::sync::Arc;
use std::time::Duration;

/// The logs may take this part of what is free beside them.
const FREE_SHARE: u64 = 4;

pub(crate) async fn run(node: Arc<Node>, every: Duration, reporter: Reporter) {
    loop {
        reporter.report(node.update_log_retention().await);
        node.clock.sleep(every).await;
    }
}

impl Node {
    /// Comes before the first tick of Raft. Meta answers only after an election, and a log that is cut by then is gone.
    pub(crate) fn retain_logs_from_the_start(&self) {
        if self.intervals.log_retention.is_some() && !Bug::RestartDropsRetainedLog.is_planted() {
            self.retain_logs_for(Duration::MAX);
        }
    }

    /// Retains logs for a node until its replicas would be replaced, unless the disk is short of space.
    pub async fn update_log_retention(&self) -> KvResult<()> {
        let request = MetaRequest::GetSettings { prefix: REPAIR_AFTER_MS.name.into() };
        let set = match self.client.meta(request).await? {
            MetaResponse::Settings(found) => {
                found.first().and_then(|(_, text)| REPAIR_AFTER_MS.parse(text))
            }
            _ => None,
        };

        self.retain_logs_for(Duration::from_millis(set.unwrap_or(REPAIR_AFTER_MS.default)));
        Ok(())
    }

    fn retain_logs_for(&self, absence: Duration) {
        let bytes = match self.store.disks().own() {
            DiskState::Low | DiskState::Full => 0,
            DiskState::Healthy | DiskState::Stalled => {
                self.host.disk_usage().free_bytes / FREE_SHARE
            }
        };
        self.raft.retain_logs(LogRetention { absence, bytes });
    }
}
