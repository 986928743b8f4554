//! The own views of all nodes that can be found without meta.

use super::overview::range_state;
use super::show;
use crate::Daemon;
use crate::args::TargetArgs;
use crate::report::{NodeReport, PeerReport};
use futures::future::join_all;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default, Serialize)]
pub(super) struct Survey {
    pub(super) reports: Vec<NodeReport>,
    /// The reason for each address that has given no report.
    pub(super) unanswered: BTreeMap<String, String>,
}

/// A group of which a node has reported a replica. Range 0 is meta.
#[derive(Serialize)]
pub(super) struct Group {
    pub(super) range: u64,
    pub(super) replicas: Vec<u64>,
    pub(super) state: &'static str,
}

impl Survey {
    /// Asks the given nodes, and then the peers that they name.
    pub(super) async fn take(
        target: &TargetArgs,
        daemon: &dyn Daemon,
        with_diagnostics: bool,
    ) -> Survey {
        let ask = async |address: &String| {
            let one = TargetArgs { join: vec![address.clone()], ..target.clone() };
            let node = daemon.connect(&one).await?;
            node.inspect(with_diagnostics).await
        };

        let (mut survey, mut asked, mut next) =
            (Survey::default(), BTreeSet::new(), target.join.clone());
        while !next.is_empty() {
            let answers = join_all(next.iter().map(&ask)).await;
            for (address, answer) in next.into_iter().zip(answers) {
                asked.insert(address.clone());
                match answer {
                    Ok(report) => survey.reports.push(report),
                    Err(failure) => drop(survey.unanswered.insert(address, failure.to_string())),
                }
            }

            asked.extend(survey.reports.iter().map(|report| report.address.clone()));
            next = survey
                .peers()
                .map(|(_, peer)| peer.address.clone())
                .filter(|own| asked.insert(own.clone()))
                .collect();
        }

        // Two addresses may lead to one node.
        survey.reports.sort_by_key(|report| report.node);
        survey.reports.dedup_by(|a, b| a.address == b.address);
        survey
    }

    fn peers(&self) -> impl Iterator<Item = (&NodeReport, &PeerReport)> {
        self.reports.iter().flat_map(|report| report.peers.iter().map(move |peer| (report, peer)))
    }

    /// Each by its newest descriptor, and judged from the node that reaches most of its voters.
    pub(super) fn groups(&self) -> Vec<Group> {
        let mut newest: BTreeMap<u64, (u64, &[u64])> = BTreeMap::new();
        let mut views: Vec<BTreeSet<u64>> = Vec::new();
        for report in self.reports.iter().filter(|report| report.node != 0) {
            newest.entry(0).or_insert((0, report.meta_voters.as_slice()));
            for replica in &report.replicas {
                let known = newest.entry(replica.range).or_default();
                *known = (*known).max((replica.epoch, replica.voters.as_slice()));
            }
            let reached = report.peers.iter().filter(|peer| peer.error.is_none());
            views.push(reached.map(|peer| peer.node).chain([report.node]).collect());
        }

        let group = |(range, (_, voters)): (u64, (u64, &[u64]))| {
            let best = views
                .iter()
                .max_by_key(|view| voters.iter().filter(|node| view.contains(node)).count())?;
            Some(Group { range, replicas: voters.to_vec(), state: range_state(voters, best) })
        };
        newest.into_iter().filter_map(group).collect()
    }

    /// A table of the nodes, and one with a line for each pair of them.
    pub(super) fn text(&self) -> String {
        let answered = self.reports.iter().map(|report| {
            let state = report.not_ready.as_deref().unwrap_or("ready");
            vec![report.node.to_string(), report.address.clone(), state.to_owned()]
        });
        let silent = self
            .unanswered
            .iter()
            .map(|(address, why)| vec!["-".into(), address.clone(), why.clone()]);
        let nodes = show::table(&["node", "rpc", "state"], answered.chain(silent));

        let pairs = self.peers().map(|(report, peer)| {
            let millis = peer.round_trip_us.unwrap_or(0) as f64 / 1e3;
            vec![
                report.node.to_string(),
                peer.node.to_string(),
                if peer.error.is_some() { "unreachable" } else { "reachable" }.to_owned(),
                peer.since_s.to_string(),
                peer.error.clone().unwrap_or_else(|| format!("{}: {millis:.1} ms", peer.address)),
            ]
        });
        format!("{nodes}\n\n{}", show::table(&["from", "to", "state", "seconds", "detail"], pairs))
    }
}
