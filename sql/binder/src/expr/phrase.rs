//! Functions with words between their arguments: `position(a IN b)`, `a AT TIME ZONE b`.

use super::call::CallName;
use crate::deparse::tree::Special;
use crate::make::int4;
use crate::scope::{Scope, fold};
use crate::{Binder, unknown_text};
use grammar::ast::{self, Spanned};
use plan::expr::Expr;
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// A construct that is a call of a function, and is printed as it was written.
    pub(super) fn phrase(
        &mut self,
        (function, form): (&str, Special),
        args: &[&ast::Expr],
        whole: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let call = self.named_call(function, args, whole.span(), scope)?;
        Ok(self.special(call, form))
    }

    pub(super) fn at_local(&mut self, value: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        let bound = self.expr(value, scope)?;
        let call = self.call(&CallName::built_in("timezone"), vec![bound])?;
        Ok(self.special(call, Special::AtTimeZone))
    }

    pub(super) fn extract(
        &mut self,
        field: &ast::Ident,
        arg: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let word = fold(field);
        let source = self.expr(arg, scope)?;

        // The field is a word of the syntax, but text for the function.
        let field = self.implicit(unknown_text(&word), SqlType::TEXT)?;
        let call = self.call_named("extract", vec![field, source], arg.span())?;
        Ok(self.special(call, Special::Extract))
    }

    pub(super) fn substring(
        &mut self,
        arg: &ast::Expr,
        from: Option<&ast::Expr>,
        length: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let mut args = vec![self.expr(arg, scope)?];
        match (from, length) {
            // `substring(x FOR n)` begins with the first character.
            (None, Some(_)) => {
                args.push(int4(1));
            }
            (Some(from), _) => args.push(self.expr(from, scope)?),
            (None, None) => {}
        }

        if let Some(length) = length {
            args.push(self.expr(length, scope)?);
        }
        let call = self.call_named("substring", args, arg.span())?;
        Ok(self.special(call, Special::Substring))
    }

    pub(super) fn trim(
        &mut self,
        side: Option<ast::TrimWhereField>,
        what: Option<&ast::Expr>,
        arg: &ast::Expr,
        characters: &[ast::Expr],
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (name, word) = match side {
            Some(ast::TrimWhereField::Leading) => ("ltrim", "LEADING"),
            Some(ast::TrimWhereField::Trailing) => ("rtrim", "TRAILING"),
            _ => ("btrim", "BOTH"),
        };

        // The characters stand first in the syntax, and last in the arguments of the function.
        let mut args = vec![self.expr(arg, scope)?];
        for extra in what.into_iter().chain(characters) {
            args.push(self.expr(extra, scope)?);
        }
        let call = self.call_named(name, args, arg.span())?;
        Ok(self.special(call, Special::Trim(word)))
    }
}
