//! libpq's `sslmode`.

use super::{Address, Socket, lost};
use crate::tls::{files, provider};
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use types::SqlResult;

const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Encrypts a new connection as the address asks.
pub(super) async fn negotiate(
    address: &Address,
    host: &str,
    mut stream: TcpStream,
) -> SqlResult<Box<dyn Socket>> {
    let mode = address.get("sslmode").unwrap_or("prefer");
    let is_required = match mode {
        "disable" => return Ok(Box::new(stream)),
        "allow" | "prefer" => false,
        "require" | "verify-ca" | "verify-full" => true,
        _ => return Err(lost(format!("invalid sslmode value: \"{mode}\""))),
    };

    // One byte only: nothing that was sent in clear may pass as encrypted.
    stream.write_all(&SSL_REQUEST).await.map_err(lost)?;
    match stream.read_u8().await.map_err(lost)? {
        b'S' => {}
        b'N' if !is_required => return Ok(Box::new(stream)),
        _ => return Err(lost("server does not support SSL, but SSL was required")),
    }

    let name = ServerName::try_from(host.to_owned()).map_err(lost)?;
    let connector = TlsConnector::from(Arc::new(config(address, mode)?));
    Ok(Box::new(connector.connect(name, stream).await.map_err(lost)?))
}

fn config(address: &Address, mode: &str) -> SqlResult<ClientConfig> {
    let path = |option| address.get(option).map(Path::new);
    let roots = path("sslrootcert")
        .map(|path| files::roots(path, &files::certificates(path)?))
        .transpose()
        .map_err(lost)?;
    if roots.is_none() && mode.starts_with("verify") {
        return Err(lost(format!("sslmode={mode} needs sslrootcert")));
    }

    let algorithms = provider().signature_verification_algorithms;
    let verifier = Arc::new(Verifier {
        roots: roots.map(Into::into),
        checks_name: mode == "verify-full",
        algorithms,
    });
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(lost)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    match (path("sslcert"), path("sslkey")) {
        (None, None) => Ok(builder.with_no_client_auth()),
        (Some(certificate), Some(key)) => builder
            .with_client_auth_cert(
                files::certificates(certificate).map_err(lost)?,
                files::key(key).map_err(lost)?,
            )
            .map_err(lost),
        _ => Err(lost("sslcert and sslkey go together")),
    }
}

/// As in libpq, the chain is checked whenever there are authorities.
#[derive(Debug)]
struct Verifier {
    roots: Option<Arc<RootCertStore>>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(roots) = &self.roots {
            let parsed = ParsedCertificate::try_from(certificate)?;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                roots,
                intermediates,
                now,
                self.algorithms.all,
            )?;

            if self.checks_name {
                verify_server_name(&parsed, name)?;
            }
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
