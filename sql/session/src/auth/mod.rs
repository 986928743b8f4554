//! Passwords: how they are stored, and how a client proves that it knows one.

pub mod md5;
pub mod scram;

use ctutils::CtEq;

/// True if a role's stored password was made of this one.
pub fn is_password(stored: &str, role: &str, password: &str) -> bool {
    match md5::is_stored(stored) {
        true => md5::stored(password, role).as_bytes().ct_eq(stored.as_bytes()).into(),
        false => scram::is_verifier_of(stored, password),
    }
}
