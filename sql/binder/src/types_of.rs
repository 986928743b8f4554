//! Type names: from the grammar's [`DataType`] to [`SqlType`].

use crate::errors::{qualified_name, syntax_error, undefined_schema};
use crate::syntax::folded_parts;
use grammar::ast::{
    DataType, IntervalField, IntervalFields, ObjectName, TypeKeyword, TypeModifier, TypeName,
};
use plan::CatalogView;
use types::{SqlError, SqlResult, SqlType, array_of, oid, sqlstate, type_by_name};

/// The type that a type name stands for.
pub fn data_type(ty: &DataType, catalog: &dyn CatalogView) -> SqlResult<SqlType> {
    let element = match &ty.name {
        TypeName::Keyword(keyword) => standard_type(*keyword, &modifier_values(&ty.modifiers)?)?,
        TypeName::Interval(fields) => {
            interval_type(*fields, modifier_values(&ty.modifiers)?.first().copied())
        }
        TypeName::Named(name) => custom(name, &ty.modifiers, catalog)?,
    };
    if ty.is_array() { array(element) } else { Ok(element) }
}

/// The same for a name that a user has just written: its schema needs USAGE.
pub fn written_type(ty: &DataType, catalog: &dyn CatalogView) -> SqlResult<SqlType> {
    if let TypeName::Named(name) = &ty.name {
        check_schema_of(&folded_parts(name), catalog)?;
    }
    data_type(ty, catalog)
}

/// The schema in a qualified name needs USAGE.
pub fn check_schema_of(parts: &[String], catalog: &dyn CatalogView) -> SqlResult<()> {
    match parts {
        [.., schema, _] if schema != "pg_catalog" => catalog.check_schema(schema),
        _ => Ok(()),
    }
}

/// A type that is written with keywords.
fn standard_type(keyword: TypeKeyword, modifiers: &[i32]) -> SqlResult<SqlType> {
    let modifiers = match (keyword, modifiers) {
        (TypeKeyword::Float, [precision]) => return float(*precision),
        // `char` alone is `char(1)`, while `varchar` alone has no limit.
        (TypeKeyword::Bit | TypeKeyword::Char | TypeKeyword::Character, []) => &[1],
        _ => modifiers,
    };

    let name = keyword.catalog_name();
    let found = type_by_name(name).ok_or_else(|| missing(name))?.oid;
    Ok(SqlType::with_typmod(found, types::typmod::encode(found, modifiers)?))
}

/// A type by its own name: a built-in one, or one that the catalog knows.
fn named(schema: Option<&str>, name: &str, catalog: &dyn CatalogView) -> SqlResult<SqlType> {
    let is_built_in = schema.is_none_or(|schema| schema == "pg_catalog");
    let built_in = type_by_name(name).filter(|_| is_built_in).map(|info| info.oid);
    if let Some(found) = built_in.or_else(|| catalog.type_named(schema, name)) {
        // Such a type has no functions yet that could read its values.
        if types::own_base_type(found).is_some_and(|base| base.code == 0) {
            let message = format!("type \"{name}\" is only a shell");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        }
        return Ok(SqlType::new(found));
    }

    // A missing schema is told before a missing type.
    match schema {
        Some(schema) if !catalog.schema_exists(schema) => Err(undefined_schema(schema)),
        _ => Err(missing(&qualified_name(schema, name))),
    }
}

fn missing(name: &str) -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("type \"{name}\" does not exist"))
}

#[track_caller]
fn bad_modifier(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn float(precision: i32) -> SqlResult<SqlType> {
    match precision {
        ..=0 => Err(bad_modifier("precision for type float must be at least 1 bit")),
        // `float(24)` is a real. More bits need a double precision.
        1..=24 => Ok(SqlType::FLOAT4),
        25..=53 => Ok(SqlType::FLOAT8),
        _ => Err(bad_modifier("precision for type float must be less than 54 bits")),
    }
}

/// `interval day to second(2)`.
pub fn interval_type(fields: Option<IntervalFields>, precision: Option<i32>) -> SqlType {
    /// PostgreSQL's bits for the fields in the modifier.
    const BITS: [(IntervalField, i32); 6] = [
        (IntervalField::Year, 1 << 2),
        (IntervalField::Month, 1 << 1),
        (IntervalField::Day, 1 << 3),
        (IntervalField::Hour, 1 << 10),
        (IntervalField::Minute, 1 << 11),
        (IntervalField::Second, 1 << 12),
    ];
    const ALL_FIELDS: i32 = 0x7fff;
    const ALL_DIGITS: i32 = 0xffff;

    if fields.is_none() && precision.is_none() {
        return SqlType::INTERVAL;
    }

    let range = fields.map_or(ALL_FIELDS, |IntervalFields { first, last }| {
        BITS.iter().filter(|(field, _)| (first..=last).contains(field)).map(|(_, bit)| bit).sum()
    });
    let precision = precision.map_or(ALL_DIGITS, |digits| digits.clamp(0, 6));
    SqlType::with_typmod(oid::INTERVAL, (range << 16) | precision)
}

fn array(element: SqlType) -> SqlResult<SqlType> {
    // int[][] is int[]: dimensions are not part of the type.
    if types::element_of(element.oid).is_some() {
        return Ok(element);
    }
    match array_of(element.oid) {
        Some(array) => Ok(SqlType::with_typmod(array, element.typmod)),
        None => Err(missing(&format!("{element}[]"))),
    }
}

/// A type by its own name, with the modifiers that it may have by any name: `bpchar(3)`,
/// `pg_catalog.numeric(10,2)`.
fn custom(
    name: &ObjectName,
    modifiers: &[TypeModifier],
    catalog: &dyn CatalogView,
) -> SqlResult<SqlType> {
    let parts = folded_parts(name);
    let (schema, base) = match parts.as_slice() {
        [base] => (None, base.as_str()),
        [schema, base] => (Some(schema.as_str()), base.as_str()),
        _ => return Err(missing(&name.to_string())),
    };
    if let Some(oid) = grammar::referenced_object(base) {
        // The type of a relation's rows is known when it is first asked for.
        let oid = catalog.type_named(None, base).unwrap_or(oid);
        return modified(oid, modifiers);
    }
    // Serial types make sense only as columns, where CREATE TABLE takes them apart.
    let found = named(schema, base, catalog)?;
    if !modifiers.is_empty() && matches!(found.oid, oid::INT2 | oid::INT4 | oid::INT8) {
        let name = qualified_name(schema, base);
        return Err(syntax_error(format!("type modifier is not allowed for type \"{name}\"")));
    }
    modified(found.oid, modifiers)
}

fn modified(oid: types::Oid, modifiers: &[TypeModifier]) -> SqlResult<SqlType> {
    let word = |modifier: &TypeModifier| match modifier {
        TypeModifier::Number(text) | TypeModifier::String(text) => text.clone(),
        TypeModifier::Identifier(name) => name.folded().to_string(),
    };
    let typmod = match types::typmod::has_words(oid) {
        true => types::typmod::encode_words(oid, &Vec::from_iter(modifiers.iter().map(word))),
        false => types::typmod::encode(oid, &modifier_values(modifiers)?),
    };
    Ok(SqlType::with_typmod(oid, typmod?))
}

fn modifier_values(modifiers: &[TypeModifier]) -> SqlResult<Vec<i32>> {
    modifiers.iter().map(modifier_value).collect()
}

fn modifier_value(modifier: &TypeModifier) -> SqlResult<i32> {
    let TypeModifier::Number(digits) = modifier else {
        return Err(SqlError::invalid_text("integer", &modifier.to_string()));
    };
    digits.parse().map_err(|_| SqlError::text_out_of_range("integer", digits))
}
