//! ALTER TABLE with an action that `sqlparser`'s tree has no node for, alone or among others.

use super::Utility;
use super::checked::Checked;
use super::column_source::{SourceChange, alters_source, source_change};
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::statement::{alter_table_head, alter_table_operation};
use crate::words::{Parsed, Words};
use sqlparser::ast::{AlterTableOperation, Ident, ObjectName};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// One action of an ALTER TABLE.
#[derive(Clone, Debug, PartialEq)]
pub enum TableChange {
    /// One that `sqlparser`'s tree has a node for.
    Plain(AlterTableOperation),
    /// Another source for the values of a column.
    Source { column: Ident, change: SourceChange },
    /// ALTER CONSTRAINT. `modes`: DEFERRABLE, INITIALLY DEFERRED.
    Constraint { name: Ident, modes: (bool, bool) },
    /// OF a type; without one NOT OF.
    RowType(Option<ObjectName>),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.are_ahead(0, "alter table") || !has_own_action(parser) {
        return Ok(None);
    }
    let table = alter_table_head(parser)?;
    let changes = parser.list(change)?;
    Ok(Some(Utility::AlterTable { table: Box::new(table), changes }))
}

/// Whether one of the actions of the statement ahead is read here.
fn has_own_action(parser: &Parser<'_>) -> bool {
    let is_own = |at: usize| {
        alters_source(parser, at)
            || ["alter constraint", "of", "not of"].iter().any(|words| parser.are_ahead(at, words))
    };

    // The first action stands behind `IF EXISTS ONLY t *`.
    let mut first = if parser.are_ahead(2, "if exists") { 4 } else { 2 };
    first += usize::from(parser.is_ahead(first, "only"));
    first = parser.end_of_name(first);
    first += usize::from(*parser.ahead(first) == Token::Mul);
    if is_own(first) {
        return true;
    }

    // The others stand behind the commas that are in no parentheses.
    let mut open = 0;
    for at in (first..).take_while(|at| !parser.is_end_ahead(*at)) {
        match parser.ahead(at) {
            Token::LParen | Token::LBracket => open += 1,
            Token::RParen | Token::RBracket => open -= 1,
            Token::Comma if open == 0 && is_own(at + 1) => return true,
            _ => {}
        }
    }
    false
}

fn change(parser: &mut Parser<'_>) -> Parsed<TableChange> {
    if parser.take("alter constraint") {
        constraint(parser)
    } else if parser.take("of") {
        Ok(TableChange::RowType(Some(parser.qualified_name()?)))
    } else if parser.take("not of") {
        Ok(TableChange::RowType(None))
    } else if alters_source(parser, 0) {
        let column = parser.altered_column()?;
        Ok(TableChange::Source { column, change: source_change(parser)? })
    } else {
        alter_table_operation(parser).map(TableChange::Plain)
    }
}

/// What stands behind ALTER CONSTRAINT.
fn constraint(parser: &mut Parser<'_>) -> Parsed<TableChange> {
    let name = parser.name()?;
    let mut checked = Checked::default();
    while checked.take(parser)? {}

    // PostgreSQL knows these two here, but refuses them with a message of their own.
    match parser.take_one(&[("no inherit", "NO INHERIT"), ("not valid", "NOT VALID")]) {
        Some(mark) => {
            parser.not_supported(&format!("FOREIGN KEY constraints cannot be marked {mark}"))
        }
        None => Ok(TableChange::Constraint { name, modes: checked.settled() }),
    }
}
