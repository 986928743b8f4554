//! Lists as `relacl` and its kin show them.

use crate::resolve::statement_context::StatementContext;
use catalog::AclItem;
use catalog::acl::{AclKind, EVERYBODY, RIGHTS};
use std::sync::Arc;
use types::{Array, Datum, Oid, aclitem, oid};

/// A list as a value; NULL for one that was never changed.
pub fn acl_value(view: &StatementContext, acl: Option<&Vec<AclItem>>) -> Datum {
    let Some(acl) = acl else { return Datum::Null };

    // The privileges of all roles have no name in front: `=r/postgres`.
    let name = |role: Oid| if role == EVERYBODY { String::new() } else { view.role_name(role) };
    let item = |item: &AclItem| {
        let item = if view.version.is_18() { item.with_implied(item.grantor) } else { *item };
        let item = aclitem::AclItem {
            grantee: name(item.grantee),
            grantor: name(item.grantor),
            privileges: item.privileges,
            grant_options: item.grant_options,
        };
        Datum::Text(item.to_string().into())
    };

    // The array has the type `aclitem[]`, whose values are kept as texts.
    let items = acl.iter().map(item).collect();
    Datum::Array(Arc::new(Array::one_dimensional(oid::ACLITEM, items)))
}

/// `acldefault`: the list of an object of a kind whose privileges were never changed.
pub fn default_value(view: &StatementContext, kind: u8, owner: Oid) -> Option<Datum> {
    let kind = match kind {
        b'c' => AclKind::Column,
        b'r' => AclKind::Table,
        b's' => AclKind::Sequence,
        b'L' => AclKind::LargeObject,
        b'd' => AclKind::Database,
        b'f' => AclKind::Function,
        b'l' => AclKind::Language,
        b'n' => AclKind::Schema,
        b't' => AclKind::Tablespace,
        b'T' => AclKind::Type,
        b'F' | b'S' => AclKind::Foreign,
        _ => return None,
    };
    Some(acl_value(view, Some(&kind.default(owner))))
}

/// One privilege of one role.
#[derive(Clone, Copy, Debug)]
pub struct Granted {
    pub grantor: Oid,
    pub grantee: Oid,
    pub privilege: u32,
    pub is_grantable: bool,
}

impl Granted {
    /// `SELECT`.
    pub fn name(&self) -> &'static str {
        RIGHTS[self.privilege.trailing_zeros() as usize].1
    }

    /// True for the same privilege between the same roles, with the right to grant it or without.
    pub fn is_same_grant(&self, other: &Granted) -> bool {
        (self.grantee, self.grantor, self.privilege)
            == (other.grantee, other.grantor, other.privilege)
    }
}

/// Every privilege in a list by itself, for `information_schema`, which has no MAINTAIN.
pub fn exploded(acl: &[AclItem]) -> Vec<Granted> {
    let of_item = |item: &AclItem| {
        let item = *item;
        let bits = (0..RIGHTS.len())
            .map(|bit| 1 << bit)
            .filter(|bit| *bit != catalog::acl::right::MAINTAIN);
        bits.filter(move |bit| item.privileges & bit != 0).map(move |privilege| Granted {
            grantor: item.grantor,
            grantee: item.grantee,
            privilege,
            is_grantable: item.grant_options & privilege != 0,
        })
    };
    acl.iter().flat_map(of_item).collect()
}
