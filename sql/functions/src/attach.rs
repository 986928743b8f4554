//! Gives PostgreSQL's functions, operators and aggregates the code that is here. What it has no code
//! for is known all the same, so that a name means what it means there; what PostgreSQL does not
//! have follows at the end.

use super::postgres::{Proc, ProcKind, newer_procs, procs, recorded};
use super::registry::{declared_aggregates, declared_functions, declared_operators};
use super::signatures::{
    OperatorSignature, functions_by_signature, operator_signature, operators_by_signature,
    proc_signature, signature,
};
use super::{Aggregate, Body, Code, Eval, EvalContext, Function, Operator, support};
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};
use types::{Datum, Oid, SqlResult, SqlType, cast};

/// A row of `pg_operator`.
struct OperatorRow {
    oid: Oid,
    symbol: &'static str,
    left: Oid,
    right: Oid,
    returns: Oid,
    /// The function that computes it.
    code: Oid,
}

impl OperatorRow {
    fn signature(&self) -> OperatorSignature {
        (self.symbol, self.left, self.right)
    }
}

/// All functions.
pub(super) fn functions() -> Vec<Function> {
    let declared = functions_by_signature();
    let code = OtherCode::new();

    let functions =
        procs().iter().chain(newer_procs()).filter(|proc| proc.kind == ProcKind::Function);
    let mut out: Vec<Function> = functions
        .map(|proc| {
            // Code that was declared for just this function goes before all other.
            let function = match declared.get(&proc_signature(proc)) {
                Some(function) => **function,
                None => Function { body: code.of(proc), ..plain(proc) },
            };
            Function { proc: Some(proc), ..function }
        })
        .collect();

    // What is left is not in PostgreSQL.
    let known: HashSet<_> = out.iter().map(signature).collect();
    let own = declared_functions().filter(|f| !known.contains(&signature(f)));
    out.extend(own.copied());
    out
}

/// A function as its row describes it, without code.
fn plain(proc: &'static Proc) -> Function {
    Function {
        name: proc.name,
        args: &proc.args,
        variadic: proc.variadic != 0,
        returns: proc.returns,
        columns: &proc.columns,
        strict: proc.strict,
        volatility: proc.volatility,
        body: Body::Missing,
        proc: Some(proc),
    }
}

/// Code of functions that are not declared by themselves.
struct OtherCode {
    /// The code of operators, by the OIDs of their functions.
    operators: HashMap<Oid, Operator>,
    /// The functions of casts.
    casts: HashSet<Oid>,
    /// The functions of types and operator classes.
    support: HashMap<Oid, Eval>,
    /// Functions that PostgreSQL has under several names, `isparallel` and `lseg_parallel`: by the
    /// name of their code and the arguments.
    twins: HashMap<(&'static str, Vec<Oid>), Code>,
    /// Questions about privileges take a role, an object and a privilege in many forms.
    privileges: HashMap<&'static str, Code>,
}

impl OtherCode {
    fn new() -> OtherCode {
        let declared = functions_by_signature();
        let operators = code_of_operators();

        // Several functions may share code in C: `length` and `char_length` are both `textlen`.
        let twins = procs().iter().filter_map(|proc| {
            let function = declared.get(&proc_signature(proc));
            let operator = || operators.get(&proc.oid).and_then(|operator| operator.eval);
            let eval = function.and_then(|function| function.code()).or_else(operator)?;
            // An unescaped field is a part of the recorded text and lives as long as the process.
            let Cow::Borrowed(source) = proc.source else { return None };
            Some(((source, proc.args.clone()), eval))
        });

        // Such a function has several forms, which name the role and the object in different ways.
        // The same code serves them all.
        let is_privilege =
            |f: &&Function| f.name.ends_with("_privilege") || f.name == "pg_has_role";
        let privileges = declared_functions().filter(is_privilege);
        OtherCode {
            twins: twins.collect(),
            operators,
            casts: cast_functions(),
            support: support::code(),
            privileges: privileges.filter_map(|f| Some((f.name, f.code()?))).collect(),
        }
    }

    fn of(&self, proc: &'static Proc) -> Body {
        if let Some(eval) = self.operators.get(&proc.oid).and_then(|operator| operator.eval) {
            return Body::Scalar(eval);
        }
        // What PostgreSQL writes in SQL needs no code here: its body runs as it is.
        if let Some(sql) = proc.sql.as_deref() {
            return Body::Sql(sql);
        }
        if crate::cumulative::cells_of(proc.name).next().is_some() {
            return Body::Session;
        }
        match proc.name {
            "pg_control_checkpoint" => return Body::Session,
            "pg_stat_get_backend_idset" => {
                return Body::Sql("SELECT pid FROM pg_catalog.pg_stat_activity");
            }
            // No folder holds segments of WAL, and none waits for an archiver.
            "pg_ls_waldir" | "pg_ls_archive_statusdir" => {
                return Body::Set(|_, _| crate::set_rows::no_rows());
            }
            _ => {}
        }

        let is_known = |from: &Oid| cast::in_catalog(*from, proc.returns).is_some();

        let is_newer_cast = matches!(proc.name, "bytea" | "int2" | "int4" | "int8")
            && matches!(proc.args[..], [from] if cast::is_integer_bytes(from, proc.returns));
        if is_newer_cast
            || self.casts.contains(&proc.oid) && proc.args.first().is_some_and(is_known)
        {
            // The function of a cast does what the cast does, so it needs no code of its own.
            return Body::Scalar(Code::Datums(convert));
        }

        // `new` has kept only sources without escapes.
        let twin = match proc.source {
            Cow::Borrowed(source) => self.twins.get(&(source, proc.args.clone())),
            Cow::Owned(_) => None,
        };

        let other = self.support.get(&proc.oid).copied().map(Code::Datums).or(twin.copied());
        match other.or_else(|| self.privileges.get(proc.name).copied()) {
            Some(code) => Body::Scalar(code),
            None => Body::Missing,
        }
    }
}

/// `int4(2.5)`, `varchar('abc', 6, true)`: a cast, called by the name of its function.
fn convert(args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
    let from = context.arg_type(0, &args[0]);

    // The second argument is a modifier, for example the length of a `varchar`.
    let to = match args.get(1) {
        Some(Datum::Int4(modifier)) => SqlType::with_typmod(context.return_type.oid, *modifier),
        _ => SqlType::new(context.return_type.oid),
    };
    // The third argument of such a function says whether the cast was written.
    let explicit = !matches!(args.get(2), Some(Datum::Bool(false)));
    cast::cast(args[0].clone(), from, to, explicit, context.settings)
}

/// The functions that `pg_cast` names.
fn cast_functions() -> HashSet<Oid> {
    let Some(rows) = recorded("pg_cast") else { return HashSet::new() };
    let Some(function) = rows.column("castfunc") else { return HashSet::new() };
    rows.filter_map(|row| row[function].as_deref()?.parse().ok()).collect()
}

fn operator_rows() -> Vec<OperatorRow> {
    let Some(rows) = recorded("pg_operator") else { return Vec::new() };
    let names = ["oid", "oprname", "oprleft", "oprright", "oprresult", "oprcode"];
    let [oid, name, left, right, result, code] = names.map(|name| rows.column(name).unwrap_or(0));

    rows.map(|row| {
        let number = |at: usize| row[at].as_deref().and_then(|n| n.parse().ok()).unwrap_or(0);
        OperatorRow {
            oid: number(oid),
            // Symbols have no escapes, so each is a part of the recorded text.
            symbol: match row[name] {
                Some(Cow::Borrowed(symbol)) => symbol,
                _ => "",
            },
            // A prefix operator has 0 here.
            left: number(left),
            right: number(right),
            returns: number(result),
            code: number(code),
        }
    })
    .collect()
}

/// The declared operators by the OIDs of their functions.
fn code_of_operators() -> HashMap<Oid, Operator> {
    let declared = operators_by_signature();
    // An operator without declared code is left out.
    let found = |row: OperatorRow| declared.get(&row.signature()).map(|op| (row.code, **op));
    operator_rows().into_iter().filter_map(found).collect()
}

/// All operators. Those that are not declared take the code of their functions.
pub(super) fn operators(functions: &'static [Function]) -> Vec<Operator> {
    let mut declared = operators_by_signature();
    let by_oid: HashMap<Oid, &Function> = functions.iter().map(|f| (f.oid(), f)).collect();

    let mut out = Vec::new();
    for row in operator_rows() {
        // Code of the operator itself goes before that of its function.
        if let Some(operator) = declared.remove(&row.signature()) {
            out.push(Operator { oid: row.oid, ..*operator });
            continue;
        }
        let Some(function) = by_oid.get(&row.code) else { continue };
        // An operator without code stays known, so that its name means the same as in PostgreSQL.
        let eval = function.code();
        out.push(Operator {
            symbol: row.symbol,
            left: row.left,
            right: row.right,
            returns: row.returns,
            strict: function.strict,
            volatility: function.volatility,
            eval,
            oid: row.oid,
        });
    }

    // What is left is not in PostgreSQL.
    let own = declared_operators().filter(|op| declared.contains_key(&operator_signature(op)));
    out.extend(own.copied());
    out
}

/// All aggregates.
pub(super) fn aggregates() -> Vec<Aggregate> {
    let mut declared: HashMap<(&str, &[Oid]), &Aggregate> = declared_aggregates()
        .map(|aggregate| ((aggregate.name, aggregate.args), aggregate))
        .collect();

    let rows = procs().iter().chain(newer_procs()).filter(|proc| proc.kind == ProcKind::Aggregate);
    let mut out: Vec<Aggregate> = rows
        .map(|proc| match declared.remove(&(proc.name, &proc.args[..])) {
            Some(aggregate) => Aggregate { proc: Some(proc), ..*aggregate },
            // Known without code, so that the name means the same as in PostgreSQL.
            None => Aggregate {
                name: proc.name,
                args: &proc.args,
                returns: proc.returns,
                strict: false,
                splittable: false,
                state: None,
                proc: Some(proc),
            },
        })
        .collect();

    // What is left is not in PostgreSQL.
    let own = declared_aggregates().filter(|a| declared.contains_key(&(a.name, a.args)));
    out.extend(own.copied());
    out
}
