//! The clauses of a query, and what may stand in them.

use crate::Stored;
use schema::TriggerTiming;

/// The clause whose expressions are being bound.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Clause {
    #[default]
    None,
    Select,
    Where,
    JoinOn,
    From,
    /// The arguments of a function in FROM.
    CallInFrom,
    GroupBy,
    Having,
    OrderBy,
    Limit,
    Values,
    Returning,
    Set,
    Call,
    /// WHEN of a trigger.
    Trigger(TriggerTiming),
    AggregateArgument,
    /// FILTER of an aggregate.
    Filter,
    WindowArgument,
    /// PARTITION BY and ORDER BY of a window.
    WindowKeys,
    /// No query at all.
    Stored(Stored),
}

impl Clause {
    /// How PostgreSQL names it.
    pub fn words(self) -> &'static str {
        match self {
            Clause::None => "this context",
            Clause::Select => "SELECT",
            Clause::Where => "WHERE",
            Clause::JoinOn => "JOIN conditions",
            Clause::From | Clause::CallInFrom => "functions in FROM",
            Clause::GroupBy => "GROUP BY",
            Clause::Having => "HAVING",
            Clause::OrderBy => "ORDER BY",
            Clause::Limit => "LIMIT",
            Clause::Values => "VALUES",
            Clause::Returning => "RETURNING",
            Clause::Set => "UPDATE",
            Clause::Call => "CALL arguments",
            Clause::Trigger(_) => "trigger WHEN conditions",
            Clause::AggregateArgument => "aggregate arguments",
            Clause::Filter => "FILTER",
            Clause::WindowArgument | Clause::WindowKeys => "window definitions",
            Clause::Stored(stored) => stored.words(),
        }
    }

    /// May set-returning functions stand here?
    pub fn allows_sets(self) -> bool {
        matches!(
            self,
            Clause::Select
                | Clause::CallInFrom
                | Clause::OrderBy
                | Clause::GroupBy
                | Clause::WindowKeys
        )
    }

    /// May window functions stand here?
    pub fn allows_windows(self) -> bool {
        matches!(self, Clause::Select | Clause::OrderBy)
    }

    /// The error for an aggregate here, if it is one.
    pub fn aggregate_error(self) -> Option<String> {
        match self {
            // Windows come after the groups, so `rank() OVER (ORDER BY sum(a))` is allowed.
            Clause::Select
            | Clause::Having
            | Clause::OrderBy
            | Clause::WindowArgument
            | Clause::WindowKeys => None,
            Clause::AggregateArgument => {
                Some("aggregate function calls cannot be nested".to_owned())
            }
            other => Some(format!("aggregate functions are not allowed in {}", other.words())),
        }
    }
}
