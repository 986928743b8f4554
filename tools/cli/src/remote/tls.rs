//! libpq's `sslmode`.

use super::verifier::Verifier;
use super::{Address, Socket, lost};
use crate::tls::{Description, files, provider};
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use std::path::Path;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use types::SqlResult;

const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// A socket, and its channel binding `tls-server-end-point` if it has one.
pub(super) type Channel = (Box<dyn Socket>, Option<Vec<u8>>);

/// Encrypts a new connection as the address asks.
pub(super) async fn negotiate(
    address: &Address,
    host: &str,
    mut stream: TcpStream,
) -> SqlResult<Channel> {
    let mode = address.get("sslmode").unwrap_or("prefer");
    let is_required = match mode {
        "disable" => return Ok((Box::new(stream), None)),
        "allow" | "prefer" => false,
        "require" | "verify-ca" | "verify-full" => true,
        _ => return Err(lost(format!("invalid sslmode value: \"{mode}\""))),
    };

    // One byte only: nothing that was sent in clear may pass as encrypted.
    stream.write_all(&SSL_REQUEST).await.map_err(lost)?;
    match stream.read_u8().await.map_err(lost)? {
        b'S' => {}
        b'N' if !is_required => return Ok((Box::new(stream), None)),
        _ => return Err(lost("server does not support SSL, but SSL was required")),
    }

    let name = ServerName::try_from(host.to_owned()).map_err(lost)?;
    let connector = TlsConnector::from(Arc::new(config(address, mode)?));
    let stream = connector.connect(name, stream).await.map_err(lost)?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first);
    let binding = certificate.and_then(|der| Description::of(der)?.end_point);
    Ok((Box::new(stream), binding))
}

fn config(address: &Address, mode: &str) -> SqlResult<ClientConfig> {
    let path = |option| address.get(option).map(Path::new);
    let roots = path("sslrootcert")
        .map(|path| files::certificates(path).and_then(|all| Ok((files::roots(path, &all)?, all))))
        .transpose()
        .map_err(lost)?;
    if roots.is_none() && mode.starts_with("verify") {
        return Err(lost(format!("sslmode={mode} needs sslrootcert")));
    }

    let algorithms = provider().signature_verification_algorithms;
    let verifier = Arc::new(Verifier { roots, checks_name: mode == "verify-full", algorithms });
    let builder = ClientConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(lost)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    match (path("sslcert"), path("sslkey")) {
        (None, None) => Ok(builder.with_no_client_auth()),
        // `with_client_auth_cert` would refuse a certificate of version 1.
        (Some(certificate), Some(key)) => {
            let key = provider()
                .key_provider
                .load_private_key(files::key(key).map_err(lost)?)
                .map_err(lost)?;
            let own = CertifiedKey::new(files::certificates(certificate).map_err(lost)?, key);
            Ok(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(own))))
        }
        _ => Err(lost("sslcert and sslkey go together")),
    }
}
