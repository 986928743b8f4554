//! What a statement needs privileges for: relations with the columns that it reads and writes, and
//! functions. Binding only notes it; the role that runs the plan is checked, each time.
//!
//! A name in the text of a view is looked at as the view's owner, the view itself as the role that names it. So
//! each text has notes of its own ([`Accesses`]), which know the columns that names can reach there. Columns
//! keep their ids from a view's text to the texts around it: the same id stands for a column of the table
//! inside, and for one of the view outside.

use crate::Binder;
use crate::columns::visible_position;
use crate::dml::ResultRelation;
use crate::scope::Item;
use crate::security_quals::SecurityQual;
use plan::Access;
use plan::expr::ColId;
use rustc_hash::FxHashMap;
use schema::acl::right;
use schema::{Oid, Table, View};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use types::{Datum, Settings, SqlType};

/// What one text of a statement uses: the statement's own, or that of a view in it.
#[derive(Debug, Default)]
pub(crate) struct Accesses {
    pub(crate) list: Vec<Access>,
    pub(crate) functions: Vec<Oid>,
    /// How many calls were bound as denied: see `rights`.
    pub(crate) denied_calls: usize,
    /// For each column in reach the relations that it is a column of, and its places there.
    pub(crate) columns: FxHashMap<ColId, Vec<(usize, usize)>>,
    /// The same for relations that texts inside this one name: their rows are locked with those of views.
    pub(crate) inner: FxHashMap<ColId, Vec<usize>>,
    /// Whose privileges count for relations named in this text.
    pub(crate) acts_for: Option<Oid>,
    /// How many expressions of the catalog are being bound: what they read needs no privilege.
    pub(crate) paused: usize,
    /// For each write through views: the relations from the one that it names to its table.
    ways: Vec<TargetAccess>,
    /// Relations of which a system column is read. That counts for policies.
    glimpsed: Vec<usize>,
    /// The columns that the text reads, where those are wanted.
    pub(crate) read_columns: Option<Vec<ColId>>,
    /// Conditions of policies on rows that are read.
    pub(crate) security_quals: Vec<SecurityQual>,
}

/// How much was noted at some moment.
#[derive(Clone, Copy)]
pub(crate) struct AccessMark {
    pub(crate) relations: usize,
    pub(crate) functions: usize,
    pub(crate) denied_calls: usize,
    security_quals: usize,
}

/// True when an option of a view is set: `security_barrier=true`.
pub(crate) fn is_on(view: &View, option: &str) -> bool {
    let value = |text: &String| {
        let value = text.strip_prefix(option)?.strip_prefix('=')?;
        types::text::parse(SqlType::BOOL, value, &Settings::default()).ok()
    };
    view.options.iter().filter_map(value).any(|value| matches!(value, Datum::Bool(true)))
}

/// The role that a view's text is looked at as.
pub fn role_of(view: &View) -> Option<Oid> {
    (!is_on(view, "security_invoker")).then_some(view.owner)
}

impl Accesses {
    pub(crate) fn add(&mut self, relation: Oid, privileges: u32) -> usize {
        let acts_for = self.acts_for;
        self.list.push(Access { relation, acts_for, privileges, ..Access::default() });
        self.list.len() - 1
    }

    fn reach(&mut self, access: usize, columns: impl Iterator<Item = (ColId, usize)>) {
        for (id, place) in columns {
            self.columns.entry(id).or_default().push((access, place));
        }
    }

    /// How many relations were noted so far.
    pub(crate) fn count(&self) -> usize {
        self.list.len()
    }

    /// These relations need no privileges after all: what uses them does not run.
    pub(crate) fn forget(&mut self, places: Range<usize>) {
        for access in &mut self.list[places] {
            access.privileges = 0;
        }
    }

    pub(crate) fn mark(&self) -> AccessMark {
        AccessMark {
            relations: self.list.len(),
            functions: self.functions.len(),
            denied_calls: self.denied_calls,
            security_quals: self.security_quals.len(),
        }
    }

    /// What was bound since the mark is no part of the statement.
    pub(crate) fn forget_since(&mut self, mark: AccessMark) {
        self.forget(mark.relations..self.list.len());
        self.functions.truncate(mark.functions);
        self.denied_calls = mark.denied_calls;
        self.security_quals.truncate(mark.security_quals);
    }

    /// All that was noted: relations and functions.
    pub(crate) fn take(&mut self) -> (Vec<Access>, Vec<Oid>) {
        (std::mem::take(&mut self.list), std::mem::take(&mut self.functions))
    }

    /// Adds what another text uses.
    pub(crate) fn extend(&mut self, mut inner: Accesses) {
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
        self.denied_calls += inner.denied_calls;
        self.security_quals.append(&mut inner.security_quals);
    }
}

impl Binder<'_> {
    /// FROM names a relation; these are its columns.
    pub(crate) fn note_access(
        &mut self,
        relation: Oid,
        columns: impl Iterator<Item = (ColId, usize)>,
    ) {
        let accesses = self.accesses.get_mut();
        let access = accesses.add(relation, right::SELECT);
        accesses.reach(access, columns);
    }

    /// An expression reads a column.
    pub(crate) fn note_read(&self, id: ColId) {
        let mut accesses = self.accesses.borrow_mut();
        if accesses.paused > 0 {
            return;
        }
        let accesses = &mut *accesses;
        accesses.read_columns.iter_mut().for_each(|read| read.push(id));
        for (access, place) in accesses.columns.get(&id).into_iter().flatten() {
            accesses.list[*access].add_read(*place);

            // A column that a view computes is no column of the relations below, but it is made of theirs.
            for way in accesses.ways.iter().filter(|way| (way.named..way.table).contains(access)) {
                let below = &mut accesses.list[*access..=way.table];
                below.iter_mut().for_each(|below| below.privileges |= right::SELECT);
            }
        }
    }

    /// A view that is written through uses these columns. They count as read once anything is read through it.
    pub(crate) fn note_used_below(&mut self, columns: &[ColId]) {
        let accesses = self.accesses.get_mut();
        for (access, place) in columns.iter().filter_map(|id| accesses.columns.get(id)).flatten() {
            accesses.list[*access].read.insert(*place);
        }
    }

    /// A system column of the table reference with this first column is read. `is_shown`: the statement names it, which
    /// WHERE CURRENT OF does not.
    pub(crate) fn note_glimpsed(&mut self, first: ColId, is_shown: bool) {
        let accesses = self.accesses.get_mut();
        let known = accesses.columns.get(&first).filter(|_| accesses.paused == 0);
        for (access, _) in known.into_iter().flatten() {
            accesses.glimpsed.push(*access);
            if is_shown {
                accesses.list[*access].privileges |= right::SELECT;
                accesses.list[*access].reads_system_column = true;
            }
        }
    }

    /// Binds something for the role as which a table reference with these columns is looked at.
    pub(crate) fn as_reader_of<T>(
        &mut self,
        table: Oid,
        columns: &[(ColId, usize)],
        bind: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let accesses = self.accesses.get_mut();
        let (outer, first) = (accesses.acts_for, columns.first().map(|(id, _)| id));
        let own = first.and_then(|id| accesses.columns.get(id)).into_iter().flatten();
        let inner = first.and_then(|id| accesses.inner.get(id)).into_iter().flatten();
        let mut known = own.map(|(access, _)| access).chain(inner).map(|at| &accesses.list[*at]);
        let reader = known.find(|own| own.relation == table).map_or(outer, |own| own.acts_for);

        accesses.acts_for = reader;
        let bound = bind(self);
        self.accesses.get_mut().acts_for = outer;
        bound
    }

    /// The whole row of a table reference is read.
    pub(crate) fn note_read_row(&self, item: &Item) {
        item.own_columns().for_each(|c| self.note_read(c.id));
    }

    /// The rows of a table reference are found for a statement that writes to them, which by itself
    /// reads none of its columns.
    pub(crate) fn note_found(&mut self, item: &Item) {
        let accesses = self.accesses.get_mut();
        for column in &item.columns {
            for (access, _) in accesses.columns.get(&column.id).into_iter().flatten() {
                accesses.list[*access].privileges &= !right::SELECT;
            }
        }
    }

    /// Rows of a relation are locked.
    pub(crate) fn note_locked(&mut self, columns: &[(ColId, usize)]) {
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
    pub(crate) fn note_called(&mut self, function: Oid) {
        let functions = &mut self.accesses.get_mut().functions;
        if function != 0 && !functions.contains(&function) {
            functions.push(function);
        }
    }
}

// Privileges for the relations that a statement writes to.

/// The relations that a statement writes to: the one that it names, and the table below.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TargetAccess {
    pub(crate) named: usize,
    pub(crate) table: usize,
}

impl Binder<'_> {
    /// A statement writes to a relation: to a table, or through views to the table below.
    pub(crate) fn note_target(&mut self, written: &mut ResultRelation, privilege: u32) {
        let accesses = self.accesses.get_mut();
        let outer = accesses.acts_for;
        let mut relations: Vec<(Oid, Option<Oid>)> =
            written.views().map(|view| (view.oid, role_of(view))).collect();
        // Each is looked at as the owner of the one that names it.
        relations.reverse();
        let named = accesses.add(relations.first().map_or(written.table.oid, |v| v.0), privilege);
        let mut table = named;
        for (at, (_, acts_for)) in relations.iter().enumerate() {
            let below = relations.get(at + 1).map_or(written.table.oid, |(below, _)| *below);
            accesses.acts_for = *acts_for;
            table = accesses.add(below, privilege);
        }
        accesses.acts_for = outer;

        // Once anything is read through a view, all that its query uses of the relation below counts as read.
        for (depth, view) in written.views().enumerate() {
            let below = &mut accesses.list[table - depth];
            let relation = below.relation;
            let sources = view.sources.iter().filter(|source| source.oid == relation);
            for column in sources.flat_map(|source| &source.columns).filter(|own| own.is_used) {
                below.read.extend(match depth {
                    0 => written.table.position(column.id),
                    _ => (column.id as usize).checked_sub(1),
                });
            }
        }

        written.access = Some(TargetAccess { named, table });
        accesses.ways.extend(written.access.filter(|_| named < table));
        self.target = written.access;
    }

    /// Columns that stand for a row of the target, by their places in the table.
    pub(crate) fn note_target_row(&mut self, table: &Arc<Table>, columns: &[ColId]) {
        let Some(target) = self.target else { return };
        let accesses = self.accesses.get_mut();
        let Some(named) = accesses.list.get(target.table).map(|access| access.relation) else {
            return;
        };
        let columns = columns.iter().copied().enumerate();
        if named == table.oid {
            return accesses.reach(target.table, columns.map(|(place, id)| (id, place)));
        }

        // The row lies in a table that inherits from the target.
        let Some(root) = self.context.catalog.table_by_oid(named) else { return };
        let there = |(place, id): (usize, ColId)| {
            let column = &table.columns[place];
            let there = visible_position(&root, &column.name)?;
            column.is_visible().then_some((id, there))
        };
        accesses.reach(target.table, columns.filter_map(there));
    }

    /// The same for the visible columns of a row that a view's query or a rule's action makes.
    pub(crate) fn note_target_item(&mut self, written: &ResultRelation, item: &Item) {
        let Some(access) = written.access else { return };
        let columns = &written.table.columns;
        let places = (0..columns.len()).filter(|at| columns[*at].is_visible());
        self.accesses
            .get_mut()
            .reach(access.table, item.columns.iter().map(|own| own.id).zip(places));
    }

    /// The same as one of the views shows it; `depth`: how many views stand between it and the statement.
    pub(crate) fn note_target_view(&mut self, written: &ResultRelation, depth: usize, item: &Item) {
        if let Some(access) = written.access {
            let columns = item.columns.iter().enumerate().map(|(place, column)| (column.id, place));
            self.accesses.get_mut().reach(access.named + depth, columns);
        }
    }

    /// Columns of the target get values, by their places in the table.
    pub(crate) fn note_written(
        &mut self,
        written: &ResultRelation,
        places: &[usize],
        is_insert: bool,
    ) {
        let accesses = self.accesses.get_mut();
        let Some(TargetAccess { named, table }) = written.access else { return };
        let of = |access: &mut Access, place: usize| match is_insert {
            true => {
                access.privileges |= right::INSERT;
                access.inserted.insert(place);
            }
            false => {
                access.privileges |= right::UPDATE;
                access.updated.insert(place);
            }
        };

        // The statement needs the privilege for the table and for each view on the way to it.
        for place in places {
            if let (Some(access), Some(place)) =
                (accesses.list.get_mut(table), written.seen_place(*place))
            {
                of(access, place);
            }

            for (depth, shown) in written.places_of(*place).into_iter().enumerate() {
                if let (Some(access), Some(shown)) = (accesses.list.get_mut(named + depth), shown) {
                    of(access, shown);
                }
            }
        }
    }

    /// Marks the columns that a stored statement assigns in its targets, and with `with_read` those that it reads.
    pub(crate) fn mark_target_columns(
        &self,
        source: &mut schema::ViewSource,
        accesses: &[Access],
        with_read: bool,
    ) {
        let writes = right::INSERT | right::UPDATE | right::DELETE;
        let targets = accesses
            .iter()
            .filter(|own| own.relation == source.oid && own.privileges & writes != 0);
        let table = self.context.catalog.table_by_oid(source.oid);

        for target in targets {
            let read = target.read.iter().filter(|_| with_read);
            for place in read.chain(&target.inserted).chain(&target.updated) {
                let id = match &table {
                    Some(table) => table.columns.get(*place).map(|column| column.id),
                    None => Some(*place as u32 + 1),
                };
                source
                    .columns
                    .iter_mut()
                    .for_each(|column| column.is_used |= Some(column.id) == id);
            }
        }
    }

    /// ON CONFLICT reads columns of the target, by their places in the table.
    pub(crate) fn note_conflicting(&mut self, written: &ResultRelation, places: &[usize]) {
        let accesses = self.accesses.get_mut();
        let Some(TargetAccess { named, table }) = written.access else { return };

        // As for writes, each view on the way needs the privilege, too.
        for place in places {
            let shown = written.places_of(*place).into_iter().enumerate();
            let shown = shown.map(|(depth, place)| (named + depth, place));
            for (access, place) in shown.chain([(table, written.seen_place(*place))]) {
                if let (Some(access), Some(place)) = (accesses.list.get_mut(access), place) {
                    access.add_read(place);
                }
            }
        }
    }

    /// What a statement does with the table that it writes to.
    fn access_of(&mut self, written: &ResultRelation) -> Option<&Access> {
        let at = written.access?.table;
        self.accesses.get_mut().list.get(at)
    }

    /// Whether what is bound so far of a write reads the rows of its target.
    pub(crate) fn reads_target(&mut self, written: &ResultRelation) -> bool {
        let Some(TargetAccess { table, .. }) = written.access else { return false };
        let accesses = self.accesses.get_mut();
        accesses.glimpsed.contains(&table)
            || accesses.list.get(table).is_some_and(|own| own.privileges & right::SELECT != 0)
    }

    /// From here on relations are looked at as the table is that is written to; answers as whom they
    /// were before.
    fn enter_target(&mut self, written: &ResultRelation) -> Option<Oid> {
        let acts_for = self.access_of(written).and_then(|access| access.acts_for);
        std::mem::replace(&mut self.accesses.get_mut().acts_for, acts_for)
    }

    /// Binds something for the role as which the target is looked at.
    pub(crate) fn as_target<T>(
        &mut self,
        to: &ResultRelation,
        bind: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let outer = self.enter_target(to);
        let bound = bind(self);
        self.accesses.get_mut().acts_for = outer;
        bound
    }

    /// MERGE needs what its actions do, and no more.
    pub(crate) fn note_merged(&mut self, written: &ResultRelation) {
        let Some(access) = written.access else { return };
        let way = &mut self.accesses.get_mut().list[access.named..=access.table];
        way.iter_mut().for_each(|access| access.privileges = 0);
    }

    /// An action of MERGE needs a privilege for the table, and for each view on the way to it.
    pub(crate) fn note_action(&mut self, written: &ResultRelation, privilege: u32) {
        let Some(access) = written.access else { return };
        let way = &mut self.accesses.get_mut().list[access.named..=access.table];
        way.iter_mut().for_each(|access| access.privileges |= privilege);
    }
}
