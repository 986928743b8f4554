//! CREATE, ALTER and DROP POLICY.

use super::Utility;
use super::domain::cascade;
use super::pieces::condition_behind;
use super::role::{RoleName, role_name};
use crate::ast::{Expr, Ident, ObjectName};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// What is done with a policy.
#[derive(Clone, Debug, PartialEq)]
pub enum PolicyCommand {
    Create {
        name: Ident,
        table: ObjectName,
        /// What follows AS: PERMISSIVE or RESTRICTIVE.
        kind: Option<Ident>,
        /// ALL, SELECT, INSERT, UPDATE or DELETE.
        command: Option<Ident>,
        parts: PolicyParts,
    },
    Alter {
        name: Ident,
        table: ObjectName,
        parts: PolicyParts,
    },
    Rename {
        name: Ident,
        table: ObjectName,
        to: Ident,
    },
    Drop {
        name: Ident,
        table: ObjectName,
        if_exists: bool,
        cascade: bool,
    },
    Comment {
        name: Ident,
        table: ObjectName,
        text: Option<String>,
    },
}

/// What CREATE and ALTER may say.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct PolicyParts {
    pub roles: Option<Vec<RoleName>>,
    pub using: Option<Expr>,
    pub check: Option<Expr>,
}

impl PolicyCommand {
    /// The command tag.
    pub fn tag(&self) -> &'static str {
        match self {
            PolicyCommand::Create { .. } => "CREATE POLICY",
            PolicyCommand::Alter { .. } | PolicyCommand::Rename { .. } => "ALTER POLICY",
            PolicyCommand::Drop { .. } => "DROP POLICY",
            PolicyCommand::Comment { .. } => "COMMENT",
        }
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let command = if parser.take("create policy") {
        let (name, table) = parser.name_on_table()?;

        // `AS RESTRICTIVE`: rows have to pass this policy besides the others.
        let kind = parser.clause("as", Words::label)?;
        let command = parser.clause("for", Words::label)?;
        PolicyCommand::Create { name, table, kind, command, parts: parts(parser)? }
    } else if parser.take("alter policy") {
        let (name, table) = parser.name_on_table()?;
        match parser.take("rename to") {
            true => PolicyCommand::Rename { name, table, to: parser.name()? },
            false => PolicyCommand::Alter { name, table, parts: parts(parser)? },
        }
    } else if parser.take("drop policy") {
        let if_exists = parser.take("if exists");
        let (name, table) = parser.name_on_table()?;
        PolicyCommand::Drop { name, table, if_exists, cascade: cascade(parser) }
    } else if parser.take("comment on policy") {
        let (name, table) = parser.name_on_table()?;
        PolicyCommand::Comment { name, table, text: super::comment::text(parser)? }
    } else {
        return Ok(None);
    };

    Ok(Some(Utility::Policy(command)))
}

fn parts(parser: &mut Parser<'_>) -> Parsed<PolicyParts> {
    let roles = parser.clause("to", |parser| parser.list(role_name))?;
    let using = condition_behind(parser, "using")?;
    Ok(PolicyParts { roles, using, check: condition_behind(parser, "with check")? })
}
