//! Functions and operators that take documents apart and change them.

use super::{Args, Context, put_vector, vector_of};
use crate::errors::{invalid_parameter, null_not_allowed};
use crate::native::{array_of, has_null, mismatch, plain_array, text_of};
use crate::{Function, Operator, SetRows};
use std::collections::HashSet;
use std::sync::Arc;
use types::oid::*;
use types::textsearch::{Lexeme, POSITION_MAX, Position, TsVector, Weight};
use types::{Datum, SqlError, SqlResult, sqlstate};

fn length(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Int4(TsVector::length_of(super::bytes_of(&args[0])?) as i32))
}

fn strip(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut vector = vector_of(&args[0])?;
    vector.lexemes.iter_mut().for_each(|lexeme| lexeme.positions.clear());
    put_vector(&vector)
}

fn weight_of(datum: &Datum) -> SqlResult<Weight> {
    let Datum::Char(letter) = datum else { return Err(mismatch("\"char\"", datum)) };
    Weight::from_letter(char::from(*letter)).ok_or_else(|| {
        let message = format!("unrecognized weight: {letter}");
        SqlError::new(sqlstate::INTERNAL_ERROR, message)
    })
}

/// The words of an array, none of which may be missing.
fn words_of(datum: &Datum) -> SqlResult<Vec<&str>> {
    let values = &array_of(datum)?.values;
    if has_null(values) {
        return Err(null_not_allowed("lexeme array may not contain nulls"));
    }
    values.iter().map(text_of).collect()
}

/// `setweight(vector, 'A')`, for all lexemes or for those of an array.
fn set_weight(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut vector = vector_of(&args[0])?;
    let weight = weight_of(&args[1])?;
    let only: Option<HashSet<&str>> = match args.get(2) {
        None => None,
        // Here missing words are passed over.
        Some(words) => {
            let values = array_of(words)?.values.iter();
            Some(values.filter_map(|value| text_of(value).ok()).collect())
        }
    };

    for lexeme in &mut vector.lexemes {
        // Without a list all lexemes get the weight.
        if only.as_ref().is_none_or(|only| only.contains(lexeme.word.as_str())) {
            lexeme.positions.iter_mut().for_each(|position| position.weight = weight);
        }
    }
    put_vector(&vector)
}

/// `a || b`: the positions of `b` go on behind those of `a`.
fn concatenate(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let (mut a, mut b) = (vector_of(&args[0])?, vector_of(&args[1])?);

    // The words of `b` stand behind all of `a`, as if the two texts were one.
    let last = last_position(&a);

    for position in b.lexemes.iter_mut().flat_map(|lexeme| &mut lexeme.positions) {
        position.at = (position.at + last).min(POSITION_MAX);
    }

    a.lexemes.append(&mut b.lexemes);
    put_vector(&TsVector::new(a.lexemes))
}

/// The highest position of a document, or 0 if it has none.
fn last_position(vector: &TsVector) -> u16 {
    let positions = vector.lexemes.iter().flat_map(|lexeme| &lexeme.positions);
    positions.map(|position| position.at).max().unwrap_or(0)
}

fn delete(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut vector = vector_of(&args[0])?;
    match &args[1] {
        Datum::Array(words) => {
            // A NULL among the words is passed over, as is a word that the vector does not have.
            let given = words.values.iter().filter(|word| !matches!(word, Datum::Null));
            let words: HashSet<&str> = given.map(text_of).collect::<SqlResult<_>>()?;
            vector.lexemes.retain(|lexeme| !words.contains(lexeme.word.as_str()));
        }
        word => {
            let word = text_of(word)?;
            vector.lexemes.retain(|lexeme| lexeme.word != word);
        }
    }

    put_vector(&vector)
}

/// `ts_filter(vector, '{a,b}')`: the positions of these weights.
fn filter(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let mut vector = vector_of(&args[0])?;

    // A bit for each weight that is wanted.
    let mut weights = 0;

    for value in &array_of(&args[1])?.values {
        if matches!(value, Datum::Null) {
            return Err(null_not_allowed("weight array may not contain nulls"));
        }
        let Datum::Char(letter) = value else { return Err(mismatch("\"char\"", value)) };
        let weight = Weight::from_letter(char::from(*letter)).ok_or_else(|| {
            let message = format!("unrecognized weight: \"{}\"", char::from(*letter));
            invalid_parameter(message)
        })?;
        weights |= weight.bit();
    }

    for lexeme in &mut vector.lexemes {
        lexeme.positions.retain(|position| position.weight.bit() & weights != 0);
    }
    // A lexeme without positions has no weight, so it is removed as well.
    vector.lexemes.retain(|lexeme| !lexeme.positions.is_empty());
    put_vector(&vector)
}

fn text_array(texts: impl Iterator<Item = Arc<str>>) -> Datum {
    let values = texts.map(Datum::Text).collect();
    plain_array(TEXT, values)
}

fn to_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let vector = vector_of(&args[0])?;
    Ok(text_array(vector.lexemes.iter().map(|lexeme| lexeme.word.as_str().into())))
}

fn from_array(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let words = words_of(&args[0])?;
    if words.iter().any(|word| word.is_empty()) {
        let message = "lexeme array may not contain empty strings";
        return Err(SqlError::new(sqlstate::ZERO_LENGTH_CHARACTER_STRING, message));
    }

    // An array tells nothing about the places of its words.
    let lexeme = |word: &str| Lexeme { word: word.to_owned(), positions: Vec::new() };
    put_vector(&TsVector::new(words.into_iter().map(lexeme).collect()))
}

/// A row for each lexeme, with its positions and their weights.
fn unnest(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<SetRows> {
    Ok(Box::new(vector_of(&args[0])?.lexemes.into_iter().map(lexeme_row).map(Ok)))
}

fn lexeme_row(Lexeme { word, positions }: Lexeme) -> Vec<Datum> {
    let word = Datum::Text(word.into());
    if positions.is_empty() {
        // A vector has no positions after `strip`.
        return vec![word, Datum::Null, Datum::Null];
    }
    vec![word, place_array(&positions), weight_array(&positions)]
}

fn place_array(positions: &[Position]) -> Datum {
    plain_array(INT2, positions.iter().map(|position| Datum::Int2(position.at as i16)).collect())
}

fn weight_array(positions: &[Position]) -> Datum {
    text_array(positions.iter().map(|position| position.weight.letter().to_string().into()))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("length", &[TSVECTOR], INT4, length),
    Function::new("strip", &[TSVECTOR], TSVECTOR, strip),
    Function::new("setweight", &[TSVECTOR, CHAR], TSVECTOR, set_weight),
    Function::new("setweight", &[TSVECTOR, CHAR, TEXT_ARRAY], TSVECTOR, set_weight),
    Function::new("ts_delete", &[TSVECTOR, TEXT], TSVECTOR, delete),
    Function::new("ts_delete", &[TSVECTOR, TEXT_ARRAY], TSVECTOR, delete),
    Function::new("ts_filter", &[TSVECTOR, CHAR_ARRAY], TSVECTOR, filter),
    Function::new("tsvector_to_array", &[TSVECTOR], TEXT_ARRAY, to_array),
    Function::new("array_to_tsvector", &[TEXT_ARRAY], TSVECTOR, from_array),
    Function::set("unnest", &[TSVECTOR], RECORD, unnest).columns(&[
        ("lexeme", TEXT),
        ("positions", INT2_ARRAY),
        ("weights", TEXT_ARRAY),
    ]),
];

pub(super) const OPERATORS: &[Operator] =
    &[Operator::new("||", TSVECTOR, TSVECTOR, TSVECTOR, concatenate)];
