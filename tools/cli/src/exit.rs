//! How commands report: results on standard output, failures as one line on standard error with a
//! non-zero exit code.

use std::io::Write;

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

/// The first paragraph of an error text of `clap`. The rest holds tips and usage.
pub fn first_paragraph(text: &str) -> String {
    let lines = text.lines().map(str::trim).take_while(|line| !line.is_empty());
    let line = lines.collect::<Vec<_>>().join(" ");

    // `print_error` writes the name of the program in this place.
    line.strip_prefix("error: ").unwrap_or(&line).to_owned()
}

/// Prints a line on standard output at once: scripts wait for it.
pub fn print_line(line: &str) {
    let mut out = std::io::stdout().lock();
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
        assert_eq!(first_paragraph(text), line);
    }
}
