//! `ALTER TABLE t OF type` and `ALTER TABLE t NOT OF`.

use super::Utility;
use super::pieces::altered_object;
use crate::lookahead::Lookahead;
use crate::words::{Parsed, Words};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.are_ahead(0, "alter table") {
        return Ok(None);
    }

    // IF EXISTS and ONLY may stand in front of the name.
    let mut places = if parser.is_ahead(2, "if") { 4 } else { 2 };
    if parser.is_ahead(places, "only") {
        places += 1;
    }
    let behind = parser.end_of_name(places);
    if !parser.is_ahead(behind, "of") && !parser.are_ahead(behind, "not of") {
        return Ok(None);
    }

    parser.need("alter table")?;
    let (if_exists, table) = altered_object(parser)?;

    // `NOT OF` makes it a table without a type.
    let of = match parser.take("not of") {
        true => None,
        false => {
            parser.need("of")?;
            Some(parser.qualified_name()?)
        }
    };
    Ok(Some(Utility::SetRowType { table, if_exists, of }))
}
