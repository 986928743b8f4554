//! VACUUM and ANALYZE.

use super::Utility;
use crate::ast::{Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = [("vacuum", true), ("analyze", false), ("analyse", false)];
    let Some(vacuum) = parser.take_one(&command) else { return Ok(None) };
    // VACUUM analyses the tables too if an option says so.
    let mut analyze = !vacuum;
    let mut skips_locked = false;
    if *parser.ahead(0) == Token::LParen {
        let mut options = Options::default();
        parser.parenthesized_list(|p| option(p, vacuum, &mut options))?;
        if let Some(refused) = options.refused() {
            return parser.not_supported(refused);
        }
        analyze |= options.analyze;
        skips_locked = options.skips_locked;
    }

    // This is the older form without parentheses: `VACUUM FULL VERBOSE t`.
    loop {
        let words = [("analyze", true), ("analyse", true), ("full", false), ("freeze", false)];
        match parser.take_one(&words) {
            Some(is_analyze) => analyze |= is_analyze,
            None if parser.take("verbose") => {}
            None => break,
        }
    }

    let tables = match parser.ahead(0) {
        Token::Word(_) => parser.list(table)?,
        _ => Vec::new(),
    };
    Ok(Some(Utility::Vacuum { vacuum, analyze, skips_locked, tables }))
}

/// What the parentheses say, as far as it makes a difference.
#[derive(Default)]
struct Options {
    analyze: bool,
    is_full: bool,
    is_parallel: bool,
    leaves_toast: bool,
    skips_nothing: bool,
    skips_locked: bool,
}

impl Options {
    /// What does not go together with FULL, as in PostgreSQL.
    fn refused(&self) -> Option<&'static str> {
        match self.is_full {
            true if self.is_parallel => Some("VACUUM FULL cannot be performed in parallel"),
            true if self.skips_nothing => {
                Some("VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL")
            }
            true if self.leaves_toast => Some("PROCESS_TOAST required with VACUUM FULL"),
            _ => None,
        }
    }
}

/// `ANALYZE`, `VERBOSE false`, `PARALLEL 2`.
fn option(parser: &mut Parser<'_>, is_vacuum: bool, options: &mut Options) -> Parsed<()> {
    let at = parser.index();
    let name = parser.label()?.value.to_ascii_lowercase();
    let name = name.as_str();
    if !is_known(name, is_vacuum) {
        let command = if is_vacuum { "VACUUM" } else { "ANALYZE" };
        return parser.refuse(at, &format!("unrecognized {command} option \"{name}\""));
    }

    let number = match parser.ahead(0) {
        Token::Number(digits, _) => digits.parse::<u32>().ok(),
        _ => None,
    };

    // Without a value the option is on: `VACUUM (FULL)`.
    let is_off = number == Some(0) || parser.is_ahead(0, "false") || parser.is_ahead(0, "off");
    match name {
        "analyze" | "analyse" => options.analyze = !is_off,
        "full" => options.is_full = !is_off,
        "skip_locked" => options.skips_locked = !is_off,
        "process_toast" => options.leaves_toast = is_off,
        "disable_page_skipping" => options.skips_nothing = !is_off,
        "parallel" => options.is_parallel = is_parallel(parser, at, number)?,
        _ => {}
    }

    // The value of the option, if it has one, was only looked at so far.
    parser.skip_option_value();
    Ok(())
}

/// `PARALLEL 2`; 0 switches it off.
fn is_parallel(parser: &Parser<'_>, at: usize, number: Option<u32>) -> Parsed<bool> {
    match number {
        Some(workers @ 0..=1024) => Ok(workers > 0),
        None if parser.is_end_of_item() => {
            let message = "parallel option requires a value between 0 and 1024";
            parser.refuse(at, message)
        }
        _ => {
            let message = "parallel workers for vacuum must be between 0 and 1024";
            parser.refuse(at, message)
        }
    }
}

fn is_known(name: &str, is_vacuum: bool) -> bool {
    const OF_BOTH: [&str; 2] = ["verbose", "skip_locked"];
    const OF_VACUUM: [&str; 9] = [
        "analyze",
        "analyse",
        "full",
        "freeze",
        "parallel",
        "process_toast",
        "disable_page_skipping",
        "index_cleanup",
        "truncate",
    ];
    OF_BOTH.contains(&name) || is_vacuum && OF_VACUUM.contains(&name)
}

/// A table, and its columns if there is a list of them.
fn table(parser: &mut Parser<'_>) -> Parsed<(ObjectName, Vec<Ident>)> {
    let name = parser.qualified_name()?;
    Ok((name, parser.optional_list(Words::name)?))
}
