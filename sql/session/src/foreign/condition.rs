//! The conditions of a foreign scan as SQL for the other server.

use super::literal;
use executor::host::RemoteOperands;
use plan::physical::RemoteCondition;
use types::{Datum, Oid, Settings, SqlType, oid, text};

/// A longer list is checked only here.
const VALUES_MAX: usize = 10_000;

const INTEGERS: [Oid; 3] = [oid::INT2, oid::INT4, oid::INT8];
const FLOATS: [Oid; 2] = [oid::FLOAT4, oid::FLOAT8];
const STRINGS: [Oid; 3] = [oid::TEXT, oid::VARCHAR, oid::NAME];

/// `None` if the other server might not pass all rows that fulfil it here.
pub(super) fn text_of(
    (column, ty): (&str, Oid),
    condition: &RemoteCondition,
    operands: &RemoteOperands,
) -> Option<String> {
    let (operator, ty) = (condition.operator, types::base_oid(ty));
    if condition.values.is_empty() {
        return (!types::is_row_type(ty)).then(|| format!("{column} {operator}"));
    }
    if operands.len() > VALUES_MAX {
        return None;
    }

    let settings = Settings { extra_float_digits: 3, ..Settings::default() };
    let known = operands.iter().filter(|(value, _)| !matches!(value, Datum::Null));
    let constants: Vec<String> = known
        .map(|(value, own)| constant(value, types::base_oid(*own), ty, &settings))
        .collect::<Option<_>>()?;
    Some(match constants.as_slice() {
        [] => "false".to_owned(),
        [one] => format!("{column} {operator} {one}"),
        many => format!("{column} IN ({})", many.join(", ")),
    })
}

fn constant(value: &Datum, own: Oid, column: Oid, settings: &Settings) -> Option<String> {
    let are_among = |family: &[Oid]| family.contains(&own) && family.contains(&column);
    let shown = || literal(&text::to_string(value, SqlType::new(own), settings));

    // Without a type it also fits a remote enum that is declared as text here.
    if are_among(&STRINGS) || are_among(&[oid::BPCHAR]) {
        return Some(shown());
    }
    // Dates and timestamps of different types compare by the time zone, which is another one there.
    let is_alike = own == column || are_among(&INTEGERS) || are_among(&FLOATS);
    (is_alike && own <= types::BUILT_IN_MAX)
        .then(|| format!("{}::{}", shown(), types::sql_name(own)))
}
