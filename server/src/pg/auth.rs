//! Clients prove who they are, in the way that their rule asks for: by a certificate, by the user of their process, by
//! [single sign-on](super::sso), or by the password of their role with SCRAM-SHA-256 or MD5.
//!
//! ```text
//! client                                  server
//!                                         AuthenticationSASL        the methods
//! SASLInitialResponse  its nonce
//!                                         AuthenticationSASLContinue  nonce, salt
//! SASLResponse         its proof
//!                                         AuthenticationSASLFinal   the server's own proof
//! ```
//!
//! Every failure ends the connection, and says no more than that it has failed.

use super::client::Client;
use super::hba::{Applicant, ClientCert, Method};
use super::listener::PgServer;
use super::oauth_bearer;
use super::peer::Peer;
use super::refusal::{INVALID_AUTHORIZATION, Refusal, fatal};
use super::sso::{Authority, Identity};
use super::sso_login::SsoLogin;
use super::throttle::Turn;
use catalog::Through;
use rpc::{Ends, Origin};
use sql::auth::md5;
use sql::auth::scram::{Binding, Exchange, Failure, MECHANISM, MECHANISM_PLUS};
use std::time::Duration;
use wire::{FrontendEvent, SaslInitial, Startup};

/// SQLSTATE of a wrong password.
const INVALID_PASSWORD: &str = "28P01";
/// SQLSTATE of a breach of the protocol.
const PROTOCOL_VIOLATION: &str = "08P01";

/// How long a login waits on a node that is cut off: an election passes in that time.
const LEASE_PATIENCE: Duration = Duration::from_secs(5);

/// Finds the client's rule, and asks for what that demands. `Ok`: the client is who it says, with this SYSTEM_USER.
pub(super) async fn admit(
    client: &mut Client,
    peer: Peer,
    server: &PgServer,
    startup: &Startup,
) -> Result<Option<String>, Refusal> {
    // A session outlasts the outage, so a password that has been changed meanwhile must not begin one.
    if !server.engine.catalog().wait_for_lease(LEASE_PATIENCE).await {
        return Err(Refusal::CutOff);
    }

    let user = startup.user.as_str();
    let database = if startup.database.is_empty() { user } else { &startup.database };
    let rule = server.security.hba.decide(&Applicant {
        peer,
        user,
        database,
        is_encrypted: client.tls().is_some(),
        is_member_of: &|role| is_member(server, user, role),
    })?;
    let is_owner = || origin(client, peer) == Some(Origin::Owner);
    let method = rule.method_for(&server.engine.catalog().current(), user, is_owner);
    let client_cert = rule.client_cert;
    let is_mapped = |name: &str| rule.maps(name, user, &|role| is_member(server, user, role));

    let certificate = client_cert.and_then(|_| client.tls()?.client());
    if client_cert.is_some() && certificate.is_none() {
        let message = "connection requires a valid client certificate";
        return Err(Refusal::Certificate(fatal(INVALID_AUTHORIZATION, message)));
    }

    // Another user's certificate is refused before it can be used to try passwords.
    let name = certificate.as_ref().and_then(|certificate| certificate.common_name.as_deref());
    if client_cert == Some(ClientCert::VerifyFull) && !name.is_some_and(is_mapped) {
        let (code, what) = match method {
            Method::Trust => (INVALID_AUTHORIZATION, "\"trust\""),
            Method::Scram | Method::Md5 => (INVALID_PASSWORD, "password"),
            _ => (INVALID_AUTHORIZATION, "certificate"),
        };
        return Err(Refusal::Certificate(fatal(code, has_failed(what, user))));
    }

    let identity = match method {
        Method::Trust => None,
        Method::Cert => certificate.map(|own| {
            own.subject.rsplit('/').filter(|part| !part.is_empty()).collect::<Vec<_>>().join(",")
        }),
        Method::Scram | Method::Md5 => {
            Login { server, peer, user }.ask(client, method).await?;
            Some(user.to_owned())
        }
        Method::Peer => match peer.system_user().await {
            Some(name) if is_mapped(&name) => Some(name),
            _ => return Err(Refusal::Rule(fatal(INVALID_AUTHORIZATION, has_failed("Peer", user)))),
        },
        Method::Ldap | Method::Jwt | Method::OAuth => {
            let login = SsoLogin { server, rule: &rule, peer, user };
            Some(Box::pin(sign_on(client, &login)).await?.name)
        }
        Method::Reject => unreachable!("the rules have refused the client"),
    };
    Ok(identity.map(|identity| format!("{}:{identity}", method.keyword())))
}

/// `None` for a client behind a load balancer: the socket at the other end is that of the balancer.
fn origin(client: &Client, peer: Peer) -> Option<Origin> {
    match peer {
        Peer::Local(uid) => Some(Origin::of_user(uid)),
        Peer::Host(_) if client.forwarded_for.is_some() => None,
        Peer::Host(_) => client.ends().map(|[peer, local]| Ends { local, peer }.origin()),
    }
}

async fn sign_on(client: &mut Client, login: &SsoLogin<'_>) -> Result<Identity, Refusal> {
    client.input.ask_password();
    let authority = login.rule.authority.as_ref().expect("the method has an authority");
    if let (Method::OAuth, Authority::Oidc(party)) = (login.rule.method, authority) {
        return oauth_bearer::exchange(client, login, party).await;
    }

    client.out.authentication_cleartext();
    let body = answer(client).await?;
    let secret =
        std::ffi::CStr::from_bytes_with_nul(&body).ok().and_then(|text| text.to_str().ok());
    login.check(authority, secret.ok_or_else(|| malformed("invalid password packet"))?).await
}

/// As in PostgreSQL, being a superuser makes no member here.
pub(super) fn is_member(server: &PgServer, user: &str, role: &str) -> bool {
    let catalog = server.engine.catalog().current();
    let both = catalog.role_named(user).zip(catalog.role_named(role));
    both.is_some_and(|(user, role)| catalog.roles_of(user.oid, 0, Through::Any).contains(&role.oid))
}

/// A client that has to know a password.
struct Login<'a> {
    server: &'a PgServer,
    peer: Peer,
    user: &'a str,
}

impl Login<'_> {
    async fn ask(&self, client: &mut Client, method: Method) -> Result<(), Refusal> {
        client.input.ask_password();
        let stored = self.server.engine.password_of(self.user);

        // SCRAM cannot check a password that is stored as an MD5 hash, and fails as for a role without one.
        match stored.as_deref() {
            Some(stored) if method == Method::Md5 && md5::is_stored(stored) => {
                self.by_md5(client, stored).await
            }
            stored => self.by_scram(client, stored).await,
        }
    }

    async fn by_md5(&self, client: &mut Client, stored: &str) -> Result<(), Refusal> {
        let salt: [u8; 4] = rand::random();
        let _ = client.out.authentication_md5(salt);
        let answer = answer(client).await?;
        let turn = self.await_turn(client).await?;
        if !md5::proves(stored, salt, &answer) {
            return Err(turn.fail(self.user));
        }
        turn.succeed();
        Ok(())
    }

    async fn by_scram(&self, client: &mut Client, stored: Option<&str>) -> Result<(), Refusal> {
        // Neither the list of methods nor an answer comes near the longest message.
        let end_point = client.tls().and_then(|tls| tls.end_point()).map(<[u8]>::to_vec);
        let _ = match end_point {
            Some(_) => client.out.authentication_sasl(&[MECHANISM_PLUS, MECHANISM]),
            None => client.out.authentication_sasl(&[MECHANISM]),
        };

        let first = SaslInitial::decode(&answer(client).await?)?;
        let binding = match (&*first.mechanism, &end_point) {
            (MECHANISM_PLUS, Some(data)) => Binding::Chosen(data),
            (MECHANISM, Some(_)) => Binding::Declined,
            (MECHANISM, None) => Binding::NotOffered,
            _ => return Err(malformed("client selected an invalid SASL authentication mechanism")),
        };

        // A role without a password gets the same questions. So a client cannot find out which roles
        // exist.
        let (nonce, seed) = (rand::random::<[u8; 18]>(), &self.server.seed);
        let begun = Exchange::begin(stored, self.user, &first.data, binding, &nonce, seed);
        let (exchange, question) = begun.map_err(|failure| self.refused(failure))?;
        let _ = client.out.authentication_continue(&question);

        let last = answer(client).await?;
        let turn = self.await_turn(client).await?;
        let proof = match exchange.finish(&last) {
            Err(Failure::WrongPassword) => return Err(turn.fail(self.user)),
            outcome => outcome.map_err(|failure| self.refused(failure))?,
        };
        turn.succeed();
        let _ = client.out.authentication_final(&proof);
        Ok(())
    }

    /// A client that gives up leaves the line.
    async fn await_turn(&self, client: &mut Client) -> Result<Turn<'_>, Refusal> {
        tokio::select! {
            biased;
            turn = self.server.throttle.turn(self.peer, self.user) => turn,
            Err(gone) = read_more(client) => Err(gone),
        }
    }

    fn refused(&self, failure: Failure) -> Refusal {
        let (code, message, detail) = match failure {
            Failure::WrongPassword => return wrong_password(self.user),
            Failure::Malformed(detail) => {
                (PROTOCOL_VIOLATION, "malformed SCRAM message", Some(detail))
            }
            Failure::Downgrade => (
                INVALID_AUTHORIZATION,
                "SCRAM channel binding negotiation error",
                Some("The client was not told that the server offers channel binding"),
            ),
            Failure::WrongBinding => {
                (INVALID_AUTHORIZATION, "SCRAM channel binding check failed", None)
            }
        };

        let mut fields = fatal(code, message);
        fields.detail = detail.map(|detail| format!("{detail}."));
        Refusal::Protocol(fields)
    }
}

/// Sends the question, and waits for the answer.
pub(super) async fn answer(client: &mut Client) -> Result<bytes::Bytes, Refusal> {
    client.flush().await?;
    loop {
        match client.input.next_event()? {
            Some(FrontendEvent::Password(body)) => return Ok(body),
            Some(_) => return Err(malformed("expected SASL response")),
            None => read_more(client).await?,
        }
    }
}

pub(super) async fn read_more(client: &mut Client) -> Result<(), Refusal> {
    if client.read().await? { Ok(()) } else { Err(Refusal::Gone) }
}

pub(super) fn wrong_password(user: &str) -> Refusal {
    Refusal::Password(fatal(INVALID_PASSWORD, has_failed("password", user)))
}

pub(super) fn has_failed(method: &str, user: &str) -> String {
    format!("{method} authentication failed for user \"{user}\"")
}

pub(super) fn malformed(message: &'static str) -> Refusal {
    Refusal::Protocol(fatal(PROTOCOL_VIOLATION, message))
}
