//! Rows of VALUES in which `name.*` stands for the columns of a table reference.

use crate::Binder;
use crate::scope::{Item, Scope, find_item, fold};
use grammar::ast::{Expr, Ident, Values};
use std::borrow::Cow;

impl Binder<'_> {
    /// The rows with all columns by name.
    pub(crate) fn spelled_out<'v>(&self, values: &'v Values, scope: &Scope<'_>) -> Cow<'v, Values> {
        // Most lists have no `name.*` and need no copy.
        let is_star = |value: &Expr| matches!(value, Expr::QualifiedWildcard(..));
        if !values.rows.iter().flat_map(|row| &row.content).any(is_star) {
            return Cow::Borrowed(values);
        }

        let mut values = values.clone();
        for row in &mut values.rows {
            let content = std::mem::take(&mut row.content);
            row.content =
                content.into_iter().flat_map(|value| self.columns_of(value, scope)).collect();
        }
        Cow::Owned(values)
    }

    fn columns_of(&self, value: Expr, scope: &Scope<'_>) -> Vec<Expr> {
        // A name that means nothing is refused where it is bound.
        let Expr::QualifiedWildcard(name, star) = &value else { return vec![value] };
        let (name, star) = (name.last(), star.0);
        let Some(item) = find_item(scope, &fold(name)) else { return vec![value] };

        self.note_star(name.span, star, &[item], true);
        let column = |column: &str| {
            let names = [item.name.as_str(), column].map(|name| Ident::with_quote('"', name));
            Expr::CompoundIdentifier(names.to_vec())
        };
        visible(item).map(column).collect()
    }
}

fn visible(item: &Item) -> impl Iterator<Item = &str> {
    item.own_columns().map(|column| column.name.as_str())
}
