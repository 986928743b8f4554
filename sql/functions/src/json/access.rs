//! `->`, `->>`, `#>`, `#>>` and what reads parts of a document.
//!
//! `json` keeps the text that it was given, so its parts are cut out of the text; `jsonb` gives
//! canonical values.

use crate::declare::Args;
use crate::errors::invalid_parameter;
use crate::native::optional_text;
use crate::{Call, Function, Operator, Value};
use types::jsonb::{self, Node, raw};
use types::oid::*;
use types::{Datum, SqlResult};

/// A part of a document, in either representation.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Node(Node<'a>),
    Text(&'a str),
}

impl<'a> Part<'a> {
    /// An argument.
    #[inline]
    pub(super) fn of(args: Args<'a>, at: usize) -> SqlResult<Part<'a>> {
        match args.value(at) {
            Value::Text(text) => Ok(Part::Text(text.trim())),
            _ => args.jsonb(at).map(Part::Node),
        }
    }

    pub(super) fn is_array(self) -> bool {
        match self {
            Part::Node(value) => value.is_array(),
            Part::Text(text) => text.starts_with('['),
        }
    }

    pub(super) fn is_object(self) -> bool {
        match self {
            Part::Node(value) => value.is_object(),
            Part::Text(text) => text.starts_with('{'),
        }
    }

    /// The elements of an array.
    pub(super) fn elements(self) -> SqlResult<Vec<Part<'a>>> {
        Ok(match self {
            Part::Node(value) => value.elements().map(Part::Node).collect(),
            Part::Text(text) => raw::elements(text)?.into_iter().map(Part::Text).collect(),
        })
    }

    fn member(self, key: &str) -> SqlResult<Option<Part<'a>>> {
        Ok(match self {
            Part::Node(value) => value.get(key).map(Part::Node),
            Part::Text(text) => raw::member(text, key)?.map(Part::Text),
        })
    }

    fn element(self, place: i64) -> SqlResult<Option<Part<'a>>> {
        Ok(match self {
            Part::Node(value) if value.is_container() => value.element(place).map(Part::Node),
            // A bare scalar is stored as an array of one, and it shows here.
            Part::Node(_) => (place == 0 || place == -1).then_some(self),
            Part::Text(text) => raw::element(text, place)?.map(Part::Text),
        })
    }

    /// Where the names of a path lead. The document decides whether a name is a key or a place.
    fn follow<'n>(
        self,
        mut names: impl Iterator<Item = SqlResult<Option<&'n str>>> + Clone,
    ) -> SqlResult<Option<Part<'a>>> {
        let mut part = self;
        while let Some(name) = names.next() {
            // A NULL in the path leads nowhere.
            let Some(name) = name? else { return Ok(None) };
            let next = match part {
                Part::Node(value) if !value.is_array() => part.member(name)?,
                // An object of `json` can have a key several times. The last that leads anywhere counts.
                Part::Text(text) if !raw::is_array(text) => {
                    for (key, piece) in raw::members(text)?.into_iter().rev() {
                        if key == name
                            && let Some(found) = Part::Text(piece).follow(names.clone())?
                        {
                            return Ok(Some(found));
                        }
                    }
                    None
                }
                // A name that is no number finds nothing in an array.
                _ => name.trim().parse().map_or(Ok(None), |place| part.element(place))?,
            };
            let Some(next) = next else { return Ok(None) };
            part = next;
        }
        Ok(Some(part))
    }

    /// The same as `jsonb`.
    fn inspect<T>(self, look: impl FnOnce(Node<'_>) -> T) -> SqlResult<T> {
        Ok(match self {
            Part::Node(value) => look(value),
            Part::Text(text) => look(jsonb::parse(text)?.root()),
        })
    }
}

/// A value as text: strings without quotes, null as NULL.
pub(super) fn value_text<'a>(value: Node<'a>, out: &'a mut String) -> Value<'a> {
    match value.as_str() {
        Some(text) => Value::Text(text),
        None if value.is_null() => Value::NULL,
        None => {
            jsonb::format(value, out);
            Value::Text(out)
        }
    }
}

/// The same for a piece of `json`.
pub(super) fn piece_text<'a>(piece: &'a str, out: &'a mut String) -> SqlResult<Value<'a>> {
    Ok(match piece.strip_circumfix('"', '"') {
        Some(plain) if !plain.contains('\\') => Value::Text(plain),
        Some(_) => {
            out.push_str(jsonb::parse(piece)?.root().as_str().unwrap_or_default());
            Value::Text(out)
        }
        None if piece == "null" => Value::NULL,
        None => Value::Text(piece),
    })
}

/// What was found, as text or as a document.
#[inline]
fn result<'a>(part: Option<Part<'a>>, as_text: bool, out: &'a mut String) -> SqlResult<Value<'a>> {
    match (part, as_text) {
        (None, _) => Ok(Value::NULL),
        (Some(Part::Node(value)), true) => Ok(value_text(value, out)),
        (Some(Part::Node(value)), false) => Ok(Datum::Jsonb(value.into()).into()),
        (Some(Part::Text(piece)), true) => piece_text(piece, out),
        (Some(Part::Text(piece)), false) => Ok(Value::Text(piece)),
    }
}

fn get_member<const AS_TEXT: bool>(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    result(Part::of(args, 0)?.member(args.text(1)?)?, AS_TEXT, out)
}

fn get_element<const AS_TEXT: bool>(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    result(Part::of(args, 0)?.element(args.integer(1)?)?, AS_TEXT, out)
}

fn get_path<const AS_TEXT: bool>(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    result(
        Part::of(args, 0)?.follow(args.array(1)?.values.iter().map(optional_text))?,
        AS_TEXT,
        out,
    )
}

/// `json_extract_path(document, name, ...)`.
fn extract_path<const AS_TEXT: bool>(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    let names = (1..args.len()).map(|at| args.text(at).map(Some));
    result(Part::of(args, 0)?.follow(names)?, AS_TEXT, out)
}

fn type_of(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Part::of(args, 0)?.inspect(|value| Value::Text(value.type_name()))
}

fn array_length(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Part::of(args, 0)?.inspect(|value| match value.is_container() {
        _ if value.is_array() => Ok((value.count() as i32).into()),
        true => Err(invalid_parameter("cannot get array length of a non-array")),
        false => Err(invalid_parameter("cannot get array length of a scalar")),
    })?
}

fn pretty(Call { args, out, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    jsonb::pretty(args.jsonb(0)?, out);
    Ok(Value::Text(out))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::borrowing("json_extract_path", &[JSON, TEXT], JSON, extract_path::<false>).variadic(),
    Function::borrowing("jsonb_extract_path", &[JSONB, TEXT], JSONB, extract_path::<false>)
        .variadic(),
    Function::borrowing("json_extract_path_text", &[JSON, TEXT], TEXT, extract_path::<true>)
        .variadic(),
    Function::borrowing("jsonb_extract_path_text", &[JSONB, TEXT], TEXT, extract_path::<true>)
        .variadic(),
    Function::borrowing("json_typeof", &[JSON], TEXT, type_of),
    Function::borrowing("jsonb_typeof", &[JSONB], TEXT, type_of),
    Function::borrowing("json_array_length", &[JSON], INT4, array_length),
    Function::borrowing("jsonb_array_length", &[JSONB], INT4, array_length),
    Function::borrowing("jsonb_pretty", &[JSONB], TEXT, pretty),
];

pub(super) const OPERATORS: &[Operator] = &[
    Operator::borrowing("->", JSON, TEXT, JSON, get_member::<false>),
    Operator::borrowing("->", JSON, INT4, JSON, get_element::<false>),
    Operator::borrowing("->", JSONB, TEXT, JSONB, get_member::<false>),
    Operator::borrowing("->", JSONB, INT4, JSONB, get_element::<false>),
    Operator::borrowing("->>", JSON, TEXT, TEXT, get_member::<true>),
    Operator::borrowing("->>", JSON, INT4, TEXT, get_element::<true>),
    Operator::borrowing("->>", JSONB, TEXT, TEXT, get_member::<true>),
    Operator::borrowing("->>", JSONB, INT4, TEXT, get_element::<true>),
    Operator::borrowing("#>", JSON, TEXT_ARRAY, JSON, get_path::<false>),
    Operator::borrowing("#>", JSONB, TEXT_ARRAY, JSONB, get_path::<false>),
    Operator::borrowing("#>>", JSON, TEXT_ARRAY, TEXT, get_path::<true>),
    Operator::borrowing("#>>", JSONB, TEXT_ARRAY, TEXT, get_path::<true>),
];
