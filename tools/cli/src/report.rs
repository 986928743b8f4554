//! What a node says of itself and its peers. It needs no majority for that.

use serde::{Deserialize, Serialize};

/// One node's view. It holds no rows, keys or secrets.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct NodeReport {
    /// 0 early in its start.
    pub node: u64,
    pub address: String,
    pub version: String,
    pub uptime_s: u64,
    /// Why `/ready` fails, if it does.
    pub not_ready: Option<String>,
    pub reaches_meta: bool,
    /// Its store is open, and waits for no rows of a lost file.
    pub has_all_files: bool,
    /// As it has last heard of them.
    pub meta_voters: Vec<u64>,
    pub peers: Vec<PeerReport>,
    pub replicas: Vec<ReplicaReport>,
    /// `None` unless it serves SQL and has lately read the cluster's jobs.
    pub jobs: Option<JobsReport>,
    /// Its part of a support bundle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diagnostics: Option<serde_json::Value>,
}

/// What the cluster's jobs say of it. It is some seconds old.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct JobsReport {
    pub role: Role,
    /// The state of a standby's job: `running`, `retrying` or `paused`.
    pub replay: Option<String>,
    /// The primary's moment that a standby shows, or from which a standby has taken over.
    pub as_of: Option<String>,
    pub lag_seconds: Option<f64>,
    /// Those whose last run has failed.
    pub failing_cron_jobs: Vec<i64>,
}

/// Of a cluster among two sites.
#[derive(Clone, Copy, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    #[default]
    Primary,
    Standby,
    Demoted,
}

/// The outcome of the last greeting of another node.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct PeerReport {
    pub node: u64,
    pub address: String,
    /// Why it is unreachable, if it is.
    pub error: Option<String>,
    /// For how long it has been reachable, or unreachable.
    pub since_s: u64,
    pub round_trip_us: Option<u64>,
}

/// A replica on the node.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct ReplicaReport {
    pub range: u64,
    pub epoch: u64,
    pub voters: Vec<u64>,
}
