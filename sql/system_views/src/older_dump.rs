//! The catalog of version 15 cannot say everything about columns, roles and privileges.
//!
//! A membership WITH INHERIT FALSE looks like any other there, so after pg_dumpall and a restore its member would have rights
//! that it never had. **A dump fails if its restore would change rows or rights.** Of lesser changes pg_dump is warned.

use crate::{ScanRequest, own};
use catalog::acl::right;
use catalog::{AclItem, Column, Descriptor, NotNullSyntax, Oid, PG_CATALOG, Role, Table};
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::expression;
use types::{Severity, SqlError, SqlResult, sqlstate};

const HINT: &str = "Use pg_dump 18 or pg_dumpall 18 with sharddb.postgres_version = 18.";

/// Called before a relation is read. Fails if a dump program reads it, and would lose something there.
pub(crate) fn refuse_losses(view: &StatementContext, wanted: &ScanRequest<'_>) -> SqlResult<()> {
    if view.version.is_18() || wanted.table.schema != PG_CATALOG {
        return Ok(());
    }

    let roles = || view.catalog.roles();
    let loss = match wanted.table.name.as_str() {
        // pg_dump asks for the columns of just those relations that it dumps.
        "pg_attribute" if wanted.reads("attgenerated") && view.is_of_pg_dump() => {
            let relations = own::objects(view, wanted.oids("attrelid").as_deref());
            relations.iter().filter_map(|relation| of_relation(view, relation)).min()
        }
        "pg_default_acl" if view.is_of_pg_dump() => {
            roles().filter_map(|role| of_default_privileges(view, role)).min()
        }
        "pg_auth_members" if view.is_of_pg_dumpall() => {
            roles().filter_map(|role| of_role(view, role)).min()
        }
        _ => None,
    };
    let Some(loss) = loss else { return Ok(()) };
    Err(SqlError::not_supported(format!("a dump of version 15 cannot keep {loss}")).with_hint(HINT))
}

fn of_relation(view: &StatementContext, relation: &Descriptor) -> Option<String> {
    let (name, header) = (relation.name(), relation.header());
    if gives_maintain(header.acl.as_deref().unwrap_or_default(), header.owner) {
        return Some(format!("the privilege MAINTAIN on \"{name}\""));
    }

    let Descriptor::Table(table) = relation else { return None };
    let has_children = view.catalog.has_children(table);
    table.visible_columns().find_map(|column| {
        let what = if overrides_expression(view, table, column) {
            "generation expression"
        } else if column.is_not_null && column.not_null.no_inherit && has_children {
            // The children would refuse their own rows.
            "NOT NULL NO INHERIT"
        } else {
            return None;
        };
        Some(format!("the {what} of column \"{}\" of table \"{name}\"", column.name))
    })
}

/// An owner has the privilege under either version.
fn gives_maintain(acl: &[AclItem], owner: Oid) -> bool {
    acl.iter().any(|item| item.grantee != owner && item.privileges & right::MAINTAIN != 0)
}

fn of_default_privileges(view: &StatementContext, role: &Role) -> Option<String> {
    let mut own = role.default_acls.iter().filter(|own| own.database == view.shared.database);
    let what = own.find_map(|own| match own.kind {
        b'L' => Some("privileges for large objects"),
        _ => gives_maintain(&own.acl, role.oid).then_some("privilege MAINTAIN"),
    })?;
    Some(format!("the default {what} of role \"{}\"", role.name))
}

fn of_role(view: &StatementContext, member: &Role) -> Option<String> {
    if member.can_create_role && member.is_createrole_limited && !member.is_superuser {
        return Some(format!("the limited CREATEROLE of role \"{}\"", member.name));
    }

    member.memberships.iter().find_map(|membership| {
        // What any grantor has given counts.
        let grants = || member.memberships.iter().filter(|own| own.role == membership.role);
        let option = match grants().any(|own| own.is_inherited_by(member)) {
            false if member.inherits => "INHERIT FALSE",
            true if !member.inherits => "INHERIT TRUE",
            _ if grants().all(|own| own.denies_set) => "SET FALSE",
            _ => return None,
        };
        let role = &view.catalog.role(membership.role)?.name;
        Some(format!("{option} of the membership of \"{}\" in role \"{role}\"", member.name))
    })
}

/// Called when the definition of a column is read.
pub(crate) fn warn_of_changes(view: &StatementContext, table: &Table, column: &Column) {
    let is_usual = column.generated.is_none()
        && column.not_null.syntax != NotNullSyntax::Constraint
        && !column.not_null.no_inherit;
    if is_usual || view.version.is_18() || !view.is_of_pg_dump() {
        return;
    }

    let not_null = &column.not_null;
    let changes = [
        (column.is_virtual, "as a stored generated column"),
        (not_null.is_not_valid, "with a check in place of its not-null constraint"),
        (column.is_not_null && not_null.no_inherit, "without NO INHERIT"),
        (
            column.is_not_null
                && not_null.syntax == NotNullSyntax::Constraint
                && !not_null.name.is_empty(),
            "without the name of its not-null constraint",
        ),
    ];
    for (_, how) in changes.into_iter().filter(|(applies, _)| *applies) {
        let message =
            format!("column \"{}\" of table \"{}\" is dumped {how}", column.name, table.name);
        let warning = SqlError::new(sqlstate::WARNING, message).with_hint(HINT);
        view.shared.notices.lock().push(warning.with_severity(Severity::Warning));
    }
}

/// A child is dumped without its own expression. A partition keeps it, but if that becomes a stored one, it also counts
/// through the partitioned table.
fn overrides_expression(view: &StatementContext, table: &Table, column: &Column) -> bool {
    let printed = |table: &Table| {
        Some(expression(
            view,
            table.column_named(&column.name)?.generated.as_ref()?,
            Some(table),
            false,
        ))
    };
    let mut above = table.parents.iter().filter_map(|oid| printed(view.catalog.table(*oid)?));
    (column.is_virtual || !table.is_partition()) && above.any(|text| Some(text) != printed(table))
}
