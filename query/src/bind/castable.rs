//! Which conversions between types exist, and what the choice of a function asks of types.

use types::cast::{self, CastContext};
use types::{Oid, oid, type_by_oid};

/// May a value of one type become another in this context?
pub fn can_coerce(from: Oid, to: Oid, context: CastContext) -> bool {
    // A literal without a type takes any type. If its text does not fit, that shows later.
    if from == to || from == oid::UNKNOWN || is_polymorphic(to) {
        return true;
    }
    coercion(from, to).is_some_and(|needed| needed <= context)
}

/// The weakest context in which a conversion is allowed.
pub(super) fn coercion(from: Oid, to: Oid) -> Option<CastContext> {
    if from == to {
        return Some(CastContext::Implicit);
    }
    // An array does not become a vector by its elements, as in PostgreSQL: every operator for
    // arrays would have a rival.
    if is_vector(to) && types::element_of(from).is_some() {
        return None;
    }
    if let Some(context) = cast::context(from, to) {
        return Some(context);
    }
    let (from, to) = (types::element_of(from)?, types::element_of(to)?);
    coercion(from, to)
}

/// Pseudo-types that stand for any argument.
pub(super) fn is_polymorphic(ty: Oid) -> bool {
    matches!(
        ty,
        oid::ANY
            | oid::ANYELEMENT
            | oid::ANYARRAY
            | oid::ANYNONARRAY
            | oid::ANYENUM
            | oid::ANYRANGE
            | oid::ANYMULTIRANGE
            | oid::ANYCOMPATIBLE
            | oid::ANYCOMPATIBLEARRAY
            | oid::ANYCOMPATIBLENONARRAY
            | oid::ANYCOMPATIBLERANGE
            | oid::ANYCOMPATIBLEMULTIRANGE
    )
}

/// The category of a type.
pub(super) fn category(ty: Oid) -> char {
    type_by_oid(ty).map_or('U', |info| info.category)
}

/// Is it the preferred type of its category?
pub(super) fn is_preferred(ty: Oid) -> bool {
    type_by_oid(ty).is_some_and(|info| info.preferred)
}

/// Pseudo-types, such as `record` and `anyelement`: each stands for values of many types.
pub(super) fn is_general(ty: Oid) -> bool {
    category(ty) == 'P'
}

/// `int2vector` and `oidvector`: arrays that always have one dimension.
pub(super) fn is_vector(ty: Oid) -> bool {
    matches!(ty, oid::INT2VECTOR | oid::OIDVECTOR)
}

/// Records and arrays of them: the binder keeps the number of their row type in the modifier.
pub(super) fn holds_records(ty: Oid) -> bool {
    matches!(ty, oid::RECORD | oid::RECORD_ARRAY)
}
