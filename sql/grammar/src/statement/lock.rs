//! LOCK TABLE.

use crate::ast::{Lock, LockMode, Statement};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::utility::relation_name;
use crate::words::{Parsed, Words};

const MODES: &[(&str, LockMode)] = &[
    ("access share mode", LockMode::AccessShare),
    ("row share mode", LockMode::RowShare),
    ("row exclusive mode", LockMode::RowExclusive),
    ("share update exclusive mode", LockMode::ShareUpdateExclusive),
    ("share mode", LockMode::Share),
    ("share row exclusive mode", LockMode::ShareRowExclusive),
    ("exclusive mode", LockMode::Exclusive),
    ("access exclusive mode", LockMode::AccessExclusive),
];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Statement>> {
    if !parser.take("lock") {
        return Ok(None);
    }
    parser.take("table");
    let tables = parser.list(relation_name)?;
    let mode = if parser.take("in") { parser.need_one(MODES)? } else { LockMode::AccessExclusive };
    Ok(Some(Statement::Lock(Lock { tables, mode, nowait: parser.take("nowait") })))
}
