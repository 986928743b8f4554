//! `ltree`: paths of labels.

use crate::errors::invalid_parameter;
use crate::native::{int4_of, text, text_of};
use crate::{EvalContext, Function};
use std::cmp::Ordering;
use types::extension::ltree::{holds, labels, parse_condition, parse_pattern};
use types::oid::*;
use types::{Datum, SqlError, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The labels of a path argument.
fn labels_in(path: &Datum) -> SqlResult<Vec<&str>> {
    text_of(path).map(labels)
}

fn invalid_positions() -> SqlError {
    invalid_parameter("invalid positions")
}

/// The labels from one place up to another one; what is behind the end does not count.
fn between(path: &str, start: i32, end: i32) -> SqlResult<Datum> {
    let labels = labels(path);
    let count = labels.len() as i32;
    if start < 0 || end < 0 || start >= count || start > end {
        return Err(invalid_positions());
    }
    text(labels[start as usize..end.min(count) as usize].join("."))
}

fn subtree(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    between(text_of(&args[0])?, int4_of(&args[1])?, int4_of(&args[2])?)
}

/// Places and lengths below zero count from the end.
fn subpath(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let path = text_of(&args[0])?;
    let count = labels(path).len() as i32;
    let mut start = int4_of(&args[1])?;
    // PostgreSQL counts twice from the end.
    for _ in 0..2 {
        start = if start < 0 { start.saturating_add(count) } else { start };
    }
    let end = match args.get(2).map(int4_of).transpose()? {
        Some(length) if length < 0 => count.saturating_add(length),
        Some(length) => start.saturating_add(length),
        None => i32::MAX,
    };
    between(path, start, end)
}

fn levels(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(labels_in(&args[0])?.len() as i32))
}

/// The first place of a path in another one, from a place on; -1 without.
fn index(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (all, part) = (labels_in(&args[0])?, labels_in(&args[1])?);
    let from = match args.get(2).map(int4_of).transpose()?.unwrap_or(0) {
        from if from < 0 => from.saturating_add(all.len() as i32).max(0),
        from => from,
    };
    let is_there = |at: &usize| !part.is_empty() && all[*at..].starts_with(&part);
    let mut places = (from as usize..all.len()).filter(is_there);
    Ok(Datum::Int4(places.next().map_or(-1, |at| at as i32)))
}

fn join(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let parts = [text_of(&args[0])?, text_of(&args[1])?];
    text(parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("."))
}

fn is_ancestor(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (above, below) = (labels_in(&args[0])?, labels_in(&args[1])?);
    Ok(Datum::Bool(below.starts_with(&above)))
}

/// The longest path above all of them; NULL if one of them is empty.
fn common_ancestor(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Array(paths) = &args[0] else { return Ok(Datum::Null) };
    let paths = paths.values.iter().filter(|path| !matches!(path, Datum::Null));
    let paths = paths.map(labels_in).collect::<SqlResult<Vec<_>>>()?;
    let Some((first, others)) = paths.split_first() else { return Ok(Datum::Null) };
    if paths.iter().any(Vec::is_empty) {
        return Ok(Datum::Null);
    }

    let common = |a: &[&str], b: &[&str]| a.iter().zip(b).take_while(|(a, b)| a == b).count();
    let shared = others.iter().map(|other| common(first, other)).min().unwrap_or(first.len());

    // The ancestor lies above all paths, so the shortest one loses at least its last label.
    let shortest = paths.iter().map(Vec::len).min().unwrap_or(0);
    text(first[..shared.min(shortest - 1)].join("."))
}

fn compare(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (labels_in(&args[0])?, labels_in(&args[1])?);
    // PostgreSQL's number says how early the paths differ.
    for (at, (x, y)) in a.iter().zip(&b).enumerate() {
        let weight = 10 * (a.len() - at + 1) as i32;
        let length = x.len().min(y.len());
        match x.as_bytes()[..length].cmp(&y.as_bytes()[..length]) {
            Ordering::Equal if x.len() == y.len() => {}
            Ordering::Equal => {
                return Ok(Datum::Int4((x.len() as i32 - y.len() as i32) * weight));
            }
            order => return Ok(Datum::Int4(order as i32 * weight)),
        }
    }

    // All labels that both have are equal, so the shorter path comes first.
    let left = a.len().saturating_sub(b.len()) as i32;
    Ok(Datum::Int4((a.len() as i32 - b.len() as i32) * 10 * (left + 1)))
}

fn matches(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(parse_pattern(text_of(&args[1])?)?.matches(text_of(&args[0])?)))
}

fn satisfies(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(holds(&parse_condition(text_of(&args[1])?)?, text_of(&args[0])?)))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("ltree.subltree", &[LTREE, INT4, INT4], LTREE, subtree),
    Function::new("ltree.subpath", &[LTREE, INT4, INT4], LTREE, subpath),
    Function::new("ltree.subpath", &[LTREE, INT4], LTREE, subpath),
    Function::new("ltree.nlevel", &[LTREE], INT4, levels),
    Function::new("ltree.index", &[LTREE, LTREE], INT4, index),
    Function::new("ltree.index", &[LTREE, LTREE, INT4], INT4, index),
    Function::new("ltree.join", &[LTREE, LTREE], LTREE, join),
    Function::new("ltree.isparent", &[LTREE, LTREE], BOOL, is_ancestor),
    // An array of paths arrives as one of texts.
    Function::new("ltree.lca", &[TEXT_ARRAY], LTREE, common_ancestor),
    Function::new("ltree.cmp", &[LTREE, LTREE], INT4, compare),
    Function::new("ltree.matches", &[LTREE, LQUERY], BOOL, matches),
    Function::new("ltree.satisfies", &[LTREE, LTXTQUERY], BOOL, satisfies),
];
