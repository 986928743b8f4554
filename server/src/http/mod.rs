//! HTTP endpoints for people, load balancers and Prometheus.
//!
//! | path | answers |
//! |---|---|
//! | `/`, `/console/…` | the web console |
//! | `/metrics` | metrics in Prometheus' text format |
//! | `/health` | 200 while the process works, 500 once it has found damage in its store |
//! | `/ready` | 200 while it can serve: started, not stopping, connected to the cluster; else 503 |
//! | `/route?key=HEX` | the range that holds a key (meta nodes) |
//! | `/debug/export?start=HEX&end=HEX` | the rows of a key range at one snapshot (shards) |
//! | `/debug/ingest` | writes the rows of an export (shards) |
//!
//! `/route` and the debug endpoints tell what is in rows. `guard` says who may use them.

mod console;
mod debug;
mod guard;
mod hex;
mod listener;
mod route;
mod rows;
#[cfg(test)]
mod tests;
mod transport;

use crate::open_files::Gate;
use crate::pg::{PgServer, Trust};
use crate::tls::Certificates;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::serve::ListenerExt;
use axum::{Json, Router};
use base::api::snapshot::SnapshotResponse;
use base::codec::Blob;
use base::meta_api::RangeStatus;
use base::{BoxFuture, Key, KvError, KvResult, NodeId, Span, Timestamp};
use listener::BoundedListener;
use serde_json::json;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The interface between the endpoints and the process.
pub(crate) trait HttpState: Send + Sync + 'static {
    /// The id of the node, 0 while it has none.
    fn node(&self) -> NodeId;
    /// The text of `/metrics`.
    fn metrics(&self) -> String;
    /// `Ok` while the process works; otherwise the reason in one line.
    fn health(&self) -> Result<(), String>;
    /// `Ok` while the process can serve statements; otherwise the reason in one line.
    fn ready(&self) -> Result<(), String>;
    /// Its own view of its peers.
    fn report(&self) -> cli::report::NodeReport;
    /// Its recent load.
    fn samples(&self) -> serde_json::Value;
    /// `None` unless the process serves SQL now.
    fn sql(&self) -> Option<Arc<PgServer>>;
    /// True if the process has the role meta and serves `/route`.
    fn is_meta(&self) -> bool;
    /// True if the process has the role shard and serves `/debug/…`.
    fn is_shard(&self) -> bool;
    /// The addresses that may use `/route` and `/debug/…` without the token.
    fn trust(&self) -> Trust;
    /// The token that admits other callers to `/route` and `/debug/…`; `None` admits none.
    fn token(&self) -> Option<String>;
    /// The range that holds a key, from the meta leader.
    fn lookup(&self, key: Key) -> BoxFuture<'static, KvResult<RangeStatus>>;
    /// A new snapshot. It can be read until the returned [`Held`] is dropped.
    fn pin(&self) -> BoxFuture<'static, KvResult<(Timestamp, Held)>>;
    /// Reads rows of a span at a snapshot: one page, from one range at most. `resume` is the unread
    /// rest of the span.
    fn export(&self, span: Span, at: Timestamp) -> BoxFuture<'static, KvResult<SnapshotResponse>>;
    /// Writes rows as new versions. They are sorted by key and may lie in several ranges.
    fn ingest(&self, rows: Vec<(Key, Blob)>) -> BoxFuture<'static, KvResult<()>>;
}

/// Protects a snapshot from garbage collection until it is dropped.
pub(crate) type Held = Box<dyn std::any::Any + Send + Sync>;

/// The process as the handlers see it.
type Node = State<Arc<dyn HttpState>>;

/// Serves the endpoints until the future is dropped: by HTTPS if there are certificates.
pub(crate) async fn serve(
    listener: TcpListener,
    connections_max: usize,
    certificates: Option<Arc<Certificates>>,
    state: Arc<dyn HttpState>,
    sessions: tokio::runtime::Handle,
) -> std::io::Result<()> {
    // axum gives handlers the address from another listener than its own only through `tap_io`.
    let gate = Gate::new(connections_max);
    let listener = BoundedListener { listener, gate, certificates }.tap_io(|_| {});
    let service = router(state.clone())
        .merge(console::router(state, sessions))
        .into_make_service_with_connect_info::<rpc::Ends>();
    axum::serve(listener, service).await
}

fn router(state: Arc<dyn HttpState>) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/health", get(health))
        .route("/ready", get(ready))
        .route("/route", get(route::route))
        .route("/debug/export", get(debug::export))
        .route("/debug/ingest", post(debug::ingest))
        .with_state(state)
}

async fn metrics(State(node): Node) -> impl IntoResponse {
    let content_type = "application/openmetrics-text; version=1.0.0; charset=utf-8";
    ([(header::CONTENT_TYPE, content_type)], node.metrics())
}

async fn health(State(node): Node) -> Response {
    state_of(&*node, node.health(), StatusCode::INTERNAL_SERVER_ERROR)
}

async fn ready(State(node): Node) -> Response {
    state_of(&*node, node.ready(), StatusCode::SERVICE_UNAVAILABLE)
}

/// The answer of `/health` and `/ready`.
fn state_of(node: &dyn HttpState, state: Result<(), String>, failure: StatusCode) -> Response {
    match state {
        Ok(()) => Json(json!({ "status": "ok", "node": node.node().0 })).into_response(),
        Err(reason) => Refusal(failure, reason).into_response(),
    }
}

/// A refusal: the HTTP status and the reason.
#[derive(Debug)]
struct Refusal(StatusCode, String);

impl IntoResponse for Refusal {
    fn into_response(self) -> Response {
        (self.0, Json(json!({ "status": "error", "reason": self.1 }))).into_response()
    }
}

impl From<KvError> for Refusal {
    fn from(error: KvError) -> Refusal {
        let status = match &error {
            KvError::SnapshotTooOld { .. } => StatusCode::GONE,
            KvError::DiskFull | KvError::NodeDiskFull { .. } => StatusCode::INSUFFICIENT_STORAGE,
            KvError::TooLarge { .. } => StatusCode::PAYLOAD_TOO_LARGE,
            KvError::Fatal(_) | KvError::Ambiguous(_) => StatusCode::INTERNAL_SERVER_ERROR,
            // All other errors may be gone when the caller tries again.
            _ => StatusCode::SERVICE_UNAVAILABLE,
        };
        Refusal(status, error.to_string())
    }
}

impl Refusal {
    fn bad_request(reason: impl Into<String>) -> Refusal {
        Refusal(StatusCode::BAD_REQUEST, reason.into())
    }

    /// The refusal of a process that does not have the role for the endpoint.
    fn other_role(role: &str) -> Refusal {
        Refusal(StatusCode::NOT_FOUND, format!("this node does not have the role {role}"))
    }
}
