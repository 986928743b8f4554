//! Finds the commit for `sharddb --version`: in `SOURCE_COMMIT`, in `commit.txt`, which `git archive`
//! fills in, or in git. Cargo runs this again only when one of them changes.

use std::path::Path;
use std::process::Command;

fn main() {
    let commit = given().or_else(archived).or_else(checked_out);
    println!("cargo::rustc-env=BUILD_COMMIT={:.8}", commit.as_deref().unwrap_or("unknown"));
}

fn given() -> Option<String> {
    println!("cargo::rerun-if-env-changed=SOURCE_COMMIT");
    let text = std::env::var("SOURCE_COMMIT").ok().filter(|text| !text.is_empty())?;
    assert!(is_hash(&text), "SOURCE_COMMIT must be 8 or more hex digits, not {text:?}");
    Some(text)
}

fn archived() -> Option<String> {
    let text = std::fs::read_to_string("commit.txt").ok()?;
    println!("cargo::rerun-if-changed=commit.txt");
    is_hash(text.trim()).then_some(text)
}

fn checked_out() -> Option<String> {
    // A repository further up is somebody else's.
    if !Path::new("../.git").exists() {
        return None;
    }

    // A missing path would count as changed at every build. A packed branch has no file until its
    // next commit, so its folder is watched.
    let branch = git(&["symbolic-ref", "HEAD"]);
    for name in ["HEAD", "reftable"].into_iter().chain(branch.as_deref()) {
        let path = git(&["rev-parse", "--git-path", name])?;
        let mut candidates = Path::new(&path).ancestors().take(name.split('/').count());
        if let Some(watched) = candidates.find(|path| path.exists()) {
            println!("cargo::rerun-if-changed={}", watched.display());
        }
    }
    git(&["rev-parse", "HEAD"])
}

fn git(args: &[&str]) -> Option<String> {
    let output = Command::new("git").args(args).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

fn is_hash(text: &str) -> bool {
    text.len() >= 8 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
