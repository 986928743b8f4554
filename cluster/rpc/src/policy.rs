//! With whom a process talks: certificates, proofs, versions and removed nodes.

use crate::credentials::Credentials;
use crate::ends::Origin;
use crate::secret::Secret;
use base::{Fingerprint, NodeId, RemovedNode, Version, Versions};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use tokio::sync::watch;

/// The rules for all connections of a process, in both directions.
#[derive(Debug)]
pub struct Policy {
    credentials: Option<Arc<dyn Credentials>>,
    terms: watch::Sender<Terms>,
}

/// The part of the policy that changes with the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The versions of this process. The other one must share one of them.
    pub versions: Versions,
    /// Some nodes have no certificate yet, so nodes of this cluster may do without.
    pub is_changing_over: bool,
    /// The nodes that are refused.
    pub removed: Vec<RemovedNode>,
    /// A process that has one of these needs no certificate, unless this one has a certificate.
    pub secrets: Vec<Secret>,
    /// Who is let in without any proof.
    pub excused: Excused,
}

/// The processes that need not show that they belong to the cluster's operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excused {
    Nobody,
    /// Processes of other machines, and those that name themselves nodes of this cluster: the nodes of an earlier
    /// release have nothing to show.
    DuringUpgrade,
    /// For a process that only asks, such as the command line. It keeps no data that a false node could learn.
    Everybody,
}

/// What a handshake has shown of the other process.
#[derive(Clone, Copy, Debug)]
pub enum Evidence {
    /// It has this certificate of a node.
    Certificate(Fingerprint),
    /// It has a secret of this process.
    Secret,
    /// It has neither, and this is where it runs.
    Origin(Origin),
}

/// The process at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Party {
    /// 0 unless it has named itself a node of this cluster.
    pub(crate) node: NodeId,
    pub(crate) versions: Versions,
    pub(crate) evidence: Evidence,
}

impl Party {
    /// `None` in clear.
    fn certificate(&self) -> Option<Fingerprint> {
        if let Evidence::Certificate(certificate) = self.evidence {
            Some(certificate)
        } else {
            None
        }
    }

    /// True for a node below the floor, if `ours` are those of a data directory. Such a node may know the floor, but it still
    /// writes what older programs read, and lets them in.
    pub(crate) fn is_too_old_for(&self, ours: Versions) -> bool {
        self.node != NodeId(0) && self.versions.min < Version::FLOOR && ours.min >= Version::FLOOR
    }

    fn lacks_proof(&self, excused: Excused) -> bool {
        match (self.evidence, excused) {
            (Evidence::Certificate(_) | Evidence::Secret | Evidence::Origin(Origin::Owner), _)
            | (_, Excused::Everybody)
            | (Evidence::Origin(Origin::Remote), Excused::DuringUpgrade) => false,
            (Evidence::Origin(Origin::OtherUser), Excused::DuringUpgrade) => self.node == NodeId(0),
            (_, Excused::Nobody) => true,
        }
    }
}

/// The reason for refusing a process that has shown nothing.
const NO_PROOF: &str = "processes of different users or machines need certificates or the same secret: \
                        see --tls-dir and --rpc-secret-file";

/// What a process is told that comes without a certificate.
pub(crate) const NO_CERTIFICATE: &str = "a node's certificate is required: see --tls-dir";

/// Says that a node runs at a version from which there is no rolling upgrade, and what to do.
pub fn below_floor(node: NodeId, version: Version) -> String {
    format!(
        "node {} runs at cluster version {version}, and a rolling upgrade needs {}: \
         stop all nodes, then start them with the new binary",
        node.0,
        Version::FLOOR
    )
}

impl Default for Policy {
    fn default() -> Policy {
        Policy::new(None)
    }
}

impl Policy {
    /// With credentials, every connection needs TLS.
    pub fn new(credentials: Option<Arc<dyn Credentials>>) -> Policy {
        let terms = Terms {
            versions: Versions::ALL,
            is_changing_over: false,
            removed: Vec::new(),
            secrets: Vec::new(),
            excused: Excused::Nobody,
        };
        Policy { credentials, terms: watch::Sender::new(terms) }
    }

    /// That of a process that only asks, and serves nobody.
    pub fn for_asking(credentials: Option<Arc<dyn Credentials>>, secrets: Vec<Secret>) -> Policy {
        let policy = Policy::new(credentials);
        policy.change(|terms| (terms.secrets, terms.excused) = (secrets, Excused::Everybody));
        policy
    }

    /// The present policy as it would be if it excused nobody.
    pub fn strict_copy(&self) -> Policy {
        let terms = Terms { excused: Excused::Nobody, ..self.terms() };
        Policy { credentials: self.credentials.clone(), terms: watch::Sender::new(terms) }
    }

    /// The present terms.
    pub fn terms(&self) -> Terms {
        self.terms.borrow().clone()
    }

    /// Changes the terms. Open connections that they refuse are closed.
    pub fn change(&self, change: impl FnOnce(&mut Terms)) {
        self.terms.send_modify(change);
    }

    /// The fingerprint of the certificate that this process shows.
    pub fn certificate(&self) -> Option<Fingerprint> {
        self.credentials.as_ref().map(|credentials| fingerprint(&credentials.certificate()))
    }

    /// True if some connections may be in clear.
    pub fn allows_clear(&self) -> bool {
        self.credentials.is_none() || self.terms.borrow().is_changing_over
    }

    pub(crate) fn credentials(&self) -> Option<&dyn Credentials> {
        self.credentials.as_deref()
    }

    /// The error says why the party is refused.
    pub(crate) fn check(&self, party: &Party) -> Result<(), String> {
        let terms = self.terms.borrow();
        let is_excused = terms.is_changing_over && party.node != NodeId(0);
        if self.credentials.is_some() && party.certificate().is_none() && !is_excused {
            return Err(NO_CERTIFICATE.into());
        }
        if party.lacks_proof(terms.excused) {
            return Err(NO_PROOF.into());
        }

        for removed in &terms.removed {
            let id = removed.node.0;
            if removed.node == party.node {
                return Err(format!("node {id} was removed from the cluster"));
            }
            if party.certificate().is_some() && removed.certificate == party.certificate() {
                return Err(format!("the certificate is that of node {id}, which was removed"));
            }
        }

        let (ours, theirs) = (terms.versions, party.versions);
        if party.is_too_old_for(ours) {
            return Err(below_floor(party.node, theirs.min));
        }
        if !ours.overlap(theirs) {
            let (needed, known) = (ours.min.max(theirs.min), ours.max.min(theirs.max));
            return Err(format!(
                "cluster version {needed} is needed, one side knows up to {known}"
            ));
        }
        Ok(())
    }

    /// Completes, with the reason, when the party is no longer let in.
    pub(crate) async fn refuses(&self, party: &Party) -> String {
        let mut changes = self.terms.subscribe();
        loop {
            if let Err(reason) = self.check(party) {
                return reason;
            }
            // The sender is in `self`, so this cannot fail.
            let _ = changes.changed().await;
        }
    }
}

pub(crate) fn fingerprint(certificate: &[u8]) -> Fingerprint {
    Fingerprint(Sha256::digest(certificate).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_upgrade_excuses_other_machines_and_the_nodes_of_other_users() {
        let admitted = |excused| {
            let policy = Policy::default();
            policy.change(|terms| terms.excused = excused);

            let parties = [
                (Origin::Owner, 0),
                (Origin::Remote, 0),
                (Origin::OtherUser, 2),
                (Origin::OtherUser, 0),
            ];
            parties.map(|(origin, node)| {
                let evidence = Evidence::Origin(origin);
                policy
                    .check(&Party { node: NodeId(node), versions: Versions::ALL, evidence })
                    .is_ok()
            })
        };
        assert_eq!(admitted(Excused::Nobody), [true, false, false, false]);
        assert_eq!(admitted(Excused::DuringUpgrade), [true, true, true, false]);
    }
}
