//! How commands report: results on standard output, failures as one line on standard error with a
//! non-zero exit code.

use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};

/// Standard output holds nothing but a result in JSON.
static IS_JSON: AtomicBool = AtomicBool::new(false);

/// The reason why a command failed, in one line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct Failure(String);

impl Failure {
    /// A failure with this text. Line breaks become spaces.
    pub fn new(line: impl Into<String>) -> Failure {
        Failure(line.into().replace('\n', " "))
    }
}

impl From<types::SqlError> for Failure {
    fn from(error: types::SqlError) -> Failure {
        Failure::new(
            [Some(&error.message), error.detail.as_ref(), error.hint.as_ref()]
                .into_iter()
                .flatten()
                .cloned()
                .collect::<Vec<_>>()
                .join(": "),
        )
    }
}

impl From<jobs::JobError> for Failure {
    fn from(error: jobs::JobError) -> Failure {
        Failure::new(error.to_string())
    }
}

/// The first paragraph of an error text of `clap`, and what it suggests for a typo.
pub fn complaint(text: &str) -> String {
    let lines = text.lines().map(str::trim).take_while(|line| !line.is_empty());
    let mut line = lines.collect::<Vec<_>>().join(" ");
    let tips = text.lines().filter_map(|line| line.trim().strip_prefix("tip: "));
    line.extend(tips.filter(|tip| tip.contains("similar")).map(|tip| format!("; {tip}")));

    // `print_error` writes the name of the program in this place.
    line.strip_prefix("error: ").unwrap_or(&line).to_owned()
}

pub(crate) fn set_json(is_json: bool) {
    IS_JSON.store(is_json, Ordering::Relaxed);
}

/// Prints a line at once: scripts wait for it. It goes to standard output, unless that is kept for JSON.
pub fn print_line(line: &str) {
    match IS_JSON.load(Ordering::Relaxed) {
        true => write_line(std::io::stderr().lock(), line),
        false => write_line(std::io::stdout().lock(), line),
    }
}

/// Prints the result of a command, in the form that was asked for.
pub(crate) fn print_result(text: &str, json: &serde_json::Value) {
    match IS_JSON.load(Ordering::Relaxed) {
        true => print_json(json),
        false => print_line(text),
    }
}

/// The same for a command that has printed its text line by line.
pub(crate) fn print_json(json: &serde_json::Value) {
    if IS_JSON.load(Ordering::Relaxed) {
        write_line(std::io::stdout().lock(), &json.to_string());
    }
}

fn write_line(mut out: impl Write, line: &str) {
    // If the reader has closed the pipe, the server goes on.
    let _ = writeln!(out, "{line}").and_then(|()| out.flush());
}

/// Prints a line on standard error.
pub fn print_error(line: &str) {
    // If standard error is closed, there is no other place for the message.
    let _ = writeln!(std::io::stderr(), "sharddb: {line}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complaint_about_flags_is_one_line() {
        let text = "error: invalid value 'x' for '--roles <ROLES>'\n  [possible values: meta]\n\n\
                    For more information, try '--help'.\n";
        let line = "invalid value 'x' for '--roles <ROLES>' [possible values: meta]";
        assert_eq!(complaint(text), line);
    }
}
