//! The locks that transactions have on tables, and which of them go together.
//!
//! Statements take the weak ones, up to ROW EXCLUSIVE: each process knows those of its own sessions
//! (`catalog::Pin`). The others stand in a row that all processes know (`catalog::fence`).

use base::Version;
use base::zoo::Bug;

/// The numbers of two more modes that release 0.3.1 stores and sends. Its DDL takes the first, which passes plain readers. The
/// second is an ACCESS SHARE that the first does not pass.
const FORMER_DEFINITION: u8 = 8;
const FORMER_DEPENDENCY: u8 = 9;

/// How a table is locked: PostgreSQL's eight modes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TableLock {
    AccessShare,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
}

impl TableLock {
    /// All of them, by their numbers.
    const ALL: [TableLock; 8] = [
        TableLock::AccessShare,
        TableLock::RowShare,
        TableLock::RowExclusive,
        TableLock::ShareUpdateExclusive,
        TableLock::Share,
        TableLock::ShareRowExclusive,
        TableLock::Exclusive,
        TableLock::AccessExclusive,
    ];

    /// Those that statements take by themselves.
    pub const WEAK: [TableLock; 3] =
        [TableLock::AccessShare, TableLock::RowShare, TableLock::RowExclusive];

    /// Its number in messages and rows.
    pub fn number(self) -> u8 {
        TableLock::ALL.iter().take_while(|lock| **lock != self).count() as u8
    }

    /// Its number for a lock that DDL of another node has to wait for, also if that node runs release 0.3.1.
    pub fn number_of_held(self, active: Version) -> u8 {
        match self == TableLock::AccessShare && active < Version::EIGHT_LOCK_MODES {
            true => FORMER_DEPENDENCY,
            false => self.number(),
        }
    }

    /// The lock of a number.
    pub fn of_number(number: u8) -> Option<TableLock> {
        match number {
            FORMER_DEFINITION => Some(TableLock::AccessExclusive),
            FORMER_DEPENDENCY => Some(TableLock::AccessShare),
            _ => TableLock::ALL.get(usize::from(number)).copied(),
        }
    }

    /// True when a transaction has to wait with this lock for another one that has `other`.
    pub fn conflicts(self, other: TableLock) -> bool {
        use TableLock::{
            AccessExclusive, AccessShare, Exclusive, RowExclusive, RowShare, Share,
            ShareRowExclusive, ShareUpdateExclusive,
        };

        let (weaker, stronger) = (self.min(other), self.max(other));
        match weaker {
            AccessShare => stronger == AccessExclusive && !Bug::ReadersNotAwaited.is_planted(),
            RowShare => stronger >= Exclusive,
            // INSERT, UPDATE and DELETE do not wait for each other.
            RowExclusive => stronger >= Share,
            // PostgreSQL runs one VACUUM or ANALYZE at a time on a table.
            ShareUpdateExclusive => true,
            // PostgreSQL can run two CREATE INDEX on one table at once.
            Share => stronger != Share,
            ShareRowExclusive | Exclusive | AccessExclusive => true,
        }
    }

    /// True when no other session can write to the table or have another strong lock on it.
    pub fn is_alone(self) -> bool {
        self >= TableLock::ShareRowExclusive
    }

    /// As `pg_locks` calls it.
    pub fn name(self) -> &'static str {
        match self {
            TableLock::AccessShare => "AccessShareLock",
            TableLock::RowShare => "RowShareLock",
            TableLock::RowExclusive => "RowExclusiveLock",
            TableLock::ShareUpdateExclusive => "ShareUpdateExclusiveLock",
            TableLock::Share => "ShareLock",
            TableLock::ShareRowExclusive => "ShareRowExclusiveLock",
            TableLock::Exclusive => "ExclusiveLock",
            TableLock::AccessExclusive => "AccessExclusiveLock",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TableLock;

    /// The table of "Table-Level Lock Modes" in PostgreSQL's manual, a line a mode.
    const CONFLICTS: [&str; 8] = [
        "-------X", "------XX", "----XXXX", "---XXXXX", "--XX-XXX", "--XXXXXX", "-XXXXXXX",
        "XXXXXXXX",
    ];

    #[test]
    fn conflicts_are_those_of_the_manual() {
        for (at, line) in CONFLICTS.iter().enumerate() {
            let others = TableLock::ALL.iter();
            let found = others.map(|other| TableLock::ALL[at].conflicts(*other));
            let found: String = found.map(|conflicts| if conflicts { 'X' } else { '-' }).collect();
            assert_eq!(found, *line, "{:?}", TableLock::ALL[at]);
        }
    }

    #[test]
    fn the_modes_of_release_0_3_1_are_understood_and_respected() {
        assert_eq!(TableLock::of_number(8), Some(TableLock::AccessExclusive));
        assert_eq!(TableLock::of_number(9), Some(TableLock::AccessShare));
        assert_eq!(TableLock::AccessShare.number_of_held(base::Version(9)), 9);
        assert_eq!(TableLock::AccessShare.number_of_held(base::Version(10)), 0);
    }
}
