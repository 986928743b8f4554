//! Which aggregate a call means.

use super::arguments::Args;
use super::call::spread_all;
use super::call_name::CallName;
use super::plain_call::no_function;
use crate::bind::Binder;
use crate::bind::make_expr::type_oids;
use crate::bind::resolve::Choice;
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
        let actual = type_oids(&args);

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

        match self.choose(&signatures, &actual) {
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

        // The parameters of many aggregates stand for any type, and the result's type
        // follows from the arguments.
        let (bound, poly) = self.converted(args, declared)?;
        let returns = poly.or_declared(function.returns);
        Ok((function, bound, SqlType::new(returns)))
    }
}
