//! Privileges for the row type of a table or view. They lie with the relation, and its owner is theirs.

use super::{EffectiveRole, denied};
use crate::resolve::statement_context::StatementContext;
use catalog::acl::{self, AclKind, right};
use catalog::{AclItem, Descriptor, Oid};
use types::SqlResult;

fn row_type_of(relation: &Descriptor) -> Option<Oid> {
    match relation {
        Descriptor::Table(table) => Some(table.row_type),
        Descriptor::View(view) => Some(view.row_type),
        _ => None,
    }
}

/// The type of a relation's rows with its list, once GRANT or REVOKE has changed that.
pub fn granted(relation: &Descriptor) -> Option<(Oid, &Vec<AclItem>)> {
    row_type_of(relation).zip(relation.header().row_type_acl.as_ref())
}

/// Who may use the type of a relation's rows.
pub fn acl_of(relation: &Descriptor) -> Vec<AclItem> {
    let header = relation.header();
    header.row_type_acl.clone().unwrap_or_else(|| AclKind::Type.default(header.owner))
}

/// Has the role USAGE on that type, or the right to grant it?
pub fn has_usage(acting: &EffectiveRole, relation: &Descriptor, is_option: bool) -> bool {
    let (items, roles) = (acl_of(relation), |role: Oid| acting.has(role));
    let held = match is_option {
        true => acl::options(&items, relation.header().owner, &roles, right::USAGE),
        false => acl::held(&items, &roles, right::USAGE),
    };
    acting.is_superuser || held != 0
}

impl StatementContext {
    /// The user's relation whose rows have this type.
    pub fn relation_of_row_type(&self, ty: Oid) -> Option<&Descriptor> {
        let relation = self.catalog.object_with(ty).filter(|_| ty > types::BUILT_IN_MAX)?;
        (row_type_of(relation) == Some(ty)).then_some(relation)
    }

    /// The session's role has to have USAGE on a type, if it is that of a relation's rows.
    pub(super) fn need_row_type(&self, ty: Oid) -> SqlResult<()> {
        match self.relation_of_row_type(ty) {
            Some(relation) if !has_usage(self.current(), relation, false) => {
                Err(denied("type", relation.name()))
            }
            _ => Ok(()),
        }
    }
}
