//! Command tags.

/// Room for a command and twenty digits.
const TAG_BYTES: usize = 32;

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
                // `write!` would take 400 instructions.
                let (mut out, mut start, mut rest) = ([b' '; TAG_BYTES], TAG_BYTES, *rows);
                while start == TAG_BYTES || rest > 0 {
                    start -= 1;
                    (out[start], rest) = (b'0' + (rest % 10) as u8, rest / 10);
                }

                let tag = &mut out[start - 1 - command.len()..];
                tag[..command.len()].copy_from_slice(command.as_bytes());
                take(str::from_utf8(tag).expect("a text"));
            }
            CommandTag::Text(text) => take(text),
        }
    }
}
