//! Conditions with a syntax of their own: IS NULL, IN, BETWEEN, LIKE, `= ANY`.

use crate::Binder;
use crate::deparse::tree::Form;
use crate::make::null_test;
use crate::scope::Scope;
use grammar::ast::{self, IsTest, LikeKind};
use plan::expr::{Expr, ExprKind};
use types::{SqlResult, SqlType};

impl Binder<'_> {
    /// `IS [NOT] NULL` and its kin.
    pub(super) fn is_test(
        &mut self,
        arg: &ast::Expr,
        test: IsTest,
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let what = |word: &str| format!("IS {}{word}", if negated { "NOT " } else { "" });
        match test {
            IsTest::Null => self.is_null(arg, negated, scope),
            IsTest::True => self.is_bool(arg, true, negated, &what("TRUE"), scope),
            IsTest::False => self.is_bool(arg, false, negated, &what("FALSE"), scope),
            IsTest::Unknown => self.is_unknown(arg, negated, &what("UNKNOWN"), scope),
        }
    }

    /// LIKE, ILIKE and SIMILAR TO.
    pub(super) fn pattern_match(
        &mut self,
        (kind, negated): (LikeKind, bool),
        arg: &ast::Expr,
        pattern: &ast::Expr,
        escape: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let symbol = match (kind, negated) {
            (LikeKind::Like, false) => "~~",
            (LikeKind::Like, true) => "!~~",
            (LikeKind::ILike, false) => "~~*",
            (LikeKind::ILike, true) => "!~~*",
            (LikeKind::SimilarTo, _) => return self.similar(negated, arg, pattern, escape, scope),
        };
        self.like(symbol, arg, pattern, escape, scope)
    }

    fn is_null(&mut self, arg: &ast::Expr, negated: bool, scope: &Scope<'_>) -> SqlResult<Expr> {
        let arg = self.expr(arg, scope)?;
        let arg = self.decided_unless_param(arg)?;
        Ok(null_test(arg, negated))
    }

    fn is_bool(
        &mut self,
        arg: &ast::Expr,
        value: bool,
        negated: bool,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let arg = self.condition(arg, what, scope)?;
        Ok(Expr::new(ExprKind::IsBool { arg: Box::new(arg), value, negated }, SqlType::BOOL))
    }

    fn is_unknown(
        &mut self,
        arg: &ast::Expr,
        negated: bool,
        what: &str,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let arg = self.condition(arg, what, scope)?;
        let test = null_test(arg.clone(), negated);
        Ok(self.formed(test, || Form::Unknown { arg, negated }))
    }
}
