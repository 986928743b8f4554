//! What columns of table references are called. USING needs one name for the columns of both sides, whatever they
//! are called now; all others keep their names unless these are taken. PostgreSQL gives out the names in the same
//! order, so that the texts are equal.

use super::Printer;
use super::names::{free, take_free};
use super::tree::{Form, FromItem, Join, JoinAlias, Reference, Source};
use plan::expr::ColId;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// Names that USING gives out in a query level.
#[derive(Default)]
struct UsingNames {
    /// A merged column without a table of its own stands alone: no other column may have its name.
    is_unique: bool,
    taken: Vec<String>,
    given: FxHashMap<ColId, String>,
    /// What the alias of a join calls its columns, as far as a join around it asks for that.
    outside: FxHashMap<ColId, String>,
    /// The names of USING around a table reference, by its first column.
    around: FxHashMap<ColId, Vec<String>>,
    /// The names of joins, in their order.
    aliases: VecDeque<String>,
}

/// A column of an item of FROM, as seen from outside.
#[derive(Clone)]
struct Column {
    id: ColId,
    name: String,
    /// The relation has got it after the query was written.
    is_new: bool,
}

impl Printer<'_> {
    pub(super) fn name_columns(&mut self, from: &[FromItem], aliases: VecDeque<String>) {
        let is_unique = from.iter().any(|item| self.has_lone_column(item));
        let mut merged = UsingNames { is_unique, aliases, ..UsingNames::default() };

        // The names of merged columns come first, and all others avoid them.
        for item in from {
            name_merged(item, &[], &mut merged);
        }
        for item in from {
            self.name_item_columns(item, &mut merged);
        }
    }

    fn has_lone_column(&self, item: &FromItem) -> bool {
        let FromItem::Join(join) = item else { return false };
        (join.alias.is_none() && join.using.iter().any(|using| self.is_lone(using.column)))
            || self.has_lone_column(&join.left)
            || self.has_lone_column(&join.right)
    }

    /// True for a column of USING that belongs to neither table.
    fn is_lone(&self, column: ColId) -> bool {
        matches!(self.written.forms.get(&column), Some(Form::Merged(_)))
    }

    fn name_item_columns(&mut self, item: &FromItem, merged: &mut UsingNames) -> Vec<Column> {
        match item {
            FromItem::Reference(reference) => self.name_reference_columns(reference, merged),
            FromItem::Join(join) => self.name_join_columns(join, merged),
        }
    }

    fn name_reference_columns(
        &mut self,
        reference: &Reference,
        merged: &UsingNames,
    ) -> Vec<Column> {
        let table = self.name_of(reference);
        let wanted = |id: ColId| reference.columns.iter().find(|(known, _)| *known == id);
        let own = own_columns(reference);

        // A column that USING does not merge may not have the name of a merged one.
        let first = reference.first_column();
        let around = first.and_then(|first| merged.around.get(&first));
        let given = own.iter().filter_map(|column| merged.given.get(&column.id));
        let mut taken: Vec<String> = given.chain(around.into_iter().flatten()).cloned().collect();
        taken.extend(merged.taken.iter().cloned());

        let (mut out, mut is_changed) = (Vec::with_capacity(own.len()), false);
        for column in own {
            let name = match merged.given.get(&column.id) {
                Some(name) => name.clone(),
                None => {
                    let wanted = wanted(column.id).map_or(&column.name, |(_, name)| name);
                    take_free(wanted, &mut taken)
                }
            };
            is_changed |= name != column.name;
            self.columns.insert(column.id, (Some(table.clone()), name.clone()));
            out.push(Column { name, ..column });
        }

        // Columns of functions are always named: their own names may change with the function.
        let is_listed = match &reference.source {
            Source::Relation(..) => is_changed,
            Source::Function { .. } | Source::Functions { .. } => true,
            Source::Cte(_) | Source::Query { .. } | Source::JsonTable(_) => {
                reference.has_column_names || is_changed
            }
        };
        if let Some(first) = first {
            let names = out.iter().map(|column| column.name.clone()).filter(|_| is_listed);
            self.lists.insert(first, names.collect());
        }
        out
    }

    fn name_join_columns(&mut self, join: &Join, merged: &mut UsingNames) -> Vec<Column> {
        let left = self.name_item_columns(&join.left, merged);
        let right = self.name_item_columns(&join.right, merged);

        // The merged columns come first.
        let mut out = Vec::with_capacity(left.len() + right.len());
        for using in &join.using {
            let name = merged.given.get(&using.column).unwrap_or(&using.name).clone();

            // FULL JOIN USING makes a column that belongs to neither table.
            if self.is_lone(using.column) {
                self.columns.insert(using.column, (None, name.clone()));
            }
            out.push(Column { id: using.column, name, is_new: false });
        }
        let is_merged = |column: &Column| {
            join.using.iter().any(|using| using.left == column.id || using.right == column.id)
        };
        out.extend(left.into_iter().chain(right).filter(|column| !is_merged(column)));

        match &join.alias {
            Some(alias) => self.name_alias_columns(join, alias, out, merged),
            None => out,
        }
    }

    /// The alias of a join hides the tables inside, whose names are still needed to print its conditions.
    fn name_alias_columns(
        &mut self,
        join: &Join,
        alias: &JoinAlias,
        inside: Vec<Column>,
        merged: &mut UsingNames,
    ) -> Vec<Column> {
        let table = merged.aliases.pop_front().unwrap_or_else(|| alias.name.clone());
        let mut out = inside.clone();
        let mut taken: Vec<String> =
            out[..join.using.len()].iter().map(|c| c.name.clone()).collect();
        let asked = alias.columns.iter().filter_map(|(id, _)| merged.outside.get(id));
        taken.extend(asked.cloned());

        // Columns that the query knows choose first.
        for is_new in [false, true] {
            for (at, column) in out.iter_mut().enumerate().skip(join.using.len()) {
                if column.is_new != is_new {
                    continue;
                }
                if let Some(name) = merged.outside.get(&column.id) {
                    column.name.clone_from(name);
                    continue;
                }
                let place = alias.columns.iter().position(|(id, _)| *id == column.id);
                let wanted = match place.filter(|place| *place < alias.named) {
                    Some(place) => &alias.columns[place].1,
                    None => &inside[at].name,
                };
                column.name = take_free(wanted, &mut taken);
            }
        }

        self.name_outside(&out, &table);

        // The list behind the alias is written only if it changes a name.
        let is_changed = out.iter().zip(&inside).any(|(outer, inner)| outer.name != inner.name);
        let names = out.iter().map(|column| column.name.clone()).filter(|_| is_changed);
        self.join_lists.insert(table, names.collect());
        out
    }

    /// Outside of the join its columns belong to the alias. The names inside are kept for its
    /// conditions.
    fn name_outside(&mut self, columns: &[Column], table: &str) {
        for column in columns {
            let (id, outer) = (column.id, (Some(table.to_owned()), column.name.clone()));
            if let Some(inner) = self.columns.insert(id, outer) {
                self.inner.insert(id, inner);
            }
        }
    }
}

/// The columns of a table reference, by their own names.
fn own_columns(reference: &Reference) -> Vec<Column> {
    match &reference.source {
        Source::Relation(_, own) => own
            .iter()
            .map(|own| Column { id: own.id, name: own.name.clone(), is_new: own.is_new })
            .collect(),
        _ => {
            let columns = reference.columns.iter();
            columns
                .map(|(id, name)| Column { id: *id, name: name.clone(), is_new: false })
                .collect()
        }
    }
}

/// Gives the columns that USING merges their names, from the outermost join inwards. `around`: the names of USING
/// around the item.
fn name_merged(item: &FromItem, around: &[String], merged: &mut UsingNames) {
    let join = match item {
        FromItem::Join(join) => join,
        FromItem::Reference(reference) => {
            if let Some(first) = reference.first_column() {
                merged.around.insert(first, around.to_vec());
            }
            return;
        }
    };

    hide_outside(join, merged);

    let mut names = around.to_vec();
    for (at, using) in join.using.iter().enumerate() {
        let name = match merged.given.get(&using.column) {
            Some(name) => name.clone(),
            None => {
                let alias = join.alias.as_ref().filter(|alias| at < alias.named);
                let wanted = alias.map_or(&using.name, |alias| &alias.columns[at].1);
                let is_taken =
                    |name: &str| names.iter().chain(&merged.taken).any(|taken| taken == name);
                let name = free(wanted, is_taken);
                if merged.is_unique {
                    merged.taken.push(name.clone());
                }
                name
            }
        };

        // The merged column and the two that it is made of share one name.
        for id in [using.column, using.left, using.right] {
            merged.given.insert(id, name.clone());
        }
        names.push(name);
    }
    name_merged(&join.left, &names, merged);
    name_merged(&join.right, &names, merged);
}

/// What joins around this one ask for is the affair of its alias.
fn hide_outside(join: &Join, merged: &mut UsingNames) {
    let is_merged = |id: &ColId| join.using.iter().any(|using| using.column == *id);
    for (id, _) in join.alias.iter().flat_map(|alias| &alias.columns) {
        if !is_merged(id)
            && let Some(name) = merged.given.remove(id)
        {
            merged.outside.insert(*id, name);
        }
    }
}
