//! DELETE.

use super::{returning, update};
use crate::phrases::Phrases;
use crate::query;
use crate::words::{Parsed, Words};
use sqlparser::ast::helpers::attached_token::AttachedToken;
use sqlparser::ast::{Delete, FromTable};
use sqlparser::parser::Parser;

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Delete> {
    let delete_token = AttachedToken(parser.next_token());
    parser.need("from")?;
    let from = FromTable::WithFromKeyword(vec![update::target(parser)?]);

    // `DELETE FROM t USING u WHERE t.a = u.a` reads other tables for its condition.
    let using = parser.clause("using", query::table_references)?;
    let selection = update::condition(parser)?;
    let returning = returning(parser)?;

    // The parts that stay empty belong to other databases.
    Ok(Delete {
        delete_token,
        optimizer_hints: Vec::new(),
        tables: Vec::new(),
        from,
        on_cluster: None,
        using,
        selection,
        returning,
        output: None,
        order_by: Vec::new(),
        limit: None,
        settings: None,
    })
}
