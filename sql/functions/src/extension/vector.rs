//! pgvector: distances, arithmetic and conversions. Each function takes `vector` and `halfvec`.

use crate::native::{bytes_of, integer_of, plain_array, text, text_of};
use crate::{EvalContext, Function};
use types::extension::vector::{bad_data, make, name, read};
use types::oid::*;
use types::{Datum, Oid, SqlError, SqlResult, SqlType, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

fn numbers<const TYPE: Oid>(value: &Datum) -> SqlResult<Vec<f32>> {
    Ok(read(bytes_of(value)?, TYPE))
}

fn pair<const TYPE: Oid>(args: Args<'_>) -> SqlResult<(Vec<f32>, Vec<f32>)> {
    match (numbers::<TYPE>(&args[0])?, numbers::<TYPE>(&args[1])?) {
        (a, b) if a.len() == b.len() => Ok((a, b)),
        (a, b) => Err(bad_data(format!(
            "different {} dimensions {} and {}",
            name(TYPE),
            a.len(),
            b.len()
        ))),
    }
}

/// With a sum for each lane, of which the compiler makes vector instructions.
fn sum(a: &[f32], b: &[f32], term: impl Fn(f32, f32) -> f32) -> f64 {
    let ((a, a_rest), (b, b_rest)) = (a.as_chunks::<16>(), b.as_chunks::<16>());
    let mut lanes = [0.0f32; 16];
    for (a, b) in a.iter().zip(b) {
        lanes = std::array::from_fn(|lane| lanes[lane] + term(a[lane], b[lane]));
    }
    f64::from(
        a_rest.iter().zip(b_rest).fold(lanes.iter().sum::<f32>(), |sum, (a, b)| sum + term(*a, *b)),
    )
}

fn product(a: &[f32], b: &[f32]) -> f64 {
    sum(a, b, |a, b| a * b)
}

fn squared(a: &[f32], b: &[f32]) -> f64 {
    sum(a, b, |a, b| (a - b) * (a - b))
}

fn cosine(a: &[f32], b: &[f32]) -> f64 {
    1.0 - (product(a, b) / (product(a, a) * product(b, b)).sqrt()).clamp(-1.0, 1.0)
}

fn length(numbers: &[f32]) -> f64 {
    numbers.iter().map(|number| f64::from(*number).powi(2)).sum::<f64>().sqrt()
}

fn measure<const TYPE: Oid>(
    args: Args<'_>,
    of: impl Fn(&[f32], &[f32]) -> f64,
) -> SqlResult<Datum> {
    pair::<TYPE>(args).map(|(a, b)| Datum::Float8(of(&a, &b)))
}

fn each<const TYPE: Oid>(args: Args<'_>, of: impl Fn(f32, f32) -> f32) -> SqlResult<Datum> {
    let (a, b) = pair::<TYPE>(args)?;
    let result: Vec<f32> = a.into_iter().zip(b).map(|(a, b)| of(a, b)).collect();
    make(&result, TYPE).map_err(|_| {
        SqlError::new(sqlstate::NUMERIC_VALUE_OUT_OF_RANGE, "value out of range: overflow")
    })
}

fn normalize<const TYPE: Oid>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let all = numbers::<TYPE>(&args[0])?;
    let length = Some(length(&all)).filter(|length| *length > 0.0).unwrap_or(1.0);
    make(&all.iter().map(|number| (f64::from(*number) / length) as f32).collect::<Vec<_>>(), TYPE)
}

fn subvector<const TYPE: Oid>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (all, start, count) =
        (numbers::<TYPE>(&args[0])?, integer_of(&args[1])? - 1, integer_of(&args[2])?);
    let place = |at: i64| at.clamp(0, all.len() as i64) as usize;
    make(all.get(place(start)..place(start + count)).unwrap_or_default(), TYPE)
}

fn from_array<const TYPE: Oid>(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let Datum::Array(array) = &args[0] else { return Ok(Datum::Null) };
    if array.dimensions.len() > 1 {
        return Err(bad_data("array must be 1-D"));
    }
    let number = |value: &Datum| match types::cast::cast(
        value.clone(),
        SqlType::new(array.element_oid),
        SqlType::FLOAT4,
        true,
        context.settings,
    )? {
        Datum::Float4(number) => Ok(number),
        _ => Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, "array must not contain nulls")),
    };
    make(&array.values.iter().map(number).collect::<SqlResult<Vec<_>>>()?, TYPE)
}

/// The state of `avg`: the count, and the sums.
fn accumulate<const TYPE: Oid>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (mut state, next) = (state_of(&args[0]), numbers::<TYPE>(&args[1])?);
    if state.len() > 1 && state.len() != next.len() + 1 {
        return Err(bad_data(format!(
            "expected {} dimensions, not {}",
            state.len() - 1,
            next.len()
        )));
    }
    state.resize(next.len() + 1, 0.0);
    state
        .iter_mut()
        .zip(std::iter::once(1.0).chain(next))
        .for_each(|(sum, number)| *sum += f64::from(number));
    Ok(plain_array(FLOAT8, state.into_iter().map(Datum::Float8).collect()))
}

fn state_of(array: &Datum) -> Vec<f64> {
    let Datum::Array(array) = array else { return Vec::new() };
    array
        .values
        .iter()
        .map(|value| if let Datum::Float8(value) = value { *value } else { 0.0 })
        .collect()
}

fn average<const TYPE: Oid>(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    match state_of(&args[0]).split_first() {
        Some((count, sums)) if *count > 0.0 => {
            make(&sums.iter().map(|sum| (sum / count) as f32).collect::<Vec<_>>(), TYPE)
        }
        _ => Ok(Datum::Null),
    }
}

/// How many bits differ, and how many both have.
fn bits(args: Args<'_>) -> SqlResult<(f64, f64)> {
    let (a, b) = (text_of(&args[0])?, text_of(&args[1])?);
    if a.len() != b.len() {
        return Err(bad_data(format!("different bit lengths {} and {}", a.len(), b.len())));
    }
    let count = |test: fn(&(u8, u8)) -> bool| a.bytes().zip(b.bytes()).filter(test).count() as f64;
    Ok((count(|(a, b)| a != b), count(|pair| *pair == (b'1', b'1'))))
}

macro_rules! of_type {
    ($type:ident, $name:literal, $other:ident) => {
        &[
            Function::new("vector.l2_distance", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, |a, b| squared(a, b).sqrt())
            }),
            Function::new("vector.l2_squared_distance", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, squared)
            }),
            Function::new("vector.inner_product", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, product)
            }),
            Function::new("vector.negative_inner_product", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, |a, b| -product(a, b))
            }),
            Function::new("vector.cosine_distance", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, cosine)
            }),
            Function::new("vector.l1_distance", &[$type, $type], FLOAT8, |args, _| {
                measure::<$type>(args, |a, b| sum(a, b, |a, b| (a - b).abs()))
            }),
            Function::new("vector.add", &[$type, $type], $type, |args, _| {
                each::<$type>(args, |a, b| a + b)
            }),
            Function::new("vector.sub", &[$type, $type], $type, |args, _| {
                each::<$type>(args, |a, b| a - b)
            }),
            Function::new("vector.mul", &[$type, $type], $type, |args, _| {
                each::<$type>(args, |a, b| a * b)
            }),
            Function::new("vector.concat", &[$type, $type], $type, |args, _| {
                make(&[numbers::<$type>(&args[0])?, numbers::<$type>(&args[1])?].concat(), $type)
            }),
            Function::new("vector.dims", &[$type], INT4, |args, _| {
                Ok(Datum::Int4(numbers::<$type>(&args[0])?.len() as i32))
            }),
            Function::new("vector.norm", &[$type], FLOAT8, |args, _| {
                Ok(Datum::Float8(length(&numbers::<$type>(&args[0])?)))
            }),
            Function::new("vector.l2_normalize", &[$type], $type, normalize::<$type>),
            Function::new("vector.subvector", &[$type, INT4, INT4], $type, subvector::<$type>),
            Function::new("vector.binary_quantize", &[$type], BIT, |args, _| {
                text(
                    numbers::<$type>(&args[0])?
                        .iter()
                        .map(|number| if *number > 0.0 { '1' } else { '0' })
                        .collect::<String>(),
                )
            }),
            Function::new("vector.to_float4", &[$type], FLOAT4_ARRAY, |args, _| {
                Ok(plain_array(
                    FLOAT4,
                    numbers::<$type>(&args[0])?.into_iter().map(Datum::Float4).collect(),
                ))
            }),
            Function::new(
                "vector.accum",
                &[FLOAT8_ARRAY, $type],
                FLOAT8_ARRAY,
                accumulate::<$type>,
            ),
            Function::new(concat!($name, ".avg"), &[FLOAT8_ARRAY], $type, average::<$type>),
            Function::new(concat!($name, ".of_array"), &[ANYARRAY], $type, from_array::<$type>),
            Function::new(concat!($name, ".of_other"), &[$other], $type, |args, _| {
                make(&numbers::<$other>(&args[0])?, $type)
            }),
        ]
    };
}

pub(super) const OF_VECTOR: &[Function] = of_type!(VECTOR, "vector", HALFVEC);
pub(super) const OF_HALFVEC: &[Function] = of_type!(HALFVEC, "halfvec", VECTOR);

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("vector.hamming_distance", &[BIT, BIT], FLOAT8, |args, _| {
        Ok(Datum::Float8(bits(args)?.0))
    }),
    Function::new("vector.jaccard_distance", &[BIT, BIT], FLOAT8, |args, _| {
        bits(args).map(|(differ, both)| {
            Datum::Float8(if both == 0.0 { 1.0 } else { 1.0 - both / (both + differ) })
        })
    }),
    // The planner's condition for an index of vectors: true for every row.
    Function::new("vector.nearest", &[INT4, ANY, INT8, INT8, FLOAT8, ANY], BOOL, |_, _| {
        Ok(Datum::Bool(true))
    })
    .null_aware(),
];
