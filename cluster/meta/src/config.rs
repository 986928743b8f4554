//! Settings of the meta service.

use base::meta_api::{GC_RETENTION_DEFAULT, LEASE_DURATION};
use base::{ClusterId, Version};
use std::time::Duration;

/// Settings of the meta service. Times are monotonic.
#[derive(Clone, Debug)]
pub struct MetaConfig {
    /// Given to the cluster if this process turns out to be the first leader of a new one. Drawn at
    /// random by the server.
    pub cluster_if_new: ClusterId,
    /// The version of that cluster. Each of its first nodes has barred older programs before it took its id.
    pub version_if_new: Version,
    /// The highest id among the nodes that start a new cluster. These nodes know their ids from the
    /// start, so a node that joins earlier must not get one of them.
    pub first_nodes: u64,
    /// This process was started with one.
    pub has_region: bool,
    /// How far ahead of the present the oracle reserves timestamps.
    pub oracle_window: Duration,
    /// A node without a heartbeat for this long counts as dead. A dead node is not told of changes of
    /// the catalog, so this is no shorter than its lease.
    pub heartbeat_timeout: Duration,
    /// How old a superseded version gets before it may be collected, unless the setting
    /// `gc.retention_ms` says otherwise.
    pub gc_retention: Duration,
    /// A lock wait is removed from the deadlock detector when it was not reported for this long.
    pub wait_expiry: Duration,
}

impl MetaConfig {
    /// The defaults, with the id for a new cluster.
    pub fn new(cluster_if_new: ClusterId) -> MetaConfig {
        MetaConfig {
            cluster_if_new,
            version_if_new: Version::FLOOR,
            first_nodes: 0,
            has_region: false,
            oracle_window: Duration::from_secs(3),
            heartbeat_timeout: LEASE_DURATION,
            gc_retention: GC_RETENTION_DEFAULT,
            wait_expiry: Duration::from_secs(10),
        }
    }
}
