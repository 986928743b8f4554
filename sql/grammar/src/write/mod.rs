//! Statements that write rows: INSERT, UPDATE, DELETE, MERGE.

mod assign;
mod conflict;
mod delete;
mod insert;
mod merge;
mod update;

use crate::Locator;
use crate::ast::{AccessExpr, Dml, InsertOverriding, Returning, TokenSpan};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::tokens::without_blanks;
use crate::words::{Parsed, Words};
use types::SqlResult;

/// Reads such a statement if one is next. WITH in front of it belongs to the caller.
pub(crate) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Box<Dml>>> {
    let statement = if parser.is_ahead(0, "insert") {
        Dml::Insert(insert::read(parser)?)
    } else if parser.is_ahead(0, "update") {
        Dml::Update(update::read(parser)?)
    } else if parser.is_ahead(0, "delete") {
        Dml::Delete(delete::read(parser)?)
    } else if parser.is_ahead(0, "merge") {
        Dml::Merge(merge::read(parser)?)
    } else {
        return Ok(None);
    };
    Ok(Some(Box::new(statement)))
}

/// The steps into a value, as an assignment writes them behind its target: `[1].x`.
pub(crate) fn steps(text: &str) -> SqlResult<Vec<AccessExpr>> {
    // The grammar reads steps behind a column only, so they get one, which is skipped at the end.
    let text = format!("target{text}");
    let locator = Locator::new(&text);
    let tokens = without_blanks(crate::tokenize(&text, &locator)?);
    crate::depth::check(&tokens)?;
    let target = crate::parse_whole(
        &locator,
        Parser::new(&tokens, crate::Origin::Catalog),
        None,
        assign::target,
    )?;
    Ok(target.indirection)
}

fn returning(parser: &mut Parser<'_>) -> Parsed<Option<Returning>> {
    if !parser.is_ahead(0, "returning") {
        return Ok(None);
    }
    let keyword = TokenSpan(parser.next_token().span);

    let (mut old, mut new) = (None, None);
    if parser.take("with") {
        parser.parenthesized_list(|parser| {
            let place = parser.index();
            let row = parser.need_one(&[("old", "OLD"), ("new", "NEW")])?;
            parser.need("as")?;
            let alias = if row == "OLD" { &mut old } else { &mut new };
            match alias.replace(parser.name()?) {
                Some(_) => {
                    parser.refuse(place, &format!("{row} cannot be specified multiple times"))
                }
                None => Ok(()),
            }
        })?;
    }
    Ok(Some(Returning { keyword, old, new, items: crate::query::targets(parser)? }))
}

/// OVERRIDING of an INSERT, also of one in MERGE.
fn overriding(parser: &mut Parser<'_>) -> Option<InsertOverriding> {
    parser.take_one(&[
        ("overriding system value", InsertOverriding::System),
        ("overriding user value", InsertOverriding::User),
    ])
}
