//! `pg_shdepend`: what rests on roles, in all databases.

use crate::cell::{id, int4, letter};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use catalog::{AclItem, Descriptor, Oid, POSTGRES_ROLE};
use sql::access::built_in::{COLUMNS, RELATIONS};
use sql::access::role_dependencies::{
    Reason, committed_large_objects, database_of, dependencies, others_in,
};
use sql::depend::Address;
use sql::resolve::statement_context::StatementContext;
use types::SqlResult;

const ROLE: Oid = 1260;
const MEMBERSHIP: Oid = 1261;
const DEFAULT_ACL: Oid = 826;
const LARGE_OBJECT: Oid = 2613;

/// The object's database, or 0 for an object of the whole cluster, and then a result of [`dependencies`].
type Row = (Oid, (Oid, Reason, Address));

source! {
    "pg_shdepend", Items::Later(rows), |row: Row, view| {
        dbid => id(row.0),
        classid => id(row.1.2.class),
        objid => id(row.1.2.oid),
        objsubid => int4(row.1.2.part),
        refclassid => id(ROLE),
        refobjid => id(row.1.0),
        deptype => letter(row.1.1.letter()),
    }
}

fn rows<'a>(
    view: &'a StatementContext,
    wanted: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<Row>>> {
    let wants_large_objects = wanted.oids("classid").is_none_or(|all| all.contains(&LARGE_OBJECT));
    Box::pin(async move {
        let mut out = of_catalog(view);
        if wants_large_objects {
            for (at, object) in committed_large_objects(view).await? {
                let (address, acl) =
                    (Address::new(LARGE_OBJECT, at.oid), object.acl.unwrap_or_default());
                out.extend(of_list(at.database, address, object.owner, &acl));
            }
        }

        // PostgreSQL records nothing for PUBLIC, and for the roles that cannot be dropped.
        out.retain(|(_, (role, ..))| *role > types::BUILT_IN_MAX);
        Ok(out)
    })
}

fn of_catalog(view: &StatementContext) -> Vec<Row> {
    let mut out = Vec::new();
    for object in view.catalog.objects().filter(|object| !matches!(object, Descriptor::Role(_))) {
        let is_shared = matches!(object, Descriptor::Subscription(_));
        let database = database_of(view, object).filter(|_| !is_shared).unwrap_or(0);
        out.extend(dependencies(object).into_iter().map(|own| (database, own)));
    }

    for database in view.catalog.databases() {
        for own in &database.built_in {
            let column =
                view.catalog.table(own.oid).and_then(|table| table.column_named(&own.column));
            let address = match own.class {
                COLUMNS | RELATIONS => Address::column(own.oid, column.map_or(0, |own| own.attnum)),
                class => Address::new(class, own.oid),
            };
            out.extend(of_list(database.oid, address, POSTGRES_ROLE, &own.acl));
        }
    }

    for role in view.catalog.roles() {
        for own in &role.default_acls {
            out.extend(of_list(
                own.database,
                Address::new(DEFAULT_ACL, own.oid),
                role.oid,
                &own.acl,
            ));
        }
        for own in role.memberships.iter().filter(|_| view.version.is_18()) {
            out.push((
                0,
                (own.tracked_grantor(), Reason::Privileges, Address::new(MEMBERSHIP, own.oid)),
            ));
        }
    }
    out
}

fn of_list(database: Oid, address: Address, owner: Oid, acl: &[AclItem]) -> Vec<Row> {
    let others = others_in(acl, owner).into_iter().map(|role| (role, Reason::Privileges));
    let roles = others.chain([(owner, Reason::Owner)]);
    roles.map(|(role, reason)| (database, (role, reason, address))).collect()
}
