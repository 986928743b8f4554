//! `ON CONFLICT (a) WHERE … DO UPDATE SET …`.

use super::assign::assignments;
use crate::expr::indexed;
use crate::node;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::{ConflictTarget, DoUpdate, Expr, OnConflict, OnConflictAction};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// What stands behind ON CONFLICT.
pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<OnConflict> {
    let conflict_target = if parser.take("on constraint") {
        Some(ConflictTarget::OnConstraint(parser.qualified_name()?))
    } else if *parser.ahead(0) == Token::LParen {
        let elements = parser.parenthesized_list(element)?;
        let predicate = parser.clause("where", Parser::parse_expr)?;
        Some(node::arbiter(elements, predicate))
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
fn element(parser: &mut Parser<'_>) -> Parsed<Expr> {
    let mut element = indexed(parser)?;
    if let Some(collation) = parser.clause("collate", Words::qualified_name)? {
        element = Expr::Collate { expr: Box::new(element), collation };
    }

    if matches!(parser.ahead(0), Token::Word(_)) {
        element = node::with_operator_class(element, parser.qualified_name()?);
    }
    Ok(element)
}
