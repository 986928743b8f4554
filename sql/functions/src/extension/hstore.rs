//! `hstore`: texts by keys.

use crate::errors::null_not_allowed;
use crate::native::{array_of, bytes_of, mismatch, plain_array, text_of, texts};
use crate::{EvalContext, Function, SetRows};
use std::collections::BTreeSet;
use std::sync::Arc;
use types::extension::hstore::{Pair, pairs, store};
use types::oid::*;
use types::{Array, ArrayDimension, Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

pub(super) fn pairs_of(value: &Datum) -> SqlResult<Vec<Pair<'_>>> {
    Ok(pairs(bytes_of(value)?))
}

pub(super) fn hstore(pairs: Vec<Pair<'_>>) -> SqlResult<Datum> {
    Ok(Datum::Bytea(store(pairs).into()))
}

fn or_null(value: Option<&str>) -> Datum {
    value.map_or(Datum::Null, |value| Datum::Text(value.into()))
}

/// The pairs must be in their stored order.
pub(super) fn find<'a>(pairs: &[Pair<'a>], key: &str) -> Option<Pair<'a>> {
    let at = pairs.binary_search_by_key(&(key.len(), key), |(known, _)| (known.len(), known));
    at.ok().map(|at| pairs[at])
}

fn has_pair(pairs: &[Pair<'_>], pair: &Pair<'_>) -> bool {
    find(pairs, pair.0).is_some_and(|found| found.1 == pair.1)
}

fn key_set(keys: &Datum) -> SqlResult<BTreeSet<&str>> {
    Ok(texts(keys)?.into_iter().flatten().collect())
}

fn fetch(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let found = find(&pairs_of(&args[0])?, text_of(&args[1])?);
    Ok(or_null(found.and_then(|(_, value)| value)))
}

/// The values of several keys, in an array of the same shape.
fn fetch_all(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, keys) = (pairs_of(&args[0])?, array_of(&args[1])?);
    let found: Vec<_> = texts(&args[1])?.into_iter().map(|key| find(&pairs, key?)?.1).collect();

    // A key may come many times, and each time gets a copy of its value.
    let _reserved = types::memory::reserve(found.iter().flatten().map(|value| value.len()).sum())?;
    let (dimensions, values) = (keys.dimensions.clone(), found.into_iter().map(or_null).collect());
    let array = Array { element_oid: TEXT, dimensions, values };
    Ok(Datum::Array(Arc::new(array)))
}

fn slice(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, keys) = (pairs_of(&args[0])?, key_set(&args[1])?);
    hstore(pairs.into_iter().filter(|(key, _)| keys.contains(key)).collect())
}

fn exists(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(find(&pairs_of(&args[0])?, text_of(&args[1])?).is_some()))
}

fn exists_any(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, keys) = (pairs_of(&args[0])?, texts(&args[1])?);
    Ok(Datum::Bool(keys.into_iter().flatten().any(|key| find(&pairs, key).is_some())))
}

fn exists_all(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, keys) = (pairs_of(&args[0])?, texts(&args[1])?);
    Ok(Datum::Bool(keys.into_iter().flatten().all(|key| find(&pairs, key).is_some())))
}

fn defined(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let found = find(&pairs_of(&args[0])?, text_of(&args[1])?);
    Ok(Datum::Bool(found.is_some_and(|(_, value)| value.is_some())))
}

fn delete(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, gone) = (pairs_of(&args[0])?, text_of(&args[1])?);
    hstore(pairs.into_iter().filter(|(key, _)| *key != gone).collect())
}

fn delete_keys(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, gone) = (pairs_of(&args[0])?, key_set(&args[1])?);
    hstore(pairs.into_iter().filter(|(key, _)| !gone.contains(key)).collect())
}

/// Without the pairs of the other one: those with the same value.
fn delete_pairs(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (pairs, gone) = (pairs_of(&args[0])?, pairs_of(&args[1])?);
    hstore(pairs.into_iter().filter(|pair| !has_pair(&gone, pair)).collect())
}

/// The pairs of both; for a key of both the second one's.
fn concat(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut all = pairs_of(&args[1])?;
    all.extend(pairs_of(&args[0])?);
    hstore(all)
}

fn contains(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (all, some) = (pairs_of(&args[0])?, pairs_of(&args[1])?);
    Ok(Datum::Bool(some.iter().all(|pair| has_pair(&all, pair))))
}

pub(super) fn key(key: Option<&str>) -> SqlResult<&str> {
    key.ok_or_else(|| null_not_allowed("null value not allowed for hstore key"))
}

fn to_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let pairs = pairs_of(&args[0])?;
    let values = pairs.into_iter().flat_map(|(key, value)| [or_null(Some(key)), or_null(value)]);
    Ok(plain_array(TEXT, values.collect()))
}

fn to_matrix(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Array(flat) = to_array(args, context)? else { return Ok(Datum::Null) };
    let mut matrix = Array::clone(&flat);

    // An empty array has no dimensions that could be changed.
    if let [whole] = matrix.dimensions[..] {
        let dimension = |length| ArrayDimension { length, lower_bound: 1 };
        matrix.dimensions = vec![dimension(whole.length / 2), dimension(2)];
    }
    Ok(Datum::Array(Arc::new(matrix)))
}

fn keys(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let keys = pairs_of(&args[0])?.into_iter().map(|(key, _)| or_null(Some(key)));
    Ok(plain_array(TEXT, keys.collect()))
}

fn values(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let values = pairs_of(&args[0])?.into_iter().map(|(_, value)| or_null(value));
    Ok(plain_array(TEXT, values.collect()))
}

fn rows(args: Args<'_>, row: fn(Pair<'_>) -> Vec<Datum>) -> SqlResult<SetRows> {
    let rows: Vec<_> = pairs_of(&args[0])?.into_iter().map(|pair| Ok(row(pair))).collect();
    Ok(Box::new(rows.into_iter()))
}

fn key_rows(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    rows(args, |(key, _)| vec![or_null(Some(key))])
}

fn value_rows(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    rows(args, |(_, value)| vec![or_null(value)])
}

fn each(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    rows(args, |(key, value)| vec![or_null(Some(key)), or_null(value)])
}

fn compare(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match args {
        [Datum::Bytea(a), Datum::Bytea(b)] => Ok(Datum::Int4(a.cmp(b) as i32)),
        _ => Err(mismatch("hstore", &args[0])),
    }
}

fn send(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut out = Vec::new();
    types::extension::hstore::encode(bytes_of(&args[0])?, &mut out);
    Ok(Datum::Bytea(out.into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("hstore.send", &[HSTORE], BYTEA, send),
    Function::new("hstore.fetchval", &[HSTORE, TEXT], TEXT, fetch),
    Function::new("hstore.slice_array", &[HSTORE, TEXT_ARRAY], TEXT_ARRAY, fetch_all),
    Function::new("hstore.slice", &[HSTORE, TEXT_ARRAY], HSTORE, slice),
    Function::new("hstore.exist", &[HSTORE, TEXT], BOOL, exists),
    Function::new("hstore.exists_any", &[HSTORE, TEXT_ARRAY], BOOL, exists_any),
    Function::new("hstore.exists_all", &[HSTORE, TEXT_ARRAY], BOOL, exists_all),
    Function::new("hstore.defined", &[HSTORE, TEXT], BOOL, defined),
    Function::new("hstore.delete", &[HSTORE, TEXT], HSTORE, delete),
    Function::new("hstore.delete", &[HSTORE, TEXT_ARRAY], HSTORE, delete_keys),
    Function::new("hstore.delete", &[HSTORE, HSTORE], HSTORE, delete_pairs),
    Function::new("hstore.concat", &[HSTORE, HSTORE], HSTORE, concat),
    Function::new("hstore.contains", &[HSTORE, HSTORE], BOOL, contains),
    Function::new("hstore.to_array", &[HSTORE], TEXT_ARRAY, to_array),
    Function::new("hstore.to_matrix", &[HSTORE], TEXT_ARRAY, to_matrix),
    Function::new("hstore.akeys", &[HSTORE], TEXT_ARRAY, keys),
    Function::new("hstore.avals", &[HSTORE], TEXT_ARRAY, values),
    Function::set("hstore.skeys", &[HSTORE], TEXT, key_rows),
    Function::set("hstore.svals", &[HSTORE], TEXT, value_rows),
    Function::set("hstore.each", &[HSTORE], RECORD, each)
        .columns(&[("key", TEXT), ("value", TEXT)]),
    Function::new("hstore.cmp", &[HSTORE, HSTORE], INT4, compare),
];
