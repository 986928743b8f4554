//! What is stored of a password, and the computations over it.

use super::scram::MECHANISM;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use pbkdf2::pbkdf2_hmac_array;
use sha2::{Digest, Sha256};

/// How often a password is hashed.
pub(super) const ITERATIONS: u32 = 4096;

pub(super) type Hash = [u8; 32];

/// What is kept of a password.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Verifier {
    pub(super) iterations: u32,
    pub(super) salt: Vec<u8>,
    pub(super) stored_key: Hash,
    pub(super) server_key: Hash,
}

/// The text that is kept of a password.
pub(crate) fn verifier(password: &str, salt: &[u8]) -> String {
    let verifier = Verifier::new(password, salt, ITERATIONS);
    let encode = |bytes: &[u8]| STANDARD.encode(bytes);
    format!(
        "{MECHANISM}${ITERATIONS}:{}${}:{}",
        encode(salt),
        encode(&verifier.stored_key),
        encode(&verifier.server_key)
    )
}

/// True for a text that was made by [`verifier`], here or by PostgreSQL.
pub(crate) fn is_verifier(text: &str) -> bool {
    Verifier::parse(text).is_some()
}

/// True if a text was made of this password.
pub(crate) fn is_verifier_of(text: &str, password: &str) -> bool {
    Verifier::parse(text)
        .is_some_and(|known| known == Verifier::new(password, &known.salt, known.iterations))
}

impl Verifier {
    fn new(password: &str, salt: &[u8], iterations: u32) -> Verifier {
        // As PostgreSQL does, a password that the preparation refuses is taken as it is.
        let prepared = stringprep::saslprep(password).unwrap_or(password.into());
        let salted: Hash = pbkdf2_hmac_array::<Sha256, 32>(prepared.as_bytes(), salt, iterations);
        Verifier {
            iterations,
            salt: salt.to_vec(),
            stored_key: Sha256::digest(hmac(&salted, &[b"Client Key"])).into(),
            server_key: hmac(&salted, &[b"Server Key"]),
        }
    }

    pub(super) fn parse(text: &str) -> Option<Verifier> {
        // PostgreSQL keeps `SCRAM-SHA-256$iterations:salt$stored key:server key`.
        let mut parts = text.strip_prefix(MECHANISM)?.strip_prefix('$')?.split('$');
        let (first, second) = (parts.next()?, parts.next()?);
        let ((iterations, salt), (stored_key, server_key)) =
            (first.split_once(':')?, second.split_once(':')?);

        let key = |text: &str| -> Option<Hash> { STANDARD.decode(text).ok()?.try_into().ok() };
        parts.next().is_none().then_some(Verifier {
            iterations: iterations.parse().ok()?,
            salt: STANDARD.decode(salt).ok()?,
            stored_key: key(stored_key)?,
            server_key: key(server_key)?,
        })
    }
}

pub(super) fn hmac(key: &[u8], message: &[&[u8]]) -> Hash {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes a key of any length");
    message.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().into()
}

pub(super) fn xor(a: Hash, b: Hash) -> Hash {
    std::array::from_fn(|at| a[at] ^ b[at])
}
