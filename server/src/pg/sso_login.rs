//! A login by single sign-on: asks the authority of its rule, maps the answer to the role, and throttles failures.

use super::auth::{has_failed, is_member};
use super::hba::{Method, Rule};
use super::listener::PgServer;
use super::peer::Peer;
use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use super::sso::{Authority, Directory, Identity, SsoError, Subject};
use super::throttle::Turn;
use tokio::time::{Instant, timeout_at};
use wire::ErrorFields;

/// One attempt to log in, on the SQL port or in the console.
pub(super) struct SsoLogin<'a> {
    pub(super) server: &'a PgServer,
    pub(super) rule: &'a Rule,
    pub(super) peer: Peer,
    pub(super) user: &'a str,
}

impl SsoLogin<'_> {
    /// `secret`: a password of the directory, or a token.
    pub(super) async fn check(
        &self,
        authority: &Authority,
        secret: &str,
    ) -> Result<Identity, Refusal> {
        match authority {
            Authority::Ldap(directory) => self.bind(directory, secret).await,
            Authority::Oidc(party) => self.authorize(party.verify(secret).await).await,
        }
    }

    async fn bind(&self, directory: &Directory, password: &str) -> Result<Identity, Refusal> {
        // The client is to hear of the outage before its login times out.
        let deadline = Instant::now() + self.server.authentication_timeout * 9 / 10;
        let turn = timeout_at(deadline, self.server.throttle.turn(self.peer, self.user)).await;
        let mut turn =
            turn.map_err(|_| self.outage("earlier binds of the role take too long"))??;
        turn.leave_line();

        // A directory ignores case and blanks, so other spellings of a name would escape the throttle.
        let has_role = self.server.engine.catalog().current().role_named(self.user).is_some();
        let bound = match has_role {
            true => directory.authenticate(self.user, password, deadline).await,
            false => Err(SsoError::Denied("the role does not exist".into())),
        };

        match bound {
            Ok(name) => {
                turn.succeed();
                Ok(Identity { name, expiry: None })
            }
            Err(SsoError::Denied(reason)) => Err(self.deny(turn, &reason)),
            Err(SsoError::Unavailable(reason)) => Err(self.outage(&reason)),
        }
    }

    /// Maps the subject of a token to the role. Tokens cannot be guessed, so only bad ones wait for the throttle.
    pub(super) async fn authorize(
        &self,
        verified: Result<Subject, SsoError>,
    ) -> Result<Identity, Refusal> {
        let is_mapped = |name: &String| {
            self.rule.maps(name, self.user, &|role| is_member(self.server, self.user, role))
        };
        let reason = match verified {
            Ok(subject) if subject.names.iter().any(is_mapped) => return Ok(subject.identity),
            Ok(subject) => format!("none of {:?} is mapped to the role", subject.names),
            Err(SsoError::Denied(reason)) => reason,
            Err(SsoError::Unavailable(reason)) => return Err(self.outage(&reason)),
        };
        Err(self.deny(self.server.throttle.turn(self.peer, self.user).await?, &reason))
    }

    fn deny(&self, turn: Turn<'_>, reason: &str) -> Refusal {
        match turn.fail(self.user) {
            Refusal::Password(_) => Refusal::Denied(self.failure(), reason.to_owned()),
            over_limit => over_limit,
        }
    }

    pub(super) fn outage(&self, reason: &str) -> Refusal {
        let mut fields = self.failure();
        fields.detail =
            Some("The identity provider could not be asked. The server's log says why.".into());
        Refusal::Provider(fields, reason.to_owned())
    }

    pub(super) fn failure(&self) -> Box<ErrorFields> {
        let method = match self.rule.method {
            Method::Ldap => "LDAP",
            Method::OAuth => "OAuth bearer",
            _ => "JWT",
        };
        fatal(INVALID_AUTHORIZATION, has_failed(method, self.user))
    }
}
