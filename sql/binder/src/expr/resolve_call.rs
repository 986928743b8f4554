//! Which function a call means: the built-in ones and those of the search path, by PostgreSQL's
//! rules.

use super::arguments::{Args, Fit, Parameters};
use super::call::{CallName, ambiguous, is_builtin, is_window, no_function};
use super::host_call::{coded_function, session_function};
use crate::Binder;
use crate::coerce::is_general;
use crate::deparse::record::WrittenArgs;
use crate::notes::Meaning as Noted;
use crate::record::field_at;
use crate::resolve::{self, Choice, Signature};
use crate::scope::Scope;
use functions::{Body, Function};
use plan::HostFunction;
use plan::expr::{Expr, ExprKind};
use std::sync::Arc;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// What a call means.
pub(crate) enum Meaning {
    /// A cast: `float8('1')`.
    Cast(Expr),
    /// A function.
    Call(ResolvedCall),
}

/// A function with its arguments in the order of its parameters.
pub(crate) struct ResolvedCall {
    pub(crate) function: AnyFunction,
    pub(crate) args: Vec<Expr>,
    /// What the arguments are declared as.
    pub(crate) declared: Vec<Oid>,
    /// The last parameter is given value by value, any number of times.
    pub(crate) is_repeated: bool,
    /// How the arguments were written, if somebody wants to print the call.
    pub(crate) written: Option<WrittenArgs>,
}

/// A function whose parameters take the arguments of the call.
struct Candidate {
    function: AnyFunction,
    fit: Fit,
    /// Another function of the same rank takes the very same arguments.
    is_ambiguous: bool,
}

fn signatures_of(candidates: &[Candidate]) -> Vec<Signature> {
    candidates.iter().map(|candidate| candidate.fit.signature.clone()).collect()
}

impl Binder<'_> {
    /// Those that take the arguments. Of two with the same types the first in the search path
    /// counts, and one that takes them as they are before one that repeats its last parameter.
    fn candidates(&self, functions: Vec<AnyFunction>, args: &Args) -> Vec<Candidate> {
        let mut out: Vec<Candidate> = Vec::new();
        for function in functions {
            let Some(fit) = args.fit(function.parameters(), |at| function.parameter(at)) else {
                continue;
            };
            let same = out.iter_mut().find(|other| other.fit.signature.args == fit.signature.args);
            let Some(other) = same else {
                out.push(Candidate { function, fit, is_ambiguous: false });
                continue;
            };

            let schemas = (schema_of(&other.function), schema_of(&function));
            match (other.fit.signature.expanded, fit.signature.expanded) {
                // The function whose schema comes first in the search path hides the other one.
                _ if schemas.0 != schemas.1 => {}
                (true, false) => *other = Candidate { function, fit, is_ambiguous: false },
                // `f(int, int)` hides `f(VARIADIC int[])`.
                (false, true) => {}
                _ => other.is_ambiguous = true,
            }
        }

        out
    }

    /// Whether a function of this name takes a row. A cast does not count.
    pub(crate) fn takes_row(&mut self, name: &CallName, row: &Expr) -> SqlResult<bool> {
        match self.resolve_call(name, vec![row.clone()].into()) {
            // A stored `t.f` has no place for the schema.
            Ok(Meaning::Call(ResolvedCall { function: AnyFunction::Builtin(own), .. })) => {
                Ok(!own.is_newer())
            }
            Ok(meaning) => Ok(matches!(meaning, Meaning::Call(_))),
            Err(error) if error.code == sqlstate::UNDEFINED_FUNCTION => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// What a call means.
    pub(crate) fn resolve_call(&mut self, name: &CallName, mut args: Args) -> SqlResult<Meaning> {
        // Drivers write `{? = call f(?)}` with a parameter for the result, which is no argument.
        if args.names.is_empty() {
            args.values
                .retain(|arg| !matches!(arg.kind, ExprKind::Param(_)) || arg.ty.oid != oid::VOID);
        }
        let actual = args.types();
        let mut candidates = self.candidates(self.functions_named(name), &args);
        let signatures = signatures_of(&candidates);

        // A type's name with one argument is a cast, unless a function takes exactly that type.
        let is_exact = signatures.iter().any(|s| !s.expanded && s.args == actual);
        if !is_exact
            && args.names.is_empty()
            && let Some(cast) = self.function_style_cast(name, &args.values)?
        {
            return Ok(Meaning::Cast(cast));
        }

        match self.choose(&signatures, &actual) {
            Choice::One(at) if candidates[at].is_ambiguous => {
                Err(self.place(ambiguous(&args.shown(name)), name.span))
            }
            Choice::One(at) => self.chosen(name, candidates.swap_remove(at), args),
            // Its native variants are shortcuts, which must not compete with PostgreSQL's one function.
            Choice::Ambiguous
                if name.name == "_pg_expandarray"
                    && is_builtin(name)
                    && let Some(at) =
                        signatures.iter().position(|own| own.args == [oid::ANYARRAY]) =>
            {
                self.chosen(name, candidates.swap_remove(at), args)
            }
            Choice::None => self
                .without_function(name, &args, Choice::None)
                .or_else(|error| self.newer_call(name, args, error)),
            choice => self.without_function(name, &args, choice),
        }
    }

    /// A call that fails with `error` in PostgreSQL 15 may mean a function of a later version.
    fn newer_call(&mut self, name: &CallName, args: Args, error: SqlError) -> SqlResult<Meaning> {
        let named = functions::lookup(&name.name);
        let newer = named
            .iter()
            .copied()
            .filter(|own| own.is_newer() && name.oid.is_none() && is_builtin(name));
        let mut candidates = self.candidates(newer.map(built_in).collect(), &args);
        match self.choose(&signatures_of(&candidates), &args.types()) {
            Choice::One(at) => {
                self.use_newer(name, named[0].name, &args.values)?;
                self.chosen(name, candidates.swap_remove(at), args)
            }
            Choice::Ambiguous => Err(self.place(ambiguous(&args.shown(name)), name.span)),
            Choice::None => Err(error),
        }
    }

    /// Whether a function or aggregate of a user, or a function of PostgreSQL 15, takes the arguments.
    pub(crate) fn has_candidate(&self, name: &CallName, args: &Args) -> bool {
        let candidates = self.candidates(self.functions_named(name), args);
        self.choose(&signatures_of(&candidates), &args.types()) != Choice::None
    }

    /// A call of the function that was chosen.
    fn chosen(&mut self, name: &CallName, candidate: Candidate, args: Args) -> SqlResult<Meaning> {
        let Candidate { function, fit, .. } = candidate;
        if let AnyFunction::Host(written) = &function
            && written.code.is_some()
        {
            self.note(name.span, name.end, || Noted::Function(written.oid, written.name.clone()));
        }
        // A default stands for the whole array.
        let last = function.types().len().saturating_sub(1);
        let is_repeated = fit.signature.expanded && fit.places.iter().any(|at| *at >= last);
        let written = self.is_recording().then(|| WrittenArgs::of(&function, &fit, &args));
        let (args, declared) = self.in_order(&function, fit, args)?;
        if let AnyFunction::Host(host) = &function {
            super::retention::check_unit(host, &args)?;
        }
        Ok(Meaning::Call(ResolvedCall { function, args, declared, is_repeated, written }))
    }

    /// What a call means for which no function is right: the field of a row, or an error.
    fn without_function(&self, name: &CallName, args: &Args, choice: Choice) -> SqlResult<Meaning> {
        // `f(row)`, where f is no function: the field f of the row.
        if let (None, [row]) = (&name.schema, args.values.as_slice())
            && let Some(row_type) = self.row_type(row.ty)
            && let Some(at) = self.field_place(row.ty.oid, &row_type, &name.name)
        {
            return Ok(Meaning::Cast(field_at(row.clone(), &row_type, at)));
        }

        // VARIADIC stands in front of a value that is no array.
        let is_array = |ty: &Oid| *ty == oid::UNKNOWN || types::element_of(*ty).is_some();
        if args.variadic
            && !args.types().last().is_some_and(is_array)
            && self.functions_named(name).iter().any(AnyFunction::takes_any)
        {
            let message = "VARIADIC argument must be an array";
            return Err(self.error_at(name.span, sqlstate::DATATYPE_MISMATCH, message));
        }

        // `rank()` exists, but not without OVER; `rank(3)` is an aggregate.
        if is_builtin(name) && is_window(&name.name) {
            let function = &name.name;
            let is_aggregate = !args.values.is_empty()
                && matches!(
                    function.as_str(),
                    "rank" | "dense_rank" | "percent_rank" | "cume_dist"
                );
            let message = match is_aggregate {
                true => format!("WITHIN GROUP is required for ordered-set aggregate {function}"),
                false => format!("window function {function} requires an OVER clause"),
            };
            return Err(self.error_at(name.span, sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if choice == Choice::None && self.is_missing_in_postgis(name) {
            let message = format!("function {} of PostGIS is not supported", args.shown(name));
            return Err(self.error_at(name.span, sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        Err(self.place(no_function(&args.shown(name), choice), name.span))
    }

    /// True if the name would be found, were the installed PostGIS complete.
    fn is_missing_in_postgis(&self, name: &CallName) -> bool {
        let catalog = self.context.catalog;
        types::extension::spatial::installed().is_some_and(|own| own.lacks(&name.name))
            && !catalog.host_functions(name.schema.as_deref(), "postgis_version").is_empty()
    }

    /// Arguments in the order of the parameters, with defaults for those that are left out.
    fn in_order(
        &mut self,
        function: &AnyFunction,
        fit: Fit,
        args: Args,
    ) -> SqlResult<(Vec<Expr>, Vec<Oid>)> {
        // Named arguments come in any order: `f(b => 1, a => 2)`.
        let count = function.types().len().max(args.values.len());
        let mut out: Vec<Option<(Expr, Oid)>> = vec![None; count];
        for ((place, value), ty) in fit.places.iter().zip(args.values).zip(fit.signature.args) {
            out[*place] = Some((value, ty));
        }

        let mut values = Vec::with_capacity(count);
        let mut declared = Vec::with_capacity(count);
        for (at, given) in out.into_iter().enumerate() {
            let (value, ty) = match given {
                Some(given) => given,
                None => self.default_argument(function, at)?,
            };
            values.push(value);
            declared.push(ty);
        }
        Ok((values, declared))
    }

    /// The default of a parameter, and the type of that.
    fn default_argument(&mut self, function: &AnyFunction, at: usize) -> SqlResult<(Expr, Oid)> {
        let Some(text) = function.default(at) else {
            return Err(SqlError::internal("an argument without a value"));
        };
        let mut ty = function.types()[at];
        let is_variadic = function.parameters().variadic && at + 1 == function.types().len();

        // A default is not printed, so its type is enough. Binding it may never end.
        let is_user_defined = matches!(function, AnyFunction::Host(host) if host.code.is_some());
        if self.is_recording() && self.default_depth > 0 && is_user_defined && !is_general(ty) {
            let ty = types::array_of(ty).filter(|_| is_variadic).unwrap_or(ty);
            return Ok((Expr::null(SqlType::new(ty)), ty));
        }

        let default = grammar::parse_expression(text)?;
        if self.default_depth >= crate::VIEW_DEPTH_MAX {
            return Err(grammar::too_deep());
        }

        self.default_depth += 1;
        let bound = self.in_stored(text, |binder| binder.expr(&default, &Scope::default()));
        self.default_depth -= 1;
        let bound = bound?;

        if is_variadic {
            ty = types::array_of(ty).unwrap_or(bound.ty.oid);
        }
        // A default of `1.0` for an integer is one by assignment.
        match is_general(ty) {
            true => Ok((bound, ty)),
            false => {
                let assign = |binder: &mut Self| binder.assign(bound, SqlType::new(ty), "default");
                Ok((self.in_stored(text, assign)?, ty))
            }
        }
    }
}

// Functions of any origin, and those that a name may mean.

/// A function of any origin.
#[derive(Clone, Debug)]
pub(crate) enum AnyFunction {
    /// Its code is in this program.
    Builtin(&'static Function),
    /// The session answers it.
    Host(Arc<HostFunction>),
}

impl AnyFunction {
    pub(crate) fn types(&self) -> &[Oid] {
        match self {
            AnyFunction::Builtin(function) => function.args,
            AnyFunction::Host(function) => &function.args,
        }
    }

    pub(super) fn parameters(&self) -> Parameters<'_> {
        let (variadic, defaults) = match self {
            AnyFunction::Builtin(f) => (f.variadic, f.proc.map_or(0, |proc| proc.defaults.len())),
            AnyFunction::Host(f) => (f.variadic, f.defaults.len()),
        };
        Parameters { types: self.types(), variadic, defaults }
    }

    /// True for a function whose last parameter is `VARIADIC "any"`.
    fn takes_any(&self) -> bool {
        self.parameters().variadic && self.types().last() == Some(&types::oid::ANY)
    }

    /// The name of a parameter.
    pub(super) fn parameter(&self, at: usize) -> &str {
        match self {
            AnyFunction::Builtin(f) => f.proc.and_then(|proc| proc.names.get(at).copied()),
            AnyFunction::Host(f) => f.names.get(at).map(String::as_str),
        }
        .unwrap_or_default()
    }

    /// The default of a parameter, as SQL.
    pub(super) fn default(&self, at: usize) -> Option<&str> {
        let defaults = match self {
            AnyFunction::Builtin(f) => f.proc?.defaults.as_slice(),
            AnyFunction::Host(f) => f.defaults.as_slice(),
        };
        let first = self.types().len() - defaults.len();
        defaults.get(at.checked_sub(first)?).map(String::as_str)
    }
}

impl Binder<'_> {
    /// The functions that a name may mean. The session's own come in place of declarations without
    /// code.
    fn functions_named(&self, name: &CallName) -> Vec<AnyFunction> {
        // A stored text names a function by its OID.
        if let Some(oid) = name.oid {
            let builtin = functions::function_by_oid(oid).map(built_in);
            let found = builtin.or_else(|| self.bound_function(oid).map(AnyFunction::Host));
            return found.into_iter().collect();
        }
        let mut host = self.host_functions_named(name);
        let builtin = match is_builtin(name) {
            true => functions::lookup(&name.name),
            false => &[],
        };

        // Any other name in it means what is built in, and so it does in the code of built-in functions. A CHECK
        // or an index would compute something else if the search path of the session decided.
        let is_of_server =
            self.active.last().is_some_and(|oid| functions::function_by_oid(*oid).is_some());
        let is_bound = self.is_stored || is_of_server;
        if is_bound
            && builtin.iter().any(|function| function.proc.is_some() && !function.is_newer())
        {
            host.retain(|function| function.code.is_none());
        }

        let mut out: Vec<AnyFunction> = Vec::with_capacity(builtin.len() + host.len());
        for function in builtin.iter().filter(|f| !f.is_newer() && !is_replaced(f, &host)) {
            out.push(built_in(function));
        }

        // `SET search_path = mine, pg_catalog` puts a function of a user in place of a built-in one.
        let mut first = 0;
        for function in host {
            let catalog = self.context.catalog;
            if function.code.is_some() && catalog.is_before_built_in(&function.schema) {
                out.insert(first, AnyFunction::Host(function));
                first += 1;
            } else {
                out.push(AnyFunction::Host(function));
            }
        }
        out
    }

    /// The functions of the session and of users that have this name.
    pub(super) fn host_functions_named(&self, name: &CallName) -> Vec<Arc<HostFunction>> {
        let mut named = self.context.catalog.host_functions(name.schema.as_deref(), &name.name);

        // A text with bindings has a reference for each user-defined function that it calls.
        if self.bindings.is_some() {
            named.retain(|function| function.code.is_none());
        }
        named
    }

    /// The same, or the one whose OID a stored text has in the name.
    pub(crate) fn host_functions_meant(&self, name: &CallName) -> Vec<Arc<HostFunction>> {
        match name.oid {
            Some(oid) => self.bound_function(oid).into_iter().collect(),
            None => self.host_functions_named(name),
        }
    }

    /// Whether any function has this name, whatever its parameters are.
    pub(crate) fn has_function(&self, name: &CallName) -> bool {
        !functions::lookup(&name.name).is_empty() || !self.host_functions_named(name).is_empty()
    }

    /// Chooses among overloads. Implicit casts of users count too.
    pub(super) fn choose(&self, signatures: &[Signature], actual: &[Oid]) -> Choice {
        resolve::choose(signatures, actual, &|from, to| self.casts_implicitly(from, to))
    }
}

/// A built-in function, which the session may have to run.
fn built_in(function: &'static Function) -> AnyFunction {
    match function.body {
        Body::Session => AnyFunction::Host(Arc::new(session_function(function))),
        // Some built-in functions are written in PL/pgSQL, and run like those of users.
        Body::Script(text) => {
            AnyFunction::Host(Arc::new(coded_function(function, "plpgsql", text)))
        }
        Body::Sql(text) if function.returns_set() => {
            AnyFunction::Host(Arc::new(coded_function(function, "sql", text)))
        }
        _ => AnyFunction::Builtin(function),
    }
}

/// Whether one of the session's own functions comes in place of a built-in one.
fn is_replaced(function: &Function, host: &[Arc<HostFunction>]) -> bool {
    let mut own = host.iter().filter(|h| h.code.is_none());
    // Further parameters of a declaration without code have defaults.
    let is_missing = matches!(function.body, Body::Missing);

    // A later version of PostgreSQL adds parameters under the same OID.
    let is_same = |h: &HostFunction| {
        function.args.starts_with(&h.args) || function.proc.is_some_and(|proc| proc.oid == h.oid)
    };
    own.any(|h| h.args == function.args || is_missing && is_same(h))
}

fn schema_of(function: &AnyFunction) -> &str {
    match function {
        AnyFunction::Builtin(_) => "pg_catalog",
        AnyFunction::Host(function) => &function.schema,
    }
}
