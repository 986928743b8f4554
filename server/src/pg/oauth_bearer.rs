//! The SASL mechanism OAUTHBEARER (RFC 7628), as PostgreSQL 18 speaks it.
//!
//! A client without a valid token is told where to get one, acknowledges that, and is refused. Then it connects again.

use super::auth::{answer, malformed};
use super::client::Client;
use super::refusal::Refusal;
use super::sso::{Identity, RelyingParty};
use super::sso_login::SsoLogin;
use wire::SaslInitial;

const MECHANISM: &str = "OAUTHBEARER";

pub(super) async fn exchange(
    client: &mut Client,
    login: &SsoLogin<'_>,
    party: &RelyingParty,
) -> Result<Identity, Refusal> {
    let _ = client.out.authentication_sasl(&[MECHANISM]);
    let SaslInitial { mechanism, mut data } = SaslInitial::decode(&answer(client).await?)?;
    if mechanism != MECHANISM {
        return Err(malformed("client selected an invalid SASL authentication mechanism"));
    }
    if data.is_empty() {
        let _ = client.out.authentication_continue("");
        data = answer(client).await?;
    }

    let verdict = match token(&data).ok_or_else(|| malformed("malformed OAUTHBEARER message"))? {
        "" => Err(Refusal::Discovery(login.failure())),
        token => login.authorize(party.verify(token).await).await,
    };
    if matches!(verdict, Err(Refusal::Discovery(_) | Refusal::Denied(..))) {
        let _ = client.out.authentication_continue(&party.challenge());
        let _ = answer(client).await;
    }
    verdict
}

/// Empty if the client asks for the provider. Neither channel binding nor an authorization identity is supported.
fn token(message: &[u8]) -> Option<&str> {
    let pairs = str::from_utf8(message)
        .ok()?
        .strip_prefix(['n', 'y'])?
        .strip_prefix(",,\x01")?
        .strip_suffix("\x01\x01")?;
    let mut values = pairs.split('\x01').filter_map(|pair| pair.strip_prefix("auth="));
    let value = values.next().filter(|_| values.next().is_none())?;
    if value.is_empty() {
        return Some(value);
    }

    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("Bearer").then(|| token.trim_start_matches(' '))
}
