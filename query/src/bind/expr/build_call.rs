//! Makes the expression of a call whose function is known.

use super::call_name::CallName;
use crate::bind::Binder;
use crate::bind::castable::category;
use crate::bind::errors::sets_not_allowed;
use crate::bind::make_expr::{function_call, type_oids};
use crate::bind::polymorphic::{Polymorphic, check_known, polymorphic};
use crate::plan::expr::{Expr, ExprKind};
use crate::plan::rel::FunctionSource;
use crate::print::tree::Form;
use functions::{Body, Function};
use types::{Oid, SqlResult, SqlType, oid};

impl Binder<'_> {
    pub(super) fn build_call(
        &mut self,
        function: &'static Function,
        declared: &[Oid],
        args: Vec<Expr>,
    ) -> SqlResult<Expr> {
        // `pg_typeof('a')` is `unknown`, although the literal is text for the function.
        let is_type_question = function.name == "pg_typeof";
        let literal = |arg: &Expr| {
            arg.ty.oid == types::oid::UNKNOWN && matches!(arg.kind, ExprKind::Const(_))
        };
        let literals: Vec<bool> = args.iter().map(literal).collect();
        let (mut bound, poly) = self.converted(args, declared)?;
        for (arg, _) in bound.iter_mut().zip(literals).filter(|(_, l)| *l && is_type_question) {
            arg.ty = SqlType::new(types::oid::UNKNOWN);
        }

        let returns = poly.or_declared(function.returns);
        // A record has the fields of the one that it stands for.
        let same = bound.iter().zip(declared).find(|(arg, declared)| {
            (returns, arg.ty.oid, **declared) == (oid::RECORD, oid::RECORD, oid::ANYELEMENT)
        });
        let ty = same.map_or(SqlType::new(returns), |(arg, _)| arg.ty);

        match function.body {
            Body::Missing => return Err(function.missing()),
            Body::Sql(text) => return self.builtin_in_sql(function, text, bound, ty),
            _ if function.returns_set() => {
                return self.set_call(FunctionSource::Set(function), bound, ty);
            }
            _ => {}
        }
        Ok(function_call(function, bound, ty))
    }

    /// Brings arguments to their declared types; what polymorphic types stand for.
    pub(super) fn converted(
        &mut self,
        args: Vec<Expr>,
        declared: &[Oid],
    ) -> SqlResult<(Vec<Expr>, Polymorphic)> {
        let actual = type_oids(&args);
        check_known(declared, &actual)?;
        let poly = polymorphic(declared, &actual).unwrap_or_default();
        let bound = args.into_iter().zip(declared);
        let bound = bound.map(|(arg, declared)| self.argument(arg, *declared, &poly));
        Ok((bound.collect::<Result<_, _>>()?, poly))
    }

    pub(super) fn set_call(
        &mut self,
        function: FunctionSource,
        args: Vec<Expr>,
        ty: SqlType,
    ) -> SqlResult<Expr> {
        // The fields of its records are known, so that `(f()).a` finds them.
        let ty = match function.row_type() {
            Some(row_type) if !row_type.fields.is_empty() && ty.oid == oid::RECORD => {
                self.record_type(row_type)
            }
            _ => ty,
        };

        // Equal calls are one column, so that they go through their values together.
        if let Some(known) = self.known_set(&function, &args) {
            return Ok(Expr::column(known, ty));
        }
        let column = self.new_column(function.name(), ty);
        self.record_form(column, || Form::Set(function.clone(), args.clone()));

        // Only in some clauses may one row become several.
        let Some(level) = self.levels.last_mut().filter(|l| l.clause.allows_sets()) else {
            return Err(sets_not_allowed(self.clause().words()));
        };
        level.sets.push((column, function, args));
        Ok(Expr::column(column, ty))
    }

    /// `float8('1')`: a type's name called with one argument is a cast.
    pub(super) fn function_style_cast(
        &mut self,
        name: &CallName,
        args: &[Expr],
    ) -> SqlResult<Option<Expr>> {
        if let Some(range) = self.range_call(name, args)? {
            return Ok(Some(range));
        }
        let [arg] = args else { return Ok(None) };
        let built_in = types::type_by_name(&name.name).filter(|info| info.name == name.name);
        let made = || self.context.catalog.type_named(name.schema.as_deref(), &name.name);
        let Some(to) = built_in.map(|info| info.oid).or_else(made) else { return Ok(None) };
        let to = SqlType::new(to);

        // The text of a row has to be asked for by a cast.
        if types::is_row_type(arg.ty.oid) && category(to.oid) == 'S' {
            return Ok(None);
        }

        // Without such a cast the name stays that of an unknown function.
        if !crate::bind::can_coerce(arg.ty.oid, to.oid, types::cast::CastContext::Explicit) {
            return Ok(None);
        }
        self.explicit(arg.clone(), to).map(Some)
    }
}
