//! Publications and subscriptions.

use super::Utility;
use super::domain::cascade;
use super::role::{RoleName, role_name};
use crate::ast::{Expr, Ident, ObjectName};
use crate::lookahead::Lookahead;
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};
use sqlparser::tokenizer::Token;

/// `(name = value, name, …)`.
pub type Options = Vec<(Ident, Option<String>)>;

/// The two kinds of objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    Publication,
    Subscription,
}

/// What ALTER does to a list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ListChange {
    Add,
    Set,
    Drop,
}

/// What a publication names.
#[derive(Clone, Debug, PartialEq)]
pub enum Published {
    Table {
        name: ObjectName,
        is_only: bool,
        columns: Vec<Ident>,
        filter: Option<Box<Expr>>,
    },
    /// `None` is CURRENT_SCHEMA.
    Schema(Option<Ident>),
}

/// A command about publications or subscriptions.
#[derive(Clone, Debug, PartialEq)]
pub enum ReplicationCommand {
    /// `objects` is `None` for ALL TABLES.
    CreatePublication {
        name: Ident,
        objects: Option<Vec<Published>>,
        options: Options,
    },
    ChangePublished {
        name: Ident,
        change: ListChange,
        objects: Vec<Published>,
    },
    CreateSubscription {
        name: Ident,
        connection: String,
        publications: Vec<Ident>,
        options: Options,
    },
    AlterSubscription {
        name: Ident,
        change: SubscriptionChange,
    },
    Set {
        side: Side,
        name: Ident,
        options: Options,
    },
    Rename {
        side: Side,
        name: Ident,
        to: Ident,
    },
    Give {
        side: Side,
        name: Ident,
        to: RoleName,
    },
    Comment {
        side: Side,
        name: Ident,
        text: Option<String>,
    },
    Drop {
        side: Side,
        names: Vec<Ident>,
        if_exists: bool,
    },
}

/// What only ALTER SUBSCRIPTION does.
#[derive(Clone, Debug, PartialEq)]
pub enum SubscriptionChange {
    Connection(String),
    Publications(ListChange, Vec<Ident>, Options),
    Refresh(Options),
    Enable(bool),
    Skip(Options),
}

impl ReplicationCommand {
    pub(super) fn tag(&self) -> &'static str {
        use ReplicationCommand as C;
        match self {
            C::CreatePublication { .. } => "CREATE PUBLICATION",
            C::CreateSubscription { .. } => "CREATE SUBSCRIPTION",
            C::Drop { side: Side::Publication, .. } => "DROP PUBLICATION",
            C::Drop { side: Side::Subscription, .. } => "DROP SUBSCRIPTION",
            C::Comment { .. } => "COMMENT",
            C::AlterSubscription { .. }
            | C::Set { side: Side::Subscription, .. }
            | C::Rename { side: Side::Subscription, .. }
            | C::Give { side: Side::Subscription, .. } => "ALTER SUBSCRIPTION",
            _ => "ALTER PUBLICATION",
        }
    }
}

const SIDES: [(&str, Side); 2] =
    [("publication", Side::Publication), ("subscription", Side::Subscription)];
const CHANGES: [(&str, ListChange); 3] =
    [("add", ListChange::Add), ("set", ListChange::Set), ("drop", ListChange::Drop)];

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let place = if parser.are_ahead(0, "comment on") { 2 } else { 1 };
    let Some((word, side)) = SIDES.into_iter().find(|(word, _)| parser.is_ahead(place, word))
    else {
        return Ok(None);
    };

    let mut take = |verb: &str| parser.take(&format!("{verb} {word}"));
    let command = if take("create") {
        create(parser, side)?
    } else if take("alter") {
        alter(parser, side)?
    } else if take("drop") {
        let if_exists = parser.take("if exists");
        let names = match side {
            Side::Publication => parser.list(Words::name)?,
            Side::Subscription => vec![parser.name()?],
        };
        // Nothing depends on them but their own parts.
        cascade(parser);
        ReplicationCommand::Drop { side, names, if_exists }
    } else if take("comment on") {
        ReplicationCommand::Comment {
            side,
            name: parser.name()?,
            text: super::comment::text(parser)?,
        }
    } else {
        return Ok(None);
    };
    Ok(Some(Utility::Replication(command)))
}

fn create(parser: &mut Parser<'_>, side: Side) -> Parsed<ReplicationCommand> {
    let name = parser.name()?;
    if side == Side::Subscription {
        parser.need("connection")?;
        let connection = parser.string()?;
        parser.need("publication")?;
        let publications = parser.list(Words::label)?;
        return Ok(ReplicationCommand::CreateSubscription {
            name,
            connection,
            publications,
            options: with(parser)?,
        });
    }

    let objects = match parser.take("for all tables") {
        true => None,
        false if parser.take("for") => Some(objects(parser)?),
        false => Some(Vec::new()),
    };
    Ok(ReplicationCommand::CreatePublication { name, objects, options: with(parser)? })
}

fn alter(parser: &mut Parser<'_>, side: Side) -> Parsed<ReplicationCommand> {
    let name = parser.name()?;
    if parser.take("rename to") {
        return Ok(ReplicationCommand::Rename { side, name, to: parser.name()? });
    }
    if parser.take("owner to") {
        return Ok(ReplicationCommand::Give { side, name, to: role_name(parser)? });
    }
    if *parser.ahead(1) == Token::LParen && parser.take("set") {
        return Ok(ReplicationCommand::Set { side, name, options: options(parser)? });
    }

    match side {
        Side::Publication => {
            let change = parser.need_one(&CHANGES)?;
            Ok(ReplicationCommand::ChangePublished { name, change, objects: objects(parser)? })
        }
        Side::Subscription => {
            Ok(ReplicationCommand::AlterSubscription { name, change: subscription_change(parser)? })
        }
    }
}

fn subscription_change(parser: &mut Parser<'_>) -> Parsed<SubscriptionChange> {
    Ok(if parser.take("connection") {
        SubscriptionChange::Connection(parser.string()?)
    } else if parser.take("refresh publication") {
        SubscriptionChange::Refresh(with(parser)?)
    } else if parser.take("skip") {
        SubscriptionChange::Skip(options(parser)?)
    } else if let Some(is_on) = parser.take_one(&[("enable", true), ("disable", false)]) {
        SubscriptionChange::Enable(is_on)
    } else {
        let change = parser.need_one(&CHANGES)?;
        parser.need("publication")?;
        SubscriptionChange::Publications(change, parser.list(Words::label)?, with(parser)?)
    })
}

/// `TABLE a, b, TABLES IN SCHEMA s, t`: a name alone is of the kind before it.
fn objects(parser: &mut Parser<'_>) -> Parsed<Vec<Published>> {
    let mut names_schemas = None;
    parser.list(|parser| {
        let start = parser.index();
        names_schemas =
            parser.take_one(&[("tables in schema", true), ("table", false)]).or(names_schemas);
        match names_schemas {
            Some(true) => schema(parser),
            Some(false) => table(parser),
            None if parser.is_end_ahead(0) => parser.unexpected(),
            None => parser.refuse(start, "invalid publication object list"),
        }
    })
}

fn schema(parser: &mut Parser<'_>) -> Parsed<Published> {
    let start = parser.index();
    let name = if parser.take("current_schema") { None } else { Some(parser.name()?) };
    match parser.ahead(0) {
        Token::Period => parser.refuse(start, "invalid schema name"),
        Token::LParen => parser.refuse(start, "column specification not allowed for schema"),
        _ if parser.is_ahead(0, "where") => {
            parser.refuse(start, "WHERE clause not allowed for schema")
        }
        _ => Ok(Published::Schema(name)),
    }
}

fn table(parser: &mut Parser<'_>) -> Parsed<Published> {
    let is_only = parser.take("only");
    let name = match is_only && *parser.ahead(0) == Token::LParen {
        true => parser.parenthesized(Words::qualified_name)?,
        false => parser.qualified_name()?,
    };

    // `t *` says what `t` says.
    let _ = !is_only && parser.consume_token(&Token::Mul);
    let columns = parser.optional_list(Words::name)?;
    let filter = parser.clause("where", |parser| parser.parenthesized(Parser::parse_expr))?;
    Ok(Published::Table { name, is_only, columns, filter: filter.map(Box::new) })
}

fn with(parser: &mut Parser<'_>) -> Parsed<Options> {
    Ok(parser.clause("with", options)?.unwrap_or_default())
}

fn options(parser: &mut Parser<'_>) -> Parsed<Options> {
    parser.parenthesized_list(|parser| {
        let name = parser.label()?;
        if !parser.consume_token(&Token::Eq) {
            return Ok((name, None));
        }

        let value = match parser.ahead(0).clone() {
            Token::Word(word) if word.quote_style.is_none() => {
                parser.label()?.value.to_ascii_lowercase()
            }
            Token::Word(_) => parser.label()?.value,
            Token::Number(..) => parser.digits_behind("")?,
            _ => parser.string()?,
        };
        Ok((name, Some(value)))
    })
}
