//! Reads single fields of a text.

use crate::locale::FormatLocale;
use crate::{SqlError, SqlResult, sqlstate};

pub(super) struct Reader<'a> {
    pub(super) rest: &'a str,
    /// The field's name in the template, for errors.
    pub(super) name: &'a str,
    /// Whether a number has exactly as many digits as its field.
    pub(super) exact: bool,
    /// Whether the text has a minus sign in front that may belong to a zone.
    pub(super) after_minus: bool,
    /// Has the names of months and days.
    pub(super) locale: FormatLocale,
    pub(super) settings: &'a crate::Settings,
}

const FIXED_WIDTH_HINT: &str =
    "If your source string is not fixed-width, try using the \"FM\" modifier.";

impl Reader<'_> {
    pub(super) fn invalid(&self, shown: &str) -> SqlError {
        SqlError::new(
            sqlstate::INVALID_DATETIME_FORMAT,
            format!("invalid value \"{shown}\" for \"{}\"", self.name),
        )
    }

    fn too_short(&self, width: usize, available: usize) -> SqlError {
        SqlError::new(
            sqlstate::INVALID_DATETIME_FORMAT,
            format!("source string too short for \"{}\" formatting field", self.name),
        )
        .with_detail(format!("Field requires {width} characters, but only {available} remain."))
        .with_hint(FIXED_WIDTH_HINT)
    }

    /// Reads a number. `width` is what the field has in the template.
    pub(super) fn number(&mut self, width: usize) -> SqlResult<i64> {
        // Even `FX` allows blanks in front of a number.
        self.rest = self.rest.trim_start();
        let shown: String = self.rest.chars().take(width).collect();
        let available = shown.chars().count();

        // In `YYYYMMDD` only the widths tell where a number ends.
        if self.exact && available < width {
            return Err(self.too_short(width, available));
        }

        // A number of fixed width must not take the digits of the next field.
        let source = if self.exact { shown.as_str() } else { self.rest };
        let sign = usize::from(source.starts_with(['-', '+']));
        let digits = source[sign..].bytes().take_while(u8::is_ascii_digit).count();
        if digits == 0 {
            return Err(self.invalid(&shown).with_detail("Value must be an integer."));
        }

        let used = sign + digits;
        if self.exact && used < width {
            return Err(self
                .invalid(&shown)
                .with_detail(format!(
                    "Field requires {width} characters, but only {used} could be parsed."
                ))
                .with_hint(FIXED_WIDTH_HINT));
        }

        // PostgreSQL has 32 bits for each field.
        let value = source[..used].parse::<i32>().map_err(|_| {
            SqlError::new(
                sqlstate::DATETIME_FIELD_OVERFLOW,
                format!("value for \"{}\" in source string is out of range", self.name),
            )
            .with_detail("Value must be in the range -2147483648 to 2147483647.")
        })?;
        self.rest = &self.rest[used..];
        Ok(value.into())
    }

    /// Sets a value that another field may have set before, but not differently.
    pub(super) fn set(&self, slot: &mut i64, value: i64) -> SqlResult<()> {
        if *slot != 0 && *slot != value {
            return Err(SqlError::new(
                sqlstate::INVALID_DATETIME_FORMAT,
                format!("conflicting values for \"{}\" field in formatting string", self.name),
            )
            .with_detail("This value contradicts a previous setting for the same field type."));
        }
        *slot = value;
        Ok(())
    }

    pub(super) fn number_into(&mut self, width: usize, slot: &mut i64) -> SqlResult<()> {
        let value = self.number(width)?;
        self.set(slot, value)
    }

    /// Reads one of several words and returns which. Upper and lower case do not matter.
    pub(super) fn word<'w>(&mut self, words: impl IntoIterator<Item = &'w str>) -> SqlResult<i64> {
        for (at, word) in words.into_iter().enumerate() {
            let is_same = |head: &str| {
                head.eq_ignore_ascii_case(word)
                    || !word.is_ascii() && head.to_uppercase() == word.to_uppercase()
            };
            if self.rest.get(..word.len()).is_some_and(is_same) {
                self.rest = &self.rest[word.len()..];
                return Ok(at as i64);
            }
        }

        // The message shows the text up to the next space.
        let shown: String = self.rest.chars().take_while(|c| !c.is_whitespace()).collect();
        Err(self
            .invalid(&shown)
            .with_detail("The given value did not match any of the allowed values for this field."))
    }
}
