//! COMMIT PREPARED and ROLLBACK PREPARED.

use super::Utility;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let commits = parser.take("commit prepared");
    if !commits && !parser.take("rollback prepared") {
        return Ok(None);
    }
    Ok(Some(Utility::EndPrepared { identifier: parser.string()?, commits }))
}
