//! With whom this node talks on its RPC port, and what it keeps of that for its next start.

use super::local_state::{LocalState, failure};
use crate::exit::Failure;
use crate::settings::Settings;
use base::{RemovedNode, Version, Versions};
use meta::Standing;
use rpc::{Credentials, Policy};
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

/// The node's [`Policy`]. What must hold after a restart is saved before the policy changes.
pub(crate) struct Access {
    policy: Arc<Policy>,
    local: LocalState,
    data_dir: PathBuf,
    /// Where the RPC port listens.
    address: SocketAddr,
}

impl Access {
    /// The highest version at which the node takes part.
    pub(super) fn version_max(settings: &Settings) -> Result<Version, Failure> {
        match Version(settings.version_max) {
            Version(0) => Ok(Version::LATEST),
            version if version < Version::FIRST => {
                Err(Failure::new(format!("version_max: the lowest version is {}", Version::FLOOR)))
            }
            version => Ok(version.clamp(Version::FLOOR, Version::LATEST)),
        }
    }

    /// Reads the terms of the node's last run.
    pub(super) fn open(
        settings: &Settings,
        local: LocalState,
        credentials: Option<Arc<dyn Credentials>>,
        address: SocketAddr,
    ) -> Result<Access, Failure> {
        let data_dir = settings.data_dir.clone();
        let (format, max) =
            (storage::format_of(&data_dir).map_err(failure)?, Access::version_max(settings)?);
        if (1..max.0).contains(&settings.version_max) {
            tracing::warn!("version_max counts as {max}: no cluster serves at a lower version");
        }

        // The program of format 2 would misread what this one writes, so there is no way back to keep open.
        let least = if format < Version::FIRST { max } else { Version::FLOOR };
        let min = storage::raise_format(&data_dir, least).map_err(failure)?;
        let versions = Versions { min, max };
        if max < min {
            let reason = format!("data directory has format {min}, above version_max");
            return Err(Failure::new(reason));
        }

        local.follow_format(min)?;

        // Only a node that has known others in clear has to wait for their certificates.
        let has_certificate = credentials.is_some();
        let is_changing_over = has_certificate && !local.is_encrypted()? && local.knows_others()?;
        local.set_encrypted(has_certificate && !is_changing_over)?;

        let (policy, removed) = (Arc::new(Policy::new(credentials)), local.removed()?);
        policy.change(|terms| *terms = rpc::Terms { versions, is_changing_over, removed });
        let access = Access { policy, local, data_dir, address };
        access.warn_if_open();
        Ok(access)
    }

    fn warn_if_open(&self) {
        let address = self.address;
        if self.policy.terms().is_changing_over {
            tracing::warn!("RPC port {address} takes nodes in clear until all have certificates");
        } else if self.is_exposed() {
            tracing::warn!(
                "RPC port {address} is open beyond loopback without certificates: whoever reaches it \
                 is superuser. See `sharddb cert create` and --tls-dir"
            );
        }
    }

    pub(super) fn policy(&self) -> &Arc<Policy> {
        &self.policy
    }

    /// True if processes on other machines need no certificate.
    pub(crate) fn is_exposed(&self) -> bool {
        self.policy.allows_clear() && !self.address.ip().to_canonical().is_loopback()
    }

    /// The versions at which the node takes part.
    pub(crate) fn versions(&self) -> Versions {
        self.policy.terms().versions
    }

    /// What the node says of itself in this life.
    pub(super) fn standing(&self, life: u64) -> Standing {
        let (versions, certificate) = (self.versions(), self.policy.certificate());
        Standing { life, versions, certificate, is_exposed: self.is_exposed() }
    }

    /// Bars programs that know less, from the data directory and from the port.
    pub(super) fn raise_min(&self, version: Version) -> Result<(), Failure> {
        let min = storage::raise_format(&self.data_dir, version).map_err(failure)?;
        self.policy.change(|terms| terms.versions.min = min);
        self.local.follow_format(min)
    }

    /// Ends the changeover to TLS, if one is under way.
    pub(super) fn require_certificates(&self) -> Result<(), Failure> {
        if self.policy.terms().is_changing_over {
            self.local.set_encrypted(true)?;
            self.policy.change(|terms| terms.is_changing_over = false);
            tracing::info!(target: "audit", "all nodes have certificates: RPC needs TLS from now on");
        }
        Ok(())
    }

    /// Refuses the nodes that meta has named. Its list only grows.
    pub(super) fn refuse(&self, removed: &[RemovedNode]) {
        if removed.len() <= self.policy.terms().removed.len() {
            return;
        }
        if let Err(error) = self.local.set_removed(removed) {
            // Meta names them again after the next start.
            tracing::warn!(%error, "cannot remember the removed nodes");
        }
        self.policy.change(|terms| terms.removed = removed.to_vec());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::StartArgs;

    #[test]
    fn only_a_port_beyond_loopback_is_exposed() {
        let dir = tempfile::tempdir().unwrap();
        let args = StartArgs { data_dir: Some(dir.path().into()), ..StartArgs::default() };
        let settings = Settings::load(&args, []).unwrap();
        let local = LocalState::new(
            storage::Engine::open(
                dir.path(),
                &storage::EngineOptions { may_begin_own_log: true, ..Default::default() },
            )
            .unwrap(),
        );

        let is_exposed = |address: &str| {
            let access = Access::open(&settings, local.clone(), None, address.parse().unwrap());
            access.unwrap().standing(1).is_exposed
        };
        assert_eq!(["0.0.0.0:1", "[::]:1", "192.0.2.1:1"].map(is_exposed), [true; 3]);
        assert_eq!(["127.0.0.2:1", "[::1]:1", "[::ffff:127.0.0.1]:1"].map(is_exposed), [false; 3]);
    }
}
