//! `pg_mcv_list_items`: the frequent combinations of values that ANALYZE has kept for a statistics object.

use super::native::plain_array;
use super::set_rows::no_rows;
use super::{EvalContext, Function, SetRows};
use types::oid::*;
use types::{Datum, SqlResult};

/// A frequent combination of values, which are given as texts.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Item {
    pub values: Vec<Option<String>>,
    /// The share of rows that have it.
    pub share: f64,
    /// The share that would be expected if the values had nothing to do with each other.
    pub expected: f64,
}

/// The value of the type `pg_mcv_list`: numbers and texts, each text with its length in front.
pub fn write(items: &[Item]) -> Vec<u8> {
    let mut out = Vec::new();
    for item in items {
        out.extend_from_slice(&item.share.to_be_bytes());
        out.extend_from_slice(&item.expected.to_be_bytes());
        out.extend_from_slice(&(item.values.len() as u32).to_be_bytes());
        for value in &item.values {
            // No text has this length, so it can stand for NULL.
            let length = value.as_ref().map_or(u32::MAX, |value| value.len() as u32);
            out.extend_from_slice(&length.to_be_bytes());
            out.extend_from_slice(value.as_deref().unwrap_or_default().as_bytes());
        }
    }
    out
}

fn read(mut bytes: &[u8]) -> Option<Vec<Item>> {
    let mut items = Vec::new();
    while !bytes.is_empty() {
        let share = f64::from_be_bytes(*take(&mut bytes)?);
        let expected = f64::from_be_bytes(*take(&mut bytes)?);
        let mut values = Vec::new();

        // The number of values stands in front of them.
        for _ in 0..u32::from_be_bytes(*take(&mut bytes)?) {
            values.push(match u32::from_be_bytes(*take(&mut bytes)?) {
                // This length stands for NULL.
                u32::MAX => None,
                length => {
                    let (text, rest) = bytes.split_at_checked(length as usize)?;
                    bytes = rest;
                    Some(String::from_utf8_lossy(text).into_owned())
                }
            });
        }
        items.push(Item { values, share, expected });
    }
    Some(items)
}

fn take<'a, const N: usize>(bytes: &mut &'a [u8]) -> Option<&'a [u8; N]> {
    let (first, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(first)
}

fn items(args: &[Datum], _: &EvalContext<'_>) -> SqlResult<SetRows> {
    let [Datum::Bytea(bytes)] = args else { return no_rows() };
    let items = read(bytes).unwrap_or_default().into_iter().enumerate();
    let row = |(at, item): (usize, Item)| {
        let nulls = item.values.iter().map(|value| Datum::Bool(value.is_none())).collect();
        let text = |value: Option<String>| value.map_or(Datum::Null, |v| Datum::Text(v.into()));
        Ok(vec![
            // The numbers of the items begin at 0.
            Datum::Int4(at as i32),
            plain_array(TEXT, item.values.into_iter().map(text).collect()),
            plain_array(BOOL, nulls),
            Datum::Float8(item.share),
            Datum::Float8(item.expected),
        ])
    };
    Ok(Box::new(items.map(row)))
}

pub(super) const SETS: &[Function] =
    &[Function::set("pg_mcv_list_items", &[PG_MCV_LIST], RECORD, items).stable().columns(&[
        ("index", INT4),
        ("values", TEXT_ARRAY),
        ("nulls", BOOL_ARRAY),
        ("frequency", FLOAT8),
        ("base_frequency", FLOAT8),
    ])];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_come_back() {
        let values = vec![Some("a".to_owned()), None, Some(String::new())];
        let items = [Item { values, share: 0.5, expected: 0.25 }, Item::default()];
        assert_eq!(read(&write(&items)).unwrap(), items);
        assert_eq!(read(&[1]), None);
    }
}
