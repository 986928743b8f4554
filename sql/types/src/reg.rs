//! `regclass` and its kin: numbers that print as names. Names need a catalog: the settings may bring
//! one for output; without, and on input, these are numbers (and built-in types by name), and the SQL
//! layer resolves the rest before it comes here.

use crate::oid::{self, Oid};
use crate::textsearch::config;
use crate::{
    Datum, Names, ObjectNames, Settings, SqlError, SqlResult, SqlType, int, sqlstate, text,
};
use std::sync::Arc;

/// Whether the type is one of the reg* types.
pub fn is_reg(type_oid: Oid) -> bool {
    matches!(
        type_oid,
        oid::REGPROC
            | oid::REGPROCEDURE
            | oid::REGOPER
            | oid::REGOPERATOR
            | oid::REGCLASS
            | oid::REGTYPE
            | oid::REGNAMESPACE
            | oid::REGROLE
            | oid::REGCOLLATION
            | oid::REGCONFIG
            | oid::REGDICTIONARY
    )
}

/// The text of a value as a descriptor keeps it. Objects appear as OIDs, so it is read without a catalog and survives a rename.
pub fn descriptor_text(value: &Datum, ty: SqlType) -> String {
    let settings = Settings { names: Some(Names(Arc::new(Numerals))), ..Settings::default() };
    text::to_string(value, ty, &settings)
}

/// Calls each object by its OID.
struct Numerals;

impl ObjectNames for Numerals {
    fn object_name(&self, _: Oid, object: Oid) -> Option<String> {
        Some(object.to_string())
    }

    fn domain_condition(
        &self,
        _: SqlType,
        _: &str,
        _: &Datum,
        _: &dyn Fn() -> SqlError,
    ) -> SqlResult<Datum> {
        Err(SqlError::internal("output checks no domain"))
    }
}

pub(crate) fn parse(input: &str, type_oid: Oid) -> SqlResult<u32> {
    // OID 0 is shown as `-`.
    if input == "-" {
        return Ok(0);
    }
    if !input.is_empty() && input.bytes().all(|b| b.is_ascii_digit()) {
        return int::parse_oid(input, "oid");
    }
    if matches!(type_oid, oid::REGCONFIG | oid::REGDICTIONARY) {
        return config::find(input, type_oid);
    }

    if type_oid == oid::REGTYPE {
        if let Some(info) = crate::type_by_name(&input.to_ascii_lowercase()) {
            return Ok(info.oid);
        }
        return Err(SqlError::new(
            sqlstate::UNDEFINED_OBJECT,
            format!("type \"{input}\" does not exist"),
        ));
    }

    // The SQL layer has already replaced the names that its catalog knows.
    Err(SqlError::new(sqlstate::UNDEFINED_TABLE, format!("relation \"{input}\" does not exist")))
}

pub(crate) fn format(value: u32, type_oid: Oid, settings: &Settings, out: &mut String) {
    // The catalog also knows the names of objects that are not built in.
    if let Some(names) = settings.names.as_ref().filter(|_| is_reg(type_oid))
        && let Some(name) = names.0.object_name(type_oid, value)
    {
        return out.push_str(&name);
    }

    match type_oid {
        oid::REGCONFIG | oid::REGDICTIONARY => match config::name_of(value, type_oid) {
            Some(name) => out.push_str(&name),
            None if value == 0 => out.push('-'),
            None => int::format(i64::from(value), out),
        },
        oid::REGTYPE if crate::type_by_oid(value).is_some() => {
            out.push_str(&crate::registry::sql_name(value));
        }
        // PostgreSQL shows OID 0, which is no object, as `-`.
        other if value == 0 && is_reg(other) => out.push('-'),
        _ => int::format(i64::from(value), out),
    }
}
