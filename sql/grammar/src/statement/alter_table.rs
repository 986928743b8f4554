//! ALTER TABLE. `sqlparser` reads most operations; those here are further ones.

use super::constraint;
use crate::ignored;
use crate::lookahead::Lookahead;
use crate::node;
use crate::phrases::Phrases;
use crate::storage;
use crate::utility::sequence_option;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{
    AlterColumnOperation, AlterTable, AlterTableOperation, GeneratedAs, Ident, SequenceOptions,
    Statement,
};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    // ALTER TABLE ALL IN TABLESPACE is another statement.
    let is_all = parser.are_ahead(2, "all in");
    if is_all || !parser.are_ahead(0, "alter table") {
        return Ok(None);
    }
    let mut alter = head(parser)?;
    alter.operations = parser.list(operation)?;
    Ok(Some(Statement::AlterTable(alter)))
}

/// `ALTER TABLE IF EXISTS ONLY t`, what stands in front of the changes.
pub(crate) fn head(parser: &mut Parser<'_>) -> Parsed<AlterTable> {
    parser.need("alter table")?;
    let if_exists = parser.take("if exists");
    let only = parser.take("only");
    let name = parser.qualified_name()?;
    // `t *` says what is so anyway: tables that inherit from it change too.
    let _ = !only && parser.consume_token(&Token::Mul);

    Ok(AlterTable {
        name,
        if_exists,
        only,
        operations: Vec::new(),
        location: None,
        on_cluster: None,
        table_type: None,
        end_token: AttachedToken::empty(),
    })
}

pub(crate) fn operation(parser: &mut Parser<'_>) -> Parsed<AlterTableOperation> {
    if let Some(operation) = places(parser)? {
        return Ok(operation);
    }

    let at = behind_column(parser);
    if parser.is_ahead(0, "alter") && parser.are_ahead(at, "add generated") {
        return identity(parser);
    }

    if parser.is_ahead(0, "alter") && is_type(parser, at) {
        return new_type(parser);
    }

    if parser.is_ahead(0, "add") && constraint::is_key(parser, 1) {
        parser.need("add")?;
        return match constraint::read(parser)? {
            Some((constraint, not_valid)) => {
                Ok(AlterTableOperation::AddConstraint { constraint, not_valid })
            }
            None => parser.unexpected(),
        };
    }

    // `sqlparser` reads the rest, but for what may follow a constraint.
    let mut operation = parser.parse_alter_table_operation()?;
    if let AlterTableOperation::AddConstraint { constraint, not_valid } = &mut operation {
        *not_valid = constraint::finish(parser, constraint)?;
    }
    Ok(operation)
}

/// The place behind `ALTER COLUMN a`, if that is next.
fn behind_column(parser: &Parser<'_>) -> usize {
    // COLUMN may be missing: `ALTER a ADD GENERATED …`, `ALTER a SET STORAGE plain`.
    if parser.is_ahead(1, "column") { 3 } else { 2 }
}

/// Whether `TYPE` or `SET DATA TYPE` stands so many places ahead.
fn is_type(parser: &Parser<'_>, at: usize) -> bool {
    let is_long = parser.are_ahead(at, "set data");
    parser.is_ahead(if is_long { at + 2 } else { at }, "type")
}

/// `ALTER a TYPE text COLLATE "C" USING b || 'x'`
fn new_type(parser: &mut Parser<'_>) -> Parsed<AlterTableOperation> {
    let column_name = parser.altered_column()?;
    let had_set = parser.take("set data");
    parser.need("type")?;

    let data_type = parser.parse_data_type()?;
    let collation = parser.clause("collate", Words::qualified_name)?;
    let mut using = parser.clause("using", Parser::parse_expr)?;

    // The tree has no place for a collation, so it is kept with the expression.
    if let Some(collation) = collation {
        using = Some(node::with_collation(using, collation));
    }
    let op = AlterColumnOperation::SetDataType { data_type, using, had_set };
    Ok(AlterTableOperation::AlterColumn { column_name, op })
}

/// `ALTER a ADD GENERATED ALWAYS AS IDENTITY (SEQUENCE NAME s START WITH 5)`
fn identity(parser: &mut Parser<'_>) -> Parsed<AlterTableOperation> {
    let column_name = parser.altered_column()?;
    parser.need("add generated")?;

    // An INSERT may give a value of its own for BY DEFAULT, but not for ALWAYS.
    let by_default = parser.take("by default");
    if !by_default {
        parser.need("always")?;
    }

    parser.need("as identity")?;
    let sequence_options = Some(identity_options(parser)?);
    let generated_as = if by_default { GeneratedAs::ByDefault } else { GeneratedAs::Always };
    let generated_as = Some(generated_as);
    let op = AlterColumnOperation::AddGenerated { generated_as, sequence_options };
    Ok(AlterTableOperation::AlterColumn { column_name, op })
}

/// `(SEQUENCE NAME s START WITH 5)`, if there is something in parentheses.
pub(super) fn identity_options(parser: &mut Parser<'_>) -> Parsed<Vec<SequenceOptions>> {
    let mut options = Vec::new();
    if parser.consume_token(&Token::LParen) {
        while !parser.consume_token(&Token::RParen) {
            // The sequence is like its table in this.
            if parser.take("unlogged") || parser.take("logged") {
                continue;
            }

            // `pg_dump` writes SEQUENCE NAME, so that the sequence is called as before.
            options.push(match parser.take("sequence name") {
                true => node::sequence_called(parser.qualified_name()?),
                false => sequence_option(parser)?,
            });
        }
    }
    Ok(options)
}

/// Where and how rows lie on disk.
fn places(parser: &mut Parser<'_>) -> Parsed<Option<AlterTableOperation>> {
    // An operation without effect.
    let nothing = || AlterTableOperation::SetOptionsParens { options: Vec::new() };
    if parser.take("set without oids") {
        return Ok(Some(nothing()));
    }
    // There is one place and one way to keep rows, as in CREATE TABLE.
    if parser.take("set tablespace") {
        return ignored::tablespace(parser).map(|()| Some(nothing()));
    }
    if parser.take("set access method") {
        return ignored::access_method(parser).map(|()| Some(nothing()));
    }
    // `sqlparser` reads the values as expressions, which `on` is not.
    if *parser.ahead(1) == Token::LParen && parser.take("set") {
        let options = super::view::options(parser)?;
        return Ok(Some(AlterTableOperation::SetOptionsParens { options }));
    }
    if parser.take("set without cluster") {
        return Ok(Some(storage::operation("cluster", None, None)));
    }
    if parser.take("cluster on") {
        let index = parser.name()?;
        return Ok(Some(storage::operation("cluster", None, Some(index))));
    }

    if !parser.is_ahead(0, "alter") {
        return Ok(None);
    }

    let at = behind_column(parser);
    let is_set = parser.is_ahead(at, "set");
    let words = ["statistics", "storage", "compression"];
    let word = words.into_iter().find(|word| is_set && parser.is_ahead(at + 1, word));
    let has_options =
        (is_set || parser.is_ahead(at, "reset")) && *parser.ahead(at + 1) == Token::LParen;
    if word.is_none() && !has_options {
        return Ok(None);
    }

    let column = parser.altered_column()?;

    // This is SET or RESET.
    parser.advance_token();

    // `ALTER a SET (n_distinct = 5)`.
    let Some(word) = word else {
        let options = super::view::options(parser)?;
        return Ok(Some(storage::column_options(column, is_set, options)));
    };
    parser.advance_token();

    // `SET STATISTICS 100` has a number, the others have a word: `SET STORAGE plain`.
    let value = match word {
        "statistics" => Ident::new(number(parser)?),
        _ => parser.name()?,
    };
    Ok(Some(storage::operation(word, Some(column), Some(value))))
}

/// A number with its sign.
fn number(parser: &mut Parser<'_>) -> Parsed<String> {
    let sign = parser.take_minus();
    let number = parser.parse_literal_uint()?;
    Ok(format!("{sign}{number}"))
}
