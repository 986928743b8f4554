//! Plain values of one Rust type.

use std::ops::Range;

/// Values, and which of them are NULL.
#[derive(Clone, Debug)]
pub struct Typed<T> {
    /// The values; what stands in the place of a NULL means nothing.
    pub values: Vec<T>,
    /// True where NULL; absent when nothing is.
    pub nulls: Option<Vec<bool>>,
}

impl<T: Copy + Default> Typed<T> {
    /// Without values yet.
    pub fn with_capacity(capacity: usize) -> Self {
        Typed { values: Vec::with_capacity(capacity), nulls: None }
    }

    /// Values without NULLs.
    pub fn dense(values: Vec<T>) -> Self {
        Typed { values, nulls: None }
    }

    /// How many values.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// No values at all.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Appends.
    #[inline]
    pub fn push(&mut self, value: Option<T>) {
        match value {
            Some(value) => {
                self.values.push(value);
                if let Some(nulls) = &mut self.nulls {
                    nulls.push(false);
                }
            }
            None => {
                // A NULL takes a place too, so that the places of the others are right.
                push_null(&mut self.nulls, self.values.len());
                self.values.push(T::default());
            }
        }
    }

    /// The value at a place.
    #[inline]
    pub fn get(&self, at: usize) -> Option<T> {
        if is_null(&self.nulls, at) { None } else { Some(self.values[at]) }
    }

    /// Called after values were appended that are not NULL.
    pub(super) fn mark_present(&mut self) {
        if let Some(nulls) = &mut self.nulls {
            nulls.resize(self.values.len(), false);
        }
    }

    pub(super) fn clear(&mut self) -> usize {
        self.values.clear();
        self.nulls = None;
        self.values.capacity() * size_of::<T>()
    }

    /// Makes a value NULL.
    pub(super) fn set_null(&mut self, at: usize) {
        self.nulls.get_or_insert_with(|| vec![false; self.values.len()])[at] = true;
    }

    pub(super) fn gather(&self, rows: &[u32]) -> Self {
        Typed {
            values: rows.iter().map(|&r| self.values[r as usize]).collect(),
            nulls: gather_nulls(&self.nulls, rows),
        }
    }

    pub(super) fn slice(&self, rows: Range<usize>) -> Self {
        Typed { values: self.values[rows.clone()].to_vec(), nulls: slice_nulls(&self.nulls, rows) }
    }

    pub(super) fn extend(&mut self, other: &Typed<T>) {
        extend_nulls(&mut self.nulls, self.values.len(), &other.nulls, other.values.len());
        self.values.extend_from_slice(&other.values);
    }
}

/// Is there a NULL at this place?
#[inline]
pub(super) fn is_null(nulls: &Option<Vec<bool>>, at: usize) -> bool {
    nulls.as_ref().is_some_and(|nulls| nulls[at])
}

/// Notes a NULL behind `len` values.
pub(super) fn push_null(nulls: &mut Option<Vec<bool>>, len: usize) {
    nulls.get_or_insert_with(|| vec![false; len]).push(true);
}

pub(super) fn gather_nulls(nulls: &Option<Vec<bool>>, rows: &[u32]) -> Option<Vec<bool>> {
    nulls.as_ref().map(|nulls| rows.iter().map(|&r| nulls[r as usize]).collect())
}

pub(super) fn slice_nulls(nulls: &Option<Vec<bool>>, rows: Range<usize>) -> Option<Vec<bool>> {
    nulls.as_ref().map(|nulls| nulls[rows].to_vec())
}

/// Notes the NULLs of `more_len` values that are appended to `len` values.
pub(super) fn extend_nulls(
    nulls: &mut Option<Vec<bool>>,
    len: usize,
    more: &Option<Vec<bool>>,
    more_len: usize,
) {
    if nulls.is_none() && more.is_none() {
        // Most columns have no NULL, and then there is no list of them.
        return;
    }
    let nulls = nulls.get_or_insert_with(|| vec![false; len]);
    match more {
        Some(more) => nulls.extend_from_slice(more),
        None => nulls.resize(len + more_len, false),
    }
}
