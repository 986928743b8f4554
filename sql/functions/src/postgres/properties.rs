//! What PostgreSQL's catalog says of its operators, functions and casts: which of them give the same
//! result at any time and under any settings, and which equalities can be hashed.

use super::proc::{Proc, ProcKind, procs};
use super::{proc_by_oid, recorded};
use crate::{Function, Operator, Volatility};
use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;
use types::{Oid, SqlType, oid};

/// The operators that may be hashed.
static HASHABLE: LazyLock<HashSet<Oid>> = LazyLock::new(|| {
    let rows = columns("pg_operator", ["oid", "oprcanhash"]);
    let hashable = rows.filter(|[_, can_hash]| can_hash == "t");
    hashable.map(|[operator, _]| number(&operator)).collect()
});

/// The functions of operators.
static CODE: LazyLock<HashMap<Oid, Oid>> = LazyLock::new(|| {
    let rows = columns("pg_operator", ["oid", "oprcode"]);
    rows.map(|[operator, code]| (number(&operator), number(&code))).collect()
});

/// The functions of casts, 0 where the value stays as it is. Casts through text are left out.
static CASTS: LazyLock<HashMap<(Oid, Oid), Oid>> = LazyLock::new(|| {
    let rows = columns("pg_cast", ["castsource", "casttarget", "castfunc", "castmethod"]);
    let direct = rows.filter(|[_, _, _, method]| method != "i");
    direct.map(|[from, to, code, _]| ((number(&from), number(&to)), number(&code))).collect()
});

/// The functions that read the values of a type from text and write them.
static TEXTS: LazyLock<HashMap<Oid, [Oid; 2]>> = LazyLock::new(|| {
    let rows = columns("pg_type", ["oid", "typinput", "typoutput"]);
    rows.map(|[ty, input, output]| (number(&ty), [number(&input), number(&output)])).collect()
});

/// Some columns of a relation's rows.
fn columns<const N: usize>(relation: &str, names: [&str; N]) -> impl Iterator<Item = [String; N]> {
    let rows = recorded(relation);
    let places = names.map(|name| rows.as_ref().and_then(|rows| rows.column(name)));
    rows.into_iter().flatten().map(move |row| {
        places.map(|at| at.and_then(|at| row[at].as_deref()).unwrap_or_default().to_owned())
    })
}

fn number(text: &str) -> Oid {
    text.parse().unwrap_or(0)
}

/// True for an equality whose equal values have equal hashes. Types of extensions, which the catalog
/// does not know, have no other one.
pub fn is_hashable_operator(operator: &Operator) -> bool {
    operator.oid == 0 || HASHABLE.contains(&operator.oid)
}

/// True for a function that always gives the same result for arguments of these types.
pub fn is_immutable_function(function: &Function, args: &[SqlType]) -> bool {
    match function.proc {
        Some(proc) => is_immutable(proc.oid, args),
        None => function.volatility == Volatility::Immutable,
    }
}

/// The same for an operator.
pub fn is_immutable_operator(operator: &Operator, args: &[SqlType]) -> bool {
    match CODE.get(&operator.oid) {
        Some(code) => is_immutable(*code, args),
        None => operator.volatility == Volatility::Immutable,
    }
}

fn is_immutable(function: Oid, args: &[SqlType]) -> bool {
    let Some(proc) = proc_by_oid(function) else { return false };
    // These do no more than to cast their arguments to text: PostgreSQL looks into their bodies.
    let only_casts =
        matches!(proc.name, "textanycat" | "anytextcat" | "quote_literal" | "quote_nullable");

    // With a named zone it needs no setting, as PostgreSQL 16 has declared.
    let has_own_zone = proc.name == "date_trunc" && proc.args.len() == 3;
    proc.volatility == Volatility::Immutable
        || has_own_zone
        || only_casts && args.iter().all(|arg| is_immutable_cast(*arg, SqlType::TEXT))
}

/// The function behind an operator; 0 for one of an extension.
pub fn operator_function(operator: &Operator) -> Oid {
    CODE.get(&operator.oid).copied().unwrap_or(0)
}

/// The function behind a cast; 0 if there is none.
pub fn cast_function(from: SqlType, to: SqlType) -> Oid {
    CASTS.get(&(types::base_oid(from.oid), types::base_oid(to.oid))).copied().unwrap_or(0)
}

/// The function behind `name(…) OVER (…)` with so many arguments; 0 if there is none.
pub fn window_function(name: &str, arity: usize) -> Oid {
    static WINDOWS: LazyLock<Vec<&Proc>> =
        LazyLock::new(|| procs().iter().filter(|proc| proc.kind == ProcKind::Window).collect());
    let found = WINDOWS.iter().find(|proc| proc.name == name && proc.args.len() == arity);
    found.map_or(0, |proc| proc.oid)
}

/// How many functions a cast calls: none where the value stays as it is, two by way of text.
pub fn cast_calls(from: SqlType, to: SqlType) -> usize {
    let (from, to) = (types::base_oid(from.oid), types::base_oid(to.oid));
    match CASTS.get(&(from, to)) {
        Some(code) => usize::from(*code != 0),
        None if from == to => 1,
        None => 2,
    }
}

/// True for a cast whose result depends on the value alone, not on the time zone, for example.
pub fn is_immutable_cast(from: SqlType, to: SqlType) -> bool {
    // The value of a domain is one of the type below it.
    let (from, to) = (types::base_oid(from.oid), types::base_oid(to.oid));
    if from == to || from == oid::UNKNOWN {
        return true;
    }
    if let Some(code) = CASTS.get(&(from, to)) {
        return *code == 0 || is_immutable(*code, &[]);
    }

    // Arrays are cast element by element, rows field by field.
    if let (Some(from), Some(to)) = (types::element_of(from), types::element_of(to)) {
        return is_immutable_cast(SqlType::new(from), SqlType::new(to));
    }
    let is_row = |ty: Oid| ty == oid::RECORD || types::fields_of(ty).is_some();
    if is_row(from) && is_row(to) || types::multirange_of(from) == Some(to) {
        return true;
    }

    // All other casts write the value as text and read that.
    has_fixed_text(from, 1) && has_fixed_text(to, 0)
}

/// Whether text is always read as the same value of a type (0), or the other way round (1).
fn has_fixed_text(ty: Oid, way: usize) -> bool {
    match TEXTS.get(&ty) {
        Some(functions) => is_immutable(functions[way], &[]),
        // Of the types that are made at run time, those of extensions alone read and write without
        // a look at the catalog or the settings.
        None => types::type_by_oid(ty)
            .is_some_and(|info| !matches!(info.category, 'A' | 'C' | 'E' | 'P' | 'R')),
    }
}
