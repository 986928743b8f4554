//! Results whose type follows from that of the arguments.

use catalog::{Oid, Parameter};
use types::{SqlError, SqlResult, oid, sqlstate};

/// Types that stand for any others, in two families: those of one family are decided together.
const FAMILIES: [&[Oid]; 2] = [
    &[
        oid::ANYELEMENT,
        oid::ANYARRAY,
        oid::ANYNONARRAY,
        oid::ANYENUM,
        oid::ANYRANGE,
        oid::ANYMULTIRANGE,
    ],
    &[
        oid::ANYCOMPATIBLE,
        oid::ANYCOMPATIBLEARRAY,
        oid::ANYCOMPATIBLENONARRAY,
        oid::ANYCOMPATIBLERANGE,
        oid::ANYCOMPATIBLEMULTIRANGE,
    ],
];

/// Whether the arguments of a function tell the type of what it answers.
pub(super) fn check_result(returns: Oid, parameters: &[Parameter]) -> SqlResult<()> {
    let outputs = parameters.iter().filter(|parameter| parameter.mode.is_output());
    for ty in outputs.map(|parameter| parameter.ty.oid).chain([returns]) {
        let Some(family) = FAMILIES.iter().find(|family| family.contains(&ty)) else { continue };

        // No range follows from its elements: several may have the same.
        let (ranges, others) = (&family[family.len() - 2..], &family[..]);
        let deciding = if ranges.contains(&ty) { ranges } else { others };
        let inputs = || parameters.iter().filter(|parameter| parameter.mode.is_input());
        if inputs().any(|parameter| deciding.contains(&parameter.ty.oid)) {
            continue;
        }
        let message = "cannot determine result data type";
        let detail = format!(
            "A result of type {} requires at least one input of type {}.",
            types::sql_name(ty),
            listed(deciding)
        );
        let error = SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message);
        return Err(error.with_detail(detail));
    }
    Ok(())
}

/// `a or b`; `a, b, or c`.
fn listed(types: &[Oid]) -> String {
    let names: Vec<_> = types.iter().map(|ty| types::sql_name(*ty).to_string()).collect();
    match names.as_slice() {
        [first, second] => format!("{first} or {second}"),
        [others @ .., last] => format!("{}, or {last}", others.join(", ")),
        [] => String::new(),
    }
}
