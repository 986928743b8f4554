//! `intarray`: arrays of integers as sets.

use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{array_of, int4_of, mismatch, plain_array, text_of};
use crate::{EvalContext, Function};
use std::sync::Arc;
use types::extension::query_int;
use types::oid::*;
use types::{Datum, SqlResult};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn number(element: &Datum) -> SqlResult<i32> {
    match element {
        Datum::Int4(number) => Ok(*number),
        Datum::Null => Err(null_not_allowed("array must not contain nulls")),
        other => Err(mismatch("integer", other)),
    }
}

fn numbers(value: &Datum) -> SqlResult<Vec<i32>> {
    array_of(value)?.values.iter().map(number).collect()
}

fn array(numbers: Vec<i32>) -> SqlResult<Datum> {
    let values = numbers.into_iter().map(Datum::Int4).collect();
    Ok(plain_array(INT4, values))
}

/// The numbers in order, each once.
fn set(mut numbers: Vec<i32>) -> Vec<i32> {
    numbers.sort_unstable();
    numbers.dedup();
    numbers
}

fn contains(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (all, some) = (numbers(&args[0])?, numbers(&args[1])?);
    Ok(Datum::Bool(some.iter().all(|number| all.contains(number))))
}

fn overlap(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (numbers(&args[0])?, numbers(&args[1])?);
    Ok(Datum::Bool(a.iter().any(|number| b.contains(number))))
}

/// Whether both hold the same numbers, as often.
fn same(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (mut a, mut b) = (numbers(&args[0])?, numbers(&args[1])?);
    a.sort_unstable();
    b.sort_unstable();
    Ok(Datum::Bool(a == b))
}

/// The numbers of the first argument, and then the second one: a number or an array.
fn appended(args: Args<'_>) -> SqlResult<Vec<i32>> {
    let mut all = numbers(&args[0])?;
    match &args[1] {
        Datum::Int4(number) => all.push(*number),
        other => all.extend(numbers(other)?),
    }
    Ok(all)
}

fn union(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    array(set(appended(args)?))
}

fn intersection(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (set(numbers(&args[0])?), numbers(&args[1])?);
    array(a.into_iter().filter(|number| b.contains(number)).collect())
}

fn subtract(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (a, b) = (set(numbers(&args[0])?), numbers(&args[1])?);
    array(a.into_iter().filter(|number| !b.contains(number)).collect())
}

fn append(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    array(appended(args)?)
}

fn remove(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let gone = int4_of(&args[1])?;
    array(numbers(&args[0])?.into_iter().filter(|number| *number != gone).collect())
}

fn count(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(array_of(&args[0])?.values.len() as i32))
}

/// The array keeps its shape.
fn sort(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut sorted = numbers(&args[0])?;
    sorted.sort_unstable();
    match args.get(1).map(text_of).transpose()? {
        Some(order) if order.eq_ignore_ascii_case("desc") => sorted.reverse(),
        Some(order) if !order.eq_ignore_ascii_case("asc") => {
            return Err(invalid_parameter("second parameter must be \"ASC\" or \"DESC\""));
        }
        // Without a direction the numbers rise.
        _ => {}
    }
    let values = sorted.into_iter().map(Datum::Int4).collect();
    Ok(Datum::Array(Arc::new(array_of(&args[0])?.with_values(values))))
}

/// Of equal numbers side by side one stays.
fn unique(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut all = numbers(&args[0])?;
    all.dedup();
    array(all)
}

fn place(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let wanted = int4_of(&args[1])?;
    let found = numbers(&args[0])?.iter().position(|number| *number == wanted);
    Ok(Datum::Int4(found.map_or(0, |at| at as i32 + 1)))
}

/// Places count from 1, and from the end if they are negative. So does a negative length.
fn part(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let all = numbers(&args[0])?;
    let count = all.len() as i64;
    let start = match i64::from(int4_of(&args[1])?) {
        place if place > 0 => place - 1,
        place if place < 0 => count + place,
        // The place 0 means the first element, like 1.
        place => place,
    };
    let end = match args.get(2).map(int4_of).transpose()?.map_or(0, i64::from) {
        // Without a length the part goes to the end, as with the length 0.
        0 => count,
        length if length < 0 => count + length,
        length => start + length,
    };
    let (start, end) = (start.clamp(0, count) as usize, end.clamp(0, count) as usize);
    array(if start < end { all[start..end].to_vec() } else { Vec::new() })
}

fn single(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    array(vec![int4_of(&args[0])?])
}

fn matches(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let query = query_int::parse(text_of(&args[1])?)?;
    let numbers = numbers(&args[0])?;
    Ok(Datum::Bool(query.holds(&|number| numbers.contains(number))))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("intarray.contains", &[INT4_ARRAY, INT4_ARRAY], BOOL, contains),
    Function::new("intarray.overlap", &[INT4_ARRAY, INT4_ARRAY], BOOL, overlap),
    Function::new("intarray.same", &[INT4_ARRAY, INT4_ARRAY], BOOL, same),
    Function::new("intarray.union", &[INT4_ARRAY, INT4_ARRAY], INT4_ARRAY, union),
    Function::new("intarray.union", &[INT4_ARRAY, INT4], INT4_ARRAY, union),
    Function::new("intarray.inter", &[INT4_ARRAY, INT4_ARRAY], INT4_ARRAY, intersection),
    Function::new("intarray.subtract", &[INT4_ARRAY, INT4_ARRAY], INT4_ARRAY, subtract),
    Function::new("intarray.append", &[INT4_ARRAY, INT4_ARRAY], INT4_ARRAY, append),
    Function::new("intarray.append", &[INT4_ARRAY, INT4], INT4_ARRAY, append),
    Function::new("intarray.remove", &[INT4_ARRAY, INT4], INT4_ARRAY, remove),
    Function::new("intarray.icount", &[INT4_ARRAY], INT4, count),
    Function::new("intarray.sort", &[INT4_ARRAY], INT4_ARRAY, sort),
    Function::new("intarray.sort", &[INT4_ARRAY, TEXT], INT4_ARRAY, sort),
    Function::new("intarray.uniq", &[INT4_ARRAY], INT4_ARRAY, unique),
    Function::new("intarray.idx", &[INT4_ARRAY, INT4], INT4, place),
    Function::new("intarray.subarray", &[INT4_ARRAY, INT4], INT4_ARRAY, part),
    Function::new("intarray.subarray", &[INT4_ARRAY, INT4, INT4], INT4_ARRAY, part),
    Function::new("intarray.intset", &[INT4], INT4_ARRAY, single),
    Function::new("intarray.matches", &[INT4_ARRAY, QUERY_INT], BOOL, matches),
];
