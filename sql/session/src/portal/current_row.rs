//! WHERE CURRENT OF: the stored rows on which cursors stand.
//!
//! The query of a cursor gets two columns more for each table that it reads, the key of the table's row
//! (`ctid`) and the table that holds it. The client does not see it; UPDATE and DELETE look their row up by it:
//!
//! ```text
//! DECLARE c CURSOR FOR SELECT name FROM people       runs SELECT name, people.ctid, people.tableoid FROM people
//! FETCH c                                            shows name, and notes the key
//! DELETE FROM people WHERE CURRENT OF c              deletes the row with that key
//! ```
//!
//! If the row's key has changed since the cursor began, they follow it ([`MoveWatch`]).
//!
//! A query that has no such column (it groups, or reads a view) gives a cursor for which WHERE CURRENT OF
//! says that its rows are not simply those of a table.

use super::Portal;
use super::cursors;
use crate::common::names::{fold, qualified};
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use base::Key;
use catalog::{Oid, Relation};
use grammar::ast::{self, Expr, Ident, ObjectName, SelectItem, SetExpr, TableFactor};
use parking_lot::Mutex;
use rustc_hash::{FxHashMap, FxHashSet};
use std::sync::{Arc, Weak};
use txn::{MoveWatch, Txn};
use types::{Datum, Settings, SqlError, SqlResult, sqlstate};

/// A portal whose first Execute asks for so many rows is a driver's stream, and runs its cached plan without the keys.
pub(crate) const STREAMED_ROWS: u64 = 10;

/// The cursors of a session by their names. They go with their portals.
#[derive(Default)]
pub(crate) struct CursorRows(FxHashMap<String, Weak<CursorRow>>);

/// Where a cursor stands in the tables that it reads.
pub(crate) struct CursorRow {
    /// Each with the tables below it, in the order of the hidden columns.
    tables: Vec<Vec<Oid>>,
    /// Those whose rows FOR UPDATE or FOR SHARE locks; `None` without such a clause.
    locked: Option<Vec<bool>>,
    place: Mutex<Place>,
    moves: Mutex<Option<Arc<MoveWatch>>>,
}

#[derive(Clone)]
pub(super) enum Place {
    /// In front of the first row or behind the last one.
    Nowhere,
    /// The keys of the rows and the tables that they lie in, in the order of the tables; NULL where an
    /// outer join has found none.
    Row(Vec<Datum>),
    /// The cursor has outlived its transaction.
    Held,
}

impl CursorRows {
    /// Notes a new cursor.
    pub(crate) fn add(&mut self, name: &str, row: &Arc<CursorRow>) {
        self.0.retain(|_, row| row.strong_count() > 0);
        self.0.insert(name.to_owned(), Arc::downgrade(row));
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.0.remove(name);
    }
}

/// The present key of the row of a table on which a cursor stands; NULL if the table does not have it.
pub(crate) async fn cursor_row(
    view: &StatementContext,
    args: &[Datum],
    txn: &mut Txn,
) -> SqlResult<Datum> {
    let [Datum::Text(cursor), Datum::Oid(table)] = args else { return Ok(Datum::Null) };
    let row = view.shared.current_rows.lock().0.get(&**cursor).and_then(Weak::upgrade);
    let row = row.ok_or_else(|| match view.shared.portals.contains(cursor) {
        true => {
            SqlError::not_supported(format!("portal \"{cursor}\" does not keep track of its row"))
                .with_hint(format!(
                    "Use DECLARE, or ask for fewer than {STREAMED_ROWS} rows in its first Execute."
                ))
        }
        false => cursors::missing(cursor),
    })?;
    let name = view.catalog.table(*table).map_or("", |table| table.name.as_str());

    let moves = row.moves.lock().clone();
    match (row.fetched_key(cursor, *table, name)?, moves) {
        (Datum::Bytea(key), Some(moves)) => {
            let key = txn.follow_watched(&moves, Key(key), row.locked.is_some()).await;
            let key = key.map_err(|error| errors::from_kv(error, &view.catalog))?;
            Ok(key.map_or(Datum::Null, |key| Datum::Bytea(key.0)))
        }
        (key, _) => Ok(key),
    }
}

impl CursorRow {
    /// The key with which the cursor has read its row of a table.
    fn fetched_key(&self, cursor: &str, table: Oid, table_name: &str) -> SqlResult<Datum> {
        let refused = |why: String| {
            let message = format!("cursor \"{cursor}\" {why}");
            Err(SqlError::new(sqlstate::INVALID_CURSOR_STATE, message))
        };

        let place = self.place.lock();
        if matches!(*place, Place::Held) {
            return refused("is held from a previous transaction".to_owned());
        }

        let at = match self.place_of(table) {
            Ok(at) => at,
            Err(why) => return refused(format!("{why} table \"{table_name}\"")),
        };

        match &*place {
            // The query has two hidden columns for each table.
            Place::Row(keys) => Ok(match keys.get(2 * at..2 * at + 2) {
                // Of a table with others below it, each is asked about the row.
                Some([key, Datum::Oid(holder)]) if *holder == table => key.clone(),
                _ => Datum::Null,
            }),
            _ => refused("is not positioned on a row".to_owned()),
        }
    }

    /// Which of the cursor's tables is meant, or why none is.
    fn place_of(&self, table: Oid) -> Result<usize, &'static str> {
        let is_meant = |at: &usize| {
            self.tables[*at].contains(&table)
                && self.locked.as_ref().is_none_or(|locked| locked[*at])
        };
        let meant: Vec<usize> = (0..self.tables.len()).filter(is_meant).collect();

        // Without FOR UPDATE, the row of the cursor is one of this table only if the query reads no
        // other.
        match (meant.as_slice(), &self.locked) {
            ([at], Some(_)) => Ok(*at),
            ([at], None) if self.tables.len() == 1 => Ok(*at),
            ([], Some(_)) => Err("does not have a FOR UPDATE/SHARE reference to"),
            (_, Some(_)) => Err("has multiple FOR UPDATE/SHARE references to"),
            (_, None) => Err("is not a simply updatable scan of"),
        }
    }
}

impl Portal {
    /// How many columns clients see: more may follow.
    pub(crate) fn columns(&self) -> usize {
        self.fields.as_ref().map_or(usize::MAX, |fields| fields.len())
    }

    /// Notes on which row the cursor stands now; `None`: on no one.
    pub(crate) fn stands_on(&self, row: Option<&[Datum]>) {
        let Some(current) = &self.current else { return };
        current.stands_on(row.map(|row| row[self.columns().min(row.len())..].to_vec()));
    }

    /// Gives a portal of the protocol, whose query has not begun, the keys of its rows.
    pub(crate) fn track_rows(
        &mut self,
        name: &str,
        view: &Arc<StatementContext>,
        settings: &Settings,
    ) {
        let Some(ast::Statement::Query(query)) = &self.statement.ast else { return };
        let mut current = CursorRow::without_tables();
        if let Some((query, keyed)) = with_row_keys(query, view, &view.shared.database_name) {
            let query = ast::Statement::Query(Box::new(query));
            let statement = self.statement.inner(query, self.statement.param_types());
            if statement.plan(view, settings).is_ok() {
                (self.statement, current) = (Arc::new(statement), keyed);
            }
        }

        let current = Arc::new(current);
        view.shared.current_rows.lock().add(name, &current);
        self.current = Some(current);
    }

    /// The transaction of the cursor ends, and the cursor stays.
    pub(crate) fn hold(&mut self) {
        self.is_held = true;
        if let Some(current) = &self.current {
            *current.place.lock() = Place::Held;
            *current.moves.lock() = None;
        }
    }
}

impl CursorRow {
    fn over(tables: Vec<Vec<Oid>>, locked: Option<Vec<bool>>) -> CursorRow {
        CursorRow { tables, locked, place: Mutex::new(Place::Nowhere), moves: Mutex::default() }
    }

    /// Its query has begun.
    pub(crate) fn watch(&self, moves: MoveWatch) {
        *self.moves.lock() = (!self.tables.is_empty()).then(|| Arc::new(moves));
    }

    /// For a cursor that has no hidden columns.
    pub(crate) fn without_tables() -> CursorRow {
        CursorRow::over(Vec::new(), None)
    }

    /// The keys of the rows on which the cursor stands now.
    pub(crate) fn stands_on(&self, keys: Option<Vec<Datum>>) {
        *self.place.lock() = keys.map_or(Place::Nowhere, Place::Row);
    }

    pub(super) fn place(&self) -> Place {
        self.place.lock().clone()
    }

    pub(super) fn return_to(&self, place: Place) {
        *self.place.lock() = place;
    }

    /// How many columns its query has that clients do not see.
    pub(crate) fn hidden_columns(&self) -> usize {
        2 * self.tables.len()
    }
}

/// The query with a hidden column for each of its tables. `None` when its rows are not made of rows of
/// tables, as far as that can be seen.
pub(crate) fn with_row_keys(
    query: &ast::Query,
    view: &StatementContext,
    database: &str,
) -> Option<(ast::Query, CursorRow)> {
    let mut query = query.clone();
    let locks = query.locks.clone();
    let SetExpr::Select(select) = query.body.as_mut() else { return None };

    // A row of DISTINCT or GROUP BY stands for several rows of the table.
    if select.distinct.is_some() || !select.group_by.is_empty() {
        return None;
    }

    // The hidden columns follow in the order of these names.
    let names: Vec<_> = select.from.iter().flat_map(joined_table_names).collect();

    // Without locks only the row of a single table is simply the cursor's.
    if names.is_empty() || (names.len() > 1 && locks.is_empty()) {
        return None;
    }

    let mut tables = Vec::with_capacity(names.len());
    for (name, alias) in &names {
        let (schema, relation) = qualified(name, database).ok()?;

        // The rows of views have no keys.
        let Some(Relation::Table(table)) = view.find(schema.as_deref(), &relation) else {
            return None;
        };
        tables.push(with_tables_below(table.oid, view));
        for column in binder::CURSOR_COLUMNS {
            let column = Expr::CompoundIdentifier(vec![alias.clone(), Ident::new(column)]);
            select.projection.push(SelectItem::UnnamedExpr(column));
        }
    }

    let locked = names.iter().map(|(_, alias)| is_locked(&locks, alias)).collect();
    let locked = (!locks.is_empty()).then_some(locked);
    Some((query, CursorRow::over(tables, locked)))
}

/// Whether FOR UPDATE or FOR SHARE locks the rows of the table with this alias.
fn is_locked(locks: &[ast::LockClause], alias: &Ident) -> bool {
    // FOR UPDATE without OF locks the rows of all tables.
    locks
        .iter()
        .any(|lock| lock.of.is_empty() || lock.of.iter().any(|of| fold(of.last()) == fold(alias)))
}

/// A table, and those that inherit from it or are its partitions.
fn with_tables_below(table: Oid, view: &StatementContext) -> Vec<Oid> {
    let (mut found, mut seen) = (vec![table], FxHashSet::default());
    let mut at = 0;
    while let Some(next) = found.get(at).copied() {
        at += 1;
        let children =
            view.catalog.table(next).into_iter().flat_map(|own| view.catalog.children(own));
        found.extend(children.map(|child| child.oid).filter(|child| seen.insert(*child)));
    }
    found
}

/// The tables that an item of FROM names, and the names that the query has for them.
fn table_names(factor: &TableFactor) -> Vec<(ObjectName, Ident)> {
    match factor {
        TableFactor::Table { table: ast::TableRef { name, alias, .. }, .. } => {
            // An alias hides the name of the table, so the hidden columns are asked of the alias.
            let shown = alias.as_ref().map_or(name.last(), |alias| &alias.name);
            vec![(name.clone(), shown.clone())]
        }
        // An alias of the whole join would hide the names of its tables.
        TableFactor::NestedJoin { table_with_joins, alias: None } => {
            joined_table_names(table_with_joins)
        }
        _ => Vec::new(),
    }
}

/// The same for an item of FROM with all that is joined to it.
fn joined_table_names(item: &ast::TableWithJoins) -> Vec<(ObjectName, Ident)> {
    let joined = item.joins.iter().map(|join| &join.relation);
    std::iter::once(&item.relation).chain(joined).flat_map(table_names).collect()
}
