//! The shapes of hosted providers.

use super::hba::{Method, Options};
use super::sso::{RelyingParty, SsoError, Subject};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD as BASE64, Engine};
use parking_lot::Mutex;
use ring::signature::{Ed25519KeyPair, KeyPair};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::future::ready;
use std::sync::Arc;

/// A provider on loopback, whose issuer ends with a slash.
struct HostedProvider {
    issuer: String,
    key: Ed25519KeyPair,
    /// One document is its answer at all paths.
    document: Arc<Mutex<Value>>,
}

impl HostedProvider {
    async fn start() -> HostedProvider {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}/", listener.local_addr().unwrap());
        let key = Ed25519KeyPair::from_seed_unchecked(&[7; 32]).unwrap();
        let keys =
            [json!({ "kty": "OKP", "crv": "Ed25519", "x": BASE64.encode(key.public_key()) })];
        let document =
            json!({ "issuer": issuer, "jwks_uri": issuer, "token_endpoint": issuer, "keys": keys });

        let document = Arc::new(Mutex::new(document));
        let served = document.clone();
        let routes =
            axum::Router::new().fallback(move |_: String| ready(served.lock().to_string()));
        tokio::spawn(axum::serve(listener, routes).into_future());
        HostedProvider { issuer, key, document }
    }

    fn party(&self, options: &[&str]) -> RelyingParty {
        let issuer = format!("issuer={}.well-known/openid-configuration", self.issuer);
        let words = [&[&issuer[..], "audience=db", "client_id=console"][..], options].concat();
        let options = Options::parse(Method::Jwt, words.into_iter().map(str::to_owned));
        RelyingParty::parse(&mut options.unwrap()).unwrap()
    }

    fn token(&self, mut claims: Value) -> String {
        let usual = json!({ "iss": self.issuer, "aud": "db", "sub": "ann", "exp": 1_u64 << 40 });
        for (name, value) in usual.as_object().unwrap() {
            claims.as_object_mut().unwrap().entry(name).or_insert(value.clone());
        }
        let parts = [json!({ "alg": "EdDSA" }), claims].map(|part| BASE64.encode(part.to_string()));
        let signed = parts.join(".");
        format!("{signed}.{}", BASE64.encode(self.key.sign(signed.as_bytes())))
    }
}

fn shown(verdict: Result<Subject, SsoError>) -> String {
    match verdict {
        Ok(subject) => format!("{} as {}", subject.identity.name, subject.names.join(", ")),
        Err(SsoError::Denied(reason) | SsoError::Unavailable(reason)) => reason,
    }
}

#[tokio::test]
async fn tokens_of_hosted_providers() {
    let provider = HostedProvider::start().await;
    let cases: [(&[&str], Value, &str); _] = [
        (&[], json!({}), "ann as ann"),
        (&[], json!({ "iss": provider.issuer.trim_end_matches('/') }), "another issuer"),
        (&["scope=api://db/.default"], json!({ "scp": "login" }), "ann as ann"),
        (&["scope=api://db/.default"], json!({ "aud": "mail" }), "another audience"),
        (&["scope=https://db.test/login"], json!({ "scp": "read login" }), "ann as ann"),
        (&["scope=https://db.test/login"], json!({ "scp": "read" }), "lacks the scope"),
        (&["scope=https://db.test/login"], json!({ "scope": "login" }), "lacks the scope"),
        (&["scope=a b", "required_scope=b"], json!({ "scope": "b" }), "ann as ann"),
        (&["scope=a", "required_scope=b"], json!({ "scope": "a" }), "lacks the scope b"),
        (&["claim=groups"], json!({ "groups": "finance" }), "ann as finance"),
        (&["claim=upn"], json!({ "upn": "a@b" }), "a@b as a@b"),
        (&["claim=team", "identity_claim=oid"], json!({ "team": "x", "oid": "7" }), "7 as x"),
        (&["identity_claim=oid"], json!({}), "lacks the claim oid"),
    ];
    for (options, claims, expected) in cases {
        let found = shown(provider.party(options).verify(&provider.token(claims)).await);
        assert!(found.contains(expected), "{options:?}: {found}");
    }
}

#[tokio::test]
async fn the_console_finds_a_claim_in_a_valid_access_token() {
    let provider = HostedProvider::start().await;
    let party = provider.party(&["claim=/realm_access/roles"]);
    let grant = json!({ "code": "c", "verifier": "v", "redirect_uri": "r" });
    let grant = serde_json::from_value(grant).unwrap();

    for (verifier, audience, expected) in [
        ("v", "db", "ann as finance"),
        ("v", "mail", "another audience"),
        ("other", "db", "belongs to another login"),
    ] {
        let id = json!({ "aud": "console", "nonce": BASE64.encode(Sha256::digest(verifier)) });
        let access = json!({ "aud": audience, "realm_access": { "roles": ["finance"] } });
        provider.document.lock()["id_token"] = provider.token(id).into();
        provider.document.lock()["access_token"] = provider.token(access).into();
        let found = shown(party.redeem(&grant).await);
        assert!(found.contains(expected), "{found}");
    }
}
