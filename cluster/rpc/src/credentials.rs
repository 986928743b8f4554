//! What a process needs for TLS with other processes.

use rustls::pki_types::CertificateDer;
use rustls::{ClientConfig, ServerConfig};
use std::fmt::Debug;
use std::sync::Arc;

/// A node's certificate and the authorities that it trusts. Asked for each connection, so that they can
/// be replaced while the process runs.
pub trait Credentials: Debug + Send + Sync + 'static {
    /// For accepted connections. It must demand a node's certificate from the client.
    fn server(&self) -> Arc<ServerConfig>;
    /// For connections to other nodes. It must present the node's certificate.
    fn client(&self) -> Arc<ClientConfig>;
    /// The certificate that both present.
    fn certificate(&self) -> CertificateDer<'static>;
}
