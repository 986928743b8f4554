//! Numbers: integers, decimals, versions.

use super::{Kind, TokenMatch, Tokens};

fn is_digit(byte: u8) -> bool {
    byte.is_ascii_digit()
}

impl Tokens<'_> {
    /// Something that begins with digits.
    pub(super) fn unsigned(&self, at: usize) -> TokenMatch {
        let end = self.skip(at, is_digit);
        let behind = end + 1;
        let Some(next) = self.byte(end) else { return TokenMatch::new(Kind::UnsignedInteger, end) };

        // Some other kind of token counts before a plain number, because it is longer.
        let other = match next {
            b'.' => self.domain(behind).or_else(|| self.decimal(behind)),
            b'-' | b'_' => self.host_part(behind),
            b'@' => self.email(behind),
            b'/' => self.path(behind, super::paths::Step::Slash),
            b'a'..=b'z' | b'A'..=b'Z' => {
                // `1e5` is a number, and `1a` is a word with a digit.
                let exponent = self.exponent(end);
                let host = exponent.or_else(|| self.host(behind));
                Some(host.unwrap_or_else(|| self.number_word(behind)))
            }
            0x80.. => Some(self.number_word(behind)),
            _ => None,
        };
        other.unwrap_or(TokenMatch::new(Kind::UnsignedInteger, end))
    }

    /// The digits behind the point, and more points: `1.5`, `15.2.1`.
    fn decimal(&self, at: usize) -> Option<TokenMatch> {
        let mut end = self.skip(at, is_digit);
        if end == at {
            return None;
        }

        if let Some(found) = self.exponent(end) {
            return Some(found);
        }

        // `1.5` is a number, `1.5.2` is a version.
        let mut kind = Kind::Decimal;
        while self.is_point_before_digit(end) {
            kind = Kind::Version;
            end = self.skip(end + 1, is_digit);
        }
        Some(TokenMatch::new(kind, end))
    }

    /// `e10` behind a number.
    fn exponent(&self, at: usize) -> Option<TokenMatch> {
        if !self.is_at(at, |byte| matches!(byte, b'e' | b'E')) {
            return None;
        }
        let sign = usize::from(self.is_at(at + 1, |byte| matches!(byte, b'+' | b'-')));
        let digits = at + 1 + sign;

        // Without digits behind it the letter begins a word.
        self.is_at(digits, is_digit)
            .then(|| TokenMatch::new(Kind::Scientific, self.skip(digits, is_digit)))
    }

    /// A number behind a sign.
    pub(super) fn signed(&self, at: usize) -> Option<TokenMatch> {
        let whole = self.skip(at, is_digit);
        if whole == at {
            return None;
        }
        if !self.is_point_before_digit(whole) {
            let integer = TokenMatch::new(Kind::SignedInteger, whole);
            return Some(self.exponent(whole).unwrap_or(integer));
        }
        let end = self.skip(whole + 1, is_digit);

        // The sign does not belong to a version: `-1.2.3`.
        if self.is_point_before_digit(end) {
            return Some(TokenMatch::new(Kind::Space, at));
        }
        Some(self.exponent(end).unwrap_or(TokenMatch::new(Kind::Decimal, end)))
    }

    fn is_point_before_digit(&self, at: usize) -> bool {
        self.byte(at) == Some(b'.') && self.is_at(at + 1, is_digit)
    }
}
