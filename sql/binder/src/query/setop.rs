//! UNION, INTERSECT, EXCEPT, and ORDER BY over their output.

use super::BoundQuery;
use crate::Binder;
use crate::columns::column_ids;
use crate::scope::Scope;
use grammar::ast::{self, SetExpr, Span, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{LogicalPlan, SetOp, SetOpKind};
use types::{SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(super) fn set_operation(
        &mut self,
        left: &SetExpr,
        op: ast::SetOperator,
        all: bool,
        right: &SetExpr,
        scope: &Scope<'_>,
    ) -> SqlResult<BoundQuery> {
        let (kind, word) = kind_of(op);

        // A literal has no type before both sides are known: in `SELECT 1 UNION SELECT '2'` it is
        // an integer.
        let a = self.undecided(|b| b.set_expr(left, scope))?;
        let b = self.undecided(|b| b.set_expr(right, scope))?;
        if a.output.len() != b.output.len() {
            return Err(self.error_at(
                first_output(right),
                sqlstate::SYNTAX_ERROR,
                format!("each {word} query must have the same number of columns"),
            ));
        }

        let (output, types) = self.common_columns(&a, &b, (all, word), right)?;
        let columns = column_ids(&output);
        self.record_set_operation((kind, all), &types, columns)?;

        // Each side has columns of its own, so that conversions of one do not change the other.
        let a = self.coerce_output(a, &types)?;
        let b = self.coerce_output(b, &types)?;
        let rel = LogicalPlan::SetOp(SetOp {
            kind,
            all,
            columns: column_ids(&output),
            left_columns: column_ids(&a.output),
            left: Box::new(a.rel),
            right_columns: column_ids(&b.output),
            right: Box::new(b.rel),
        });
        Ok(BoundQuery { rel, output })
    }

    /// The columns of a set operation, and their types. `right`: where errors are told.
    fn common_columns(
        &mut self,
        a: &BoundQuery,
        b: &BoundQuery,
        (all, word): (bool, &str),
        right: &SetExpr,
    ) -> SqlResult<(Vec<(ColId, OutputColumn)>, Vec<SqlType>)> {
        let mut output = Vec::with_capacity(a.output.len());
        let mut types = Vec::with_capacity(a.output.len());
        for ((left_id, x), (right_id, y)) in a.output.iter().zip(&b.output) {
            let pair = [&Expr::column(*left_id, x.ty), &Expr::column(*right_id, y.ty)];
            let ty = self.common_of(&pair, word).map_err(|e| self.place(e, first_output(right)))?;

            // Without ALL, equal rows are one, so the values have to be comparable.
            if !all {
                self.check_equality(ty, first_output(right))?;
            }
            types.push(ty);
            let (id, column) = self.new_output(&x.name, ty);

            output.push((id, column));
        }
        Ok((output, types))
    }

    /// Binds a query whose literals of undecided type stay so: the context decides.
    pub fn undecided<R>(&mut self, bind: impl FnOnce(&mut Self) -> R) -> R {
        let saved = std::mem::replace(&mut self.keep_unknown, true);
        let bound = bind(self);
        self.keep_unknown = saved;
        bound
    }

    /// Brings a query's output to these types. Literals and parameters that were undecided get
    /// their type in place.
    pub fn coerce_output(&mut self, query: BoundQuery, types: &[SqlType]) -> SqlResult<BoundQuery> {
        let query = self.decide_output(query, types)?;
        let same = query.output.iter().zip(types).all(|((_, c), ty)| c.ty.oid == ty.oid);

        // Without a conversion there is no need for a projection.
        if same {
            return Ok(query);
        }

        // The other columns are computed by now, so a projection above the query converts them.
        let mut exprs = Vec::with_capacity(types.len());
        let mut output = Vec::with_capacity(types.len());
        for ((id, column), ty) in query.output.into_iter().zip(types) {
            let expr = Expr::column(id, column.ty);
            let expr = if column.ty.oid == ty.oid { expr } else { self.implicit(expr, *ty)? };
            let id = self.new_column(&column.name, *ty);
            exprs.push((id, expr));
            output.push((id, OutputColumn { ty: *ty, ..column }));
        }
        Ok(BoundQuery { rel: LogicalPlan::Project { input: Box::new(query.rel), exprs }, output })
    }

    pub fn decide_in_place(
        &mut self,
        rel: &mut LogicalPlan,
        id: ColId,
        ty: SqlType,
    ) -> SqlResult<()> {
        match rel {
            // These operators hand on the columns of their input. The literal is in a projection
            // below them.
            LogicalPlan::Sort { input, .. }
            | LogicalPlan::Limit { input, .. }
            | LogicalPlan::Distinct { input, .. } => self.decide_in_place(input, id, ty),
            LogicalPlan::Project { exprs, .. } => {
                let Some((_, expr)) = exprs.iter_mut().find(|(c, _)| *c == id) else {
                    return Ok(());
                };
                // The call is the COLLATE around one.
                let is_literal = matches!(
                    expr.kind,
                    ExprKind::Const(_) | ExprKind::Param(_) | ExprKind::Call(..)
                );
                if expr.ty.oid == oid::UNKNOWN && is_literal {
                    self.convert_in_place(expr, ty)?;
                    self.meta_mut(id).ty = expr.ty;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

/// The kind of a set operation, and the word for it.
fn kind_of(op: ast::SetOperator) -> (SetOpKind, &'static str) {
    match op {
        ast::SetOperator::Union => (SetOpKind::Union, "UNION"),
        ast::SetOperator::Intersect => (SetOpKind::Intersect, "INTERSECT"),
        ast::SetOperator::Except => (SetOpKind::Except, "EXCEPT"),
    }
}

/// Where the first output expression of a query stands.
fn first_output(body: &SetExpr) -> Span {
    match body {
        SetExpr::Select(select) => {
            select.projection.first().map_or_else(|| select.span(), |item| item.span())
        }
        // PostgreSQL's errors point to the first query of a nested UNION.
        SetExpr::SetOperation { left, .. } => first_output(left),
        other => other.span(),
    }
}
