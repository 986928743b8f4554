//! Statements about collations, and about configurations and dictionaries of text search: objects in a schema that a
//! list of options defines.

use super::Utility;
use super::aggregate::{AggregateValue, option};
use super::role::{RoleName, role_name};
use crate::ast::{Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DefinedKind {
    Collation,
    Configuration,
    Dictionary,
}

impl DefinedKind {
    /// As statements and messages call it.
    pub fn words(self) -> &'static str {
        match self {
            DefinedKind::Collation => "collation",
            DefinedKind::Configuration => "text search configuration",
            DefinedKind::Dictionary => "text search dictionary",
        }
    }
}

pub type Options = Vec<(Ident, AggregateValue)>;

#[derive(Clone, Debug, PartialEq)]
pub struct Definition {
    pub kind: DefinedKind,
    /// Only DROP has several.
    pub names: Vec<ObjectName>,
    pub action: DefinitionAction,
}

#[derive(Clone, Debug, PartialEq)]
pub enum DefinitionAction {
    /// `FROM other` is the option `from`.
    Create {
        if_not_exists: bool,
        options: Options,
    },
    Drop {
        if_exists: bool,
        cascade: bool,
    },
    Rename(Ident),
    Owner(RoleName),
    SetSchema(Ident),
    Comment(Option<String>),
    RefreshVersion,
    /// An option without a value is taken away.
    SetOptions(Options),
    /// Of these kinds of tokens; of all without any.
    Mapping(Vec<Ident>, MappingChange),
}

#[derive(Clone, Debug, PartialEq)]
pub enum MappingChange {
    Add(Vec<ObjectName>),
    Set(Vec<ObjectName>),
    Replace(ObjectName, ObjectName),
    Drop { if_exists: bool },
}

impl Definition {
    pub fn tag(&self) -> String {
        let verb = match self.action {
            DefinitionAction::Comment(_) => return "COMMENT".to_owned(),
            DefinitionAction::Create { .. } => "CREATE",
            DefinitionAction::Drop { .. } => "DROP",
            _ => "ALTER",
        };
        format!("{verb} {}", self.kind.words().to_uppercase())
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let verbs = [("create", 1), ("alter", 1), ("drop", 1), ("comment on", 2)];
    let Some((verb, words)) = verbs.into_iter().find(|(verb, _)| parser.are_ahead(0, verb)) else {
        return Ok(None);
    };
    let kinds = [DefinedKind::Collation, DefinedKind::Configuration, DefinedKind::Dictionary];
    let Some(kind) = kinds.into_iter().find(|kind| parser.are_ahead(words, kind.words())) else {
        return Ok(None);
    };
    parser.need(verb)?;
    parser.need(kind.words())?;

    let is_optional = match verb {
        "drop" => parser.take("if exists"),
        _ => verb == "create" && kind == DefinedKind::Collation && parser.take("if not exists"),
    };
    let names = if verb == "drop" {
        parser.list(Words::qualified_name)?
    } else {
        vec![parser.qualified_name()?]
    };
    let action = match verb {
        "create" => {
            DefinitionAction::Create { if_not_exists: is_optional, options: options(parser, kind)? }
        }
        "drop" => DefinitionAction::Drop {
            if_exists: is_optional,
            cascade: parser.take_one(&[("cascade", true), ("restrict", false)]) == Some(true),
        },
        "alter" => change(parser, kind)?,
        _ => {
            parser.need("is")?;
            DefinitionAction::Comment(if parser.take("null") {
                None
            } else {
                Some(parser.string()?)
            })
        }
    };
    Ok(Some(Utility::Definition(Definition { kind, names, action })))
}

fn options(parser: &mut Parser<'_>, kind: DefinedKind) -> Parsed<Options> {
    if kind == DefinedKind::Collation && parser.take("from") {
        let value =
            AggregateValue { name: Some(parser.qualified_name()?), ..AggregateValue::default() };
        return Ok(vec![(Ident::new("from"), value)]);
    }
    parser.parenthesized_list(option)
}

fn change(parser: &mut Parser<'_>, kind: DefinedKind) -> Parsed<DefinitionAction> {
    Ok(match kind {
        _ if parser.take("rename to") => DefinitionAction::Rename(parser.name()?),
        _ if parser.take("owner to") => DefinitionAction::Owner(role_name(parser)?),
        _ if parser.take("set schema") => DefinitionAction::SetSchema(parser.name()?),
        DefinedKind::Collation if parser.take("refresh version") => {
            DefinitionAction::RefreshVersion
        }
        DefinedKind::Dictionary if *parser.ahead(0) == Token::LParen => {
            DefinitionAction::SetOptions(options(parser, kind)?)
        }
        DefinedKind::Configuration => mapping(parser)?,
        _ => return parser.unexpected(),
    })
}

fn mapping(parser: &mut Parser<'_>) -> Parsed<DefinitionAction> {
    let verb = parser.need_one(&[
        ("add mapping", "add"),
        ("alter mapping", "alter"),
        ("drop mapping", "drop"),
    ])?;
    let if_exists = verb == "drop" && parser.take("if exists");
    let mut tokens = Vec::new();
    if verb != "alter" || !parser.is_ahead(0, "replace") {
        parser.need("for")?;
        tokens = parser.list(Words::name)?;
    }

    let change = match verb {
        "drop" => MappingChange::Drop { if_exists },
        "alter" if parser.take("replace") => {
            let old = parser.qualified_name()?;
            parser.need("with")?;
            MappingChange::Replace(old, parser.qualified_name()?)
        }
        _ => {
            parser.need("with")?;
            let dictionaries = parser.list(Words::qualified_name)?;
            if verb == "add" {
                MappingChange::Add(dictionaries)
            } else {
                MappingChange::Set(dictionaries)
            }
        }
    };
    Ok(DefinitionAction::Mapping(tokens, change))
}
