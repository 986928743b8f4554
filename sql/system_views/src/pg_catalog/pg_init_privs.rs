//! `pg_init_privs`: the privileges that PostgreSQL's own objects begin with. Dumps hold what differs from them.

use crate::cell::{id, int4, letter};
use crate::own_columns;
use crate::shape::shapes;
use crate::source::{Items, ScanRequest, source};
use catalog::acl::{AclKind, EVERYBODY, right};
use catalog::{AclItem, Descriptor, Extension, Oid, PG_CATALOG, PUBLIC};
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
        privtype => letter(if view.catalog.object(initial.object).is_some_and(|own| own.header().extension().is_some()) { 'e' } else { 'i' }),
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

    out.extend(of_extensions(view));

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

/// What the scripts of the database's extensions have granted and revoked.
fn of_extensions(view: &StatementContext) -> Vec<Initial> {
    let mut out = Vec::new();
    let mut add = |object: &Descriptor, column: i16, mut acl: Vec<AclItem>| {
        let exists = |role: Oid| role == EVERYBODY || view.catalog.role(role).is_some();
        acl.retain(|item| exists(item.grantee) && exists(item.grantor));
        let privileges = acl_value(view, Some(&acl));
        out.push(Initial { object: object.oid(), class: object.class(), column, privileges });
    };

    for extension in
        view.catalog.all::<Extension>().filter(|own| own.database == view.shared.database)
    {
        for noted in &extension.initial_acls {
            if let Some(object) = view.catalog.object(noted.object) {
                add(object, noted.column, noted.acl.clone());
            }
        }

        // Earlier releases have noted nothing. This script lets all read its views.
        if extension.name == "pg_stat_statements" && extension.initial_acls.is_empty() {
            for member in view
                .catalog
                .extension_members(extension.oid)
                .filter(|own| matches!(own, Descriptor::View(_)))
            {
                let grantor = member.header().owner;
                let read = AclItem {
                    grantee: EVERYBODY,
                    grantor,
                    privileges: right::SELECT,
                    grant_options: 0,
                };
                add(member, 0, [AclKind::Table.default(grantor), vec![read]].concat());
            }
        }
    }
    out
}
