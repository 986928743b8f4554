//! How the FROM clause of a query was written: see `written`.

use super::Binder;
use super::scope::Item;
use super::written::Recorder;
use crate::print::tree::{FromItem, Join, JoinAlias, Reference, RowSource, Sample, Source};
use sqlparser::ast;

impl Binder<'_> {
    /// A table reference. `own`: the names that its columns have without the query, if not those that
    /// it shows.
    pub(super) fn record_reference(
        &mut self,
        source: impl FnOnce() -> Source,
        alias: Option<&ast::TableAlias>,
        item: &Item,
        own: Option<(&str, &[String])>,
    ) {
        let Some(recorder) = &mut self.recorder else { return };
        let named = alias.map_or(0, |alias| alias.columns.len());
        let shown = item.own_columns().enumerate();
        let columns = shown.map(|(at, column)| {
            // Columns that the alias does not name are printed as the table calls them now.
            let own = own.and_then(|(_, names)| names.get(at)).filter(|_| at >= named);
            (column.id, own.unwrap_or(&column.name).clone())
        });
        let columns = columns.collect();

        // The relation may have been renamed since the query was written.
        let name = match (alias, own) {
            (None, Some((name, _))) => name,
            _ => &item.name,
        };

        let reference = Reference {
            source: source(),
            name: name.to_owned(),
            is_aliased: alias.is_some(),
            has_column_names: named > 0,
            columns,
            sample: None,
            is_only: false,
        };
        recorder.from.push(FromItem::Reference(reference));
    }

    /// ONLY in front of the last table reference.
    pub(super) fn record_only(&mut self) {
        if let Some(reference) = self.last_reference() {
            reference.is_only = true;
        }
    }

    /// TABLESAMPLE behind the last table reference.
    pub(super) fn record_sample(&mut self, sample: impl FnOnce() -> Sample) {
        if let Some(reference) = self.last_reference() {
            reference.sample = Some(sample());
        }
    }

    /// The item of FROM that was recorded last, unless it is a join.
    fn last_reference(&mut self) -> Option<&mut Reference> {
        match self.recorder.as_mut()?.from.last_mut()? {
            FromItem::Reference(reference) => Some(reference),
            FromItem::Join(_) => None,
        }
    }

    /// ROWS FROM: makes one table reference of those that its functions have left since `mark`.
    pub(super) fn record_functions(
        &mut self,
        mark: usize,
        has_ordinality: bool,
        alias: Option<&ast::TableAlias>,
        item: &Item,
    ) {
        // Each function has left a table reference of its own.
        let mut functions = Vec::new();
        for recorded in self.take_from(mark) {
            if let FromItem::Reference(reference) = recorded
                && let Source::Function { calls, definitions, .. } = reference.source
            {
                functions.push(RowSource { calls, definitions });
            }
        }
        // A single function needs the words only where names of columns would stand twice.
        let is_single = functions.len() == 1;
        let source = match functions.pop() {
            Some(RowSource { calls, definitions })
                if is_single && (definitions.is_empty() || !has_ordinality) =>
            {
                Source::Function { calls, has_ordinality, definitions }
            }
            last => {
                functions.extend(last);
                Source::Functions { functions, has_ordinality }
            }
        };

        self.record_reference(|| source, alias, item, None);
    }

    /// A subquery in FROM.
    pub(super) fn record_derived(
        &mut self,
        is_lateral: bool,
        alias: &ast::TableAlias,
        item: &Item,
    ) {
        let Some(query) = self.recorder.as_mut().and_then(Recorder::pop_query) else { return };
        let query = Box::new(query);
        self.record_reference(|| Source::Query { query, is_lateral }, Some(alias), item, None);
    }

    /// Joins the last two items of FROM.
    pub(super) fn record_join(&mut self, make: impl FnOnce(FromItem, FromItem) -> Join) {
        let Some(recorder) = &mut self.recorder else { return };
        if let (Some(right), Some(left)) = (recorder.from.pop(), recorder.from.pop()) {
            recorder.from.push(FromItem::Join(Box::new(make(left, right))));
        }
    }

    /// `(a JOIN b …) AS alias`.
    pub(super) fn record_join_alias(&mut self, alias: &ast::TableAlias, item: &Item) {
        let columns = item.columns.iter().map(|column| (column.id, column.name.clone())).collect();
        if let Some(recorder) = &mut self.recorder
            && let Some(FromItem::Join(join)) = recorder.from.last_mut()
        {
            let (name, named) = (item.name.clone(), alias.columns.len());
            join.alias = Some(JoinAlias { name, named, columns });
        }
    }
}
