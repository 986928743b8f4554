//! The entries of plans. They are made of the accesses for which privileges are checked, so nothing that needs one is missed.

use super::Entry;
use crate::access::{RequiredPrivileges, column_acl, column_count, word};
use crate::common::quote;
use crate::resolve::statement_context::StatementContext;
use crate::state::guc::AuditClass;
use bytestring::ByteString;
use catalog::acl::right;
use catalog::{AclItem, CatalogSnapshot, Descriptor, Oid, PG_CATALOG, Through};
use executor::{Action, Change};
use plan::Access;
use types::SqlResult;

/// What a plan was made of.
pub(crate) enum Origin {
    /// A part of the running command, such as the query of CREATE TABLE AS.
    Command,
    /// The table of COPY TO.
    Copy,
    Statement(ByteString),
    /// It counts as a query only if it reads a relation.
    Expression(ByteString),
}

/// The lines of a query or a write.
pub(crate) fn query_entry(
    view: &StatementContext,
    text: Option<ByteString>,
    (class, command): (AuditClass, &str),
    needs: &RequiredPrivileges,
) -> Option<Entry> {
    let mut entry = Entry::new(&view.shared, text)?;
    let settings = entry.settings.clone();
    let used = needs.accesses().iter().filter(|access| access.privileges != 0);
    let mut relations: Vec<_> =
        used.filter_map(|access| Some((access, view.catalog.object(access.relation)?))).collect();
    let has_relations = !relations.is_empty();
    relations.retain(|(_, object)| settings.logs_catalog || object.header().schema != PG_CATALOG);

    if !has_relations || !relations.is_empty() && !settings.logs_relation {
        entry.add(class, command, None);

        // WITH can put a write into a SELECT.
        let write = relations
            .iter()
            .map(|(access, _)| action(access))
            .find(|own| own.0 == AuditClass::Write);
        if let Some((class, command)) = write.filter(|_| entry.is_empty()) {
            entry.add(class, command, None);
        }
    }

    // Neither a read of the past nor an uncommitted REVOKE escapes today's grants.
    let present = view.shared.engine.catalog().current();
    for (access, object) in relations {
        let is_watched = [&view.catalog, &present]
            .into_iter()
            .any(|own| is_granted(own, view.shared.database, &settings.role, access));
        if is_watched || settings.logs_relation {
            let ((class, command), kind, name) =
                (action(access), word(object).to_uppercase(), qualified(view, object));
            if is_watched {
                entry.push("OBJECT", class, command, (&kind, &name));
            }
            if settings.logs_relation {
                entry.add(class, command, Some((&kind, &name)));
            }
        }
    }
    Some(entry)
}

pub(crate) fn log_copy_from(view: &StatementContext, needs: &RequiredPrivileges) -> SqlResult<()> {
    query_entry(view, None, (AuditClass::Write, "COPY"), needs)
        .map_or(Ok(()), |entry| entry.log(&view.shared))
}

/// The action of a foreign key writes without any privilege.
pub(crate) fn log_referential_action(view: &StatementContext, cause: &Action<'_>) -> SqlResult<()> {
    let access = Access {
        relation: cause.child.oid,
        privileges: if cause.change == Change::Delete { right::DELETE } else { right::UPDATE },
        updated: cause.set.iter().filter_map(|id| cause.child.position(*id)).collect(),
        ..Access::default()
    };
    log_access(view, access)
}

/// A function of the server reads or writes whole rows of a table.
pub(crate) fn log_table_access(
    view: &StatementContext,
    table: &catalog::Table,
    privileges: u32,
) -> SqlResult<()> {
    if !view.is_audited {
        return Ok(());
    }
    let columns = || (0..table.columns.len()).collect();
    let (read, inserted, updated) = (columns(), columns(), columns());
    let relation = table.oid;
    log_access(view, Access { relation, privileges, read, inserted, updated, ..Access::default() })
}

fn log_access(view: &StatementContext, access: Access) -> SqlResult<()> {
    let (command, needs) = (action(&access), RequiredPrivileges::new(vec![access], Vec::new()));
    query_entry(view, None, command, &needs).map_or(Ok(()), |entry| entry.log(&view.shared))
}

/// Logs the functions of users that a plan calls.
pub(crate) fn log_functions(
    view: &StatementContext,
    text: Option<&ByteString>,
    functions: &[Oid],
) -> SqlResult<()> {
    let functions = functions.iter().filter_map(|oid| view.catalog.object(*oid));
    for function in functions.filter(|own| own.oid() > types::BUILT_IN_MAX) {
        let Some(mut entry) = Entry::new(&view.shared, text.cloned()) else { break };
        entry.add(AuditClass::Function, "EXECUTE", Some(("FUNCTION", &qualified(view, function))));
        entry.log(&view.shared)?;
    }
    Ok(())
}

fn action(access: &Access) -> (AuditClass, &'static str) {
    match access.privileges {
        own if own & right::INSERT != 0 => (AuditClass::Write, "INSERT"),
        // FOR UPDATE needs the privilege, but changes no column.
        own if own & right::UPDATE != 0 && !access.updated.is_empty() => {
            (AuditClass::Write, "UPDATE")
        }
        own if own & right::DELETE != 0 => (AuditClass::Write, "DELETE"),
        _ => (AuditClass::Read, "SELECT"),
    }
}

/// True if the audit role was granted any part of an access. PUBLIC and being a superuser do not count.
fn is_granted(catalog: &CatalogSnapshot, database: Oid, auditor: &str, access: &Access) -> bool {
    let Some((auditor, object)) = catalog.role_named(auditor).zip(catalog.object(access.relation))
    else {
        return false;
    };
    let roles = catalog.roles_of(auditor.oid, database, Through::Inheritance);
    let grants = |acl: Option<&Vec<AclItem>>, wanted: u32| {
        acl.into_iter().flatten().any(|item| {
            roles.contains(&item.grantee) && item.privileges & access.privileges & wanted != 0
        })
    };

    // An access without columns, as of `count(*)`, concerns all.
    let by_column = [
        (right::SELECT, &access.read),
        (right::INSERT, &access.inserted),
        (right::UPDATE, &access.updated),
    ];
    grants(object.header().acl.as_ref(), access.privileges)
        || by_column.iter().any(|(privilege, columns)| {
            let mut used =
                (0..column_count(object)).filter(|at| columns.is_empty() || columns.contains(at));
            used.any(|at| grants(column_acl(object, at), *privilege))
        })
}

fn qualified(view: &StatementContext, object: &Descriptor) -> String {
    let schema = view.catalog.schema(object.header().schema);
    quote::qualified(schema.map_or("", |schema| schema.name.as_str()), object.name())
}
