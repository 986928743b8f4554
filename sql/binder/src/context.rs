//! What binding depends on besides the statement.

use grammar::{Bindings, LineIndex, Locator};
use plan::CatalogView;
use plan::partition_tree::Selection;
use std::sync::Arc;
use types::{Datum, Oid, Settings};

/// What binding depends on besides the statement.
pub struct BindContext<'a> {
    /// The whole query string: errors carry positions in it.
    pub sql: &'a str,
    /// Its index, if it has several statements. Without one the binder reads the whole string.
    pub index: Option<&'a TextIndex>,
    /// The catalog, seen through the search path.
    pub catalog: &'a dyn CatalogView,
    /// The catalog of the whole statement, whatever text in it is being bound. It knows the role that runs the statement.
    pub runner: &'a dyn CatalogView,
    /// Settings that the meaning of literals depends on.
    pub settings: &'a Settings,
    /// Declared types of parameters; oid 0 or beyond the end: to be inferred.
    pub param_types: &'a [Oid],
    /// The values of the parameters, if the statement is bound again for those that choose the arbiters of ON CONFLICT.
    pub param_values: &'a [Datum],
    /// The partitions for which UPDATE and DELETE are bound. `None` leaves their tables unexpanded: such a statement
    /// tells which partitions it needs, and has to be bound again for those.
    pub targets: Option<&'a Selection>,
}

impl<'a> BindContext<'a> {
    /// For a text of one statement that declares no parameters.
    pub fn new(sql: &'a str, catalog: &'a dyn CatalogView, settings: &'a Settings) -> Self {
        BindContext {
            sql,
            index: None,
            catalog,
            runner: catalog,
            settings,
            param_types: &[],
            param_values: &[],
            targets: Some(Selection::ALL),
        }
    }

    pub(crate) fn bindings(&self) -> Option<Arc<Bindings>> {
        match self.index {
            Some(index) => index.bindings.clone(),
            None => Bindings::of(self.sql).map(Arc::new),
        }
    }

    pub(crate) fn locator(&self) -> Locator<'a> {
        match self.index {
            Some(index) => Locator::with_index(self.sql, &index.lines),
            None => Locator::new(self.sql),
        }
    }
}

/// What the binder needs to know of a whole query string. A migration may have thousands of
/// statements in one string, and they share this.
pub struct TextIndex {
    lines: LineIndex,
    bindings: Option<Arc<Bindings>>,
}

impl TextIndex {
    /// Reads the whole string.
    pub fn new(sql: &str) -> TextIndex {
        TextIndex { lines: LineIndex::new(sql), bindings: Bindings::of(sql).map(Arc::new) }
    }
}
