//! `FOREIGN KEY … ON DELETE SET NULL (b)`: which columns the action sets.

use crate::node;
use crate::words::{Parsed, Words, is_word};
use sqlparser::ast::{ReferentialAction, TableConstraint};
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// Reads the columns and what stands behind them.
pub(super) fn finish(parser: &mut Parser<'_>, constraint: &mut TableConstraint) -> Parsed<()> {
    let TableConstraint::ForeignKey(key) = constraint else { return Ok(()) };
    let sets = [ReferentialAction::SetNull, ReferentialAction::SetDefault];

    // `ON UPDATE SET NULL (`: three words stand between ON and the parenthesis.
    let verb = parser.index().checked_sub(3).map(|at| parser.token_at(at).token.clone());
    if *parser.ahead(0) == Token::LParen && verb.is_some_and(|verb| is_word(&verb, "update")) {
        // PostgreSQL has such a list for ON DELETE alone, and says so in a message of its own.
        parser.name_list()?;
        node::refuse_set_on_update(key);
        return Ok(());
    }
    if !key.on_delete.is_some_and(|action| sets.contains(&action))
        || *parser.ahead(0) != Token::LParen
    {
        return Ok(());
    }

    let columns = parser.name_list()?;
    node::set_on_delete(key, &columns);
    // `sqlparser` has stopped at the parenthesis, so what follows it is still to be read.
    if key.on_update.is_none() && parser.take("on update") {
        key.on_update = Some(parser.parse_referential_action()?);
    }
    if key.characteristics.is_none() {
        key.characteristics = parser.parse_constraint_characteristics()?;
    }
    Ok(())
}
