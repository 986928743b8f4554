//! Reads the text form of arrays.

use super::{Array, ArrayDimension, DIMENSIONS_MAX, delimiter, too_many_dimensions};
use crate::int::is_space;
use crate::oid::{self, Oid};
use crate::{Datum, Settings, SqlError, SqlResult, SqlType, binary, sqlstate, text};
use std::sync::Arc;

/// Reads the text form.
pub(crate) fn parse(element: SqlType, input: &str, settings: &Settings) -> SqlResult<Array> {
    let delimiter = delimiter(element.oid);
    let has_nulls = settings.array_nulls || settings.reads_stored_value;
    let mut reader =
        Reader { input, at: 0, delimiter, has_nulls, values: Vec::new(), shape: Vec::new() };
    reader.skip_spaces();

    let bounds = reader.bounds()?;
    if reader.peek() != Some('{') {
        let detail = if bounds.is_empty() {
            "Array value must start with \"{\" or dimension information."
        } else {
            "Array contents must start with \"{\"."
        };
        return Err(malformed(input, detail));
    }

    // Messages about the braces show the text from there on.
    reader.input = &input[reader.at..];
    reader.at = 0;
    reader.level(0)?;
    reader.skip_spaces();
    if reader.at < reader.input.len() {
        return Err(malformed(reader.input, "Junk after closing right brace."));
    }

    let Reader { values, shape, .. } = reader;
    let dimensions = dimensions_of(input, &shape, bounds, values.is_empty())?;

    // The elements are converted only now, so that a fault of the braces is reported first.
    let values = values
        .into_iter()
        .map(|body| body.map_or(Ok(Datum::Null), |body| text::parse(element, &body, settings)))
        .collect::<SqlResult<Vec<_>>>()?;

    Ok(Array { element_oid: element.oid, dimensions, values })
}

fn dimensions_of(
    input: &str,
    shape: &[Option<i32>],
    bounds: Vec<ArrayDimension>,
    is_empty: bool,
) -> SqlResult<Vec<ArrayDimension>> {
    // Bounds choose the first subscripts. Their lengths must be those that the braces show; an empty
    // array has no dimension.
    let lengths = shape.iter().map(|length| length.unwrap_or(0)).filter(|_| !is_empty);
    let lengths: Vec<i32> = lengths.collect();
    Ok(if bounds.is_empty() {
        lengths.iter().map(|&length| ArrayDimension { length, lower_bound: 1 }).collect()
    } else {
        if !bounds.iter().map(|bound| bound.length).eq(lengths.iter().copied()) {
            return Err(malformed(
                input,
                "Specified array dimensions do not match array contents.",
            ));
        }
        bounds
    })
}

pub(super) fn malformed(input: &str, detail: &str) -> SqlError {
    SqlError::new(
        sqlstate::INVALID_TEXT_REPRESENTATION,
        format!("malformed array literal: \"{input}\""),
    )
    .with_detail(detail)
}

pub(super) struct Reader<'a> {
    pub(super) input: &'a str,
    pub(super) at: usize,
    pub(super) delimiter: char,
    /// The word NULL is the null value.
    pub(super) has_nulls: bool,
    /// The texts of the elements. `None` is NULL. They are parsed later, when the braces are known
    /// to be correct.
    pub(super) values: Vec<Option<String>>,
    /// The length of each dimension. It is known when the first sub-array of the dimension is
    /// complete; the others must have the same one.
    shape: Vec<Option<i32>>,
}

impl Reader<'_> {
    pub(super) fn peek(&self) -> Option<char> {
        self.input[self.at..].chars().next()
    }

    pub(super) fn skip_spaces(&mut self) {
        while let Some(c) = self.peek().filter(|&c| is_space(c)) {
            self.at += c.len_utf8();
        }
    }

    pub(super) fn unexpected(&self, c: char) -> SqlError {
        malformed(self.input, &format!("Unexpected \"{c}\" character."))
    }

    /// Steps behind the opening brace of a level.
    fn open(&mut self, depth: usize) -> SqlResult<()> {
        if depth >= DIMENSIONS_MAX {
            return Err(too_many_dimensions(depth + 1));
        }

        self.at += 1;

        // The first element decides how many dimensions there are: no later sub-array may be
        // deeper.
        if self.shape.len() <= depth {
            if !self.values.is_empty() {
                return Err(self.ragged());
            }
            self.shape.push(None);
        }
        Ok(())
    }

    /// Reads one pair of braces. The current character is the opening one.
    fn level(&mut self, depth: usize) -> SqlResult<()> {
        self.open(depth)?;

        let mut count = 0;
        let mut after_comma = false;
        // Sub-arrays and elements do not mix within a level.
        let mut nested = false;

        loop {
            self.skip_spaces();
            match self.peek() {
                None => return Err(malformed(self.input, "Unexpected end of input.")),
                // `{}` and `{{}}` are empty arrays, but `{1,}` is an error.
                Some('}') if !after_comma => break,
                Some(c) if c == '}' || c == self.delimiter => return Err(self.unexpected(c)),
                Some('{') if count > 0 && !nested => return Err(self.unexpected('{')),
                Some('{') => {
                    nested = true;
                    self.level(depth + 1)?;
                }
                Some(_) if nested => {
                    return Err(malformed(self.input, "Unexpected array element."));
                }
                Some(_) => {
                    // In `{{{1}},{2}}` the first sub-array is deeper than the second.
                    if self.shape.len() > depth + 1 {
                        return Err(self.ragged());
                    }
                    self.element()?;
                }
            }

            count += 1;
            self.skip_spaces();
            if !self.is_followed()? {
                break;
            }
            after_comma = true;

            self.at += 1;
        }
        self.at += 1;
        self.close(depth, count)
    }

    /// Whether a delimiter stands behind an element, and not the end of the level.
    fn is_followed(&self) -> SqlResult<bool> {
        match self.peek() {
            Some(c) if c == self.delimiter => Ok(true),
            Some('}') => Ok(false),
            Some('{') => Err(self.unexpected('{')),
            Some('"') => Err(malformed(self.input, "Unexpected array element.")),
            Some(_) => Err(malformed(self.input, "Unexpected array element.")),
            None => Err(malformed(self.input, "Unexpected end of input.")),
        }
    }

    fn close(&mut self, depth: usize, count: i32) -> SqlResult<()> {
        match self.shape[depth] {
            Some(length) if length != count => Err(self.ragged()),
            _ => {
                self.shape[depth] = Some(count);
                Ok(())
            }
        }
    }

    fn ragged(&self) -> SqlError {
        malformed(
            self.input,
            "Multidimensional arrays must have sub-arrays with matching dimensions.",
        )
    }
}

/// Reads `int2vector` and `oidvector`: numbers separated by spaces, with subscripts from 0.
pub(crate) fn parse_vector(type_oid: Oid, input: &str) -> SqlResult<Datum> {
    let element_oid = if type_oid == oid::INT2VECTOR { oid::INT2 } else { oid::OID };
    let values = input
        .split(is_space)
        .filter(|word| !word.is_empty())
        .map(|word| text::parse(SqlType::new(element_oid), word, &binary::plain_settings()))
        .collect::<SqlResult<Vec<_>>>()?;
    let dimensions = vec![ArrayDimension { length: values.len() as i32, lower_bound: 0 }];
    Ok(Datum::Array(Arc::new(Array { element_oid, dimensions, values })))
}
