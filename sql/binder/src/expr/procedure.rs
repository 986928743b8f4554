//! CALL.

use super::arguments::Args;
use super::call::{CallName, call_name};
use super::host_call::with_variadic_array;
use super::resolve_call::{AnyFunction, Meaning, ResolvedCall};
use crate::Binder;
use crate::columns::column_ids;
use crate::make::type_oids;
use crate::query::Clause;
use crate::scope::Scope;
use grammar::ast::{self, Span};
use plan::expr::{ColId, Expr};
use plan::logical::{FunctionScan, FunctionSource, LogicalPlan};
use plan::{HostFunction, OutputColumn};
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Binder<'_> {
    /// `CALL p(…)`: a row with what the procedure writes to its parameters, if it does.
    pub(crate) fn call_procedure(
        &mut self,
        call: &ast::Function,
        scope: &Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Vec<(ColId, OutputColumn)>)> {
        let name = call_name(&call.name)?;
        self.check_function_schema(&name)?;
        self.check_plain_call(call, &name)?;
        let args = self.in_level(Clause::Call, |binder| binder.arguments(call, &name, scope))?;

        let (function, resolved) = self.resolve_procedure(&name, args)?;
        self.note_called(function.oid);

        let (function, args) = self.procedure_args(&function, resolved)?;

        // The result has a column for each parameter that the procedure writes to.
        let mut output = Vec::with_capacity(function.columns.len());
        for (name, ty) in &function.columns {
            output.push(self.new_output(name, *ty));
        }

        // The scan needs a column, even if the procedure returns nothing.
        let mut columns = column_ids(&output);
        if columns.is_empty() {
            columns.push(self.new_column(&function.name, function.returns));
        }

        let scan = FunctionScan {
            alias: function.name.clone(),
            source: FunctionSource::Host(Arc::new(function)),
            args,
            columns,
            ordinality: None,
            past: None,
        };
        Ok((LogicalPlan::Function(scan), output))
    }

    /// The values for a procedure, and the procedure as far as it takes them.
    fn procedure_args(
        &mut self,
        function: &HostFunction,
        resolved: ResolvedCall,
    ) -> SqlResult<(HostFunction, Vec<Expr>)> {
        // What it only writes to is no argument.
        let is_read = |at: &usize| !function.code.iter().any(|code| code.written.contains(at));
        let (args, poly) = self.converted(resolved.args, &resolved.declared)?;
        let args = with_variadic_array(function, args, resolved.is_repeated)?;
        let actual = |ty: types::SqlType| poly.actual(ty.oid).map_or(ty, types::SqlType::new);
        let kept: Vec<usize> = (0..args.len()).filter(is_read).collect();
        let args: Vec<_> = kept.iter().map(|at| args[*at].clone()).collect();

        // The session gets values only for the parameters that the procedure reads.
        let function = HostFunction {
            args: type_oids(&args),
            names: kept.iter().filter_map(|at| function.names.get(*at).cloned()).collect(),
            columns: function.columns.iter().map(|(n, ty)| (n.clone(), actual(*ty))).collect(),
            ..HostFunction::clone(function)
        };
        Ok((function, args))
    }

    fn resolve_procedure(
        &mut self,
        name: &CallName,
        args: Args,
    ) -> SqlResult<(Arc<HostFunction>, ResolvedCall)> {
        let shown = args.shown(name);
        let resolved = self.resolve_call(name, args).map_err(|error| {
            match error.code == sqlstate::UNDEFINED_FUNCTION {
                true if functions::aggregates(&name.name).is_empty() => about_procedure(error),
                true => self.not_a_procedure(&shown, name.span),
                false => error,
            }
        })?;

        // CALL takes procedures only, and `SELECT f()` functions only.
        if let Meaning::Call(resolved) = resolved
            && let AnyFunction::Host(function) = &resolved.function
            && function.is_procedure()
        {
            return Ok((function.clone(), resolved));
        }
        Err(self.not_a_procedure(&shown, name.span))
    }

    fn not_a_procedure(&self, shown: &str, span: Span) -> SqlError {
        self.error_at(span, sqlstate::WRONG_OBJECT_TYPE, format!("{shown} is not a procedure"))
            .with_hint("To call a function, use SELECT.")
    }
}

fn about_procedure(mut error: SqlError) -> SqlError {
    // The same words for another kind of routine.
    error.message = error.message.replacen("function", "procedure", 1);
    error.hint = error.hint.take().map(|hint| hint.replacen("function", "procedure", 1));
    error
}
