//! A node's part in raising the cluster's version.
//!
//! ```text
//!   all nodes know 10 ─► one node takes 10 as its minimum ─► the others follow ─► 10 is active
//!                        (after a delay, or by command)
//! ```
//!
//! **A version is active only when every node has it as its minimum**: its data directory then refuses
//! older programs, and so does its handshake. Until the first node has taken that step, any of them
//! can go back.

use crate::roster::{Roster, Standing};
use base::meta_api::{MetaRequest, MetaResponse};
use base::zoo::Bug;
use base::{BoxFuture, KvResult, MonoTime, NodeId, Version};
use std::time::Duration;

/// The node, as its [`Upgrader`] sees it.
pub trait UpgradeHost: Sync {
    /// Sends a request to the leader of meta.
    fn meta(&self, request: MetaRequest) -> BoxFuture<'_, KvResult<MetaResponse>>;
    /// What holds for the node now.
    fn standing(&self) -> Standing;
    /// Raises its minimum, durably.
    fn raise_min(&self, version: Version) -> KvResult<()>;
}

/// Keeps a node's standing up to date, and takes the node's steps towards the next version.
#[derive(Debug)]
pub struct Upgrader {
    node: NodeId,
    /// How long all nodes must have known a version before this one begins the upgrade; `None`: never.
    delay: Option<Duration>,
    /// The version that all nodes know, and since when.
    known: Option<(Version, MonoTime)>,
}

impl Upgrader {
    /// The upgrader of one start of a node.
    pub fn new(node: NodeId, delay: Option<Duration>) -> Upgrader {
        Upgrader { node, delay, known: None }
    }

    /// Takes the steps that are due. Returns the roster as they have left it.
    pub async fn round(&mut self, host: &impl UpgradeHost, now: MonoTime) -> KvResult<Roster> {
        let read = || Roster::read(|request| host.meta(request));
        let mut roster = read().await?;

        let (wanted, versions) = (self.wanted(&roster, now), host.standing().versions);
        if versions.min < wanted && wanted <= versions.max {
            host.raise_min(wanted)?;
        }

        let standing = host.standing();
        let own = roster.members.iter().find(|member| member.status.descriptor.node == self.node);
        if own.is_some_and(|own| own.standing != Some(standing)) {
            host.meta(standing.record(self.node)).await?;
            roster = read().await?;
        }

        let agreed = match Bug::ActiveBeforeAllAgree.is_planted() {
            true => roster.known_to_all(),
            false => roster.agreed(),
        };
        if agreed > roster.active {
            host.meta(Roster::activate(agreed)).await?;
            roster.active = agreed;
        }
        Ok(roster)
    }

    /// The minimum that this node should have.
    fn wanted(&mut self, roster: &Roster, now: MonoTime) -> Version {
        let known = roster.known_to_all();
        self.known.take_if(|(before, _)| *before != known);
        let (_, since) = *self.known.get_or_insert((known, now));

        let is_due = self.delay.is_some_and(|delay| now.since(since) >= delay);
        if is_due { roster.target().max(known) } else { roster.target() }
    }
}
