//! The select list.

use crate::Binder;
use crate::names::output_name;
use crate::notes::Meaning;
use crate::scope::{Item, Scope, ScopeColumn, fold};
use grammar::ast::{self, SelectItem, Span, Spanned};
use plan::OutputColumn;
use plan::expr::{ColId, Expr, ExprKind};
use types::{SqlResult, sqlstate};

/// One output expression of a SELECT.
pub struct OutputExpr {
    pub name: String,
    pub expr: Expr,
}

impl Binder<'_> {
    pub fn select_list(
        &mut self,
        items: &[SelectItem],
        scope: &Scope<'_>,
        keep_unknown: bool,
    ) -> SqlResult<Vec<OutputExpr>> {
        let mut out = Vec::with_capacity(items.len());
        for item in items {
            match item {
                SelectItem::UnnamedExpr(expr) => {
                    // `(record).*` gives a column for each field.
                    if let Some(record) = all_fields_of(expr) {
                        out.extend(self.field_outputs(&record, expr.span(), scope)?);
                        continue;
                    }

                    let name = output_name(expr);
                    let expr = self.output_expr(expr, scope, keep_unknown)?;
                    out.push(OutputExpr { name, expr });
                }
                SelectItem::ExprWithAlias { expr, alias } => {
                    let expr = self.output_expr(expr, scope, keep_unknown)?;
                    out.push(OutputExpr { name: fold(alias), expr });
                }
                SelectItem::Wildcard(star) => out.extend(self.wildcard(star.0, scope)?),
                SelectItem::QualifiedWildcard(name, star) => {
                    out.extend(self.qualified_wildcard(name, star.0, scope)?);
                }
            }
        }

        Ok(out)
    }

    /// All fields of a record. `span`: the place of `(record).*`.
    fn field_outputs(
        &mut self,
        record: &ast::Expr,
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<OutputExpr>> {
        let record = self.expr(record, scope)?;
        let fields = self.all_fields(record);
        let fields = fields.map_err(|e| self.place(e, span))?;
        Ok(outputs_of(fields))
    }

    /// The same without their names, for VALUES and ROW.
    pub(crate) fn field_values(
        &mut self,
        record: &ast::Expr,
        span: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<Expr>> {
        let outputs = self.field_outputs(record, span, scope)?;
        Ok(outputs.into_iter().map(|output| output.expr).collect())
    }

    /// `*`: all columns of FROM.
    fn wildcard(&self, token: Span, scope: &Scope<'_>) -> SqlResult<Vec<OutputExpr>> {
        if scope.items.is_empty() {
            return Err(self.error_at(
                token,
                sqlstate::SYNTAX_ERROR,
                "SELECT * with no tables specified is not valid",
            ));
        }

        // Columns of `excluded` are found only by their qualified names.
        let items: Vec<&Item> = scope.items.iter().filter(|i| !i.qualified_only).collect();
        let out = items.iter().flat_map(|item| star(item, false)).collect();

        // `SELECT *` needs the SELECT privilege for every column.
        items.iter().for_each(|item| self.note_read_row(item));
        self.note_star(token, token, &items, false);
        Ok(out)
    }

    /// `name.*`; `token` is the place of the star.
    fn qualified_wildcard(
        &mut self,
        name: &ast::ObjectName,
        token: Span,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<OutputExpr>> {
        // In the body of a function, `name.*` may mean a variable that holds a row.
        if let Some(row) = self.row_variable(name, scope)? {
            return self.all_fields(row).map(outputs_of);
        }

        let item = self.wildcard_item(name, scope)?;

        // Unlike `*`, `t.*` includes columns that JOIN USING has merged.
        let out = star(item, true).collect();
        self.note_read_row(item);
        self.note_star(name.0[0].span, token, &[item], true);
        Ok(out)
    }

    /// Notes the columns that `*` stands for, unless they cannot be named one by one.
    pub(super) fn note_star(&self, from: Span, to: Span, items: &[&Item], qualified: bool) {
        let mut names = Vec::new();
        for item in items {
            for column in item.star_columns(qualified) {
                names.push((item.name.clone(), column.name.clone()));
            }
        }
        if is_clear(&names) && !names.is_empty() {
            self.note(from, to, || Meaning::Star(names));
        }
    }

    fn output_expr(
        &mut self,
        expr: &ast::Expr,
        scope: &Scope<'_>,
        keep_unknown: bool,
    ) -> SqlResult<Expr> {
        let bound = self.expr(expr, scope)?;
        if keep_unknown { Ok(bound) } else { self.decided(bound) }
    }

    pub(crate) fn output_columns(
        &mut self,
        outputs: &[OutputExpr],
    ) -> SqlResult<Vec<(ColId, OutputColumn)>> {
        let mut out = Vec::with_capacity(outputs.len());
        for output in outputs {
            // Clients learn which column of which table an output shows.
            let origin = match output.expr.kind {
                ExprKind::Column(id, _) => self.meta(id).origin,
                _ => None,
            };

            let id = self.new_column(&output.name, output.expr.ty);
            self.meta_mut(id).origin = origin;

            let (table_oid, attnum) = origin.unwrap_or((0, 0));
            let column =
                OutputColumn { name: output.name.clone(), ty: output.expr.ty, table_oid, attnum };
            out.push((id, column));
        }
        Ok(out)
    }
}

/// The record in `(record).*`.
pub(crate) fn all_fields_of(expr: &ast::Expr) -> Option<ast::Expr> {
    let ast::Expr::CompoundFieldAccess { root, access_chain } = expr else { return None };
    match access_chain.as_slice() {
        [chain @ .., ast::AccessExpr::Star(_)] => {
            let (root, access_chain) = (root.clone(), chain.to_vec());
            Some(match chain {
                [] => *root,
                _ => ast::Expr::CompoundFieldAccess { root, access_chain },
            })
        }
        _ => None,
    }
}

/// The columns of a table reference that `*` stands for.
fn star(item: &Item, qualified: bool) -> impl Iterator<Item = OutputExpr> {
    let output =
        |column: &ScopeColumn| OutputExpr { name: column.name.clone(), expr: column.value() };
    item.star_columns(qualified).map(output)
}

/// An output for each field of a record.
fn outputs_of(fields: Vec<(String, Expr)>) -> Vec<OutputExpr> {
    fields.into_iter().map(|(name, expr)| OutputExpr { name, expr }).collect()
}

/// Whether each of these pairs of a table and a column means one column only.
fn is_clear(names: &[(String, String)]) -> bool {
    // A merged column has no table to tell it from others of its name.
    let clash = |a: &(String, String), b: &(String, String)| {
        a.1 == b.1 && (a.0 == b.0 || a.0.is_empty() || b.0.is_empty())
    };
    names.iter().enumerate().all(|(at, name)| !names[..at].iter().any(|other| clash(name, other)))
}
