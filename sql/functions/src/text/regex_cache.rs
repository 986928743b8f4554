//! Compiled regular expressions, which each thread keeps.

use super::backtracking::Backtracking;
use super::engine::{Engine, Interpreted, Linear};
use super::regex_errors::{
    invalid, invalid_count, invalid_escape, invalid_quantifier, invalid_range, too_complex,
    unbalanced_brackets,
};
use super::regex_flags::Flags;
use super::regex_translate::translate;
use fancy_regex::{CompileError, Error, ParseError};
use regex::RegexBuilder;
use std::cell::RefCell;
use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;
use types::cache::{Cache, LockedCache};
use types::memory::{Meter, share};
use types::{SqlError, SqlResult};

/// Compiled patterns that each thread keeps: a query uses few of them, many times.
const PATTERNS_MAX: usize = 64;
/// They take at most the memory budget divided by this.
const BUDGET_SHARE: usize = 8;
/// Whether a longer text is ASCII may take longer to find out than whether it matches.
const CHECKED_BYTES_MAX: usize = 4 << 10;
/// A pattern is interpreted so many times before it is compiled.
const INTERPRETED_USES: u8 = 4;
/// Memory that one compiled pattern may take.
const COMPILED_BYTES_MAX: usize = 10 << 20;
/// Memory that one search may take. It grows with the size of the pattern and with the number of its groups.
const SEARCH_BYTES_MAX: usize = 512 << 20;

thread_local! {
    static COMPILED: LockedCache<String, Vec<(Flags, Arc<Engine>)>> = Cache::new(share(BUDGET_SHARE), PATTERNS_MAX).locked();
    /// The hashes of recent patterns that were not compiled, with the number of their uses.
    static USES: RefCell<[(u64, u8); PATTERNS_MAX]> = const { RefCell::new([(0, 0); PATTERNS_MAX]) };
}

pub(super) fn has_match(pattern: &str, flags: Flags, text: &str) -> SqlResult<bool> {
    compile(pattern, flags, text)?.is_match(text)
}

/// Counts a use. Patterns that take turns with more others than the cache holds stay rare.
fn is_rare(pattern: &str) -> bool {
    let mut hasher = DefaultHasher::new();
    hasher.write(pattern.as_bytes());
    let hash = hasher.finish();

    USES.with_borrow_mut(|recent| {
        let at = recent.iter().position(|own| own.0 == hash).unwrap_or_else(|| {
            recent.rotate_right(1);
            recent[0] = (hash, 0);
            0
        });
        recent[at].1 = recent[at].1.saturating_add(1);
        recent[at].1 <= INTERPRETED_USES
    })
}

fn for_text(flags: Flags, text: &str) -> Flags {
    Flags { ascii: text.len() <= CHECKED_BYTES_MAX && text.is_ascii(), ..flags }
}

/// A pattern for searches in this text.
pub(super) fn compile(pattern: &str, flags: Flags, text: &str) -> SqlResult<Arc<Engine>> {
    let flags = for_text(flags, text);
    if let Some(regex) = cached(pattern, flags) {
        return Ok(regex);
    }
    match is_rare(pattern).then(|| Interpreted::new(pattern, flags)).flatten() {
        Some(rare) => Ok(Arc::new(Engine::Interpreted(Box::new(rare)))),
        None => build_and_cache(pattern, flags),
    }
}

pub(super) fn build_and_cache(pattern: &str, flags: Flags) -> SqlResult<Arc<Engine>> {
    let meter = Meter::start();
    let regex = Arc::new(build(pattern, flags)?);
    COMPILED.with(|cache| {
        let mut cache = cache.lock();
        let mut variants = cache.get(pattern).map(std::mem::take).unwrap_or_default();
        variants.push((flags, regex.clone()));
        let bytes = pattern.len() + meter.bytes() * variants.len();
        cache.insert(pattern.to_owned(), variants, bytes);
    });
    Ok(regex)
}

fn cached(pattern: &str, flags: Flags) -> Option<Arc<Engine>> {
    COMPILED.with(|cache| {
        cache
            .lock()
            .get(pattern)?
            .iter()
            .find(|(own, _)| *own == flags)
            .map(|(_, regex)| regex.clone())
    })
}

fn build(pattern: &str, flags: Flags) -> SqlResult<Engine> {
    // Flags in the pattern change only this copy, because patterns are found by the flags of the
    // call.
    let mut effective = flags;
    let (translated, looks_back) = translate(pattern, &mut effective)?;

    Ok(match looks_back {
        true => Engine::Backtracking(Backtracking::new(backtracking(&translated, effective)?)),
        false => {
            let compiled = |bytes_max: usize| {
                RegexBuilder::new(&translated)
                    .case_insensitive(effective.case_insensitive)
                    .dot_matches_new_line(!effective.newline_stops)
                    .multi_line(effective.line_anchors)
                    .ignore_whitespace(effective.expanded)
                    .size_limit(bytes_max)
                    .build()
                    .map_err(|error| complaint(&error.to_string()))
            };
            let regex = compiled(COMPILED_BYTES_MAX)?;

            // Only the compiled pattern tells how many groups it has. Few have so many that their limit is lower.
            let bytes_max = SEARCH_BYTES_MAX / regex.captures_len();
            if bytes_max < COMPILED_BYTES_MAX {
                compiled(bytes_max)?;
            }
            Engine::Linear(Linear::new(regex, translated, effective))
        }
    })
}

/// A pattern with look-around or back references.
fn backtracking(translated: &str, flags: Flags) -> SqlResult<fancy_regex::Regex> {
    // This engine takes its options in front of the pattern: `(?is)`.
    let letters = [
        (flags.case_insensitive, 'i'),
        (!flags.newline_stops, 's'),
        (flags.line_anchors, 'm'),
        (flags.expanded, 'x'),
    ];
    let letters: String = letters.iter().filter(|(is_set, _)| *is_set).map(|(_, c)| c).collect();
    let pattern = match letters.is_empty() {
        true => translated.to_owned(),
        false => format!("(?{letters}){translated}"),
    };
    fancy_regex::Regex::new(&pattern).map_err(|error| backtracking_complaint(&error))
}

/// What `fancy-regex` refuses, in PostgreSQL's words if that refuses it too.
fn backtracking_complaint(error: &Error) -> SqlError {
    match error {
        // The second one is about a closing parenthesis too many.
        Error::ParseError(_, ParseError::UnclosedOpenParen | ParseError::GeneralParseError(_)) => {
            invalid("parentheses () not balanced")
        }
        Error::ParseError(_, ParseError::InvalidRepeat | ParseError::TargetNotRepeatable) => {
            invalid_quantifier()
        }
        Error::ParseError(_, ParseError::InvalidClass) => unbalanced_brackets(),
        Error::ParseError(_, ParseError::RecursionExceeded) => too_complex(),
        Error::CompileError(inner) => match &**inner {
            CompileError::InnerError(inner) => {
                inner.syntax_error().map_or_else(too_complex, |error| complaint(&error.to_string()))
            }
            CompileError::PatternTooComplex => too_complex(),
            _ => unsupported(error),
        },
        _ => unsupported(error),
    }
}

fn unsupported(reason: &Error) -> SqlError {
    SqlError::not_supported("this form of look-around or back reference is not supported")
        .with_detail(reason.to_string())
}

/// The other engine's complaint in PostgreSQL's words, as far as they can be told apart.
fn complaint(text: &str) -> SqlError {
    // Only the words of the message tell what is wrong.
    let has = |part: &str| text.contains(part);
    if has("unclosed group") || has("unopened group") {
        invalid("parentheses () not balanced")
    } else if has("unclosed character class") {
        unbalanced_brackets()
    } else if has("repetition operator missing expression") || has("repetition quantifier expects")
    {
        invalid_quantifier()
    } else if has("invalid repetition count range") || has("decimal literal") {
        invalid_count()
    } else if has("invalid character class range") || has("invalid range boundary") {
        invalid_range()
    } else if has("size limit") {
        too_complex()
    } else {
        invalid_escape()
    }
}
