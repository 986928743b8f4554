//! What every object of the catalog has: its id, its place, its name, its owner, who may use it,
//! a comment, and what it depends on.

use super::{ColumnId, Oid};
use crate::record::{UnknownFields, plain_record, record};
use crate::snapshot::POSTGRES_ROLE;
use crate::wire::wire_enum;

/// The part that all kinds of descriptors share.
///
/// Descriptors dereference to it: `table.name` is `table.header.name`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Header {
    pub oid: Oid,
    /// The schema that it is in, 0 for what is in none: databases, schemas, roles.
    pub schema: Oid,
    pub name: String,
    /// Role that owns it.
    pub owner: Oid,
    /// Grows with every change of the descriptor.
    pub version: u64,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    /// Privileges that were granted; `None` before the first GRANT or REVOKE.
    pub acl: Option<Vec<AclItem>>,
    /// Other objects that this one or a part of it cannot do without.
    pub dependencies: Vec<Dependency>,
    /// False for objects of versions that did not note what they need: it has to be looked up.
    pub notes_needs: bool,
    /// Of a table or view: the privileges for the type of its rows, likewise.
    pub row_type_acl: Option<Vec<AclItem>>,
    pub unknown: UnknownFields,
}
record!(Header {
    1: oid,
    2: schema,
    3: name,
    4: owner,
    5: version,
    6: comment,
    7: acl,
    8: dependencies,
    9: notes_needs,
    10: row_type_acl,
});

impl Header {
    /// A new object of the first superuser.
    pub fn new(oid: Oid, schema: Oid, name: impl Into<String>) -> Header {
        let name = name.into();
        Header { oid, schema, name, owner: POSTGRES_ROLE, version: 1, ..Header::default() }
    }

    /// With another owner.
    pub fn owned_by(self, owner: Oid) -> Header {
        Header { owner, ..self }
    }

    /// With a comment.
    pub fn with_comment(self, text: impl Into<String>) -> Header {
        Header { comment: Some(text.into()), ..self }
    }

    /// The extension that the object belongs to.
    pub fn extension(&self) -> Option<Oid> {
        self.dependencies.iter().find(|own| own.kind.is_membership()).map(|own| own.object)
    }

    /// True when the object or a part of it depends on another object, or on a part of that.
    pub fn depends_on(&self, object: Oid) -> bool {
        self.dependencies.iter().any(|needed| needed.object == object)
    }
}

/// Privileges of one role, as `aclitem` has them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AclItem {
    /// Who has them; 0 is PUBLIC.
    pub grantee: Oid,
    /// Who granted them.
    pub grantor: Oid,
    /// PostgreSQL's bits: INSERT 1, SELECT 2, UPDATE 4, DELETE 8, TRUNCATE 16, …
    pub privileges: u32,
    /// Those of them that the grantee may grant to others.
    pub grant_options: u32,
}
plain_record!(AclItem { 1: grantee, 2: grantor, 3: privileges, 4: grant_options });

/// Something that an object or one of its parts needs: a row of `pg_depend`.
///
/// ```text
/// CREATE VIEW v AS SELECT a FROM t      part 0, class pg_class, object t, column 1, Normal
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dependency {
    /// OID of the part that has the need: a default, a constraint, an index. 0 is the whole object.
    pub part: Oid,
    /// The column that has the need, for instance of a type; 0 when it is no column.
    pub part_column: ColumnId,
    /// The relation of `pg_catalog` that lists the needed object.
    pub class: Oid,
    /// The needed object, or the needed part of one: an index, a constraint.
    pub object: Oid,
    /// Its column; 0 for all of it.
    pub column: ColumnId,
    pub kind: DependencyKind,
}
plain_record!(Dependency { 1: part, 2: part_column, 3: class, 4: object, 5: column, 6: kind });

impl Dependency {
    /// The whole object needs another whole object.
    pub fn on(class: Oid, object: Oid) -> Dependency {
        Dependency { class, object, ..Dependency::default() }
    }
}

/// What becomes of the dependent when the needed object is dropped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DependencyKind {
    /// It is dropped with CASCADE; without, it keeps the other one.
    #[default]
    Normal,
    /// It is dropped too.
    Auto,
    /// It is a part of the other one and cannot be dropped alone.
    Internal,
    /// The script of a built-in extension has made it, so its code is ours.
    Extension,
    /// It belongs to an extension, and its code is a user's. Since cluster version 9.
    Member,
}
wire_enum!(DependencyKind { Normal = 1, Auto = 2, Internal = 3, Extension = 4, Member = 5 });

impl DependencyKind {
    /// True for both ways of belonging to an extension.
    pub fn is_membership(self) -> bool {
        matches!(self, DependencyKind::Extension | DependencyKind::Member)
    }
}
