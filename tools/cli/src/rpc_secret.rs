//! The file with the secrets of a cluster that has no certificates.

use crate::exit::Failure;
use crate::tls::files::{invalid, private};
use rpc::Secret;
use std::path::Path;

/// A handshake has room for the proofs of only so many. Two are enough to replace a secret.
const SECRETS_MAX: usize = 8;

/// Reads a file that has one secret a line, and that others cannot read.
pub fn read(path: &Path) -> Result<Vec<Secret>, Failure> {
    let text = String::from_utf8(private(path)?).map_err(|_| invalid(path, "not a text"))?;
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    let secrets = lines.map(Secret::new).collect::<Option<Vec<_>>>();
    secrets.filter(|all| (1..=SECRETS_MAX).contains(&all.len())).ok_or_else(|| {
        let bytes = Secret::BYTES_MIN;
        invalid(
            path,
            format!("it must have 1 to {SECRETS_MAX} lines of at least {bytes} characters"),
        )
    })
}
