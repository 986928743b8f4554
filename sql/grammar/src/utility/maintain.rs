//! VACUUM and ANALYZE.

use super::{Utility, option_text};
use crate::ast::{Ident, TableRef};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// VACUUM or ANALYZE.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Vacuum {
    /// False for ANALYZE alone.
    pub is_vacuum: bool,
    pub analyze: bool,
    pub is_full: bool,
    /// Tables that other sessions have locked are left out.
    pub skips_locked: bool,
    /// `PROCESS_MAIN false`
    pub skips_main: bool,
    pub only_database_stats: bool,
    pub buffer_usage_limit: Option<String>,
    /// With their columns. No tables means all.
    pub tables: Vec<(TableRef, Vec<Ident>)>,
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = [("vacuum", true), ("analyze", false), ("analyse", false)];
    let Some(is_vacuum) = parser.take_one(&command) else { return Ok(None) };
    let mut vacuum = Vacuum { is_vacuum, analyze: !is_vacuum, ..Vacuum::default() };
    let mut options = Options::default();
    parser.optional_list(|parser| option(parser, &mut vacuum, &mut options))?;

    // This is the older form without parentheses: `VACUUM FULL VERBOSE t`.
    loop {
        let words = [("analyze", true), ("analyse", true), ("freeze", false)];
        match parser.take_one(&words) {
            Some(is_analyze) => vacuum.analyze |= is_analyze,
            None if parser.take("full") => vacuum.is_full = true,
            None if parser.take("verbose") => {}
            None => break,
        }
    }

    if matches!(parser.ahead(0), Token::Word(_)) {
        vacuum.tables = parser.list(table)?;
    }
    match options.refused(&vacuum) {
        Some(refused) => parser.not_supported(refused),
        None => Ok(Some(Utility::Vacuum(vacuum))),
    }
}

/// The options that only matter for which others they exclude.
#[derive(Default)]
struct Options {
    freezes: bool,
    is_parallel: bool,
    leaves_toast: bool,
    skips_nothing: bool,
    skips_database_stats: bool,
}

impl Options {
    /// What does not go together, as in PostgreSQL.
    fn refused(&self, vacuum: &Vacuum) -> Option<&'static str> {
        let is_limited = vacuum.buffer_usage_limit.is_some() && !vacuum.analyze;
        let others = [
            vacuum.analyze,
            vacuum.skips_locked,
            vacuum.is_full,
            self.freezes,
            self.skips_nothing,
            self.skips_database_stats,
        ];

        Some(match (vacuum.is_full, vacuum.only_database_stats) {
            (true, _) if self.is_parallel => "VACUUM FULL cannot be performed in parallel",
            (true, _) if is_limited => "BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL",
            (true, _) if self.skips_nothing => {
                "VACUUM option DISABLE_PAGE_SKIPPING cannot be used with FULL"
            }
            (true, _) if self.leaves_toast => "PROCESS_TOAST required with VACUUM FULL",
            (_, true) if !vacuum.tables.is_empty() => {
                "ONLY_DATABASE_STATS cannot be specified with a list of tables"
            }
            (_, true) if others.contains(&true) => {
                "ONLY_DATABASE_STATS cannot be specified with other VACUUM options"
            }
            _ => return None,
        })
    }
}

/// `ANALYZE`, `VERBOSE false`, `PARALLEL 2`.
fn option(parser: &mut Parser<'_>, vacuum: &mut Vacuum, options: &mut Options) -> Parsed<()> {
    let at = parser.index();
    let name = parser.label()?.value.to_ascii_lowercase();
    let value = if parser.is_end_of_item() { None } else { Some(option_text(parser)?) };

    // Without a value the option is on: `VACUUM (FULL)`.
    let is_on = !matches!(value.as_deref(), Some("0" | "false" | "off"));
    match name.as_str() {
        "verbose" => {}
        "skip_locked" => vacuum.skips_locked = is_on,
        "buffer_usage_limit" if value.is_none() => {
            return parser.refuse(at, "buffer_usage_limit requires a parameter");
        }
        "buffer_usage_limit" => vacuum.buffer_usage_limit = value,
        _ if !vacuum.is_vacuum => {
            return parser.refuse(at, &format!("unrecognized ANALYZE option \"{name}\""));
        }

        "analyze" | "analyse" => vacuum.analyze = is_on,
        "process_main" => vacuum.skips_main = !is_on,
        "only_database_stats" => vacuum.only_database_stats = is_on,
        "skip_database_stats" => options.skips_database_stats = is_on,
        "full" => vacuum.is_full = is_on,
        "freeze" => options.freezes = is_on,
        "process_toast" => options.leaves_toast = !is_on,
        "disable_page_skipping" => options.skips_nothing = is_on,
        "parallel" => options.is_parallel = is_parallel(parser, at, value.as_deref())?,
        "index_cleanup" | "truncate" => {}
        _ => return parser.refuse(at, &format!("unrecognized VACUUM option \"{name}\"")),
    }
    Ok(())
}

/// `PARALLEL 2`; 0 switches it off.
fn is_parallel(parser: &Parser<'_>, at: usize, value: Option<&str>) -> Parsed<bool> {
    match value.map(str::parse::<u32>) {
        Some(Ok(workers @ 0..=1024)) => Ok(workers > 0),
        None => {
            let message = "parallel option requires a value between 0 and 1024";
            parser.refuse(at, message)
        }
        _ => {
            let message = "parallel workers for vacuum must be between 0 and 1024";
            parser.refuse(at, message)
        }
    }
}

/// A table, and its columns if there is a list of them.
fn table(parser: &mut Parser<'_>) -> Parsed<(TableRef, Vec<Ident>)> {
    Ok((crate::query::relation(parser)?, parser.optional_list(Words::name)?))
}
