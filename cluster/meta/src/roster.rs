//! The cluster's active version, and what each node says of its own versions and certificate.
//!
//! All of it is kept in settings, which meta replicas of every version store without reading them:
//!
//! ```text
//!   .roster.node.3      the standing of node 3, written by that node
//!   .roster.asked.4     an operator has asked for version 4
//!   .roster.version.4   version 4 is active; never removed, so that no late write can lower it
//! ```

use crate::command::Command;
use base::codec::{Blob, from_message, to_message};
use base::meta_api::{MetaRequest, MetaResponse, NodeStatus};
use base::{Fingerprint, KvError, KvResult, NodeId, Version, Versions};
use bincode::{Decode, Encode};
use std::collections::BTreeMap;

/// Settings that begin with this are the cluster's own, and not listed for users.
pub(crate) const HIDDEN: &str = ".";
const ROSTER: &str = ".roster.";
const ASKED: &str = ".roster.asked.";
const ACTIVE: &str = base::meta_api::ACTIVE_VERSION;

/// What a node says of itself. Programs of all versions read it, so it never changes its form.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Standing {
    /// The start of the node that has said it: the next one may be of another program.
    pub life: u64,
    /// The versions at which it takes part.
    pub versions: Versions,
    /// `None` while it talks to other nodes in clear.
    pub certificate: Option<Fingerprint>,
    /// Its RPC port is open beyond loopback to processes without a certificate.
    pub is_exposed: bool,
}

impl Standing {
    pub(crate) fn setting(node: NodeId) -> String {
        format!(".roster.node.{}", node.0)
    }

    pub(crate) fn decode(value: &Blob) -> Option<Standing> {
        from_message(value).ok()
    }

    /// The request that records it.
    pub(crate) fn record(&self, node: NodeId) -> MetaRequest {
        let value = Some(to_message(self).into());
        MetaRequest::SetSetting { name: Standing::setting(node), value }
    }
}

/// The highest version that was made active.
pub(crate) fn active_version(settings: &BTreeMap<String, Blob>) -> Version {
    highest_mark(ACTIVE, settings)
}

/// The command that makes a version active.
pub(crate) fn activation(version: Version) -> Command {
    Command::SetSetting { name: format!("{ACTIVE}{version}"), value: Some(Blob::default()) }
}

fn mark(prefix: &str, version: Version) -> MetaRequest {
    MetaRequest::SetSetting { name: format!("{prefix}{version}"), value: Some(Blob::default()) }
}

fn highest_mark(prefix: &str, settings: &BTreeMap<String, Blob>) -> Version {
    let names =
        settings.range(prefix.to_owned()..).map_while(|(name, _)| name.strip_prefix(prefix));
    names.filter_map(|number| number.parse().ok()).map(Version).fold(Version::FIRST, Ord::max)
}

/// The nodes of a cluster with their standings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roster {
    /// Forms up to this version may be written and sent.
    pub active: Version,
    /// All nodes, by id.
    pub members: Vec<Member>,
    asked: Version,
}

/// A node of the roster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// What meta knows of it.
    pub status: NodeStatus,
    /// `None` if it has never said anything, or has just started and not said it anew.
    pub standing: Option<Standing>,
}

impl Roster {
    /// Asks meta through `call`.
    pub async fn read<F: Future<Output = KvResult<MetaResponse>>>(
        call: impl Fn(MetaRequest) -> F,
    ) -> KvResult<Roster> {
        // The nodes are read last: one that joins or restarts in between has no standing.
        let settings = call(MetaRequest::GetSettings { prefix: ROSTER.into() }).await?;
        match (settings, call(MetaRequest::Nodes).await?) {
            (MetaResponse::Settings(settings), MetaResponse::Nodes(nodes)) => {
                Ok(Roster::of(&settings.into_iter().collect(), nodes))
            }
            _ => Err(KvError::Fatal("meta gave an unexpected answer".into())),
        }
    }

    fn of(settings: &BTreeMap<String, Blob>, nodes: Vec<NodeStatus>) -> Roster {
        let member = |status: NodeStatus| {
            let said = settings.get(&Standing::setting(status.descriptor.node));
            let holds = |said: &Standing| said.life == status.descriptor.life || !status.is_live;
            Member { standing: said.and_then(Standing::decode).filter(holds), status }
        };
        let (active, asked) = (active_version(settings), highest_mark(ASKED, settings));
        Roster { active, asked, members: nodes.into_iter().map(member).collect() }
    }

    /// The request that begins an upgrade to the highest version that all nodes know, if that is news.
    pub fn upgrade(&self) -> Option<MetaRequest> {
        let known = self.known_to_all();
        (known > self.active).then(|| mark(ASKED, known))
    }

    /// The request that makes a version active.
    pub fn activate(version: Version) -> MetaRequest {
        mark(ACTIVE, version)
    }

    /// The members that have a say. A dead one without a standing has not run since format 2, or not
    /// at all: it is refused when it comes back with a program that is too old.
    fn counted(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| member.standing.is_some() || member.status.is_live)
    }

    fn versions(&self, member: &Member) -> Versions {
        let unknown = Versions { min: self.active, max: self.active };
        member.standing.map_or(unknown, |standing| standing.versions)
    }

    /// The highest version that all nodes know, dead ones too.
    pub fn known_to_all(&self) -> Version {
        self.counted().map(|member| self.versions(member).max).min().unwrap_or(self.active)
    }

    /// The version that was asked for, or that a node has as its minimum. All have to follow.
    pub fn target(&self) -> Version {
        let minimums = self.counted().map(|member| self.versions(member).min);
        minimums.fold(self.active.max(self.asked), Ord::max)
    }

    /// The highest version below which no node can go back. The floor waits for nobody: the handshake refuses nodes below it.
    pub(crate) fn agreed(&self) -> Version {
        let lowest = self.counted().map(|member| self.versions(member).min).min();
        lowest.unwrap_or(self.active).max(Version::FLOOR)
    }

    /// The nodes whose versions meet a condition.
    pub fn nodes_with(&self, condition: impl Fn(Versions) -> bool) -> Vec<NodeId> {
        let members = self.counted().filter(|member| condition(self.versions(member)));
        members.map(|member| member.status.descriptor.node).collect()
    }

    /// True if every node has a certificate.
    pub fn is_encrypted(&self) -> bool {
        self.counted().all(|member| member.standing.is_some_and(|own| own.certificate.is_some()))
    }
}
