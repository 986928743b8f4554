//! Gives the types in a stored row other OIDs. It works on the bytes, so the types need not be known.

use super::fields::take_form;
use super::payload::tag::{ARRAY, COMPOSITE, OID, RANGE, RECORD, SKIP};
use super::payload::{is_variable, width};
use super::varint::{put_sized, put_varint, take, take_count, take_sized, take_varint};
use super::{FIRST_ID, WIDE, put_row_type, take_row_type};
use crate::Oid;
use primitives::codec::CodecError;
use primitives::references::REFERENCES_FLAG;

/// Deepest nesting that is followed.
const DEPTH_MAX: u32 = 256;

/// The row with the OIDs that `number` gives. Values that are OIDs themselves, or arrays of them, change only in the
/// columns `references`.
pub fn renumber(
    row: &[u8],
    references: &[u32],
    number: &dyn Fn(Oid) -> Oid,
) -> Result<Vec<u8>, CodecError> {
    let (end_bytes, mut rest) = take_form(row)?;
    let shape = take_sized(&mut rest)?;

    // Each column with its payload, or with the end of that in the variable part.
    let (mut columns, mut tags, mut id) = (Vec::new(), shape, FIRST_ID);
    while let [tag, later @ ..] = tags {
        tags = later;
        if *tag == SKIP {
            id = id.saturating_add(take_varint(&mut tags)? as u32);
            continue;
        }
        columns.push((
            id,
            *tag,
            take(&mut rest, if is_variable(*tag) { end_bytes } else { width(*tag) })?,
        ));
        id = id.saturating_add(1);
    }

    // Payloads may grow, so the result always has the wide form.
    let (mut out, mut variable, mut start) =
        (vec![WIDE | (row[0] & REFERENCES_FLAG)], Vec::new(), 0);
    put_sized(&mut out, shape);
    for (id, tag, fixed) in columns {
        let numbers = Numbers { number, has_references: references.contains(&id) };
        if !is_variable(tag) {
            numbers.payload(tag, fixed, &mut out, 0)?;
            continue;
        }
        let end = fixed.iter().rev().fold(0, |end, byte| end << 8 | usize::from(*byte));
        let payload = rest.get(start..end).ok_or(CodecError("row: it ends early"))?;
        numbers.payload(tag, payload, &mut variable, 0)?;
        out.extend((variable.len() as u32).to_le_bytes());
        start = end;
    }
    out.append(&mut variable);
    Ok(out)
}

struct Numbers<'a> {
    number: &'a dyn Fn(Oid) -> Oid,
    has_references: bool,
}

impl Numbers<'_> {
    fn payload(
        &self,
        tag: u8,
        mut rest: &[u8],
        out: &mut Vec<u8>,
        depth: u32,
    ) -> Result<(), CodecError> {
        if depth > DEPTH_MAX {
            return Err(CodecError("row: nested too deep"));
        }

        let rest = &mut rest;
        match (tag, <[u8; 4]>::try_from(*rest)) {
            (OID, Ok(oid)) if self.has_references => {
                out.extend((self.number)(u32::from_le_bytes(oid)).to_le_bytes());
                return Ok(());
            }
            (ARRAY | RANGE | COMPOSITE, _) => {
                put_varint(out, (self.number)(take_varint(rest)? as u32).into())
            }
            (RECORD, _) => {
                let mut row_type = take_row_type(rest)?;
                row_type
                    .fields
                    .iter_mut()
                    .for_each(|field| field.ty.oid = (self.number)(field.ty.oid));
                put_row_type(out, &row_type);
            }
            _ => {
                out.extend_from_slice(rest);
                return Ok(());
            }
        }

        // Length and lower bound of each dimension, then the number of elements.
        if tag == ARRAY {
            let dimensions = take_count(rest)?;
            put_varint(out, dimensions as u64);
            (0..=2 * dimensions)
                .try_for_each(|_| take_varint(rest).map(|number| put_varint(out, number)))?;
        }
        while !rest.is_empty() {
            // A field has its number in front of it, and a bound whether it is inclusive.
            if matches!(tag, RANGE | COMPOSITE) {
                put_varint(out, take_varint(rest)?);
            }
            self.value(rest, out, depth + 1)?;
        }
        Ok(())
    }

    fn value(&self, rest: &mut &[u8], out: &mut Vec<u8>, depth: u32) -> Result<(), CodecError> {
        let tag = take(rest, 1)?[0];
        out.push(tag);
        if !is_variable(tag) {
            return self.payload(tag, take(rest, width(tag))?, out, depth);
        }

        let mut inside = Vec::new();
        self.payload(tag, take_sized(rest)?, &mut inside, depth)?;
        put_sized(out, &inside);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tuple::{encode, read_into};
    use crate::{Array, Bound, Datum, Range};
    use std::sync::Arc;

    fn row(ty: Oid, relation: Oid) -> Vec<Datum> {
        let bound = |value| Bound { value, is_inclusive: true };
        let range =
            Range { type_oid: ty, bounds: Some((bound(Datum::Int4(1)), bound(Datum::Null))) };
        let array =
            |element, values| Datum::Array(Arc::new(Array::one_dimensional(element, values)));
        vec![
            Datum::Text("a".into()),
            array(ty, vec![Datum::Range(Arc::new(range)), Datum::Null]),
            Datum::Oid(20_000),
            Datum::Oid(relation),
            array(2205, vec![Datum::Oid(relation)]),
            Datum::Text("z".into()),
        ]
    }

    #[test]
    fn types_and_references_change_and_nothing_else() {
        let ids = [1, 2, 5, 6, 7, 300];
        let old = row(20_000, 20_000);
        let number = |oid| if oid == 20_000 { 3_000_000 } else { oid };
        let new = renumber(&encode(ids.into_iter().zip(&old)), &[6, 7], &number).unwrap();

        let mut read = vec![Datum::Null; ids.len()];
        read_into(&new, &ids.into_iter().zip(0..).collect::<Vec<_>>(), &mut read).unwrap();
        assert_eq!(format!("{read:?}"), format!("{:?}", row(3_000_000, 3_000_000)));
    }
}
