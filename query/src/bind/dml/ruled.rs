//! Relations with rules, and what these do not allow.

use super::doing::Doing;
use super::exception::Exception;
use crate::bind::catalog_view::Relation;
use crate::bind::columns::{numbered_in_table, numbered_in_view};
use catalog::{Condition, Oid, Rule, RuleEvent};
use sqlparser::ast::{self, Statement};
use types::{SqlError, SqlResult};

/// A relation with rules for what is done to it.
pub(super) struct Ruled {
    pub(super) relation: Relation,
    pub(super) oid: Oid,
    pub(super) name: String,
    /// The statement names a view, which leads to the relation.
    pub(super) is_below: bool,
    pub(super) rules: Vec<Rule>,
    /// Whose privileges count in the rules.
    pub(super) acts_for: Option<Oid>,
    /// Ids and names of its columns.
    pub(super) columns: Vec<(u32, String)>,
}

impl Ruled {
    /// Ids of its columns, in order.
    pub(super) fn numbers(&self) -> Vec<u32> {
        self.columns.iter().map(|(id, _)| *id).collect()
    }
}

/// A relation that has rules. `name`: by which the statement names it.
pub(super) fn ruled(relation: Relation, name: Option<String>) -> Option<Ruled> {
    let is_below = name.is_none();
    let name = name.unwrap_or_else(|| own_name(&relation).to_owned());

    let (oid, rules, acts_for, columns) = match &relation {
        Relation::Table(table) if !table.rules.is_empty() => {
            (table.oid, table.rules.clone(), Some(table.owner), numbered_in_table(table))
        }
        Relation::View(view) if !view.rules.is_empty() => {
            (view.oid, view.rules.clone(), Some(view.owner), numbered_in_view(view))
        }
        // Most relations have no rules, and sequences cannot have any.
        _ => return None,
    };

    Some(Ruled { relation, oid, name, is_below, rules, acts_for, columns })
}

fn own_name(relation: &Relation) -> &str {
    match relation {
        Relation::Table(table) => &table.name,
        Relation::View(view) => &view.name,
        Relation::Sequence(sequence) => &sequence.name,
    }
}

pub(super) fn exception(condition: &Condition, ruled: &Ruled) -> Exception {
    Exception { condition: condition.clone(), numbers: ruled.numbers(), acts_for: ruled.acts_for }
}

/// Whether a rule takes the place of the whole statement.
pub(super) fn replaces(rules: &[Rule]) -> bool {
    rules.iter().any(always_replaces)
}

/// True for an INSTEAD rule without a condition.
pub(super) fn always_replaces(rule: &Rule) -> bool {
    rule.is_instead && rule.condition.is_none()
}

/// A conditional rule leaves rows to the statement, which has to be possible then.
pub(super) fn check_exception(doing: Doing<'_>, ruled: &Ruled) -> SqlResult<()> {
    match &ruled.relation {
        Relation::View(view)
            if !replaces(&ruled.rules) && !doing.verb().is_done_by_triggers(view) =>
        {
            Err(doing.verb().not_updatable(view, "with conditional DO INSTEAD rules"))
        }
        _ => Ok(()),
    }
}

pub(super) fn check_conflict(doing: Doing<'_>, ruled: &Ruled) -> SqlResult<()> {
    // A rule DO INSTEAD NOTHING for INSERT leaves nothing that could conflict.
    let acts = |rule: &Rule| {
        rule.event == RuleEvent::Insert && !rule.actions.is_empty()
            || rule.event == RuleEvent::Update
    };
    match doing {
        Doing::Insert(insert)
            if matches!(insert.on, Some(ast::OnInsert::OnConflict(_)))
                && ruled.rules.iter().any(acts) =>
        {
            Err(SqlError::not_supported(
                "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or \
                 UPDATE rules",
            ))
        }
        _ => Ok(()),
    }
}

/// A query of WITH can become another one, and nothing else.
pub(super) fn check_in_with(levels: &[Ruled]) -> SqlResult<()> {
    let rules = || levels.iter().flat_map(|level| &level.rules);
    let actions: Vec<(&Rule, &Condition)> =
        rules().flat_map(|rule| rule.actions.iter().map(move |action| (rule, action))).collect();
    let is_notify = |action: &Condition| {
        matches!(grammar::parse_statement(&action.query), Ok(Statement::NOTIFY { .. }))
    };

    // Without an unconditional INSTEAD rule the statement itself stays.
    let is_kept = levels.last().is_none_or(|last| !replaces(&last.rules));
    let what = match (is_kept, actions.as_slice()) {
        (true, []) => return Ok(()),
        (false, []) => "DO INSTEAD NOTHING",
        (false, [(_, action)]) if is_notify(action) => "DO INSTEAD NOTIFY",
        (false, [_]) => return Ok(()),

        // Several queries would come of one. The first that is no plain replacement is to blame.
        _ => match actions.iter().find(|(rule, _)| !always_replaces(rule)) {
            Some((rule, _)) if rule.is_instead => "conditional DO INSTEAD",
            Some(_) => "DO ALSO",
            None => "multi-statement DO INSTEAD",
        },
    };

    Err(SqlError::not_supported(format!(
        "{what} rules are not supported for data-modifying statements in WITH"
    )))
}
