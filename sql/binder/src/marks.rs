//! Marks: columns that tell whether a table reference has a row at all.
//!
//! A mark is the key of the stored row, or a constant for other references: never NULL, except where
//! an outer join has found no row. The expressions of a query ask for marks while they are bound;
//! [`Binder::place_marks`] then adds them to the scans below.

use crate::Binder;
use crate::errors::unsupported_system_column;
use crate::inherit::InheritanceSet;
use crate::make::{add_columns, null_test, null_when};
use crate::scope::Item;
use crate::written_key::WrittenRow;
use plan::expr::{ColId, Expr};
use plan::logical::{Get, LogicalPlan};
use types::{Datum, SqlResult, SqlType};

/// The column that tells that a table reference has a row.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Mark {
    /// The first column of the table reference.
    first: ColId,
    pub column: ColId,
    is_placed: bool,
    /// It is the row's stamp (see `stamps`), which is asked for and placed in the same way.
    is_stamp: bool,
}

impl Binder<'_> {
    /// The value, or NULL where an outer join has found no row of the table reference.
    pub(crate) fn if_present(&mut self, item: &Item, value: Expr) -> Expr {
        if let Some(image) = self.image_of(item) {
            return null_when(image.is_absent.clone(), value);
        }
        let first = item.first_id();
        let Some(first) = first.filter(|first| self.facts.nullable.contains(first)) else {
            return value;
        };

        // All columns of a row that exists may be NULL, so another column has to tell.
        let mark = self.mark(first);
        null_when(null_test(self.column_expr(mark), false), value)
    }

    /// These table references may come without a row from here on.
    pub(crate) fn note_nullable(&mut self, items: &[Item]) {
        self.facts.nullable.extend(items.iter().filter_map(Item::first_id));
    }

    /// The mark of the table reference whose first column this is.
    pub(crate) fn mark(&mut self, first: ColId) -> ColId {
        self.mark_of_kind(first, false)
    }

    pub(crate) fn stamp_mark(&mut self, first: ColId) -> ColId {
        self.mark_of_kind(first, true)
    }

    fn mark_of_kind(&mut self, first: ColId, is_stamp: bool) -> ColId {
        if let Some(known) =
            self.marks.iter().find(|mark| (mark.first, mark.is_stamp) == (first, is_stamp))
        {
            return known.column;
        }
        let column = if is_stamp {
            self.new_column("xmin", SqlType::INT4)
        } else {
            self.new_column("*", SqlType::BYTEA)
        };
        self.marks.push(Mark { first, column, is_placed: false, is_stamp });
        column
    }

    /// The scan hands out the keys of its rows already: they are its mark.
    pub(crate) fn note_row_key(&mut self, get: &Get, column: ColId) {
        let is_visible = |(_, at): &&(ColId, usize)| get.table.columns[*at].is_visible();
        let first = get.columns.iter().find(is_visible).or(get.columns.first());
        if let Some((first, _)) = first {
            self.marks.push(Mark { first: *first, column, is_placed: true, is_stamp: false });
        }
    }

    /// A table reference whose rows come from several tables: their keys are its mark.
    pub(crate) fn note_inherited(&mut self, rows: InheritanceSet) {
        self.marks.push(Mark {
            first: rows.first,
            column: rows.row_key,
            is_placed: true,
            is_stamp: false,
        });
        self.facts.inherited.push(rows);
    }

    /// The marks of a table reference, which a grouped query has to group by like its columns.
    pub(crate) fn marks_of(&self, item: &Item) -> impl Iterator<Item = ColId> {
        let first = item.first_id();
        self.marks.iter().filter(move |mark| Some(mark.first) == first).map(|mark| mark.column)
    }

    /// Adds the marks that expressions have asked for to the scans that they belong to.
    pub(crate) fn place_marks(&mut self, rel: &mut LogicalPlan) {
        for at in 0..self.marks.len() {
            let mark = self.marks[at];
            if !mark.is_placed
                && let Some(rows) = table_reference(rel, mark.first)
            {
                if mark.is_stamp {
                    self.add_stamp(rows, mark.column);
                }
                self.marks[at].is_placed = mark.is_stamp || place(rows, &mark);
            }
        }
    }

    /// After everything is bound: a mark without a place belongs to rows that are not read, such as
    /// those that a statement writes.
    pub(crate) fn check_marks(&self) -> SqlResult<()> {
        match self.marks.iter().find(|mark| !mark.is_placed) {
            None => Ok(()),
            Some(mark) => {
                Err(unsupported_system_column(if mark.is_stamp { "xmin" } else { "ctid" }))
            }
        }
    }
}

/// Looks for the table reference in the FROM clause of a query, or in what a statement changes.
fn table_reference(rel: &mut LogicalPlan, first: ColId) -> Option<&mut LogicalPlan> {
    if WrittenRow::of(rel, first).is_some() {
        return Some(rel);
    }

    match rel {
        LogicalPlan::Join { left, right, .. } => {
            table_reference(left, first).or_else(|| table_reference(right, first))
        }
        LogicalPlan::Filter { input, .. }
        | LogicalPlan::Extend { input, .. }
        | LogicalPlan::Barrier { input } => table_reference(input, first),
        // The old row, or one of the FROM list.
        LogicalPlan::Update(update) => table_reference(&mut update.input, first),
        LogicalPlan::Delete(delete) => table_reference(&mut delete.input, first),
        LogicalPlan::Merge(merge) => table_reference(&mut merge.input, first),
        other => other.columns().contains(&first).then_some(other),
    }
}

/// Has a table reference hand out its mark, or adds it above rows that cannot.
fn place(rel: &mut LogicalPlan, mark: &Mark) -> bool {
    if let LogicalPlan::Get(get) = rel
        && get.row_key.is_none()
    {
        get.row_key = Some(mark.column);
        return true;
    }

    // A stored row whose key has a column already gives that one; all else a constant.
    let value = match (&*rel, WrittenRow::of(rel, mark.first).map(|row| row.key())) {
        (LogicalPlan::Get(Get { row_key: Some(key), .. }), _) => Expr::column(*key, SqlType::BYTEA),
        (_, Some(Some(key))) => key,
        (_, Some(None)) => return false,
        _ => Expr::constant(Datum::Bytea(Default::default()), SqlType::BYTEA),
    };
    add_columns(rel, vec![(mark.column, value)]);
    true
}
