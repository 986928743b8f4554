//! The rules of SQL connections, for a caller of the console.

use super::auth::{has_failed, is_member};
use super::hba::{Applicant, Method};
use super::listener::PgServer;
use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use std::net::IpAddr;
use std::time::Instant;
use types::{SqlError, SqlResult, SqlState, sqlstate};

/// A verifier that no password has. It makes a role without one take as long as any other.
const NO_PASSWORD: &str = "SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

/// Who asks.
pub(crate) struct Caller<'a> {
    pub peer: IpAddr,
    pub user: &'a str,
    pub database: &'a str,
    /// False if another site's page may have made the browser of this address ask.
    pub may_be_trusted: bool,
}

/// What a caller shows.
pub(crate) enum Proof<'a> {
    None,
    Password(&'a str),
    /// The role's stored password at the time of a login. A new one ends that login.
    Earlier(&'a str),
}

impl PgServer {
    /// True if a caller at this address may get in without a password.
    pub(crate) fn trusts(&self, peer: IpAddr) -> bool {
        self.security.hba.trusts(peer)
    }

    /// Answers the stored password that was proved, if one was needed. A password takes milliseconds to check.
    pub(crate) fn admit_to_console(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> SqlResult<Option<String>> {
        self.check_caller(caller, proof).map_err(|refusal| {
            // A page asks first without a password, to learn whether it needs a form.
            if matches!(proof, Proof::Password(_)) {
                refusal.note(caller.peer.into(), &self.metrics);
            }
            let fields =
                refusal.into_fields().unwrap_or_else(|| *fatal(INVALID_AUTHORIZATION, "refused"));
            SqlError::new(
                SqlState::from_code(&fields.code).unwrap_or(sqlstate::INVALID_PASSWORD),
                fields.message,
            )
        })
    }

    fn check_caller(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> Result<Option<String>, Refusal> {
        let Caller { peer, user, database, may_be_trusted } = *caller;
        let is_encrypted = self.security.certificates.is_some();
        let applicant = Applicant {
            peer: peer.into(),
            user,
            database,
            is_encrypted,
            is_member_of: &|role| is_member(self, user, role),
        };
        let method = match self.security.hba.decide(&applicant)? {
            (Method::Trust, None) if may_be_trusted => return Ok(None),
            (Method::Cert, _) | (_, Some(_)) => {
                return Err(Refusal::Certificate(fatal(
                    INVALID_AUTHORIZATION,
                    "the rules ask for a client certificate, which the console cannot check",
                )));
            }
            (method, None) => method,
        };

        let stored = self
            .engine
            .password_of(user)
            .filter(|stored| method != Method::Scram || !sql::auth::md5::is_stored(stored));
        let is_proved = match proof {
            Proof::None => false,
            Proof::Earlier(earlier) => stored.as_deref() == Some(earlier),
            Proof::Password(_) if !self.throttle.allows(peer, user, Instant::now()) => {
                return Err(Refusal::Rate);
            }
            Proof::Password(password) => {
                sql::auth::is_password(stored.as_deref().unwrap_or(NO_PASSWORD), user, password)
            }
        };
        if !is_proved && matches!(proof, Proof::Password(_)) {
            self.throttle.count(peer, user, Instant::now());
        }
        if is_proved {
            Ok(stored)
        } else {
            Err(Refusal::Password(fatal("28P01", has_failed("password", user))))
        }
    }
}
