//! COMMIT PREPARED and ROLLBACK PREPARED.

use super::Utility;
use crate::words::{Parsed, Words};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let commits = parser.take("commit prepared");
    if !commits && !parser.take("rollback prepared") {
        return Ok(None);
    }
    Ok(Some(Utility::EndPrepared { identifier: parser.parse_literal_string()?, commits }))
}
