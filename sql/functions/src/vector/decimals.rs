//! Numerics of one scale.

use super::typed::Typed;
use std::sync::Arc;
use types::{Datum, Numeric};

/// Numerics that all have the same number of digits behind the point, as those of a `numeric(15,2)`
/// have, and at most 18 digits in all: integers with one scale for all of them.
#[derive(Clone, Debug)]
pub struct Decimals {
    /// The values without their point.
    pub values: Typed<i64>,
    /// Digits behind the point. Means nothing while all values are NULL.
    pub scale: u8,
}

impl Decimals {
    /// Without values yet.
    pub fn with_capacity(capacity: usize) -> Decimals {
        Decimals { values: Typed::with_capacity(capacity), scale: 0 }
    }

    /// Appends `coefficient / 10^scale`; false when the other values have another scale.
    #[inline]
    pub fn push(&mut self, coefficient: i64, scale: u8) -> bool {
        if scale != self.scale && !self.take_scale(scale) {
            return false;
        }
        self.values.push(Some(coefficient));
        true
    }

    /// Appends a numeric if it fits.
    #[inline]
    pub(crate) fn push_numeric(&mut self, value: &Numeric) -> bool {
        let Some((coefficient, scale)) = value.small_parts() else { return false };
        match (i64::try_from(coefficient), u8::try_from(scale)) {
            (Ok(coefficient), Ok(scale)) => self.push(coefficient, scale),
            _ => false,
        }
    }

    #[inline]
    pub(crate) fn numeric(&self, at: usize) -> Option<Numeric> {
        self.values.get(at).map(|value| Numeric::from_parts(value.into(), self.scale.into()))
    }

    pub(super) fn get(&self, at: usize) -> Datum {
        self.numeric(at).map_or(Datum::Null, |value| Datum::Numeric(Arc::new(value)))
    }

    pub(super) fn gather(&self, rows: &[u32]) -> Decimals {
        Decimals { values: self.values.gather(rows), scale: self.scale }
    }

    /// True when the values of another vector may be appended.
    pub(super) fn fits(&self, other: &Decimals) -> bool {
        other.scale == self.scale || other.is_all_null() || self.is_all_null()
    }

    /// Appends all values of another vector that fits.
    pub(super) fn extend(&mut self, other: &Decimals) {
        if !other.is_all_null() {
            self.scale = other.scale;
        }
        self.values.extend(&other.values);
    }

    /// The first value decides the scale.
    fn take_scale(&mut self, scale: u8) -> bool {
        let is_free = self.is_all_null();
        if is_free {
            self.scale = scale;
        }
        is_free
    }

    fn is_all_null(&self) -> bool {
        match &self.values.nulls {
            Some(nulls) => nulls.iter().all(|is_null| *is_null),
            None => self.values.is_empty(),
        }
    }
}
