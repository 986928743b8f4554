//! Results whose type follows from that of the arguments.

use catalog::{Oid, Parameter};
use types::{SqlError, SqlResult, oid};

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
        return Err(undecided_result(ty, deciding));
    }
    Ok(())
}

/// The error for a result whose type no argument tells. `deciding`: the types that could tell it.
fn undecided_result(ty: Oid, deciding: &[Oid]) -> SqlError {
    let (ty, deciding) = (types::sql_name(ty), listed(deciding));
    let detail = format!("A result of type {ty} requires at least one input of type {deciding}.");
    super::invalid("cannot determine result data type").with_detail(detail)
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
