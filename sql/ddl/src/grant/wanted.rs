//! The privileges that a statement names.

use super::invalid;
use catalog::acl::{AclKind, right_named};
use grammar::utility::grant::{Grant, GrantKind, GrantTarget, Privileges};
use sql::common::names::fold;
use sql::resolve::statement_context::StatementContext;
use types::{SqlError, SqlResult, sqlstate};

/// Privileges for an object as a whole, and for some of its columns.
#[derive(Clone, Debug, Default)]
pub(super) struct PrivilegeSet {
    /// ALL: as many as there are for the object.
    pub(super) is_all: bool,
    /// ALL includes MAINTAIN. It does not in a GRANT under version 15, which gives no more than it always has.
    has_newer: bool,
    pub(super) whole: u32,
    pub(super) columns: Vec<(String, u32)>,
}

impl PrivilegeSet {
    /// The privileges for an object of this kind as a whole.
    pub(super) fn for_whole(&self, kind: AclKind) -> u32 {
        match (self.is_all, self.has_newer) {
            (true, true) => kind.grantable(),
            (true, false) => kind.all(),
            (false, _) => self.whole,
        }
    }
}

/// What a statement asks for, if objects of the kind have it.
pub(super) fn of(grant: &Grant, view: &StatementContext) -> SqlResult<PrivilegeSet> {
    let kind = kind_of(&grant.on);
    let mut wanted = PrivilegeSet {
        has_newer: view.version.is_18() || !grant.is_grant,
        ..PrivilegeSet::default()
    };
    let named = match &grant.privileges {
        Privileges::All(columns) => {
            // `ALL (a, b)` means all privileges for these columns, and none for the whole table.
            wanted.is_all = columns.is_empty();
            let all = AclKind::Column.all();
            wanted.columns = columns.iter().map(|column| (fold(column), all)).collect();
            return Ok(wanted);
        }
        Privileges::Some(named) => named,
    };

    let (word, possible) = possible(kind);
    for (name, columns) in named {
        let name = name.value.to_ascii_lowercase();
        let right = right_of(&name)?;
        let name = name.to_uppercase();

        // `SELECT` is for the whole table, `SELECT (a)` for a column.
        if columns.is_empty() {
            if right & possible == 0 {
                return Err(invalid_privilege(&name, word));
            }
            wanted.whole |= right;
            continue;
        }

        // `GRANT SELECT (a, b) ON t`: the privilege is for these columns.
        if kind != GrantKind::Table {
            return Err(invalid("column privileges are only valid for relations"));
        }
        if right & AclKind::Column.all() == 0 {
            return Err(invalid_privilege(&name, "column"));
        }
        wanted.columns.extend(columns.iter().map(|column| (fold(column), right)));
    }
    Ok(wanted)
}

fn kind_of(on: &GrantTarget) -> GrantKind {
    match on {
        GrantTarget::Objects(kind, _)
        | GrantTarget::Functions(kind, _)
        | GrantTarget::AllIn(kind, _)
        | GrantTarget::Future { kind, .. } => *kind,
        GrantTarget::LargeObjects(_) => GrantKind::LargeObject,
    }
}

fn right_of(name: &str) -> SqlResult<u32> {
    right_named(name).ok_or_else(|| {
        let message = format!("unrecognized privilege type \"{name}\"");
        SqlError::new(sqlstate::SYNTAX_ERROR, message)
    })
}

/// The word for a kind of objects in messages, and the privileges that they may have.
fn possible(kind: GrantKind) -> (&'static str, u32) {
    match kind {
        // It may turn out to be a sequence.
        GrantKind::Table => ("relation", AclKind::Table.grantable() | AclKind::Sequence.all()),
        GrantKind::Sequence => ("sequence", AclKind::Sequence.all()),
        GrantKind::Schema => ("schema", AclKind::Schema.all()),
        GrantKind::Database => ("database", AclKind::Database.all()),
        GrantKind::Function => ("function", AclKind::Function.all()),
        GrantKind::Procedure => ("procedure", AclKind::Function.all()),
        GrantKind::Routine => ("routine", AclKind::Function.all()),
        GrantKind::Type => ("type", AclKind::Type.all()),
        GrantKind::Domain => ("domain", AclKind::Type.all()),
        GrantKind::Language => ("language", AclKind::Language.all()),
        GrantKind::Tablespace => ("tablespace", AclKind::Tablespace.all()),
        GrantKind::ForeignDataWrapper => ("foreign-data wrapper", AclKind::Foreign.all()),
        GrantKind::ForeignServer => ("foreign server", AclKind::Foreign.all()),
        // They are refused before their privileges matter.
        GrantKind::Parameter => ("object", u32::MAX),
        GrantKind::LargeObject => ("large object", AclKind::LargeObject.all()),
    }
}

/// The error for a privilege that objects of a kind do not have.
pub(super) fn invalid_privilege(name: &str, kind: &str) -> SqlError {
    invalid(format!("invalid privilege type {name} for {kind}"))
}
