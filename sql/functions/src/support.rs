//! What types and operator classes need besides their operators, callable by name as in PostgreSQL:
//! the text and binary forms of values (`int4out`, `textsend`), comparisons (`btint4cmp`), the
//! larger and the smaller of two values (`date_larger`).
//!
//! All types share this code. Which function plays which part, PostgreSQL's rows tell.

use crate::postgres::{Recorded, Value, recorded};
use crate::{Eval, EvalContext};
use std::cmp::Ordering;
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::LazyLock;
use types::{Datum, Oid, SqlResult, binary, compare, oid, text};

fn output(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let ty = context.arg_type(0, &args[0]);
    crate::native::text(text::to_string(&args[0], ty, context.settings))
}

fn input(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let text = crate::native::text_of(&args[0])?;
    text::parse(context.return_type, text, context.settings)
}

fn send(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let mut out = Vec::new();
    binary::encode(&args[0], context.arg_type(0, &args[0]), &mut out);
    Ok(Datum::Bytea(out.into()))
}

/// The order of the two arguments, as their type defines it.
fn order_of(args: &[Datum], context: &EvalContext<'_>) -> Ordering {
    compare::cmp_as(context.arg_type(0, &args[0]).oid, &args[0], &args[1])
}

fn compare_values(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let order = order_of(args, context);
    Ok(Datum::Int4(order as i32))
}

fn larger(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(extreme(args, context, Ordering::Greater))
}

fn smaller(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    Ok(extreme(args, context, Ordering::Less))
}

/// The value that lies further in a direction.
fn extreme(args: &[Datum], context: &EvalContext<'_>, direction: Ordering) -> Datum {
    let type_oid = context.arg_type(0, &args[0]).oid;
    let order = order_of(args, context);

    // Of equal values the second counts, but for `bpchar` the first: as in `min` and `max`.
    let is_first = order == direction || order.is_eq() && type_oid == oid::BPCHAR;
    args[usize::from(!is_first)].clone()
}

/// The code of the functions that play such a part, by their OIDs.
pub(super) fn code() -> HashMap<Oid, Eval> {
    let mut out: HashMap<Oid, Eval> = HashMap::new();
    let mut add = |function: Oid, eval: Eval| {
        // The catalog has 0 where a type has no such function.
        if function != 0 {
            out.insert(function, eval);
        }
    };

    // Types that are stored here and have a text form.
    for row in Rows::of("pg_type") {
        if types::type_by_oid(row.oid("oid")).is_some_and(|info| info.category != 'P') {
            add(row.oid("typoutput"), output);
            add(row.oid("typsend"), send);
            add(row.oid("typinput"), input);
        }
    }

    // The first support function of a btree class compares, here values of one type.
    for row in Rows::of("pg_amproc") {
        let is_same = row.oid("amproclefttype") == row.oid("amprocrighttype");
        let is_known = types::type_by_oid(row.oid("amproclefttype")).is_some();
        let is_comparison = is_btree(row.oid("amprocfamily")) && row.oid("amprocnum") == 1;
        if is_comparison && is_same && is_known {
            add(row.oid("amproc"), compare_values);
        }
    }

    // `max` goes on with the larger value, `min` with the smaller one.
    let names: HashMap<Oid, &str> =
        crate::postgres::procs().iter().map(|proc| (proc.oid, proc.name)).collect();
    for row in Rows::of("pg_aggregate") {
        match names.get(&row.oid("aggfnoid")) {
            Some(&"max") => add(row.oid("aggtransfn"), larger),
            Some(&"min") => add(row.oid("aggtransfn"), smaller),
            _ => {}
        }
    }
    for proc in crate::postgres::newer_procs() {
        match proc.name {
            "bytea_larger" | "record_larger" => add(proc.oid, larger),
            "bytea_smaller" | "record_smaller" => add(proc.oid, smaller),
            "any_value_transfn" => add(proc.oid, |args, _| Ok(args[0].clone())),
            _ => {}
        }
    }
    out
}

/// True for operator families of btree indexes.
fn is_btree(family: Oid) -> bool {
    const BTREE: Oid = 403;
    static FAMILIES: LazyLock<HashMap<Oid, Oid>> = LazyLock::new(|| {
        Rows::of("pg_opfamily").map(|row| (row.oid("oid"), row.oid("opfmethod"))).collect()
    });
    FAMILIES.get(&family) == Some(&BTREE)
}

/// Recorded rows whose columns are read by name.
struct Rows {
    names: Rc<HashMap<&'static str, usize>>,
    rows: Option<Recorded>,
}

struct Row {
    names: Rc<HashMap<&'static str, usize>>,
    values: Vec<Value>,
}

impl Rows {
    fn of(relation: &str) -> Rows {
        let rows = recorded(relation);
        let names = rows.iter().flat_map(Recorded::columns).zip(0..).collect();
        Rows { names: Rc::new(names), rows }
    }
}

impl Iterator for Rows {
    type Item = Row;

    fn next(&mut self) -> Option<Row> {
        let values = self.rows.as_mut()?.next()?;
        Some(Row { names: self.names.clone(), values })
    }
}

impl Row {
    fn oid(&self, column: &str) -> Oid {
        let value = self.names.get(column).and_then(|at| self.values.get(*at)?.as_deref());
        value.and_then(|value| value.parse().ok()).unwrap_or(0)
    }
}
