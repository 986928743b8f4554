//! What rests on a role: the objects that it owns, those for which it has privileges, and the policies that name it.
//! DROP ROLE and DROP OWNED act on this, and `pg_shdepend` shows it.

use super::row_type;
use crate::depend::{Address, POLICY, STATISTICS, TYPE};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors::from_catalog;
use catalog::large_objects::{self, LargeObject};
use catalog::{AclItem, Descriptor, Oid};
use types::SqlResult;

/// Why an object depends on a role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    Owner,
    Privileges,
    Policy,
}

impl Reason {
    /// `pg_shdepend.deptype`.
    pub fn letter(self) -> char {
        match self {
            Reason::Owner => 'o',
            Reason::Privileges => 'a',
            Reason::Policy => 'r',
        }
    }
}

impl std::fmt::Display for Reason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Reason::Owner => "owner of",
            Reason::Privileges => "privileges for",
            Reason::Policy => "target of",
        })
    }
}

/// The roles of an object and of its parts.
pub fn dependencies(object: &Descriptor) -> Vec<(Oid, Reason, Address)> {
    let header = object.header();
    let whole = Address::new(object.class(), object.oid());
    let mut out = Vec::from_iter(object.owning_role().map(|owner| (owner, Reason::Owner, whole)));

    let own = header.acl.iter().map(|acl| (whole, &acl[..]));
    let of_row_type = row_type::granted(object).map(|(ty, acl)| (Address::new(TYPE, ty), &acl[..]));
    let of_columns =
        column_acls(object).into_iter().map(|(part, acl)| (Address { part, ..whole }, &acl[..]));
    for (address, acl) in own.chain(of_row_type).chain(of_columns) {
        let roles = others_in(acl, header.owner).into_iter();
        out.extend(roles.map(|role| (role, Reason::Privileges, address)));
    }

    if let Descriptor::Table(table) = object {
        for policy in &table.policies {
            let address = Address::new(POLICY, policy.oid);
            out.extend(policy.roles.iter().map(|role| (*role, Reason::Policy, address)));
        }
        let statistics = table.statistics.iter();
        out.extend(
            statistics.map(|own| (own.owner, Reason::Owner, Address::new(STATISTICS, own.oid))),
        );
    }
    out
}

/// The grantees and grantors of a list. The privileges of the owner follow from the ownership, so it is left out.
pub fn others_in(acl: &[AclItem], owner: Oid) -> std::collections::BTreeSet<Oid> {
    acl.iter().flat_map(|item| [item.grantee, item.grantor]).filter(|role| *role != owner).collect()
}

/// The lists of columns by their numbers.
pub fn column_acls(object: &Descriptor) -> Vec<(i16, &Vec<AclItem>)> {
    match object {
        Descriptor::Table(table) => {
            table.visible_columns().filter_map(|c| Some((c.attnum, c.acl.as_ref()?))).collect()
        }
        Descriptor::View(view) => {
            view.columns.iter().zip(1..).filter_map(|(c, at)| Some((at, c.acl.as_ref()?))).collect()
        }
        _ => Vec::new(),
    }
}

/// The database that an object is in; `None` for databases and roles.
pub fn database_of(view: &StatementContext, object: &Descriptor) -> Option<Oid> {
    match object {
        Descriptor::Database(_) | Descriptor::Role(_) | Descriptor::Tablespace(_) => None,
        Descriptor::Schema(schema) => Some(schema.database),
        Descriptor::Publication(_) | Descriptor::Subscription(_) | Descriptor::EventTrigger(_) => {
            view.catalog.database_of(object)
        }
        other if other.is_foreign_object() => view.catalog.database_of(object),
        other => view.catalog.schema(other.header().schema).map(|schema| schema.database),
    }
}

/// The large objects of all databases. They have owners and privileges, but are no part of the catalog.
pub async fn committed_large_objects(
    view: &StatementContext,
) -> SqlResult<Vec<(large_objects::Address, LargeObject)>> {
    let mut txn = view.shared.engine.client().begin(txn::Isolation::RepeatableRead, true);
    let mut out = Vec::new();
    for database in Vec::from_iter(view.catalog.databases().map(|own| own.oid)) {
        let all = large_objects::all(&mut txn, database).await;
        let all = all.map_err(|error| from_catalog(error, &view.catalog))?;
        out.extend(
            all.into_iter().map(|(oid, own)| (large_objects::Address { database, oid }, own)),
        );
    }
    Ok(out)
}
