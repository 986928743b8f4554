//! Order, hash and key form of `jsonb`.
//!
//! PostgreSQL's order is: Object > Array > Boolean > Number > String > Null. Containers are
//! compared by their number of members, and then member by member. There is one exception: an empty
//! array that is not nested is lower than all other values. PostgreSQL's indexes on disk depend on
//! it.

use super::{DEPTH_MAX, Jsonb, Node, View, stored};
use crate::numeric;
use crate::tuple::{put_sized, put_varint};
use primitives::codec::{CodecError, KeyReader, put_bytes};
use std::cmp::Ordering;
use std::hash::{Hash, Hasher};

const EMPTY_TOP_ARRAY: u8 = 0x01;
const NULL: u8 = 0x02;
const STRING: u8 = 0x03;
const NUMBER: u8 = 0x04;
const FALSE: u8 = 0x05;
const TRUE: u8 = 0x06;
const ARRAY: u8 = 0x07;
const OBJECT: u8 = 0x08;

/// Compares two values.
pub fn cmp(a: Node<'_>, b: Node<'_>) -> Ordering {
    is_empty_array(b).cmp(&is_empty_array(a)).then_with(|| cmp_nested(a, b))
}

fn is_empty_array(value: Node<'_>) -> bool {
    value.is_array() && value.count() == 0
}

fn cmp_nested(a: Node<'_>, b: Node<'_>) -> Ordering {
    // The number of elements decides first: `[9]` is lower than `[1, 2]`.
    let by_count = || a.count().cmp(&b.count());
    class(a).cmp(&class(b)).then_with(|| match class(a) {
        STRING => a.contents().cmp(b.contents()),
        NUMBER => a.as_number().cmp(&b.as_number()),
        ARRAY => by_count().then_with(|| {
            first_difference(a.elements().zip(b.elements()).map(|(a, b)| cmp_nested(a, b)))
        }),
        OBJECT => by_count().then_with(|| {
            let pairs = a.members().zip(b.members());
            first_difference(pairs.map(|(a, b)| a.0.cmp(b.0).then_with(|| cmp_nested(a.1, b.1))))
        }),
        _ => Ordering::Equal,
    })
}

fn first_difference(mut orders: impl Iterator<Item = Ordering>) -> Ordering {
    orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
}

fn class(value: Node<'_>) -> u8 {
    match value.tag() {
        stored::NULL => NULL,
        stored::STRING => STRING,
        stored::NUMBER => NUMBER,
        stored::FALSE => FALSE,
        stored::TRUE => TRUE,
        stored::ARRAY => ARRAY,
        _ => OBJECT,
    }
}

/// Adds a value to a hash.
pub fn hash<H: Hasher>(value: Node<'_>, state: &mut H) {
    state.write_u8(class(value));
    match value.view() {
        View::Null | View::Bool(_) => {}
        View::Number(value) => value.hash(state),
        View::String(value) => value.hash(state),
        View::Array(values) => values.for_each(|value| hash(value, state)),
        View::Object(pairs) => pairs.for_each(|(key, value)| {
            key.hash(state);
            hash(value, state);
        }),
    }
}

/// Appends the key form.
pub(crate) fn put_key(value: Node<'_>, top: bool, out: &mut Vec<u8>) {
    put_key_by(value, top, &|text, out| put_bytes(out, text.as_bytes()), out);
}

/// The same with another key for texts.
pub(crate) fn put_key_by(
    value: Node<'_>,
    top: bool,
    put_text: &impl Fn(&str, &mut Vec<u8>),
    out: &mut Vec<u8>,
) {
    // This array alone is lower than all other values.
    if top && is_empty_array(value) {
        return out.push(EMPTY_TOP_ARRAY);
    }

    out.push(class(value));
    match value.view() {
        View::Null | View::Bool(_) => {}
        View::Number(value) => numeric::put_key(&value, out),
        View::String(value) => put_text(value, out),
        View::Array(values) => {
            // The number of members decides the order before the members do.
            out.extend_from_slice(&(values.len() as u32).to_be_bytes());
            values.for_each(|value| put_key_by(value, false, put_text, out));
        }
        View::Object(pairs) => {
            out.extend_from_slice(&(pairs.len() as u32).to_be_bytes());
            for (key, value) in pairs {
                put_text(key, out);
                put_key_by(value, false, put_text, out);
            }
        }
    }
}

/// Reads a value that [`put_key`] has written.
pub(crate) fn read_key(reader: &mut KeyReader<'_>) -> Result<Jsonb, CodecError> {
    let mut bytes = Vec::new();
    put_stored(reader, 0, &mut bytes)?;
    Jsonb::from_stored(&bytes)
}

/// Appends the stored form of the next value of a key.
fn put_stored(reader: &mut KeyReader<'_>, depth: u32, out: &mut Vec<u8>) -> Result<(), CodecError> {
    // Damaged bytes must not exhaust the stack.
    if depth > DEPTH_MAX {
        return Err(CodecError("jsonb key: nested too deep"));
    }

    match reader.byte()? {
        EMPTY_TOP_ARRAY => out.extend_from_slice(Node::EMPTY_ARRAY.bytes),
        NULL => out.push(stored::NULL),
        STRING => {
            out.push(stored::STRING);
            put_sized(out, &reader.bytes()?);
        }
        NUMBER => stored::put_number(out, &numeric::read_key(reader)?),
        FALSE => out.push(stored::FALSE),
        TRUE => out.push(stored::TRUE),
        class @ (ARRAY | OBJECT) => {
            // A false count does no harm: the members end with the bytes.
            let count = u32::from_be_bytes(reader.array()?);
            out.push(if class == ARRAY { stored::ARRAY } else { stored::OBJECT });
            put_varint(out, count.into());

            // The pairs were written in their order, so they need no sorting.
            for _ in 0..count {
                if class == OBJECT {
                    put_sized(out, &reader.bytes()?);
                }
                put_stored(reader, depth + 1, out)?;
            }
        }
        _ => return Err(CodecError("jsonb key class")),
    }
    Ok(())
}
