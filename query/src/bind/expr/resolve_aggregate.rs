//! Which aggregate a call means.

use super::arguments::Args;
use super::call::spread_all;
use super::call_name::CallName;
use super::plain_call::no_function;
use crate::bind::Binder;
use crate::bind::polymorphic::{check_known, polymorphic};
use crate::bind::resolve::{self, Choice};
use crate::plan::expr::Expr;
use functions::Aggregate;
use types::{Oid, SqlResult, SqlType, sqlstate};

/// An aggregate with its arguments and the type of its result.
pub(super) type ResolvedAggregate = (&'static Aggregate, Vec<Expr>, SqlType);

impl Binder<'_> {
    pub(super) fn resolve_aggregate(
        &mut self,
        name: &CallName,
        args: Vec<Expr>,
        star: bool,
    ) -> SqlResult<ResolvedAggregate> {
        let actual: Vec<Oid> = args.iter().map(|a| a.ty.oid).collect();

        // PostgreSQL has a message of its own for `count()`.
        if args.is_empty() && !star && name.name == "count" {
            return Err(self.error_at(
                name.span,
                sqlstate::WRONG_OBJECT_TYPE,
                "count(*) must be used to call a parameterless aggregate function",
            ));
        }

        let candidates: Vec<&'static Aggregate> = functions::aggregates(&name.name).to_vec();

        // A variadic aggregate competes with one parameter for each argument.
        let (signatures, declared) = spread_all(
            candidates
                .iter()
                .enumerate()
                .map(|(i, a)| (i, a.args, a.proc.is_some_and(|proc| proc.variadic != 0))),
            actual.len(),
        );

        let casts = |from, to| self.casts_implicitly(from, to);
        let choice = resolve::choose(&signatures, &actual, &casts);
        match choice {
            Choice::One(i) => {
                self.typed_aggregate(name, candidates[declared[i]], &signatures[i].args, args)
            }
            choice => {
                let shown = Args::from(args).shown(name);
                Err(self.place(no_function(&shown, choice), name.span))
            }
        }
    }

    /// An aggregate with its arguments in the types that it declares.
    fn typed_aggregate(
        &mut self,
        name: &CallName,
        function: &'static Aggregate,
        declared: &[Oid],
        args: Vec<Expr>,
    ) -> SqlResult<ResolvedAggregate> {
        if function.state.is_none() {
            return Err(self.place(function.missing(), name.span));
        }

        let actual: Vec<Oid> = args.iter().map(|a| a.ty.oid).collect();
        check_known(declared, &actual)?;

        // The parameters of many aggregates stand for any type, and the result's type
        // follows from the arguments.
        let poly = polymorphic(declared, &actual).unwrap_or_default();
        let mut bound = Vec::with_capacity(args.len());
        for (arg, &declared) in args.into_iter().zip(declared) {
            bound.push(self.argument(arg, declared, &poly)?);
        }
        let returns = poly.actual(function.returns).unwrap_or(function.returns);
        Ok((function, bound, SqlType::new(returns)))
    }
}
