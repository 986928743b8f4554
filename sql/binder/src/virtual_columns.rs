//! Virtual generated columns. They are bound like other columns, and replaced by their expressions at the end.

use crate::Binder;
use crate::dml::ResultRelation;
use crate::make::add_columns;
use crate::scope::{Item, Scope};
use plan::expr::{ColId, Expr};
use plan::logical::{JoinKind, LogicalPlan};
use plan::simplify::nulls::null_in_null_out;
use plan::walk::deep;
use schema::{Column, Table};
use std::collections::{BTreeMap, BTreeSet};
use types::SqlResult;

/// What stands for some columns.
pub(crate) type Substitutes = BTreeMap<ColId, Expr>;

impl Binder<'_> {
    /// Binds the expressions of a row's virtual columns. `columns`: all of the row, with their positions.
    pub(crate) fn note_virtual_columns(
        &mut self,
        table: &Table,
        columns: impl Iterator<Item = (ColId, usize)>,
    ) -> SqlResult<()> {
        let values = self.generated_values(table, columns, |column| column.is_virtual)?;
        self.virtual_columns.extend(values);
        Ok(())
    }

    /// The expressions of some generated columns of a row.
    pub(crate) fn generated_values(
        &mut self,
        table: &Table,
        columns: impl Iterator<Item = (ColId, usize)>,
        is_wanted: fn(&Column) -> bool,
    ) -> SqlResult<Substitutes> {
        let mut values = Substitutes::new();
        if self.is_kept() || !table.columns.iter().any(is_wanted) {
            return Ok(values);
        }

        let columns: Vec<(ColId, usize)> = columns.collect();
        let scope = Scope::of(vec![Item::of_table(table, &columns)]);
        for (id, position) in columns {
            let column = &table.columns[position];
            if let Some(text) = column.generated.as_ref().filter(|_| is_wanted(column)) {
                let value = self.table_expression(text, &scope)?;
                values.insert(id, self.assign_stored(text, value, column)?);
            }
        }
        Ok(values)
    }

    /// A write to several tables reads their rows with the expressions of the one that it names, as a query does.
    pub(crate) fn use_named_expressions(
        &mut self,
        written: &ResultRelation,
        row: &[ColId],
    ) -> SqlResult<()> {
        let Some(root) =
            written.root.as_ref().filter(|root| root.columns.iter().any(|own| own.is_virtual))
        else {
            return Ok(());
        };
        let number_here = |number: i16| {
            let column = root.visible_columns().find(|own| own.attnum == number)?;
            written.table.column_named(&column.name).map(|own| own.attnum)
        };

        let mut table = Table::clone(&written.table);
        for column in table.columns.iter_mut().filter(|own| own.is_virtual) {
            let text = root.column_named(&column.name).and_then(|own| own.generated.as_ref());
            column.generated = text.and_then(|text| grammar::renumbered(text, number_here));
        }
        self.note_virtual_columns(&table, row.iter().copied().zip(0..))
    }

    /// Replaces them in a whole statement.
    pub(crate) fn expand_virtual_columns(&mut self, rel: &mut LogicalPlan) {
        if self.virtual_columns.is_empty() {
            return;
        }

        let mut read = BTreeSet::new();
        rel.visit_exprs(&mut |expr| read.extend(expr.as_column()));
        Expander { current: self.virtual_columns.clone(), read, binder: self }.rel(rel);
    }
}

/// Replaces columns in an expression, once.
pub(crate) fn substitute(expr: &mut Expr, substitutes: &Substitutes) {
    if substitutes.is_empty() {
        return;
    }
    expr.rewrite(&mut |part| {
        if let Some(value) = part.as_column().and_then(|id| substitutes.get(&id)) {
            *part = value.clone();
        }
    });
}

struct Expander<'b, 'a> {
    binder: &'b mut Binder<'a>,
    /// What stands for the virtual columns above the operators seen so far.
    current: Substitutes,
    read: BTreeSet<ColId>,
}

impl Expander<'_, '_> {
    fn rel(&mut self, rel: &mut LogicalPlan) {
        deep(|| {
            rel.inputs_mut(&mut |input| self.rel(input));
            match rel {
                LogicalPlan::Join { kind, left, right, .. } => {
                    if matches!(kind, JoinKind::Right | JoinKind::Full) {
                        self.compute_before_padding(left);
                    }
                    if matches!(kind, JoinKind::Left | JoinKind::Full) {
                        self.compute_before_padding(right);
                    }
                }
                // A statement may hold copies of one subquery, with the same columns.
                LogicalPlan::Get(_)
                | LogicalPlan::SetOp(_)
                | LogicalPlan::Project { .. }
                | LogicalPlan::Values { .. } => {
                    let all = &self.binder.virtual_columns;
                    self.current.extend(
                        rel.columns()
                            .into_iter()
                            .filter_map(|id| Some((id, all.get(&id)?.clone()))),
                    );
                }
                _ => {}
            }

            rel.own_exprs_mut(&mut |expr| {
                expr.subqueries_mut(&mut |sub| self.rel(&mut sub.rel));
                substitute(expr, &self.current);
            });
        });
    }

    /// An outer join makes all columns NULL, also one that stands for `coalesce(a, 0)`.
    fn compute_before_padding(&mut self, side: &mut LogicalPlan) {
        let mut computed = Vec::new();
        for id in side.columns().into_iter().filter(|id| self.read.contains(id)) {
            if let Some(value) = self.current.get_mut(&id)
                && !null_in_null_out(value, &value.columns())
            {
                let name = self.binder.meta(id).name.clone();
                let own = self.binder.new_column(&name, value.ty);
                computed.push((own, std::mem::replace(value, self.binder.column_expr(own))));
            }
        }

        if !computed.is_empty() {
            add_columns(side, computed);
        }
    }
}
