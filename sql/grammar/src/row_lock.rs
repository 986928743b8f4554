//! The strengths of row locks. `sqlparser`'s tree knows UPDATE and SHARE; in a clause with one of the
//! other two the table's name begins with a mark.

use sqlparser::ast::{Ident, LockClause, LockType, ObjectName, ObjectNamePart};

/// No identifier of a statement is like this one.
const MARK: &str = "\0key";

/// How strongly a query locks its rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RowLock {
    KeyShare,
    Share,
    NoKeyUpdate,
    Update,
}

impl RowLock {
    /// The strength that a clause asks for, and the table that it names.
    pub fn of(clause: &LockClause) -> (RowLock, Option<&Ident>) {
        // A mark is the first name, the table the last one.
        let mut names =
            clause.of.iter().flat_map(|name| &name.0).filter_map(|part| part.as_ident());
        let is_marked = names.clone().next().is_some_and(|first| first.value == MARK);
        let strength = match (clause.lock_type, is_marked) {
            (LockType::Share, true) => RowLock::KeyShare,
            (LockType::Share, false) => RowLock::Share,
            (LockType::Update, true) => RowLock::NoKeyUpdate,
            (LockType::Update, false) => RowLock::Update,
        };

        // Without OF there may be a mark alone, which names no table.
        (strength, names.next_back().filter(|table| table.value != MARK))
    }

    /// As it stands in a query.
    pub fn name(self) -> &'static str {
        match self {
            RowLock::KeyShare => "FOR KEY SHARE",
            RowLock::Share => "FOR SHARE",
            RowLock::NoKeyUpdate => "FOR NO KEY UPDATE",
            RowLock::Update => "FOR UPDATE",
        }
    }

    /// Its parts in the tree: the kind, and the name for this table.
    pub(crate) fn parts(self, table: Option<ObjectName>) -> (LockType, Option<ObjectName>) {
        let (kind, is_marked) = match self {
            RowLock::KeyShare => (LockType::Share, true),
            RowLock::Share => (LockType::Share, false),
            RowLock::NoKeyUpdate => (LockType::Update, true),
            RowLock::Update => (LockType::Update, false),
        };

        // The tree knows UPDATE and SHARE, so these two need no mark.
        if !is_marked {
            return (kind, table);
        }
        let mark = ObjectNamePart::Identifier(Ident::new(MARK));
        let names = std::iter::once(mark).chain(table.into_iter().flat_map(|table| table.0));
        (kind, Some(ObjectName(names.collect())))
    }
}
