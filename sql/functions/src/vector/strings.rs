//! Texts, one behind the other.

use super::typed::{extend_nulls, gather_nulls, is_null, push_null, slice_nulls};
use std::ops::Range;

/// Texts of one column in one piece of memory.
#[derive(Clone, Debug, Default)]
pub struct Strings {
    text: String,
    /// Where each text ends.
    ends: Vec<usize>,
    nulls: Option<Vec<bool>>,
}

impl Strings {
    /// Without values yet.
    pub fn with_capacity(capacity: usize) -> Strings {
        Strings { ends: Vec::with_capacity(capacity), ..Strings::default() }
    }

    /// How many values.
    pub fn len(&self) -> usize {
        self.ends.len()
    }

    /// No values at all.
    pub fn is_empty(&self) -> bool {
        self.ends.is_empty()
    }

    /// Appends.
    #[inline]
    pub fn push(&mut self, value: Option<&str>) {
        match value {
            Some(value) => {
                self.text.push_str(value);
                // Without any NULL there is no such list.
                if let Some(nulls) = &mut self.nulls {
                    nulls.push(false);
                }
            }
            None => push_null(&mut self.nulls, self.ends.len()),
        }
        self.ends.push(self.text.len());
    }

    /// The value at a place.
    #[inline]
    pub fn get(&self, at: usize) -> Option<&str> {
        if is_null(&self.nulls, at) {
            return None;
        }
        let start = if at == 0 { 0 } else { self.ends[at - 1] };
        Some(&self.text[start..self.ends[at]])
    }

    /// All texts, one behind the other.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Where each text ends in [`Strings::text`].
    pub fn ends(&self) -> &[usize] {
        &self.ends
    }

    /// Puts together what the other functions gave; `None` if it does not fit.
    pub fn from_parts(text: String, ends: Vec<usize>, nulls: Option<Vec<bool>>) -> Option<Strings> {
        let fits = ends.is_sorted()
            && ends.last().is_none_or(|end| *end == text.len())
            && ends.iter().all(|end| text.is_char_boundary(*end))
            && nulls.as_ref().is_none_or(|nulls| nulls.len() == ends.len());
        fits.then_some(Strings { text, ends, nulls })
    }

    /// True where NULL; absent when nothing is.
    pub fn nulls(&self) -> Option<&[bool]> {
        self.nulls.as_deref()
    }

    /// Makes a value NULL. Its text stays where it is, unseen.
    pub(super) fn set_null(&mut self, at: usize) {
        self.nulls.get_or_insert_with(|| vec![false; self.ends.len()])[at] = true;
    }

    pub(super) fn gather(&self, rows: &[u32]) -> Strings {
        let mut out = Strings::with_capacity(rows.len());
        for &row in rows {
            out.text.push_str(self.get(row as usize).unwrap_or_default());
            out.ends.push(out.text.len());
        }
        out.nulls = gather_nulls(&self.nulls, rows);
        out
    }

    pub(super) fn slice(&self, rows: Range<usize>) -> Strings {
        let start = if rows.start == 0 { 0 } else { self.ends[rows.start - 1] };
        let ends: Vec<usize> = self.ends[rows.clone()].iter().map(|end| end - start).collect();
        let end = start + ends.last().copied().unwrap_or(0);
        let text = self.text[start..end].to_owned();
        Strings { text, ends, nulls: slice_nulls(&self.nulls, rows) }
    }

    pub(super) fn extend(&mut self, other: &Strings) {
        extend_nulls(&mut self.nulls, self.ends.len(), &other.nulls, other.ends.len());
        let before = self.text.len();
        self.text.push_str(&other.text);
        self.ends.extend(other.ends.iter().map(|end| before + end));
    }

    pub(super) fn clear(&mut self) -> usize {
        self.text.clear();
        self.ends.clear();
        self.nulls = None;
        self.text.capacity() + self.ends.capacity() * size_of::<usize>()
    }

    pub(super) fn memory(&self) -> usize {
        self.text.len() + self.ends.len() * size_of::<usize>()
    }
}
