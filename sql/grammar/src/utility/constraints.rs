//! SET CONSTRAINTS.

use super::Utility;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("set constraints") {
        return Ok(None);
    }
    let names = if parser.take("all") { Vec::new() } else { parser.list(Words::qualified_name)? };
    let deferred = parser.need_one(&[("deferred", true), ("immediate", false)])?;
    Ok(Some(Utility::SetConstraints { names, deferred }))
}
