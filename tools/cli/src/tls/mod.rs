//! The certificates of a process, and the TLS configurations that its ports make of them.
//!
//! | file | holds |
//! |---|---|
//! | `ca.crt` | the authorities that are trusted |
//! | `client-ca.crt` | optional: those that are trusted for SQL clients instead |
//! | `node-ca.crt` | optional: those that are trusted for nodes instead |
//! | `node.crt` or `tls.crt` | the node's certificate, then any intermediate ones |
//! | `node.key` or `tls.key` | its key |

mod configs;
mod description;
mod expiry;
pub(crate) mod files;
mod node_verifier;
pub mod system_authorities;
#[cfg(test)]
mod tests;

use crate::exit::Failure;
pub use configs::{ALPN_SQL, Configs, provider};
pub use description::Description;
pub use expiry::ExpiryMetric;
use parking_lot::RwLock;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// The first byte that a client of TLS sends.
pub const HANDSHAKE_RECORD: u8 = 22;

/// The contents of a folder of certificates. Connections keep what they began with when it is read again.
#[derive(Debug)]
pub struct Certificates {
    dir: PathBuf,
    configs: RwLock<Arc<Configs>>,
    /// The name under which other nodes reach this one.
    host: OnceLock<String>,
}

impl Certificates {
    /// Reads and checks the files of a folder.
    pub fn load(dir: &Path) -> Result<Arc<Certificates>, Failure> {
        let configs = RwLock::new(Arc::new(Configs::read(dir)?));
        Ok(Arc::new(Certificates { dir: dir.to_owned(), configs, host: OnceLock::new() }))
    }

    /// Demands that the certificate and its successors are valid for a host. Otherwise the other nodes would refuse
    /// this one, each with a line in its own log.
    pub fn require_host(&self, host: &str) -> Result<(), Failure> {
        self.host.get_or_init(|| host.to_owned());
        self.check_host(&self.current())
    }

    fn check_host(&self, configs: &Configs) -> Result<(), Failure> {
        let Some(host) = self.host.get().filter(|host| !configs.is_valid_for(host)) else {
            return Ok(());
        };
        let hosts = configs.description.hosts.join(", ");
        let reason =
            format!("other nodes reach this one at {host}, but the certificate is for {hosts}");
        Err(files::invalid(&self.dir.join(files::of_node(&self.dir)[0]), reason))
    }

    /// Reads the files again. After a failure the old contents stay.
    pub fn reload(&self) -> Result<(), Failure> {
        let configs = Arc::new(Configs::read(&self.dir)?);
        self.check_host(&configs)?;
        *self.configs.write() = configs;
        Ok(())
    }

    /// True if the files are not those in force.
    pub fn have_changed(&self) -> bool {
        files::digest(&self.dir) != self.current().digest
    }

    /// What a new connection uses.
    pub fn current(&self) -> Arc<Configs> {
        self.configs.read().clone()
    }
}

impl rpc::Credentials for Certificates {
    fn server(&self) -> Arc<ServerConfig> {
        self.current().rpc_server.clone()
    }

    fn client(&self) -> Arc<ClientConfig> {
        self.current().rpc_client.clone()
    }

    fn certificate(&self) -> CertificateDer<'static> {
        self.current().certificate.clone()
    }
}
