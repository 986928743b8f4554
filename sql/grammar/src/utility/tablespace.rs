//! CREATE, ALTER and DROP TABLESPACE.

use super::Utility;
use super::parameter::{parameters, reset_parameters, with_parameters};
use super::role::{RoleName, role_name};
use crate::ast::{Ident, StorageParameter};
use crate::parser::Parser;
use crate::phrases::Phrases;
use crate::words::{Parsed, Words};

/// A command about a tablespace.
#[derive(Clone, Debug, PartialEq)]
pub struct TablespaceCommand {
    pub name: Ident,
    pub action: TablespaceAction,
}

#[derive(Clone, Debug, PartialEq)]
pub enum TablespaceAction {
    Create { owner: Option<RoleName>, location: String, options: Vec<StorageParameter> },
    Set(Vec<StorageParameter>),
    Reset(Vec<StorageParameter>),
    Rename(Ident),
    Give(RoleName),
    Comment(Option<String>),
    Drop { if_exists: bool },
}

impl TablespaceCommand {
    pub(super) fn tag(&self) -> &'static str {
        match self.action {
            TablespaceAction::Create { .. } => "CREATE TABLESPACE",
            TablespaceAction::Drop { .. } => "DROP TABLESPACE",
            TablespaceAction::Comment(_) => "COMMENT",
            _ => "ALTER TABLESPACE",
        }
    }

    /// See [`Utility::needs_no_block`].
    pub(super) fn needs_no_block(&self) -> Option<&'static str> {
        // Releases without tablespaces have taken DROP inside a block.
        matches!(self.action, TablespaceAction::Create { .. }).then(|| self.tag())
    }
}

pub(super) fn read(parser: &mut Parser<'_>) -> Parsed<Option<Utility>> {
    let (name, action) = if parser.take("create tablespace") {
        (parser.name()?, create(parser)?)
    } else if parser.take("alter tablespace") {
        (parser.name()?, alter(parser)?)
    } else if parser.take("drop tablespace") {
        let if_exists = parser.take("if exists");
        (parser.name()?, TablespaceAction::Drop { if_exists })
    } else if parser.take("comment on tablespace") {
        (parser.name()?, TablespaceAction::Comment(super::comment::text(parser)?))
    } else {
        return Ok(None);
    };
    Ok(Some(Utility::Tablespace(TablespaceCommand { name, action })))
}

fn create(parser: &mut Parser<'_>) -> Parsed<TablespaceAction> {
    let owner = parser.clause("owner", role_name)?;
    parser.need("location")?;
    Ok(TablespaceAction::Create {
        owner,
        location: parser.string()?,
        options: with_parameters(parser)?,
    })
}

fn alter(parser: &mut Parser<'_>) -> Parsed<TablespaceAction> {
    if parser.take("rename to") {
        parser.name().map(TablespaceAction::Rename)
    } else if parser.take("owner to") {
        role_name(parser).map(TablespaceAction::Give)
    } else if parser.take("reset") {
        reset_parameters(parser).map(TablespaceAction::Reset)
    } else {
        parser.need("set")?;
        parameters(parser).map(TablespaceAction::Set)
    }
}
