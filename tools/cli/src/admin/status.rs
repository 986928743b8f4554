//! `sharddb status`: the cluster as meta knows it, or else as each node sees it.

use super::overview::{NO_MAJORITY, Overview, redacted_key};
use super::survey::Survey;
use super::{Cluster, show};
use crate::Daemon;
use crate::args::TargetArgs;
use crate::exit::{Failure, print_result};
use crate::report::{JobsReport, NodeReport, Role};
use base::Key;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A node that has lost meta gets the time of an election to find it.
const ELECTION: Duration = Duration::from_secs(3);

const WAY_OUT: &str =
    "bring the missing nodes back, or see `sharddb cluster recover` if they are lost";

pub(crate) async fn status(args: &TargetArgs, daemon: &dyn Daemon) -> Result<(), Failure> {
    let cluster = &*daemon.connect(args).await?;
    let own = cluster.inspect(false).await.unwrap_or_default();
    match read_overview(cluster, &own).await {
        Ok(overview) => {
            let jobs = match own.jobs.clone() {
                None => jobs_of_others(args, daemon, &overview, own.node).await,
                jobs => jobs,
            };
            show_cluster(cluster, &overview, &NodeReport { jobs, ..own }).await
        }
        Err(failure) => Err(show_outage(&Survey::take(args, daemon, false).await, &failure)),
    }
}

/// Asks meta through the node with this report.
pub(super) async fn read_overview(
    cluster: &Cluster,
    own: &NodeReport,
) -> Result<Overview, Failure> {
    match own.not_ready.as_ref().filter(|_| !own.reaches_meta) {
        Some(reason) => tokio::time::timeout(ELECTION, Overview::read(cluster))
            .await
            .map_err(|_| Failure::new(reason))?,
        None => Overview::read(cluster).await,
    }
}

/// Only nodes that serve SQL read the jobs.
async fn jobs_of_others(
    args: &TargetArgs,
    daemon: &dyn Daemon,
    overview: &Overview,
    asked: u64,
) -> Option<JobsReport> {
    let nodes = overview.roster.members.iter().map(|member| &member.status);
    let mut proxies = nodes.filter(|node| node.is_live && node.descriptor.is_proxy);
    let proxy = proxies.find(|node| node.descriptor.node.0 != asked)?;

    let target = TargetArgs { join: vec![proxy.descriptor.rpc_addr.clone()], ..args.clone() };
    let ask = async { daemon.connect(&target).await.ok()?.inspect(false).await.ok()?.jobs };
    tokio::time::timeout(ELECTION, ask).await.ok()?
}

/// Nothing for a primary whose cron jobs succeed.
fn job_remarks(jobs: &JobsReport) -> Vec<String> {
    let time = jobs.as_of.as_deref().unwrap_or_default();
    let role = match (jobs.role, jobs.lag_seconds) {
        (Role::Primary, _) => None,
        (Role::Standby, None) => Some("this cluster is a standby, in its first load".to_owned()),
        (Role::Standby, Some(lag)) => {
            Some(format!("this cluster is a standby, {lag} s behind its primary, as of {time}"))
        }
        (Role::Demoted, _) => Some(format!(
            "warning: this cluster is demoted and read-only: a standby has taken over as of {time}"
        )),
    };

    let replay = jobs.replay.as_deref().filter(|state| *state != "running");
    let replay =
        replay.map(|state| format!("warning: the replay is {state}; see `sharddb standby status`"));
    let ids: Vec<String> = jobs.failing_cron_jobs.iter().map(i64::to_string).collect();
    let cron = (!ids.is_empty()).then(|| {
        let ids = ids.join(", ");
        format!("warning: cron jobs whose last run has failed: {ids}; see cron.job_run_details")
    });
    [role, replay, cron].into_iter().flatten().collect()
}

/// Fails if a range has no majority.
async fn show_cluster(
    cluster: &Cluster,
    overview: &Overview,
    own: &NodeReport,
) -> Result<(), Failure> {
    let spans = overview.ranges.iter().flat_map(|range| range.descriptor.spans.iter());
    let bounds: BTreeSet<&Key> = spans.flat_map(|span| [&span.start, &span.end]).collect();
    let texts =
        cluster.describe_keys(bounds.iter().copied().cloned().collect()).await.unwrap_or_default();
    let texts: BTreeMap<&Key, Option<String>> = bounds.into_iter().zip(texts).collect();
    let key = |key: &Key| texts.get(key).cloned().flatten().unwrap_or_else(|| redacted_key(key));

    let mut remarks = show::remarks(&overview.roster);
    remarks.extend(own.peers.iter().filter_map(|peer| {
        Some(format!(
            "node {} cannot reach node {} at {}",
            own.node,
            peer.node,
            peer.error.as_ref()?
        ))
    }));
    remarks.extend(own.jobs.iter().flat_map(job_remarks));
    let lost = overview.ranges.iter().filter(|range| overview.state(range) == NO_MAJORITY).count();
    let outage = (lost > 0).then(|| format!("ranges without a majority: {lost}"));
    remarks.extend(outage.iter().map(|outage| format!("warning: {outage}; {WAY_OUT}")));

    let mut parts = vec![
        show::nodes(&overview.roster, &overview.quorums),
        overview.ranges_text(&|bound| cell(&key(bound))),
    ];
    let mut json = overview.json(&key);
    json["remarks"] = json!(remarks);
    json["jobs"] = json!(own.jobs);
    parts.extend(remarks);
    print_result(&parts.join("\n\n"), &json);
    outage.map_or(Ok(()), |outage| Err(Failure::new(outage)))
}

/// Users choose the values of keys, which must neither steer the terminal nor break the table.
fn cell(key: &str) -> String {
    const CHARS_MAX: usize = 60;
    let shown = key.chars().map(|c| if c.is_control() || c.is_whitespace() { '_' } else { c });
    shown.take(CHARS_MAX).chain(key.chars().nth(CHARS_MAX).map(|_| '…')).collect()
}

/// Returns the failure of the command.
fn show_outage(survey: &Survey, failure: &Failure) -> Failure {
    let groups = survey.groups();
    let reason = match groups.iter().find(|group| group.range == 0 && group.state == NO_MAJORITY) {
        Some(meta) => format!(
            "no majority of meta (nodes {}) is reachable: {WAY_OUT}",
            show::ids(&meta.replicas)
        ),
        None => format!("cannot ask meta: {failure}"),
    };

    let lines = groups.iter().map(|group| {
        let name = if group.range == 0 { "meta".to_owned() } else { group.range.to_string() };
        vec![name, show::ids(&group.replicas), group.state.to_owned()]
    });
    let ranges = show::table(&["range", "replicas", "state"], lines);
    let mut json = json!(survey);
    json["ranges"] = json!(groups);
    json["error"] = json!(reason);
    print_result(&format!("{}\n\n{ranges}", survey.text()), &json);
    Failure::new(reason)
}
