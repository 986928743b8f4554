//! Warnings about clauses that are read and have no effect: places of storage, and a few words of other
//! dialects. Released versions accept them, so they cannot be errors.

use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;
use std::cell::RefCell;
use std::collections::BTreeSet;

thread_local! {
    /// A set, because the parser may read a clause twice.
    static WARNINGS: RefCell<Option<BTreeSet<String>>> = const { RefCell::new(None) };
}

/// Runs a parser, and returns the warnings for its text too.
pub fn with_warnings<T>(parse: impl FnOnce() -> T) -> (T, Vec<String>) {
    let outer = WARNINGS.replace(Some(BTreeSet::new()));
    let parsed = parse();
    (parsed, WARNINGS.replace(outer).into_iter().flatten().collect())
}

fn warn(message: String) {
    WARNINGS.with_borrow_mut(|all| all.as_mut().map(|all| all.insert(message)));
}

/// Warns of a clause.
pub(crate) fn note(clause: &str) {
    warn(format!("{clause} has no effect"));
}

/// Notes the next token, unless it is one of the `usual` names.
pub(crate) fn check_name(parser: &Parser<'_>, kind: &str, usual: &[&str]) {
    let name = parser.ahead(0).to_string();
    let name = name.trim_matches(['"', '\'']);
    if !usual.iter().any(|own| own.eq_ignore_ascii_case(name)) {
        note(&format!("{kind} \"{name}\""));
    }
}

/// Reads the tablespace of an index, which lies with its table.
pub(crate) fn tablespace(parser: &mut Parser<'_>) -> Parsed<()> {
    check_name(parser, "tablespace", &["pg_default"]);
    parser.name().map(drop)
}

/// Reads the name of a table access method.
pub(crate) fn access_method(parser: &mut Parser<'_>) -> Parsed<()> {
    check_name(parser, "access method", &["heap"]);
    parser.name().map(drop)
}

/// Takes one of these phrases with a warning, if it is next.
pub(crate) fn take(parser: &mut Parser<'_>, phrases: &[&str]) -> bool {
    phrases
        .iter()
        .find(|words| parser.are_ahead(0, words) && parser.take(words))
        .inspect(|words| note(words))
        .is_some()
}

/// Takes any number of these clauses with a warning. Each has a name or parentheses behind it.
pub(crate) fn clauses(parser: &mut Parser<'_>, phrases: &[&str]) -> Parsed<()> {
    while take(parser, phrases) {
        parser.consume_token(&Token::Eq);
        if !parser.consume_token(&Token::LParen) {
            parser.parse_object_name()?;
            continue;
        }

        let mut open = 1usize;
        while open > 0 {
            match parser.ahead(0) {
                Token::EOF => return parser.unexpected(),
                Token::LParen => open += 1,
                Token::RParen => open -= 1,
                _ => {}
            }
            parser.advance_token();
        }
    }
    Ok(())
}

/// Words between CREATE and the kind of object.
pub(crate) fn create_modifiers(parser: &mut Parser<'_>) -> Parsed<()> {
    while take(
        parser,
        &["OR ALTER", "TRANSIENT", "VOLATILE", "EXTERNAL", "SET", "MULTISET", "SECURE"],
    ) {}
    clauses(parser, &["ALGORITHM", "DEFINER", "SQL SECURITY"])
}

/// What stands right behind the name of a new table.
pub(crate) fn table_clauses(parser: &mut Parser<'_>) -> Parsed<()> {
    clauses(
        parser,
        &["ORDER BY", "PARTITIONED BY", "STORED AS", "DISTSTYLE", "DISTKEY", "SORTKEY", "BACKUP"],
    )
}

/// `CLONE a` or `LIKE a` behind the name of a new object; true if it is there.
pub(crate) fn source(parser: &mut Parser<'_>) -> Parsed<bool> {
    let clauses = [("clone", "CLONE"), ("like", "LIKE outside a list of columns")];
    let Some(clause) = parser.take_one(&clauses) else { return Ok(false) };
    note(clause);
    parser.qualified_name().map(|_| true)
}

const COLUMN_WORDS: &[&str] =
    &["AUTO_INCREMENT", "AUTOINCREMENT", "IDENTITY", "ASC", "DESC", "SRID", "ON UPDATE"];

/// Options in the definition of a column.
pub(crate) fn column_options(parser: &mut Parser<'_>) -> Parsed<()> {
    loop {
        if parser.take("compression") {
            check_name(parser, "compression method", &["default", "pglz", "lz4"]);
            parser.label()?;
        } else if parser.are_ahead(0, "character set") {
            parser.skip(2);
            note(&format!("CHARACTER SET {}", parser.parse_object_name()?));
        } else if parser.is_end_ahead(1) || matches!(parser.ahead(1), Token::Comma | Token::RParen)
        {
            // Elsewhere GENERATED and AS have more behind them.
            if !take(parser, &["GENERATED", "AS"]) && !take(parser, COLUMN_WORDS) {
                return Ok(());
            }
        } else if !take(parser, COLUMN_WORDS) {
            return Ok(());
        }
    }
}

/// NOT ENFORCED behind PRIMARY KEY or UNIQUE of a column.
pub(crate) fn unenforced_key() {
    warn("NOT ENFORCED is not supported for keys, so the constraint is enforced".to_owned());
}
