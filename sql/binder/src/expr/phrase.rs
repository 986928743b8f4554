//! Functions with words between their arguments: `position(a IN b)`, `a AT TIME ZONE b`.

use crate::deparse::tree::Special;
use crate::make::int4;
use crate::scope::{Scope, fold};
use crate::{Binder, unknown_text};
use plan::expr::Expr;
use sqlparser::ast::{self, Spanned};
use types::{SqlResult, SqlType};

impl Binder<'_> {
    pub(super) fn phrase(&mut self, ast: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Expr> {
        use ast::Expr as A;
        match ast {
            A::AtTimeZone { timestamp, time_zone } => {
                // `t AT TIME ZONE zone` is `timezone(zone, t)`.
                let call =
                    self.named_call("timezone", &[time_zone, timestamp], ast.span(), scope)?;
                Ok(self.special(call, Special::AtTimeZone))
            }
            A::Extract { field, expr, .. } => self.extract(field, expr, scope),
            A::Ceil { expr, .. } => self.named_call("ceil", &[expr], ast.span(), scope),
            A::Floor { expr, .. } => self.named_call("floor", &[expr], ast.span(), scope),
            A::Position { expr, r#in } => {
                // `position(part IN text)` is `position(text, part)`.
                let call = self.named_call("position", &[r#in, expr], ast.span(), scope)?;
                Ok(self.special(call, Special::Position))
            }
            A::Substring { expr, substring_from, substring_for, special, shorthand } => {
                // `substring(a, 1)` is printed as a call, `substring(a FROM 1)` as it was written.
                let (from, length) = (substring_from.as_deref(), substring_for.as_deref());
                let call = self.substring(expr, from, length, *shorthand, scope)?;
                Ok(if *special { call } else { self.special(call, Special::Substring) })
            }
            A::Trim { trim_where, trim_what, expr, trim_characters } => self.trim(
                *trim_where,
                trim_what.as_deref(),
                expr,
                trim_characters.as_deref(),
                scope,
            ),
            A::Overlay { expr, overlay_what, overlay_from, overlay_for } => {
                let mut args: Vec<&ast::Expr> = vec![expr, overlay_what, overlay_from];

                // Without FOR, the function replaces as many characters as the new text has.
                args.extend(overlay_for.as_deref());
                let call = self.named_call("overlay", &args, ast.span(), scope)?;
                Ok(self.special(call, Special::Overlay))
            }
            other => Err(self.unsupported(other)),
        }
    }

    fn extract(
        &mut self,
        field: &ast::DateTimeField,
        arg: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let word = match field {
            ast::DateTimeField::Custom(ident) => fold(ident),
            other => other.to_string().to_ascii_lowercase(),
        };
        let source = self.expr(arg, scope)?;

        // The field is a word of the syntax, but text for the function.
        let field = self.implicit(unknown_text(&word), SqlType::TEXT)?;
        let call = self.call_named("extract", vec![field, source], arg.span())?;
        Ok(self.special(call, Special::Extract))
    }

    fn substring(
        &mut self,
        arg: &ast::Expr,
        from: Option<&ast::Expr>,
        length: Option<&ast::Expr>,
        shorthand: bool,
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
        self.call_named(if shorthand { "substr" } else { "substring" }, args, arg.span())
    }

    fn trim(
        &mut self,
        side: Option<ast::TrimWhereField>,
        what: Option<&ast::Expr>,
        arg: &ast::Expr,
        characters: Option<&[ast::Expr]>,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let (name, word) = match side {
            Some(ast::TrimWhereField::Leading) => ("ltrim", "LEADING"),
            Some(ast::TrimWhereField::Trailing) => ("rtrim", "TRAILING"),
            _ => ("btrim", "BOTH"),
        };

        // The characters stand first in the syntax, and last in the arguments of the function.
        let mut args = vec![self.expr(arg, scope)?];
        for extra in what.into_iter().chain(characters.unwrap_or_default()) {
            args.push(self.expr(extra, scope)?);
        }
        let call = self.call_named(name, args, arg.span())?;
        Ok(self.special(call, Special::Trim(word)))
    }
}
