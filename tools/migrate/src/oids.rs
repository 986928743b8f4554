//! Values that stand for objects, whose OIDs are others in the new cluster.

use crate::catalog::Oid;
use std::collections::BTreeMap;

/// Below this, OIDs are PostgreSQL's own.
pub(crate) const FIRST_USER_OID: Oid = 16384;
/// `regclass`, `regnamespace`, `regrole`, and their arrays.
const OBJECT_TYPES: [Oid; 6] = [2205, 4089, 4096, 2210, 4090, 4097];

/// The new OIDs of the objects of a database, by their old ones.
pub type NewOids = BTreeMap<u32, u32>;

/// True for types whose values are OIDs of objects that users make.
pub(crate) fn names_objects(ty: Oid) -> bool {
    OBJECT_TYPES.contains(&ty)
}

/// What a value of this type, or an element of it, becomes.
pub(crate) fn renumbered(oids: &NewOids, ty: Oid, oid: Oid) -> Oid {
    match oids.get(&oid) {
        _ if !names_objects(ty) => oid,
        Some(new) => *new,
        // The number of a dropped object could be that of another one now.
        None if oid >= FIRST_USER_OID => 0,
        None => oid,
    }
}
