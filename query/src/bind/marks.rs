//! Marks: columns that tell whether a table reference has a row at all.
//!
//! A mark is the key of the stored row, or a constant for other references: never NULL, except where
//! an outer join has found no row. The expressions of a query ask for marks while they are bound;
//! [`Binder::place_marks`] then adds them to the scans below.

use super::Binder;
use super::errors::unsupported_system_column;
use super::inherit::Inherited;
use super::make_expr::{null_test, null_when};
use super::make_rel::add_columns;
use super::scope::Item;
use crate::plan::expr::{ColId, Expr};
use crate::plan::rel::{Get, Rel, Update};
use types::{Datum, SqlResult, SqlType};

/// The column that tells that a table reference has a row.
#[derive(Clone, Copy, Debug)]
pub(super) struct Mark {
    /// The first column of the table reference.
    first: ColId,
    pub column: ColId,
    is_placed: bool,
}

impl Binder<'_> {
    /// The value, or NULL where an outer join has found no row of the table reference.
    pub(super) fn if_present(&mut self, item: &Item, value: Expr) -> Expr {
        let first = item.first_id();
        let Some(first) = first.filter(|first| self.facts.nullable.contains(first)) else {
            return value;
        };

        // All columns of a row that exists may be NULL, so another column has to tell.
        let mark = self.mark(first);
        null_when(null_test(self.column_expr(mark), false), value)
    }

    /// These table references may come without a row from here on.
    pub(super) fn note_nullable(&mut self, items: &[Item]) {
        self.facts.nullable.extend(items.iter().filter_map(Item::first_id));
    }

    /// The mark of the table reference whose first column this is.
    pub(super) fn mark(&mut self, first: ColId) -> ColId {
        if let Some(known) = self.marks.iter().find(|mark| mark.first == first) {
            return known.column;
        }
        let column = self.new_column("*", SqlType::BYTEA);
        self.marks.push(Mark { first, column, is_placed: false });
        column
    }

    /// The scan hands out the keys of its rows already: they are its mark.
    pub(super) fn note_row_key(&mut self, get: &Get, column: ColId) {
        let is_visible = |(_, at): &&(ColId, usize)| get.table.columns[*at].is_visible();
        let first = get.columns.iter().find(is_visible).or(get.columns.first());
        if let Some((first, _)) = first {
            self.marks.push(Mark { first: *first, column, is_placed: true });
        }
    }

    /// A table reference whose rows come from several tables: their keys are its mark.
    pub(super) fn note_inherited(&mut self, rows: Inherited) {
        self.marks.push(Mark { first: rows.first, column: rows.row_key, is_placed: true });
        self.facts.inherited.push(rows);
    }

    /// The marks of a table reference, which a grouped query has to group by like its columns.
    pub(super) fn marks_of(&self, item: &Item) -> impl Iterator<Item = ColId> {
        let first = item.first_id();
        self.marks.iter().filter(move |mark| Some(mark.first) == first).map(|mark| mark.column)
    }

    /// Adds the marks that expressions have asked for to the scans that they belong to.
    pub(super) fn place_marks(&mut self, rel: &mut Rel) {
        for mark in self.marks.iter_mut().filter(|mark| !mark.is_placed) {
            mark.is_placed = place(rel, mark);
        }
    }

    /// After everything is bound: a mark without a place belongs to rows that are not read, such as
    /// those that a statement writes.
    pub(super) fn check_marks(&self) -> SqlResult<()> {
        match self.marks.iter().all(|mark| mark.is_placed) {
            true => Ok(()),
            false => Err(unsupported_system_column("ctid")),
        }
    }
}

/// True when rows stay where they are.
fn keeps_key(update: &Update) -> bool {
    let table = &update.target.table;
    let key = table.primary_key().map(|index| index.columns.as_slice()).unwrap_or_default();
    let is_key = |at: usize| key.iter().any(|part| part.column == table.columns[at].id);
    update.moves.is_none() && !update.assignments.iter().any(|(at, _)| is_key(*at))
}

/// Looks for the table reference in the FROM clause of a query, or in what a statement changes.
fn place(rel: &mut Rel, mark: &Mark) -> bool {
    match rel {
        Rel::Join { left, right, .. } => place(left, mark) || place(right, mark),
        Rel::Filter { input, .. } | Rel::Extend { input, .. } | Rel::Barrier { input } => {
            place(input, mark)
        }
        // The old row, or one of the FROM list.
        Rel::Update(update) if !update.target.new.contains(&mark.first) => {
            place(&mut update.input, mark)
        }
        Rel::Delete(delete) => place(&mut delete.input, mark),
        Rel::Merge(merge) => place(&mut merge.input, mark),
        Rel::Get(get) if get.row_key.is_none() => {
            let is_here = get.columns.iter().any(|(column, _)| *column == mark.first);
            if is_here {
                get.row_key = Some(mark.column);
            }
            is_here
        }
        other if other.columns().contains(&mark.first) => place_above(other, mark),
        _ => false,
    }
}

/// Adds a mark above rows that cannot hand it out themselves.
fn place_above(rel: &mut Rel, mark: &Mark) -> bool {
    // A stored row whose key has a column already gives that one; all else a constant.
    let value = match rel {
        Rel::Get(Get { row_key: Some(key), .. }) => Expr::column(*key, SqlType::BYTEA),
        // The new row has the key of the old one, unless the key itself changes.
        Rel::Update(update) if keeps_key(update) => Expr::column(update.row_key, SqlType::BYTEA),
        Rel::Update(_) => return false,
        _ => Expr::constant(Datum::Bytea(Default::default()), SqlType::BYTEA),
    };
    add_columns(rel, vec![(mark.column, value)]);
    true
}
