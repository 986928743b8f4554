//! The pairs of names and values that `pg_restore_relation_stats` and `pg_restore_attribute_stats` take.

use crate::resolve::statement_context::StatementContext;
use crate::transaction::misplaced::warning;
use std::collections::BTreeMap;
use types::{Datum, Oid, SqlError, SqlResult, oid, sqlstate};

/// The names that a function knows, with their types.
pub(super) type Signature = &'static [(&'static str, Oid)];

/// The values that are not NULL. One that is wrong is left out with a warning, so that a restore goes on.
pub(super) struct Arguments<'a> {
    view: &'a StatementContext,
    pub(super) values: BTreeMap<&'static str, &'a Datum>,
    /// None was left out.
    pub(super) are_valid: bool,
}

impl<'a> Arguments<'a> {
    /// Values for the first names of a signature.
    pub(super) fn positional(
        view: &'a StatementContext,
        signature: Signature,
        args: &'a [Datum],
    ) -> Arguments<'a> {
        let named = signature.iter().map(|(name, _)| *name).zip(args);
        Arguments {
            view,
            values: named.filter(|(_, value)| !matches!(value, Datum::Null)).collect(),
            are_valid: true,
        }
    }

    pub(super) fn paired(
        view: &'a StatementContext,
        signature: Signature,
        args: &'a [Datum],
    ) -> SqlResult<Arguments<'a>> {
        let args = if let [Datum::Array(variadic)] = args { &variadic.values[..] } else { args };
        let (pairs, []) = args.as_chunks::<2>() else {
            return Err(SqlError::internal("variadic arguments must be name/value pairs")
                .with_hint(
                    "Provide an even number of variadic arguments that can be divided into pairs.",
                ));
        };

        let mut own = Arguments::positional(view, signature, &[]);
        for (at, [name, value]) in pairs.iter().enumerate() {
            let Datum::Text(name) = name else {
                let problem = if matches!(name, Datum::Null) {
                    "is null".to_owned()
                } else {
                    mismatch(name, oid::TEXT)
                };
                return Err(SqlError::internal(format!(
                    "name at variadic position {} {problem}",
                    2 * at + 1
                )));
            };
            match signature.iter().find(|(known, _)| known.eq_ignore_ascii_case(name)) {
                _ if matches!(value, Datum::Null) || name.eq_ignore_ascii_case("version") => {}
                Some(&(known, ty)) if type_of(value) == ty => _ = own.values.insert(known, value),
                Some((_, ty)) => own.warn(format!("argument \"{name}\" {}", mismatch(value, *ty))),
                None => own.warn(format!("unrecognized argument name: \"{name}\"")),
            }
        }
        Ok(own)
    }

    fn warn(&mut self, message: String) {
        self.are_valid = false;
        self.view.shared.notice(warning(sqlstate::WARNING, &message));
    }

    /// Leaves these out, if any of them is given.
    pub(super) fn reject(&mut self, names: &[&str], message: String) {
        let count = self.values.len();
        self.values.retain(|name, _| !names.contains(name));
        if self.values.len() < count {
            self.warn(message);
        }
    }

    /// Takes out a value that must be there.
    pub(super) fn required(&mut self, name: &str) -> SqlResult<&'a Datum> {
        self.values
            .remove(name)
            .ok_or_else(|| invalid(format!("argument \"{name}\" must not be null")))
    }

    pub(super) fn required_text(&mut self, name: &str) -> SqlResult<&'a str> {
        crate::routine::functions::text_arg(std::slice::from_ref(self.required(name)?), 0)
    }

    pub(super) fn number(&self, name: &str) -> Option<f32> {
        if let Datum::Float4(number) = self.values.get(name)? { Some(*number) } else { None }
    }
}

pub(super) fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

pub(super) fn type_of(value: &Datum) -> Oid {
    match value {
        Datum::Bool(_) => oid::BOOL,
        Datum::Int2(_) => oid::INT2,
        Datum::Int4(_) => oid::INT4,
        Datum::Int8(_) => oid::INT8,
        Datum::Float4(_) => oid::FLOAT4,
        Datum::Float8(_) => oid::FLOAT8,
        Datum::Numeric(_) => oid::NUMERIC,
        Datum::Text(_) => oid::TEXT,
        Datum::Oid(_) => oid::OID,
        Datum::Array(array) => types::array_of(array.element_oid).unwrap_or(oid::UNKNOWN),
        _ => oid::UNKNOWN,
    }
}

fn mismatch(value: &Datum, expected: Oid) -> String {
    format!(
        "has type {}, expected type {}",
        types::sql_name(type_of(value)),
        types::sql_name(expected)
    )
}
