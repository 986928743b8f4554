//! The indexes that rest on a column whose type changes.
//!
//! Each is bound again from its descriptor. One whose entries may differ leaves the table while the rows change, and
//! comes back under its OID, so what refers to it stays.

use super::Ddl;
use super::alter_column::is_about;
use super::collation::not_collatable;
use super::column_type::{Retyped, resolves_alike};
use super::widening::{Conversion, has_other_keys};
use base::layout::PRIMARY_INDEX;
use binder::Stored;
use catalog::{Column, ColumnId, Index, IndexColumn, Oid, Table};
use grammar::ast::{Expr, Ident};
use sql::common::names::fold;
use sql::resolve::operator_class::operator_class_name;
use sql::resolve::stored::columns_in;
use sql::transaction::exclusion;
use types::SqlResult;

/// Indexes that are to be built again.
pub(super) struct DetachedIndexes {
    /// The table under its new types, with these indexes and their expressions alone.
    source: Table,
    /// The numbers of their former entries.
    former: Vec<u16>,
}

impl Ddl<'_> {
    /// Binds the indexes of `old` to the types of `new`, and takes those out of it that cannot keep their entries.
    pub(super) fn rebind_indexes(
        &mut self,
        old: &Table,
        new: &mut Table,
        retyped: &[Retyped],
    ) -> SqlResult<DetachedIndexes> {
        let mut source = new.clone();
        source.indexes.clear();
        source.drop_unused_computed();
        let (mut detached, mut former) = (Vec::new(), Vec::new());

        new.indexes.clear();
        for index in &old.indexes {
            if !retyped.iter().any(|column| is_about(old, index, column.id)) {
                new.indexes.push(index.clone());
                continue;
            }

            // The rows are the entries of the primary key.
            let bound = self.rebind_index(old, &mut source, index, retyped)?;
            if index.id == PRIMARY_INDEX
                || self.keeps_entries((old, index), (&source, &bound), retyped)?
            {
                let keys = bound.columns.iter().zip(&index.columns);
                let columns = keys.map(|(key, was)| IndexColumn { column: was.column, ..*key });
                new.indexes.push(Index { columns: columns.collect(), ..bound });
            } else {
                former.extend(index.is_stored().then_some(index.id));
                detached.push(bound);
            }
        }
        source.indexes = detached;
        Ok(DetachedIndexes { source, former })
    }

    /// The index as its definition reads under the new types. Its expressions get columns in `new`.
    fn rebind_index(
        &mut self,
        old: &Table,
        new: &mut Table,
        index: &Index,
        retyped: &[Retyped],
    ) -> SqlResult<Index> {
        let mut bound = Index { columns: Vec::new(), classes: Vec::new(), ..index.clone() };
        if let Some(text) = &mut bound.predicate {
            self.rebind_condition((old, new), text, Stored::Predicate, retyped)?;
        }

        for (place, key) in index.columns.iter().enumerate() {
            let Some(column) = old.column(key.column) else { continue };
            let (key, element) = self.rebind_key((old, new), *key, column)?;
            let ty = new.column(key.column).map_or(column.ty, |own| own.ty);

            // The default class has no name here, so it becomes that of the new type.
            let class = match operator_class_name(index.class(place)) {
                _ if ty.oid == column.ty.oid => index.class(place),
                named => self.class_of(index.method, ty, named.map(|(name, _)| name))?,
            };

            // A domain has the operators of its base type.
            let is_other = types::plain_type(ty).oid != types::plain_type(column.ty).oid;
            if let Some(operator) = index.exclusion.get(place).filter(|_| is_other) {
                let schema = index.has_period.then_some("pg_catalog");
                let own = exclusion::resolve(&self.view(), new, schema, operator, ty.oid);
                if !index.has_period {
                    self.check_operator(new, index.method, (&element, ty), (operator, own))?;
                }
                if let Some(noted) = bound.exclusion_operators.get_mut(place) {
                    *noted = own.map_or(0, |own| own.oid);
                }
            }
            bound.columns.push(key);
            bound.classes.push(class);
        }

        if bound.classes.iter().all(|class| *class == 0) {
            bound.classes.clear();
        }
        if bound.is_unique {
            self.check_unique_order(new, &bound.columns)?;
        }
        Ok(bound)
    }

    /// A key of an index under the new types, and what it holds.
    fn rebind_key(
        &mut self,
        (old, new): (&Table, &mut Table),
        key: IndexColumn,
        column: &Column,
    ) -> SqlResult<(IndexColumn, Expr)> {
        // Without COLLATE a key has the collation of its column or expression.
        let (id, element, before, after) = match &column.generated {
            Some(text) if column.is_hidden => {
                let expr = self.reparsed(text, old)?;
                let id = self.key_column(new, &expr)?;
                let before = self.derived_collation(&expr, old)?;
                let after = self.derived_collation(&expr, new)?;
                (id, expr, before, after)
            }
            _ => {
                let after = new.column(column.id).map(|own| own.collation);
                let name = Expr::Identifier(Ident::with_quote('"', &column.name));
                (column.id, name, Some(column.collation), after)
            }
        };

        let (view, ty) = (self.view(), new.column(id).map_or(column.ty, |own| own.ty));
        let own = view.effective_collation(key.collation, column.ty.oid);
        let is_derived =
            before.is_some_and(|it| view.effective_collation(it, column.ty.oid) == own);
        let collation = match view.effective_collation(0, ty.oid) {
            _ if is_derived => match after {
                Some(derived) => derived,
                None => self.collation_of_expression(&element, new, "index")?,
            },
            0 => return Err(not_collatable(ty)),
            usual if usual == own => 0,
            _ => own,
        };
        Ok((IndexColumn { column: id, collation, ..key }, element))
    }

    /// The column that holds an expression. A cast to a column's own type is that column.
    fn key_column(&mut self, table: &mut Table, expr: &Expr) -> SqlResult<ColumnId> {
        let id = self.computed_column(table, expr)?;
        let text = table.column(id).and_then(|own| own.generated.clone()).unwrap_or_default();
        Ok(match self.reparsed(&text, table)? {
            Expr::Identifier(name) => table.column_named(&fold(&name)).map_or(id, |own| own.id),
            _ => id,
        })
    }

    /// True if each row would get the entries that it has.
    fn keeps_entries(
        &mut self,
        (old, index): (&Table, &Index),
        (new, bound): (&Table, &Index),
        retyped: &[Retyped],
    ) -> SqlResult<bool> {
        let is_same_text = |before: &str, after: &str| {
            let read = columns_in(before, old);
            retyped.iter().all(|column| column.keeps_meaning || !read.contains(&column.id))
                && resolves_alike(before, after)
        };
        let is_same_key = |(before, after): (&Column, &Column)| {
            match (before.generated.as_deref().filter(|_| before.is_hidden), &after.generated) {
                (Some(text), Some(now)) if after.is_hidden => {
                    before.ty == after.ty && is_same_text(text, now)
                }
                (Some(_), _) => false,
                _ => retyped.iter().filter(|own| own.id == before.id).all(|own| {
                    // Constraints that entries do not enforce are checked with the build.
                    let is_plain =
                        !index.has_search_keys && !index.is_exclusion() && !index.is_deferrable;
                    match own.keeps_meaning {
                        true => !index.method.is_of_vectors() || before.ty == after.ty,
                        false => is_plain && !has_other_keys(before.ty, after.ty),
                    }
                }),
            }
        };

        let ordered = self.order_keys(new, bound)?;
        let is_same = |(before, after): (&IndexColumn, &IndexColumn)| {
            before.order == after.order
                && old.column(before.column).zip(new.column(after.column)).is_some_and(is_same_key)
        };
        let is_rewritten =
            |own: &Retyped| own.conversion == Conversion::Rewritten && is_about(old, index, own.id);
        let predicates = index.predicate.as_deref().zip(bound.predicate.as_deref());
        Ok(index.is_valid()
            && !index.lacks_partitions
            && !retyped.iter().any(is_rewritten)
            && predicates.is_none_or(|(before, after)| is_same_text(before, after))
            && index.columns.iter().zip(&ordered).all(is_same))
    }

    /// Gives up the entries of the detached indexes of a table whose storage stays.
    pub(super) fn abandon_entries(&mut self, old: &Table, detached: &DetachedIndexes) {
        detached.former.iter().for_each(|id| self.abandon(old, Some(*id)));
    }

    /// Puts the indexes back into their table, and builds them.
    pub(super) async fn restore_indexes(
        &mut self,
        table: Oid,
        DetachedIndexes { source, .. }: &DetachedIndexes,
    ) -> SqlResult<()> {
        for index in &source.indexes {
            let old = self.lock_table(table).await?;
            let mut new = (*old).clone();
            let (columns, include) = self.copy_key(&mut new, source, index)?;

            let index = Index {
                columns,
                include,
                lacks_partitions: false,
                is_marked_invalid: false,
                is_marked_unready: false,
                ..index.clone()
            };
            Box::pin(self.restore_index(&old, new, index)).await?;
        }
        Ok(())
    }
}
