//! Golden scripts: commands, and what they led to.
//!
//! ```text
//! # A comment may stand in front of the commands, or alone.
//! put a 1
//! get a
//! ---
//! a=1
//!
//! get b
//! ---
//! ok
//! ```
//!
//! Blocks are parted by an empty line. `ok` stands where the commands gave no output.

use std::fs;
use std::path::{Path, PathBuf};

/// Runs every script of a folder and compares the output with the one in the file, or writes it
/// there (`UPDATE=1`). `start` makes a fresh state for each script; `run` executes one command, given
/// as words, and returns its output.
pub fn run_scripts<S>(
    folder: &Path,
    start: impl Fn() -> S,
    run: impl Fn(&mut S, &[&str]) -> String,
) {
    let entries = fs::read_dir(folder).unwrap_or_else(|e| panic!("{}: {e}", folder.display()));
    let mut paths: Vec<_> = entries
        .map(|entry| entry.expect("a directory entry").path())
        .filter(|path| path.is_file() && is_chosen(path))
        .collect();
    paths.sort();

    // A wrong folder, or a typing error in FILES, would otherwise look like success.
    assert!(!paths.is_empty(), "no scripts in {}", folder.display());
    run_script_files(paths, start, run);
}

/// The same for these scripts.
pub fn run_script_files<S>(
    paths: impl IntoIterator<Item = PathBuf>,
    start: impl Fn() -> S,
    run: impl Fn(&mut S, &[&str]) -> String,
) {
    // All scripts run, so that one look shows everything that has changed.
    let mut differences = Vec::new();
    for path in paths {
        let expected = fs::read_to_string(&path).expect("a readable script");
        let actual = run_script(&expected, start(), &run);
        if crate::is_update() {
            fs::write(&path, &actual).expect("a writable script");
        } else if actual != expected {
            differences.push(format!("{}, {}", path.display(), difference(&expected, &actual)));
        }
    }
    assert!(differences.is_empty(), "{}\nUPDATE=1 accepts the new output", differences.join("\n"));
}

fn is_chosen(script: &Path) -> bool {
    script.file_stem().is_some_and(|stem| crate::is_chosen(&stem.to_string_lossy()))
}

/// Runs one script; returns its commands with the output of this run.
fn run_script<S>(script: &str, mut state: S, run: &impl Fn(&mut S, &[&str]) -> String) -> String {
    let mut blocks = Vec::new();
    for block in script.split("\n\n").filter(|block| !block.trim().is_empty()) {
        // The old output stands behind `---`. This run replaces it.
        let lines: Vec<&str> = block.trim().lines().take_while(|line| *line != "---").collect();
        let commands: Vec<&&str> = lines.iter().filter(|line| !line.starts_with('#')).collect();

        // A block of comments alone has no output.
        let mut text = format!("{}\n", lines.join("\n"));
        if !commands.is_empty() {
            text.push_str("---\n");
            text.push_str(&output(&mut state, &commands, run));
        }
        blocks.push(text);
    }
    blocks.join("\n")
}

fn output<S>(
    state: &mut S,
    commands: &[&&str],
    run: &impl Fn(&mut S, &[&str]) -> String,
) -> String {
    let mut output = String::new();
    for command in commands {
        let words: Vec<&str> = command.split_whitespace().collect();
        let answer = run(state, &words);
        output.extend(answer.trim_end().lines().map(|line| format!("{line}\n")));
    }

    // The file then shows that the commands ran and had nothing to say.
    if output.is_empty() { "ok\n".to_owned() } else { output }
}

/// The first line that differs, as a reader of the failed test needs it.
fn difference(expected: &str, actual: &str) -> String {
    let pairs = expected.lines().zip(actual.lines()).enumerate();
    match pairs.into_iter().find(|(_, (expected, actual))| expected != actual) {
        Some((at, (expected, actual))) => format!("line {}:\n- {expected}\n+ {actual}", at + 1),
        None => "one output is longer than the other".to_owned(),
    }
}
