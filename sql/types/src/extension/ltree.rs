//! `ltree`: paths of labels, `Top.Science.Astronomy`, and what they are searched by: `lquery`, a pattern for
//! the path, and `ltxtquery`, a condition on its labels. All are stored as their texts; those of paths sort as
//! PostgreSQL's operator class does, because the point is lower than all characters of labels. A hyphen is not, so a
//! key has the character behind the point in its place.

use super::condition::{self, Condition};
use crate::{Datum, SqlError, SqlResult, sqlstate};
use std::fmt::{Display, Formatter, Result as FmtResult};

/// The longest label.
const LABEL_MAX: usize = 1000;
const KEY_HYPHEN: u8 = b'/';
/// The most labels, and what a quantifier without an upper limit has.
const LEVELS_MAX: u32 = 65_535;

fn is_label(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '_' | '-')
}

fn problem(what: &str, at: Option<usize>) -> SqlError {
    match at {
        Some(at) => {
            let message = format!("{what} syntax error at character {}", at + 1);
            SqlError::new(sqlstate::SYNTAX_ERROR, message)
        }
        None => SqlError::new(sqlstate::SYNTAX_ERROR, format!("{what} syntax error"))
            .with_detail("Unexpected end of input."),
    }
}

/// Reads a path.
pub fn parse(input: &str) -> SqlResult<Datum> {
    check(input)?;
    Ok(Datum::Text(input.into()))
}

/// Bytes that sort as the path does. A stored format: they are its key.
pub(crate) fn key_bytes(path: &str) -> impl Iterator<Item = u8> {
    path.bytes().map(|byte| if byte == b'-' { KEY_HYPHEN } else { byte })
}

/// The path that has this key.
pub(crate) fn of_key(key: &str) -> String {
    key.replace(char::from(KEY_HYPHEN), "-")
}

fn check(input: &str) -> SqlResult<()> {
    let mut length = 0;
    for (at, c) in input.chars().enumerate() {
        match c {
            // `a..b` has an empty label, which is an error.
            '.' if length > 0 => length = 0,
            c if is_label(c) => length += 1,
            _ => return Err(problem("ltree", Some(at))),
        }
        if length > LABEL_MAX {
            let message = "label string is too long";
            return Err(SqlError::new(sqlstate::NAME_TOO_LONG, message));
        }
    }
    if length == 0 && !input.is_empty() { Err(problem("ltree", None)) } else { Ok(()) }
}

/// The labels of a path.
pub fn labels(path: &str) -> Vec<&str> {
    path.split('.').filter(|label| !label.is_empty()).collect()
}

/// A word of a query with what may differ from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Word {
    text: String,
    /// `%`: each part between `_` is one of the label's.
    by_parts: bool,
    /// `@`: case does not count.
    any_case: bool,
    /// `*`: more may follow.
    is_prefix: bool,
}

impl Word {
    /// Takes a word from the beginning of a text.
    fn read(input: &str) -> Option<(Word, &str)> {
        let end = input.find(|c| !is_label(c)).unwrap_or(input.len());
        let (text, mut rest) = input.split_at(end);
        let mut word = Word { text: text.to_owned(), ..Word::default() };
        while let Some(sign) = rest.chars().next().filter(|c| matches!(c, '%' | '@' | '*')) {
            match sign {
                // `foo_bar%` matches `foo_bar_baz`, part by part.
                '%' => word.by_parts = true,
                '@' => word.any_case = true,
                _ => word.is_prefix = true,
            }
            rest = &rest[1..];
        }
        (!text.is_empty() && text.len() <= LABEL_MAX).then_some((word, rest))
    }

    fn matches(&self, label: &str) -> bool {
        let is_same = |word: &str, label: &str| {
            // `Astro*` matches all labels that begin with `Astro`.
            let fits = match self.is_prefix {
                true => label.len() >= word.len(),
                false => label.len() == word.len(),
            };
            let begin = label.get(..word.len()).filter(|_| fits);
            begin.is_some_and(|begin| match self.any_case {
                true => begin.eq_ignore_ascii_case(word),
                false => begin == word,
            })
        };

        if !self.by_parts {
            return is_same(&self.text, label);
        }

        // PostgreSQL looks for each part anywhere in the label: their order does not count.
        let parts = |text: &'_ str| -> Vec<String> {
            text.split('_').filter(|part| !part.is_empty()).map(str::to_owned).collect()
        };
        let known = parts(label);
        parts(&self.text).iter().all(|part| known.iter().any(|known| is_same(part, known)))
    }
}

impl Display for Word {
    fn fmt(&self, f: &mut Formatter<'_>) -> FmtResult {
        f.write_str(&self.text)?;
        let signs = [(self.by_parts, "%"), (self.any_case, "@"), (self.is_prefix, "*")];
        signs.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, sign)| f.write_str(sign))
    }
}

/// Reads an `ltxtquery`.
pub fn parse_condition(input: &str) -> SqlResult<Condition<Word>> {
    condition::parse(input, Word::read)
}

/// Whether a condition holds for the labels of a path.
pub fn holds(condition: &Condition<Word>, path: &str) -> bool {
    let labels = labels(path);
    condition.holds(&|word| labels.iter().any(|label| word.matches(label)))
}

/// A part of an `lquery`: one of these words, or any label, some number of times.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Level {
    /// None for `*`.
    words: Vec<Word>,
    /// `!`: none of the words.
    is_negated: bool,
    low: u32,
    high: u32,
    has_count: bool,
}

/// An `lquery`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern(Vec<Level>);

/// Reads an `lquery`.
pub fn parse_pattern(input: &str) -> SqlResult<Pattern> {
    let mut levels = Vec::new();
    let mut rest = input;

    // PostgreSQL counts characters here, not bytes.
    let place = |rest: &str| {
        let at = input[..input.len() - rest.len()].chars().count();
        problem("lquery", (!rest.is_empty()).then_some(at))
    };

    loop {
        let is_any = rest.starts_with('*');
        let is_negated = rest.starts_with('!');
        rest = &rest[usize::from(is_any || is_negated)..];

        let mut words = Vec::new();

        // `*` takes every label, so it has no words.
        let mut is_listed = !is_any;
        while is_listed {
            let (word, behind) = Word::read(rest).ok_or_else(|| place(rest))?;
            words.push(word);
            let next = behind.strip_prefix('|');
            is_listed = next.is_some();
            rest = next.unwrap_or(behind);
        }

        let counted = rest.strip_prefix('{');

        // `*` takes any number of labels, `a` exactly one, and `a{2,3}` two or three in a row.
        let (low, high) = match counted {
            None if is_any => (0, LEVELS_MAX),
            None => (1, 1),
            Some(inside) => {
                let end = inside.find('}').ok_or_else(|| problem("lquery", None))?;
                let count = count(&inside[..end]).ok_or_else(|| place(inside))?;
                rest = &inside[end + 1..];
                count
            }
        };
        levels.push(Level { words, is_negated, low, high, has_count: counted.is_some() });

        if rest.is_empty() {
            return Ok(Pattern(levels));
        }
        rest = rest.strip_prefix('.').ok_or_else(|| place(rest))?;
    }
}

/// `2`, `2,`, `,3`, `2,3` or `,`.
fn count(text: &str) -> Option<(u32, u32)> {
    let number = |text: &str, missing: u32| match text {
        "" => Some(missing),
        text => text.parse().ok().filter(|number| *number <= LEVELS_MAX),
    };
    let (low, high) = match text.split_once(',') {
        Some((low, high)) => (number(low, 0)?, number(high, LEVELS_MAX)?),
        None if text.is_empty() => return None,
        None => (number(text, 0)?, number(text, 0)?),
    };
    (low <= high).then_some((low, high))
}

impl Pattern {
    /// Whether the whole path is as the pattern says.
    pub fn matches(&self, path: &str) -> bool {
        let labels = labels(path);
        // The numbers of labels that the levels so far may have taken.
        let mut reached = vec![false; labels.len() + 1];
        reached[0] = true;
        for level in &self.0 {
            let mut next = vec![false; labels.len() + 1];
            for from in (0..=labels.len()).filter(|from| reached[*from]) {
                let fitting = labels[from..].iter().take_while(|label| level.takes(label)).count();
                let most = fitting.min(level.high as usize);

                // All numbers are kept: a later level may need labels that this one could take.
                for taken in level.low as usize..=most {
                    next[from + taken] = true;
                }
            }
            reached = next;
        }
        reached[labels.len()]
    }
}

impl Level {
    fn takes(&self, label: &str) -> bool {
        self.words.is_empty()
            || self.words.iter().any(|word| word.matches(label)) != self.is_negated
    }
}

impl Display for Level {
    fn fmt(&self, f: &mut Formatter<'_>) -> FmtResult {
        let words: Vec<String> = self.words.iter().map(Word::to_string).collect();
        match self.words.is_empty() {
            true => f.write_str("*")?,
            false => write!(f, "{}{}", if self.is_negated { "!" } else { "" }, words.join("|"))?,
        }
        match (self.low, self.high) {
            (0, LEVELS_MAX) if self.words.is_empty() => Ok(()),
            _ if !self.has_count => Ok(()),
            (low, high) if low == high => write!(f, "{{{low}}}"),
            (0, LEVELS_MAX) => f.write_str("{,}"),
            (0, high) => write!(f, "{{,{high}}}"),
            (low, LEVELS_MAX) => write!(f, "{{{low},}}"),
            (low, high) => write!(f, "{{{low},{high}}}"),
        }
    }
}

impl Display for Pattern {
    fn fmt(&self, f: &mut Formatter<'_>) -> FmtResult {
        let levels: Vec<String> = self.0.iter().map(Level::to_string).collect();
        f.write_str(&levels.join("."))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns() {
        let shown = |input| parse_pattern(input).unwrap().to_string();
        assert_eq!(shown("a{1,2}.b{3}.c{,}.d{0,}.*"), "a{1,2}.b{3}.c{,}.d{,}.*");
        assert_eq!(shown("a*@%.!b|c"), "a%@*.!b|c");
        let matches = |path, pattern| parse_pattern(pattern).unwrap().matches(path);
        assert!(matches("a.b.c", "a.*") && matches("a.b.c", "*.c") && matches("a.a", "a{2}"));
        assert!(!matches("a.b.c", "a.*{1}") && !matches("a.b", "a{2}"));
        assert!(matches("foo_bar_baz", "foo_bar%") && !matches("foo_bar_baz", "foo_br%"));
    }
}
