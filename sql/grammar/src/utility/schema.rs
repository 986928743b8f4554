//! ALTER TABLE … SET SCHEMA.

use super::Utility;
use super::pieces::{altered_object, alters_table_with};
use crate::words::{Parsed, Words};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // Only the table's name stands between ALTER TABLE and SET SCHEMA.
    if !alters_table_with(parser, 2, "set schema") {
        return Ok(None);
    }

    parser.need("alter table")?;
    let (if_exists, name) = altered_object(parser)?;
    parser.need("set schema")?;
    let schema = parser.name()?;
    Ok(Some(Utility::SetSchema { tag: "ALTER TABLE", name, if_exists, schema }))
}
