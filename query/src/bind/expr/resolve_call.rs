//! Which function a call means: the built-in ones and those of the search path, by PostgreSQL's
//! rules.

use super::arguments::{Args, Fit};
use super::call_name::{CallName, is_builtin, is_window};
use super::called::{Called, schema_of};
use super::plain_call::{ambiguous, no_function};
use super::written_call::WrittenArgs;
use crate::bind::Binder;
use crate::bind::castable::is_general;
use crate::bind::notes::Meaning as Noted;
use crate::bind::resolve::{Choice, Signature};
use crate::bind::row_fields::field_at;
use crate::bind::scope::Scope;
use crate::plan::expr::{Expr, ExprKind};
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// What a call means.
pub(crate) enum Meaning {
    /// A cast: `float8('1')`.
    Cast(Expr),
    /// A function.
    Call(Resolved),
}

/// A function with its arguments in the order of its parameters.
pub(crate) struct Resolved {
    pub(crate) function: Called,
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
    function: Called,
    fit: Fit,
    /// Another function of the same rank takes the very same arguments.
    is_ambiguous: bool,
}

impl Binder<'_> {
    /// Those that take the arguments. Of two with the same types the first in the search path
    /// counts, and one that takes them as they are before one that repeats its last parameter.
    fn candidates(&self, name: &CallName, args: &Args) -> Vec<Candidate> {
        let mut out: Vec<Candidate> = Vec::new();
        for function in self.functions_named(name) {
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
    pub(in crate::bind) fn takes_row(&mut self, name: &CallName, row: &Expr) -> SqlResult<bool> {
        match self.resolve_call(name, vec![row.clone()].into()) {
            Ok(meaning) => Ok(matches!(meaning, Meaning::Call(_))),
            Err(error) if error.code == sqlstate::UNDEFINED_FUNCTION => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// What a call means.
    pub(super) fn resolve_call(&mut self, name: &CallName, mut args: Args) -> SqlResult<Meaning> {
        // Drivers write `{? = call f(?)}` with a parameter for the result, which is no argument.
        if args.names.is_empty() {
            args.values
                .retain(|arg| !matches!(arg.kind, ExprKind::Param(_)) || arg.ty.oid != oid::VOID);
        }
        let actual = args.types();
        let mut candidates = self.candidates(name, &args);
        let signatures: Vec<Signature> =
            candidates.iter().map(|candidate| candidate.fit.signature.clone()).collect();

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
            choice => self.without_function(name, &args, choice),
        }
    }

    /// A call of the function that was chosen.
    fn chosen(&mut self, name: &CallName, candidate: Candidate, args: Args) -> SqlResult<Meaning> {
        let Candidate { function, fit, .. } = candidate;
        if let Called::Host(written) = &function
            && written.code.is_some()
        {
            self.note(name.span, name.end, || Noted::Function(written.oid, written.name.clone()));
        }
        // A default stands for the whole array.
        let last = function.types().len().saturating_sub(1);
        let is_repeated = fit.signature.expanded && fit.places.iter().any(|at| *at >= last);
        let written = self.is_recording().then(|| WrittenArgs::of(&function, &fit, &args));
        let (args, declared) = self.in_order(&function, fit, args)?;
        Ok(Meaning::Call(Resolved { function, args, declared, is_repeated, written }))
    }

    /// What a call means for which no function is right: the field of a row, or an error.
    fn without_function(&self, name: &CallName, args: &Args, choice: Choice) -> SqlResult<Meaning> {
        // `f(row)`, where f is no function: the field f of the row.
        if let (None, [row]) = (&name.schema, args.values.as_slice())
            && let Some(row_type) = self.row_type(row.ty)
            && let Some(at) = row_type.position(&name.name)
        {
            return Ok(Meaning::Cast(field_at(row.clone(), &row_type, at)));
        }

        // VARIADIC stands in front of a value that is no array.
        let is_array = |ty: &Oid| *ty == oid::UNKNOWN || types::element_of(*ty).is_some();
        if args.variadic
            && !args.types().last().is_some_and(is_array)
            && self.functions_named(name).iter().any(Called::takes_any)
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
        Err(self.place(no_function(&args.shown(name), choice), name.span))
    }

    /// Arguments in the order of the parameters, with defaults for those that are left out.
    fn in_order(
        &mut self,
        function: &Called,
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
    fn default_argument(&mut self, function: &Called, at: usize) -> SqlResult<(Expr, Oid)> {
        let Some(text) = function.default(at) else {
            return Err(SqlError::internal("an argument without a value"));
        };
        let default = grammar::parse_expression(text)?;

        // Places in it are none of the statement's, and the catalog keeps its text.
        let notes = self.notes.take();
        let outer = std::mem::replace(&mut self.is_stored, true);
        let bound = self.expr(&default, &Scope::default());
        (self.notes, self.is_stored) = (notes, outer);

        let bound = bound?;
        let mut ty = function.types()[at];
        if function.parameters().variadic && at + 1 == function.types().len() {
            ty = types::array_of(ty).unwrap_or(bound.ty.oid);
        }
        // A default of `1.0` for an integer is one by assignment.
        match is_general(ty) {
            true => Ok((bound, ty)),
            false => Ok((self.assign(bound, SqlType::new(ty), "default")?, ty)),
        }
    }
}
