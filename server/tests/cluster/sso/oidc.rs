//! Logins by tokens. The console's tests have the login through the provider's page.

use super::{Server, assert_refused_for, certified, console, curl, psql, start};
use crate::common::{free_ports, signal_child};
use crate::tls::support::{Secured, receive, refusal, send, socket};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::process::Command;
use std::time::SystemTime;
use tempfile::TempDir;

const MAPS: &str = r"mail /^(.*)@example\.com$ \1
                     teams finance analyst";

/// A provider, and a node that trusts it.
struct Setup {
    node: Secured,
    provider: Option<Server>,
    port: u16,
    dir: TempDir,
}

impl Setup {
    async fn start() -> Setup {
        let (dir, [port, ..]) = (certified(), free_ports());
        let options =
            format!("issuer=https://127.0.0.1:{port} audience=sharddb scope=\"openid sql\"");
        let rules = format!(
            "host all eve all oauth {options}
             host all bob all jwt {options} claim=email map=mail
             host all analyst all jwt {options} claim=/realm/groups map=teams
             host all all all jwt {options}"
        );

        // The node starts without its provider.
        let node = start(&dir, &rules, MAPS, &["ann", "bob", "eve", "analyst"]).await;
        let mut setup = Setup { node, provider: None, port, dir };
        setup.rotate_keys().await;
        setup
    }

    async fn rotate_keys(&mut self) {
        self.provider = None;
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../tools/oidc-provider/provider.js");
        let mut node = Command::new("node");
        node.arg(script).arg(self.port.to_string()).env("TLS_DIR", self.dir.path());
        self.provider = Some(Server::start(&mut node, self.port).await);
    }

    /// An access token of ann, unless the claims say otherwise.
    fn token(&self, algorithm: &str, claims: Value) -> String {
        let wish = format!("x-token: {}", json!({ "alg": algorithm, "claims": claims }));
        let form = "grant_type=client_credentials&scope=sql&resource=urn:sharddb";
        let url = format!("https://127.0.0.1:{}/token", self.port);
        let answer = curl(&self.dir, &["-u", "ann:secret", "-H", &wish, "-d", form, &url]);
        answer["access_token"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned()
    }

    async fn assert_refused(&self, user: &str, token: &str, reason: &str) {
        let outcome = self.node.connect(&format!("user={user} password='{token}'")).await;
        assert_eq!(
            refusal(outcome),
            format!("28000 JWT authentication failed for user \"{user}\"")
        );
        assert_refused_for(&self.node, reason);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_valid_token_is_a_password() {
    let setup = Setup::start().await;
    for algorithm in ["RS256", "PS384", "ES256", "EdDSA"] {
        assert_eq!(psql(&setup.node, "ann", &setup.token(algorithm, json!({}))), "jwt:ann");
    }
    let mail =
        setup.token("RS256", json!({ "email": "bob@example.com", "aud": ["other", "sharddb"] }));
    assert_eq!(psql(&setup.node, "bob", &mail), "jwt:bob@example.com");
    let long =
        setup.token("RS256", json!({ "realm": { "groups": ["x".repeat(12_000), "finance"] } }));
    assert_eq!(psql(&setup.node, "analyst", &long), "jwt:ann");

    let now = SystemTime::UNIX_EPOCH.elapsed().expect("a clock").as_secs();
    for (user, claims, reason) in [
        ("ann", json!({ "iss": "https://other.invalid" }), "another issuer"),
        ("ann", json!({ "aud": "other" }), "another audience"),
        ("ann", json!({ "exp": now - 1 }), "has expired"),
        ("ann", json!({ "nbf": now + 3_600 }), "not valid yet"),
        ("ann", json!({ "iss": null }), "lacks the claim iss"),
        ("ann", json!({ "scope": "mail" }), "lacks the scope sql"),
        ("ann", json!({ "sub": "bob" }), "is mapped"),
        ("bob", json!({ "email": "bob@example.com.invalid" }), "is mapped"),
        ("bob", json!({ "email": "all@example.com" }), "is mapped"),
        ("bob", json!({ "email": "bob@example.com", "email_verified": false }), "not verified"),
        ("analyst", json!({ "realm": { "groups": ["analyst"] } }), "is mapped"),
    ] {
        setup.assert_refused(user, &setup.token("RS256", claims), reason).await;
    }

    // The first header is `{"alg":"none"}`.
    let (parts, others): (Vec<_>, Vec<_>) = (mail.split('.').collect(), long.split('.').collect());
    for (token, reason) in [
        (format!("eyJhbGciOiJub25lIn0.{}.", parts[1]), "no signed JWT"),
        (setup.token("HS256", json!({})), "algorithm is not accepted"),
        ([parts[0], parts[1], others[2]].join("."), "signature is wrong"),
        (String::new(), "no signed JWT"),
    ] {
        setup.assert_refused("ann", &token, reason).await;
    }

    // A login of the console ends with its line in the map.
    let login = console(&setup.node, "login", &Value::Null, "analyst", Some(&long));
    let query = || console(&setup.node, "query", &login, "analyst", None);
    assert_eq!(query()["results"][0]["rows"][0][0], "jwt:ann");
    std::fs::write(setup.dir.path().join("pg_ident.conf"), "").expect("writes");
    setup.node.reload().await;
    assert!(query()["reason"].is_string());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_rotate_and_a_silent_provider_blocks_no_other_login() {
    let mut setup = Setup::start().await;
    let old = setup.token("RS256", json!({}));
    assert_eq!(psql(&setup.node, "ann", &old), "jwt:ann");
    setup.rotate_keys().await;
    let new = setup.token("RS256", json!({}));
    assert_eq!(psql(&setup.node, "ann", &new), "jwt:ann");
    setup.assert_refused("ann", &old, "has no key").await;

    signal_child(&setup.provider.as_ref().expect("it runs").0, Signal::STOP);
    let mut waiting = socket(setup.node.cluster.nodes[0].sql);
    send(&mut waiting, "", b"\0\x03\0\0user\0ann\0\0");
    receive(&mut waiting).expect("a question");
    send(&mut waiting, "p", format!("{old}\0").as_bytes());
    assert_eq!(psql(&setup.node, "ann", &new), "jwt:ann");
    setup.node.connect("").await.expect("another method");

    assert!(receive(&mut waiting).expect("an error").1.contains("could not be asked"));
    assert_eq!(setup.node.failed_logins("provider"), Some(1));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn oauthbearer_names_the_provider_and_takes_its_token() {
    let setup = Setup::start().await;
    let show = |auth: &str| {
        let mut stream = socket(setup.node.cluster.nodes[0].sql);
        send(&mut stream, "", b"\0\x03\0\0user\0eve\0database\0postgres\0\0");
        assert_eq!(receive(&mut stream).expect("mechanisms").1, "\0\0\0\nOAUTHBEARER\0\0");
        let data = format!("n,,\x01auth={auth}\x01\x01");
        send(
            &mut stream,
            "p",
            &[&b"OAUTHBEARER\0"[..], &(data.len() as u32).to_be_bytes(), data.as_bytes()].concat(),
        );
        (receive(&mut stream).expect("an answer").1, stream)
    };

    let discovery = format!("https://127.0.0.1:{}/.well-known/openid-configuration", setup.port);
    let expected = json!({ "status": "invalid_token", "openid-configuration": discovery, "scope": "openid sql" });
    for auth in [String::new(), format!("Bearer {}", setup.token("RS256", json!({})))] {
        let (challenge, mut stream) = show(&auth);
        assert_eq!(challenge, format!("\0\0\0\x0b{expected}"));
        send(&mut stream, "p", b"\x01");
        assert!(
            receive(&mut stream)
                .expect("an error")
                .1
                .contains("OAuth bearer authentication failed")
        );
    }
    assert_eq!(setup.node.failed_logins("password"), Some(1));

    let token = setup.token("RS256", json!({ "sub": "eve" }));
    assert_eq!(show(&format!("Bearer {token}")).0, "\0\0\0\0");
    assert!(show(&format!("Basic {token}")).0.contains("malformed OAUTHBEARER message"));
}
