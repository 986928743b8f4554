//! Checks that the files of a folder belong together, and makes a configuration for each port.

use super::Description;
use super::files::{self, AUTHORITIES, CERTIFICATE, KEY, invalid};
use super::node_verifier::NodeVerifier;
use crate::exit::Failure;
use rustls::client::{Resumption, verify_server_name};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{
    NoClientAuth, NoServerSessionStorage, ParsedCertificate, WebPkiClientVerifier,
};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{
    ALL_VERSIONS, CertificateError, ClientConfig, Error, ServerConfig, SupportedProtocolVersion,
};
use std::path::Path;
use std::sync::Arc;

/// The name of PostgreSQL's protocol in the handshake.
pub const ALPN_SQL: &[u8] = b"postgresql";

/// What was made of one reading of the folder.
#[derive(Debug)]
pub struct Configs {
    pub(super) certificate: CertificateDer<'static>,
    pub(super) rpc_server: Arc<ServerConfig>,
    pub(super) rpc_client: Arc<ClientConfig>,
    /// A client may show a certificate. The rules decide whether it has to.
    pub sql: Arc<ServerConfig>,
    pub http: Arc<ServerConfig>,
    pub description: Description,
    /// When the first certificate of the chain up to the authority ends, in seconds since 1970.
    pub(super) end: i64,
}

impl Configs {
    pub(super) fn read(dir: &Path) -> Result<Configs, Failure> {
        let provider = provider();
        let (authorities_path, path) = (dir.join(AUTHORITIES), dir.join(CERTIFICATE));
        let authorities = files::certificates(&authorities_path)?;
        let roots = Arc::new(files::roots(&authorities_path, &authorities)?);
        let nodes = NodeVerifier { roots, algorithms: provider.signature_verification_algorithms };

        // What other nodes would refuse is refused here, where the file can be named.
        let chain = files::certificates(&path)?;
        let described = check_chain(&chain, &nodes).map_err(|reason| invalid(&path, reason))?;
        let end = end_of(&described, &authorities).map_err(|e| invalid(&authorities_path, e))?;

        let key = certified(chain.clone(), &dir.join(KEY), &provider)?;
        let builder = Builder { provider, key: Arc::new(key.into()) };
        let (certificate, description) = (chain[0].clone(), described[0].clone());
        builder.configs(nodes, certificate, description, end).map_err(|error| invalid(dir, error))
    }

    /// True if those who connect to this DNS name or IP address accept the certificate.
    pub(super) fn is_valid_for(&self, host: &str) -> bool {
        let name = ServerName::try_from(host.trim_start_matches('[').trim_end_matches(']'));
        let parsed = ParsedCertificate::try_from(&self.certificate);
        name.is_ok_and(|name| parsed.is_ok_and(|parsed| verify_server_name(&parsed, &name).is_ok()))
    }
}

#[expect(deprecated, reason = "ring has no post-quantum key exchange, but builds without cmake")]
pub fn provider() -> Arc<CryptoProvider> {
    Arc::new(ring::default_provider())
}

fn check_chain(
    chain: &[CertificateDer<'static>],
    nodes: &NodeVerifier,
) -> Result<Vec<Description>, String> {
    let described: Option<Vec<_>> = chain.iter().map(|der| Description::of(der)).collect();
    let described = described.ok_or("damaged certificate")?;
    described.iter().try_for_each(Description::check_time)?;
    if !described[0].is_of_node() {
        return Err(
            "not a node's certificate: it needs the extended key usage serverAuth, and a DNS \
                    name or IP address as subject alternative name"
                .into(),
        );
    }

    match nodes.verify_client_cert(&chain[0], &chain[1..], UnixTime::now()) {
        Ok(_) => Ok(described),
        Err(Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        )) => Err(format!("not signed by an authority in {AUTHORITIES}")),
        Err(error) => Err(error.to_string()),
    }
}

/// The end of a chain with its authority. rustls ignores an authority's dates, but SQL clients do not.
fn end_of(chain: &[Description], authorities: &[CertificateDer<'_>]) -> Result<i64, String> {
    let has_signed = |authority: &Description| chain.iter().any(|c| c.issuer == authority.subject);
    let signers = authorities.iter().filter_map(|der| Description::of(der)).filter(has_signed);
    let authority = signers.max_by_key(|authority| authority.end);
    authority.iter().try_for_each(Description::check_time)?;
    Ok(chain.iter().chain(&authority).map(|c| c.end.timestamp()).fold(i64::MAX, i64::min))
}

fn certified(
    chain: Vec<CertificateDer<'static>>,
    path: &Path,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, Failure> {
    CertifiedKey::from_der(chain, files::key(path)?, provider).map_err(|error| match error {
        Error::InconsistentKeys(_) => invalid(path, format!("not the key of {CERTIFICATE}")),
        _ => invalid(path, "not a key of RSA (2048 to 4096 bits), ECDSA (P-256, P-384) or Ed25519"),
    })
}

/// What all configurations have in common. None resumes sessions: each connection is checked against the
/// present files.
struct Builder {
    provider: Arc<CryptoProvider>,
    key: Arc<SingleCertAndKey>,
}

impl Builder {
    fn configs(
        &self,
        nodes: NodeVerifier,
        certificate: CertificateDer<'static>,
        description: Description,
        end: i64,
    ) -> Result<Configs, Error> {
        let mut rpc_client = ClientConfig::builder_with_provider(self.provider.clone())
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(nodes.roots.clone())
            .with_client_cert_resolver(self.key.clone());
        rpc_client.resumption = Resumption::disabled();

        let users =
            WebPkiClientVerifier::builder_with_provider(nodes.roots.clone(), self.provider.clone());
        let users = users.allow_unauthenticated().build();
        let users = users.map_err(|error| Error::General(error.to_string()))?;

        Ok(Configs {
            certificate,
            rpc_server: self.server(&[&TLS13], Arc::new(nodes), None)?,
            rpc_client: Arc::new(rpc_client),
            sql: self.server(ALL_VERSIONS, users, Some(ALPN_SQL))?,
            http: self.server(ALL_VERSIONS, Arc::new(NoClientAuth), Some(b"http/1.1"))?,
            description,
            end,
        })
    }

    fn server(
        &self,
        versions: &[&'static SupportedProtocolVersion],
        clients: Arc<dyn ClientCertVerifier>,
        protocol: Option<&[u8]>,
    ) -> Result<Arc<ServerConfig>, Error> {
        let mut config = ServerConfig::builder_with_provider(self.provider.clone())
            .with_protocol_versions(versions)?
            .with_client_cert_verifier(clients)
            .with_cert_resolver(self.key.clone());
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        config.alpn_protocols = protocol.into_iter().map(<[u8]>::to_vec).collect();
        Ok(Arc::new(config))
    }
}
