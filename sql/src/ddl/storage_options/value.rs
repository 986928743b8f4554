//! The values of storage parameters.

use super::invalid;
use super::known::Kind::{self, Bool, Int, Real, Word};
use crate::ddl::messages::invalid_option_value;
use crate::session::guc::parse_bool;
use sqlparser::ast::{Expr, Value};
use types::{SqlError, SqlResult};

pub(super) fn text_of(value: &Expr) -> String {
    match value {
        Expr::Value(value) => match &value.value {
            // `fillfactor = '70'` says the same as `fillfactor = 70`.
            Value::SingleQuotedString(text) => text.clone(),
            other => other.to_string(),
        },
        // `autovacuum_enabled = off` has a word as its value.
        Expr::Identifier(word) => word.value.to_ascii_lowercase(),
        other => other.to_string(),
    }
}

pub(super) fn check(name: &str, value: &str, kind: Kind) -> SqlResult<()> {
    let wrong = |kind| invalid_option_value(kind, name, value);
    let is_within = match kind {
        Bool if parse_bool(value).is_some() => true,
        Bool => return Err(wrong("boolean")),
        Word(words) if words.contains(&value) => true,
        Word(_) => return Err(wrong("enum")),
        Int(least, most) => {
            let number: i64 = value.parse().map_err(|_| wrong("integer"))?;
            (least..=most).contains(&number)
        }
        Real(least, most) => {
            let number: f64 = value.parse().map_err(|_| wrong("floating point"))?;
            (least..=most).contains(&number)
        }
    };

    match is_within {
        true => Ok(()),
        false => Err(out_of_bounds(name, value, kind)),
    }
}

fn out_of_bounds(name: &str, value: &str, kind: Kind) -> SqlError {
    // PostgreSQL shows the bounds of real numbers with six digits.
    let range = match kind {
        Int(least, most) => format!("\"{least}\" and \"{most}\""),
        Real(least, most) => format!("\"{least:.6}\" and \"{most:.6}\""),
        Bool | Word(_) => String::new(),
    };
    invalid(format!("value {value} out of bounds for option \"{name}\""))
        .with_detail(format!("Valid values are between {range}."))
}

#[cfg(test)]
mod tests {
    use super::super::known::FILL;
    use super::*;

    #[test]
    fn values_are_checked() {
        let error = |name, value, kind| check(name, value, kind).unwrap_err().message.clone();
        assert!(check("fillfactor", "70", FILL).is_ok());
        assert_eq!(
            error("fillfactor", "5", FILL),
            "value 5 out of bounds for option \"fillfactor\""
        );
        assert_eq!(
            error("fastupdate", "maybe", Bool),
            "invalid value for boolean option \"fastupdate\": maybe"
        );
    }
}
