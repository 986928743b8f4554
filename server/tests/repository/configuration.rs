//! `docs/configuration.md` lists the settings that the code has, and `docs/monitoring.md` its background loops.
//!
//! The server is a binary and the lists of `sql` are private, so the declarations are read from the
//! source. A declaration that is not found fails the test.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A cell of a table that stands for nothing: an empty default, or no flag.
const NONE: &str = "–";

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the workspace")
}

fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The Rust files below a folder, without tests.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(root().join(folder)).expect("a readable folder") {
        let path = entry.expect("a directory entry").path();
        if path.file_stem().is_some_and(|stem| stem == "tests") {
            continue;
        }
        if path.is_dir() {
            found.extend(sources(&path));
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            found.push(path);
        }
    }
    found
}

/// The text between `start` and the next `end`, in the first file below a folder that has `start`.
fn declared(folder: &str, start: &str, end: &str) -> String {
    let found = sources(Path::new(folder)).into_iter().find_map(|path| {
        let source = read(path);
        Some(source.split_once(start)?.1.split_once(end)?.0.to_owned())
    });
    found.unwrap_or_else(|| panic!("no file of {folder} has `{start}`"))
}

/// The string literals of a piece of code without escaped quotes.
fn literals(code: &str) -> Vec<String> {
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    lines.flat_map(|line| line.split('"').skip(1).step_by(2)).map(str::to_owned).collect()
}

/// One column of the table in a section of the page, by the names in its first column.
fn documented(section: &str, column: usize) -> BTreeMap<String, String> {
    let page = read("docs/configuration.md");
    let text = page.split("\n## ").find(|text| text.lines().next() == Some(section));
    let text = text.unwrap_or_else(|| panic!("no section {section}"));

    let mut found = BTreeMap::new();
    for row in text.lines().filter(|line| line.starts_with("| `")) {
        let cells: Vec<&str> = row.split('|').skip(1).map(|c| c.trim().trim_matches('`')).collect();
        let cell = if cells[column] == NONE { "" } else { cells[column] };
        let earlier = found.insert(cells[0].to_owned(), cell.to_owned());
        assert_eq!(earlier, None, "{} is listed twice", cells[0]);
    }
    found
}

fn documented_names(section: &str) -> BTreeSet<String> {
    documented(section, 0).into_keys().collect()
}

#[test]
fn server_settings_are_listed_with_their_defaults() {
    let fields = declared("server/src/settings", "struct Settings {", "\n}");
    let names = fields.lines().filter_map(|line| line.trim().strip_prefix("pub ")?.split_once(':'));
    let names: BTreeSet<String> = names.map(|(name, _)| name.to_owned()).collect();
    assert_eq!(documented_names("Server settings"), names);

    let defaults = literals(&declared("server/src/settings", "const DEFAULTS:", "];"));
    let defaults: BTreeMap<String, String> =
        defaults.as_chunks::<2>().0.iter().map(|pair| (pair[0].clone(), pair[1].clone())).collect();
    assert_eq!(documented("Server settings", 1), defaults);
}

#[test]
fn the_flags_of_start_are_listed() {
    let help = Command::new(env!("CARGO_BIN_EXE_sharddb")).args(["start", "--help"]).output();
    let help = String::from_utf8(help.expect("sharddb runs").stdout).expect("text");

    // `--config` names the file, and is no setting itself.
    let first_words = help.lines().filter_map(|line| line.split_whitespace().next());
    let flags = first_words.filter(|word| word.starts_with("--") && *word != "--config");
    let flags: BTreeMap<String, String> =
        flags.map(|flag| (flag[2..].replace('-', "_"), flag.to_owned())).collect();

    let mut listed = documented("Server settings", 2);
    listed.retain(|_, flag| !flag.is_empty());
    assert_eq!(listed, flags);
}

#[test]
fn cluster_settings_are_listed() {
    // The list names each setting by a constant of `base`, or by a literal.
    let list = declared("sql/session/src", "const SETTINGS: &[Setting] =", "];");
    let names = list.split("name:").skip(1).flat_map(|rest| {
        let name = rest.split(',').next().expect("a name").trim();
        match name.trim_end_matches(".name") {
            name if name.starts_with('"') => literals(name),
            name => literals(&declared("cluster/base/src", &format!("const {name}: "), ";")),
        }
    });
    assert_eq!(documented_names("Cluster settings"), names.collect());

    let seconds =
        declared("cluster/base/src", "GC_RETENTION_DEFAULT: Duration = Duration::from_secs(", ")");
    assert_eq!(documented("Cluster settings", 1)["gc.retention_ms"], format!("{seconds}000"));
}

#[test]
fn session_parameters_are_listed() {
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let names = sources(Path::new("sql/session/src"))
        .into_iter()
        .filter(|path| path.iter().any(|part| part == "guc"))
        .flat_map(|path| literals(&read(path)))
        .filter(|text| text.strip_prefix("sharddb.").is_some_and(|n| !n.is_empty() && is_name(n)));
    let of_database = literals(&declared("catalog/schema/src", "const LEADER_ZONE: ", ";"));
    assert_eq!(documented_names("Session parameters"), names.chain(of_database).collect());

    let shift = declared("sql/session/src", "const TRANSACTION_BYTES_MAX: usize = 1 << ", ";");
    let bytes = 1_u64 << shift.parse::<u32>().expect("a number");
    let defaults = documented("Session parameters", 1);
    assert_eq!(defaults["sharddb.transaction_bytes_max"], bytes.to_string());

    let mebibytes = declared("sql/session/src/state/guc", "const SPILL_BYTES: usize = ", " << 20;");
    assert_eq!(defaults["sharddb.transaction_spill_bytes"], format!("{mebibytes}MB"));
}

#[test]
fn background_loops_are_listed() {
    let mut spawned = BTreeSet::new();
    for folder in ["server/src", "cluster/node/src"] {
        for source in sources(Path::new(folder)).into_iter().map(read) {
            let code = source.split("#[cfg(test)]\nmod tests {").next().expect("a first part");
            let calls = code.split(".spawn(").skip(1);
            let names =
                calls.filter_map(|call| call.trim_start().strip_prefix('"')?.split_once('"'));
            spawned.extend(names.map(|(name, _)| name.to_owned()));
        }
    }

    let page = read("docs/monitoring.md");
    let section = page.split("\n## ").find(|text| text.starts_with("Background loops"));
    let rows = section.expect("the section").lines().filter(|line| line.starts_with('|')).skip(2);
    let cells = rows.map(|row| row.split('|').nth(2).expect("a second column"));
    let listed = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).map(str::to_owned);
    assert_eq!(listed.collect::<BTreeSet<String>>(), spawned);
}
