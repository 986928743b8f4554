//! Logins by LDAP.

use super::{Server, assert_refused_for, certified, console, psql, start};
use crate::common::{free_ports, signal_child, value};
use crate::tls::support::refusal;
use rustix::process::Signal;
use serde_json::Value;
use std::process::Command;
use tempfile::TempDir;

const PEOPLE: [&str; 6] = ["ann", "bob", "eve", "ida", "kim", "a,b (c)"];

/// Each has the password `pw-` and the name. Returns the ports of `ldap` and `ldaps`.
async fn slapd(dir: &TempDir) -> (Server, u16, u16) {
    // A bind without a password succeeds, as in Active Directory.
    let (path, [port, tls_port, _]) = (dir.path().display(), free_ports());
    let configuration = format!(
        "include /etc/ldap/schema/core.schema\nallow bind_anon_dn\n\
         TLSCertificateFile {path}/node.crt\nTLSCertificateKeyFile {path}/node.key\n\
         database ldif\nsuffix o=test\ndirectory {path}\n"
    );
    let person = |name: &str| {
        let escaped = name.replace(',', "\\,");
        format!(
            "\ndn: cn={escaped},o=test\nobjectClass: person\nobjectClass: uidObject\ncn: {name}\nuid: {name}\nsn: smith\nuserPassword: pw-{name}\n"
        )
    };
    let entries =
        format!("dn: o=test\nobjectClass: organization\no: test\n{}", PEOPLE.map(person).concat());
    std::fs::write(dir.path().join("slapd.conf"), configuration).expect("writes");
    std::fs::write(dir.path().join("entries"), entries).expect("writes");

    let mut add = Command::new("/usr/sbin/slapadd");
    let added = add
        .current_dir(dir)
        .args(["-f", "slapd.conf", "-l", "entries"])
        .output()
        .expect("run .ci/install sso");
    assert!(added.status.success(), "{added:?}");

    let urls = format!("ldap://127.0.0.1:{port} ldaps://127.0.0.1:{tls_port}");
    let mut slapd = Command::new("/usr/sbin/slapd");
    slapd.current_dir(dir).args(["-d", "0", "-f", "slapd.conf", "-h", &urls]);
    (Server::start(&mut slapd, tls_port).await, port, tls_port)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_directory_checks_passwords_in_each_mode() {
    let dir = certified();
    let (_slapd, port, tls_port) = slapd(&dir).await;
    let ldap = format!("all ldap ldapserver=127.0.0.1 ldapport={port}");
    let rules = format!(
        r#"host all ann,"a,b (c)" {ldap} ldapprefix="cn=" ldapsuffix=",o=test"
           host all bob {ldap} ldaptls=1 ldapbasedn=o=test ldapbinddn="cn=kim,o=test" ldapbindpasswd=pw-kim
           host all eve all ldap ldapurl="ldaps://127.0.0.1:{tls_port}/o=test?cn?sub"
           host all all {ldap} ldapbasedn=o=test ldapsearchfilter="(| (uid=$username) (sn=$username) )""#
    );
    let node =
        start(&dir, &rules, "", &[&PEOPLE[..], &["an*", "x)(uid=ann", "smith"]].concat()).await;
    for name in PEOPLE {
        let expected = format!("ldap:cn={},o=test", name.replace(',', "\\2c"));
        assert_eq!(psql(&node, name, &format!("pw-{name}")), expected);
    }

    for (user, password, reason) in [
        ("ann", "pw-bob", "invalidCredentials"),
        ("bob", "pw-kim", "invalidCredentials"),
        ("ann", "", "the password is empty"),
        ("ida", "", "the password is empty"),
        ("an*", "pw-ann", "no entry matches"),
        ("x)(uid=ann", "pw-ann", "no entry matches"),
        ("smith", "pw-ann", "several entries match"),
        ("ANN", "pw-ann", "the role does not exist"),
    ] {
        let outcome = node.connect(&format!("user='{user}' password='{password}'")).await;
        assert_eq!(
            refusal(outcome),
            format!("28000 LDAP authentication failed for user \"{user}\"")
        );
        assert_refused_for(&node, reason);
    }

    assert!(console(&node, "login", &Value::Null, "ida", Some(""))["token"].is_null());
    let login = console(&node, "login", &Value::Null, "ida", Some("pw-ida"));
    assert_eq!(
        console(&node, "query", &login, "ida", None)["results"][0]["rows"][0][0],
        "ldap:cn=ida,o=test"
    );
    assert!(console(&node, "query", &login, "kim", None)["reason"].is_string());

    let admin = node.connect("").await.expect("connects");
    let options =
        value(&admin, "SELECT options FROM pg_hba_file_rules WHERE line_number = 3").await;
    assert!(
        options.contains("ldapbindpasswd=<redacted>")
            && !node.cluster.nodes[0].log().contains("pw-")
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_server_that_is_untrusted_or_down_is_passed_over() {
    let (dir, other_dir) = (certified(), certified());
    let ((trusted, port, _), (_untrusted, other_port, _)) =
        (slapd(&dir).await, slapd(&other_dir).await);
    let servers = format!("127.0.0.1:{other_port} 127.0.0.1:{port}");
    let rule =
        format!("host all all all ldap ldapserver=\"{servers}\" ldaptls=1 ldapbasedn=o=test");
    let node = start(&dir, &rule, "", &["ann"]).await;
    assert_eq!(psql(&node, "ann", "pw-ann"), "ldap:cn=ann,o=test");

    drop(trusted);
    assert!(psql(&node, "ann", "pw-ann").contains("could not be asked"));
    assert_refused_for(&node, "invalid peer certificate");
    assert_eq!(node.failed_logins("provider"), Some(1));

    std::fs::copy(other_dir.path().join("ca.crt"), dir.path().join("ca.crt")).expect("copies");
    node.reload().await;
    assert_eq!(psql(&node, "ann", "pw-ann"), "ldap:cn=ann,o=test");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_pool_gets_in_while_the_first_server_is_silent() {
    let (dir, other_dir) = (certified(), certified());
    let ((silent, silent_port, _), (_second, port, _)) =
        (slapd(&dir).await, slapd(&other_dir).await);
    signal_child(&silent.0, Signal::STOP);
    let servers = format!("127.0.0.1:{silent_port} 127.0.0.1:{port}");
    let rule = format!("host all all all ldap ldapserver=\"{servers}\" ldapbasedn=o=test");
    let node = start(&dir, &rule, "", &["ann"]).await;

    // More than may fail in a minute.
    let logins = (0..30).map(|_| node.connect("user=ann password=pw-ann"));
    futures::future::try_join_all(logins).await.expect("all get in");
}
