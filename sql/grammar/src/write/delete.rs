//! DELETE.

use super::{returning, update};
use crate::ast::{Delete, TokenSpan};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Delete> {
    let keyword = TokenSpan(parser.next_token().span);
    parser.need("from")?;
    let table = update::target(parser)?;

    // `DELETE FROM t USING u WHERE t.a = u.a` reads other tables for its condition.
    let using = parser.clause("using", query::table_references)?.unwrap_or_default();
    let selection = update::condition(parser)?;
    let returning = returning(parser)?;
    Ok(Delete { keyword, table, using, selection, returning })
}
