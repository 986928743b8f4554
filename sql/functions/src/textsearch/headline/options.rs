//! The options of `ts_headline`: `MaxWords=35, StartSel=<b>`.

use crate::errors::invalid_parameter;
use types::{Datum, Settings, SqlType};
use types::{SqlError, SqlResult, sqlstate, text};

/// Longest mark, in bytes.
const MARK_MAX: usize = i16::MAX as usize;

#[derive(Clone, Debug)]
pub(super) struct Options {
    pub(super) words_min: usize,
    pub(super) words_max: usize,
    /// Words up to this length do not end a headline.
    pub(super) short_word: usize,
    pub(super) fragments_max: usize,
    /// The whole document.
    pub(super) is_whole: bool,
    pub(super) start: String,
    pub(super) stop: String,
    pub(super) delimiter: String,
}

impl Options {
    fn plain() -> Options {
        Options {
            words_min: 0,
            words_max: 0,
            short_word: 0,
            fragments_max: 0,
            is_whole: false,
            start: "<b>".to_owned(),
            stop: "</b>".to_owned(),
            delimiter: " ... ".to_owned(),
        }
    }

    pub(super) fn read(text: &str) -> SqlResult<Options> {
        // MinWords, MaxWords, ShortWord and MaxFragments.
        let mut numbers = [15i32, 35, 3, 0];
        let mut options = Options::plain();

        for (name, value) in pairs(text)? {
            // PostgreSQL ignores the case of the names.
            let lower = name.to_ascii_lowercase();
            let number = ["minwords", "maxwords", "shortword", "maxfragments"]
                .iter()
                .position(|known| *known == lower);
            match (number, lower.as_str()) {
                (Some(at), _) => numbers[at] = integer(&value)?,
                (None, "startsel") => options.start = value,
                (None, "stopsel") => options.stop = value,
                (None, "fragmentdelimiter") => options.delimiter = value,
                (None, "highlightall") => options.is_whole = is_true(&value),
                _ => {
                    return Err(invalid_parameter(format!(
                        "unrecognized headline parameter: \"{name}\""
                    )));
                }
            }
        }

        let [words_min, words_max, short_word, fragments_max] = numbers;
        // These numbers have no meaning when the whole document is shown.
        if !options.is_whole {
            check_numbers(numbers)?;
        }

        options.check_marks()?;

        // Only where the whole document is shown may they be negative, and there they do not count.
        let count = |number: i32| usize::try_from(number).unwrap_or(0);
        Ok(Options {
            words_min: count(words_min),
            words_max: count(words_max),
            short_word: count(short_word),
            fragments_max: count(fragments_max),
            ..options
        })
    }

    fn check_marks(&self) -> SqlResult<()> {
        let marks = [
            ("StartSel", &self.start),
            ("StopSel", &self.stop),
            ("FragmentDelimiter", &self.delimiter),
        ];
        if let Some((name, _)) = marks.iter().find(|(_, mark)| mark.len() > MARK_MAX) {
            return Err(invalid_parameter(format!("value for \"{name}\" is too long")));
        }
        Ok(())
    }
}

fn integer(value: &str) -> SqlResult<i32> {
    match text::parse(SqlType::INT4, value, &Settings::default())? {
        Datum::Int4(number) => Ok(number),
        _ => Err(SqlError::internal("an integer is no integer")),
    }
}

/// Names and values: `a=1, b = "x y" c='it''s'`.
fn pairs(text: &str) -> SqlResult<Vec<(String, String)>> {
    let invalid = || {
        let message = format!("invalid parameter list format: \"{text}\"");
        SqlError::new(sqlstate::SYNTAX_ERROR, message)
    };

    let mut rest = text.trim_start_matches(is_between);
    let mut out = Vec::new();

    while !rest.is_empty() {
        // The name may be in quotes, like the value.
        let name = take_name(&mut rest).ok_or_else(invalid)?;

        let behind = rest.trim_ascii_start().strip_prefix('=').ok_or_else(invalid)?;
        rest = behind.trim_ascii_start();
        let value = take_value(&mut rest).ok_or_else(invalid)?;

        out.push((name, value));
        rest = rest.trim_start_matches(is_between);
    }
    Ok(out)
}

/// Commas, spaces or both stand between two pairs.
fn is_between(c: char) -> bool {
    c.is_ascii_whitespace() || c == ','
}

fn take_name(rest: &mut &str) -> Option<String> {
    if rest.starts_with('"') {
        return take_quoted(rest);
    }
    let end = rest.find(|c: char| c.is_ascii_whitespace() || c == '=')?;
    Some(take_up_to(rest, end))
}

fn take_value(rest: &mut &str) -> Option<String> {
    match rest.chars().next()? {
        '"' | '\'' => take_quoted(rest),
        // Without quotes a value ends at the next space or comma.
        _ => Some(take_up_to(rest, rest.find(is_between).unwrap_or(rest.len()))),
    }
}

fn take_up_to(rest: &mut &str, end: usize) -> String {
    let (taken, behind) = rest.split_at(end);
    *rest = behind;
    taken.to_owned()
}

/// A text in quotes, which are doubled inside.
fn take_quoted(rest: &mut &str) -> Option<String> {
    let mut chars = rest.chars();
    let quote = chars.next()?;
    let mut out = String::new();
    loop {
        match chars.next()? {
            c if c != quote => out.push(c),
            // Two quotes are one.
            _ if chars.as_str().starts_with(quote) => {
                chars.next();
                out.push(quote);
            }
            _ => {
                *rest = chars.as_str();
                return Some(out);
            }
        }
    }
}

/// MinWords, MaxWords, ShortWord and MaxFragments must fit each other.
fn check_numbers([words_min, words_max, short_word, fragments_max]: [i32; 4]) -> SqlResult<()> {
    let problem = if words_min >= words_max {
        Some("MinWords should be less than MaxWords")
    } else if words_min <= 0 {
        Some("MinWords should be positive")
    } else if short_word < 0 {
        Some("ShortWord should be >= 0")
    } else if fragments_max < 0 {
        Some("MaxFragments should be >= 0")
    } else {
        None
    };
    match problem {
        Some(problem) => Err(invalid_parameter(problem)),
        None => Ok(()),
    }
}

fn is_true(value: &str) -> bool {
    // All other values count as false, without an error.
    matches!(value.to_ascii_lowercase().as_str(), "1" | "on" | "true" | "t" | "y" | "yes")
}
