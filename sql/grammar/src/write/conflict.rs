//! `ON CONFLICT (a) WHERE … DO UPDATE SET …`.

use super::assign::assignments;
use crate::ast::{ConflictElement, ConflictTarget, DoUpdate, OnConflict, OnConflictAction};
use crate::expr::indexed;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// What stands behind ON CONFLICT.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<OnConflict> {
    let conflict_target = if parser.take("on constraint") {
        Some(ConflictTarget::OnConstraint(parser.qualified_name()?))
    } else if *parser.ahead(0) == Token::LParen {
        let elements = parser.parenthesized_list(element)?;
        let predicate = parser.clause("where", Parser::parse_expr)?;
        Some(ConflictTarget::Index { elements, predicate })
    } else {
        // Without a target DO NOTHING is about conflicts with any index.
        None
    };

    parser.need("do")?;
    if parser.take("nothing") {
        return Ok(OnConflict { conflict_target, action: OnConflictAction::DoNothing });
    }
    parser.need("update set")?;
    let assignments = assignments(parser)?;

    // A row for which the condition is not true stays as it is.
    let selection = parser.clause("where", Parser::parse_expr)?;
    let action = OnConflictAction::DoUpdate(DoUpdate { assignments, selection });
    Ok(OnConflict { conflict_target, action })
}

/// A column, a call, or an expression in parentheses, with collation and operator class.
fn element(parser: &mut Parser<'_>) -> Parsed<ConflictElement> {
    let expr = indexed(parser)?;
    let collation = parser.clause("collate", Words::qualified_name)?;
    let has_class = matches!(parser.ahead(0), Token::Word(_));
    let operator_class = if has_class { Some(parser.qualified_name()?) } else { None };
    Ok(ConflictElement { expr, collation, operator_class })
}
