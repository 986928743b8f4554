//! Why a role cannot be dropped: what it owns and what it may use.

use catalog::large_objects::{self, LargeObject};
use catalog::{AclItem, BuiltInAcl, DefaultAcl, Descriptor, Oid, Role};
use sql::access::built_in::{COLUMNS, RELATIONS};
use sql::access::role_dependencies::{Reason, database_of, dependencies};
use sql::depend::{Address, Graph, describe};
use sql::resolve::statement_context::StatementContext;
use std::collections::BTreeMap;

/// A line, and what it is sorted by: PostgreSQL sorts by the objects' OIDs.
type Line = ((Oid, i16), String);

/// `owner of table t`, `privileges for schema s`: what rests on a role. `large`: the large objects that name it.
pub(super) fn needs_of(
    view: &StatementContext,
    role: Oid,
    large: &[(large_objects::Address, LargeObject)],
) -> Vec<String> {
    let graph = Graph::new(&view.catalog);
    let mut elsewhere: BTreeMap<Oid, usize> = BTreeMap::new();
    let mut lines: Vec<Line> = Vec::new();
    for object in view.catalog.objects().filter(|object| !matches!(object, Descriptor::Role(_))) {
        let found = reasons(object, role);
        match database_of(view, object) {
            _ if found.is_empty() => {}
            // This session has no names for objects in another database, so they are only counted,
            // as in PostgreSQL.
            Some(database) if database != view.shared.database => {
                *elsewhere.entry(database).or_default() += found.len();
            }
            _ => lines.extend(found.into_iter().map(|(reason, address)| {
                let name = match object {
                    Descriptor::Database(database) => format!("database {}", database.name),
                    Descriptor::Tablespace(own) => format!("tablespace {}", own.name),
                    _ => describe(view, &graph, address).unwrap_or_default(),
                };
                ((address.oid, address.part), format!("{reason} {name}"))
            })),
        }
    }

    // Privileges for the system's relations are kept with the databases.
    for database in view.catalog.databases() {
        let is_needed =
            |own: &&BuiltInAcl| [RELATIONS, COLUMNS].contains(&own.class) && names(&own.acl, role);
        for own in database.built_in.iter().filter(is_needed) {
            if database.oid == view.shared.database {
                let column = view.catalog.table(own.oid).and_then(|t| t.column_named(&own.column));
                let part = column.map_or(0, |column| column.attnum);
                let name =
                    describe(view, &graph, Address::column(own.oid, part)).unwrap_or_default();
                lines.push(((own.oid, part), format!("privileges for {name}")));
            } else {
                *elsewhere.entry(database.oid).or_default() += 1;
            }
        }
    }

    for (at, object) in large {
        if at.database == view.shared.database {
            let reason = if object.owner == role { "owner of" } else { "privileges for" };
            lines.push(((at.oid, 0), format!("{reason} large object {}", at.oid)));
        } else {
            *elsewhere.entry(at.database).or_default() += 1;
        }
    }

    // Default privileges are kept with the roles.
    lines.extend(view.catalog.roles().flat_map(|other| of_defaults(view, other, role)));
    lines.extend(view.catalog.roles().flat_map(|member| of_grants(view, member, role)));
    lines.sort();

    let mut out: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
    for (database, count) in elsewhere {
        let name = view.catalog.database(database).map_or("", |database| &database.name);
        let objects = if count == 1 { "object" } else { "objects" };
        out.push(format!("{count} {objects} in database {name}"));
    }
    out
}

/// What a role has to do with an object and with its parts.
pub(super) fn reasons(object: &Descriptor, role: Oid) -> Vec<(Reason, Address)> {
    let own = dependencies(object).into_iter().filter(|(known, ..)| *known == role);
    own.map(|(_, reason, address)| (reason, address)).collect()
}

pub(crate) fn names(acl: &[AclItem], role: Oid) -> bool {
    acl.iter().any(|item| item.grantee == role || item.grantor == role)
}

/// The memberships of a member that depend on a grantor.
fn of_grants(view: &StatementContext, member: &Role, grantor: Oid) -> Vec<Line> {
    let line = |grant: &catalog::Membership| {
        let role = view.role_name(grant.role);
        (
            (grant.oid, 0),
            format!("privileges for membership of role {} in role {role}", member.name),
        )
    };
    member.memberships.iter().filter(|grant| grant.tracked_grantor() == grantor).map(line).collect()
}

/// What a role has to do with the default privileges of another one.
fn of_defaults(view: &StatementContext, other: &Role, role: Oid) -> Vec<Line> {
    let line = |default: &DefaultAcl| {
        let reason = if other.oid == role {
            "owner of"
        } else if names(&default.acl, role) {
            "privileges for"
        } else {
            return None;
        };
        Some(((default.oid, 0), format!("{reason} {}", described(view, other, default))))
    };
    other.default_acls.iter().filter_map(line).collect()
}

/// `default privileges on new relations belonging to role r in schema s`.
fn described(view: &StatementContext, role: &Role, default: &DefaultAcl) -> String {
    let kind = match default.kind {
        b'r' => "relations",
        b'S' => "sequences",
        b'f' => "functions",
        b'T' => "types",
        b'L' => "large objects",
        _ => "schemas",
    };
    let mut out = format!("default privileges on new {kind} belonging to role {}", role.name);
    if let Some(schema) = view.catalog.schema(default.schema) {
        out.push_str(&format!(" in schema {}", schema.name));
    }
    out
}
