//! The committed rows of a table, in the text format of COPY.
//!
//! ```text
//! row    = 01, column*                          ids ascending
//! column = header, [delta], payload
//! header = delta (high 3 bits) | tag (low 5)    delta 7: the real one follows
//! ```

use crate::catalog::{Column, rows_of};
use crate::input::Input;
use crate::mvcc::Values;
use crate::oids::{NewOids, names_objects, renumbered};
use crate::value::Decoder;
use crate::{Cluster, Result};

const DELTA_FOLLOWS: u32 = 7;

/// Reads one row at a time, in the order of their keys.
pub struct Rows<'a> {
    values: Values<'a>,
    oids: &'a NewOids,
    columns: Vec<&'a Column>,
}

impl<'a> Rows<'a> {
    pub(crate) fn new(
        cluster: &'a Cluster,
        oids: &'a NewOids,
        storage: u32,
        columns: Vec<&'a Column>,
    ) -> Result<Rows<'a>> {
        Ok(Rows { values: Values::new(cluster, rows_of(storage))?, oids, columns })
    }

    /// Appends the next row as a line. False when there is none.
    pub fn write_next(&mut self, out: &mut Vec<u8>) -> Result<bool> {
        let Some((_, row)) = self.values.next()? else { return Ok(false) };
        for (at, field) in self.fields(&row)?.iter().enumerate() {
            if at > 0 {
                out.push(b'\t');
            }
            match field {
                Some(text) => escape(text, out),
                None => out.extend_from_slice(b"\\N"),
            }
        }
        out.push(b'\n');
        Ok(true)
    }

    fn fields(&self, row: &[u8]) -> Result<Vec<Option<String>>> {
        let mut input = Input::new(row, "row");
        input.expect(1)?;
        let mut stored = vec![None; self.columns.len()];
        let mut id: u32 = 0;
        while !input.rest().is_empty() {
            let header = input.byte()?;
            let delta = u32::from(header >> 5);
            id = id.wrapping_add(if delta == DELTA_FOLLOWS { input.unsigned()? } else { delta });

            // Rows keep the values of dropped columns.
            let at = self.columns.binary_search_by_key(&id, |column| column.id).ok();
            let ty = at.map_or(0, |at| self.columns[at].ty.oid);
            let text = Decoder { oids: self.oids, ty }.text(header & 0x1f, &mut input, 0)?;
            if let Some(at) = at {
                stored[at] = Some(text);
            }
        }

        let fields = stored.into_iter().zip(&self.columns);
        Ok(fields.map(|(text, column)| text.unwrap_or_else(|| self.missing(column))).collect())
    }

    /// The value of a column that was added after the row was written.
    fn missing(&self, column: &Column) -> Option<String> {
        let text = column.missing.as_deref()?;
        if !names_objects(column.ty.oid) {
            return Some(text.to_owned());
        }

        // An OID, or an array of them.
        let element = |part: &str| {
            let (number, end) = part.split_at(part.trim_end_matches([',', '{', '}']).len());
            let new = |oid| format!("{}{end}", renumbered(self.oids, column.ty.oid, oid));
            number.parse().map_or(part.to_owned(), new)
        };
        Some(text.split_inclusive([',', '{', '}']).map(element).collect())
    }
}

fn escape(text: &str, out: &mut Vec<u8>) {
    for byte in text.bytes() {
        match byte {
            b'\\' => out.extend_from_slice(b"\\\\"),
            b'\t' => out.extend_from_slice(b"\\t"),
            b'\n' => out.extend_from_slice(b"\\n"),
            b'\r' => out.extend_from_slice(b"\\r"),
            _ => out.push(byte),
        }
    }
}
