//! What a statement needs privileges for: relations with the columns that it reads and writes, and
//! functions. Binding only notes it; the role that runs the plan is checked, each time.
//!
//! A name in the text of a view is looked at as the view's owner, the view itself as the role that names it. So
//! each text has notes of its own ([`Accesses`]), which know the columns that names can reach there. Columns
//! keep their ids from a view's text to the texts around it: the same id stands for a column of the table
//! inside, and for one of the view outside.

use super::Binder;
use super::guard::Guard;
use super::scope::Item;
use crate::plan::expr::ColId;
use catalog::acl::right;
use catalog::{Oid, View};
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use std::ops::Range;
use types::{Datum, Settings, SqlType};

/// A relation that a statement uses.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Access {
    pub relation: Oid,
    /// The role whose privileges count; `None`: the one that runs the statement.
    pub acts_for: Option<Oid>,
    /// What is done: bits of [`catalog::acl::right`].
    pub privileges: u32,
    /// Columns that are read, by their places in the descriptor.
    pub read: BTreeSet<usize>,
    pub inserted: BTreeSet<usize>,
    pub updated: BTreeSet<usize>,
}

/// What one text of a statement uses: the statement's own, or that of a view in it.
#[derive(Debug, Default)]
pub(super) struct Accesses {
    pub(super) list: Vec<Access>,
    pub(super) functions: Vec<Oid>,
    /// For each column in reach the relations that it is a column of, and its places there.
    pub(super) columns: FxHashMap<ColId, Vec<(usize, usize)>>,
    /// The same for relations that texts inside this one name: their rows are locked with those of views.
    pub(super) inner: FxHashMap<ColId, Vec<usize>>,
    /// Whose privileges count for relations named in this text.
    pub(super) acts_for: Option<Oid>,
    /// How many expressions of the catalog are being bound: what they read needs no privilege.
    pub(super) paused: usize,
    /// Conditions of policies on rows that are read.
    pub(super) guards: Vec<Guard>,
}

/// True when an option of a view is set: `security_barrier=true`.
pub(super) fn is_on(view: &View, option: &str) -> bool {
    let value = |text: &String| {
        let value = text.strip_prefix(option)?.strip_prefix('=')?;
        types::text::parse(SqlType::BOOL, value, &Settings::default()).ok()
    };
    view.options.iter().filter_map(value).any(|value| matches!(value, Datum::Bool(true)))
}

/// The role that a view's text is looked at as.
pub(super) fn role_of(view: &View) -> Option<Oid> {
    (!is_on(view, "security_invoker")).then_some(view.owner)
}

impl Access {
    /// The column at this place is read.
    pub(super) fn add_read(&mut self, place: usize) {
        self.privileges |= right::SELECT;
        self.read.insert(place);
    }
}

impl Accesses {
    pub(super) fn add(&mut self, relation: Oid, privileges: u32) -> usize {
        let acts_for = self.acts_for;
        self.list.push(Access { relation, acts_for, privileges, ..Access::default() });
        self.list.len() - 1
    }

    pub(super) fn reach(&mut self, access: usize, columns: impl Iterator<Item = (ColId, usize)>) {
        for (id, place) in columns {
            self.columns.entry(id).or_default().push((access, place));
        }
    }

    /// How many relations were noted so far.
    pub(super) fn count(&self) -> usize {
        self.list.len()
    }

    /// These relations need no privileges after all: what uses them does not run.
    pub(super) fn forget(&mut self, places: Range<usize>) {
        for access in &mut self.list[places] {
            access.privileges = 0;
        }
    }

    /// All that was noted: relations and functions.
    pub(super) fn take(&mut self) -> (Vec<Access>, Vec<Oid>) {
        (std::mem::take(&mut self.list), std::mem::take(&mut self.functions))
    }

    /// Adds what another text uses.
    pub(super) fn extend(&mut self, mut inner: Accesses) {
        // The notes of the inner text go behind those of this one.
        let before = self.list.len();

        // Columns of the inner text are reached from here only to lock their rows.
        for (id, known) in inner.columns.drain() {
            let known = known.into_iter().map(|(access, _)| before + access);
            self.inner.entry(id).or_default().extend(known);
        }
        for (id, known) in inner.inner.drain() {
            let known = known.into_iter().map(|access| before + access);
            self.inner.entry(id).or_default().extend(known);
        }

        self.list.append(&mut inner.list);
        self.functions.append(&mut inner.functions);
        self.guards.append(&mut inner.guards);
    }
}

impl Binder<'_> {
    /// FROM names a relation; these are its columns.
    pub(super) fn note_access(
        &mut self,
        relation: Oid,
        columns: impl Iterator<Item = (ColId, usize)>,
    ) {
        let accesses = self.accesses.get_mut();
        let access = accesses.add(relation, right::SELECT);
        accesses.reach(access, columns);
    }

    /// An expression reads a column.
    pub(super) fn note_read(&self, id: ColId) {
        let mut accesses = self.accesses.borrow_mut();
        if accesses.paused > 0 {
            return;
        }
        let accesses = &mut *accesses;
        for (access, place) in accesses.columns.get(&id).into_iter().flatten() {
            accesses.list[*access].add_read(*place);
        }
    }

    /// The whole row of a table reference is read.
    pub(super) fn note_read_row(&self, item: &Item) {
        item.own_columns().for_each(|c| self.note_read(c.id));
    }

    /// The rows of a table reference are found for a statement that writes to them, which by itself
    /// reads none of its columns.
    pub(super) fn note_found(&mut self, item: &Item) {
        let accesses = self.accesses.get_mut();
        for column in &item.columns {
            for (access, _) in accesses.columns.get(&column.id).into_iter().flatten() {
                accesses.list[*access].privileges &= !right::SELECT;
            }
        }
    }

    /// Rows of a relation are locked.
    pub(super) fn note_locked(&mut self, columns: &[(ColId, usize)]) {
        let accesses = self.accesses.get_mut();
        let known = columns.iter().find_map(|(id, _)| accesses.columns.get(id)).cloned();
        let known = known.unwrap_or_default().into_iter().map(|(access, _)| access);
        let inner = columns.iter().filter_map(|(id, _)| accesses.inner.get(id)).flatten().copied();
        for access in known.chain(inner).collect::<BTreeSet<_>>() {
            // As in PostgreSQL, `SELECT … FOR UPDATE` needs the UPDATE privilege too.
            accesses.list[access].privileges |= right::UPDATE;
        }
    }

    /// A function of a user is called.
    pub(super) fn note_called(&mut self, function: Oid) {
        let functions = &mut self.accesses.get_mut().functions;
        if function != 0 && !functions.contains(&function) {
            functions.push(function);
        }
    }
}
