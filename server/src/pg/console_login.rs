//! The rules of SQL connections, for a caller of the console.

use super::auth::{is_member, wrong_password};
use super::hba::{Applicant, Method, Rule};
use super::listener::PgServer;
use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use super::sso::{Authority, AuthorizationRequest, Grant, SsoError};
use super::sso_login::SsoLogin;
use super::trust::Openness;
use crate::time_slices::beside_tasks;
use rpc::{Ends, Origin};
use std::net::IpAddr;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlState, sqlstate};

/// A verifier that no password has. It makes a role without one take as long as any other.
const NO_PASSWORD: &str = "SCRAM-SHA-256$4096:AAAAAAAAAAAAAAAAAAAAAA==$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";

/// Who asks.
pub(crate) struct Caller<'a> {
    pub peer: IpAddr,
    pub ends: Ends,
    pub user: &'a str,
    pub database: &'a str,
    /// False if another site's page may have made the browser of this address ask.
    pub may_be_trusted: bool,
}

/// What a caller shows.
pub(crate) enum Proof<'a> {
    None,
    Password(&'a str),
    /// An authorization code of the rule's provider.
    Grant(&'a Grant),
    /// A login, which tells whether it was made with an [`Admission::credential`].
    Earlier(&'a (dyn Fn(&str) -> bool + Sync)),
}

/// What a new proof has established.
pub(crate) struct Admission {
    /// The stored password, or the rule of single sign-on. A login ends when it changes.
    pub credential: String,
    pub system_user: String,
    /// The end of a token, in seconds since 1970.
    pub expiry: Option<u64>,
}

impl PgServer {
    /// True if a caller at this address may get in without a password.
    pub(crate) fn trusts(&self, peer: IpAddr) -> bool {
        self.security.hba.trusts(peer, self.openness())
    }

    /// How far passwords have ended the default trust in this machine.
    pub(crate) fn openness(&self) -> Openness {
        Openness::of(&self.engine.catalog().current())
    }

    /// True if the login form should offer single sign-on.
    pub(crate) fn has_console_provider(&self, peer: IpAddr) -> bool {
        self.security.hba.has_console_provider(peer)
    }

    /// `None` if the caller is trusted, or has logged in before.
    pub(crate) async fn admit_to_console(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> SqlResult<Option<Admission>> {
        self.check_caller(caller, proof).await.map_err(|refusal| {
            // A page asks first without a password, to learn whether it needs a form.
            if matches!(proof, Proof::Password(_) | Proof::Grant(_)) {
                refusal.note(caller.peer.into(), &self.metrics);
            }
            sql_error(refusal)
        })
    }

    /// Begins a login through the provider of the caller's rule.
    pub(crate) async fn authorization_request(
        &self,
        caller: &Caller<'_>,
        redirect_uri: &str,
    ) -> SqlResult<AuthorizationRequest> {
        let rule = self.rule_for(caller).map_err(sql_error)?;
        let Some(party) = rule.console_party() else {
            let message = format!("role \"{}\" does not log in by single sign-on", caller.user);
            return Err(SqlError::new(sqlstate::INVALID_AUTHORIZATION_SPECIFICATION, message));
        };

        let login =
            SsoLogin { server: self, rule: &rule, peer: caller.peer.into(), user: caller.user };
        party.authorization_request(redirect_uri).await.map_err(|error| {
            let (SsoError::Denied(reason) | SsoError::Unavailable(reason)) = error;
            let refusal = login.outage(&reason);
            refusal.note(login.peer, &self.metrics);
            sql_error(refusal)
        })
    }

    fn rule_for(&self, caller: &Caller<'_>) -> Result<Arc<Rule>, Refusal> {
        let Caller { peer, user, database, .. } = *caller;
        let is_encrypted = self.security.certificates.is_some();
        let applicant = Applicant {
            peer: peer.into(),
            user,
            database,
            is_encrypted,
            is_member_of: &|role| is_member(self, user, role),
        };

        let rule = self.security.hba.decide(&applicant)?;
        if rule.client_cert.is_some() {
            let message = "the rules ask for a client certificate, which the console cannot check";
            return Err(Refusal::Certificate(fatal(INVALID_AUTHORIZATION, message)));
        }
        Ok(rule)
    }

    async fn check_caller(
        &self,
        caller: &Caller<'_>,
        proof: &Proof<'_>,
    ) -> Result<Option<Admission>, Refusal> {
        let (rule, peer, user) = (self.rule_for(caller)?, caller.peer.into(), caller.user);
        let is_owner = || caller.ends.origin() == Origin::Owner;
        let method = rule.method_for(&self.engine.catalog().current(), user, is_owner);
        if method == Method::Trust && caller.may_be_trusted {
            return Ok(None);
        }
        if let Some(authority) = &rule.authority {
            return sign_on(&SsoLogin { server: self, rule: &rule, peer, user }, authority, proof)
                .await;
        }

        let stored = self
            .engine
            .password_of(user)
            .filter(|stored| rule.method != Method::Scram || !sql::auth::md5::is_stored(stored));
        match proof {
            Proof::Earlier(was_made_with) if stored.as_deref().is_some_and(was_made_with) => {
                Ok(None)
            }
            Proof::None | Proof::Earlier(_) | Proof::Grant(_) => Err(wrong_password(user)),
            Proof::Password(password) => {
                let turn = self.throttle.turn(peer, user).await?;
                let verifier = stored.as_deref().unwrap_or(NO_PASSWORD);
                if !beside_tasks(|| sql::auth::is_password(verifier, user, password)) {
                    return Err(turn.fail(user));
                }
                turn.succeed();
                let system_user = format!("password:{user}");
                Ok(stored.map(|credential| Admission { credential, system_user, expiry: None }))
            }
        }
    }
}

async fn sign_on(
    login: &SsoLogin<'_>,
    authority: &Authority,
    proof: &Proof<'_>,
) -> Result<Option<Admission>, Refusal> {
    // A new role of the same name inherits no logins.
    let role =
        login.server.engine.catalog().current().role_named(login.user).map_or(0, |role| role.oid);
    let credential = format!("{role} {}", login.rule.fingerprint());

    let identity = match (proof, authority) {
        (Proof::Earlier(was_made_with), _) if was_made_with(&credential) => return Ok(None),
        (Proof::Password(secret), _) => login.check(authority, secret).await?,
        (Proof::Grant(grant), Authority::Oidc(party)) => {
            login.authorize(party.redeem(grant).await).await?
        }
        _ => return Err(wrong_password(login.user)),
    };
    let system_user = format!("{}:{}", login.rule.method.keyword(), identity.name);
    Ok(Some(Admission { credential, system_user, expiry: identity.expiry }))
}

/// The page shows only the message.
fn sql_error(refusal: Refusal) -> SqlError {
    let fields = refusal.into_fields().unwrap_or_else(|| *fatal(INVALID_AUTHORIZATION, "refused"));
    let code = SqlState::from_code(&fields.code).unwrap_or(sqlstate::INVALID_PASSWORD);
    match &fields.detail {
        Some(detail) => SqlError::new(code, format!("{}. {detail}", fields.message)),
        None => SqlError::new(code, fields.message),
    }
}
