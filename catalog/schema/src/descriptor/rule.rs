//! Rules of tables and views: what a statement on them is rewritten to. They are part of the relation's
//! descriptor, as triggers are. The query of a view is no such rule: it is the view itself.

use super::{Condition, Oid, TriggerFiring};
use crate::record::{UnknownFields, record};
use crate::wire::wire_enum;

/// CREATE RULE.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Rule {
    pub oid: Oid,
    pub name: String,
    pub event: RuleEvent,
    /// The actions take the place of the statement.
    pub is_instead: bool,
    /// WHERE: `SELECT 1 WHERE condition`, which may name columns of `old` and `new`.
    pub condition: Option<Condition>,
    /// The statements of the rule, kept as queries are: see [`Condition`]. None: NOTHING.
    pub actions: Vec<Condition>,
    pub firing: TriggerFiring,
    /// Text of COMMENT ON.
    pub comment: Option<String>,
    pub unknown: UnknownFields,
}
record!(Rule {
    1: oid,
    2: name,
    3: event,
    4: is_instead,
    5: condition,
    6: actions,
    7: firing,
    8: comment,
});

/// The statements that a rule is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RuleEvent {
    #[default]
    Insert,
    Update,
    Delete,
}
wire_enum!(RuleEvent { Insert = 1, Update = 2, Delete = 3 });

impl RuleEvent {
    /// `ev_type`.
    pub fn letter(self) -> char {
        match self {
            RuleEvent::Update => '2',
            RuleEvent::Insert => '3',
            RuleEvent::Delete => '4',
        }
    }

    /// The command's name.
    pub fn name(self) -> &'static str {
        match self {
            RuleEvent::Insert => "INSERT",
            RuleEvent::Update => "UPDATE",
            RuleEvent::Delete => "DELETE",
        }
    }
}
