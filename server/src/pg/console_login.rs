//! The rules of SQL connections, for a caller of the console.

use super::auth::{is_member, wrong_password};
use super::hba::{Applicant, Method};
use super::listener::PgServer;
use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use crate::time_slices::beside_tasks;
use std::net::IpAddr;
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
    /// A login, which tells whether it was made with a stored password. A new password ends it.
    Earlier(&'a (dyn Fn(&str) -> bool + Sync)),
}

impl PgServer {
    /// True if a caller at this address may get in without a password.
    pub(crate) fn trusts(&self, peer: IpAddr) -> bool {
        self.security.hba.trusts(peer)
    }

    /// Answers the stored password that was proved, if one was needed.
    pub(crate) async fn admit_to_console(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> SqlResult<Option<String>> {
        self.check_caller(caller, proof).await.map_err(|refusal| {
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

    /// How the caller has to prove its password; `None` if it is trusted.
    fn method_for(&self, caller: &Caller<'_>) -> Result<Option<Method>, Refusal> {
        let Caller { peer, user, database, may_be_trusted } = *caller;
        let is_encrypted = self.security.certificates.is_some();
        let applicant = Applicant {
            peer: peer.into(),
            user,
            database,
            is_encrypted,
            is_member_of: &|role| is_member(self, user, role),
        };

        match self.security.hba.decide(&applicant)? {
            (Method::Trust, None) if may_be_trusted => Ok(None),
            (Method::Cert, _) | (_, Some(_)) => Err(Refusal::Certificate(fatal(
                INVALID_AUTHORIZATION,
                "the rules ask for a client certificate, which the console cannot check",
            ))),
            (method, None) => Ok(Some(method)),
        }
    }

    async fn check_caller(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> Result<Option<String>, Refusal> {
        let Some(method) = self.method_for(caller)? else { return Ok(None) };
        let user = caller.user;
        let stored = self
            .engine
            .password_of(user)
            .filter(|stored| method != Method::Scram || !sql::auth::md5::is_stored(stored));

        match proof {
            Proof::Earlier(was_made_with) if stored.as_deref().is_some_and(was_made_with) => {
                Ok(stored)
            }
            Proof::None | Proof::Earlier(_) => Err(wrong_password(user)),
            Proof::Password(password) => {
                let turn = self.throttle.turn(caller.peer.into(), user).await?;
                let verifier = stored.as_deref().unwrap_or(NO_PASSWORD);
                if !beside_tasks(|| sql::auth::is_password(verifier, user, password)) {
                    return Err(turn.fail(user));
                }
                turn.succeed();
                Ok(stored)
            }
        }
    }
}
