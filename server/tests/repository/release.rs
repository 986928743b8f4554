//! Releases can be told apart, and are built with one compiler.

use std::process::Command;

const VERSION: &str = env!("CARGO_PKG_VERSION");

fn numbers(version: &str) -> Vec<u32> {
    version.split(['.', '-', '+']).take(3).map(|part| part.parse().expect(version)).collect()
}

#[test]
fn the_version_is_above_the_last_release() {
    let mut lines = include_str!("../../../Makefile").lines();
    let released = lines.find_map(|line| line.strip_prefix("RELEASED_VERSION := "));
    let released = released.expect("the Makefile names the last release");
    assert!(numbers(VERSION) > numbers(released), "{released} is released: raise it in Cargo.toml");
}

#[test]
fn the_release_notes_give_the_cluster_version_of_this_release() {
    let start = format!("| [{VERSION}]");
    let row = include_str!("../../../docs/releases.md").lines().find(|row| row.starts_with(&start));
    let row = row.expect("the table of releases has this one");
    assert!(row.contains(&format!(" | {} |", base::Version::LATEST)), "{row}");
}

/// `dist/build` names its packages by the second word.
#[test]
fn the_binary_names_its_version_and_commit() {
    let output = Command::new(env!("CARGO_BIN_EXE_sharddb")).arg("--version").output();
    let line = String::from_utf8(output.expect("sharddb runs").stdout).expect("text");
    assert_eq!(line, format!("sharddb {VERSION} (commit {})\n", env!("BUILD_COMMIT")));
}

/// With another compiler than the profile's, the build would go without the profile and still succeed.
#[test]
fn the_image_and_the_stored_profiles_are_for_the_pinned_compiler() {
    let mut lines = include_str!("../../../rust-toolchain.toml").lines();
    let channel = lines.find_map(|line| line.strip_prefix("channel = ")).expect("a channel");
    let prefix = format!("{}-", channel.trim_matches('"'));

    let dockerfile = include_str!("../../../Dockerfile");
    assert!(
        dockerfile.contains(&format!("\nFROM rust:{prefix}")),
        "the Dockerfile needs {channel}"
    );
    assert!(dockerfile.contains("&& dist/pgo build"), "the image is built with the profile");

    // After a change of the compiler, the folder is absent until the next release.
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../dist/profiles");
    for entry in std::fs::read_dir(folder).into_iter().flatten() {
        let name = entry.expect("a directory entry").file_name().to_string_lossy().into_owned();
        assert!(name.starts_with(&prefix), "{name} is stale: delete it, or run make profile");
    }
}

#[test]
fn the_design_lists_the_gates_of_the_next_version() {
    let value = format!(": Version = Version({});", base::Version::LATEST);
    let mut gates: Vec<&str> = include_str!("../../../cluster/base/src/version.rs")
        .lines()
        .filter_map(|line| line.trim().strip_prefix("pub const ")?.strip_suffix(&value))
        .filter(|name| *name != "LATEST")
        .collect();

    let mut listed: Vec<&str> = include_str!("../../../docs/design/upgrades.md")
        .lines()
        .skip_while(|line| !line.starts_with("| gate |"))
        .take_while(|line| line.starts_with('|'))
        .filter_map(|line| line.strip_prefix("| `")?.split('`').next())
        .collect();
    gates.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, gates);
}
