//! The clients of LDAP directories and OpenID providers. They know nothing of roles or connections.

mod failover;
mod jwt;
mod ldap;
mod oidc;
mod provider;

pub(super) use ldap::Directory;
pub(crate) use oidc::{AuthorizationRequest, Grant};
pub(super) use oidc::{RelyingParty, Subject};

use std::sync::Arc;
use std::time::Duration;

/// Time limit for one server's answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Who checks the clients of a rule.
pub(super) enum Authority {
    Ldap(Directory),
    Oidc(RelyingParty),
}

/// The reasons go to the log, never to the client.
#[derive(Clone, Debug)]
pub(super) enum SsoError {
    Denied(String),
    /// No verdict, so it does not count as a wrong password.
    Unavailable(String),
}

impl SsoError {
    /// With all causes: the outermost one rarely names the fault.
    fn unavailable(error: impl std::error::Error) -> SsoError {
        let causes = std::iter::successors(error.source(), |cause| (*cause).source());
        SsoError::Unavailable(
            causes.fold(error.to_string(), |all, cause| format!("{all}: {cause}")),
        )
    }
}

/// Whom an authority has vouched for.
pub(super) struct Identity {
    pub(super) name: String,
    /// The end of the token, in seconds since 1970.
    pub(super) expiry: Option<u64>,
}

/// The clients of LDAP and HTTP take their cryptography from the process.
pub(crate) fn install_tls_provider() {
    // It fails if there is one already.
    let _ = Arc::unwrap_or_clone(::cli::tls::provider()).install_default();
}
