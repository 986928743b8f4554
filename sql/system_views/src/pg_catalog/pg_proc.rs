//! `pg_proc`: the functions of users. PostgreSQL's own are in `recorded`.

use crate::cell::{array, assignments, id, int2, letter, text, yes};
use crate::source::{Items, ScanRequest, source};
use catalog::{
    Function, FunctionKind, FunctionVolatility, Oid, Parallel, Parameter, ParameterMode,
};
use sql::access::acl_value;
use sql::common::values::vector;
use sql::resolve::statement_context::StatementContext;
use sql::routine::language::INTERNAL;
use std::sync::Arc;
use types::{Datum, oid};

/// OID of the language `internal`.
const LANGUAGE_INTERNAL: Oid = 12;
/// OIDs of the languages of users' functions.
const LANGUAGE_C: Oid = 13;
const LANGUAGE_SQL: Oid = 14;
const LANGUAGE_PLPGSQL: Oid = 13_563;
/// What a call is taken to cost, and a set to hold, when the declaration says nothing.
const USUAL_COST: f32 = 100.0;
const USUAL_ROWS: f32 = 1000.0;

source! {
    "pg_proc", Items::Now(written), |function: Arc<Function>, view| {
        oid => id(function.oid),
        proname => text(&function.name),
        pronamespace => id(function.schema),
        proowner => id(function.owner),
        proacl => acl_value(view, function.acl.as_ref()),
        prolang => id(match function.kind {
            FunctionKind::Aggregate => LANGUAGE_INTERNAL,
            _ if !function.symbol.is_empty() => LANGUAGE_C,
            _ if function.language == INTERNAL => LANGUAGE_INTERNAL,
            _ if function.language == "plpgsql" => LANGUAGE_PLPGSQL,
            _ => LANGUAGE_SQL,
        }),
        procost => number(function.cost.as_deref(), if function.language == INTERNAL || !function.symbol.is_empty() { 1.0 } else { USUAL_COST }),
        prorows => number(
            function.rows.as_deref(),
            if function.returns_set { USUAL_ROWS } else { 0.0 },
        ),
        provariadic => id(variadic(function)),
        prosupport => id(0),
        prokind => letter(match function.kind {
            FunctionKind::Function => 'f',
            FunctionKind::Procedure => 'p',
            FunctionKind::Aggregate => 'a',
        }),
        prosecdef => yes(function.is_security_definer),
        proleakproof => yes(function.is_leakproof),
        proisstrict => yes(function.is_strict),
        proretset => yes(function.returns_set),
        provolatile => letter(match function.volatility {
            FunctionVolatility::Volatile => 'v',
            FunctionVolatility::Stable => 's',
            FunctionVolatility::Immutable => 'i',
        }),
        proparallel => letter(match function.parallel {
            Parallel::Unsafe => 'u',
            Parallel::Restricted => 'r',
            Parallel::Safe => 's',
        }),
        pronargs => int2(function.inputs().count() as i16),
        pronargdefaults => int2(function.inputs().filter(|p| p.default.is_some()).count() as i16),
        prorettype => id(function.returns),
        proargtypes => vector(oid::OID, function.argument_types().into_iter().map(Datum::Oid).collect()),
        proallargtypes => all(function, has_modes(function), oid::OID, |p| Datum::Oid(p.ty.oid)),
        proargmodes => all(function, has_modes(function), oid::CHAR, |p| Datum::Char(p.mode.letter() as u8)),
        proargnames => all(
            function,
            function.parameters.iter().any(|p| !p.name.is_empty()),
            oid::TEXT,
            |p| text(&p.name),
        ),
        prosrc => text(match function.kind {
            FunctionKind::Aggregate => "aggregate_dummy",
            _ if function.is_sql_body => "",
            _ if !function.symbol.is_empty() => function.symbol.as_str(),
            _ => function.body.as_str(),
        }),
        probin => if function.symbol.is_empty() { Datum::Null } else { text(&function.library) },
        proconfig => assignments(&function.settings),
        prosqlbody => if function.is_sql_body { text(&function.body) } else { Datum::Null },
    }
}

/// Those of them that a query may ask about.
fn written(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<Arc<Function>> {
    if let Some(oids) = wanted.oids("oid") {
        let own = oids.iter().filter(|oid| !view.is_in_other_database(**oid));
        return own.filter_map(|oid| view.catalog.get::<Function>(*oid).cloned()).collect();
    }
    own_functions(view).cloned().collect()
}

/// The functions of the session's database.
pub(super) fn own_functions(view: &StatementContext) -> impl Iterator<Item = &Arc<Function>> {
    view.catalog.all::<Function>().filter(move |function| {
        let schema = view.catalog.schema(function.schema);
        schema.is_some_and(|schema| schema.database == view.shared.database)
    })
}

fn number(written: Option<&str>, usual: f32) -> Datum {
    Datum::Float4(written.and_then(|number| number.parse().ok()).unwrap_or(usual))
}

/// The type of a single value of the variadic parameter.
fn variadic(function: &Function) -> Oid {
    let last = function.inputs().find(|p| p.mode == ParameterMode::Variadic);
    last.map_or(0, |p| types::element_of(p.ty.oid).unwrap_or(p.ty.oid))
}

/// PostgreSQL lists modes only where a parameter is more than an input.
fn has_modes(function: &Function) -> bool {
    function.parameters.iter().any(|p| p.mode != ParameterMode::In)
}

/// Something of every parameter; NULL where it is not listed.
fn all(
    function: &Function,
    is_listed: bool,
    element: Oid,
    value: fn(&Parameter) -> Datum,
) -> Datum {
    if !is_listed {
        return Datum::Null;
    }
    array(element, function.parameters.iter().map(value).collect())
}
