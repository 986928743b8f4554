//! Types of extensions. Their code is in this crate, under OIDs that no catalog shows; CREATE EXTENSION makes
//! the type that users see, which names one of these.

use super::TypeInfo;
use super::TypeKind::Base;
use super::table::row;
use crate::oid::{self, Oid};

/// Ascending by OID.
#[rustfmt::skip]
const TYPES: &[TypeInfo] = &[
    row(oid::CITEXT, "citext", "citext", -1, false, Base, 'S', false, 'i', 'x', 0, 0, 100),
    row(oid::HSTORE, "hstore", "hstore", -1, false, Base, 'U', false, 'i', 'x', 0, 0, 0),
    row(oid::LTREE, "ltree", "ltree", -1, false, Base, 'U', false, 'i', 'x', 0, 0, 0),
    row(oid::LQUERY, "lquery", "lquery", -1, false, Base, 'U', false, 'i', 'x', 0, 0, 0),
    row(oid::LTXTQUERY, "ltxtquery", "ltxtquery", -1, false, Base, 'U', false, 'i', 'p', 0, 0, 0),
    row(oid::QUERY_INT, "query_int", "query_int", -1, false, Base, 'U', false, 'i', 'p', 0, 0, 0),
    row(oid::INDEX_ENTRY, "ghstore", "ghstore", -1, false, Base, 'U', false, 'i', 'p', 0, 0, 0),
    row(oid::VECTOR, "vector", "vector", -1, false, Base, 'U', false, 'i', 'e', 0, 0, 0),
    row(oid::HALFVEC, "halfvec", "halfvec", -1, false, Base, 'U', false, 'i', 'e', 0, 0, 0),
    row(oid::CUBE, "cube", "cube", -1, false, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::UNICODE_CITEXT, "citext", "citext", -1, false, Base, 'S', false, 'i', 'x', 0, 0, 100),
    row(oid::GEOMETRY, "geometry", "geometry", -1, false, Base, 'U', false, 'd', 'm', 0, 0, 0),
    row(oid::GEOGRAPHY, "geography", "geography", -1, false, Base, 'U', false, 'd', 'm', 0, 0, 0),
    row(oid::BOX2D, "box2d", "box2d", -1, false, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::BOX3D, "box3d", "box3d", -1, false, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::SPHEROID, "spheroid", "spheroid", -1, false, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::EAN13, "ean13", "ean13", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISBN13, "isbn13", "isbn13", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISMN13, "ismn13", "ismn13", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISSN13, "issn13", "issn13", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISBN, "isbn", "isbn", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISMN, "ismn", "ismn", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::ISSN, "issn", "issn", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
    row(oid::UPC, "upc", "upc", 8, true, Base, 'U', false, 'd', 'p', 0, 0, 0),
];

pub(super) fn find(oid: Oid) -> Option<&'static TypeInfo> {
    TYPES.binary_search_by_key(&oid, |info| info.oid).ok().map(|at| &TYPES[at])
}

/// True for the code of an extension's types: no catalog shows it.
pub fn is_extension_code(type_oid: Oid) -> bool {
    (oid::CITEXT..=oid::SPHEROID).contains(&type_oid) || crate::extension::isn::is_isn(type_oid)
}

/// The code of a type that the script of an extension makes, by the type's name.
pub fn extension_code(name: &str) -> Option<Oid> {
    match name {
        "ghstore" | "gtrgm" | "ltree_gist" | "intbig_gkey" => Some(oid::INDEX_ENTRY),
        _ => TYPES.iter().find(|info| info.name == name).map(|info| info.oid),
    }
}
