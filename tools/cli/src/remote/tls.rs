//! libpq's `sslmode`, and its other options of TLS.

use super::verifier::Verifier;
use super::{Address, Socket, lost};
use crate::tls::{ALPN_SQL, Description, files, provider, system_authorities};
use rustls::client::ResolvesClientCert;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};
use rustls::{ClientConfig, RootCertStore, SignatureScheme, SupportedProtocolVersion};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use types::SqlResult;
use x509_parser::prelude::{FromDer, X509Certificate};

const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

const MODES: [&str; 6] = ["prefer", "disable", "allow", "require", "verify-ca", "verify-full"];

/// A socket, and its channel binding `tls-server-end-point` if it has one.
pub(super) type Channel = (Box<dyn Socket>, Option<Vec<u8>>);

/// The client's certificate, and whether a server has got it.
#[derive(Debug)]
struct OwnCertificate {
    key: Option<Arc<CertifiedKey>>,
    is_sent: AtomicBool,
}

impl ResolvesClientCert for OwnCertificate {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.is_sent.store(self.key.is_some(), Ordering::Relaxed);
        self.key.clone()
    }

    fn has_certs(&self) -> bool {
        self.key.is_some()
    }
}

/// Encrypts a new connection as the address asks.
pub(super) async fn negotiate(
    address: &Address,
    host: &str,
    mut stream: TcpStream,
) -> SqlResult<Channel> {
    let mode = mode(address)?;
    let is_required = mode == "require" || mode.starts_with("verify");
    let is_direct = address.choice("sslnegotiation", &["postgres", "direct"])? == "direct";
    if is_direct && !is_required {
        let reason = format!("weak sslmode \"{mode}\" may not be used with sslnegotiation=direct");
        return Err(lost(reason));
    }
    if mode == "disable" {
        return in_clear(address, Box::new(stream));
    }

    // One byte only: nothing that was sent in clear may pass as encrypted.
    if !is_direct {
        stream.write_all(&SSL_REQUEST).await.map_err(lost)?;
        match stream.read_u8().await.map_err(lost)? {
            b'S' => {}
            b'N' if !is_required => return in_clear(address, Box::new(stream)),
            _ => return Err(lost("server does not support SSL, but SSL was required")),
        }
    }

    let own = Arc::new(OwnCertificate { key: own_key(address)?, is_sent: AtomicBool::new(false) });
    let mut config = config(address, mode, own.clone())?;
    config.alpn_protocols.extend(is_direct.then(|| ALPN_SQL.to_vec()));
    let name = ServerName::try_from(host.to_owned()).map_err(lost)?;
    let stream = TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(lost)?;

    let session = stream.get_ref().1;
    if is_direct && session.alpn_protocol() != Some(ALPN_SQL) {
        return Err(lost("direct SSL connection was established without ALPN"));
    }
    check_sent(address, own.is_sent.load(Ordering::Relaxed))?;
    let certificate = session.peer_certificates().and_then(<[_]>::first);
    let binding = certificate.and_then(|der| Description::of(der)?.end_point);
    Ok((Box::new(stream), binding))
}

/// A connection without TLS.
pub(super) fn in_clear(address: &Address, socket: Box<dyn Socket>) -> SqlResult<Channel> {
    check_sent(address, false).map(|()| (socket, None))
}

/// Anybody can get a certificate from the system's authorities, so with them the name must be checked.
fn mode(address: &Address) -> SqlResult<&'static str> {
    if address.get("sslrootcert") != Some("system") {
        return address.choice("sslmode", &MODES);
    }
    match address.get("sslmode") {
        None | Some("verify-full") => Ok("verify-full"),
        Some(mode) => Err(lost(format!(
            "weak sslmode \"{mode}\" may not be used with sslrootcert=system (use \"verify-full\")"
        ))),
    }
}

fn certificate_mode(address: &Address) -> SqlResult<&'static str> {
    address.choice("sslcertmode", &["allow", "disable", "require"])
}

fn check_sent(address: &Address, is_sent: bool) -> SqlResult<()> {
    match certificate_mode(address)? == "require" && !is_sent {
        true => Err(lost("sslcertmode=require, but the server has got no client certificate")),
        false => Ok(()),
    }
}

fn config(address: &Address, mode: &str, own: Arc<OwnCertificate>) -> SqlResult<ClientConfig> {
    let roots = address.get("sslrootcert").map(roots).transpose()?;
    if roots.is_none() && mode.starts_with("verify") {
        return Err(lost(format!("sslmode={mode} needs sslrootcert")));
    }

    let algorithms = provider().signature_verification_algorithms;
    let verifier = Arc::new(Verifier { roots, checks_name: mode == "verify-full", algorithms });
    let builder = ClientConfig::builder_with_provider(provider())
        .with_protocol_versions(&versions(address)?)
        .map_err(|_| lost("invalid SSL protocol version range"))?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let mut config = builder.with_client_cert_resolver(own);
    config.enable_sni = address.choice("sslsni", &["1", "0"])? == "1";
    Ok(config)
}

/// The authorities that `sslrootcert` names.
fn roots(name: &str) -> SqlResult<(RootCertStore, Vec<CertificateDer<'static>>)> {
    if name != "system" {
        let all = files::certificates(Path::new(name)).map_err(lost)?;
        return Ok((files::roots(Path::new(name), &all).map_err(lost)?, all));
    }

    // One odd certificate among those of the system must not make the others useless.
    let (mut store, mut all) = (RootCertStore::empty(), system_authorities::certificates());
    all.retain(|der| X509Certificate::from_der(der).is_ok() && store.add(der.clone()).is_ok());
    Ok((store, all))
}

fn versions(address: &Address) -> SqlResult<Vec<&'static SupportedProtocolVersion>> {
    // The names sort as the versions do.
    let names = ["TLSv1.2", "TLSv1", "TLSv1.1", "TLSv1.3"];
    let least = address.choice("ssl_min_protocol_version", &names)?;
    let names = ["TLSv1.3", "TLSv1", "TLSv1.1", "TLSv1.2"];
    let allowed = least..=address.choice("ssl_max_protocol_version", &names)?;

    let known = [("TLSv1.3", &TLS13), ("TLSv1.2", &TLS12)];
    Ok(known.into_iter().filter(|(name, _)| allowed.contains(name)).map(|own| own.1).collect())
}

/// `with_client_auth_cert` would refuse a certificate of version 1.
fn own_key(address: &Address) -> SqlResult<Option<Arc<CertifiedKey>>> {
    if certificate_mode(address)? == "disable" {
        return Ok(None);
    }
    let (certificate, key) = match (address.get("sslcert"), address.get("sslkey")) {
        (None, None) => return Ok(None),
        (Some(certificate), Some(key)) => (Path::new(certificate), Path::new(key)),
        _ => return Err(lost("sslcert and sslkey go together")),
    };

    let key = files::key(key).map_err(lost)?;
    let key = provider().key_provider.load_private_key(key).map_err(lost)?;
    Ok(Some(Arc::new(CertifiedKey::new(files::certificates(certificate).map_err(lost)?, key))))
}
