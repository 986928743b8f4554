//! Subqueries inside expressions.

use super::operator::{OperatorName, place_at};
use super::rows::{is_row_with_type, row_items};
use crate::columns::column_ids;
use crate::errors::{no_array_type, subquery_width, syntax_error};
use crate::make::negation;
use crate::query::BoundQuery;
use crate::scope::Scope;
use crate::{Binder, Stored};
use grammar::ast::{self, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind, Subquery, SubqueryKind};
use plan::logical::LogicalPlan;
use types::{SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    fn inner_query(&mut self, query: &ast::Query, scope: &Scope<'_>) -> SqlResult<BoundQuery> {
        // PostgreSQL refuses `CHECK (a IN (SELECT …))`: a change of the other table could break it.
        if let Some(stored) = self.stored_clause()
            && stored != Stored::Policy
        {
            let message = format!("cannot use subquery in {}", stored.word());
            return Err(self.parenthesis_before(SqlError::not_supported(message), query.span()));
        }
        let inner = Scope::inside(scope);
        let mut bound = self.query(query, &inner)?;

        // The printer knows a subquery by its first column, and `EXISTS (SELECT FROM …)` has none.
        if self.is_recording() && bound.output.is_empty() {
            let column = self.new_column("exists", SqlType::BOOL);
            let exprs = vec![(column, Expr::bool(true))];
            bound.rel = LogicalPlan::Project { input: Box::new(bound.rel), exprs };
            bound.output.push((column, OutputColumn::computed(String::new(), SqlType::BOOL)));
        }
        self.record_subquery(&bound);
        Ok(bound)
    }

    /// The expression is kept with a table: it has no query.
    fn is_stored(&self) -> bool {
        self.stored_clause().is_some_and(|stored| stored != Stored::Policy)
    }

    fn one_column(&self, query: &ast::Query, bound: &BoundQuery) -> SqlResult<()> {
        if bound.output.len() == 1 {
            return Ok(());
        }
        let error = syntax_error("subquery must return only one column");
        Err(self.parenthesis_before(error, query.span()))
    }

    pub(crate) fn scalar_subquery(
        &mut self,
        query: &ast::Query,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let bound = self.inner_query(query, scope)?;
        self.one_column(query, &bound)?;
        let ty = bound.output[0].1.ty;
        Ok(subquery(SubqueryKind::Scalar, bound, ty))
    }

    /// A subquery that gives one row of several columns: the fields of the row.
    pub fn row_subquery(&mut self, query: &ast::Query, scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        let BoundQuery { rel, output } = self.inner_query(query, scope)?;
        // A subquery in an expression gives a single value, so its columns become the fields of a
        // record.
        let fields = output.iter().map(|(id, column)| Expr::column(*id, column.ty)).collect();
        let record = self.unnamed_record(fields);
        let ty = record.ty;

        let row = self.new_column("row", ty);
        if let Some((first, _)) = output.first() {
            self.record_same_subquery(*first, row);
        }

        let exprs = vec![(row, record)];
        let rel = LogicalPlan::Project { input: Box::new(rel), exprs };
        let sub = Subquery { kind: SubqueryKind::Scalar, rel, columns: vec![row] };

        let row = Expr::new(ExprKind::Subquery(Box::new(sub)), ty);
        let field = |(at, (_, column)): (usize, &(ColId, OutputColumn))| {
            Expr::new(ExprKind::Field(Box::new(row.clone()), at), column.ty)
        };
        Ok(output.iter().enumerate().map(field).collect())
    }

    pub(super) fn array_subquery(
        &mut self,
        query: &ast::Query,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let bound = self.inner_query(query, scope)?;
        self.one_column(query, &bound)?;
        let element = bound.output[0].1.ty;
        // Arrays become parts of an array of the same type.
        let same = || types::element_of(element.oid).map(|_| element.oid);
        let array =
            types::array_of(element.oid).or_else(same).ok_or_else(|| no_array_type(element))?;
        Ok(subquery(SubqueryKind::Array, bound, SqlType::new(array)))
    }

    pub(super) fn exists(
        &mut self,
        query: &ast::Query,
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let bound = self.inner_query(query, scope).map_err(|error| {
            // The word that is not allowed here, rather than its query.
            match error.code == sqlstate::FEATURE_NOT_SUPPORTED && self.is_stored() {
                true => match self.position_before(query.span(), "exists") {
                    Some(position) => error.with_position(position),
                    None => error,
                },
                false => error,
            }
        })?;
        let exists = subquery(SubqueryKind::Exists, bound, SqlType::BOOL);
        Ok(if negated { negation(exists) } else { exists })
    }

    pub(super) fn in_subquery(
        &mut self,
        left: &ast::Expr,
        query: &ast::Query,
        negated: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let any = self.quantified(left, (None, "="), query, false, scope)?;
        Ok(if negated { negation(any) } else { any })
    }

    /// `left op ANY (query)` and `left op ALL (query)`; `left` may be a row.
    pub(super) fn quantified(
        &mut self,
        left: &ast::Expr,
        (schema, symbol): OperatorName<'_>,
        query: &ast::Query,
        all: bool,
        scope: &Scope<'_>,
    ) -> SqlResult<Expr> {
        let position = self.operator_position(left.span());
        let operands = self.row_or_value(left, scope)?;
        let bound = self.inner_query(query, scope)?;

        // A row on the left needs as many columns on the right.
        let (have, want) = (bound.output.len(), operands.len());
        if have != want {
            return Err(place_at(subquery_width(have, want), position));
        }

        // The test reads the subquery's columns: it is evaluated for each of its rows.
        let pairs = operands
            .into_iter()
            .zip(&bound.output)
            .map(|(a, (id, column))| (a, Expr::column(*id, column.ty)))
            .collect();
        let test = self.compare_once((schema, symbol), pairs).map_err(|e| place_at(e, position))?;
        let test = Box::new(test);
        let kind = if all { SubqueryKind::All(test) } else { SubqueryKind::Any(test) };
        Ok(subquery(kind, bound, SqlType::BOOL))
    }

    /// What is compared with the subquery's columns, one by one: the fields of a written row, also
    /// of one with a type (`ROW(1, 'a')::pair`), else the value itself.
    fn row_or_value(&mut self, left: &ast::Expr, scope: &Scope<'_>) -> SqlResult<Vec<Expr>> {
        if let Some(items) = row_items(left) {
            return self.exprs(&items, scope);
        }

        let value = self.expr(left, scope)?;
        Ok(match value.kind {
            ExprKind::Row(_, fields) if is_row_with_type(left) => {
                match self.bound_fields(value.ty.oid) {
                    Some(known) => {
                        known.iter().filter_map(|field| fields.get(field.place?).cloned()).collect()
                    }
                    None => fields,
                }
            }
            _ => vec![value],
        })
    }
}

fn subquery(kind: SubqueryKind, bound: BoundQuery, ty: SqlType) -> Expr {
    let columns = column_ids(&bound.output);
    let sub = Subquery { kind, rel: bound.rel, columns };
    Expr::new(ExprKind::Subquery(Box::new(sub)), ty)
}
