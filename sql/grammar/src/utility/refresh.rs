//! REFRESH MATERIALIZED VIEW.

use super::Utility;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    if !parser.take("refresh materialized view") {
        return Ok(None);
    }
    let is_concurrent = parser.take("concurrently");
    let name = parser.qualified_name()?;
    let with_data = parser.take_with_data();
    Ok(Some(Utility::Refresh { name, is_concurrent, with_data: with_data.unwrap_or(true) }))
}
