//! Cutting a row of COPY data into its fields: text and csv.

mod csv;
#[cfg(test)]
mod tests;
mod text;
mod unescape;

use crate::session::portal::invalid_utf8;
use std::ops::Range;
use types::SqlResult;

/// The fields of a row. Their texts lie in one piece of memory, which the next row uses again.
#[derive(Default)]
pub(super) struct Fields {
    text: String,
    fields: Vec<Field>,
}

struct Field {
    /// Its place in the text; `None` is NULL.
    place: Option<Range<usize>>,
    /// Stood in quotes (csv).
    is_quoted: bool,
}

impl Field {
    fn unquoted(place: Range<usize>, is_null: bool) -> Field {
        Field { place: (!is_null).then_some(place), is_quoted: false }
    }
}

impl Fields {
    /// How many there are.
    pub(super) fn len(&self) -> usize {
        self.fields.len()
    }

    /// A field's text, or NULL.
    pub(super) fn get(&self, at: usize) -> Option<&str> {
        self.fields[at].place.clone().map(|place| &self.text[place])
    }

    /// Makes those fields of a csv row NULL of which the closure says so, by their number, text and
    /// quotes.
    pub(super) fn set_nulls(&mut self, is_null: impl Fn(usize, &str, bool) -> bool) {
        for (at, field) in self.fields.iter_mut().enumerate() {
            let text = field.place.clone().map(|place| &self.text[place]);
            if text.is_some_and(|text| is_null(at, text, field.is_quoted)) {
                field.place = None;
            }
        }
    }

    /// An empty buffer for the bytes of all fields, which `set_text` takes back.
    fn take_buffer(&mut self) -> Vec<u8> {
        // The memory of the last row is used again.
        let mut text = std::mem::take(&mut self.text).into_bytes();
        text.clear();
        text
    }

    /// Takes the bytes of all fields. Each has to be a text by itself.
    fn set_text(&mut self, text: Vec<u8>) -> SqlResult<()> {
        for place in self.fields.iter().filter_map(|field| field.place.clone()) {
            utf8(&text[place])?;
        }
        self.text = String::from_utf8(text).map_err(|error| invalid_utf8(error.as_bytes()))?;
        Ok(())
    }
}

pub(super) fn utf8(bytes: &[u8]) -> SqlResult<&str> {
    match std::str::from_utf8(bytes) {
        Ok(text) if !bytes.contains(&0) => Ok(text),
        _ => Err(invalid_utf8(bytes)),
    }
}
