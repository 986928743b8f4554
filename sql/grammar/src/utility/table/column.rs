//! Definitions of columns.

use super::constraint;
use crate::ast::{
    CheckConstraint, ColumnDef, ColumnOption, Deferral, Ident, IdentityDef, SequenceOption,
    TableConstraint,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::{Checked, foreign, sequence};
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `a int NOT NULL DEFAULT 0`; without a type `a WITH OPTIONS NOT NULL`.
pub(super) fn definition(parser: &mut Parser<'_>, has_type: bool) -> Parsed<ColumnDef> {
    let name = parser.name()?;
    let data_type = has_type.then(|| parser.parse_data_type()).transpose()?;
    if !has_type {
        parser.take("with options");
    }

    let mut options = Vec::new();
    if parser.is_ahead(0, "options") {
        options.push(ColumnOption::Foreign(foreign::options(parser)?));
    }
    while let Some(option) = option(parser, &name)? {
        options.push(option);
    }

    // A key has taken those that belong to it.
    let marks = [
        "DEFERRABLE",
        "NOT DEFERRABLE",
        "INITIALLY DEFERRED",
        "INITIALLY IMMEDIATE",
        "ENFORCED",
        "NOT ENFORCED",
    ];
    match marks.iter().find(|mark| parser.are_ahead(0, mark)) {
        Some(mark) => parser.refuse(parser.index(), &format!("misplaced {mark} clause")),
        None => Ok(ColumnDef { name, data_type, options }),
    }
}

fn option(parser: &mut Parser<'_>, column: &Ident) -> Parsed<Option<ColumnOption>> {
    let name = parser.clause("constraint", Words::name)?;

    Ok(Some(if parser.take("not null") {
        ColumnOption::NotNull { name, no_inherit: parser.take("no inherit") }
    } else if parser.take("storage") {
        ColumnOption::Storage(parser.label()?)
    } else if parser.take("null") {
        ColumnOption::Null
    } else if parser.take("default") {
        ColumnOption::Default(parser.parse_default_expr()?)
    } else if parser.take("collate") {
        ColumnOption::Collation(parser.qualified_name()?)
    } else if parser.take("compression") {
        ColumnOption::Compression(parser.label()?)
    } else if parser.take("generated") {
        generated(parser)?
    } else if name.is_some()
        || parser.is_any_ahead(0, &["check", "references", "primary", "unique"])
    {
        ColumnOption::Constraint(constraint(parser, name, column)?)
    } else {
        return Ok(None);
    }))
}

fn constraint(
    parser: &mut Parser<'_>,
    name: Option<Ident>,
    column: &Ident,
) -> Parsed<TableConstraint> {
    if parser.take("check") {
        let expr = parser.parenthesized(Parser::parse_expr)?;
        let no_inherit = parser.take("no inherit");
        let is_not_enforced = enforcement(parser, None)? == Some(false);
        return Ok(TableConstraint::Check(CheckConstraint {
            name,
            expr,
            no_inherit,
            is_not_enforced,
        }));
    }

    let mut key = match parser.is_ahead(0, "references") {
        true => constraint::references(parser, name, (vec![column.clone()], false))?,
        false => constraint::key(parser, name, Some(column))?,
    };
    let is_foreign = matches!(key, TableConstraint::ForeignKey(_));
    let (deferral, is_not_enforced) = key_marks(parser, is_foreign)?;
    constraint::defer(&mut key, deferral);
    if let TableConstraint::ForeignKey(key) = &mut key {
        key.is_not_enforced = is_not_enforced;
    }
    Ok(key)
}

/// ENFORCED or NOT ENFORCED, if it is next; else what was `said` before.
fn enforcement(parser: &mut Parser<'_>, mut said: Option<bool>) -> Parsed<Option<bool>> {
    loop {
        let at = parser.index();
        let Some(now) = parser.take_one(constraint::ENFORCEMENT) else { return Ok(said) };
        if said.replace(now).is_some() {
            return parser.refuse(at, "multiple ENFORCED/NOT ENFORCED clauses not allowed");
        }
    }
}

/// Beside a column, DEFERRABLE, INITIALLY and ENFORCED may each be said once, the last only of a foreign key. True for NOT ENFORCED.
fn key_marks(parser: &mut Parser<'_>, is_foreign: bool) -> Parsed<(Deferral, bool)> {
    let (mut checked, mut is_enforced) = (Checked::default(), None);
    loop {
        if is_foreign {
            is_enforced = enforcement(parser, is_enforced)?;
        }
        if let Some(pair) = checked.repeated(parser) {
            return parser.refuse(parser.index(), &format!("multiple {pair} clauses not allowed"));
        }
        if !checked.take(parser)? {
            return Ok((checked.settled(), is_enforced == Some(false)));
        }
    }
}

/// What stands behind GENERATED.
fn generated(parser: &mut Parser<'_>) -> Parsed<ColumnOption> {
    if parser.are_ahead(0, "by default as") && *parser.ahead(3) == Token::LParen {
        return parser
            .refuse(parser.index(), "for a generated column, GENERATED ALWAYS must be specified");
    }
    if *parser.ahead(2) != Token::LParen {
        return identity(parser).map(ColumnOption::Identity);
    }

    parser.need("always as")?;
    let expr = parser.parenthesized(Parser::parse_expr)?;
    let is_virtual = parser.take_one(&[("stored", false), ("virtual", true)]).unwrap_or(true);
    Ok(ColumnOption::Generated { expr, is_virtual })
}

/// `ALWAYS AS IDENTITY (SEQUENCE NAME s START WITH 5)`
pub(super) fn identity(parser: &mut Parser<'_>) -> Parsed<IdentityDef> {
    let always = parser.need_one(&[("always", true), ("by default", false)])?;
    parser.need("as identity")?;

    let mut options = Vec::new();
    if parser.consume_token(&Token::LParen) {
        while !parser.consume_token(&Token::RParen) {
            // The sequence is like its table in this.
            if parser.take_any(&["unlogged", "logged"]) {
                continue;
            }

            // `pg_dump` writes SEQUENCE NAME, so that the sequence is called as before.
            options.push(match parser.clause("sequence name", Words::qualified_name)? {
                Some(name) => SequenceOption::Name(name),
                None => sequence::option(parser)?,
            });
        }
    }
    Ok(IdentityDef { always, options })
}
