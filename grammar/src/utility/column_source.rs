//! ALTER TABLE … ALTER COLUMN with another source for the values of a column, also among other
//! changes of the table.

use super::{Utility, restart, sequence_option};
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::statement::{alter_table_head, alter_table_operation};
use crate::words::{Parsed, Words};
use sqlparser::ast::{AlterTableOperation, Ident, SequenceOptions};
use sqlparser::parser::Parser;

/// One change of an ALTER TABLE.
#[derive(Clone, Debug, PartialEq)]
pub enum TableChange {
    /// One that `sqlparser`'s tree has a node for.
    Plain(AlterTableOperation),
    /// Another source for the values of a column.
    Source { column: Ident, change: SourceChange },
}

/// Another source for the values of a column.
#[derive(Clone, Debug, PartialEq)]
pub enum SourceChange {
    /// DROP EXPRESSION.
    DropExpression { if_exists: bool },
    /// DROP IDENTITY.
    DropIdentity { if_exists: bool },
    /// SET GENERATED, SET with options of the sequence, RESTART.
    AlterIdentity {
        /// GENERATED ALWAYS, else BY DEFAULT.
        always: Option<bool>,
        options: Vec<SequenceOptions>,
        /// RESTART, with a value if one was given.
        restart: Option<Option<i64>>,
    },
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !is_next(parser) {
        return Ok(None);
    }
    let table = alter_table_head(parser)?;
    let changes = parser.list(change)?;
    Ok(Some(Utility::ChangeSources { table: Box::new(table), changes }))
}

/// Whether one of the changes of an ALTER TABLE is about the source of a column.
fn is_next(parser: &Parser<'_>) -> bool {
    let mut places = (3..).take_while(|at| !parser.is_end_ahead(*at));
    parser.are_ahead(0, "alter table") && places.any(|at| alters_source(parser, at))
}

/// Whether `ALTER COLUMN a DROP IDENTITY` or the like stands so many places ahead.
fn alters_source(parser: &Parser<'_>, at: usize) -> bool {
    const OPTIONS: [&str; 10] = [
        "generated",
        "as",
        "increment",
        "minvalue",
        "maxvalue",
        "start",
        "cache",
        "cycle",
        "no",
        "owned",
    ];

    let is = |at: usize, words: &[&str]| parser.is_any_ahead(at, words);
    // COLUMN may be missing.
    let name = if is(at + 1, &["column"]) { at + 2 } else { at + 1 };
    parser.is_ahead(at, "alter")
        && (is(name + 1, &["restart"])
            || is(name + 1, &["drop"]) && is(name + 2, &["identity", "expression"])
            || is(name + 1, &["set"]) && is(name + 2, &OPTIONS))
}

fn change(parser: &mut Parser<'_>) -> Parsed<TableChange> {
    // Other changes may stand between: `ALTER TABLE t ADD b int, ALTER a DROP IDENTITY`.
    if !alters_source(parser, 0) {
        return alter_table_operation(parser).map(TableChange::Plain);
    }
    let column = parser.altered_column()?;

    let change = if parser.take("drop identity") {
        SourceChange::DropIdentity { if_exists: parser.take("if exists") }
    } else if parser.take("drop expression") {
        SourceChange::DropExpression { if_exists: parser.take("if exists") }
    } else {
        alter_identity(parser)?
    };
    Ok(TableChange::Source { column, change })
}

/// `SET GENERATED ALWAYS SET INCREMENT BY 2 RESTART WITH 100`
fn alter_identity(parser: &mut Parser<'_>) -> Parsed<SourceChange> {
    let (mut always, mut options, mut restarts) = (None, Vec::new(), None);
    // The changes may come in any order.
    loop {
        if let Some(value) = restart(parser)? {
            restarts = Some(value);
        } else if parser.take("set generated") {
            always = Some(parser.need_one(&[("always", true), ("by default", false)])?);
        } else if parser.take("set") {
            options.push(sequence_option(parser)?);
        } else {
            return Ok(SourceChange::AlterIdentity { always, options, restart: restarts });
        }
    }
}
