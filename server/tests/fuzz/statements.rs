//! SQL and PL/pgSQL, beginning with the statements of `testdata/sql`.

use crate::input::{Input, testdata};
use crate::runner::{fuzz, text};
use grammar::plpgsql::{self, Given, Header, Host, Returning};
use grammar::scanner::{self, Kind};
use grammar::{Locator, Token};
use std::ops::Range;
use types::{Oid, SqlError, SqlResult, SqlType, oid};

/// A catalog that has whatever is asked for.
struct AnyCatalog;

impl Host for AnyCatalog {
    fn named(&self, text: &str) -> SqlResult<SqlType> {
        Ok(types::type_by_name(text).map_or(SqlType::TEXT, |info| SqlType::new(info.oid)))
    }

    fn copied(&self, _: &[String], is_row: bool) -> SqlResult<Option<(SqlType, Oid)>> {
        Ok(Some((SqlType::new(if is_row { oid::RECORD } else { oid::TEXT }), 0)))
    }

    fn collation(&self, _: &[String]) -> SqlResult<Option<Oid>> {
        Ok(Some(100))
    }

    fn interrupted(&self) -> Option<SqlError> {
        None
    }
}

fn statements() -> Vec<String> {
    let statement = |record: &str| {
        let lines = record
            .lines()
            .skip_while(|line| !line.starts_with("statement") && !line.starts_with("query"));
        lines.skip(1).take_while(|line| *line != "----").collect::<Vec<_>>().join("\n")
    };
    testdata("sql")
        .split("\n\n")
        .map(statement)
        .filter(|sql| (1..1500).contains(&sql.len()))
        .collect()
}

#[test]
fn sql() {
    let samples = statements().iter().map(|sql| Input::new("sql", sql)).collect();
    fuzz("sql", samples, &|_, bytes| {
        let Some(sql) = text(bytes) else { return false };
        let _ = (grammar::standard_strings(sql), grammar::split(sql), grammar::cut_names(sql));
        let parsed = grammar::parse(sql);

        let position = parsed.as_ref().err().and_then(|error| error.position).unwrap_or(0);
        assert!(position as usize <= sql.chars().count() + 1, "an error lies within the text");
        parsed.is_ok()
    });
}

/// The tokens of the parser's tokenizer as the scanner names them, without white space and symbols.
fn tokenizer_bounds(sql: &str) -> Vec<(Kind, Range<usize>)> {
    let (locator, mut bounds) = (Locator::new(sql), Vec::new());
    for found in grammar::raw_tokens(sql).expect("the text has been parsed") {
        let (mut start, end) = (locator.byte(found.span.start), locator.byte(found.span.end));
        let kind = match found.token {
            Token::Whitespace(_) if sql[start..].starts_with(['-', '/']) => Kind::Comment,
            Token::Word(word) if word.quote_style.is_some() => Kind::QuotedName,
            Token::Word(_) => Kind::Word,
            Token::Number(..) => Kind::Number,
            Token::Placeholder(_) => Kind::Parameter,
            Token::DollarQuotedString(_) => Kind::DollarString,
            Token::SingleQuotedString(_) | Token::EscapedStringLiteral(_) => Kind::String,

            // For the scanner the letter in front is a word.
            Token::NationalStringLiteral(_)
            | Token::HexStringLiteral(_)
            | Token::SingleQuotedByteStringLiteral(_) => {
                bounds.push((Kind::Word, start..start + 1));
                start += 1;
                Kind::String
            }
            _ => continue,
        };
        bounds.push((kind, start..end));
    }
    bounds
}

/// Secrets are redacted by the scanner's tokens, so it has to see strings and comments where the parser does.
#[test]
fn scanner_agrees_with_tokenizer() {
    let samples = statements().iter().map(|sql| Input::new("sql", sql)).collect();
    fuzz("scanner", samples, &|_, bytes| {
        let Some(sql) = text(bytes) else { return false };
        assert_eq!(scanner::tokens(sql).map(|token| token.text).collect::<String>(), sql);
        if grammar::parse(sql).is_err() {
            return false;
        }

        assert!(scanner::tokens(sql).all(|token| token.is_closed));
        let tokens =
            scanner::tokens(sql).filter(|token| !matches!(token.kind, Kind::Space | Kind::Symbol));
        let bounds: Vec<_> = tokens.map(|token| (token.kind, token.start..token.end())).collect();
        assert_eq!(bounds, tokenizer_bounds(sql));
        true
    });
}

#[test]
fn plpgsql() {
    let statements = statements();
    let bodies = statements.iter().filter_map(|sql| sql.split("$$").nth(1));
    let samples = bodies
        .filter(|body| body.to_lowercase().contains("begin"))
        .map(|body| Input::new("plpgsql", body));

    fuzz("plpgsql", samples.collect(), &|_, bytes| {
        let Some(code) = text(bytes) else { return false };
        let given = |name: &str| Given {
            names: vec![name.to_owned()],
            ty: SqlType::new(oid::RECORD),
            is_constant: false,
        };
        [Returning::Value, Returning::Set].into_iter().any(|result| {
            let header = Header {
                name: Some("f".to_owned()),
                variables: ["new", "old", "$1"].map(given).into(),
                result,
            };
            plpgsql::read(code, &header, &AnyCatalog).is_ok()
        })
    });
}
