//! ALTER TABLE … ALTER COLUMN.

use super::column::identity;
use crate::ast::{
    AlterColumnOperation, AlterTableOperation, ColumnType, Ident, SourceChange, StorageChange,
};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::parameter::parameters;
use crate::utility::sequence::{self, restart};
use crate::utility::{foreign, statistics};
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// Reads from behind ALTER on.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<AlterTableOperation> {
    parser.take("column");
    let column_name = parser.name()?;

    Ok(if parser.take_any(&["type", "set data type"]) {
        AlterTableOperation::SetType(ColumnType {
            column_name,
            data_type: parser.parse_data_type()?,
            collation: parser.clause("collate", Words::qualified_name)?,
            using: parser.clause("using", Parser::parse_expr)?,
        })
    } else if let Some(changes) = parser.clause("options", foreign::change_list)? {
        AlterTableOperation::ForeignOptions(Some(column_name), changes)
    } else if let Some(op) = operation(parser)? {
        AlterTableOperation::AlterColumn { column_name, op }
    } else if let Some(change) = storage(parser, column_name.clone())? {
        AlterTableOperation::Storage(change)
    } else {
        AlterTableOperation::Source { column_name, change: source(parser)? }
    })
}

fn operation(parser: &mut Parser<'_>) -> Parsed<Option<AlterColumnOperation>> {
    Ok(Some(if parser.take("set not null") {
        AlterColumnOperation::SetNotNull
    } else if parser.take("drop not null") {
        AlterColumnOperation::DropNotNull
    } else if parser.take("set default") {
        AlterColumnOperation::SetDefault(parser.parse_expr()?)
    } else if parser.take("drop default") {
        AlterColumnOperation::DropDefault
    } else if parser.take("add generated") {
        AlterColumnOperation::AddIdentity(identity(parser)?)
    } else {
        return Ok(None);
    }))
}

fn storage(parser: &mut Parser<'_>, column: Ident) -> Parsed<Option<StorageChange>> {
    Ok(Some(if parser.take("set statistics") {
        StorageChange::Statistics(column, statistics::target(parser)?)
    } else if parser.take("set storage") {
        StorageChange::Storage(column, parser.label()?)
    } else if parser.take("set compression") {
        StorageChange::Compression(column, parser.label()?)
    } else if *parser.ahead(1) == Token::LParen && parser.take("set") {
        StorageChange::Options(column, parameters(parser)?)
    } else if parser.take("reset") {
        StorageChange::ResetOptions(column, parameters(parser)?)
    } else {
        return Ok(None);
    }))
}

fn source(parser: &mut Parser<'_>) -> Parsed<SourceChange> {
    if parser.take("drop identity") {
        Ok(SourceChange::DropIdentity { if_exists: parser.take("if exists") })
    } else if parser.take("set expression as") {
        parser.parenthesized(Parser::parse_expr).map(SourceChange::SetExpression)
    } else if parser.take("drop expression") {
        Ok(SourceChange::DropExpression { if_exists: parser.take("if exists") })
    } else if parser.is_any_ahead(0, &["set", "restart"]) {
        alter_identity(parser)
    } else {
        parser.unexpected()
    }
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
            options.push(sequence::option(parser)?);
        } else {
            return Ok(SourceChange::AlterIdentity { always, options, restart: restarts });
        }
    }
}
