//! Certificates as cert-manager makes them and Kubernetes mounts them: an RSA key in PKCS #1, neither a subject nor
//! extended key usages, and files behind a link that is replaced without a signal.

use crate::common::{Cluster, eventually, fails, one_line, succeeds, value};
use crate::tls::support::{Secured, config, create, ready, text};
use rcgen::{
    CertificateParams, DistinguishedName, Issuer, KeyPair, KeyUsagePurpose, date_time_ymd,
};
use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;
use std::time::{Duration, SystemTime};

const DAY: u64 = 86_400;

fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().expect("a clock").as_secs()
}

fn openssl(args: &[&str]) -> String {
    let output = Command::new("openssl").args(args).output().expect("openssl: see .ci/install");
    String::from_utf8(output.stdout).expect("PEM")
}

/// Replaces the secret in `dir` by one that the authority in `dir/nodes` has signed until `end`.
fn mount(dir: &Path, end: u64) {
    let read = |name: &str| fs::read_to_string(dir.join(name)).expect(name);
    let signer = KeyPair::from_pem(&read("nodes/ca.key")).expect("a key");
    let issuer = Issuer::from_ca_cert_pem(&read("nodes/ca.crt"), signer).expect("an authority");

    let data = tempfile::tempdir_in(dir).expect("a directory").keep();
    let key = data.join("tls.key");
    fs::write(&key, openssl(&["genrsa", "-traditional", "2048"])).expect("writes");
    fs::set_permissions(&key, Permissions::from_mode(0o400)).expect("a mode");
    let key = KeyPair::from_pem(&openssl(&["pkey", "-in", text(&key)])).expect("a key");

    let mut params =
        CertificateParams::new(["localhost", "127.0.0.1"].map(str::to_owned)).expect("names");
    params.distinguished_name = DistinguishedName::new();
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyEncipherment];
    params.not_after = date_time_ymd(1970, 1, 1) + Duration::from_secs(end);
    fs::write(data.join("tls.crt"), params.signed_by(&key, &issuer).expect("signs").pem())
        .expect("writes");
    fs::write(data.join("ca.crt"), read("nodes/ca.crt")).expect("writes");
    fs::write(data.join("client-ca.crt"), read("users/ca.crt")).expect("writes");

    symlink(data, dir.join("..new")).expect("links");
    fs::rename(dir.join("..new"), dir.join("..data")).expect("renames");
}

/// curl asks, since the test's own client refuses an expired certificate.
fn get(node: &Secured, path: &str) -> String {
    let url = format!("https://127.0.0.1:{}{path}", node.cluster.nodes[0].http);
    let output =
        Command::new("curl").args(["--silent", "--insecure", "--noproxy", "*", &url]).output();
    String::from_utf8(output.expect("curl runs").stdout).expect("text")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mounted_secret_serves_expires_and_is_renewed() {
    let dir = tempfile::tempdir().expect("a directory");
    let (root, hba) = (dir.path().to_owned(), dir.path().join("hba"));
    for authority in ["nodes", "users"] {
        create(&root.join(authority), &["--host", "localhost", "--user", "postgres"]);
    }
    mount(&root, now() + 90 * DAY);
    let link = |name: &str| symlink(format!("..data/{name}"), root.join(name)).expect("links");
    ["ca.crt", "tls.crt", "tls.key"].into_iter().for_each(link);
    fs::write(&hba, "hostssl all all all cert").expect("writes");

    let env = [("SHARDDB_TLS_DIR", text(&root)), ("SHARDDB_HBA_FILE", text(&hba))];
    let mut node = Secured { cluster: Cluster::plan(&[None; 3]), dir };
    (0..3).for_each(|i| node.cluster.restart_with(i, &env));
    ready(&node.cluster, 0).await;
    ready(&node.cluster, 2).await;
    let signed_by = |authority: &str| {
        config(&root, Some(root.join(authority).join("postgres")), rustls::ALL_VERSIONS)
    };
    node.connect_with(signed_by("nodes"), "").await.expect("one authority for all");

    link("client-ca.crt");
    node.cluster.logs(0, "the changed certificates were reloaded").await;
    node.connect_with(signed_by("nodes"), "").await.expect_err("users have their own authority");
    let client = node.connect_with(signed_by("users"), "").await.expect("connects");
    check_users_are_no_nodes(&node);

    // A slow node may miss the whole life of a certificate, and then gets another.
    let (mut end, mut life) = (0, 2);
    eventually("it is not ready", async || {
        if now() > end + 1 {
            life *= 2;
            end = now() + life;
            mount(&root, end);
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
        get(&node, "/ready").contains("has expired")
    })
    .await;
    node.cluster.logs(0, "authority has expired").await;

    mount(&root, now() + 90 * DAY);
    node.cluster.kill(2);
    node.cluster.restart_with(2, &env);
    eventually("a node rejoins", async || {
        node.cluster.nodes[2].log().matches("ready: ").count() == 2
    })
    .await;
    eventually("it is ready", async || get(&node, "/ready").contains("\"ok\"")).await;
    node.connect_with(signed_by("users"), "").await.expect("the new certificate verifies");
    assert_eq!(value(&client, "SELECT 1").await, "1");
}

/// The users' authority has signed a certificate with a DNS name and the usage serverAuth.
fn check_users_are_no_nodes(node: &Secured) {
    let (own, address) = (node.path("user"), node.cluster.rpc_address(0));
    create(&node.path("users"), &["--host", "localhost", "--out", text(&own)]);
    let both = ["users/ca.crt", "nodes/ca.crt"].map(|name| fs::read(node.path(name)).expect(name));
    fs::write(own.join("ca.crt"), both.concat()).expect("writes");

    one_line(&fails(&["status", "--join", &address, "--tls-dir", text(&own)]).1, "no node answers");
    succeeds(&["status", "--join", &address, "--tls-dir", text(node.dir.path())]);
}
