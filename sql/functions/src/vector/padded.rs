//! Values picked for rows of which some have no partner: an outer join gives NULL there.

use super::Vector;
use types::Datum;

/// Stands for no row.
pub const NO_ROW: u32 = u32::MAX;

impl Vector {
    /// The values at these places, and NULL for each [`NO_ROW`].
    pub fn gather_padded(&self, rows: &[u32]) -> Vector {
        if !rows.contains(&NO_ROW) {
            return self.gather(rows);
        }
        if self.is_empty() {
            return Vector::Const(Datum::Null, rows.len());
        }

        // Any row will do in the place of none.
        let known: Vec<u32> =
            rows.iter().map(|row| if *row == NO_ROW { 0 } else { *row }).collect();
        let mut out = self.gather(&known);
        for at in (0..rows.len()).filter(|at| rows[*at] == NO_ROW) {
            out.set_null(at);
        }
        out
    }

    fn set_null(&mut self, at: usize) {
        // A column of one constant must first get single values.
        if matches!(self, Vector::Const(value, _) if !matches!(value, Datum::Null)) {
            self.make_generic();
        }
        match self {
            Vector::Bool(v) => v.set_null(at),
            Vector::Int4(v) | Vector::Date(v) => v.set_null(at),
            Vector::Int8(v) | Vector::Timestamp(v) | Vector::Timestamptz(v) => v.set_null(at),
            Vector::Float8(v) => v.set_null(at),
            Vector::Decimal(v) => v.values.set_null(at),
            Vector::Text(v) => v.set_null(at),
            Vector::Any(v) => v[at] = Datum::Null,
            Vector::Const(..) => {}
        }
    }
}
