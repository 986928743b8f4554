//! The types: what `pg_type` says of each, built-in ones and those made at run time.
//!
//! A built-in type is a row of [`table`]. A type made at run time is *defined* when a catalog that
//! holds it is loaded, or when a piece of work that uses it arrives from another node
//! ([`define_for`]). The process keeps the definitions, so that a type is found by its OID
//! wherever a value is read, printed or compared, without a catalog at hand. Changes that are not
//! committed yet are [`Drafts`].

mod cache;
mod defined;
mod drafts;
mod extension;
mod info;
mod table;
mod wire;

pub(crate) use cache::composite_of;
pub use cache::{define, define_for};
pub use defined::{BaseType, Definition, DefinitionKind};
pub use drafts::{Drafts, without_drafts};
pub use extension::{extension_code, is_extension_code};
pub use info::{Composite, Domain, EnumLabel, Shape, TypeInfo, TypeKind, TypeRef};
pub use wire::{put_definitions, take_definitions};

use crate::oid::{self, Oid};
use crate::{RowType, SqlType};
use std::sync::Arc;
use table::TYPES;

/// Types made at run time have higher OIDs.
pub const BUILT_IN_MAX: Oid = 16_383;

/// All built-in types, ascending by oid.
pub fn all_types() -> &'static [TypeInfo] {
    TYPES
}

/// Finds a type by oid.
pub fn type_by_oid(oid: Oid) -> Option<TypeRef> {
    if crate::collation::Rules::of(oid).is_some() {
        return None;
    }

    match built_in_type(oid) {
        Some(info) => Some(TypeRef::BuiltIn(info)),
        None => cache::find(oid, |info| TypeRef::Defined(info.clone())),
    }
}

pub(crate) fn built_in_type(oid: Oid) -> Option<&'static TypeInfo> {
    if oid > BUILT_IN_MAX {
        return None;
    }
    let found = TYPES.binary_search_by_key(&oid, |info| info.oid).ok().map(|at| &TYPES[at]);
    found.or_else(|| extension::find(oid))
}

/// True for types that the catalog describes, not this crate: those of users, the types of the rows of
/// the catalog's own relations, and the domains of `information_schema`.
pub fn is_defined(oid: Oid) -> bool {
    /// From here on OIDs are given when PostgreSQL makes its catalog.
    const FIRST: Oid = 10_000;
    oid >= FIRST || matches!(oid, 71 | 75 | 81 | 83 | 1248 | 2842 | 2843 | 4066 | 6101)
}

/// Finds a built-in type by its `pg_type` name or by the SQL standard's name for it (`integer`,
/// `double precision`, `decimal`, ...), in lower case.
pub fn type_by_name(name: &str) -> Option<&'static TypeInfo> {
    // These names of the SQL standard are not in `pg_type`.
    let name = match name {
        "int" | "integer" => "int4",
        "bigint" => "int8",
        "smallint" => "int2",
        "real" => "float4",
        "float" | "double precision" => "float8",
        "decimal" | "dec" => "numeric",
        "boolean" => "bool",
        "character varying" | "char varying" => "varchar",
        // Not `char`: by this name `pg_type` has the type of one byte.
        "character" => "bpchar",
        "timestamp without time zone" => "timestamp",
        "timestamp with time zone" => "timestamptz",
        "time without time zone" => "time",
        "time with time zone" => "timetz",
        "bit varying" => "varbit",
        other => other,
    };

    TYPES.iter().find(|info| info.name == name)
}

/// The array type over an element type.
pub fn array_of(element: Oid) -> Option<Oid> {
    type_by_oid(element).map(|info| info.array_oid).filter(|&oid| oid != 0)
}

/// The element type when the type is an array (including `int2vector` and `oidvector`). `record[]` is
/// a pseudo-type of another category, and still an array.
pub fn element_of(array: Oid) -> Option<Oid> {
    let info = type_by_oid(array)?;
    let is_array = info.category == 'A' || array == oid::RECORD_ARRAY;
    (is_array && info.element_oid != 0).then_some(info.element_oid)
}

/// What a domain is made of in the end, with the modifier that it sets; any other type itself.
pub fn plain_type(ty: SqlType) -> SqlType {
    let mut ty = ty;
    while let Some(domain) = domain_of(ty.oid) {
        ty = domain.base;
    }
    ty
}

/// The type whose code handles the values of a type: what a domain is made of in the end, and for types of
/// extensions and base types of users the one that they name.
pub fn base_type(ty: SqlType) -> SqlType {
    if !is_defined(ty.oid) {
        return ty;
    }

    let ty = plain_type(ty);
    match shape_of(ty.oid) {
        Some(Shape::Coded(code)) => SqlType { oid: code, ..ty },
        Some(Shape::Base(base)) if base.code != 0 => SqlType { oid: base.code, ..ty },
        _ => ty,
    }
}

/// The definition of a base type that a user has made. It shares the code of a built-in type, but no
/// function, operator or cast takes it for that one.
pub fn own_base_type(type_oid: Oid) -> Option<Arc<BaseType>> {
    match shape_of(type_oid)? {
        Shape::Base(base) => Some(base),
        _ => None,
    }
}

/// The code of a type of an extension; any other type itself.
pub fn code_of(type_oid: Oid) -> Oid {
    match shape_of(type_oid) {
        Some(Shape::Coded(code)) => code,
        _ => type_oid,
    }
}

/// The same where modifiers do not matter.
pub fn base_oid(type_oid: Oid) -> Oid {
    base_type(SqlType::new(type_oid)).oid
}

/// The definition of a domain.
pub fn domain_of(type_oid: Oid) -> Option<Arc<Domain>> {
    match shape_of(type_oid)? {
        Shape::Domain(domain) => Some(domain),
        _ => None,
    }
}

/// The fields of a composite type.
pub fn fields_of(type_oid: Oid) -> Option<Arc<RowType>> {
    match shape_of(type_oid)? {
        Shape::Composite(composite) => Some(composite.row_type.clone()),
        _ => None,
    }
}

/// True for `record` and for composite types. A domain over one is neither: see [`base_oid`].
pub fn is_row_type(type_oid: Oid) -> bool {
    type_oid == oid::RECORD || fields_of(type_oid).is_some()
}

/// The definition of a composite type.
pub fn composite(type_oid: Oid) -> Option<Arc<Composite>> {
    match shape_of(type_oid)? {
        Shape::Composite(composite) => Some(composite),
        _ => None,
    }
}

/// The labels of an enum, in order.
pub fn labels_of(type_oid: Oid) -> Option<Arc<[EnumLabel]>> {
    match shape_of(type_oid)? {
        Shape::Enum(labels) => Some(labels),
        _ => None,
    }
}

/// The subtype of a range type.
pub fn subtype_of(type_oid: Oid) -> Option<Oid> {
    match type_by_oid(type_oid)?.shape {
        Shape::Range { subtype, .. } => Some(subtype),
        _ => None,
    }
}

/// The multirange type over a range type.
pub fn multirange_of(type_oid: Oid) -> Option<Oid> {
    match type_by_oid(type_oid)?.shape {
        Shape::Range { multirange, .. } => Some(multirange),
        _ => None,
    }
}

/// The range type under a multirange type.
pub fn range_of(type_oid: Oid) -> Option<Oid> {
    match type_by_oid(type_oid)?.shape {
        Shape::Multirange { range } => Some(range),
        _ => None,
    }
}

/// True if the test holds for a type, or for one whose values its own values contain: the elements of an array, the
/// fields of a composite type, the base of a domain, the bounds of a range.
pub fn has_part(type_oid: Oid, test: &dyn Fn(Oid) -> bool) -> bool {
    // Built-in types are not made of types of users, so the search ends at them.
    if type_oid <= BUILT_IN_MAX {
        return test(type_oid);
    }

    // Many fields may share a type, and earlier releases let a row type contain itself.
    let (mut open, mut seen) = (Vec::new(), std::collections::BTreeSet::new());
    let mut next = Some(type_oid);
    while let Some(part) = next.take().or_else(|| open.pop()) {
        if test(part) {
            return true;
        }
        if part <= BUILT_IN_MAX {
            continue;
        }

        next = element_of(part)
            .or_else(|| domain_of(part).map(|domain| domain.base.oid))
            .or_else(|| subtype_of(part))
            .or_else(|| range_of(part));
        if let Some(row) = fields_of(part).filter(|_| seen.insert(part)) {
            open.extend(row.fields.iter().rev().map(|field| field.ty.oid));
        }
    }
    false
}

/// The shape of a type made at run time: built-in ones of these kinds there are none.
#[inline]
fn shape_of(type_oid: Oid) -> Option<Shape> {
    if !is_defined(type_oid) || crate::collation::Rules::of(type_oid).is_some() {
        return None;
    }
    cache::find(type_oid, |info| info.shape.clone())
}

/// The type's name as SQL writes it, with its modifier: `character varying(3)`.
pub fn format_type(oid: Oid, typmod: i32) -> String {
    let Some(info) = type_by_oid(oid) else {
        return if oid == 0 { "-".to_owned() } else { "???".to_owned() };
    };
    // These two are arrays, but they have names of their own.
    if oid != oid::INT2VECTOR
        && oid != oid::OIDVECTOR
        && let Some(element) = element_of(oid)
    {
        return format!("{}[]", format_type(element, typmod));
    }

    // `character` without a length would mean `character(1)`.
    if oid == oid::BPCHAR && typmod < 0 {
        return "bpchar".to_owned();
    }

    match crate::typmod::display(oid, typmod) {
        Some((modifier, rest)) => {
            let name: &str = &info.sql_name;
            let head = name.strip_suffix(rest).unwrap_or(name);
            format!("{head}{modifier}{rest}")
        }
        None => info.sql_name.to_string(),
    }
}

/// The type's name without a modifier, as messages and `regtype` print it.
pub fn sql_name(oid: Oid) -> String {
    match oid {
        oid::BPCHAR => "character".to_owned(),
        oid::BPCHAR_ARRAY => "character[]".to_owned(),
        other => format_type(other, -1),
    }
}
