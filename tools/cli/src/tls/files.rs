//! Reads certificates and keys from PEM files.

use crate::exit::Failure;
use rustls::RootCertStore;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use sha2::{Digest, Sha256};
use std::fmt::Display;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

pub(crate) const AUTHORITIES: &str = "ca.crt";
pub(crate) const CERTIFICATE: &str = "node.crt";
pub(crate) const KEY: &str = "node.key";
pub(super) const CLIENT_AUTHORITIES: &str = "client-ca.crt";
pub(super) const NODE_AUTHORITIES: &str = "node-ca.crt";

/// The names of the node's certificate and key: ours, or else those of a Kubernetes secret.
pub(super) fn of_node(dir: &Path) -> [&'static str; 2] {
    match !dir.join(CERTIFICATE).exists() && dir.join("tls.crt").exists() {
        true => ["tls.crt", "tls.key"],
        false => [CERTIFICATE, KEY],
    }
}

/// It changes with the contents of a node's files. Their times do not tell that behind symbolic links.
pub(super) fn digest(dir: &Path) -> [u8; 32] {
    let mut all = Sha256::new();
    for name in of_node(dir).into_iter().chain([AUTHORITIES, CLIENT_AUTHORITIES, NODE_AUTHORITIES])
    {
        let file = Some(dir.join(name)).filter(|path| path.is_file());
        all.update(Sha256::digest(
            file.and_then(|path| std::fs::read(path).ok()).unwrap_or_default(),
        ));
    }
    all.finalize().into()
}

/// The files of a SQL user's certificate and key.
pub(crate) fn of_user(dir: &Path, user: &str) -> (PathBuf, PathBuf) {
    (dir.join(format!("client.{user}.crt")), dir.join(format!("client.{user}.key")))
}

/// What is wrong with a file.
pub(crate) fn invalid(path: &Path, reason: impl Display) -> Failure {
    Failure::new(format!("{}: {reason}", path.display()))
}

fn unreadable(path: &Path, error: &std::io::Error) -> Failure {
    Failure::new(format!("cannot read {}: {error}", path.display()))
}

/// The certificates of a file, at least one.
pub(crate) fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Failure> {
    let text = std::fs::read(path).map_err(|error| unreadable(path, &error))?;
    match CertificateDer::pem_slice_iter(&text).collect::<Result<Vec<_>, _>>() {
        Ok(found) if found.is_empty() => Err(invalid(path, "no certificate in PEM format")),
        Ok(found) => Ok(found),
        Err(_) => Err(invalid(path, "damaged PEM format")),
    }
}

/// The certificates of the file at `path` as authorities to trust.
pub(crate) fn roots(
    path: &Path,
    authorities: &[CertificateDer<'static>],
) -> Result<RootCertStore, Failure> {
    let mut roots = RootCertStore::empty();
    for authority in authorities {
        roots.add(authority.clone()).map_err(|_| invalid(path, "damaged certificate"))?;
    }
    Ok(roots)
}

/// The contents of a file that others cannot read.
pub(crate) fn private(path: &Path) -> Result<Vec<u8>, Failure> {
    let file = std::fs::metadata(path).map_err(|error| unreadable(path, &error))?;
    if !file.is_file() {
        return Err(invalid(path, "not a regular file"));
    }
    check_access(file.uid(), file.mode(), rustix::process::geteuid().as_raw())
        .map_err(|reason| invalid(path, reason))?;
    std::fs::read(path).map_err(|error| unreadable(path, &error))
}

/// The key in such a file.
pub(crate) fn key(path: &Path) -> Result<PrivateKeyDer<'static>, Failure> {
    // The errors of the parser quote the file.
    PrivateKeyDer::from_pem_slice(&private(path)?).map_err(|error| match error {
        pem::Error::NoItemsFound => invalid(path, "no unencrypted private key in PEM format"),
        _ => invalid(path, "damaged PEM format, or an encrypted key"),
    })
}

/// PostgreSQL's rule. A key of root may be read by a group: that is how secrets are mounted into containers.
pub(super) fn check_access(owner: u32, mode: u32, user: u32) -> Result<(), &'static str> {
    let forbidden = match owner {
        0 => 0o037,
        _ if owner == user => 0o077,
        _ => return Err("a private key must belong to the user of this process or to root"),
    };
    match mode & forbidden {
        0 => Ok(()),
        _ => Err("others have access to this private key: its mode must be 0600 or less, \
                  or 0640 or less if it belongs to root"),
    }
}
