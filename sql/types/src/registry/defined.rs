//! Types made at run time.

use super::{Composite, Domain, EnumLabel, Shape, TypeInfo, TypeKind, drafts};
use crate::RowType;
use crate::oid::Oid;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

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
    info: TypeInfo,
    array: TypeInfo,
}

#[derive(Default)]
struct Types {
    /// The committed version, by the OID of the type and by that of its array type.
    known: HashMap<Oid, &'static Known>,
    /// All versions of a type that the process has seen, drafts among them.
    versions: HashMap<Oid, Vec<&'static Known>>,
    /// Composite types by the place of their row type.
    composites: HashMap<usize, (Oid, &'static Composite)>,
}

/// What is leaked here is what types the process has seen: a few hundred bytes for each version.
static TYPES: LazyLock<RwLock<Types>> = LazyLock::new(RwLock::default);

fn types() -> RwLockReadGuard<'static, Types> {
    TYPES.read().unwrap_or_else(PoisonError::into_inner)
}

fn types_mut() -> RwLockWriteGuard<'static, Types> {
    TYPES.write().unwrap_or_else(PoisonError::into_inner)
}

/// Finds a type made at run time.
pub(super) fn find(oid: Oid) -> Option<&'static TypeInfo> {
    let known = drafts::find(oid).or_else(|| committed(oid))?;
    Some(if known.info.oid == oid { &known.info } else { &known.array })
}

/// The committed version of a type, or of the type that an array type is over.
pub(super) fn committed(oid: Oid) -> Option<&'static Known> {
    types().known.get(&oid).copied()
}

/// The composite type that a record's row type belongs to; none for records of queries.
pub(crate) fn composite_of(row_type: &Arc<RowType>) -> Option<(Oid, &'static Composite)> {
    types().composites.get(&(Arc::as_ptr(row_type) as usize)).copied()
}

/// Takes a definition from a catalog: what was known of the type before is forgotten.
pub fn define(definition: Definition) {
    put(definition, |_, _| true);
}

/// Takes a definition from another node, which may know an older or a newer one.
pub(super) fn define_if_newer(definition: Definition) {
    put(definition, |known, new| known.version < new.version);
}

fn put(definition: Definition, replaces: impl Fn(&Definition, &Definition) -> bool) {
    let stays = |types: &Types, new: &Definition| {
        let known = types.known.get(&new.oid).map(|known| &known.definition);
        known.is_some_and(|known| known == new || !replaces(known, new))
    };
    if stays(&types(), &definition) {
        return;
    }

    let new = version(definition);
    let mut types = types_mut();

    // Another thread may have defined the type in the meantime.
    if !stays(&types, &new.definition) {
        let oids = [new.info.oid, new.array.oid].into_iter().filter(|oid| *oid != 0);
        types.known.extend(oids.map(|oid| (oid, new)));
    }
}

/// The version with this definition. It is made once, however often a draft is sent to this node.
pub(super) fn version(definition: Definition) -> &'static Known {
    let is_same = |known: &&Known| known.definition == definition;
    let seen = |types: &Types| types.versions.get(&definition.oid)?.iter().copied().rfind(is_same);
    if let Some(known) = seen(&types()) {
        return known;
    }

    // A domain is described by the type below it, which is looked up: not while the lock is held.
    let (info, array) = (info(&definition), array_info(&definition));
    let known = leak(Known { definition, info, array });

    let mut types = types_mut();
    types.versions.entry(known.info.oid).or_default().push(known);
    if let Shape::Composite(composite) = known.info.shape {
        let place = Arc::as_ptr(&composite.row_type) as usize;
        types.composites.insert(place, (known.info.oid, composite));
    }
    known
}

fn leak<T>(value: T) -> &'static T {
    Box::leak(Box::new(value))
}

fn leak_str(text: &str) -> &'static str {
    Box::leak(text.into())
}

/// What kind of type it is: `typtype` and `typcategory` of `pg_type`, and what it is made of.
fn kind_of(kind: &DefinitionKind) -> (TypeKind, char, Shape) {
    match kind {
        DefinitionKind::Enum(labels) => {
            (TypeKind::Enum, 'E', Shape::Enum(Vec::leak(labels.clone())))
        }
        DefinitionKind::Domain(domain) => {
            // A domain whose base type is not known yet counts as user-defined (`U`).
            let category = super::type_by_oid(domain.base.oid).map_or('U', |base| base.category);
            (TypeKind::Domain, category, Shape::Domain(leak(domain.clone())))
        }
        DefinitionKind::Composite(composite) => {
            // A row type of its own for each version: values point to it.
            let row_type = Arc::new(RowType::clone(&composite.row_type));
            let composite = Composite { row_type, numbers: composite.numbers.clone() };
            (TypeKind::Composite, 'C', Shape::Composite(leak(composite)))
        }
        DefinitionKind::Coded(code) => {
            let category = super::type_by_oid(*code).map_or('U', |code| code.category);
            (TypeKind::Base, category, Shape::Coded(*code))
        }
        // `CREATE TYPE name;` says only that there will be a type.
        DefinitionKind::Base(base) if base.code == 0 => {
            (TypeKind::Pseudo, 'P', Shape::Base(leak(base.clone())))
        }
        DefinitionKind::Base(base) => {
            (TypeKind::Base, base.category, Shape::Base(leak(base.clone())))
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
        name: leak_str(&definition.name),
        sql_name: leak_str(&definition.sql_name),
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
        name: leak_str(&definition.array_name),
        sql_name: leak_str(&format!("{}[]", definition.sql_name)),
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
