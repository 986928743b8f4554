//! Rules that keep the source readable and that no lint checks.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Functions of 20 lines and more without a blank line or a comment inside. The number may only
/// fall: give a long function paragraphs, then write the new number here.
const UNBROKEN_FUNCTIONS_MAX: usize = 16;
/// From this length on a function needs paragraphs.
const LONG_FUNCTION_LINES: usize = 20;

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("the server is one folder of the workspace")
}

/// All files below a folder of the repository with this ending, build outputs aside.
fn files(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a readable folder") {
        let path = entry.expect("a directory entry").path();
        let name = path.file_name().expect("a name").to_string_lossy().into_owned();
        if path.is_dir() {
            if !name.starts_with('.')
                && !["target", "sharddb-data", "node_modules"].contains(&&*name)
            {
                found.extend(files(&path, ending));
            }
        } else if name.ends_with(ending) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// Source files of the crates, without tests.
fn sources() -> Vec<PathBuf> {
    let is_source = |path: &PathBuf| {
        let parts: BTreeSet<_> = path.iter().map(|part| part.to_string_lossy()).collect();
        parts.contains("src")
            && !parts.contains("tests")
            && !path.to_string_lossy().ends_with("tests.rs")
    };
    files(root(), ".rs").into_iter().filter(is_source).collect()
}

/// The functions of a source file that are long and have neither a blank line nor a comment inside.
///
/// The file is formatted: a function begins with a line that contains `fn`, and ends with the first
/// `}` that is indented as that line.
fn unbroken_functions(source: &str) -> Vec<&str> {
    // Tests stand at the end of a file.
    let source = source.split("#[cfg(test)]").next().unwrap_or_default();
    let lines: Vec<&str> = source.lines().collect();
    let mut found = Vec::new();
    for (start, line) in lines.iter().enumerate() {
        let code = line.trim_start();
        let is_function = code.split("fn ").next().is_some_and(|before| {
            let words = ["pub", "pub(crate)", "pub(super)", "async", "const", "unsafe"];
            before.len() < code.len() && before.split_whitespace().all(|word| words.contains(&word))
        });
        if !is_function {
            continue;
        }

        let indent = line.len() - code.len();
        let is_end = |line: &&str| line.len() == indent + 1 && line.ends_with('}');
        let Some(length) = lines[start..].iter().position(is_end) else { continue };
        let body = &lines[start..start + length];
        let is_broken = |line: &&str| line.is_empty() || line.trim_start().starts_with("//");
        if length + 1 >= LONG_FUNCTION_LINES && !body.iter().any(is_broken) {
            found.push(code);
        }
    }
    found
}

#[test]
fn long_functions_have_paragraphs() {
    let count: usize = sources()
        .iter()
        .map(|path| unbroken_functions(&fs::read_to_string(path).expect("a readable file")).len())
        .sum();
    assert!(
        count <= UNBROKEN_FUNCTIONS_MAX,
        "{count} functions of {LONG_FUNCTION_LINES} lines and more have no paragraph, \
         {UNBROKEN_FUNCTIONS_MAX} had none before"
    );
}

#[test]
fn every_file_says_what_it_is_for() {
    for path in sources() {
        let source = fs::read_to_string(&path).expect("a readable file");
        assert!(source.starts_with("//! "), "{} has no module documentation", path.display());
    }
}

/// Documents name files in backticks: `server/src/pg/dispatch.rs`. They must exist.
#[test]
fn files_that_documents_name_exist() {
    let folders: BTreeSet<String> = fs::read_dir(root())
        .expect("a readable folder")
        .map(|entry| entry.expect("a directory entry").file_name().to_string_lossy().into_owned())
        .collect();
    for document in files(root(), ".md") {
        let text = fs::read_to_string(&document).expect("a readable file");
        for name in text.split('`').skip(1).step_by(2) {
            let is_path = name.split_once('/').is_some_and(|(first, rest)| {
                folders.contains(first) && !rest.contains([' ', '*', '{', '<', '$'])
            });
            assert!(
                !is_path || root().join(name).exists(),
                "{} names {name}, which does not exist",
                document.display()
            );
        }
    }
}
