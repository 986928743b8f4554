//! Sends spans to an OpenTelemetry collector, by OTLP over HTTP in JSON. No statement waits for it: what does not fit into
//! the queue, or is not taken, is counted and dropped.

use crate::settings::Settings;
use base::NodeId;
use node::{Reporter, Supervisor};
use prometheus_client::metrics::counter::Counter;
use reqwest::{Client, header, redirect};
use serde_json::{Value, json};
use sql::monitor::traces::Span;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc};
use url::Url;

const QUEUED_MAX: usize = 4096;
const BATCH_MAX: usize = 512;
/// After a batch that was not full, spans gather for so long.
const PAUSE: Duration = Duration::from_millis(200);
const TIMEOUT: Duration = Duration::from_secs(10);

/// `SPAN_KIND_SERVER` and `STATUS_CODE_ERROR`.
const SERVER: u8 = 2;
const ERROR: u8 = 2;

/// What has become of spans.
#[derive(Clone, Default)]
pub(crate) struct SpanCounts {
    pub sent: Counter,
    pub dropped: Counter,
}

/// The address in `traces_url`.
pub(crate) fn collector(url: &str) -> Result<Url, &'static str> {
    let url = Url::parse(url).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    match url.ok_or("traces_url must be a URL with http or https")? {
        url if url.username().is_empty() && url.password().is_none() => Ok(url),
        _ => Err("traces_url must not hold a user or a password: set traces_token"),
    }
}

/// Begins to trace, if the settings name a collector.
pub(crate) fn start(
    engine: &sql::Engine,
    settings: &Settings,
    counts: SpanCounts,
    supervisor: &Supervisor,
) {
    let Ok(url) = collector(&settings.traces_url) else { return };
    let (sender, queue) = mpsc::channel(QUEUED_MAX);
    let dropped = counts.dropped.clone();
    _ = engine.spans.set(Box::new(move |span| {
        if sender.try_send(span).is_err() {
            dropped.inc();
        }
    }));

    let (token, resource) = (settings.traces_token.0.clone(), resource(engine.node(), settings));
    let exporter = Exporter { url, token, resource, queue: Mutex::new(queue), counts };
    supervisor.spawn("traces", Arc::new(exporter), Exporter::run);
}

struct Exporter {
    url: Url,
    token: String,
    resource: Value,
    queue: Mutex<mpsc::Receiver<Span>>,
    counts: SpanCounts,
}

impl Exporter {
    async fn run(self: Arc<Self>, reporter: Reporter) {
        let (mut queue, mut batch, mut client) = (self.queue.lock().await, Vec::new(), None);
        while queue.recv_many(&mut batch, BATCH_MAX).await > 0 {
            let outcome = self.send(&mut client, &batch).await;
            let count = if outcome.is_ok() { &self.counts.sent } else { &self.counts.dropped };
            count.inc_by(batch.len() as u64);

            let has_time = outcome.is_err() || batch.len() < BATCH_MAX;
            reporter.report(outcome);
            batch.clear();
            if has_time {
                tokio::time::sleep(PAUSE).await;
            }
        }
    }

    async fn send(&self, client: &mut Option<Client>, batch: &[Span]) -> Result<(), String> {
        let client = match client {
            Some(client) => client,
            None => client.insert(new_client().await?),
        };
        let scope = json!({ "scope": { "name": "sharddb" }, "spans": batch.iter().map(span).collect::<Vec<_>>() });
        let body =
            json!({ "resourceSpans": [{ "resource": self.resource, "scopeSpans": [scope] }] });

        let mut request =
            client.post(self.url.clone()).header(header::CONTENT_TYPE, "application/json");
        if !self.token.is_empty() {
            request = request.bearer_auth(&self.token);
        }
        match request.body(body.to_string()).send().await {
            Ok(response) if response.status().is_success() => Ok(()),
            Ok(response) => {
                Err(format!("the collector of traces has answered {}", response.status()))
            }
            Err(error) => Err(format!(
                "the collector of traces cannot be reached: {}",
                cause(&error.without_url())
            )),
        }
    }
}

/// Neither a redirect nor a proxy of the environment takes spans to another address.
async fn new_client() -> Result<Client, String> {
    crate::pg::install_tls_provider();
    let builder = Client::builder()
        .timeout(TIMEOUT)
        .redirect(redirect::Policy::none())
        .no_proxy()
        .user_agent("sharddb");

    // This reads the system's authorities.
    let built =
        tokio::task::spawn_blocking(|| builder.build()).await.map_err(|error| error.to_string())?;
    built.map_err(|error| cause(&error))
}

fn cause(error: &dyn std::error::Error) -> String {
    error.source().map_or_else(|| error.to_string(), cause)
}

fn text(key: &str, value: &str) -> Value {
    json!({ "key": key, "value": { "stringValue": value } })
}

/// OTLP writes numbers of 64 bits as strings.
fn number(key: &str, value: impl std::fmt::Display) -> Value {
    json!({ "key": key, "value": { "intValue": value.to_string() } })
}

fn resource(node: NodeId, settings: &Settings) -> Value {
    let attributes = [
        ("service.name", "sharddb"),
        ("service.version", env!("CARGO_PKG_VERSION")),
        ("service.instance.id", &node.0.to_string()),
        ("cloud.region", &settings.region),
        ("cloud.availability_zone", &settings.zone),
    ];
    let known = attributes.iter().filter(|(_, value)| !value.is_empty());
    json!({ "attributes": known.map(|(key, value)| text(key, value)).collect::<Vec<_>>() })
}

fn span(span: &Span) -> Value {
    let mut attributes = vec![
        text("db.system.name", "sharddb"),
        text("db.namespace", &span.database),
        text("db.operation.name", &span.operation),
        text("db.query.text", &span.text),
        text("sharddb.role", &span.role),
        number("sharddb.query_id", span.query_id),
        number("sharddb.rows", span.rows),
        number("sharddb.round_trips", span.costs.round_trips),
        number("sharddb.retries", span.costs.retries),
        number("sharddb.distributed_commits", span.costs.distributed_commits),
        json!({ "key": "sharddb.delegated", "value": { "boolValue": span.is_delegated } }),
    ];
    attributes.extend(span.failure.map(|code| text("db.response.status_code", code)));

    let begun = u128::from(span.begun) * 1000;
    json!({
        "traceId": format!("{:032x}", span.parent.trace),
        "parentSpanId": format!("{:016x}", span.parent.span),
        "spanId": format!("{:016x}", rand::random::<u64>().max(1)),
        "name": span.operation,
        "kind": SERVER,
        "startTimeUnixNano": begun.to_string(),
        "endTimeUnixNano": (begun + span.took.as_nanos()).to_string(),
        "attributes": attributes,
        "status": if span.failure.is_some() { json!({ "code": ERROR }) } else { json!({}) },
    })
}
