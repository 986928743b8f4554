//! ALTER LARGE OBJECT.

use super::Utility;
use super::grant_target::large_object;
use super::role::role_name;
use crate::parser::Parser;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("alter large object") {
        return Ok(None);
    }
    let oid = large_object(parser)?;
    parser.need("owner to")?;
    Ok(Some(Utility::OwnLargeObject { oid, owner: role_name(parser)? }))
}
