//! `hstore` out of arrays and records, and records out of `hstore`.

use super::hstore::{find, hstore, key, pairs_of};
use crate::errors::{subscript_problem, wrong_dimensions};
use crate::native::{array_of, optional_text, record_of_nulls, text_of, texts};
use crate::{EvalContext, Function};
use std::sync::Arc;
use types::oid::*;
use types::{ArrayDimension, Datum, Record, SqlError, SqlResult, sqlstate};

type Args<'a> = &'a [Datum];

type Context<'a, 'b> = &'a EvalContext<'b>;

fn from_text(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    if matches!(args[0], Datum::Null) {
        return Ok(Datum::Null);
    }

    // `hstore('a', NULL)` has a key whose value is NULL.
    let value = optional_text(&args[1])?;
    hstore(vec![(text_of(&args[0])?, value)])
}

/// `hstore('{a,b}', '{1,2}')`; without values all are NULL.
fn from_arrays(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    // Not declared strict, because the values may be NULL.
    if matches!(args[0], Datum::Null) {
        return Ok(Datum::Null);
    }
    let keys = texts(&args[0])?;
    let dimensions = list_dimensions(&args[0])?;

    let values = match &args[1] {
        Datum::Null => vec![None; keys.len()],
        values => {
            // The first subscripts must be equal too.
            if list_dimensions(values)? != dimensions {
                return Err(subscript_problem("arrays must have same bounds"));
            }
            texts(values)?
        }
    };
    let pairs = keys.into_iter().zip(values).map(|(name, value)| Ok((key(name)?, value)));
    hstore(pairs.collect::<SqlResult<_>>()?)
}

/// The dimensions of an array that may have one at most.
fn list_dimensions(list: &Datum) -> SqlResult<&[ArrayDimension]> {
    let dimensions = &array_of(list)?.dimensions;
    if dimensions.len() > 1 { Err(wrong_dimensions()) } else { Ok(dimensions) }
}

/// `hstore('{a,1,b,2}')` or `hstore('{{a,1},{b,2}}')`.
fn from_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match array_of(&args[0])?.dimensions.as_slice() {
        // An empty array gives an empty value.
        [] => {}
        [one] if one.length % 2 != 0 => {
            return Err(subscript_problem("array must have even number of elements"));
        }
        [_, second] if second.length != 2 => {
            return Err(subscript_problem("array must have two columns"));
        }
        [_] | [_, _] => {}
        _ => return Err(wrong_dimensions()),
    }
    let texts = texts(&args[0])?;
    let pairs = texts.as_chunks::<2>().0.iter().map(|pair| Ok((key(pair[0])?, pair[1])));
    hstore(pairs.collect::<SqlResult<_>>()?)
}

/// The fields of a record by their names.
fn from_record(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let ty = context.arg_type(0, &args[0]);
    let record = match &args[0] {
        Datum::Record(record) => record.clone(),
        // A null has no fields: the declared type names them, and all their values are null.
        _ => record_of_nulls(types::base_oid(ty.oid)).ok_or_else(|| {
            // Nothing tells what its fields would be.
            SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "record type has not been registered")
        })?,
    };

    let shown = |(field, value): (&types::Field, &Datum)| match value {
        Datum::Null => (field.name.to_string(), None),
        value => {
            let value = types::text::to_string(value, field.ty, context.settings);
            (field.name.to_string(), Some(value))
        }
    };
    let fields: Vec<_> = record.fields().map(shown).collect();
    hstore(fields.iter().map(|(name, value)| (name.as_str(), value.as_deref())).collect())
}

/// A record with the values of the keys that its fields are named like.
fn populate(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let ty = types::base_type(context.arg_type(0, &args[0]));

    // If the record is NULL, only its declared type knows the fields.
    let (row_type, before) = match &args[0] {
        Datum::Record(record) => (record.row_type.clone(), Some(record)),
        _ => match types::fields_of(ty.oid) {
            Some(row_type) => (row_type.clone(), None),
            None => {
                let message = "first argument must be a rowtype";
                return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
            }
        },
    };
    if matches!(args[1], Datum::Null) {
        // Without pairs no field changes.
        return Ok(args[0].clone());
    }

    let pairs = pairs_of(&args[1])?;
    let mut values = Vec::with_capacity(row_type.fields.len());
    for (at, field) in row_type.fields.iter().enumerate() {
        values.push(match (find(&pairs, &field.name), before) {
            (Some((_, Some(value))), _) => types::text::parse(field.ty, value, context.settings)?,
            // Without such a key the field keeps its value.
            (None, Some(before)) => before.values[at].clone(),
            _ => types::null_of(field.ty, context.settings)?,
        });
    }
    Ok(Datum::Record(Arc::new(Record { row_type, values })))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("hstore.hstore", &[TEXT, TEXT], HSTORE, from_text).null_aware(),
    Function::new("hstore.hstore", &[TEXT_ARRAY, TEXT_ARRAY], HSTORE, from_arrays).null_aware(),
    Function::new("hstore.hstore", &[TEXT_ARRAY], HSTORE, from_array),
    Function::new("hstore.hstore", &[RECORD], HSTORE, from_record).null_aware().stable(),
    Function::new("hstore.populate", &[ANYELEMENT, HSTORE], ANYELEMENT, populate)
        .null_aware()
        .stable(),
];
