//! The dialect for `sqlparser`'s tokenizer.

use sqlparser::dialect::{Dialect, PostgreSqlDialect};
use std::any::TypeId;

#[derive(Debug)]
pub(crate) struct Postgres;

/// What is not said otherwise is as `sqlparser` knows it.
const BASE: PostgreSqlDialect = PostgreSqlDialect {};

macro_rules! as_in_base {
    ($($feature:ident)*) => {
        $(fn $feature(&self) -> bool {
            BASE.$feature()
        })*
    };
}

impl Dialect for Postgres {
    fn dialect(&self) -> TypeId {
        TypeId::of::<PostgreSqlDialect>()
    }

    fn is_delimited_identifier_start(&self, c: char) -> bool {
        BASE.is_delimited_identifier_start(c)
    }

    fn is_identifier_start(&self, c: char) -> bool {
        BASE.is_identifier_start(c)
    }

    fn is_identifier_part(&self, c: char) -> bool {
        BASE.is_identifier_part(c)
    }

    fn is_custom_operator_part(&self, c: char) -> bool {
        BASE.is_custom_operator_part(c)
    }

    /// `escapes` reads them: the tokenizer knows no other escape character.
    fn supports_unicode_string_literal(&self) -> bool {
        false
    }

    as_in_base! {
        supports_geometric_types supports_nested_comments
        supports_non_decimal_integer_literals supports_numeric_literal_underscores
        supports_string_escape_constant supports_tilde_like_match_operator
    }
}
