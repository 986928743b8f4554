//! COALESCE and its kin, words like `current_date`.

use super::call::CallName;
use super::comparison::two;
use crate::Binder;
use crate::coerce::is_polymorphic;
use crate::deparse::tree::Form;
use crate::scope::Scope;
use grammar::ast::{self, Span, Spanned};
use plan::expr::{Expr, ExprKind};
use types::{Datum, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// COALESCE, NULLIF, GREATEST, LEAST and what else looks like a call but has rules of its own.
    pub(super) fn keyword_call(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Option<Expr>> {
        match name.name.as_str() {
            "coalesce" => self.coalesce(call, scope).map(Some),
            "greatest" | "least" => self.extreme(call, name.name == "greatest", scope).map(Some),
            "nullif" => self.null_if(call, name, scope).map(Some),
            // Released versions take these for calls, also with quotes or a schema, and have stored them so.
            "row" => {
                let items: Vec<_> = call.args.iter().map(|arg| arg.value.clone()).collect();
                self.row(&items, scope).map(Some)
            }
            "current_time" | "current_timestamp" | "localtime" | "localtimestamp" => {
                match self.call_args(call, scope)?.as_slice() {
                    [Expr { kind: ExprKind::Const(Datum::Int4(digits)), .. }] => {
                        self.moment(&name.name, *digits).map(Some)
                    }
                    _ => Ok(None),
                }
            }
            "merge_action" => self.merge_action(call, name),
            "grouping" => self.grouping_call(call, name, scope).map(Some),
            _ => Ok(None),
        }
    }

    /// `merge_action()`, unless a function of a user may be meant.
    fn merge_action(&mut self, call: &ast::Function, name: &CallName) -> SqlResult<Option<Expr>> {
        if !call.args.is_empty() || self.has_function(name) {
            return Ok(None);
        }
        self.check_plain_call(call, name)?;
        let Some(column) = self.facts.merge_action else {
            let message =
                "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command";
            return Err(self.error_at(name.span, types::sqlstate::SYNTAX_ERROR, message));
        };
        self.use_newer(name, "merge_action", &[])?;
        Ok(Some(self.column_expr(column)))
    }

    fn coalesce(&mut self, call: &ast::Function, scope: &Scope<'_>) -> SqlResult<Expr> {
        let places = places(call);
        let args = self.call_args(call, scope)?;
        let (args, ty) = self.unify_placed(args, &places, "COALESCE")?;
        let value = Expr::new(ExprKind::Coalesce(args), ty);

        // PostgreSQL refuses `COALESCE(generate_series(1, 3), 0)`.
        self.no_sets_in(&value, "COALESCE")?;
        Ok(value)
    }

    /// GREATEST and LEAST.
    fn extreme(
        &mut self,
        call: &ast::Function,
        greatest: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let places = places(call);
        let args = self.call_args(call, scope)?;
        let word = if greatest { "GREATEST" } else { "LEAST" };
        let (args, ty) = self.unify_placed(args, &places, word)?;
        Ok(Expr::new(ExprKind::Extreme(greatest, args), ty))
    }

    fn null_if(
        &mut self,
        call: &ast::Function,
        name: &CallName,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let args = self.call_args(call, scope)?;
        let [a, b] = <[Expr; 2]>::try_from(args).map_err(|_| {
            self.error_at(name.span, sqlstate::SYNTAX_ERROR, "NULLIF takes two arguments")
        })?;
        let eq = self
            .built_in_operator("=", a.ty.oid, b.ty.oid)
            .map_err(|e| self.place(e, name.span))?;

        // The result is the first operand as the operator compares it: `numeric` for
        // `NULLIF(1, 2.5)`.
        // An operator for all composite types leaves it as it is.
        let own = a.ty;
        let (args, _) = self.operator_args(eq, a, b)?;
        let is_for_all = eq.left == oid::RECORD || is_polymorphic(eq.left);
        let ty = if is_for_all && own != SqlType::UNKNOWN { own } else { args[0].ty };
        Ok(Expr::new(ExprKind::NullIf(eq, two(args)?), ty))
    }

    /// `current_time(2)`: the start of the transaction with so many digits of its seconds.
    pub(super) fn moment(&mut self, name: &str, digits: i32) -> SqlResult<Expr> {
        let type_oid = match name {
            "current_time" => oid::TIMETZ,
            "current_timestamp" => oid::TIMESTAMPTZ,
            "localtime" => oid::TIME,
            _ => oid::TIMESTAMP,
        };

        // All of them are the start of the transaction, with another type.
        let moment = self.now_as(SqlType::with_typmod(type_oid, digits.clamp(0, 6)))?;
        Ok(self.formed(moment, || Form::Word(format!("{}({digits})", name.to_uppercase()))))
    }

    /// The start of the transaction as a value of this type.
    fn now_as(&mut self, ty: SqlType) -> SqlResult<Expr> {
        let now = self.uncalled(|binder| binder.call_named("now", Vec::new(), Span::empty()))?;
        self.explicit(now, ty)
    }

    /// Words that are calls without parentheses.
    pub(crate) fn bare_word(&mut self, word: &str) -> SqlResult<Option<Expr>> {
        let called = self.uncalled(|binder| binder.called_word(word))?;
        Ok(called.map(|call| self.formed(call, || Form::Word(word.to_uppercase()))))
    }

    fn called_word(&mut self, word: &str) -> SqlResult<Option<Expr>> {
        let span = Span::empty();
        let call = |binder: &mut Self, name: &str| binder.call_named(name, Vec::new(), span);

        // All of these are the start of the transaction, as in PostgreSQL, so they are equal within
        // it.
        Ok(Some(match word {
            "current_timestamp" => call(self, "now")?,
            "current_date" => self.now_as(SqlType::DATE)?,
            "current_time" => self.now_as(SqlType::new(oid::TIMETZ))?,
            "localtimestamp" => self.now_as(SqlType::TIMESTAMP)?,
            "localtime" => self.now_as(SqlType::TIME)?,
            "current_user" | "session_user" | "current_role" | "user" => {
                let name = if word == "session_user" { word } else { "current_user" };
                call(self, name)?
            }
            "system_user" => {
                let Some(function) = functions::lookup(word).first().copied() else {
                    return Ok(None);
                };
                self.build_call(function, &[], Vec::new())?
            }
            "current_catalog" => call(self, "current_database")?,
            "current_schema" => call(self, "current_schema")?,
            _ => return Ok(None),
        }))
    }
}

/// Where the arguments of a call stand.
pub(super) fn places(call: &ast::Function) -> Vec<Span> {
    call.args.iter().map(|arg| arg.value.span()).collect()
}
