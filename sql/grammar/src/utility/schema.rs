//! CREATE SCHEMA and ALTER SCHEMA.

use super::Utility;
use super::role::role_name;
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    parser.clause("alter schema", |parser| {
        let name = parser.name()?;
        parser.need("rename to")?;
        Ok(Utility::RenameSchema { name, to: parser.name()? })
    })
}

/// Reads CREATE SCHEMA from behind SCHEMA on.
pub(super) fn create(parser: &mut Parser<'_>) -> Parsed<Utility> {
    let if_not_exists = parser.take("if not exists");

    // Without a name the schema is called like its owner.
    let name = if parser.is_ahead(0, "authorization") { None } else { Some(parser.name()?) };
    let owner = parser.clause("authorization", role_name)?;

    // No semicolons stand between the statements.
    let mut elements = Vec::new();
    while parser.is_any_ahead(0, &["create", "grant"]) {
        let start = parser.index();
        let is_schema = parser.is_ahead(1, "schema");
        let element = if is_schema { None } else { parser.nested(super::read)? };
        match element {
            Some(Utility::CreateSchema { .. }) | None => {
                parser.rewind(start + 1);
                return parser.unexpected();
            }
            Some(element) => elements.push(element),
        }
    }
    Ok(Utility::CreateSchema { name, owner, if_not_exists, elements })
}
