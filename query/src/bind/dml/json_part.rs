//! Parts of `jsonb` documents: `SET document['key'][0] = …`.

use crate::bind::Binder;
use crate::bind::errors::no_json_slices;
use crate::bind::make_expr::{function_call, int8, text_array};
use crate::bind::scope::Scope;
use crate::plan::expr::{Expr, ExprKind};
use functions::JSONB_ASSIGN;
use grammar::node::Step;
use sqlparser::ast::Spanned;
use types::{SqlResult, SqlType, oid};

impl Binder<'_> {
    /// `document['key'][0] = value`; NULL is an empty document.
    pub(super) fn with_json_part(
        &mut self,
        before: Expr,
        subscripts: &[Step<'_>],
        value: Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let path = self.json_path(subscripts, scope)?;

        // No value is JSON's null there; the rest of the document stays.
        let value = self.assign(value, SqlType::JSONB, "jsonb")?;
        let null = self.explicit(crate::bind::unknown_text("null"), SqlType::JSONB)?;
        let value = Expr::new(ExprKind::Coalesce(vec![value, null]), SqlType::JSONB);

        // NULL is an empty document, of the kind that the first subscript asks for.
        let is_list = path.first().is_some_and(|(_, is_number)| *is_number);
        let empty = crate::bind::unknown_text(if is_list { "[]" } else { "{}" });
        let empty = self.explicit(empty, SqlType::JSONB)?;
        let before = Expr::new(ExprKind::Coalesce(vec![before, empty]), SqlType::JSONB);

        // Each step has a bit, which is set for a place in a list.
        let bit =
            |(at, (_, is_number)): (usize, &(Expr, bool))| i64::from(*is_number) << at.min(62);
        let positions = path.iter().enumerate().map(bit).fold(0, |all, bit| all | bit);
        let steps = path.into_iter().map(|(step, _)| step).collect();
        let args = vec![before, text_array(steps), int8(positions), value];
        Ok(function_call(&JSONB_ASSIGN, args, SqlType::JSONB))
    }

    /// The steps to a part of a document, each with whether it is a number.
    fn json_path(
        &mut self,
        subscripts: &[Step<'_>],
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<(Expr, bool)>> {
        let mut path = Vec::with_capacity(subscripts.len());
        for step in subscripts {
            let Step::Index(index) = step else { return Err(no_json_slices()) };
            let step = self.expr(index, scope).map_err(|e| self.place(e, index.span()))?;
            let is_number = matches!(step.ty.oid, oid::INT2 | oid::INT4 | oid::INT8);
            path.push((self.explicit(step, SqlType::TEXT)?, is_number));
        }
        Ok(path)
    }
}
