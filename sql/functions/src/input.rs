//! Functions about types that are named at run time: `pg_input_is_valid`, `to_regtypemod`, `pg_basetype`.

use crate::native::text_of;
use crate::{EvalContext, Function};
use types::oid::*;
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The error, if the input is to blame for it. A cancel, a lack of memory or a RAISE still ends the statement.
pub fn soft_error(result: SqlResult<Datum>) -> SqlResult<Option<SqlError>> {
    let Err(error) = result else { return Ok(None) };
    let is_soft =
        ["22", "23", "3F", "42", "54000"].iter().any(|class| error.code.0.starts_with(class));
    if is_soft && !error.is_raised && error.code != sqlstate::INSUFFICIENT_PRIVILEGE {
        Ok(Some(error))
    } else {
        Err(error)
    }
}

/// The arguments are a text and the name of a type.
fn input_error(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Option<SqlError>> {
    let ty = context.env.parse_type(text_of(&args[1])?)?;
    let read = types::text::parse(ty, text_of(&args[0])?, context.settings);
    if ty.oid == RECORD { Ok(read.err()) } else { soft_error(read) }
}

fn is_valid(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    Ok(Datum::Bool(input_error(args, context)?.is_none()))
}

/// The row of `pg_input_error_info`.
pub fn input_error_info(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Vec<Datum>> {
    let error = input_error(args, context)?;
    let fields = error.as_ref().map_or([None; 4], |own| {
        [Some(own.message.as_str()), own.detail.as_deref(), own.hint.as_deref(), Some(own.code.0)]
    });
    Ok(fields.map(|field| field.map_or(Datum::Null, |text| Datum::Text(text.into()))).into())
}

fn modifier(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    match context.env.parse_type(text_of(&args[0])?) {
        Err(error)
            if [sqlstate::UNDEFINED_OBJECT, sqlstate::INVALID_SCHEMA_NAME]
                .contains(&error.code) =>
        {
            Ok(Datum::Null)
        }
        found => found.map(|ty| Datum::Int4(ty.typmod)),
    }
}

fn base_type(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    // `regtype` shows a type that the database does not have as its number.
    let exists = |ty: Oid| match ty > types::BUILT_IN_MAX {
        true => context.env.reg_name(REGTYPE, ty).is_some_and(|name| name != ty.to_string()),
        false => types::type_by_oid(ty).is_some(),
    };
    Ok(match args[0] {
        Datum::Oid(ty) if exists(ty) => Datum::Oid(types::plain_type(SqlType::new(ty)).oid),
        _ => Datum::Null,
    })
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("pg_input_is_valid", &[TEXT, TEXT], BOOL, is_valid).stable(),
    Function::session("pg_input_error_info", &[TEXT, TEXT], RECORD).stable().columns(&[
        ("message", TEXT),
        ("detail", TEXT),
        ("hint", TEXT),
        ("sql_error_code", TEXT),
    ]),
    Function::new("to_regtypemod", &[TEXT], INT4, modifier).stable(),
    Function::new("pg_basetype", &[REGTYPE], REGTYPE, base_type).stable(),
];
