//! Files and paths.

use super::{Kind, TokenMatch, Tokens};

/// What a path has had so far, as far as it decides what may come.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// `/`
    Slash,
    /// `~`
    Home,
    /// `/.`
    Dot,
    /// `.` at the start.
    FirstDot,
    /// `..`
    Dots,
}

/// Characters that a URL may have behind its host.
pub(super) fn is_in_url(byte: u8) -> bool {
    byte.is_ascii_graphic()
        && !matches!(byte, b'"' | b'<' | b'>' | b'\\' | b'^' | b'`' | b'{' | b'|' | b'}')
}

fn starts_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_'
}

fn is_in_name(byte: u8) -> bool {
    starts_name(byte) || byte == b'-'
}

impl Tokens<'_> {
    /// The rest of a path.
    pub(super) fn path(&self, mut at: usize, mut step: Step) -> Option<TokenMatch> {
        // A path that ends with dots, if what follows them is none.
        let mut found = None;
        loop {
            step = match (step, self.byte(at)) {
                (Step::Slash | Step::Home | Step::Dot, Some(byte)) if starts_name(byte) => {
                    return Some(self.file(at));
                }
                (Step::Slash, Some(b'.')) => Step::Dot,
                (Step::Slash, Some(b'~')) => Step::Home,
                (Step::Dot | Step::FirstDot, Some(b'.')) => Step::Dots,
                (Step::Home | Step::Dot | Step::FirstDot, Some(b'/')) => Step::Slash,
                (Step::Dots, Some(b'/')) => {
                    found = Some(TokenMatch::new(Kind::File, at));
                    Step::Slash
                }
                // `..` is a path if nothing or a space follows.
                (Step::Dots, None | Some(b' ' | b'\t'..=b'\r')) => {
                    return Some(TokenMatch::new(Kind::File, at));
                }
                _ => return found,
            };
            at += 1;
        }
    }

    /// A file whose name goes on behind a dot.
    pub(super) fn file_behind_dot(&self, at: usize) -> Option<TokenMatch> {
        self.is_at(at, starts_name).then(|| self.file(at))
    }

    /// The names of a path from here on.
    fn file(&self, mut at: usize) -> TokenMatch {
        loop {
            at = self.skip(at, is_in_name);
            match self.byte(at) {
                Some(b'.') if self.is_at(at + 1, starts_name) => at += 1,
                Some(b'/') => {
                    return self
                        .path(at + 1, Step::Slash)
                        .unwrap_or(TokenMatch::new(Kind::File, at));
                }
                _ => return TokenMatch::new(Kind::File, at),
            }
        }
    }
}
