//! Types made at run time.

use super::{Composite, Domain, EnumLabel, Shape, TypeInfo, TypeKind};
use crate::RowType;
use crate::oid::Oid;
use std::sync::Arc;

/// A type made at run time, as its catalog describes it.
#[derive(Clone, Debug, PartialEq)]
pub struct Definition {
    pub oid: Oid,
    /// The array type over it, or 0.
    pub array_oid: Oid,
    /// Grows with every change of the type.
    pub version: u64,
    /// `typname`.
    pub name: String,
    /// `typname` of the array type.
    pub array_name: String,
    /// The name as SQL writes it: quoted, with its schema where that is needed.
    pub sql_name: String,
    pub kind: DefinitionKind,
}

impl Definition {
    /// True for the OID of the type, and for that of its array type.
    pub(super) fn is_for(&self, oid: Oid) -> bool {
        oid == self.oid || oid != 0 && oid == self.array_oid
    }
}

/// What the type is made of.
#[derive(Clone, Debug, PartialEq)]
pub enum DefinitionKind {
    Enum(Vec<EnumLabel>),
    Domain(Domain),
    Composite(Composite),
    Range {
        subtype: Oid,
        multirange: Oid,
    },
    Multirange {
        range: Oid,
    },
    /// A base type of an extension, with the built-in type that is its code.
    Coded(Oid),
    /// A base type of a user.
    Base(BaseType),
}

/// What CREATE TYPE says of a base type.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct BaseType {
    /// The built-in type whose code reads, prints and compares the values. 0: only the name of the type
    /// is known yet, and it has no values.
    pub code: Oid,
    /// `typlen`.
    pub len: i16,
    pub by_value: bool,
    pub align: char,
    pub storage: char,
    pub category: char,
    pub preferred: bool,
    pub collation: Oid,
    /// The text of the value that columns without a default get.
    pub default: Option<String>,
}

/// One version of a type, with the rows of `pg_type` made from it.
pub(super) struct Known {
    pub(super) definition: Definition,
    pub(super) info: Arc<TypeInfo>,
    array: Arc<TypeInfo>,
}

impl Known {
    /// It looks up the base type of a domain.
    pub(super) fn new(definition: Definition) -> Known {
        let (info, array) = (Arc::new(info(&definition)), Arc::new(array_info(&definition)));
        Known { definition, info, array }
    }

    /// The row of the type, or of its array type.
    pub(super) fn info_of(&self, oid: Oid) -> &Arc<TypeInfo> {
        if self.info.oid == oid { &self.info } else { &self.array }
    }
}

/// What kind of type it is: `typtype` and `typcategory` of `pg_type`, and what it is made of.
fn kind_of(kind: &DefinitionKind) -> (TypeKind, char, Shape) {
    match kind {
        DefinitionKind::Enum(labels) => {
            (TypeKind::Enum, 'E', Shape::Enum(labels.as_slice().into()))
        }
        DefinitionKind::Domain(domain) => {
            // A domain whose base type is not known yet counts as user-defined (`U`).
            let category = super::type_by_oid(domain.base.oid).map_or('U', |base| base.category);
            (TypeKind::Domain, category, Shape::Domain(Arc::new(domain.clone())))
        }
        DefinitionKind::Composite(composite) => {
            // A row type of its own for each version: values point to it.
            let row_type = Arc::new(RowType::clone(&composite.row_type));
            let composite = Composite { row_type, numbers: composite.numbers.clone() };
            (TypeKind::Composite, 'C', Shape::Composite(Arc::new(composite)))
        }
        DefinitionKind::Coded(code) => {
            let category = super::type_by_oid(*code).map_or('U', |code| code.category);
            (TypeKind::Base, category, Shape::Coded(*code))
        }
        // `CREATE TYPE name;` says only that there will be a type.
        DefinitionKind::Base(base) if base.code == 0 => {
            (TypeKind::Pseudo, 'P', Shape::Base(Arc::new(base.clone())))
        }
        DefinitionKind::Base(base) => {
            (TypeKind::Base, base.category, Shape::Base(Arc::new(base.clone())))
        }
        DefinitionKind::Range { subtype, multirange } => {
            let shape = Shape::Range { subtype: *subtype, multirange: *multirange };
            (TypeKind::Range, 'R', shape)
        }
        DefinitionKind::Multirange { range } => {
            (TypeKind::Multirange, 'R', Shape::Multirange { range: *range })
        }
    }
}

/// The row of `pg_type`.
fn info(definition: &Definition) -> TypeInfo {
    // What most of these types have. The differences follow.
    let plain = plain_info(definition);

    match &definition.kind {
        // PostgreSQL keeps an enum as the OID of its label.
        DefinitionKind::Enum(_) => TypeInfo { len: 4, by_value: true, storage: 'p', ..plain },
        DefinitionKind::Composite(_) => TypeInfo { align: 'd', ..plain },
        DefinitionKind::Domain(domain) => match super::type_by_oid(domain.base.oid) {
            // A domain is stored as what it is declared over.
            Some(base) => TypeInfo {
                len: base.len,
                by_value: base.by_value,
                align: base.alignment(),
                storage: base.storage,
                collation: base.collation,
                ..plain
            },
            None => plain,
        },
        DefinitionKind::Coded(code) => match super::type_by_oid(*code) {
            Some(code) => TypeInfo { storage: code.storage, collation: code.collation, ..plain },
            None => plain,
        },
        DefinitionKind::Base(base) => TypeInfo {
            len: base.len,
            by_value: base.by_value,
            preferred: base.preferred,
            align: base.align,
            storage: base.storage,
            collation: base.collation,
            ..plain
        },
        DefinitionKind::Range { .. } | DefinitionKind::Multirange { .. } => plain,
    }
}

fn plain_info(definition: &Definition) -> TypeInfo {
    let (kind, category, shape) = kind_of(&definition.kind);
    TypeInfo {
        oid: definition.oid,
        name: definition.name.clone().into(),
        sql_name: definition.sql_name.clone().into(),
        len: -1,
        by_value: false,
        kind,
        category,
        preferred: false,
        align: 'i',
        storage: 'x',
        array_oid: definition.array_oid,
        element_oid: 0,
        collation: 0,
        shape,
    }
}

fn array_info(definition: &Definition) -> TypeInfo {
    TypeInfo {
        oid: definition.array_oid,
        name: definition.array_name.clone().into(),
        sql_name: format!("{}[]", definition.sql_name).into(),
        len: -1,
        by_value: false,
        kind: TypeKind::Base,
        category: 'A',
        preferred: false,
        align: 'i',
        storage: 'x',
        // PostgreSQL has no arrays of arrays: `int[][]` is `int[]`.
        array_oid: 0,
        element_oid: definition.oid,
        collation: 0,
        shape: Shape::Plain,
    }
}
