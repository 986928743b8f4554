//! What is known about one configuration parameter, and how its values are checked.

use super::change::not_boolean;
use super::on_off;
use super::units::{factor, parse_integer, shown_span, units};
use std::fmt::Display;
use types::{PostgresVersion, SqlError, SqlResult, brief_float, sqlstate};

/// A configuration parameter.
#[derive(Clone, Copy, Debug)]
pub struct Parameter {
    pub name: &'static str,
    pub kind: Kind,
    pub(crate) context: Context,
    /// Value at start, in canonical form.
    pub default: &'static str,
    /// Sent to the client as ParameterStatus when it changes.
    pub(crate) is_reported: bool,
    pub category: &'static str,
    pub description: &'static str,
    /// The only version that lists it. SET and SHOW find it under both.
    version: Option<PostgresVersion>,
    works: bool,
}

/// Types of parameters.
#[derive(Clone, Copy, Debug)]
pub enum Kind {
    Bool,
    /// Lowest, highest, unit (empty without).
    Int(i64, i64, &'static str),
    /// Lowest, highest.
    Real(f64, f64),
    /// A time that need not be whole: lowest, highest, unit.
    Span(f64, f64, &'static str),
    Enum(&'static [&'static str]),
    Text,
    /// A role: see [`super::identity`].
    Role,
}

/// Who may change a parameter, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Context {
    User,
    Superuser,
    /// Any role, when a session begins.
    Backend,
    /// Only with the configuration file.
    Sighup,
    /// Only at start.
    Postmaster,
    /// No role: the server sets it.
    Internal,
}

pub(super) const fn p(
    name: &'static str,
    kind: Kind,
    context: Context,
    default: &'static str,
    is_reported: bool,
    category: &'static str,
    description: &'static str,
) -> Parameter {
    Parameter {
        name,
        kind,
        context,
        default,
        is_reported,
        category,
        description,
        // `only` and `works` change these.
        version: None,
        works: false,
    }
}

impl Parameter {
    pub(super) const fn only(self, version: PostgresVersion) -> Parameter {
        Parameter { version: Some(version), ..self }
    }

    pub(super) const fn works(self) -> Parameter {
        Parameter { works: true, ..self }
    }

    /// True if ShardDB acts on its value. Those of modules are listed only if it does.
    pub(super) fn has_effect(&self) -> bool {
        self.works || self.name.contains('.')
    }

    /// True if the client gets it as ParameterStatus.
    pub(super) fn is_reported_by(&self, version: PostgresVersion) -> bool {
        self.is_reported
            || version.is_18() && matches!(self.name, "search_path" | "scram_iterations")
    }

    /// Checks a value and brings it into canonical form: `on`/`off`, a number in the parameter's
    /// unit, a word of the enumeration.
    pub(crate) fn canonical(&self, value: &str) -> SqlResult<String> {
        match self.kind {
            Kind::Bool => parse_bool(value).map(on_off).ok_or_else(|| not_boolean(self.name)),
            Kind::Int(min, max, unit) => self.integer(value, min, max, unit),
            Kind::Real(min, max) => self.real(value, min, max, ""),
            Kind::Span(min, max, unit) => self.real(value, min, max, unit),
            Kind::Enum(words) => self.word(value, words),
            Kind::Text | Kind::Role => Ok(value.to_owned()),
        }
    }

    /// What SHOW prints for a canonical value: numbers with the largest unit that fits.
    pub fn shown(&self, canonical: &str) -> String {
        // What `random()` gives goes on from the seed, so none tells where it is.
        if self.name == "seed" {
            return "unavailable".to_owned();
        }
        let unit = match self.kind {
            Kind::Int(_, _, unit) => unit,
            Kind::Span(_, _, unit) => return shown_span(canonical, unit),
            Kind::Role => return super::identity::shown(canonical).to_owned(),
            _ => return canonical.to_owned(),
        };

        let Ok(number) = canonical.parse::<i64>() else { return canonical.to_owned() };

        if ["data_directory_mode", "log_file_mode"].contains(&self.name) {
            return format!("{number:04o}");
        }

        // PostgreSQL shows no unit behind 0 and negative numbers.
        if number <= 0 || unit.is_empty() {
            return canonical.to_owned();
        }

        let Some(base) = factor(unit, unit) else { return canonical.to_owned() };

        // The total is in the smallest of the units.
        let total = number.saturating_mul(base);

        // PostgreSQL counts some sizes in blocks of 8 kB, but never shows them so.
        let best =
            units(unit).iter().rev().find(|(name, f)| !name.starts_with('8') && total % f == 0);
        best.map_or_else(|| canonical.to_owned(), |(name, f)| format!("{}{name}", total / f))
    }

    /// True for `role` and `session_authorization`, which stand for a role.
    pub fn is_role(&self) -> bool {
        matches!(self.kind, Kind::Role)
    }

    /// False for those that only SHOW with their name tells.
    pub fn is_listed(&self, version: PostgresVersion) -> bool {
        self.version.is_none_or(|only| only == version)
            && !self.is_role()
            && !matches!(self.name, "is_superuser" | "seed")
    }

    /// Type name, unit, bounds and words, as `pg_settings` shows them.
    pub fn facts(
        &self,
    ) -> (&'static str, &'static str, Option<String>, Option<String>, &'static [&'static str]) {
        match self.kind {
            Kind::Bool => ("bool", "", None, None, &[]),
            Kind::Int(min, max, unit) => {
                ("integer", unit, Some(min.to_string()), Some(max.to_string()), &[])
            }
            Kind::Real(min, max) => {
                ("real", "", Some(brief_float(min)), Some(brief_float(max)), &[])
            }
            Kind::Span(min, max, unit) => {
                ("real", unit, Some(brief_float(min)), Some(brief_float(max)), &[])
            }
            Kind::Enum(words) => ("enum", "", None, None, words),
            Kind::Text | Kind::Role => ("string", "", None, None, &[]),
        }
    }

    /// Who may change it, in PostgreSQL's words.
    pub fn context_name(&self) -> &'static str {
        match self.context {
            Context::User => "user",
            Context::Superuser => "superuser",
            Context::Backend => "backend",
            Context::Sighup => "sighup",
            Context::Postmaster => "postmaster",
            Context::Internal => "internal",
        }
    }

    /// `invalid value for parameter`.
    pub(crate) fn invalid(&self, value: &str) -> SqlError {
        SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            format!("invalid value for parameter \"{}\": \"{value}\"", self.name),
        )
    }

    fn out_of_range<T: Display>(&self, value: &str, min: T, max: T) -> SqlError {
        let name = self.name;
        let message =
            format!("{value} is outside the valid range for parameter \"{name}\" ({min} .. {max})");
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
    }

    fn word(&self, value: &str, words: &[&str]) -> SqlResult<String> {
        let found = words.iter().find(|word| word.eq_ignore_ascii_case(value));
        match found {
            Some(word) => Ok((*word).to_owned()),
            // Enumerations with "on" take Boolean words as well.
            None => match parse_bool(value).filter(|_| words.contains(&"on")) {
                Some(on) => Ok(on_off(on)),
                None => Err(self
                    .invalid(value)
                    .with_hint(format!("Available values: {}.", words.join(", ")))),
            },
        }
    }

    fn integer(&self, value: &str, min: i64, max: i64, unit: &str) -> SqlResult<String> {
        let number = parse_integer(value, unit).ok_or_else(|| self.without_unit(value, unit))?;
        if number < min || number > max {
            let unit = if unit.is_empty() { String::new() } else { format!(" {unit}") };
            return Err(self.out_of_range(&format!("{number}{unit}"), min, max));
        }
        Ok(number.to_string())
    }

    /// The error for what is no number, or a number with a unit that is none of the parameter's.
    fn without_unit(&self, value: &str, unit: &str) -> SqlError {
        let error = self.invalid(value);
        let is_number = value.trim().starts_with(|c: char| c.is_ascii_digit());
        match units(unit).first().filter(|_| is_number) {
            Some(("us", _)) => error.with_hint(
                "Valid units for this parameter are \"us\", \"ms\", \"s\", \"min\", \"h\", and \"d\".",
            ),
            Some(_) => error.with_hint(
                "Valid units for this parameter are \"B\", \"kB\", \"MB\", \"GB\", and \"TB\".",
            ),
            None => error,
        }
    }

    fn real(&self, value: &str, min: f64, max: f64, unit: &str) -> SqlResult<String> {
        let value = value.trim();
        let digits = value.trim_end_matches(|c: char| c.is_ascii_alphabetic());
        let suffix = &value[digits.len()..];
        let factor = |name: &str| factor(name, unit).map(|factor| factor as f64);

        // A number without a unit is in the parameter's own.
        let scale = match suffix {
            "" => Some(1.0),
            suffix => factor(suffix).and_then(|from| Some(from / factor(unit)?)),
        };
        // Words like `inf` are numbers without a unit.
        let number = match scale {
            Some(scale) => digits.trim().parse::<f64>().ok().map(|number| number * scale),
            None => value.parse().ok(),
        };
        let number = number.ok_or_else(|| self.invalid(value))?;
        if !(min..=max).contains(&number) {
            let [number, min, max] = [number, min, max].map(brief_float);
            return Err(self.out_of_range(&number, min, max));
        }
        Ok(number.to_string())
    }
}

/// PostgreSQL's Boolean words and their unique abbreviations.
pub fn parse_bool(text: &str) -> Option<bool> {
    let text = text.trim().to_ascii_lowercase();

    // `o` is refused: it could be `on` or `off`.
    let is_start_of = |word: &str, least: usize| text.len() >= least && word.starts_with(&text);
    if text == "1" || is_start_of("true", 1) || is_start_of("yes", 1) || text == "on" {
        Some(true)
    } else if text == "0"
        || is_start_of("false", 1)
        || is_start_of("no", 1)
        || is_start_of("off", 2)
    {
        Some(false)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Parameter =
        p("statement_timeout", Kind::Int(0, 2147483647, "ms"), Context::User, "0", false, "", "");

    #[test]
    fn integers_take_units() {
        assert_eq!(MS.canonical("5s").unwrap(), "5000");
        assert_eq!(MS.canonical("1.5min").unwrap(), "90000");
        assert_eq!(MS.shown("90000"), "90s");
        assert_eq!(MS.shown("0"), "0");
        assert!(MS.canonical("5kB").is_err());
        assert_eq!(
            MS.canonical("-1").unwrap_err().message,
            "-1 ms is outside the valid range for parameter \"statement_timeout\" (0 .. 2147483647)"
        );
    }

    #[test]
    fn times_need_not_be_whole() {
        let kind = Kind::Span(0.0, 100.0, "ms");
        let delay = p("vacuum_cost_delay", kind, Context::User, "0", false, "", "");
        assert_eq!(delay.canonical("900us").unwrap(), "0.9");
        assert_eq!(delay.shown("80.1"), "80100us");
        assert_eq!(delay.shown("40"), "40ms");
        assert_eq!(delay.shown("0"), "0");
    }

    #[test]
    fn booleans_take_abbreviations() {
        assert_eq!(parse_bool("T"), Some(true));
        assert_eq!(parse_bool("of"), Some(false));
        assert_eq!(parse_bool("o"), None);
    }
}
