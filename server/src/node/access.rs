//! With whom this node talks on its RPC port, and what it keeps of that for its next start.

use super::local_state::{LocalState, failure};
use crate::exit::Failure;
use crate::settings::Settings;
use base::{RemovedNode, Version, Versions};
use meta::Standing;
use parking_lot::Mutex;
use rpc::{Credentials, Excused, Policy, Secret};
use std::fs::File;
use std::io::Write;
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The file in the data directory with the secret on which the nodes have agreed in an upgrade.
const AGREED_SECRET: &str = "rpc-secret";

/// The node's [`Policy`]. What must hold after a restart is saved before the policy changes.
pub(crate) struct Access {
    policy: Arc<Policy>,
    local: LocalState,
    data_dir: PathBuf,
    /// Where the RPC port listens.
    address: SocketAddr,
    /// What the file [`AGREED_SECRET`] holds.
    agreed: Mutex<Option<Secret>>,
}

impl Access {
    /// The highest version at which the node takes part.
    pub(super) fn version_max(settings: &Settings) -> Result<Version, Failure> {
        match Version(settings.version_max) {
            Version(0) => Ok(Version::LATEST),
            version if version < Version::FLOOR => {
                Err(Failure::new(format!("version_max: the lowest version is {}", Version::FLOOR)))
            }
            version => Ok(version.min(Version::LATEST)),
        }
    }

    /// The secrets of the setting, and the agreed one.
    pub(super) fn secrets(settings: &Settings) -> Result<Vec<Secret>, Failure> {
        let path = Some(&*settings.rpc_secret_file).filter(|path| !path.as_os_str().is_empty());
        let mut secrets = path.map(cli::rpc_secret::read).transpose()?.unwrap_or_default();
        secrets.extend(read_agreed(&settings.data_dir)?);
        Ok(secrets)
    }

    /// Reads the terms of the node's last run.
    pub(super) fn open(
        settings: &Settings,
        local: LocalState,
        credentials: Option<Arc<dyn Credentials>>,
        address: SocketAddr,
    ) -> Result<Access, Failure> {
        let data_dir = settings.data_dir.clone();
        let max = Access::version_max(settings)?;
        let min = storage::format_of(&data_dir).map_err(failure)?;
        let versions = Versions { min, max };
        if max < min {
            let reason = format!("data directory has format {min}, above version_max");
            return Err(Failure::new(reason));
        }

        // Only a node that has known others in clear has to wait for their certificates.
        let has_certificate = credentials.is_some();
        let is_changing_over = has_certificate && !local.is_encrypted()? && local.knows_others()?;
        local.set_encrypted(has_certificate && !is_changing_over)?;

        // Only the nodes of an earlier release have no proof, and an empty directory may be about to join such nodes.
        let is_alone = local.identity()?.is_some() && !local.knows_others()?;
        let is_strict = is_alone || local.demands_proofs()?;
        let excused = if is_strict { Excused::Nobody } else { Excused::DuringUpgrade };

        let (policy, removed) = (Arc::new(Policy::new(credentials)), local.removed()?);
        let secrets = Access::secrets(settings)?;
        policy.change(|terms| {
            *terms = rpc::Terms { versions, is_changing_over, removed, secrets, excused };
        });
        let agreed = Mutex::new(read_agreed(&data_dir)?);
        let access = Access { policy, local, data_dir, address, agreed };
        access.warn_if_open();
        Ok(access)
    }

    fn warn_if_open(&self) {
        let address = self.address;
        if self.policy.terms().is_changing_over {
            tracing::warn!("RPC port {address} takes nodes in clear until all have certificates");
        } else if self.is_exposed() {
            tracing::warn!(
                "RPC port {address} is open beyond loopback without certificates: rows and passwords \
                 cross the network in clear. See `sharddb cert create` and --tls-dir"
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
        Ok(())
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

    /// From now on, and after restarts, the port lets in no process that has nothing to show.
    pub(super) fn demand_proofs(&self) -> Result<(), Failure> {
        self.local.set_demands_proofs()?;
        self.policy.change(|terms| terms.excused = Excused::Nobody);
        Ok(())
    }

    /// The secret for the nodes of an upgraded cluster. The first call draws it.
    pub(super) fn agreed_secret(&self) -> Result<Secret, Failure> {
        // Until the version rises the port is open to other machines, perhaps for a day. None of them gets a lasting key.
        if self.versions().min < Version::RPC_PROOFS {
            return Err(Failure::new("the cluster's version has not risen yet"));
        }
        let mut agreed = self.agreed.lock();
        let secret = agreed.clone().unwrap_or_else(Secret::random);
        self.save_secret(&mut agreed, &secret).map(|()| secret)
    }

    /// Takes the secret that another node has drawn.
    pub(super) fn keep_secret(&self, secret: Secret) -> Result<(), Failure> {
        self.save_secret(&mut self.agreed.lock(), &secret)
    }

    fn save_secret(&self, agreed: &mut Option<Secret>, secret: &Secret) -> Result<(), Failure> {
        if agreed.as_ref() == Some(secret) {
            return Ok(());
        }

        let path = self.data_dir.join(AGREED_SECRET);
        let write = || {
            let draft = path.with_extension("new");
            let mut file =
                File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
            writeln!(file, "{}", secret.expose())?;
            file.sync_all()?;
            std::fs::rename(&draft, &path)?;
            File::open(&self.data_dir)?.sync_all()
        };
        write()
            .map_err(|error| Failure::new(format!("cannot write {}: {error}", path.display())))?;

        *agreed = Some(secret.clone());
        self.policy.change(|terms| terms.secrets.push(secret.clone()));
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

fn read_agreed(data_dir: &Path) -> Result<Option<Secret>, Failure> {
    // The directory is private, so the file's own mode does not matter. A copy or a volume's group may have changed it.
    let path = data_dir.join(AGREED_SECRET);
    match std::fs::read_to_string(&path) {
        Ok(text) => Ok(Secret::new(text.trim())),
        Err(_) if !path.exists() => Ok(None),
        Err(error) => Err(Failure::new(format!("cannot read {}: {error}", path.display()))),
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
            storage::Engine::open(dir.path(), &storage::EngineOptions::default()).unwrap(),
        );

        let is_exposed = |address: &str| {
            let access = Access::open(&settings, local.clone(), None, address.parse().unwrap());
            access.unwrap().standing(1).is_exposed
        };
        assert_eq!(["0.0.0.0:1", "[::]:1", "192.0.2.1:1"].map(is_exposed), [true; 3]);
        assert_eq!(["127.0.0.2:1", "[::1]:1", "[::ffff:127.0.0.1]:1"].map(is_exposed), [false; 3]);
    }
}
