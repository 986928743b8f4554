//! `ROWS FROM (f(…), g(…))`: functions side by side, as many rows as the longest one gives.

use super::call_in_from::call_in_from;
use super::with_columns;
use crate::bind::Binder;
use crate::bind::errors::syntax_error;
use crate::bind::make_rel::{ascending, sorted};
use crate::bind::scope::{Item, Scope, ScopeColumn, fold};
use crate::bind::syntax::alias_columns;
use crate::plan::expr::{ColId, Expr, ExprKind};
use crate::plan::rel::{JoinKind, Rel};
use grammar::node::{RowSource, row_sources};
use sqlparser::ast;
use types::{SqlError, SqlResult, SqlType};

impl Binder<'_> {
    pub(super) fn rows_from(
        &mut self,
        args: &[ast::FunctionArg],
        ordinality: bool,
        alias: Option<&ast::TableAlias>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Vec<Item>)> {
        let (mark, _) = self.recorded_marks();
        let mut joined: Option<(Rel, Expr)> = None;
        let mut columns = Vec::new();
        let mut shown = String::new();
        for source in row_sources(args) {
            // Stored texts name a function by its OID, too.
            let name = ast::Ident::with_quote('"', call_in_from(source.name, source.args)?.0.name);
            if shown.is_empty() {
                shown = fold(&name);
            }

            let (rel, number, own) = self.numbered_rows(source, name, scope)?;
            columns.extend(own);

            // Rows are joined by their numbers, so that the shorter functions end in NULLs.
            joined = Some(match joined {
                None => (rel, number),
                Some(before) => self.joined_by_number(before, (rel, number))?,
            });
        }

        let Some((rel, number)) = joined else {
            return Err(syntax_error("ROWS FROM needs a function"));
        };

        let (rel, id) = self.sorted_by_number(rel, number);

        if ordinality {
            columns.push(ScopeColumn::new("ordinality".to_owned(), id, SqlType::INT8));
        }

        // The alias names the columns of all functions, one after the other.
        let aliases = alias_columns(alias);
        for (column, alias) in columns.iter_mut().zip(aliases) {
            column.name = fold(&alias.name);
        }

        let name = alias.map_or(shown, |alias| fold(&alias.name));
        let item = Item::new(name, columns);
        self.record_functions(mark, ordinality, alias, &item);
        Ok((rel, vec![item]))
    }

    /// The rows in the order of their numbers, and the column that has these.
    fn sorted_by_number(&mut self, rel: Rel, number: Expr) -> (Rel, ColId) {
        // A full join gives its rows in no order.
        let id = self.new_column("ordinality", SqlType::INT8);
        let rel = with_columns(rel, vec![(id, number)]);
        (sorted(rel, vec![ascending(id, SqlType::INT8)]), id)
    }

    /// The rows of a function with their numbers, and its columns.
    fn numbered_rows(
        &mut self,
        source: RowSource<'_>,
        name: ast::Ident,
        scope: &Scope<'_>,
    ) -> SqlResult<(Rel, Expr, Vec<ScopeColumn>)> {
        let defined = ast::TableAlias { explicit: true, name, columns: source.columns, at: None };
        let (rel, mut items) =
            self.function_item(source.name, source.args, true, Some(&defined), scope)?;

        // Rows of the same number belong together.
        let number = items.first_mut().and_then(|item| item.columns.pop());
        let Some(number) = number else {
            return Err(SqlError::internal("rows of a function have no numbers"));
        };
        let number = Expr::column(number.id, SqlType::INT8);
        let columns = items.into_iter().flat_map(|item| item.columns).collect();
        Ok((rel, number, columns))
    }

    /// The rows of several functions side by side, with their common numbers.
    fn joined_by_number(
        &mut self,
        (left, before): (Rel, Expr),
        (rel, number): (Rel, Expr),
    ) -> SqlResult<(Rel, Expr)> {
        let on = self.operator("=", before.clone(), number.clone())?;
        let (left, right) = (Box::new(left), Box::new(rel));
        let either = ExprKind::Coalesce(vec![before, number]);
        let join = Rel::Join { kind: JoinKind::Full, left, right, on, lateral: false };
        Ok((join, Expr::new(either, SqlType::INT8)))
    }
}
