//! Objects by their privileges.

use catalog::acl::AclKind;
use catalog::{AclItem, Descriptor, FunctionKind};
use std::borrow::Cow;

/// What the privileges of an object are like; `None` for kinds without privileges.
pub fn acl_kind(object: &Descriptor) -> Option<AclKind> {
    Some(match object {
        Descriptor::Table(_) | Descriptor::View(_) => AclKind::Table,
        Descriptor::Database(_) => AclKind::Database,
        Descriptor::Tablespace(_) => AclKind::Tablespace,
        Descriptor::ForeignWrapper(_) | Descriptor::ForeignServer(_) => AclKind::Foreign,
        Descriptor::Schema(_) => AclKind::Schema,
        Descriptor::Sequence(_) => AclKind::Sequence,
        Descriptor::Type(_) => AclKind::Type,
        Descriptor::Function(_) => AclKind::Function,

        Descriptor::Role(_)
        | Descriptor::DbRoleSetting(_)
        | Descriptor::Extension(_)
        | Descriptor::StoredExtension(_)
        | Descriptor::EventTrigger(_)
        | Descriptor::Operator(_)
        | Descriptor::Collation(_)
        | Descriptor::SearchConfiguration(_)
        | Descriptor::SearchDictionary(_)
        | Descriptor::Cast(_)
        | Descriptor::OperatorClass(_)
        | Descriptor::Publication(_)
        | Descriptor::PublishedTable(_)
        | Descriptor::PublishedSchema(_)
        | Descriptor::Subscription(_)
        | Descriptor::UserMapping(_)
        | Descriptor::Unknown(_) => return None,
    })
}

/// Its list, or the default of its kind.
pub fn acl_of(object: &Descriptor) -> Cow<'_, [AclItem]> {
    let header = object.header();
    match &header.acl {
        Some(acl) => Cow::Borrowed(acl),
        None => {
            let default = acl_kind(object).map(|kind| kind.default(header.owner));
            Cow::Owned(default.unwrap_or_default())
        }
    }
}

/// The word for it in messages: `permission denied for table t`.
pub fn word(object: &Descriptor) -> &'static str {
    match object {
        Descriptor::Table(table) if table.materialized.is_some() => "materialized view",
        Descriptor::Table(table) if table.is_foreign() => "foreign table",
        Descriptor::Table(_) => "table",
        Descriptor::View(_) => "view",
        Descriptor::Sequence(_) => "sequence",
        Descriptor::Database(_) => "database",
        Descriptor::Tablespace(_) => "tablespace",
        Descriptor::Schema(_) => "schema",
        Descriptor::Type(_) => "type",
        Descriptor::Function(function) => match function.kind {
            FunctionKind::Procedure => "procedure",
            FunctionKind::Aggregate => "aggregate",
            _ => "function",
        },

        Descriptor::Role(_) => "role",
        Descriptor::DbRoleSetting(_) => "setting",
        Descriptor::Extension(_) | Descriptor::StoredExtension(_) => "extension",
        Descriptor::EventTrigger(_) => "event trigger",
        Descriptor::Operator(_) => "operator",
        Descriptor::Cast(_) => "cast",
        Descriptor::Collation(_) => "collation",
        Descriptor::SearchConfiguration(_) => "text search configuration",
        Descriptor::SearchDictionary(_) => "text search dictionary",
        Descriptor::OperatorClass(_) => "operator class",
        Descriptor::Publication(_)
        | Descriptor::PublishedTable(_)
        | Descriptor::PublishedSchema(_) => "publication",
        Descriptor::Subscription(_) => "subscription",
        Descriptor::ForeignWrapper(_) => "foreign-data wrapper",
        Descriptor::ForeignServer(_) => "foreign server",
        Descriptor::UserMapping(_) => "user mapping",
        Descriptor::Unknown(_) => "object",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_without_privileges_have_no_list() {
        assert!(acl_of(&catalog::Role::default().into()).is_empty());
        assert_eq!(acl_of(&catalog::Table::default().into()).len(), 1);
    }
}
