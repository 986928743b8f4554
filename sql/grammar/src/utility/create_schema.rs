//! CREATE SCHEMA with an owner, or with the objects that it is to have. With a name alone,
//! `sqlparser` reads it.

use super::Utility;
use super::role::role_name;
use crate::lookahead::Lookahead;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::ast::Statement;
use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

/// A statement inside of CREATE SCHEMA.
#[derive(Clone, Debug, PartialEq)]
pub enum SchemaElement {
    /// One with a node in `sqlparser`'s tree.
    Statement(Box<Statement>),
    /// One of ours.
    Utility(Box<Utility>),
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    // More has to follow the name: `sqlparser` reads CREATE SCHEMA with a name alone.
    let says_more =
        |places: usize| parser.is_any_ahead(places, &["authorization", "create", "grant"]);
    let is_name = |places: &usize| matches!(parser.ahead(*places), Token::Word(_));
    let is_schema = parser.are_ahead(0, "create schema");
    if !is_schema || !(2..).take_while(is_name).any(says_more) {
        return Ok(None);
    }

    parser.need("create schema")?;
    let if_not_exists = parser.take("if not exists");

    // Without a name the schema is called like its owner.
    let name = if parser.is_ahead(0, "authorization") { None } else { Some(parser.name()?) };
    let owner = parser.clause("authorization", role_name)?;

    let mut elements = Vec::new();

    // No semicolons stand between the statements.
    while parser.is_ahead(0, "create") || parser.is_ahead(0, "grant") {
        // A schema in a schema would be read by recursion, with no limit to its depth.
        if parser.are_ahead(0, "create schema") {
            parser.advance_token();
            return parser.unexpected();
        }
        elements.push(match super::read(parser)? {
            Some(utility) => SchemaElement::Utility(Box::new(utility)),
            None => SchemaElement::Statement(Box::new(parser.parse_statement()?)),
        });
    }
    Ok(Some(Utility::CreateSchema { name, owner, if_not_exists, elements }))
}
