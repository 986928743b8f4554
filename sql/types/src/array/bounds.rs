//! Reads the bounds in front of arrays: `[1:2][0:3]={…}`.

use super::reader::{Reader, malformed};
use super::{ArrayDimension, DIMENSIONS_MAX, check_bound, too_many_dimensions};
use crate::{SqlError, SqlResult, sqlstate};

impl Reader<'_> {
    /// `[1:2][0:3]=` in front of the braces.
    pub(super) fn bounds(&mut self) -> SqlResult<Vec<ArrayDimension>> {
        let mut bounds = Vec::new();
        while self.peek() == Some('[') {
            if bounds.len() == DIMENSIONS_MAX {
                return Err(too_many_dimensions(bounds.len() + 1));
            }

            // A subscript is only digits, so the next bracket closes this dimension.
            let close = self.input[self.at..]
                .find(']')
                .ok_or_else(|| malformed(self.input, "Missing \"]\" after array dimensions."))?;
            let inside = &self.input[self.at + 1..self.at + close];
            self.at += close + 1;
            bounds.push(self.dimension(inside)?);
            self.skip_spaces();
        }

        // The braces follow only behind `=`: `[0:1]={7,8}`.
        if !bounds.is_empty() {
            if self.peek() != Some('=') {
                return Err(malformed(self.input, "Missing \"=\" after array dimensions."));
            }
            self.at += 1;
            self.skip_spaces();
        }
        Ok(bounds)
    }

    fn dimension(&self, inside: &str) -> SqlResult<ArrayDimension> {
        let (lower, upper) = match inside.split_once(':') {
            Some((lower, upper)) => (lower, upper),
            // `[3]` is short for `[1:3]`.
            None => ("1", inside),
        };

        let missing =
            || malformed(self.input, "\"[\" must introduce explicitly-specified array dimensions.");

        // In 64 bits, because the length of `[-2147483648:2147483647]` does not fit 32.
        let lower: i64 = lower.trim().parse().map_err(|_| missing())?;
        let upper: i64 = upper.trim().parse().map_err(|_| missing())?;

        if upper < lower {
            return Err(SqlError::new(
                sqlstate::ARRAY_SUBSCRIPT_ERROR,
                "upper bound cannot be less than lower bound",
            ));
        }

        let length = upper.saturating_sub(lower).saturating_add(1);
        let length = i32::try_from(length).map_err(|_| missing())?;
        let lower_bound = i32::try_from(lower).map_err(|_| missing())?;
        check_bound(ArrayDimension { length, lower_bound })
    }
}
