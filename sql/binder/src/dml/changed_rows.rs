//! The rows that UPDATE and DELETE find, as the texts of rules know them.

use super::result_relation::ResultRelation;
use super::rule_rows::{RuleRows, seen_as};
use crate::Binder;
use crate::columns::with_places;
use crate::make::extended;
use crate::query::Clause;
use crate::scope::{Item, Scope, fold};
use crate::syntax::from_item;
use crate::virtual_columns::{Substitutes, substitute};
use grammar::ast;
use plan::expr::{ColId, Expr};
use plan::logical::LogicalPlan;
use schema::Column;
use types::{SqlError, SqlResult};

impl Binder<'_> {
    /// The rows of a relation below views, and what it calls their columns.
    fn rows_below(
        &mut self,
        target: &ast::TableRef,
        written: &ResultRelation,
        scope: &mut Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Item)> {
        if self.has_children(&written.table) && !written.is_only {
            let message = "rules of a table with children do not act through views";
            return Err(SqlError::not_supported(message));
        }
        let alias =
            target.alias.as_ref().map_or_else(|| written.name.clone(), |alias| fold(&alias.name));

        // The statement sees the rows as the view shows them, the rule as the relation has them.
        let (rows, item, _, old) = self.found_rows(written, &alias)?;
        self.as_target(written, |b| b.guard_read(&written.table, &with_places(&old), false))?;
        let (rel, seen) = self.through(written, rows, item.clone(), true)?;
        scope.items.push(seen);
        Ok((rel, item))
    }

    /// The rows that UPDATE and DELETE find.
    pub(super) fn changed_rows(
        &mut self,
        (target, more): (Option<&ast::TableRef>, &[ast::TableWithJoins]),
        (selection, assignments): (Option<&ast::Expr>, &[ast::Assignment]),
        written: &ResultRelation,
        outer: &Scope<'_>,
    ) -> SqlResult<RuleRows> {
        let given = self.given.take();
        self.push_level(Clause::From);
        let mut scope = self.level_scope(outer);
        let (mut rel, old) = self.old_rows(target, written, &mut scope)?;

        // The statement is itself the action of a rule, whose rows it may read.
        if let Some(given) = given {
            scope.items.extend(given.items.iter().cloned());
            rel = given.with(rel);
        }
        let others = self.from(more, &mut scope)?;
        rel = RuleRows { rel, items: Vec::new() }.with(others);

        // If the target is not read, there are neither `old` nor `new`.
        let mut items = Vec::new();
        let mut computed = Vec::new();
        if let Some(old) = old {
            if let Some(selection) = selection {
                self.enter(Clause::Where);
                rel = rel.filter(self.condition(selection, "WHERE", &scope)?);
            }

            self.enter(Clause::Set);
            let assigned = self.assignments(assignments, written, &scope)?;
            let (new, values) = self.changed_row(written, &old, &assigned)?;
            computed = values;
            self.compute_where_read(&mut computed);
            items = vec![seen_as("old", &old), new];
        }

        self.place_marks(&mut rel);
        self.levels.pop();
        Ok(RuleRows { rel: extended(rel, computed), items })
    }

    /// The rows of the target as they are, if something reads them. What the statement sees of them
    /// gets into `scope`.
    fn old_rows(
        &mut self,
        target: Option<&ast::TableRef>,
        written: &ResultRelation,
        scope: &mut Scope<'_>,
    ) -> SqlResult<(LogicalPlan, Option<Item>)> {
        Ok(match target {
            Some(target) if written.is_view() => {
                let (rel, old) = self.rows_below(target, written, scope)?;
                (rel, Some(old))
            }
            Some(target) => {
                let rel = self.from(&[from_item(target.clone())], scope)?;
                let old = scope.items.first().cloned();

                // Rules read the rows as the owner of the relation.
                old.iter().for_each(|old| self.note_found(old));
                (rel, old)
            }
            None => (LogicalPlan::Unit, None),
        })
    }

    /// The row that UPDATE makes of an old one: what is not assigned stays as it is.
    pub(super) fn changed_row(
        &mut self,
        written: &ResultRelation,
        old: &Item,
        assigned: &[(usize, Expr)],
    ) -> SqlResult<(Item, Vec<(ColId, Expr)>)> {
        let (mut new, table) = (seen_as("new", old), &written.table);
        let places = new.columns.iter().filter_map(|column| {
            // Through views, the row is that of the table.
            let name = match written.is_view() {
                true => column.name.as_str(),
                false => written.present_name(&column.name)?,
            };

            // A table that inherits has the columns in other places, but by the same names.
            Some((column.id, table.position(table.column_named(name)?.id)?))
        });
        let places: Vec<(ColId, usize)> = places.collect();

        let value_at = |place: usize| {
            assigned.iter().find(|(at, _)| *at == place).map(|(_, value)| value.clone())
        };
        let mut changed: Substitutes =
            places.iter().filter_map(|(id, at)| Some((*id, value_at(*at)?))).collect();
        let mut generated = self.generated_values(table, places.into_iter(), Column::is_visible)?;
        generated.values_mut().for_each(|value| substitute(value, &changed));
        changed.extend(generated);

        let mut computed = Vec::new();
        for column in &mut new.columns {
            if let Some(value) = changed.get(&column.id) {
                column.id = self.new_column(&column.name, value.ty);
                computed.push((column.id, value.clone()));
            }
        }
        Ok((new, computed))
    }
}
