//! A column's statistics, from the form of `pg_stats` into that of the planner.

use super::arguments::{Arguments, invalid};
use catalog::statistics::ALL_ROWS;
use catalog::{Column, ColumnStatistics, CommonValue};
use types::{Array, Datum, Direction, Settings, SqlResult, SqlType, oid};

const COMMON: [&str; 2] = ["most_common_vals", "most_common_freqs"];
const ELEMENTS: [&str; 2] = ["most_common_elems", "most_common_elem_freqs"];
const LENGTHS: [&str; 2] = ["range_length_histogram", "range_empty_frac"];

/// Changes what the arguments give, and takes the wrong ones out of them.
pub(super) fn restore(
    known: &mut ColumnStatistics,
    column: &Column,
    given: &mut Arguments<'_>,
    settings: &Settings,
) {
    let ty = types::plain_type(column.ty);
    check_forms(given);
    check_unused(given, (&column.name, ty), settings);

    // Shares are finer than the counts of a sample.
    known.nulls = parts(given.number("null_frac").map_or(known.share_of_nulls(), f64::from));
    for common in &mut known.common {
        common.rows = parts(catalog::statistics::share_of(common.rows, known.seen));
    }
    known.seen = ALL_ROWS;

    let key = |value: &Datum| {
        let mut key = Vec::new();
        types::key::put(value, column.ty, Direction::Asc, &mut key);
        key
    };
    if let Some(values) = elements(given, &COMMON, ty, settings) {
        match given.values.get(COMMON[1]).copied() {
            Some(Datum::Array(shares)) if shares.values.len() == values.len() => {
                known.common = common_values(values.iter().map(key), shares);
            }
            _ => given.reject(&COMMON, format!("could not parse \"{}\": incorrect number of elements (same as \"{}\" required)", COMMON[0], COMMON[1])),
        }
    }

    // They were ordered by a collation, and here keys are.
    if let Some(values) = elements(given, &["histogram_bounds"], ty, settings) {
        known.bounds = values.iter().filter(|_| values.len() > 1).map(key).collect();
        known.bounds.sort_unstable();
    }
}

fn parts(share: f64) -> u32 {
    (share.clamp(0.0, 1.0) * f64::from(ALL_ROWS)).round() as u32
}

fn common_values(keys: impl Iterator<Item = Vec<u8>>, shares: &Array) -> Vec<CommonValue> {
    let rows =
        |share: &Datum| if let Datum::Float4(share) = share { parts(f64::from(*share)) } else { 0 };
    let common = keys.zip(&shares.values).map(|(key, share)| CommonValue {
        key,
        rows: rows(share),
        ..CommonValue::default()
    });
    let mut common: Vec<_> = common.collect();
    common.sort_by_key(|own| std::cmp::Reverse(own.rows));
    common
}

/// Arrays are plain lists, and some arguments come in twos.
fn check_forms(given: &mut Arguments<'_>) {
    for (name, value) in given.values.clone() {
        if let Datum::Array(array) = value
            && let Err(error) = check_list(name, array)
        {
            given.reject(&[name], format!("argument {}", error.message));
        }
    }

    for [first, second] in [COMMON, ELEMENTS, LENGTHS] {
        for (one, other) in [(first, second), (second, first)] {
            if !given.values.contains_key(other) {
                given.reject(&[one], format!("argument \"{other}\" must be specified when argument \"{one}\" is specified"));
            }
        }
    }
}

/// The statistics of elements and ranges are only shown.
fn check_unused(given: &mut Arguments<'_>, (name, ty): (&str, SqlType), settings: &Settings) {
    match types::element_of(ty.oid).or((ty.oid == oid::TSVECTOR).then_some(oid::TEXT)) {
        Some(element) => {
            drop(elements(given, &ELEMENTS, types::plain_type(SqlType::new(element)), settings))
        }
        None => given.reject(
            &[ELEMENTS[0], ELEMENTS[1], "elem_count_histogram"],
            format!("could not determine element type of column \"{name}\""),
        ),
    }

    if types::type_by_oid(ty.oid).is_none_or(|info| info.category != 'R') {
        given.reject(
            &[LENGTHS[0], LENGTHS[1], "range_bounds_histogram"],
            format!("column \"{name}\" is not a range type"),
        );
    }
    elements(given, &LENGTHS, SqlType::FLOAT8, settings);
    elements(given, &["range_bounds_histogram"], SqlType::TEXT, settings);
}

fn check_list(name: &str, array: &Array) -> SqlResult<()> {
    match array.dimensions.len() {
        1 if crate::common::values::has_null(&array.values) => {
            Err(invalid(format!("\"{name}\" array must not contain null values")))
        }
        1 => Ok(()),
        _ => Err(invalid(format!("\"{name}\" must be a one-dimensional array"))),
    }
}

/// The values in the text of the first of `names`. They are read one by one, since they may be arrays themselves.
fn elements(
    given: &mut Arguments<'_>,
    names: &[&str],
    ty: SqlType,
    settings: &Settings,
) -> Option<Vec<Datum>> {
    let Datum::Text(text) = given.values.get(names[0]).copied()? else { return None };
    let read = || -> SqlResult<Vec<Datum>> {
        let Datum::Array(texts) =
            types::text::parse(SqlType::new(oid::TEXT_ARRAY), text, settings)?
        else {
            return Ok(Vec::new());
        };
        check_list(names[0], &texts)?;
        let text_at = |at| crate::routine::functions::text_arg(&texts.values, at);
        (0..texts.values.len()).map(|at| types::text::parse(ty, text_at(at)?, settings)).collect()
    };
    read().inspect_err(|error| given.reject(names, error.message.clone())).ok()
}
