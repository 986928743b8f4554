//! Expressions that tables keep as text. They name columns by number, relations, functions and types by
//! OID, so that they go on to mean the same when anything gets another name or the search path changes;
//! dates and times read the same under any settings.

use super::Ddl;
use binder::notes::spliced;
use binder::{BindContext, StoredPart};
use catalog::{Oid, Table};
use grammar::ast::Expr;
use grammar::{
    column_reference, function_reference, type_reference, with_bindings, with_operators,
};
use sql::common::quote::literal;
use sql::resolve::stored::expression_text;
use std::ops::Range;
use std::sync::Arc;
use types::{SqlResult, SqlType};

impl Ddl<'_> {
    /// The text under which an expression is kept that was checked before. `table`: whose columns it
    /// may name; `target`: the type of its value.
    pub(super) fn stored_text(
        &mut self,
        expr: &Expr,
        table: Option<&Table>,
        target: SqlType,
    ) -> SqlResult<String> {
        self.kept_text(expr, |context| binder::parts_of(table, Some(target), context))
    }

    /// The same for WHEN of a trigger of the table.
    pub(super) fn stored_condition(
        &mut self,
        condition: &Expr,
        table: &Arc<Table>,
    ) -> SqlResult<String> {
        self.kept_text(condition, |context| binder::parts_of_condition(table, context))
    }

    /// True when two stored expressions, each over the columns of its table, say the same. They may be kept in other
    /// words, so their printed forms decide, as in PostgreSQL.
    pub(super) fn say_the_same(
        &mut self,
        (one, its_table): (&str, &Table),
        (other, other_table): (&str, &Table),
    ) -> SqlResult<bool> {
        let view = self.view();
        let one = expression_text(&view, one, Some(its_table), false)?;
        Ok(one == expression_text(&view, other, Some(other_table), false)?)
    }

    pub(crate) fn kept_text(
        &mut self,
        expr: &Expr,
        parts_of: impl FnOnce(&BindContext<'_>) -> SqlResult<Vec<(Range<usize>, StoredPart)>>,
    ) -> SqlResult<String> {
        // Parentheses around the whole say nothing, and equal expressions are known by equal texts.
        let mut expr = expr;
        while let Expr::Nested(inner) = expr {
            expr = inner;
        }

        // The parts have their places in this text, not in the statement that the user wrote.
        let (text, view, settings) = (expr.to_string(), self.view(), self.shared.settings());
        let context = BindContext::new(&text, &*view, &settings);

        let (mut edits, mut operators, mut bindings) = (Vec::new(), Vec::new(), None);
        for (place, part) in parts_of(&context)? {
            edits.push(match part {
                StoredPart::Columns { row, numbers } => {
                    let row = row.map(|row| row + ".").unwrap_or_default();
                    let column = |number| format!("{row}{}", column_reference(number));
                    (place, numbers.into_iter().map(column).collect::<Vec<_>>().join(", "))
                }
                StoredPart::Relation(oid) => relation_constant(&text, &place, oid),
                StoredPart::Function(oid, name) => (place, function_reference(oid, &name)),
                StoredPart::BuiltIn(name) => (place, format!("pg_catalog.\"{name}\"")),
                StoredPart::Unquoted(name) => (place, name.to_owned()),
                StoredPart::Type(oid, name) => (place, type_reference(oid, &name)),
                StoredPart::Literal(value) => (place, literal(&value)),
                StoredPart::Bindings(own) => {
                    // A lone literal or column resolves nothing.
                    let is_trivial = matches!(
                        expr,
                        Expr::Value(_) | Expr::Identifier(_) | Expr::CompoundIdentifier(_)
                    );
                    bindings = Some(own).filter(|own| !is_trivial || !own.is_empty());
                    continue;
                }
                StoredPart::Operator(oid) => {
                    operators.push(oid);
                    continue;
                }
            });
        }
        Ok(with_bindings(with_operators(spliced(&text, &edits), &operators), bindings.as_ref()))
    }
}

/// A `regclass` constant by OID, in place of a literal and of the cast that follows it.
pub(super) fn relation_constant(
    text: &str,
    place: &Range<usize>,
    relation: Oid,
) -> (Range<usize>, String) {
    const CAST: &str = "::regclass";
    let behind = text.get(place.end..place.end + CAST.len());
    let is_cast = behind.is_some_and(|behind| behind.eq_ignore_ascii_case(CAST));
    let end = if is_cast { place.end + CAST.len() } else { place.end };
    (place.start..end, format!("'{relation}'{CAST}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn relations_are_kept_by_oid() {
        assert_eq!(relation_constant("f('s')", &(2..5), 7), (2..5, "'7'::regclass".to_owned()));
        let cast = relation_constant("'s'::REGCLASS::TEXT", &(0..3), 7);
        assert_eq!(cast, (0..13, "'7'::regclass".to_owned()));
    }
}
