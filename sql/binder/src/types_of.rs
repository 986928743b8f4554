//! Type names: from the grammar's [`DataType`] to [`SqlType`].

use crate::errors::{qualified_name, syntax_error, undefined_schema};
use crate::syntax::folded_parts;
use plan::CatalogView;
use sqlparser::ast::{
    ArrayElemTypeDef, CharacterLength, DataType, ExactNumberInfo, IntervalFields, ObjectName,
    TimezoneInfo, TypeModifier,
};
use types::{SqlError, SqlResult, SqlType, array_of, oid, sqlstate, type_by_name};

/// The type that a type name stands for.
pub fn data_type(ty: &DataType, catalog: &dyn CatalogView) -> SqlResult<SqlType> {
    Ok(match ty {
        // `char` alone is `char(1)`, while `varchar` alone has no limit.
        DataType::Character(len) | DataType::Char(len) => {
            bpchar(length(len.as_ref())?.or(Some(1)))?
        }
        DataType::CharacterVarying(len)
        | DataType::CharVarying(len)
        | DataType::Varchar(len)
        | DataType::Nvarchar(len) => varchar(length(len.as_ref())?)?,
        DataType::Uuid => SqlType::UUID,
        DataType::Bool | DataType::Boolean => SqlType::BOOL,
        DataType::Date => SqlType::DATE,
        DataType::Time(p, zone) => timed(*p, zone, oid::TIME, oid::TIMETZ)?,
        DataType::Timestamp(p, zone) => timed(*p, zone, oid::TIMESTAMP, oid::TIMESTAMPTZ)?,
        DataType::Interval { fields, precision } => interval(fields.as_ref(), *precision)?,
        DataType::JSON => SqlType::JSON,
        DataType::JSONB => SqlType::JSONB,
        DataType::Regclass => SqlType::new(oid::REGCLASS),
        DataType::Text => SqlType::TEXT,
        DataType::Bytea => SqlType::BYTEA,
        DataType::Bit(length) => bits(oid::BIT, length.or(Some(1)))?,
        DataType::BitVarying(length) | DataType::VarBit(length) => bits(oid::VARBIT, *length)?,
        DataType::Array(def) => array(def, catalog)?,
        DataType::Custom(name, modifiers) => custom(name, modifiers, catalog)?,
        DataType::Collate(inner, _) => data_type(inner, catalog)?,
        other => match number(other)? {
            Some(number) => number,
            // Names that mean something to other databases.
            None => named(None, &other.to_string().to_ascii_lowercase(), catalog)?,
        },
    })
}

/// The type of numbers that a type name stands for; `None` for the names of other types.
fn number(ty: &DataType) -> SqlResult<Option<SqlType>> {
    Ok(Some(match ty {
        DataType::Numeric(info) | DataType::Decimal(info) | DataType::Dec(info) => numeric(info)?,
        // `float(24)` is `real`, and `float(25)` is `double precision`.
        DataType::Float(ExactNumberInfo::Precision(p)) => float(*p)?,
        DataType::Float(_) | DataType::Float8 | DataType::Double(_) => SqlType::FLOAT8,
        DataType::DoublePrecision | DataType::Float64 => SqlType::FLOAT8,
        DataType::Real | DataType::Float4 | DataType::Float32 => SqlType::FLOAT4,
        DataType::SmallInt(None) | DataType::Int2(None) => SqlType::INT2,
        DataType::Int(None) | DataType::Integer(None) | DataType::Int4(None) => SqlType::INT4,
        DataType::BigInt(None) | DataType::Int8(None) => SqlType::INT8,
        // Integers have no modifiers: `int4(3)` is an error.
        DataType::Int2(Some(_)) | DataType::Int4(Some(_)) | DataType::Int8(Some(_)) => {
            return Err(modifier_not_allowed(ty));
        }
        _ => return Ok(None),
    }))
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

fn modifier_not_allowed(ty: &DataType) -> SqlError {
    let name = ty.to_string().to_ascii_lowercase();
    let name = name.split('(').next().unwrap_or_default();
    syntax_error(format!("type modifier is not allowed for type \"{name}\""))
}

#[track_caller]
fn bad_modifier(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// A length that is too large for a modifier stays too large for its type.
fn saturated(length: u64) -> i32 {
    i32::try_from(length).unwrap_or(i32::MAX)
}

fn length(len: Option<&CharacterLength>) -> SqlResult<Option<i32>> {
    match len {
        None | Some(CharacterLength::Max) => Ok(None),
        Some(CharacterLength::IntegerLength { length, .. }) => Ok(Some(saturated(*length))),
    }
}

/// Longest declared length of varchar and char, as in PostgreSQL.
const LENGTH_MAX: i32 = 10_485_760;

fn checked_length(name: &str, len: i32) -> SqlResult<i32> {
    if len < 1 {
        return Err(bad_modifier(format!("length for type {name} must be at least 1")));
    }
    if len > LENGTH_MAX {
        return Err(bad_modifier(format!("length for type {name} cannot exceed {LENGTH_MAX}")));
    }
    Ok(len)
}

fn varchar(len: Option<i32>) -> SqlResult<SqlType> {
    match len {
        None => Ok(SqlType::VARCHAR),
        Some(len) => Ok(SqlType::varchar(checked_length("varchar", len)?)),
    }
}

fn bpchar(len: Option<i32>) -> SqlResult<SqlType> {
    match len {
        None => Ok(SqlType::BPCHAR),
        Some(len) => Ok(SqlType::bpchar(checked_length("char", len)?)),
    }
}

fn bits(type_oid: u32, length: Option<u64>) -> SqlResult<SqlType> {
    let modifiers: Vec<i32> = length.map(saturated).into_iter().collect();
    Ok(SqlType::with_typmod(type_oid, types::typmod::encode(type_oid, &modifiers)?))
}

fn numeric(info: &ExactNumberInfo) -> SqlResult<SqlType> {
    let (precision, scale) = match info {
        ExactNumberInfo::None => return Ok(SqlType::NUMERIC),
        // `numeric(5)` has no digits behind the point.
        ExactNumberInfo::Precision(p) => (*p as i64, 0),
        ExactNumberInfo::PrecisionAndScale(p, s) => (*p as i64, *s),
    };

    if !(1..=1000).contains(&precision) {
        let message = format!("NUMERIC precision {precision} must be between 1 and 1000");
        return Err(bad_modifier(message));
    }
    if !(-1000..=1000).contains(&scale) {
        return Err(bad_modifier(format!("NUMERIC scale {scale} must be between -1000 and 1000")));
    }
    Ok(SqlType::numeric(precision as i32, scale as i32))
}

fn float(precision: u64) -> SqlResult<SqlType> {
    match precision {
        0 => Err(bad_modifier("precision for type float must be at least 1 bit")),
        // `float(24)` is a real. More bits need a double precision.
        1..=24 => Ok(SqlType::FLOAT4),
        25..=53 => Ok(SqlType::FLOAT8),
        _ => Err(bad_modifier("precision for type float must be less than 54 bits")),
    }
}

fn timed(
    precision: Option<u64>,
    zone: &TimezoneInfo,
    plain: u32,
    zoned: u32,
) -> SqlResult<SqlType> {
    let base = match zone {
        TimezoneInfo::None | TimezoneInfo::WithoutTimeZone => plain,
        TimezoneInfo::WithTimeZone | TimezoneInfo::Tz => zoned,
    };
    Ok(match precision {
        None => SqlType::new(base),
        // More digits than 6 are cut to 6, as PostgreSQL does with a warning.
        Some(p) => SqlType::with_typmod(base, p.min(6) as i32),
    })
}

/// PostgreSQL's bit for a field in an interval's modifier.
fn interval(fields: Option<&IntervalFields>, precision: Option<u64>) -> SqlResult<SqlType> {
    const YEAR: i32 = 1 << 2;
    const MONTH: i32 = 1 << 1;
    const DAY: i32 = 1 << 3;
    const HOUR: i32 = 1 << 10;
    const MINUTE: i32 = 1 << 11;
    const SECOND: i32 = 1 << 12;
    const ALL: i32 = 0x7fff;

    // Plain `interval` has no modifier.
    if fields.is_none() && precision.is_none() {
        return Ok(SqlType::INTERVAL);
    }

    let range = match fields {
        None => ALL,
        Some(IntervalFields::Year) => YEAR,
        Some(IntervalFields::Month) => MONTH,
        Some(IntervalFields::Day) => DAY,
        Some(IntervalFields::Hour) => HOUR,
        Some(IntervalFields::Minute) => MINUTE,
        Some(IntervalFields::Second) => SECOND,
        Some(IntervalFields::YearToMonth) => YEAR | MONTH,
        Some(IntervalFields::DayToHour) => DAY | HOUR,
        Some(IntervalFields::DayToMinute) => DAY | HOUR | MINUTE,
        Some(IntervalFields::DayToSecond) => DAY | HOUR | MINUTE | SECOND,
        Some(IntervalFields::HourToMinute) => HOUR | MINUTE,
        Some(IntervalFields::HourToSecond) => HOUR | MINUTE | SECOND,
        Some(IntervalFields::MinuteToSecond) => MINUTE | SECOND,
    };

    // In PostgreSQL's modifier, 0xffff stands for all digits.
    let precision = precision.map_or(0xffff, |p| p.min(6) as i32);
    Ok(SqlType::with_typmod(oid::INTERVAL, (range << 16) | precision))
}

fn array(def: &ArrayElemTypeDef, catalog: &dyn CatalogView) -> SqlResult<SqlType> {
    let element = match def {
        ArrayElemTypeDef::SquareBracket(inner, _)
        | ArrayElemTypeDef::AngleBracket(inner)
        | ArrayElemTypeDef::Parenthesis(inner)
        | ArrayElemTypeDef::ParenthesisNotNull(inner)
        | ArrayElemTypeDef::Qualified(inner, _) => data_type(inner, catalog)?,
        ArrayElemTypeDef::None => return Err(missing("array")),
    };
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
        let modifiers = modifiers.iter().map(modifier_value).collect::<Result<Vec<_>, _>>()?;
        return Ok(SqlType::with_typmod(oid, types::typmod::encode(oid, &modifiers)?));
    }
    // Serial types make sense only as columns, where CREATE TABLE takes them apart.
    let found = named(schema, base, catalog)?;
    let modifiers = modifiers.iter().map(modifier_value).collect::<Result<Vec<_>, _>>()?;
    Ok(SqlType::with_typmod(found.oid, types::typmod::encode(found.oid, &modifiers)?))
}

fn modifier_value(modifier: &TypeModifier) -> SqlResult<i32> {
    let TypeModifier::Number(digits, _) = modifier else {
        return Err(SqlError::invalid_text("integer", &modifier.to_string()));
    };
    digits.parse().map_err(|_| SqlError::text_out_of_range("integer", digits))
}
