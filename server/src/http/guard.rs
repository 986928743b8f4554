//! Access control of `/route` and the debug endpoints. They read and write rows without any check by SQL.

use super::{HttpState, Refusal};
use crate::pg::{Openness, Trust};
use axum::http::{HeaderMap, StatusCode, header};
use ctutils::CtEq;
use rpc::{Ends, Origin};
use std::net::IpAddr;

/// Admits callers with the token, and trusted ones whom SQL would let in as a superuser without a password.
///
/// A browser may be trusted too, and any web page can make it send requests. Such a request has an
/// `Origin` header, or a `Host` header with the name of another machine, and is refused.
pub(super) fn check(node: &dyn HttpState, ends: Ends, headers: &HeaderMap) -> Result<(), Refusal> {
    // A node that serves no SQL does not know whether a password is set.
    let is_closed = node.trust() == Trust::Auto
        && node.sql().is_none_or(|server| server.openness() == Openness::Nobody);
    let is_trusted = !is_closed
        && trusts(node, ends)
        && !headers.contains_key(header::ORIGIN)
        && header(headers, header::HOST).is_none_or(is_own_name);

    let bearer = header(headers, header::AUTHORIZATION).and_then(|v| v.strip_prefix("Bearer "));
    let has_token = match (node.token(), bearer) {
        (Some(token), Some(bearer)) => !token.is_empty() && is_same(&token, bearer),
        _ => false,
    };

    if is_trusted || has_token {
        return Ok(());
    }

    // A node that is starting may let the caller in once it knows the roles.
    if node.sql().is_none() && trusts(node, ends) {
        node.ready().map_err(|reason| Refusal(StatusCode::SERVICE_UNAVAILABLE, reason))?;
    }
    let reason =
        "this endpoint is open only to the bearer of http_token, and as far as sql_trust allows";
    Err(Refusal(StatusCode::FORBIDDEN, reason.into()))
}

/// True for a caller that `sql_trust` covers. By default that is only the user of the node, or root.
pub(super) fn trusts(node: &dyn HttpState, ends: Ends) -> bool {
    let trust = node.trust();
    trust.covers(ends.peer.ip()) && (trust != Trust::Auto || ends.origin() == Origin::Owner)
}

pub(super) fn header(headers: &HeaderMap, name: header::HeaderName) -> Option<&str> {
    headers.get(name).and_then(|value| value.to_str().ok())
}

/// True for an IP address or `localhost`, with or without a port.
pub(super) fn is_own_name(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => name,
        _ => host,
    };
    let name = name.trim_start_matches('[').trim_end_matches(']');
    name == "localhost" || name.parse::<IpAddr>().is_ok()
}

/// Compares two texts in a time that does not depend on where they differ. Otherwise a caller could
/// find the token character by character.
fn is_same(left: &str, right: &str) -> bool {
    left.as_bytes().ct_eq(right.as_bytes()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_names() {
        for (host, expected) in [
            ("localhost", true),
            ("localhost:8080", true),
            ("127.0.0.1:8080", true),
            ("[::1]:8080", true),
            ("evil.example:8080", false),
            ("localhost.evil.example", false),
            ("", false),
        ] {
            assert_eq!(is_own_name(host), expected, "{host}");
        }
    }

    #[test]
    fn tokens_are_compared_whole() {
        assert!(is_same("secret", "secret"));
        for other in ["", "secre", "secrets", "sEcret"] {
            assert!(!is_same("secret", other), "{other}");
        }
    }
}
