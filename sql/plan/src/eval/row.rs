//! Evaluation over one row.

use super::invoke::invoke;
use super::values::flat_array;
use super::{Env, Row};
use crate::expr::case_operand::{BIND, OPERAND};
use crate::expr::{Callee, Expr, ExprKind};
use functions::{Operator, cast_value};
use smallvec::SmallVec;
use std::cmp::Ordering;
use std::sync::Arc;
use types::{
    Array, ArrayDimension, Datum, Oid, Record, RowType, SqlError, SqlType, compare, sqlstate,
};

pub(super) type Result<T> = std::result::Result<T, SqlError>;

/// Evaluates an expression that reads no row.
pub fn eval_scalar(expr: &Expr, env: &Env<'_>) -> Result<Datum> {
    let none: &[Datum] = &[];
    eval_row(expr, none, env)
}

/// Evaluates several expressions that read no row.
pub fn eval_scalars(exprs: &[Expr], env: &Env<'_>) -> Result<Vec<Datum>> {
    exprs.iter().map(|expr| eval_scalar(expr, env)).collect()
}

/// Whether a condition is true for a row. NULL counts as false.
#[inline]
pub fn eval_condition<R: Row + ?Sized>(condition: &Expr, row: &R, env: &Env<'_>) -> Result<bool> {
    Ok(is_true(&eval_row(condition, row, env)?))
}

/// Evaluates an expression over a row.
pub fn eval_row<R: Row + ?Sized>(expr: &Expr, row: &R, env: &Env<'_>) -> Result<Datum> {
    match &expr.kind {
        ExprKind::Const(value) => Ok(value.clone()),
        ExprKind::Slot(at) => Ok(row.slot(*at)),
        ExprKind::Param(at) => parameter(*at, env),
        ExprKind::Outer(at) => outer_value(*at, env),
        ExprKind::Awaited { at, args, .. } => awaited(*at, args, row, env),
        ExprKind::Call(callee, args) => call(callee, args, expr.ty, row, env),
        ExprKind::Cast { arg, explicit } => {
            let value = eval_row(arg, row, env)?;
            convert(value, arg.ty, expr.ty, *explicit, env)
        }
        ExprKind::And(parts) => decide(parts, false, row, env),
        ExprKind::Or(parts) => decide(parts, true, row, env),
        ExprKind::Not(arg) => Ok(not(eval_row(arg, row, env)?)),
        ExprKind::IsNull(arg, negated) => {
            let value = eval_row(arg, row, env)?;
            Ok(Datum::Bool(is_null(&value, *negated)))
        }
        ExprKind::IsBool { arg, value, negated } => {
            Ok(is_bool(&eval_row(arg, row, env)?, *value, *negated))
        }
        ExprKind::Distinct { eq, args, negated } => distinct(eq, args, *negated, row, env),
        ExprKind::Case { whens, otherwise } => case(whens, otherwise.as_deref(), row, env),
        ExprKind::Coalesce(args) => coalesce(args, row, env),
        ExprKind::Extreme(greatest, args) => extreme(*greatest, args, expr.ty, row, env),
        ExprKind::NullIf(eq, args) => null_if(eq, args, row, env),
        ExprKind::AnyAll { op, arg, array, all } => quantified(op, arg, array, *all, row, env),
        ExprKind::InList { eq, arg, list, negated } => in_list(eq, arg, list, *negated, row, env),
        ExprKind::Array(elements, nested) => array(elements, *nested, expr.ty, row, env),
        ExprKind::Row(row_type, fields) => Ok(record(row_type, values(fields, row, env)?)),
        ExprKind::Subscript(value, indexes) => element(value, indexes, expr.ty.oid, row, env),
        ExprKind::Field(value, at) => Ok(field(&eval_row(value, row, env)?, *at)),
        // Lowering replaces these by slots and awaited values.
        ExprKind::Column(..) | ExprKind::Subquery(_) | ExprKind::Host(..) => {
            Err(SqlError::internal("an expression was not lowered"))
        }
    }
}

#[inline(never)]
fn awaited<R: Row + ?Sized>(at: usize, args: &[Expr], row: &R, env: &Env<'_>) -> Result<Datum> {
    let Some(calls) = env.calls.filter(|_| env.answers.is_called_often(at)) else {
        // An unknown answer ends this evaluation. `Cx::evaluate` finds it and begins again.
        return env.answers.get(at, values(args, row, env)?);
    };

    let mut values = SmallVec::<Datum, 4>::new();
    for arg in args {
        values.push(eval_row(arg, row, env)?);
    }
    calls.call(at, &mut values).ok_or_else(super::given_up)
}

#[inline]
fn parameter(at: usize, env: &Env<'_>) -> Result<Datum> {
    env.params
        .get(at)
        .cloned()
        .ok_or_else(|| SqlError::internal(format!("no value for parameter ${}", at + 1)))
}

#[inline]
fn outer_value(at: usize, env: &Env<'_>) -> Result<Datum> {
    env.outer.get(at).cloned().ok_or_else(|| SqlError::internal("no value for an outer reference"))
}

/// `IS [NOT] TRUE` and `IS [NOT] FALSE`.
#[inline]
fn is_bool(value: &Datum, wanted: bool, negated: bool) -> Datum {
    // `NULL IS TRUE` is false, and not NULL.
    let found = matches!(value, Datum::Bool(b) if *b == wanted);
    Datum::Bool(found != negated)
}

#[inline]
fn record(row_type: &Arc<RowType>, values: Vec<Datum>) -> Datum {
    Datum::Record(Arc::new(Record { row_type: row_type.clone(), values }))
}

/// A field of a record.
#[inline]
fn field(value: &Datum, at: usize) -> Datum {
    match value {
        Datum::Record(record) => record.values.get(at).cloned().unwrap_or(Datum::Null),
        _ => Datum::Null,
    }
}

/// Evaluates several expressions over a row.
#[inline]
pub fn values<R: Row + ?Sized>(exprs: &[Expr], row: &R, env: &Env<'_>) -> Result<Vec<Datum>> {
    exprs.iter().map(|expr| eval_row(expr, row, env)).collect()
}

fn call<R: Row + ?Sized>(
    callee: &Callee,
    args: &[Expr],
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    if let Some(operand) = env.case_operand
        && callee.is(&OPERAND)
    {
        return Ok(match args.get(1).map(|at| &at.kind) {
            Some(ExprKind::Const(Datum::Int4(at))) => field(operand, *at as usize),
            _ => operand.clone(),
        });
    }

    // Most calls have one or two arguments: no allocation for those.
    match args {
        [a] => invoke(callee, &[eval_row(a, row, env)?], &[a.ty], ty, env),
        [a, b] => {
            let values = [eval_row(a, row, env)?, eval_row(b, row, env)?];
            invoke(callee, &values, &[a.ty, b.ty], ty, env)
        }
        _ => call_with_list(callee, args, ty, row, env),
    }
}

/// Apart, so that its lists take no stack in the recursion over operators.
#[inline(never)]
fn call_with_list<R: Row + ?Sized>(
    callee: &Callee,
    args: &[Expr],
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let mut values = SmallVec::<Datum, 4>::with_capacity(args.len());
    for arg in args {
        values.push(eval_row(arg, row, env)?);
    }
    let types: SmallVec<SqlType, 4> = args.iter().map(|arg| arg.ty).collect();
    invoke(callee, &values, &types, ty, env)
}

#[inline]
fn operator(
    op: &'static Operator,
    values: [Datum; 2],
    args: &[Expr; 2],
    env: &Env<'_>,
) -> Result<Datum> {
    let types = [args[0].ty, args[1].ty];
    op.eval(&values, &env.context().typed(&types, SqlType::BOOL))
}

/// Converts a value; types whose text names objects ask the session.
pub(super) fn convert(
    value: Datum,
    from: SqlType,
    to: SqlType,
    explicit: bool,
    env: &Env<'_>,
) -> Result<Datum> {
    if let (Datum::Text(text), true) = (&value, types::is_reg(to.oid)) {
        // `'1259'::regclass` names an object by its number.
        if let Ok(number) = text.trim().parse::<u32>() {
            return Ok(Datum::Oid(number));
        }
        return match env.functions.reg_lookup(to.oid, text)? {
            Some(found) => Ok(Datum::Oid(found)),
            None => Err(env.functions.reg_missing(to.oid, text)),
        };
    }
    // Only strings need the name, and its search takes long.
    let is_string = || types::type_by_oid(to.oid).is_some_and(|t| t.category == 'S');
    if let Datum::Oid(object) = &value
        && types::is_reg(from.oid)
        && is_string()
    {
        // Built-in types are named without a catalog.
        if let Some(name) = env.functions.reg_name(from.oid, *object) {
            return Ok(Datum::Text(name.into()));
        }
    }
    cast_value(value, (from, to), explicit, env.settings, env.functions)
}

/// TRUE, not FALSE or NULL.
#[inline]
pub fn is_true(value: &Datum) -> bool {
    matches!(value, Datum::Bool(true))
}

/// IS [NOT] NULL.
pub(super) fn is_null(value: &Datum, negated: bool) -> bool {
    match value {
        // A row is null when all its fields are, and not null when none is.
        Datum::Record(row) if negated => row.values.iter().all(|f| !matches!(f, Datum::Null)),
        Datum::Record(row) => row.values.iter().all(|f| matches!(f, Datum::Null)),
        value => matches!(value, Datum::Null) != negated,
    }
}

fn not(value: Datum) -> Datum {
    match value {
        Datum::Bool(b) => Datum::Bool(!b),
        _ => Datum::Null,
    }
}

// Expressions over one row that compare or choose: AND and OR, CASE and its short forms, ANY and IN.
//
// `#[inline]` lets the compiler put these functions into `eval_row`, which runs for every row.

/// AND, which FALSE decides, or OR, which TRUE decides.
#[inline]
fn decide<R: Row + ?Sized>(parts: &[Expr], by: bool, row: &R, env: &Env<'_>) -> Result<Datum> {
    // A NULL does not end the loop, because a later part may still decide.
    let mut unknown = false;
    for part in parts {
        match eval_row(part, row, env)? {
            Datum::Bool(value) if value == by => return Ok(Datum::Bool(by)),
            Datum::Bool(_) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(!by) })
}

/// IS [NOT] DISTINCT FROM.
#[inline]
fn distinct<R: Row + ?Sized>(
    eq: &'static Operator,
    args: &[Expr; 2],
    negated: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let (a, b) = (eval_row(&args[0], row, env)?, eval_row(&args[1], row, env)?);

    // Unlike `=`, IS DISTINCT FROM takes two NULLs for the same.
    let same = match (&a, &b) {
        (Datum::Null, Datum::Null) => true,
        (Datum::Null, _) | (_, Datum::Null) => false,
        _ => is_true(&operator(eq, [a, b], args, env)?),
    };
    Ok(Datum::Bool(same == negated))
}

/// Only the chosen branch is evaluated: `CASE WHEN x <> 0 THEN 1 / x END` must not fail.
#[inline]
fn case<R: Row + ?Sized>(
    whens: &[(Expr, Expr)],
    otherwise: Option<&Expr>,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    if let [(Expr { kind: ExprKind::Call(callee, args), .. }, _), rest @ ..] = whens
        && callee.is(&BIND)
    {
        let operand = eval_row(&args[0], row, env)?;
        return case(rest, otherwise, row, &Env { case_operand: Some(&operand), ..*env });
    }

    for (when, then) in whens {
        if eval_condition(when, row, env)? {
            return eval_row(then, row, env);
        }
    }
    otherwise.map_or(Ok(Datum::Null), |otherwise| eval_row(otherwise, row, env))
}

/// Later values are computed only if they are needed: `COALESCE(1, 1 / 0)` is 1.
#[inline]
fn coalesce<R: Row + ?Sized>(args: &[Expr], row: &R, env: &Env<'_>) -> Result<Datum> {
    for arg in args {
        let value = eval_row(arg, row, env)?;
        if !matches!(value, Datum::Null) {
            return Ok(value);
        }
    }
    Ok(Datum::Null)
}

#[inline]
fn null_if<R: Row + ?Sized>(
    eq: &'static Operator,
    args: &[Expr; 2],
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let (a, b) = (eval_row(&args[0], row, env)?, eval_row(&args[1], row, env)?);
    let equal = is_true(&operator(eq, [a.clone(), b], args, env)?);
    Ok(if equal { Datum::Null } else { a })
}

#[inline]
fn extreme<R: Row + ?Sized>(
    greatest: bool,
    args: &[Expr],
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let wanted = if greatest { Ordering::Greater } else { Ordering::Less };
    let mut best = Datum::Null;
    for arg in args {
        let value = eval_row(arg, row, env)?;

        // GREATEST and LEAST ignore NULLs.
        if matches!(value, Datum::Null) {
            continue;
        }
        if matches!(best, Datum::Null) || compare::cmp_as(ty.oid, &value, &best) == wanted {
            best = value;
        }
    }

    Ok(best)
}

#[inline]
fn quantified<R: Row + ?Sized>(
    op: &'static Operator,
    arg: &Expr,
    array: &Expr,
    all: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let value = eval_row(arg, row, env)?;
    let Datum::Array(list) = eval_row(array, row, env)? else { return Ok(Datum::Null) };

    // An array that is the same for all rows is worth a table of its elements.
    // The set of elements answers `= ANY` and `<> ALL` only.
    if let Some(searched) = env.searched.filter(|_| is_fixed(array) && all == (op.symbol == "<>"))
        && let Some(members) = searched.members(op, &list)?
    {
        let is_found = members.contain(&value, op.left)?;
        return Ok(is_found.map_or(Datum::Null, |is_found| Datum::Bool(is_found != all)));
    }

    let types = [arg.ty, SqlType::new(list.element_oid)];
    let context = env.context().typed(&types, SqlType::BOOL);
    let mut unknown = false;
    for element in &list.values {
        match op.eval(&[value.clone(), element.clone()], &context)? {
            // One true comparison decides ANY, one false comparison decides ALL.
            Datum::Bool(b) if b != all => return Ok(Datum::Bool(b)),
            Datum::Bool(_) => {}
            // `1 = ANY (ARRAY[2, NULL])` is NULL.
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(all) })
}

/// Whether an expression names a value that is the same for all rows.
#[inline]
fn is_fixed(expr: &Expr) -> bool {
    use ExprKind::{Awaited, Const, Outer, Param};
    matches!(expr.kind, Const(_) | Param(_) | Outer(_) | Awaited { once: true, .. })
}

#[inline]
fn in_list<R: Row + ?Sized>(
    eq: &'static Operator,
    arg: &Expr,
    list: &[Expr],
    negated: bool,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let value = eval_row(arg, row, env)?;

    // Without elements the answer is known even for NULL.
    if matches!(value, Datum::Null) {
        return Ok(if list.is_empty() { Datum::Bool(negated) } else { Datum::Null });
    }

    // A NULL among the elements leaves the answer open unless another element is equal.
    let mut unknown = false;
    for item in list {
        let element = eval_row(item, row, env)?;
        let types = [arg.ty, item.ty];
        let context = env.context().typed(&types, SqlType::BOOL);
        match eq.eval(&[value.clone(), element], &context)? {
            Datum::Bool(true) => return Ok(Datum::Bool(!negated)),
            Datum::Bool(false) => {}
            _ => unknown = true,
        }
    }
    Ok(if unknown { Datum::Null } else { Datum::Bool(negated) })
}

// Arrays over one row: ARRAY[…] and subscripts.
//
// `#[inline]` lets the compiler put these functions into `eval_row`, which runs for every row.

#[inline]
fn array<R: Row + ?Sized>(
    elements: &[Expr],
    nested: bool,
    ty: SqlType,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let element_oid = types::element_of(ty.oid).unwrap_or(ty.oid);
    let values = values(elements, row, env)?;
    if !nested {
        return Ok(flat_array(element_oid, values));
    }

    array_of_arrays(element_oid, &values)
}

fn array_of_arrays(element_oid: Oid, values: &[Datum]) -> Result<Datum> {
    // `ARRAY[ARRAY[1, 2], ARRAY[3, 4]]`: all inner arrays must have the same shape.
    let mut inner: Option<Vec<ArrayDimension>> = None;
    let mut flat = Vec::new();
    let outer = values.len() as i32;
    for value in values {
        // NULL counts as an empty array.
        let (shape, values) = match value {
            Datum::Array(part) => (&part.dimensions[..], &part.values[..]),
            Datum::Null => (&[][..], &[][..]),
            _ => return Err(ragged()),
        };
        match &inner {
            Some(first) if *first != shape => return Err(ragged()),
            Some(_) => {}
            None => inner = Some(shape.to_vec()),
        }
        flat.extend(values.iter().cloned());
    }

    // An array of empty arrays is `{}`, without dimensions.
    if flat.is_empty() {
        return Ok(flat_array(element_oid, flat));
    }
    let mut dimensions = vec![ArrayDimension { length: outer, lower_bound: 1 }];
    dimensions.extend(inner.unwrap_or_default());
    Ok(Datum::Array(Arc::new(Array { element_oid, dimensions, values: flat })))
}

fn ragged() -> SqlError {
    SqlError::new(
        sqlstate::ARRAY_SUBSCRIPT_ERROR,
        "multidimensional arrays must have array expressions with matching dimensions",
    )
}

/// `array[i][j]`.
#[inline]
fn element<R: Row + ?Sized>(
    array: &Expr,
    indexes: &[Expr],
    ty: Oid,
    row: &R,
    env: &Env<'_>,
) -> Result<Datum> {
    let array = eval_row(array, row, env)?;
    let mut at = SmallVec::<i32, 4>::new();
    for index in indexes {
        match eval_row(index, row, env)? {
            Datum::Int4(i) => at.push(i),
            // `a[NULL]` is NULL.
            _ => return Ok(Datum::Null),
        }
    }
    Ok(subscript(&array, &at, ty))
}

/// An element by subscripts; NULL when there are too few or they are out of bounds.
fn subscript(value: &Datum, indexes: &[i32], element: Oid) -> Datum {
    let array = match (value, indexes) {
        (Datum::Array(array), _) => array,
        // `(point '(1,2)')[0]` is 1.
        (Datum::Bytea(shape), [at]) => {
            return types::geometry::element(shape, element, *at).unwrap_or(Datum::Null);
        }
        _ => return Datum::Null,
    };

    // `matrix[1]` names no element of a matrix.
    if array.dimensions.len() != indexes.len() {
        return Datum::Null;
    }

    // The elements are stored row by row.
    let mut at = 0usize;
    for (dimension, &index) in array.dimensions.iter().zip(indexes) {
        let offset = i64::from(index) - i64::from(dimension.lower_bound);
        if offset < 0 || offset >= i64::from(dimension.length) {
            return Datum::Null;
        }
        at = at * dimension.length as usize + offset as usize;
    }
    array.values.get(at).cloned().unwrap_or(Datum::Null)
}
