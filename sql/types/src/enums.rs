//! Enums: a value is kept as the bytes that its label has in the type's definition
//! ([`crate::EnumLabel::key`]). They sort as the labels do, so rows, keys, comparison and hashing
//! need to know nothing of the type.

use crate::oid::Oid;
use crate::{Datum, EnumLabel, Settings, SqlError, SqlResult, labels_of, sqlstate};

/// How far behind the last label the next one goes: room for later ones, without long keys.
const STEP: u16 = 8;

/// Reads a label.
pub(crate) fn parse(
    type_oid: Oid,
    labels: &[EnumLabel],
    input: &str,
    settings: &Settings,
) -> SqlResult<Datum> {
    let usable = || labels.iter().filter(|known| !known.is_pending);

    // Texts of the catalog may still have the name that a label had when they were written.
    let found = usable().find(|known| known.label == input).or_else(|| {
        let mut renamed = usable().filter(|_| settings.reads_former_labels);
        renamed.find(|known| known.former.iter().any(|name| name == input))
    });

    match found {
        Some(known) => Ok(Datum::Bytea(known.key.clone().into())),
        None if is_new(type_oid, input, settings) => Err(unsafe_use(type_oid, input, settings)),
        None => Err(SqlError::new(
            sqlstate::INVALID_TEXT_REPRESENTATION,
            format!(
                "invalid input value for enum {}: \"{input}\"",
                type_in_sight(type_oid, settings)
            ),
        )),
    }
}

/// False for a label that another transaction is adding, and an error for one that this transaction has
/// added.
pub fn is_usable(type_oid: Oid, label: &EnumLabel, settings: &Settings) -> SqlResult<bool> {
    if label.is_pending && is_new(type_oid, &label.label, settings) {
        return Err(unsafe_use(type_oid, &label.label, settings));
    }
    Ok(!label.is_pending)
}

fn is_new(type_oid: Oid, label: &str, settings: &Settings) -> bool {
    settings.names.as_ref().is_some_and(|names| names.0.is_new_label(type_oid, label))
}

/// The type as the session calls it: with its schema if that is not in the search path.
pub fn type_in_sight(type_oid: Oid, settings: &Settings) -> String {
    let names = settings.names.as_ref();
    let name = names.and_then(|names| names.0.object_name(crate::oid::REGTYPE, type_oid));
    name.unwrap_or_else(|| crate::format_type(type_oid, -1))
}

fn unsafe_use(type_oid: Oid, label: &str, settings: &Settings) -> SqlError {
    let name = type_in_sight(type_oid, settings);
    let message = format!("unsafe use of new value \"{label}\" of enum type {name}");
    SqlError::new(sqlstate::UNSAFE_NEW_ENUM_VALUE_USAGE, message)
        .with_hint("New enum values must be committed before they can be used.")
}

/// True for enums and for types with values of an enum in them, for example arrays.
pub fn has_labels(type_oid: Oid) -> bool {
    crate::has_part(type_oid, &|part| labels_of(part).is_some())
}

/// The label of a value; `None` where the type is no enum.
pub fn label_of<'l>(labels: Option<&'l [EnumLabel]>, key: &[u8]) -> Option<&'l str> {
    let labels = labels?;
    let at = labels.binary_search_by(|known| known.key.as_slice().cmp(key)).ok()?;
    Some(&labels[at].label)
}

/// Keys for the labels of a new enum, with room between them.
pub fn first_keys(count: usize) -> Vec<Vec<u8>> {
    let step = if count < 100 { 0x1_0000 / (count + 1) } else { 0x100_0000 / (count + 1) };
    let key = |number: usize| match count < 100 {
        // An odd last byte: below a key that ends with zero there would be no room.
        true => vec![((number * step) >> 8) as u8 | 1],
        false => (((number * step) >> 8) as u16 | 1).to_be_bytes().to_vec(),
    };
    (1..=count).map(key).collect()
}

/// A key between those of two neighbours; `None` stands for the beginning or the end of the list.
/// There always is one: it grows longer where there is no room.
pub fn key_between(low: Option<&[u8]>, high: Option<&[u8]>) -> Vec<u8> {
    let low = low.unwrap_or_default();
    let mut high = high;
    let mut out = Vec::new();
    loop {
        let at = out.len();
        let from = u16::from(low.get(at).copied().unwrap_or(0));
        let to = match high {
            Some(high) => u16::from(high.get(at).copied().unwrap_or(0)),
            None => 256,
        };
        if to > from + 1 {
            // There is room between the two bytes.
            let middle = from + (to - from) / 2;
            // Small steps behind the last label leave room for many more.
            let next = if high.is_none() { middle.min(from + STEP) } else { middle };
            out.push(next as u8);
            return out;
        }

        out.push(from as u8);
        // What follows is above `low` and, once the bytes differ, below `high` anyway.
        if to > from {
            high = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_have_room_everywhere() {
        for count in [0, 1, 2, 3, 99, 100, 5000] {
            assert!(first_keys(count).windows(2).all(|pair| pair[0] < pair[1]));
        }
        let mut keys = first_keys(300);
        for at in [0usize, 1, 150, 299, 300] {
            for _ in 0..50 {
                let low = at.checked_sub(1).map(|at| keys[at].as_slice());
                let key = key_between(low, keys.get(at).map(Vec::as_slice));
                keys.insert(at, key);
                assert!(keys.windows(2).all(|pair| pair[0] < pair[1]));
            }
        }
    }
}
