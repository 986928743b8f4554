//! With whom a process talks: certificates, versions and removed nodes.

use crate::credentials::Credentials;
use base::{Fingerprint, NodeId, RemovedNode, Versions};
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
}

/// The process at the other end of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Party {
    /// 0 unless it has named itself a node of this cluster.
    pub(crate) node: NodeId,
    pub(crate) versions: Versions,
    /// `None` in clear.
    pub(crate) certificate: Option<Fingerprint>,
}

/// What a process is told that comes without a certificate.
pub(crate) const NO_CERTIFICATE: &str = "a node's certificate is required: see --tls-dir";

impl Default for Policy {
    fn default() -> Policy {
        Policy::new(None)
    }
}

impl Policy {
    /// With credentials, every connection needs TLS.
    pub fn new(credentials: Option<Arc<dyn Credentials>>) -> Policy {
        let terms = Terms { versions: Versions::ALL, is_changing_over: false, removed: Vec::new() };
        Policy { credentials, terms: watch::Sender::new(terms) }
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
        if self.credentials.is_some() && party.certificate.is_none() && !is_excused {
            return Err(NO_CERTIFICATE.into());
        }

        for removed in &terms.removed {
            let id = removed.node.0;
            if removed.node == party.node {
                return Err(format!("node {id} was removed from the cluster"));
            }
            if party.certificate.is_some() && removed.certificate == party.certificate {
                return Err(format!("the certificate is that of node {id}, which was removed"));
            }
        }

        let (ours, theirs) = (terms.versions, party.versions);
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
