//! Command tags.

use std::io::Write;

/// What CommandComplete says.
pub(crate) enum CommandTag {
    /// Such as `INSERT 0` and the number of rows.
    Counted(&'static str, u64),
    Text(String),
}

impl CommandTag {
    /// The rows that it tells of.
    pub(crate) fn rows(&self) -> u64 {
        match self {
            CommandTag::Counted(_, rows) => *rows,
            CommandTag::Text(text) => {
                text.rsplit(' ').next().and_then(|rows| rows.parse().ok()).unwrap_or(0)
            }
        }
    }

    pub(crate) fn with_text(&self, take: impl FnOnce(&str)) {
        match self {
            CommandTag::Counted(command, rows) => {
                let mut out = std::io::Cursor::new([0; 32]);
                write!(out, "{command} {rows}").expect("room for a command and twenty digits");
                take(str::from_utf8(&out.get_ref()[..out.position() as usize]).expect("a text"));
            }
            CommandTag::Text(text) => take(text),
        }
    }
}
