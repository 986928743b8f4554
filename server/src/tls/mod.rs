//! The certificates of a process, and the TLS configurations that its ports make of them.
//!
//! | file | holds |
//! |---|---|
//! | `ca.crt` | the authorities that are trusted |
//! | `node.crt` | the node's certificate, then any intermediate ones |
//! | `node.key` | its key |

mod configs;
mod description;
pub(crate) mod files;
mod node_verifier;
#[cfg(test)]
mod tests;

use crate::exit::Failure;
pub(crate) use configs::{ALPN_SQL, Configs};
pub(crate) use description::Description;
use parking_lot::RwLock;
use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The contents of a folder of certificates. Connections keep what they began with when it is read again.
#[derive(Debug)]
pub(crate) struct Certificates {
    dir: PathBuf,
    configs: RwLock<Arc<Configs>>,
}

impl Certificates {
    /// Reads and checks the files of a folder.
    pub(crate) fn load(dir: &Path) -> Result<Arc<Certificates>, Failure> {
        let configs = RwLock::new(Arc::new(Configs::read(dir)?));
        Ok(Arc::new(Certificates { dir: dir.to_owned(), configs }))
    }

    /// Reads the files again. After a failure the old contents stay.
    pub(crate) fn reload(&self) -> Result<(), Failure> {
        let configs = Arc::new(Configs::read(&self.dir)?);
        *self.configs.write() = configs;
        Ok(())
    }

    /// What a new connection uses.
    pub(crate) fn current(&self) -> Arc<Configs> {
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
