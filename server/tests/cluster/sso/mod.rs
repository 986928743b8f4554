//! Single sign-on against slapd and oidc-provider, which `.ci/install sso` installs.

mod ldap;
mod oidc;

use crate::common::{eventually, rows};
use crate::tls::support::{Secured, create, text};
use serde_json::{Value, json};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;

/// Another program's server. Dropping it kills it.
struct Server(Child);

impl Server {
    async fn start(command: &mut Command, port: u16) -> Server {
        let child =
            command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let mut server = Server(child.expect("run .ci/install sso"));
        eventually("the server listens", async || {
            assert_eq!(
                server.0.try_wait().expect("a child"),
                None,
                "run .ci/install sso: {command:?}"
            );
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        })
        .await;
        server
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// A folder with an authority, and a certificate for such a server.
fn certified() -> TempDir {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path(), &["--host", "localhost"]);
    dir
}

/// A node that trusts that authority, and postgres.
async fn start(dir: &TempDir, rules: &str, maps: &str, roles: &[&str]) -> Secured {
    let (ident, authority) = (dir.path().join("pg_ident.conf"), dir.path().join("ca.crt"));
    std::fs::write(&ident, maps).expect("writes");
    let settings = [("SHARDDB_IDENT_FILE", text(&ident)), ("SSL_CERT_FILE", text(&authority))];
    let node = Secured::start(&format!("host all postgres all trust\n{rules}"), &settings).await;

    let admin = node.connect("").await.expect("connects");
    for role in roles {
        rows(&admin, &format!("CREATE ROLE \"{role}\" LOGIN")).await;
    }
    node
}

/// The SYSTEM_USER of psql, or its error.
fn psql(node: &Secured, user: &str, password: &str) -> String {
    let url = format!(
        "host=127.0.0.1 port={} dbname=postgres sslmode=require",
        node.cluster.nodes[0].sql
    );
    let mut psql = Command::new("psql");
    psql.args(["-XAtw", "-c", "SELECT system_user", "-U", user, &url]).env("PGPASSWORD", password);
    let output = psql.output().expect("psql runs");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).trim().to_owned()
}

/// The JSON answer to a request by HTTPS.
fn curl(trusted: &TempDir, arguments: &[&str]) -> Value {
    let mut curl = Command::new("curl");
    curl.args(["-sS", "--noproxy", "*", "--cacert"]).arg(trusted.path().join("ca.crt"));
    let output = curl.args(arguments).output().expect("curl runs");
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
}

/// A request of the console's page.
fn console(node: &Secured, path: &str, login: &Value, user: &str, password: Option<&str>) -> Value {
    let origin = format!("https://127.0.0.1:{}", node.cluster.nodes[0].http);
    let body = json!({ "user": user, "password": password, "database": "postgres", "sql": "SELECT system_user" });
    let bearer = format!("Authorization: Bearer {}", login["token"].as_str().unwrap_or_default());
    let (url, origin) = (format!("{origin}/console/{path}"), format!("Origin: {origin}"));
    curl(&node.dir, &["-H", &origin, "-H", &bearer, "--json", &body.to_string(), &url])
}

/// The log's last refusal has this reason.
fn assert_refused_for(node: &Secured, reason: &str) {
    let log = node.cluster.nodes[0].log();
    let last = log.lines().rfind(|line| line.contains("login refused"));
    assert!(last.is_some_and(|line| line.contains(reason)), "{reason}: {last:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_map_gives_a_certificate_other_roles() {
    let maps = "people ann +staff\nother bob all";
    let dir = certified();
    let node = start(&dir, "hostssl all all all cert map=people", maps, &["ann", "staff"]).await;
    for (shown, user, is_admitted) in
        [("ann", "staff", true), ("ann", "ann", false), ("bob", "staff", false)]
    {
        let outcome = node.connect_with(node.config(Some(shown)), &format!("user={user}")).await;
        assert_eq!(outcome.is_ok(), is_admitted, "{shown} as {user}");
    }

    let listed =
        rows(&node.connect("").await.expect("connects"), "TABLE pg_ident_file_mappings").await;
    assert_eq!(listed[0].join(" "), "1 people ann +staff NULL");
}
