//! `sharddb support-bundle`: the state of a cluster in one file that may be handed to others.
//!
//! Range bounds hold values of rows, and the texts of errors may quote them. So neither is written.

use super::overview::redacted_key;
use super::status::read_overview;
use super::survey::Survey;
use super::{Cluster, unexpected};
use crate::Daemon;
use crate::args::{BundleArgs, TargetArgs};
use crate::exit::{Failure, print_line};
use base::codec::{Blob, from_message};
use base::meta_api::{CATALOG_VERSION, MetaRequest, MetaResponse};
use base::placement::{EVENTS, Event};
use serde_json::{Value, json};
use std::io::Write;
use std::time::SystemTime;

pub(crate) async fn run(args: &BundleArgs, daemon: &dyn Daemon) -> Result<(), Failure> {
    let survey = Survey::take(&args.target, daemon, true).await;

    // The given node may be the one that is cut off.
    let connected =
        survey.reports.iter().filter(|report| report.reaches_meta).map(|report| &report.address);
    let target = TargetArgs {
        join: connected.take(1).chain(&args.target.join).cloned().collect(),
        ..args.target.clone()
    };
    let cluster = daemon.connect(&target).await?;
    let known = known_to_meta(&*cluster).await;

    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let bundle = json!({
        "time_ms": now.as_millis() as u64,
        "version": daemon.version(),
        "cluster": known.unwrap_or_else(|failure| json!({ "error": failure.to_string() })),
        "reports": survey.reports,
        "unanswered": survey.unanswered,
    });

    let path = args
        .file
        .clone()
        .unwrap_or_else(|| format!("sharddb-support-{}.json", now.as_secs()).into());
    let written = std::fs::File::create_new(&path)
        .and_then(|mut file| file.write_all(format!("{bundle:#}\n").as_bytes()));
    written.map_err(|error| Failure::new(format!("{}: {error}", path.display())))?;
    let (answered, silent) = (survey.reports.len(), survey.unanswered.len());
    print_line(&format!("{}: nodes that answered: {answered}, others: {silent}", path.display()));
    Ok(())
}

async fn known_to_meta(cluster: &Cluster) -> Result<Value, Failure> {
    let own = cluster.inspect(false).await.unwrap_or_default();
    let mut known = read_overview(cluster, &own).await?.json(&redacted_key);

    let set = settings(cluster, "").await?.into_iter().filter(|(name, _)| name != CATALOG_VERSION);
    known["settings"] = set.map(|(name, value)| (name, value.escape_ascii().to_string())).collect();

    let stored = settings(cluster, EVENTS).await?;
    let mut events: Vec<Event> =
        stored.iter().filter_map(|(_, value)| from_message(value).ok()).collect();
    events.sort_by_key(|event| event.id);
    known["events"] = events.iter().map(event).collect();
    Ok(known)
}

fn event(event: &Event) -> Value {
    json!({
        "time_ms": event.at_millis,
        "kind": event.kind.0.name(),
        "range": event.range().map(|range| range.0),
        "action": event.action,
        "reason": event.reason,
        "has_failed": event.error.is_some(),
    })
}

async fn settings(cluster: &Cluster, prefix: &str) -> Result<Vec<(String, Blob)>, Failure> {
    match cluster.meta(MetaRequest::GetSettings { prefix: prefix.into() }).await? {
        MetaResponse::Settings(settings) => Ok(settings),
        _ => Err(unexpected()),
    }
}
