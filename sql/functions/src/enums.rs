//! Functions of enums. Their arguments only tell the type; values may be NULL.

use super::native::plain_array;
use super::{EvalContext, Function};
use std::sync::Arc;
use types::oid::{ANYARRAY, ANYENUM};
use types::{Datum, EnumLabel, Oid, SqlError, SqlResult, labels_of, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The type of the arguments, with its labels.
fn labels(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<(Oid, Arc<[EnumLabel]>)> {
    // The values may be NULL, but their declared type has the labels.
    let typed = args.iter().enumerate().find_map(|(at, arg)| {
        let type_oid = types::base_oid(context.arg_type(at, arg).oid);
        labels_of(type_oid).map(|labels| (type_oid, labels))
    });
    typed.ok_or_else(|| SqlError::not_supported("could not determine actual enum type"))
}

fn value(label: &EnumLabel) -> Datum {
    Datum::Bytea(label.key.clone().into())
}

fn end(args: Args<'_>, context: Context<'_, '_>, is_last: bool) -> SqlResult<Datum> {
    let (type_oid, labels) = labels(args, context)?;

    let mut labels = labels.iter();
    let mut next = || if is_last { labels.next_back() } else { labels.next() };
    let mut found = next();

    // All nodes have to know a new label before a value can have it.
    while let Some(label) = found
        && !types::is_usable(type_oid, label, context.settings)?
    {
        found = next();
    }
    found.map(value).ok_or_else(|| no_values(type_oid))
}

fn no_values(type_oid: Oid) -> SqlError {
    let message = format!("enum {} contains no values", types::format_type(type_oid, -1));
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

fn first(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    end(args, context, false)
}

fn last(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    end(args, context, true)
}

/// All labels, or those between two ends; NULL is no end.
fn range(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let (type_oid, labels) = labels(args, context)?;
    let bounds = if args.len() == 2 { args } else { &[Datum::Null, Datum::Null] };
    let mut values = Vec::with_capacity(labels.len());
    for label in labels.iter().filter(|label| is_between(label, &bounds[0], &bounds[1])) {
        if types::is_usable(type_oid, label, context.settings)? {
            values.push(value(label));
        }
    }
    Ok(plain_array(type_oid, values))
}

fn is_between(label: &EnumLabel, low: &Datum, high: &Datum) -> bool {
    // The keys sort in the order of the labels.
    let is_below = matches!(low, Datum::Bytea(low) if **low > *label.key);
    let is_above = matches!(high, Datum::Bytea(high) if **high < *label.key);
    !is_below && !is_above
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("enum_first", &[ANYENUM], ANYENUM, first).null_aware().stable(),
    Function::new("enum_last", &[ANYENUM], ANYENUM, last).null_aware().stable(),
    Function::new("enum_range", &[ANYENUM], ANYARRAY, range).null_aware().stable(),
    Function::new("enum_range", &[ANYENUM, ANYENUM], ANYARRAY, range).null_aware().stable(),
];
