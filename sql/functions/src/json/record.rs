//! Documents as rows of given types: `jsonb_to_record(…) AS t(a int, b text)`,
//! `jsonb_populate_record(row, …)` and their kin.
//!
//! A record gives the types, and what fields get that the document does not have. For the first kind
//! the binder hands it in as the last argument; for the second it is the first argument.

use super::access::Part;
use super::cannot_call;
use super::typed::{name_key, value_of, value_of_node};
use crate::declare::Args;
use crate::errors::invalid_parameter;
use crate::native::{mismatch, record_of_nulls};
use crate::set_rows::no_rows;
use crate::{EvalContext, Function, SetRows};
use std::borrow::Cow;
use std::sync::Arc;
use types::jsonb::raw;
use types::oid::*;
use types::{Datum, Field, Record, Settings, SqlError, SqlResult, SqlType, sqlstate};

/// The row type that the caller has written behind the call; `function` is for the message.
fn base<'a>(args: &'a [Datum], function: &str) -> SqlResult<&'a Arc<Record>> {
    match args {
        [_, Datum::Record(record)] => Ok(record),
        [_, other] => Err(mismatch("record", other)),
        _ => Err(no_row_type(function)),
    }
}

fn no_row_type(function: &str) -> SqlError {
    let message = format!("could not determine row type for result of {function}");
    SqlError::not_supported(message).with_hint(
        "Provide a non-null record argument, or call the function in the FROM clause using \
         a column definition list.",
    )
}

/// The name of a function for the type of its document. `name` is that for `jsonb`.
fn named(
    name: &'static str,
    document: &Datum,
    context: &EvalContext<'_>,
    at: usize,
) -> Cow<'static, str> {
    if context.arg_type(at, document).oid == JSONB {
        name.into()
    } else {
        name.replacen('b', "", 1).into()
    }
}

fn to_record(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let base = base(args, &named("jsonb_to_record", &args[0], context, 0))?;
    let document = Part::of(Args::Row(args), 0)?;
    check_object(document)?;
    let row = populate(base, document, context.settings);
    Ok(Box::new(std::iter::once(row)))
}

fn to_recordset(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let name = named("jsonb_to_recordset", &args[0], context, 0);
    let base = base(args, &name)?;
    let document = Part::of(Args::Row(args), 0)?;
    let row = |piece: Part<'_>| populate(base, piece, context.settings);
    let pieces = objects(document, &name)?;
    let rows: Vec<_> = pieces.into_iter().map(row).collect();
    Ok(Box::new(rows.into_iter()))
}

/// The fields of a record from the members of an object.
pub(super) fn populate(
    base: &Record,
    object: Part<'_>,
    settings: &Settings,
) -> SqlResult<Vec<Datum>> {
    let members = if let Part::Text(text) = object { raw::members(text)? } else { Vec::new() };
    let value = |(field, default): (&Field, &Datum)| {
        let found = match object {
            Part::Node(object) => {
                object.get(&field.name).map(|node| value_of_node(node, field.ty, default, settings))
            }
            // Of several members with one name the last one counts.
            Part::Text(_) => {
                let member = members.iter().rev().find(|(key, _)| **key == *field.name);
                member.map(|(_, piece)| value_of(piece, field.ty, default, settings))
            }
        };

        match found {
            Some(value) => value.map_err(|error| name_key(error, &field.name)),
            None => allowed(default.clone(), field.ty, settings),
        }
    };
    base.fields().map(value).collect()
}

/// `json_populate_record(row, document)`.
fn populate_record(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let name = named("jsonb_populate_record", &args[1], context, 1);
    check_row_type(args, context, &name)?;
    if matches!(args[1], Datum::Null) {
        // Without a document the row stays as it is.
        return Ok(args[0].clone());
    }
    let base = row_of(args, context, &name)?;
    let document = Part::of(Args::Row(args), 1)?;
    check_object(document)?;
    let values = populate(&base, document, context.settings)?;
    record(&base, values, context.arg_type(0, &args[0]), context.settings)
}

/// Whether `jsonb_populate_record` would succeed.
fn is_valid_record(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    check_row_type(args, context, "jsonb_populate_record")?;
    if matches!(args, [Datum::Null, Datum::Null]) {
        return Ok(Datum::Null);
    }
    Ok(Datum::Bool(crate::input::soft_error(populate_record(args, context))?.is_none()))
}

/// `json_populate_recordset(row, documents)`.
fn populate_recordset(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
    let name = named("jsonb_populate_recordset", &args[1], context, 1);
    check_row_type(args, context, &name)?;
    if matches!(args[1], Datum::Null) {
        // Without documents there are no rows.
        return no_rows();
    }
    let base = row_of(args, context, &name)?;
    let document = Part::of(Args::Row(args), 1)?;

    let ty = context.arg_type(0, &args[0]);
    let row = |piece: Part<'_>| {
        let values = populate(&base, piece, context.settings)?;
        Ok(vec![record(&base, values, ty, context.settings)?])
    };
    let rows: Vec<_> = objects(document, &name)?.into_iter().map(row).collect();
    Ok(Box::new(rows.into_iter()))
}

/// The first argument must be a row, also when there is no document.
fn check_row_type(args: &[Datum], context: &EvalContext<'_>, function: &str) -> SqlResult<()> {
    let ty = types::base_type(context.arg_type(0, &args[0]));
    if matches!(ty.oid, RECORD | UNKNOWN) || types::fields_of(ty.oid).is_some() {
        return Ok(());
    }
    let message = format!("first argument of {function} must be a row type");
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// The row that the first argument gives, or an empty one of its type.
fn row_of(args: &[Datum], context: &EvalContext<'_>, function: &str) -> SqlResult<Arc<Record>> {
    if let Datum::Record(record) = &args[0] {
        return Ok(record.clone());
    }

    // For a NULL the declared type knows the fields.
    let ty = types::base_type(context.arg_type(0, &args[0]));

    record_of_nulls(ty.oid).ok_or_else(|| no_row_type(function))
}

/// A record of these values, which a domain over its type may refuse.
pub(super) fn record(
    base: &Record,
    values: Vec<Datum>,
    ty: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    let record = Datum::Record(Record { row_type: base.row_type.clone(), values }.into());
    allowed(record, ty, settings)
}

/// The value, unless it is of a domain that refuses it.
pub(super) fn allowed(value: Datum, ty: SqlType, settings: &Settings) -> SqlResult<Datum> {
    if types::domain_of(ty.oid).is_some() {
        types::check_domain(ty.oid, &value, settings)?;
    }
    Ok(value)
}

pub(super) fn check_object(document: Part<'_>) -> SqlResult<()> {
    if document.is_object() {
        return Ok(());
    }
    let found = if document.is_array() { "an array" } else { "a scalar" };
    Err(cannot_call("populate_composite", found))
}

/// The elements of an array of objects.
fn objects<'a>(document: Part<'a>, function: &str) -> SqlResult<Vec<Part<'a>>> {
    if !document.is_array() {
        let kind = match (function.starts_with("jsonb"), document.is_object()) {
            (true, _) => "a non-array",
            (false, true) => "an object",
            (false, false) => "a scalar",
        };
        return Err(cannot_call(function, kind));
    }
    let pieces = document.elements()?;
    if pieces.iter().any(|piece| !piece.is_object()) {
        return Err(invalid_parameter(format!(
            "argument of {function} must be an array of objects"
        )));
    }
    Ok(pieces)
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::set("json_to_record", &[JSON], RECORD, to_record).stable(),
    Function::set("jsonb_to_record", &[JSONB], RECORD, to_record).stable(),
    Function::set("json_to_recordset", &[JSON], RECORD, to_recordset).stable(),
    Function::set("jsonb_to_recordset", &[JSONB], RECORD, to_recordset).stable(),
    Function::new("json_populate_record", &[ANYELEMENT, JSON, BOOL], ANYELEMENT, populate_record)
        .null_aware()
        .stable(),
    Function::new("jsonb_populate_record_valid", &[ANYELEMENT, JSONB], BOOL, is_valid_record)
        .null_aware()
        .stable(),
    Function::new("jsonb_populate_record", &[ANYELEMENT, JSONB], ANYELEMENT, populate_record)
        .null_aware()
        .stable(),
    Function::set(
        "json_populate_recordset",
        &[ANYELEMENT, JSON, BOOL],
        ANYELEMENT,
        populate_recordset,
    )
    .null_aware()
    .stable(),
    Function::set("jsonb_populate_recordset", &[ANYELEMENT, JSONB], ANYELEMENT, populate_recordset)
        .null_aware()
        .stable(),
];
