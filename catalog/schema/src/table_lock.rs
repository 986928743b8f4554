//! The locks that transactions have on tables, and which of them go together.
//!
//! Statements take the weak ones, up to ROW EXCLUSIVE: each process knows those of its own sessions
//! (`catalog::Pin`). The others stand in a row that all processes know (`catalog::fence`).

use base::zoo::Bug;

/// How a table is locked: PostgreSQL's eight modes, and two for changes of definitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TableLock {
    AccessShare,
    /// ACCESS SHARE for those who need the definition to stay. Since [`base::Version::DEPENDENCY_LOCKS`].
    Dependency,
    RowShare,
    RowExclusive,
    ShareUpdateExclusive,
    Share,
    ShareRowExclusive,
    Exclusive,
    AccessExclusive,
    /// DDL keeps out writers and those who lock rows, while readers go on with the definition that they know.
    Definition,
}

impl TableLock {
    /// All of them, by their numbers.
    const ALL: [TableLock; 10] = [
        TableLock::AccessShare,
        TableLock::RowShare,
        TableLock::RowExclusive,
        TableLock::ShareUpdateExclusive,
        TableLock::Share,
        TableLock::ShareRowExclusive,
        TableLock::Exclusive,
        TableLock::AccessExclusive,
        TableLock::Definition,
        TableLock::Dependency,
    ];

    /// Those that statements take by themselves.
    pub const WEAK: [TableLock; 4] = [
        TableLock::AccessShare,
        TableLock::Dependency,
        TableLock::RowShare,
        TableLock::RowExclusive,
    ];

    /// Its number in messages and rows.
    pub fn number(self) -> u8 {
        TableLock::ALL.iter().take_while(|lock| **lock != self).count() as u8
    }

    /// The lock of a number.
    pub fn of_number(number: u8) -> Option<TableLock> {
        TableLock::ALL.get(usize::from(number)).copied()
    }

    /// True when a transaction has to wait with this lock for another one that has `other`.
    pub fn conflicts(self, other: TableLock) -> bool {
        use TableLock::{
            AccessExclusive, AccessShare, Definition, Dependency, Exclusive, RowExclusive,
            RowShare, Share, ShareRowExclusive, ShareUpdateExclusive,
        };

        let (weaker, stronger) = (self.min(other), self.max(other));
        match weaker {
            // SELECT waits only for locks such as that of TRUNCATE.
            AccessShare => stronger == AccessExclusive,
            Dependency => stronger >= AccessExclusive,
            RowShare if stronger == Definition => !Bug::RowLocksAbandoned.is_planted(),
            RowShare => stronger >= Exclusive,
            // INSERT, UPDATE and DELETE do not wait for each other.
            RowExclusive => stronger >= Share,
            // PostgreSQL runs one VACUUM or ANALYZE at a time on a table.
            ShareUpdateExclusive => true,
            // PostgreSQL can run two CREATE INDEX on one table at once.
            Share => stronger != Share,
            ShareRowExclusive | Exclusive | AccessExclusive | Definition => true,
        }
    }

    /// True when no other session can write to the table or have another strong lock on it.
    pub fn is_alone(self) -> bool {
        self >= TableLock::ShareRowExclusive
    }

    /// As `pg_locks` calls it. Changes of definitions count as what PostgreSQL takes for them.
    pub fn name(self) -> &'static str {
        match self {
            TableLock::AccessShare | TableLock::Dependency => "AccessShareLock",
            TableLock::RowShare => "RowShareLock",
            TableLock::RowExclusive => "RowExclusiveLock",
            TableLock::ShareUpdateExclusive => "ShareUpdateExclusiveLock",
            TableLock::Share => "ShareLock",
            TableLock::ShareRowExclusive => "ShareRowExclusiveLock",
            TableLock::Exclusive => "ExclusiveLock",
            TableLock::AccessExclusive | TableLock::Definition => "AccessExclusiveLock",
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
            let others = TableLock::ALL.iter().take(CONFLICTS.len());
            let found = others.map(|other| TableLock::ALL[at].conflicts(*other));
            let found: String = found.map(|conflicts| if conflicts { 'X' } else { '-' }).collect();
            assert_eq!(found, *line, "{:?}", TableLock::ALL[at]);
        }
    }
}
