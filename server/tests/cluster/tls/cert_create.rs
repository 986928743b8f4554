//! `sharddb cert create`.

use super::support::{create, text};
use crate::common::{fails, one_line, succeeds};
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

fn files(dir: &Path) -> BTreeMap<String, Vec<u8>> {
    let entries = std::fs::read_dir(dir).expect("a folder").map(|entry| entry.expect("an entry"));
    let read = |entry: std::fs::DirEntry| {
        (entry.file_name().display().to_string(), std::fs::read(entry.path()).expect("a file"))
    };
    entries.map(read).collect()
}

fn refusal(dir: &Path, args: &[&str]) -> String {
    fails(&[&["cert", "create", "--dir", text(dir)], args].concat()).1
}

#[test]
fn the_key_of_the_authority_stays_in_its_folder() {
    let dir = tempfile::tempdir().expect("a directory");
    let [first, second, user] = ["first", "second", "user"].map(|name| dir.path().join(name));
    let said = create(&first, &["--host", "DB1,10.0.0.1", "[fd00::1]", "--host", "localhost"]);
    assert!(
        said.contains("a node at db1, 10.0.0.1, fd00::1, localhost, 127.0.0.1, ::1,"),
        "{said}"
    );
    assert!(files(&first).keys().eq(["ca.crt", "ca.key", "node.crt", "node.key"]));

    create(&first, &["--host", "db2", "--out", text(&second)]);
    assert!(files(&second).keys().eq(["ca.crt", "node.crt", "node.key"]));
    assert_eq!(files(&second)["ca.crt"], files(&first)["ca.crt"]);
    succeeds(&["cert", "create", "--tls-dir", text(&first), "--user", "ann", "--out", text(&user)]);
    assert!(files(&user).keys().eq(["ca.crt", "client.ann.crt", "client.ann.key"]));

    for key in [first.join("ca.key"), second.join("node.key"), user.join("client.ann.key")] {
        assert_eq!(key.metadata().expect("a file").permissions().mode() & 0o777, 0o600);
    }
    one_line(&refusal(&second, &["--host", "db3"]), "has no ca.key");
    let other = dir.path().join("other");
    one_line(
        &refusal(&other, &["--out", text(&second), "--renew"]),
        "belongs to another authority",
    );
    assert!(!other.exists());
}

#[test]
fn only_a_renewal_replaces_a_certificate() {
    let dir = tempfile::tempdir().expect("a directory");
    create(dir.path(), &["--host", "db1,db2"]);
    let before = files(dir.path());
    assert!(create(dir.path(), &["--host", "db2,db1"]).contains("unchanged"));
    one_line(&refusal(dir.path(), &["--host", "db3", "--user", "ann"]), "--renew");
    assert_eq!(files(dir.path()), before);

    assert!(create(dir.path(), &["--renew"]).contains("a node at db1, db2, localhost"));
    let after = files(dir.path());
    let changed = after.keys().filter(|name| before.get(*name) != after.get(*name));
    assert!(changed.eq(["node.crt", "node.key"]));
}

#[test]
fn wrong_arguments_write_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    for (args, expected) in [
        (["--host", "db1:7433"], "without a port"),
        (["--host", "0.0.0.0"], "that others connect to"),
        (["--host", "db1,,db2"], "--host \"\""),
        (["--user", "../ann"], "without a slash"),
        (["--days", "0"], "--days"),
        (["--tls-dir", text(dir.path())], "either --dir or --tls-dir"),
    ] {
        one_line(&refusal(dir.path(), &args), expected);
    }
    one_line(&fails(&["cert", "create"]).1, "--dir");
    assert!(files(dir.path()).is_empty());
}
