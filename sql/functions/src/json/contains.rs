//! `@>`, `<@`, `?`, `?|`, `?&`.

use crate::native::text_of;
use crate::{Call, Function, Operator, Value};
use types::jsonb::{self, Node};
use types::oid::*;
use types::{Array, Datum, SqlResult};

/// Whether the first document contains the second.
fn holds(outer: Node<'_>, inner: Node<'_>) -> bool {
    // The one exception: an array at the top also contains a bare scalar.
    if outer.is_array() && !inner.is_container() {
        return outer.elements().any(|value| nested_holds(value, inner));
    }
    nested_holds(outer, inner)
}

fn nested_holds(outer: Node<'_>, inner: Node<'_>) -> bool {
    if inner.is_object() {
        let has = |(key, value)| outer.get(key).is_some_and(|found| nested_holds(found, value));
        return outer.is_object() && inner.members().all(has);
    }
    // Neither order nor number counts: `[1, 2]` contains `[2, 2, 1]`.
    if inner.is_array() {
        let has = |value| outer.elements().any(|candidate| nested_holds(candidate, value));
        return outer.is_array() && inner.elements().all(has);
    }
    jsonb::cmp(outer, inner).is_eq()
}

fn contains(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(holds(args.jsonb(0)?, args.jsonb(1)?).into())
}

fn contained(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(holds(args.jsonb(1)?, args.jsonb(0)?).into())
}

/// Whether a text is a key of an object or a string in an array.
fn has_key(value: Node<'_>, key: &str) -> bool {
    // A string alone counts as an array of one.
    value.get(key).is_some()
        || value.elements().chain([value]).any(|value| value.as_str() == Some(key))
}

/// The texts of an array without its NULLs.
fn keys(array: &Array) -> impl Iterator<Item = &str> {
    array.values.iter().filter(|key| !matches!(key, Datum::Null)).flat_map(text_of)
}

fn exists(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(has_key(args.jsonb(0)?, args.text(1)?).into())
}

fn exists_any(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let value = args.jsonb(0)?;
    Ok(keys(args.array(1)?).any(|key| has_key(value, key)).into())
}

fn exists_all(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let value = args.jsonb(0)?;
    Ok(keys(args.array(1)?).all(|key| has_key(value, key)).into())
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("jsonb_contains", &[JSONB, JSONB], BOOL, contains),
    Function::borrowing("jsonb_contained", &[JSONB, JSONB], BOOL, contained),
    Function::borrowing("jsonb_exists", &[JSONB, TEXT], BOOL, exists),
    Function::borrowing("jsonb_exists_any", &[JSONB, TEXT_ARRAY], BOOL, exists_any),
    Function::borrowing("jsonb_exists_all", &[JSONB, TEXT_ARRAY], BOOL, exists_all),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("@>", JSONB, JSONB, BOOL, contains),
    Operator::borrowing("<@", JSONB, JSONB, BOOL, contained),
    Operator::borrowing("?", JSONB, TEXT, BOOL, exists),
    Operator::borrowing("?|", JSONB, TEXT_ARRAY, BOOL, exists_any),
    Operator::borrowing("?&", JSONB, TEXT_ARRAY, BOOL, exists_all),
];
