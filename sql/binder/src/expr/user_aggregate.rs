//! Aggregates that users have made. Their rows are gathered in an array, as `array_agg` does it; over that
//! the session runs the functions that the aggregate is made of.

use super::aggregate::{OverRows, ResolvedAggregate};
use super::arguments::Args;
use super::call::{CallName, is_aggregate, is_builtin};
use super::host_call::{concrete, with_variadic_array};
use super::resolve_call::{AnyFunction, Meaning, ResolvedCall};
use crate::Binder;
use crate::make::type_oids;
use crate::scope::Scope;
use grammar::ast;
use plan::HostFunction;
use plan::expr::Expr;
use std::sync::Arc;
use types::extension::spatial;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// True when a name is that of such an aggregate.
    pub(crate) fn is_user_aggregate(&self, name: &CallName) -> bool {
        self.host_functions_meant(name).iter().any(|function| function.is_aggregate())
    }

    /// A call of such a name. Plain functions may have it too, and then the arguments decide:
    /// `ST_Union(geometry)` is an aggregate, and `ST_Union(geometry[])` is none.
    pub(super) fn aggregate_or_function(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let has_plain = self.host_functions_meant(name).iter().any(|own| !own.is_aggregate());
        if has_plain && self.check_plain_call(call, name).is_ok() {
            let args = self.arguments(call, name, scope)?;
            let is_aggregate = matches!(self.resolve_call(name, args.clone())?,
                Meaning::Call(ResolvedCall { function: AnyFunction::Host(own), .. }) if own.is_aggregate());
            if !is_aggregate {
                return self.call(name, args);
            }
        }

        // If the arguments mean a plain function, the error tells what only an aggregate may have.
        self.aggregate(call, name, true, scope).map_err(|error| {
            match has_plain && error.code == sqlstate::WRONG_OBJECT_TYPE {
                true => self.check_plain_call(call, name).err().unwrap_or(error),
                false => error,
            }
        })
    }

    /// Whether a call means such an aggregate, and no built-in one of the same name: people make `min(uuid)`.
    pub(super) fn means_user_aggregate(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        args: &[Expr],
        star: bool,
    ) -> bool {
        if name.oid.is_some() || !is_builtin(name) || !is_aggregate(call, name) {
            return true;
        }

        // The one that takes the arguments as they are comes before those that need them converted.
        let types = type_oids(args);
        let built_in = self.aggregate_candidates(name, &types);
        if built_in.iter().all(|aggregate| aggregate.is_newer()) {
            return built_in.is_empty() || self.has_candidate(name, &args.to_vec().into());
        }
        if star || built_in.iter().any(|aggregate| aggregate.args == types.as_slice()) {
            return false;
        }
        let written = self.host_functions_named(name);
        written.iter().any(|function| function.is_aggregate() && function.args == types)
            || self.resolve_aggregate(name, args.to_vec(), star).is_err()
    }

    /// The aggregate that gathers the rows for one of these, and the function that the session runs
    /// over them.
    pub(super) fn gathering(
        &mut self,
        name: &CallName,
        args: Args,
    ) -> SqlResult<(ResolvedAggregate, OverRows)> {
        let (function, args) = self.gathered_arguments(name, args)?;
        if let Some(native) = native_code(&function, args.len()).filter(|_| !self.is_recording()) {
            self.note_called(function.oid);
            return Ok(((native, args, function.returns), None));
        }

        // The functions of the aggregate find the arguments of each row in a record.
        let row = self.unnamed_record(args);

        // `array_agg` has another form for arrays, which would join them. The one that takes any
        // other value is meant.
        let is_general = |aggregate: &&&functions::Aggregate| aggregate.args == [oid::ANYNONARRAY];
        let gather = functions::aggregates("array_agg").iter().find(is_general);
        let gather = gather.ok_or_else(|| SqlError::internal("there is no array_agg"))?;
        Ok(((*gather, vec![row], SqlType::new(oid::RECORD_ARRAY)), Some(function)))
    }

    /// The aggregate that takes these arguments, and the arguments in its types.
    fn gathered_arguments(
        &mut self,
        name: &CallName,
        args: Args,
    ) -> SqlResult<(Arc<HostFunction>, Vec<Expr>)> {
        let resolved = match self.resolve_call(name, args)? {
            Meaning::Call(resolved) => resolved,
            Meaning::Cast(_) => return Err(SqlError::internal("an aggregate is no cast")),
        };
        let AnyFunction::Host(function) = resolved.function else {
            return Err(SqlError::internal("an aggregate of a user is none of the program"));
        };

        if !function.is_aggregate() {
            let message = format!("{} is not an aggregate function", name.name);
            return Err(self.error_at(name.span, sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let (args, poly) = self.converted(resolved.args, &resolved.declared)?;

        // The functions of the aggregate see the values of a VARIADIC parameter as one array.
        let mut args = with_variadic_array(&function, args, resolved.is_repeated)?;
        if let Some(array) = args.pop_if(|_| function.variadic && self.is_recording()) {
            args.push(crate::deparse::record::labelled("VARIADIC ".to_owned(), array));
        }
        Ok((concrete(function, &args, &poly), args))
    }
}

/// The code of an aggregate of PostGIS. The script of the extension names it as the initial state.
fn native_code(function: &HostFunction, arguments: usize) -> Option<&'static functions::Aggregate> {
    let name = function.code.as_ref()?.states.as_ref()?.initial.as_deref()?;
    let native =
        functions::aggregates(name).first().filter(|_| name.starts_with(spatial::PREFIX))?;
    let fits =
        native.args.len() == arguments && native.returns == types::code_of(function.returns.oid);
    fits.then_some(native)
}
