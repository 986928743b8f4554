//! `/route?key=HEX`: shows which range holds a key.

use super::{Node, Refusal, guard, hex};
use axum::Json;
use axum::extract::{ConnectInfo, Query, State};
use axum::http::HeaderMap;
use base::meta_api::RangeStatus;
use base::{Key, ReplicaKind, Span};
use rpc::Ends;
use serde::Deserialize;
use serde_json::{Value, json};

#[derive(Debug, Deserialize)]
pub(super) struct Params {
    key: String,
}

pub(super) async fn route(
    State(node): Node,
    ConnectInfo(ends): ConnectInfo<Ends>,
    headers: HeaderMap,
    Query(params): Query<Params>,
) -> Result<Json<Value>, Refusal> {
    // The bounds of a range hold values of rows.
    guard::check(&*node, ends, &headers)?;
    if !node.is_meta() {
        return Err(Refusal::other_role("meta"));
    }
    let key = hex::key("key", &params.key)?;
    Ok(Json(describe(&node.lookup(key.clone()).await?, &key)))
}

fn describe(status: &RangeStatus, key: &Key) -> Value {
    let descriptor = &status.descriptor;
    let replicas: Vec<Value> = descriptor
        .replicas
        .iter()
        .map(|replica| {
            let is_voter = replica.kind == ReplicaKind::Voter;
            json!({ "node": replica.node.0, "replica": replica.replica.0, "is_voter": is_voter })
        })
        .collect();

    let holder = descriptor.spans.span_of(key).cloned().unwrap_or_default();
    let bounds =
        |span: &Span| json!({ "start": span.start.to_string(), "end": span.end.to_string() });
    let spans: Vec<Value> = descriptor.spans.iter().map(bounds).collect();

    json!({
        "range": descriptor.range.0,
        // Bounds are in hex, as in the parameter `key`.
        "start": holder.start.to_string(),
        "end": holder.end.to_string(),
        "spans": spans,
        "epoch": descriptor.epoch,
        "leader": status.leader.map(|node| node.0),
        "replicas": replicas,
        "bytes": status.bytes,
    })
}
