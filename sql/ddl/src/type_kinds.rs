//! Kinds of types, and types as messages name them.

use types::{Oid, SqlType, oid};

/// True for types that stand for several others, such as `anyelement` and `record`.
pub(super) fn is_pseudo_type(ty: Oid) -> bool {
    types::type_by_oid(ty).is_some_and(|info| info.category == 'P')
}

pub(super) fn is_string_type(ty: Oid) -> bool {
    types::type_by_oid(ty).is_some_and(|info| info.category == 'S')
}

/// True for the types in which a sequence can count.
pub(super) fn is_integer_type(ty: Oid) -> bool {
    [oid::INT2, oid::INT4, oid::INT8].contains(&ty)
}

/// The type of a column that is made from an output of a query.
pub(super) fn column_type_for(output: SqlType) -> SqlType {
    // A text constant without a type becomes a text.
    if output.oid == oid::UNKNOWN { SqlType::TEXT } else { output }
}

/// The default of a type that is a domain.
pub(super) fn default_of_domain(ty: Oid) -> Option<String> {
    types::domain_of(ty).and_then(|domain| domain.default.clone())
}

/// `integer, text`: the arguments of a function in a message.
pub(super) fn type_list(types: &[Oid]) -> String {
    types.iter().map(|ty| types::sql_name(*ty)).collect::<Vec<_>>().join(", ")
}
