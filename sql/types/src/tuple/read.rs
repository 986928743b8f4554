//! Columns of rows.

use super::FIRST_ID;
use super::column::Shape;
use super::fields::take_form;
use super::payload::{WIDTHS, is_variable, tag, width};
use super::raw::RawValue;
use super::varint::take_varint;
use crate::Datum;
use primitives::codec::CodecError;
use std::sync::Arc;

const ENDS_EARLY: CodecError = CodecError("row: it ends early");
const BAD_ID: CodecError = CodecError("row column id");

/// Reads the same columns of many rows.
///
/// ```
/// use types::{Datum, tuple};
/// let row = tuple::encode([(1, &Datum::Int4(7)), (2, &Datum::Bool(true))].into_iter());
/// let mut columns = tuple::Columns::new([2, 5]);
/// columns.fit(&row).unwrap();
/// assert_eq!(columns.get(0, &row).unwrap().unwrap().as_bool(), Some(true));
/// assert!(columns.get(1, &row).unwrap().is_none(), "the row has no column 5");
/// ```
#[derive(Clone, Debug)]
pub struct Columns {
    /// Ids, ascending, each with its place in [`Fit::places`].
    wanted: Vec<(u32, usize)>,
    /// The shapes met last.
    fits: Vec<Arc<Fit>>,
    /// Which of them the current row has.
    current: usize,
}

/// Shapes whose places are remembered: NULLs make several of one table.
const SHAPES_MAX: usize = 8;

/// Where the columns are in rows of one shape.
#[derive(Clone, Debug)]
pub(super) struct Fit {
    /// First bytes of those rows: form and shape.
    pub(super) head: Vec<u8>,
    pub(super) places: Vec<Option<Place>>,
    pub(super) layout: Layout,
}

/// Where a column lies.
#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    pub(super) tag: u8,
    /// Its payload or its end, counted from the start of the row.
    pub(super) at: usize,
    /// The end of the variable column before; 0 when there is none.
    before: usize,
}

/// What a row's head says about the rest of it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Layout {
    end_bytes: usize,
    variable_start: usize,
}

impl Columns {
    /// For the columns with these ids, in any order.
    pub fn new(ids: impl IntoIterator<Item = u32>) -> Columns {
        let mut wanted: Vec<(u32, usize)> = ids.into_iter().zip(0..).collect();
        wanted.sort_unstable();
        Columns { wanted, fits: Vec::new(), current: 0 }
    }

    /// Finds the places of the columns in a row, unless a row of the same shape was there lately.
    #[inline]
    pub fn fit(&mut self, row: &[u8]) -> Result<(), CodecError> {
        match self.fits.get(self.current) {
            Some(fit) if row.starts_with(&fit.head) => Ok(()),
            _ => self.change(row),
        }
    }

    /// The shape of a row, for reading many rows that have it.
    pub fn shape(&mut self, row: &[u8]) -> Result<Shape, CodecError> {
        self.fit(row)?;
        let fit = self.fits.get(self.current).ok_or(CodecError("row: none was seen"))?;
        Ok(Shape(fit.clone()))
    }

    fn change(&mut self, row: &[u8]) -> Result<(), CodecError> {
        if let Some(known) = self.fits.iter().position(|fit| row.starts_with(&fit.head)) {
            self.current = known;
            return Ok(());
        }

        let fit = Arc::new(self.find(row)?);
        if self.fits.len() < SHAPES_MAX {
            self.current = self.fits.len();
            self.fits.push(fit);
        } else {
            // Rows of very many forms must not fill the memory, so a known form makes room.
            self.current = (self.current + 1) % SHAPES_MAX;
            self.fits[self.current] = fit;
        }
        Ok(())
    }

    fn find(&self, row: &[u8]) -> Result<Fit, CodecError> {
        let mut places = vec![None; self.wanted.len()];
        let mut walk = Walk::new(row)?;
        let mut wanted = self.wanted.iter().peekable();
        while let Some((id, place)) = walk.next()? {
            // The row has no value for these columns.
            while wanted.next_if(|(next, _)| *next < id).is_some() {}
            while let Some((_, slot)) = wanted.next_if(|(next, _)| *next == id) {
                places[*slot] = Some(place);
            }
        }
        Ok(Fit { head: row[..walk.fixed_start].to_vec(), places, layout: walk.layout })
    }

    /// The value of the column that was given as number `column`, of the row that [`Columns::fit`] saw
    /// last. `None`: the row was written before the column existed.
    #[inline]
    pub fn get<'r>(
        &self,
        column: usize,
        row: &'r [u8],
    ) -> Result<Option<RawValue<'r>>, CodecError> {
        let fit = self.fits.get(self.current).ok_or(CodecError("row: none was seen"))?;
        fit.places[column].map(|place| fit.layout.read(place, row)).transpose()
    }
}

/// Decodes the wanted columns of one row into slots: `wanted` pairs column ids, ascending, with places
/// in `slots`. Slots of columns that the row lacks are left as they are (the caller puts defaults
/// there first).
pub fn read_into(
    row: &[u8],
    wanted: &[(u32, usize)],
    slots: &mut [Datum],
) -> Result<(), CodecError> {
    let mut walk = Walk::new(row)?;
    let layout = walk.layout;
    let mut wanted = wanted.iter().peekable();

    // Behind the last wanted column the shape is not read.
    while wanted.peek().is_some()
        && let Some((id, place)) = walk.next()?
    {
        // The row lacks these columns, so their slots keep the defaults.
        while wanted.next_if(|(next, _)| *next < id).is_some() {}
        while let Some((_, slot)) = wanted.next_if(|(next, _)| *next == id) {
            slots[*slot] = layout.read(place, row)?.to_datum()?;
        }
    }
    Ok(())
}

/// All columns of a row with their ids, not decoded.
pub fn fields(row: &[u8]) -> Result<Vec<(u32, RawValue<'_>)>, CodecError> {
    let (mut walk, mut fields) = (Walk::new(row)?, Vec::new());
    while let Some((id, place)) = walk.next()? {
        fields.push((id, walk.layout.read(place, row)?));
    }
    Ok(fields)
}

impl Layout {
    #[inline]
    pub(super) fn read<'r>(&self, place: Place, row: &'r [u8]) -> Result<RawValue<'r>, CodecError> {
        let payload = if is_variable(place.tag) {
            // A variable value begins where the one before it ends.
            let from = if place.before == 0 { 0 } else { self.end(place.before, row)? };
            let to = self.end(place.at, row)?;
            row.get(self.variable_start..).and_then(|variable| variable.get(from..to))
        } else {
            row.get(place.at..place.at + width(place.tag))
        };
        Ok(RawValue { tag: place.tag, payload: payload.ok_or(ENDS_EARLY)? })
    }

    #[inline]
    fn end(&self, at: usize, row: &[u8]) -> Result<usize, CodecError> {
        let rest = row.get(at..).ok_or(ENDS_EARLY)?;
        if self.end_bytes == 2 {
            let bytes = rest.first_chunk().ok_or(ENDS_EARLY)?;
            return Ok(usize::from(u16::from_le_bytes(*bytes)));
        }
        let bytes = rest.first_chunk().ok_or(ENDS_EARLY)?;
        Ok(u32::from_le_bytes(*bytes) as usize)
    }
}

/// Goes through the shape of a row.
struct Walk<'a> {
    shape: &'a [u8],
    layout: Layout,
    /// Bytes in the fixed part by the high bits of the tag.
    widths: [u8; 8],
    fixed_start: usize,
    next_id: u32,
    /// Place of the next column.
    at: usize,
    /// Place of the last variable column.
    before: usize,
}

impl<'a> Walk<'a> {
    fn new(row: &'a [u8]) -> Result<Walk<'a>, CodecError> {
        let (end_bytes, mut rest) = take_form(row)?;
        let length = take_varint(&mut rest)?;
        let shape = usize::try_from(length).ok().and_then(|length| rest.get(..length));
        let shape = shape.ok_or(ENDS_EARLY)?;
        let fixed_start = row.len() - rest.len() + shape.len();

        let mut widths = WIDTHS;

        // In the fixed part, a variable value has only the place where it ends.
        widths[7] = end_bytes as u8;
        let variable_start = fixed_start + fixed_length(shape, &widths)?;
        let layout = Layout { end_bytes, variable_start };
        let next_id = FIRST_ID;
        Ok(Walk { shape, layout, widths, fixed_start, next_id, at: fixed_start, before: 0 })
    }

    /// The id and the place of the next column.
    #[inline]
    fn next(&mut self) -> Result<Option<(u32, Place)>, CodecError> {
        while let Some((&tag, rest)) = self.shape.split_first() {
            self.shape = rest;
            if tag == tag::SKIP {
                // These ids have no column in this row.
                let skipped = u32::try_from(take_varint(&mut self.shape)?).ok();
                self.next_id =
                    skipped.and_then(|ids| self.next_id.checked_add(ids)).ok_or(BAD_ID)?;
                continue;
            }
            let place = Place { tag, at: self.at, before: self.before };
            // Values of variable length lie one after the other: each begins where the one before
            // it ends.
            if is_variable(tag) {
                self.before = self.at;
            }
            self.at += usize::from(self.widths[usize::from(tag >> 5)]);

            let id = self.next_id;
            self.next_id = id.checked_add(1).ok_or(BAD_ID)?;
            return Ok(Some((id, place)));
        }

        Ok(None)
    }
}

/// Bytes of the fixed part of rows with this shape.
fn fixed_length(mut shape: &[u8], widths: &[u8; 8]) -> Result<usize, CodecError> {
    let mut length = 0;
    while let Some((&tag, rest)) = shape.split_first() {
        shape = rest;
        if tag == tag::SKIP {
            take_varint(&mut shape)?;
        } else {
            length += usize::from(widths[usize::from(tag >> 5)]);
        }
    }
    Ok(length)
}
