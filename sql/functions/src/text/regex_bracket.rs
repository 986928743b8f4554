//! Translates `[…]` of regular expressions.

use super::regex_errors::{invalid, invalid_range, unbalanced_brackets};
use super::regex_translate::Translator;
use types::SqlResult;

impl Translator<'_> {
    /// `[...]`: what would mean something only to the other dialect is escaped.
    pub(super) fn bracket(&mut self) -> SqlResult<()> {
        let rest: String = self.chars.clone().take(6).collect();

        // An older way to write the boundaries of words.
        if rest == "[:<:]]" || rest == "[:>:]]" {
            self.chars.nth(5);
            self.out.push_str(if rest == "[:<:]]" { "\\b{start}" } else { "\\b{end}" });
            return Ok(());
        }

        self.out.push('[');
        let negated = self.chars.next_if_eq(&'^').is_some();
        if negated {
            self.out.push('^');

            // `[^a]` also matches a new line, unless the flags forbid it.
            if self.flags.newline_stops {
                self.out.push_str("\\n");
            }
        }

        let mut first = true;
        let mut is_behind_class = false;
        loop {
            let c = self.chars.next().ok_or_else(unbalanced_brackets)?;
            let is_class = begins_class(Some(c), self.chars.peek().copied());
            match c {
                ']' if !first => break,
                ']' => self.out.push_str("\\]"),
                '[' => self.bracket_element()?,
                '\\' => self.escape()?,
                // In brackets these signs mean something to the crate, but nothing to PostgreSQL.
                c @ ('&' | '~' | '^' | '#' | ' ') => {
                    self.out.push('\\');
                    self.out.push(c);
                }
                '-' => {
                    // A range, unless it stands at an end.
                    let at_end = self.is_next(']');
                    let mut ahead = self.chars.clone();
                    let is_before_class = begins_class(ahead.next(), ahead.next());
                    if !first && !at_end && (is_behind_class || is_before_class) {
                        return Err(invalid_range());
                    }
                    self.out.push_str(if first || at_end { "\\-" } else { "-" });
                }
                c => self.out.push(c),
            }
            (first, is_behind_class) = (false, is_class);
        }

        self.out.push(']');
        Ok(())
    }

    /// `[:class:]`, `[.x.]`, `[=x=]`, or a plain bracket.
    fn bracket_element(&mut self) -> SqlResult<()> {
        let Some(kind @ (':' | '.' | '=')) = self.chars.peek().copied() else {
            // This bracket is a member like other characters: `[[]`.
            self.out.push_str("\\[");
            return Ok(());
        };

        self.chars.next();
        let mut name = String::new();
        loop {
            match self.chars.next() {
                Some(c) if c == kind && self.chars.next_if_eq(&']').is_some() => break,
                Some(c) => name.push(c),
                None => return Err(unbalanced_brackets()),
            }
        }

        // No collation has elements of several characters, so these mean the character itself.
        if kind != ':' {
            let mut characters = name.chars();
            return match (characters.next(), characters.next()) {
                (Some(only), None) => {
                    self.literal(only);
                    Ok(())
                }
                _ => Err(invalid("invalid collating element")),
            };
        }

        // The classes of the crate know only ASCII, those of PostgreSQL all letters.
        let Some(class) = class_of(&name) else { return Err(invalid("invalid character class")) };
        match self.flags.ascii {
            true => self.out.push_str(&format!("[:{name}:]")),
            false => self.out.push_str(class),
        }
        Ok(())
    }
}

/// Whether `[:name:]` or a letter like `\d` begins with these two characters. No range begins or ends with one.
fn begins_class(c: Option<char>, next: Option<char>) -> bool {
    matches!(
        (c, next),
        (Some('['), Some(':')) | (Some('\\'), Some('d' | 's' | 'w' | 'D' | 'S' | 'W'))
    )
}

/// White space. A space at which no line may break is none, and the control character for a next line neither.
const SPACE: &str = r"[\s--\x85\xA0\x{2007}\x{202F}]";

const WORD: &str = r"\p{Alphabetic}\p{Nd}_";

/// What belongs to `\d`, `\s` and `\w`, or does not belong to `\D`, `\S` and `\W`.
pub(super) fn members(letter: char, ascii: bool) -> &'static str {
    match letter {
        'd' | 'D' => "0-9",
        's' | 'S' if ascii => "[:space:]",
        's' | 'S' => SPACE,
        _ if ascii => "[:word:]",
        _ => WORD,
    }
}

/// What belongs to `[:name:]`. The crate's own classes know only ASCII, those of PostgreSQL all characters.
fn class_of(name: &str) -> Option<&'static str> {
    Some(match name {
        // The digits of other scripts count as letters.
        "alpha" => r"\p{Alphabetic}[\p{Nd}--0-9]",
        "digit" => "0-9",
        "alnum" => r"\p{Alphabetic}\p{Nd}",
        "upper" => r"\p{Uppercase}\p{Lt}",
        "lower" => r"\p{Lowercase}",
        "space" => SPACE,
        "word" => WORD,
        "cntrl" => r"\p{Cc}",
        "print" => r"[^\p{C}\p{Zl}\p{Zp}]\p{Cf}\p{Co}",
        "graph" => r"[^\p{C}\p{Z}]\p{Cf}\p{Co}\x{A0}\x{2007}\x{202F}",
        "punct" => r"[^\p{C}\p{Z}\p{Alphabetic}\p{Nd}]\p{Cf}\p{Co}\x{A0}\x{2007}\x{202F}",
        "blank" => "[:blank:]",
        "xdigit" => "[:xdigit:]",
        "ascii" => "[:ascii:]",
        _ => return None,
    })
}
