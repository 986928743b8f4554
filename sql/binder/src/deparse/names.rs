//! What table references are called. A name that is taken around the query gets a number, so that a text never
//! means the wrong one.

use super::Printer;
use super::expr::plain_column;
use super::tree::{Body, Form, FromItem, Query, Reference};
use plan::expr::ColId;
use std::collections::VecDeque;

impl Printer<'_> {
    /// Names the table references of a query level and their columns, in their order.
    pub(super) fn enter_level(&mut self, from: &[FromItem]) {
        self.used.push(Vec::new());
        let mut aliases = VecDeque::new();
        for item in from {
            self.name_item(item, &mut aliases);
        }
        self.name_columns(from, aliases);
    }

    /// If the query of a view has a single table reference, its columns stand without that.
    pub(super) fn unqualify(&mut self, query: &Query, names: &[String]) {
        match &query.body {
            Body::Select(select) if matches!(select.from[..], [FromItem::Reference(_)]) => {
                let shown =
                    select.outputs.iter().map(|(_, own)| plain_column(own, &self.written.forms));
                self.bare_outputs = names.iter().cloned().zip(shown).collect();
            }
            Body::Values(..) => {}
            _ => return,
        }
        self.bare_level = self.used.len() + 1;
    }

    /// A column in ORDER BY or DISTINCT ON, where its bare name might mean another output.
    pub(super) fn sort_column(&mut self, column: ColId) {
        let name = match self.written.forms.get(&column) {
            Some(Form::System(_, name, _)) => name.clone(),
            _ => self.own_name(column),
        };
        let outer = self.bare_level;
        if self.bare_outputs.iter().any(|(own, shown)| *own == name && *shown != Some(column)) {
            self.bare_level = usize::MAX;
        }
        self.column(column, false);
        self.bare_level = outer;
    }

    pub(super) fn leave_level(&mut self) {
        self.used.pop();
    }

    /// Names table references. `aliases` gets the names of joins.
    fn name_item(&mut self, item: &FromItem, aliases: &mut VecDeque<String>) {
        match item {
            FromItem::Reference(reference) => {
                let name = self.free_name(&reference.name);
                if let Some(first) = reference.first_column() {
                    self.references.insert(first, name);
                }
            }
            FromItem::Join(join) => {
                self.name_item(&join.left, aliases);
                self.name_item(&join.right, aliases);
                if let Some(alias) = &join.alias {
                    aliases.push_back(self.free_name(&alias.name));
                }
            }
        }
    }

    /// What a column is called, without its table.
    pub(super) fn own_name(&self, column: ColId) -> String {
        let given = || self.columns.get(&column).map(|(_, name)| name.clone());
        match self.written.forms.get(&column) {
            Some(Form::Merged(name)) => given().unwrap_or_else(|| name.clone()),
            _ => given().unwrap_or_default(),
        }
    }

    /// Swaps the names that the columns of a join with an alias have outside and inside of it.
    pub(super) fn turn(&mut self, columns: &[(ColId, String)]) {
        for (id, _) in columns {
            if let (Some(outer), Some(inner)) = (self.columns.get_mut(id), self.inner.get_mut(id)) {
                std::mem::swap(outer, inner);
            }
        }
    }

    /// The name itself, or `name_1`, `name_2` … where it is taken.
    fn free_name(&mut self, wanted: &str) -> String {
        let is_taken = |name: &str| self.used.iter().flatten().any(|used| used == name);
        let name = free(wanted, is_taken);
        if let Some(level) = self.used.last_mut() {
            level.push(name.clone());
        }
        name
    }

    /// The name that a reference has got.
    pub(super) fn name_of(&self, reference: &Reference) -> String {
        let given = reference.first_column().and_then(|id| self.references.get(&id));
        given.unwrap_or(&reference.name).clone()
    }
}

/// The name itself, or the first one with a number that is free.
pub(super) fn free(wanted: &str, is_taken: impl Fn(&str) -> bool) -> String {
    let numbered = (1..).map(|number| format!("{wanted}_{number}"));
    let mut names = std::iter::once(wanted.to_owned()).chain(numbered);
    names.find(|name| !is_taken(name)).unwrap_or_else(|| wanted.to_owned())
}

/// The first free name, which then counts as taken.
pub(super) fn take_free(wanted: &str, taken: &mut Vec<String>) -> String {
    let name = free(wanted, |name| taken.iter().any(|taken| taken == name));
    taken.push(name.clone());
    name
}
