//! Casts from text and to text as code that borrows its argument, so that a batch makes no datum of each text.

use crate::{Borrowing, Call, Code, Value};
use types::oid::*;
use types::{Oid, SqlResult, SqlType, compare, numeric, text};

/// The code of a cast that does nothing but call the input or output function of a common type, or round a `numeric`.
/// It is strict. [`crate::cast_value`] gives the same results, and knows all other casts.
pub fn cast_code(from: SqlType, to: SqlType) -> Option<Code> {
    let code: Borrowing = match (from.oid, to.oid) {
        (NUMERIC, NUMERIC) if from.typmod != to.typmod => rounded,
        _ if to.typmod >= 0 => return None,
        (BPCHAR, TEXT | VARCHAR) => trimmed,
        (from, TEXT | VARCHAR) if is_plain(from) => output,
        (TEXT | VARCHAR, NUMERIC) => |call| Ok(numeric::parse(call.args.text(0)?)?.into()),
        (TEXT | VARCHAR, to) if is_plain(to) || to == BOOL => input,
        _ => return None,
    };
    Some(Code::Borrowing(code))
}

/// True for types whose casts from and to text have no rules of their own.
fn is_plain(ty: Oid) -> bool {
    matches!(ty, INT2 | INT4 | INT8 | FLOAT4 | FLOAT8 | NUMERIC | UUID | BYTEA | JSON | JSONB)
        || matches!(ty, DATE | TIME | TIMESTAMP | TIMESTAMPTZ | INTERVAL)
}

/// Appends an argument of any type as its cast to text does, which writes booleans out.
pub(crate) fn push_as_text(call: &mut Call<'_>, at: usize) -> SqlResult<()> {
    let (ty, settings) = (call.args.type_of(at, call.context), call.context.settings);
    if is_plain(ty.oid) || matches!(ty.oid, TEXT | VARCHAR) {
        call.args.value(at).format(ty, settings, call.out);
        return Ok(());
    }

    let value = call.args.datum(at).into_owned();
    let text = types::cast::cast(value, ty, SqlType::TEXT, true, settings)?;
    call.out.push_str(crate::native::text_of(&text)?);
    Ok(())
}

fn output(mut call: Call<'_>) -> SqlResult<Value<'_>> {
    push_as_text(&mut call, 0)?;
    Ok(Value::Text(call.out))
}

fn input(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    text::parse(context.return_type, args.text(0)?, context.settings).map(Value::from)
}

/// The blanks that fill up a `char(n)` do not become part of a text.
pub(crate) fn trimmed(Call { args, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    Ok(Value::Text(compare::trim_pad(args.text(0)?)))
}

fn rounded(Call { args, context, .. }: Call<'_>) -> SqlResult<Value<'_>> {
    numeric::apply_typmod(&*args.numeric(0)?, context.return_type.typmod).map(Value::from)
}
