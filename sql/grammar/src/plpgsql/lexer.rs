//! The code as tokens, with their places in the text.
//!
//! SQL inside the code is cut out as text and read by the grammar of SQL, so tokens need no more
//! detail than it takes to find its ends.

use types::{SqlError, SqlResult};

/// A token and the bytes that it stands at.
#[derive(Clone, Debug)]
pub(crate) struct Token {
    pub kind: Kind,
    pub start: usize,
    pub end: usize,
}

/// What a token is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A word in small letters, or a name in quotes as it is; `$1` counts as one.
    Word {
        text: String,
        is_quoted: bool,
    },
    /// A string constant.
    Text(String),
    Number,
    /// An operator or a sign: `:=`, `..`, `(`.
    Sign(&'static str),
    /// An operator that means nothing to the language around SQL.
    Operator,
    End,
}

/// Signs that the language looks for; longer ones come first.
const SIGNS: &[&str] = &[":=", "..", "(", ")", "[", "]", ",", ";", ":", "."];
/// The same among operators, which take all of their characters.
const OPERATORS: &[&str] = &["=", "=>", "<<", ">>", "#", "%"];
const OPERATOR_CHARS: &str = "~!@#^&|`?+-*/%<>=";

/// About a millisecond of work.
const TOKENS_BETWEEN_LOOKS: usize = 8_192;

/// Gives the error to stop with, once the statement is cancelled.
type Interrupted<'a> = &'a dyn Fn() -> Option<SqlError>;

pub(super) struct Lexer<'a> {
    pub(super) text: &'a str,
    pub(super) at: usize,
    /// `'…'` has escapes like `E'…'`.
    has_escapes: bool,
}

/// Cuts code into tokens; the last one is the end.
pub(super) fn tokens(text: &str, interrupted: Interrupted<'_>) -> SqlResult<Vec<Token>> {
    all(Lexer { text, at: 0, has_escapes: false }, interrupted)
}

/// The same for a text of a session with `standard_conforming_strings = off`.
pub(crate) fn tokens_with_escapes(text: &str) -> SqlResult<Vec<Token>> {
    all(Lexer { text, at: 0, has_escapes: true }, &|| None)
}

fn all(mut lexer: Lexer<'_>, interrupted: Interrupted<'_>) -> SqlResult<Vec<Token>> {
    let mut out = Vec::new();
    loop {
        if (out.len() + 1).is_multiple_of(TOKENS_BETWEEN_LOOKS) {
            interrupted().map_or(Ok(()), Err)?;
        }

        lexer.skip_blanks()?;
        let start = lexer.at;
        let kind = lexer.next()?;
        let is_end = kind == Kind::End;
        out.push(Token { kind, start, end: lexer.at });
        if is_end {
            return Ok(out);
        }
    }
}

impl Lexer<'_> {
    pub(super) fn rest(&self) -> &str {
        &self.text[self.at..]
    }

    /// Blanks and comments; the latter may stand in each other.
    fn skip_blanks(&mut self) -> SqlResult<()> {
        loop {
            let rest = self.rest();
            let blank = rest.len() - rest.trim_start().len();
            if blank > 0 {
                self.at += blank;
            } else if rest.starts_with("--") {
                // The last line of the code may end without a newline.
                self.at += rest.find('\n').unwrap_or(rest.len());
            } else if rest.starts_with("/*") {
                self.skip_comment()?;
            } else {
                return Ok(());
            }
        }
    }

    fn skip_comment(&mut self) -> SqlResult<()> {
        // Comments may hold others, as in SQL.
        let (start, mut depth) = (self.at, 0);

        loop {
            let rest = self.rest();
            if rest.starts_with("/*") {
                depth += 1;
                self.at += 2;
            } else if rest.starts_with("*/") {
                depth -= 1;
                self.at += 2;
            } else {
                let Some(char) = rest.chars().next() else {
                    return Err(self.unterminated("unterminated /* comment", start));
                };
                self.at += char.len_utf8();
            }
            if depth == 0 {
                return Ok(());
            }
        }
    }

    pub(super) fn next(&mut self) -> SqlResult<Kind> {
        let rest = self.rest();
        let Some(first) = rest.chars().next() else { return Ok(Kind::End) };
        let second = rest[first.len_utf8()..].chars().next();

        match (first, second) {
            ('\'', _) if self.has_escapes => self.escaped_string(self.at + 1),
            ('\'', _) => self.string(),
            ('e' | 'E', Some('\'')) => self.escaped_string(self.at + 2),
            ('n' | 'N', Some('\'')) if self.has_escapes => self.escaped_string(self.at + 2),
            // These constants end like strings.
            ('b' | 'B' | 'x' | 'X' | 'n' | 'N', Some('\'')) => {
                self.at += 1;
                self.string()
            }
            ('"', _) => self.quoted_name(),
            ('$', Some('0'..='9')) => {
                // `$1` is the first parameter of the function, and counts as a name.
                self.at += 1;
                let digits = self.take_digits();
                Ok(Kind::Word { text: format!("${digits}"), is_quoted: false })
            }
            ('$', _) => self.dollar_string(),
            // `.5` is a number too.
            ('0'..='9', _) | ('.', Some('0'..='9')) => Ok(self.number()),
            _ if first.is_alphabetic() || first == '_' => {
                let text = self.take_while(|c| c.is_alphanumeric() || matches!(c, '_' | '$'));
                Ok(Kind::Word { text: text.to_ascii_lowercase(), is_quoted: false })
            }
            _ if OPERATOR_CHARS.contains(first) => Ok(self.operator()),
            _ => {
                // Longer signs come first in the list, so `:=` is not taken for a colon.
                let sign = SIGNS.iter().find(|sign| rest.starts_with(**sign));
                self.at += sign.map_or(first.len_utf8(), |sign| sign.len());
                Ok(sign.map_or(Kind::Operator, |sign| Kind::Sign(sign)))
            }
        }
    }

    pub(super) fn take_while(&mut self, is_part: impl Fn(char) -> bool) -> String {
        let rest = self.rest();
        let length = rest.find(|c: char| !is_part(c)).unwrap_or(rest.len());
        let text = rest[..length].to_owned();
        self.at += length;
        text
    }

    fn take_digits(&mut self) -> String {
        self.take_while(|c| c.is_ascii_digit())
    }

    /// A number; two periods behind it are a range: `1..10`.
    fn number(&mut self) -> Kind {
        self.at += crate::numbers::number_length(self.rest());
        Kind::Number
    }

    fn operator(&mut self) -> Kind {
        let rest = self.rest();

        // A comment ends an operator, as in SQL.
        let ends = |(at, c): &(usize, char)| {
            !OPERATOR_CHARS.contains(*c) || matches!(rest.get(*at..at + 2), Some("--" | "/*"))
        };
        let length = rest.char_indices().find(ends).map_or(rest.len(), |(at, _)| at);

        // `>>` ends a label, whatever follows; a sign may begin the next operand.
        let text = &rest[..length];
        let known = OPERATORS.iter().find(|known| {
            text == **known
                || text.strip_prefix(**known).is_some_and(|tail| tail == "-" || tail == "+")
        });
        match known {
            Some(sign) => {
                self.at += sign.len();
                Kind::Sign(sign)
            }
            None => {
                self.at += length;
                Kind::Operator
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kinds(text: &str) -> Vec<Kind> {
        tokens(text, &|| None)
            .expect("it is well formed")
            .into_iter()
            .map(|token| token.kind)
            .collect()
    }

    #[test]
    fn long_code_can_be_interrupted() {
        let stop = || Some(SqlError::internal("stop"));
        assert!(tokens("a := 1;", &stop).is_ok());
        assert!(tokens(&"a ".repeat(TOKENS_BETWEEN_LOOKS), &stop).is_err());
    }

    #[test]
    fn two_periods_behind_a_number_are_a_range() {
        assert_eq!(kinds("1..10"), [Kind::Number, Kind::Sign(".."), Kind::Number, Kind::End]);
        assert_eq!(kinds("1.5e-3"), [Kind::Number, Kind::End]);
    }

    #[test]
    fn strings_and_comments_hide_what_is_in_them() {
        let text = |value: &str| Kind::Text(value.to_owned());
        let shown = kinds("'a;''b' /* ; /* ; */ ; */ $x$;$$;$x$ -- ;\n E'\\';'");
        assert_eq!(shown, [text("a;'b"), text(";$$;"), text("';"), Kind::End]);
        assert!(tokens("x 'abc", &|| None).is_err());
    }

    #[test]
    fn labels_and_assignments_are_signs() {
        let word = |text: &str| Kind::Word { text: text.to_owned(), is_quoted: false };
        let sign = Kind::Sign;
        assert_eq!(kinds("<<A>>"), [sign("<<"), word("a"), sign(">>"), Kind::End]);
        assert_eq!(kinds("x=-1"), [word("x"), sign("="), Kind::Operator, Kind::Number, Kind::End]);
        assert_eq!(kinds("x:=$1"), [word("x"), sign(":="), word("$1"), Kind::End]);
    }
}
