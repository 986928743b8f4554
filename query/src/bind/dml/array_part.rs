//! Elements and slices of arrays: `SET a[1] = …`, `SET a[1:2] = …`.

use super::part::has_slice;
use crate::bind::Binder;
use crate::bind::make_expr::{function_call, int4};
use crate::bind::scope::{Scope, fold};
use crate::plan::expr::{Expr, ExprKind};
use functions::{ARRAY_ASSIGN, ARRAY_ASSIGN_SLICE};
use grammar::node::Step;
use sqlparser::ast;
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    /// An array with another element, or with other elements. `rest`: the steps inside of the
    /// element.
    pub(super) fn with_element(
        &mut self,
        (before, element): (Expr, SqlType),
        (subscripts, rest): (&[Step<'_>], &[Step<'_>]),
        value: Expr,
        column: &ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let is_slice = has_slice(subscripts);
        let value = match rest {
            [] => value,
            _ if is_slice => {
                let message = "fields of several array elements cannot be assigned to at once";
                return Err(SqlError::not_supported(message));
            }
            _ => {
                // The element keeps its other fields.
                let mut bounds = Vec::with_capacity(subscripts.len());
                for step in subscripts {
                    if let Step::Index(index) = step {
                        bounds.push(self.array_bound(index, scope)?);
                    }
                }
                let old = ExprKind::Subscript(Box::new(before.clone()), bounds);
                self.with_part(Expr::new(old, element), rest, value, column, scope)?
            }
        };

        // A slice takes an array, and a single place takes an element.
        let ty = if is_slice { before.ty } else { element };
        let value = self.assign(value, ty, &fold(column))?;
        self.with_elements(before, subscripts, value, is_slice, scope)
    }

    /// An array with other elements in the place that the subscripts name.
    fn with_elements(
        &mut self,
        before: Expr,
        subscripts: &[Step<'_>],
        value: Expr,
        is_slice: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let ty = before.ty;
        let mut args = vec![before, value];
        for step in subscripts {
            match step {
                // As in PostgreSQL, `[n]` beside a slice means `[1:n]`.
                Step::Index(index) if is_slice => {
                    args.push(int4(1));
                    args.push(self.array_bound(index, scope)?);
                }
                Step::Index(index) => args.push(self.array_bound(index, scope)?),
                Step::Slice(from, to) => {
                    for bound in [from, to] {
                        args.push(match bound {
                            Some(bound) => self.array_bound(bound, scope)?,
                            // `a[:3]`: false stands for the bound that is left out.
                            None => Expr::bool(false),
                        });
                    }
                }
                Step::Field(_) => {}
            }
        }

        let function = if is_slice { &ARRAY_ASSIGN_SLICE } else { &ARRAY_ASSIGN };
        Ok(function_call(function, args, ty))
    }
}
