//! Whether what the catalog keeps as text reads a field of a composite type.

use crate::BindContext;
use crate::deparse::definition::bind_view_query;
use crate::kept_places::Places;
use crate::notes::Meaning;
use grammar::{Binding, Bindings};
use plan::catalog_view::CatalogView;
use plan::expr::{Expr, ExprKind};
use schema::View;
use std::ops::Range;
use types::{Oid, SqlResult};

/// A field of a composite type.
#[derive(Clone, Copy, Debug)]
pub struct FieldOf<'a> {
    pub ty: Oid,
    pub name: &'a str,
}

impl FieldOf<'_> {
    /// Whether a text with these bindings reads the field, under whatever name.
    pub fn is_read_in(self, bindings: &Bindings) -> bool {
        let composite = types::composite(self.ty);
        let own =
            composite.as_ref().and_then(|own| own.numbers.get(own.row_type.position(self.name)?));
        bindings.iter().any(|binding| matches!(binding, Binding::Field { ty, number, is_read: true, .. } if *ty == self.ty && Some(number) == own))
    }

    /// Whether the query of a view reads the field.
    pub fn is_in_view(self, view: &View, context: &BindContext<'_>) -> SqlResult<bool> {
        let bound = bind_view_query(view, context)?;
        let mut is_read = false;
        bound.rel.visit_exprs(&mut |part| is_read |= self.is_read_by(part, context.catalog));
        Ok(is_read)
    }

    /// Those of the places at which a text names the field.
    pub fn named_in(self, places: Places) -> Vec<Range<usize>> {
        let is_named = |meaning: &Meaning| match meaning {
            Meaning::Field(ty, name) => (*ty, name.as_str()) == (self.ty, self.name),
            _ => false,
        };
        let named = places.into_iter().filter(|(_, meaning)| is_named(meaning));
        named.map(|(place, _)| place).collect()
    }

    fn is_read_by(self, expr: &Expr, catalog: &dyn CatalogView) -> bool {
        let ExprKind::Field(row, at) = &expr.kind else { return false };

        // A domain over the type has the fields of the type.
        let ty = types::plain_type(row.ty).oid;
        let fields = catalog.fields_of(ty).filter(|_| ty == self.ty);
        let read = fields.as_ref().and_then(|row| row.fields.get(*at));
        read.is_some_and(|read| *read.name == *self.name)
    }
}
