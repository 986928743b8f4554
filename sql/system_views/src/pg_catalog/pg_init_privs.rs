//! `pg_init_privs`: the privileges that PostgreSQL's own objects begin with. Dumps hold what differs from them.

use crate::cell::{id, int4, letter};
use crate::own_columns;
use crate::shape::shapes;
use crate::source::{Items, ScanRequest, source};
use catalog::acl::{AclKind, EVERYBODY, right};
use catalog::{AclItem, Descriptor, Oid, PG_CATALOG, PUBLIC};
use sql::access::acl_value;
use sql::access::built_in::{FUNCTIONS, RELATIONS, restricted_acl};
use sql::resolve::statement_context::StatementContext;
use types::{BUILT_IN_MAX, Datum};

/// An object with its privileges.
pub(crate) struct Initial {
    object: Oid,
    class: Oid,
    /// 0 for the object as a whole.
    column: i16,
    privileges: Datum,
}

source! {
    "pg_init_privs", Items::Now(initial), |initial: Initial, view| {
        objoid => id(initial.object),
        classoid => id(initial.class),
        objsubid => int4(initial.column),
        privtype => letter(if initial.class == RELATIONS && initial.object > BUILT_IN_MAX { 'e' } else { 'i' }),
        initprivs => initial.privileges.clone(),
    }
}

fn initial(view: &StatementContext, _: &ScanRequest<'_>) -> Vec<Initial> {
    /// Catalogs with their OIDs and the column for privileges.
    const CATALOGS: [(&str, Oid, &str); 2] =
        [("pg_class", 1259, "relacl"), ("pg_proc", 1255, "proacl")];
    const PG_NAMESPACE: Oid = 2615;

    let mut out = Vec::new();
    for (name, class, column) in CATALOGS {
        for row in own_columns(view, name, &["oid", column]) {
            let [Datum::Oid(object), privileges] = row.as_slice() else { continue };
            // Objects of users are not there when a database is made.
            if *object <= BUILT_IN_MAX && !matches!(privileges, Datum::Null) {
                // A relation's descriptor has its list from before any GRANT.
                let relation = view.catalog.object(*object).filter(|_| name == "pg_class");
                let privileges = relation.map_or_else(
                    || privileges.clone(),
                    |own| acl_value(view, own.header().acl.as_ref()),
                );
                let privileges =
                    match class == FUNCTIONS && view.changed_acl(class, *object).is_some() {
                        true => acl_value(view, restricted_acl(*object).as_ref()),
                        false => privileges,
                    };
                if !matches!(privileges, Datum::Null) {
                    out.push(Initial { object: *object, class, column: 0, privileges });
                }
            }
        }
    }

    for table in shapes(view.version).values().map(|shape| &shape.table) {
        out.extend(table.columns.iter().filter(|column| column.acl.is_some()).map(|column| {
            Initial {
                object: table.oid,
                class: RELATIONS,
                column: column.attnum,
                privileges: acl_value(view, column.acl.as_ref()),
            }
        }));
    }

    // This extension's script alone grants something: all may read its views.
    if let Some(extension) = view.catalog.extension(view.shared.database, "pg_stat_statements") {
        for member in view.catalog.referencing(extension.oid) {
            let Descriptor::View(member) = member else { continue };
            let mut acl = AclKind::Table.default(member.owner);
            acl.push(AclItem {
                grantee: EVERYBODY,
                grantor: member.owner,
                privileges: right::SELECT,
                grant_options: 0,
            });
            out.push(Initial {
                object: member.oid,
                class: RELATIONS,
                column: 0,
                privileges: acl_value(view, Some(&acl)),
            });
        }
    }

    // The schema `public` of a database has an OID of its own.
    let public = catalog::public_schema(PUBLIC, view.shared.database);
    let own = view.schema_named("public").map_or(PUBLIC, |schema| schema.oid);
    let built_in = view.catalog.schema(PG_CATALOG).and_then(|schema| schema.acl.as_ref());
    for (object, acl) in [(own, public.acl.as_ref()), (PG_CATALOG, built_in)] {
        out.push(Initial {
            object,
            class: PG_NAMESPACE,
            column: 0,
            privileges: acl_value(view, acl),
        });
    }
    out
}
