//! Who may import whom inside of `sql`: a folder imports its own tier and lower ones.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// The folders of `sql/session/src`, lowest tier first. ARCHITECTURE.md says what they hold.
const TIERS: &[&[&str]] = &[
    &["common", "auth", "extensions"],
    &[
        "state",
        "transaction",
        "resolve",
        "locks",
        "monitor",
        "audit",
        "access",
        "depend",
        "deparse",
        "load",
        "delegation",
        "foreign",
    ],
    &["prepare", "execute", "portal", "routine", "utility", "copy", "logical"],
    &["session", "scheduler"],
];

/// Files that still import a higher tier, with the folder that they import. The list only shrinks.
const UPWARD: &[(&str, &str)] = &[
    // A session, its engine and its transaction own state of the statements that run in them.
    ("resolve/statement_context.rs", "routine"),
    ("state/engine.rs", "prepare"),
    ("state/engine.rs", "routine"),
    ("state/session_state.rs", "portal"),
    ("state/session_state.rs", "prepare"),
    ("state/session_state.rs", "routine"),
    ("transaction/mod.rs", "routine"),
    // The catalog includes the session's functions.
    ("resolve/catalog_view.rs", "routine"),
    // The condition of a domain may call functions of users.
    ("resolve/object_names.rs", "execute"),
];

fn tier_of(folder: &str) -> Option<usize> {
    TIERS.iter().position(|tier| tier.contains(&folder))
}

/// All source files below a folder of `sql/session/src`, by their paths from there.
fn sources(folder: &str) -> Vec<(String, String)> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../sql/session/src").join(folder);
    let mut found = Vec::new();
    for entry in fs::read_dir(path).expect("a readable folder") {
        let entry = entry.expect("a directory entry");
        let name = format!("{folder}{}", entry.file_name().to_string_lossy());
        if entry.path().is_dir() {
            found.extend(sources(&format!("{name}/")));
        } else if name.ends_with(".rs") && name != "lib.rs" {
            found.push((name, fs::read_to_string(entry.path()).expect("a readable file")));
        }
    }
    found
}

/// The first names of the paths in `a::b`, or in a group such as `{a::{b, c}, d}`.
fn first_names(tree: &str) -> Vec<&str> {
    fn first_name(path: &str) -> &str {
        let mut words = path.trim_start().split(|c: char| !c.is_alphanumeric() && c != '_');
        words.next().unwrap_or_default()
    }
    if !tree.starts_with('{') {
        return vec![first_name(tree)];
    }

    let mut names = Vec::new();
    let mut depth = 0;
    for (at, c) in tree.char_indices() {
        depth += i32::from(c == '{') - i32::from(c == '}');
        match (depth, c) {
            (0, _) => break,
            (1, '{' | ',') => names.push(first_name(&tree[at + 1..])),
            _ => {}
        }
    }
    names.retain(|name| !name.is_empty());
    names
}

/// What a file names at the root of the crate, outside of comments.
fn imports(file: &str, source: &str) -> BTreeSet<String> {
    let lines = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = lines.collect::<Vec<_>>().join("\n");
    let after = |prefix: &str| code.split(prefix).skip(1).flat_map(first_names).collect::<Vec<_>>();

    // Enough `super`s lead to the root, too. In an inline module the same ones stop short of it.
    let depth = file.trim_end_matches("/mod.rs").split('/').count();
    let mut relative = after(&"super::".repeat(depth));
    relative.retain(|name| tier_of(name).is_some());
    after("crate::").into_iter().chain(relative).map(str::to_owned).collect()
}

#[test]
fn folders_import_no_higher_tier() {
    let mut upward = BTreeSet::new();
    for (file, source) in sources("") {
        let folder = file.split('/').next().expect("a first part");
        let own = tier_of(folder).unwrap_or_else(|| panic!("{folder} is in no tier"));
        for name in imports(&file, &source) {
            // A re-export of `lib.rs` would hide the tier.
            let tier = tier_of(&name);
            if tier.unwrap_or_else(|| panic!("{file} must import {name} from its folder")) > own {
                upward.insert((file.clone(), name));
            }
        }
    }

    let listed = UPWARD.iter().map(|(file, folder)| ((*file).to_owned(), (*folder).to_owned()));
    let listed: BTreeSet<_> = listed.collect();
    let new: Vec<_> = upward.difference(&listed).collect();
    assert!(new.is_empty(), "these import a higher tier; move down what they need: {new:?}");
    let gone: Vec<_> = listed.difference(&upward).collect();
    assert!(gone.is_empty(), "these edges are gone; take them out of UPWARD: {gone:?}");
}

#[test]
fn imports_are_found_in_all_spellings() {
    let source = "//! See [`crate::session`].\n\
                  use crate::{copy::{a, b},\n    ddl,\n};\n\
                  use super::super::portal::Portal;\n\
                  use super::utility;\n\
                  fn f() { crate::routine::g() }";
    let found = imports("state/engine.rs", source);
    assert_eq!(Vec::from_iter(found), ["copy", "ddl", "portal", "routine"]);
}
