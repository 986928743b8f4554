//! `INSERT … VALUES` of a single row, which PostgreSQL takes for a SELECT without FROM: a function in it may
//! return a set, and `name.*` or `(record).*` may stand for the fields of a row.

use crate::bind::Binder;
use crate::bind::expr::call_name::{CallName, call_name};
use crate::bind::query::all_fields_of;
use crate::bind::stored::parse_query;
use functions::Body;
use sqlparser::ast::{self, SelectItem, SelectItemQualifiedWildcardKind, SetExpr};
use std::ops::ControlFlow;
use types::SqlResult;

impl Binder<'_> {
    /// The SELECT in the place of such a VALUES, if only a SELECT can stand for it.
    pub(super) fn single_row_query(
        &self,
        source: &ast::Query,
    ) -> SqlResult<Option<Box<ast::Query>>> {
        let SetExpr::Values(values) = source.body.as_ref() else { return Ok(None) };
        let [row] = values.rows.as_slice() else { return Ok(None) };
        let needs_select = |value: &ast::Expr| {
            matches!(value, ast::Expr::QualifiedWildcard(..))
                || all_fields_of(value).is_some()
                || self.calls_set(value)
        };
        if !row.content.iter().any(needs_select) {
            return Ok(None);
        }

        // The parsed text provides all fields of a SELECT; only its list is replaced.
        let mut select = parse_query("SELECT 1", "a SELECT is a query")?;
        if let SetExpr::Select(select) = select.body.as_mut() {
            select.projection = row.content.iter().map(item).collect();
        }
        select.with.clone_from(&source.with);
        Ok(Some(select))
    }

    /// Whether a function in an expression returns a set.
    fn calls_set(&self, value: &ast::Expr) -> bool {
        let found = ast::visit_expressions(value, |expr| match expr {
            ast::Expr::Function(call)
                if call_name(&call.name).is_ok_and(|name| self.returns_set(&name)) =>
            {
                ControlFlow::Break(())
            }
            _ => ControlFlow::Continue(()),
        });
        found.is_break()
    }

    fn returns_set(&self, name: &CallName) -> bool {
        let mut built_in = functions::lookup(&name.name).iter();
        self.host_functions_meant(name).iter().any(|function| function.returns_set)
            || built_in.any(|function| matches!(function.body, Body::Set(_)))
    }
}

fn item(value: &ast::Expr) -> SelectItem {
    match value {
        ast::Expr::QualifiedWildcard(name, token) => {
            let kind = SelectItemQualifiedWildcardKind::ObjectName(name.clone());
            let options = ast::WildcardAdditionalOptions {
                wildcard_token: token.clone(),
                ..Default::default()
            };
            SelectItem::QualifiedWildcard(kind, options)
        }
        value => SelectItem::UnnamedExpr(value.clone()),
    }
}
