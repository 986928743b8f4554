//! The certificate authorities of the system, as they are now. ldap3 would read them once in the life of the process.

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};
use std::env;
use std::path::PathBuf;
use std::sync::Arc;

/// Where distributions keep them: the first of these files that exists, and all of these folders.
const FILES: [&str; 6] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/pki/tls/cacert.pem",
    "/etc/ssl/cert.pem",
];
const FOLDERS: [&str; 2] = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

/// Each of them once. What cannot be read is left out.
pub(crate) fn certificates() -> Vec<CertificateDer<'static>> {
    let files = files().into_iter().flat_map(CertificateDer::pem_file_iter);
    let mut all: Vec<_> = files.flat_map(|file| file.map_while(Result::ok)).collect();
    all.sort_by(|one, other| one[..].cmp(&other[..]));
    all.dedup();
    all
}

/// For a client that trusts them.
pub fn client_config() -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(certificates());
    let builder = ClientConfig::builder_with_provider(super::provider())
        .with_safe_default_protocol_versions()
        .expect("the provider has the default versions");
    Arc::new(builder.with_root_certificates(roots).with_no_client_auth())
}

/// The file that has them, for a program that cannot find them by itself.
pub(crate) fn bundle() -> Option<PathBuf> {
    places().0
}

fn files() -> Vec<PathBuf> {
    let (file, folders) = places();
    let entries = folders.into_iter().flat_map(std::fs::read_dir).flatten().flatten();
    entries.map(|entry| entry.path()).filter(|path| path.is_file()).chain(file).collect()
}

/// A file and folders. OpenSSL's variables replace those of the system.
fn places() -> (Option<PathBuf>, Vec<PathBuf>) {
    let mut file = env::var_os("SSL_CERT_FILE").map(PathBuf::from);
    let named = env::var_os("SSL_CERT_DIR").unwrap_or_default();
    let mut folders: Vec<PathBuf> =
        env::split_paths(&named).filter(|path| !path.as_os_str().is_empty()).collect();
    if file.is_none() && folders.is_empty() {
        file = FILES.into_iter().map(PathBuf::from).find(|path| path.exists());
        folders = FOLDERS.map(PathBuf::from).into();
    }
    (file, folders)
}
