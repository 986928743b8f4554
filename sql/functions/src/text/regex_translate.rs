//! PostgreSQL's regular expressions in the dialect of the `regex` crate.
//!
//! The two agree on nearly everything; what differs in letters is translated here. Back references and look-around,
//! which the crate lacks, are written as in Perl.

use super::regex_basic::usual_form;
use super::regex_errors::{
    invalid, invalid_count, invalid_quantifier, too_complex, unbalanced_braces,
};
use super::regex_flags::{Flags, is_option};
use types::SqlResult;

/// Translates a pattern. A director such as `(?i)` or `***=` in front changes the flags.
pub(super) fn translate(pattern: &str, flags: &mut Flags) -> SqlResult<String> {
    // Plain text has no prefixes, and these options have no meaning for it.
    if flags.literal {
        if flags.expanded || flags.newline_stops || flags.line_anchors {
            return Err(invalid("invalid argument to regex function"));
        }
        return Ok(regex::escape(pattern));
    }

    let mut body = pattern;

    // `***=` makes the rest a plain text, and `***:` makes it an expression of the usual kind.
    if let Some(rest) = body.strip_prefix("***=") {
        return Ok(plain_text(rest, flags));
    } else if let Some(rest) = body.strip_prefix("***:") {
        flags.basic = false;
        body = rest;
    }

    // `(?i)` has options, but `(?:` and `(?=` begin groups. Basic expressions have neither.
    if let Some(rest) = body.strip_prefix("(?")
        && rest.starts_with(|c: char| c.is_ascii_alphabetic())
        && !flags.basic
    {
        body = without_options(rest, flags)?;
        if flags.literal {
            return Ok(plain_text(body, flags));
        }
    }

    let usual;
    if flags.basic {
        usual = usual_form(body, flags.expanded)?;
        body = &usual;
    }

    let chars = body.chars().peekable();
    let mut translator =
        Translator { chars, out: String::new(), flags, groups: 0, open: Vec::new() };
    translator.run()?;

    Ok(translator.out)
}

/// Reads options such as `i)`, and returns the expression behind them.
fn without_options<'a>(rest: &'a str, flags: &mut Flags) -> SqlResult<&'a str> {
    let options = rest.split(')').next().unwrap_or_default();
    if options.len() == rest.len() || !options.chars().all(is_option) {
        return Err(invalid("invalid embedded option"));
    }

    // They are added to those of the call.
    options.chars().for_each(|option| flags.set(option));
    Ok(&rest[options.len() + 1..])
}

/// A pattern that turned out to be plain text.
fn plain_text(text: &str, flags: &mut Flags) -> String {
    // White space in it counts, and it has no anchors.
    flags.literal = true;
    flags.expanded = false;
    regex::escape(text)
}

/// The highest number of repetitions that a pattern may ask for.
const COUNT_MAX: u32 = 255;

/// PostgreSQL connects each of such parts with each behind it, and has room for so many.
const OPTIONAL_MAX: usize = 2200;

pub(super) struct Translator<'a> {
    pub(super) chars: std::iter::Peekable<std::str::Chars<'a>>,
    pub(super) out: String,
    pub(super) flags: &'a Flags,
    /// Groups opened so far.
    pub(super) groups: u32,
    /// The parentheses that are open: whether each belongs to a look-around.
    pub(super) open: Vec<bool>,
}

impl<'a> Translator<'a> {
    /// The characters behind the white space and comments of the expanded syntax.
    fn significant(&mut self) -> &mut std::iter::Peekable<std::str::Chars<'a>> {
        while self.flags.expanded
            && let Some(c) = self.chars.next_if(|c| c.is_whitespace() || *c == '#')
        {
            if c == '#' {
                self.chars.find(|c| *c == '\n');
            }
        }
        &mut self.chars
    }

    fn run(&mut self) -> SqlResult<()> {
        // Whether the next `?` belongs to the quantifier before it.
        let mut reluctant = false;
        // Parts in a row that may all be missing.
        let (mut optional, mut is_last_optional) = (0, false);
        while let Some(c) = self.significant().next() {
            if !matches!(c, '*' | '+' | '?') {
                optional = if is_last_optional { optional } else { 0 };
                is_last_optional = false;
            } else if c != '+' && !reluctant {
                (optional, is_last_optional) = (optional + 1, true);
                if optional > OPTIONAL_MAX {
                    return Err(too_complex());
                }
            }
            let quantifier = matches!(c, '*' | '+' | '?') && !reluctant;
            reluctant = quantifier && self.is_next('?');
            if quantifier {
                self.quantifier_ends()?;
            }
            match c {
                '\\' => self.escape()?,
                '[' => self.bracket()?,
                '(' => self.open_group()?,
                ')' => self.close_group(),
                '{' if self.significant().peek().is_some_and(char::is_ascii_digit) => {
                    self.bound()?;
                    reluctant = self.is_next('?');
                }
                // Without a number behind it, a brace is plain.
                '{' | '}' => self.literal(c),
                c => self.out.push(c),
            }
        }
        Ok(())
    }

    /// Behind a quantifier only `?` may follow, once: it says "as few as possible".
    fn quantifier_ends(&mut self) -> SqlResult<()> {
        let mut ahead = self.chars.clone();
        ahead.next_if_eq(&'?');
        match (ahead.next(), ahead.next()) {
            (Some('*' | '+' | '?'), _) | (Some('{'), Some('0'..='9')) => Err(invalid_quantifier()),
            _ => Ok(()),
        }
    }

    /// `2}`, `2,}` or `2,5}` behind an opening brace.
    fn bound(&mut self) -> SqlResult<()> {
        let mut text = String::new();
        while let Some(c) = self.significant().next_if(|c| c.is_ascii_digit() || *c == ',') {
            text.push(c);
        }

        match self.chars.next() {
            Some('}') => {}
            Some(_) => return Err(invalid_count()),
            None => return Err(unbalanced_braces()),
        }

        let count = |digits: &str| digits.parse::<u32>().ok().filter(|count| *count <= COUNT_MAX);
        let (min, max) = text.split_once(',').unwrap_or((text.as_str(), text.as_str()));
        let min = count(min).ok_or_else(invalid_count)?;
        if !max.is_empty() && count(max).is_none_or(|max| max < min) {
            return Err(invalid_count());
        }
        self.out.push_str(&format!("{{{text}}}"));
        self.quantifier_ends()
    }

    fn open_group(&mut self) -> SqlResult<()> {
        self.out.push('(');

        let is_inside = self.is_in_look_around();
        if !self.is_next('?') {
            // In a look-around no group holds anything.
            match is_inside {
                true => self.out.push_str("?:"),
                false => self.groups += 1,
            }
            self.open.push(is_inside);
            return Ok(());
        }

        self.chars.next();
        match self.chars.next() {
            Some(':') => {
                self.open.push(is_inside);
                self.out.push_str("?:");
            }
            Some('#') => {
                // A comment.
                self.out.pop();
                self.chars.find(|c| *c == ')');
            }
            Some(c @ ('=' | '!')) => self.look_around(&['?', c]),
            Some('<') => match self.chars.next() {
                Some(c @ ('=' | '!')) => self.look_around(&['?', '<', c]),
                // PostgreSQL has no groups with names: `(?<name>…)`.
                _ => return Err(invalid_quantifier()),
            },
            _ => return Err(invalid_quantifier()),
        }
        Ok(())
    }

    fn close_group(&mut self) {
        self.open.pop();
        self.out.push(')');
    }

    fn look_around(&mut self, signs: &[char]) {
        self.open.push(true);
        self.out.extend(signs);
    }

    pub(super) fn is_in_look_around(&self) -> bool {
        // `open` has an entry for each group: whether it is in a look-around.
        self.open.last() == Some(&true)
    }

    pub(super) fn is_next(&mut self, c: char) -> bool {
        self.chars.peek() == Some(&c)
    }
}
