//! The actions of a rule, bound over the rows that they are run for.

use super::doing::Doing;
use super::new_rule::reads_row;
use super::rule_rows::RuleRows;
use super::ruled::{Ruled, always_replaces, exception};
use crate::bind::Binder;
use crate::bind::query::BoundQuery;
use crate::bind::scope::Scope;
use catalog::{Condition, Rule, RuleEvent};
use sqlparser::ast::{SelectItem, Statement};
use types::{SqlError, SqlResult};

/// An action of a rule, bound.
pub(super) struct Acted {
    pub(super) bound: BoundQuery,
    /// It may stand for the statement: its count is the one that is told.
    pub(super) is_like: bool,
    pub(super) returns: bool,
    /// It is a SELECT.
    pub(super) is_query: bool,
}

impl Binder<'_> {
    pub(super) fn actions_of(
        &mut self,
        rule: &Rule,
        doing: Doing<'_>,
        ruled: &Ruled,
        outer: &Scope<'_>,
    ) -> SqlResult<Vec<Acted>> {
        let given = self.given.take();
        let mut out = Vec::with_capacity(rule.actions.len());
        for action in &rule.actions {
            self.given.clone_from(&given);
            out.push(self.acted(action, rule, doing, ruled, outer)?);
        }
        Ok(out)
    }

    /// One action of a rule over the rows that it is run for.
    fn acted(
        &mut self,
        action: &Condition,
        rule: &Rule,
        doing: Doing<'_>,
        ruled: &Ruled,
        outer: &Scope<'_>,
    ) -> SqlResult<Acted> {
        // An action that reads no rows runs once, not for each row of the statement.
        let texts = rule.condition.iter().chain([action]);
        let needs_target = doing.has_condition() || texts.into_iter().any(reads_rows);
        let mut rows = self.rule_rows(doing, ruled, needs_target, outer)?;

        // The action acts only on rows for which the rule's condition is true.
        if let Some(condition) = &rule.condition {
            let condition = self.rule_condition(&exception(condition, ruled), &rows.items)?;
            rows.rel = rows.rel.filter(condition);
        }

        let mut statement = grammar::parse_statement(&action.query)?;
        let is_like = rule.is_instead && event_of(&statement) == Some(doing.verb().event());

        // Only an unconditional INSTEAD rule answers RETURNING. Other actions return nothing.
        let is_wanted = doing.returning().is_some() && always_replaces(rule);

        let list = returning_of(&mut statement).filter(|list| list.is_some());
        let returns = is_wanted && list.is_some();
        if let Some(list) = list.filter(|_| !is_wanted) {
            *list = None;
        }

        let bound = self.rule_action((action, &statement), rows, ruled)?;
        let is_query = matches!(statement, Statement::Query(_));
        Ok(Acted { bound, is_like, returns, is_query })
    }

    /// One statement of a rule over the rows that it is run for.
    fn rule_action(
        &mut self,
        (action, statement): (&Condition, &Statement),
        mut rows: RuleRows,
        ruled: &Ruled,
    ) -> SqlResult<BoundQuery> {
        // Names mean what they meant when the rule was made.
        let catalog = self.context.catalog.with_search_path(&action.search_path);
        let context = self.context.for_text(&action.query, catalog.as_ref());

        let numbers = ruled.numbers();
        self.inside(&context, |inner| {
            inner.sources = &action.sources;
            inner.accesses.get_mut().acts_for = ruled.acts_for;
            rows.items = rows.items.iter().map(|item| inner.known_row(item, &numbers)).collect();
            inner.given = Some(rows);

            // An action is a statement of its own, also where it replaces a query of WITH.
            inner.depth = usize::from(!matches!(statement, Statement::Query(_)));
            inner.bound_action(statement)
        })
    }

    fn bound_action(&mut self, statement: &Statement) -> SqlResult<BoundQuery> {
        let scope = Scope::default();
        match statement {
            Statement::Query(query) => self.query(query, &scope),
            Statement::Insert(insert) => self.insert(insert, &scope),
            Statement::Update(update) => self.update(update, &scope),
            Statement::Delete(delete) => self.delete(delete, &scope),
            Statement::NOTIFY { channel, payload } => {
                // It is done once, whatever the rows.
                self.given = None;

                // The text goes into literals, where quotes are doubled.
                let payload = payload.as_deref().unwrap_or_default().replace('\'', "''");
                let channel = channel.value.replace('\'', "''");
                let call = format!("SELECT pg_notify('{channel}', '{payload}')");
                match grammar::parse_statement(&call)? {
                    Statement::Query(query) => self.query(&query, &scope),
                    _ => Err(SqlError::internal("a call is no query")),
                }
            }
            _ => Err(SqlError::internal("a rule with a statement that cannot be planned")),
        }
    }
}

fn reads_rows(text: &Condition) -> bool {
    reads_row(&text.sources, "old") || reads_row(&text.sources, "new")
}

/// The event that a statement is for others.
fn event_of(statement: &Statement) -> Option<RuleEvent> {
    match statement {
        Statement::Insert(_) => Some(RuleEvent::Insert),
        Statement::Update(_) => Some(RuleEvent::Update),
        Statement::Delete(_) => Some(RuleEvent::Delete),
        _ => None,
    }
}

fn returning_of(statement: &mut Statement) -> Option<&mut Option<Vec<SelectItem>>> {
    match statement {
        Statement::Insert(insert) => Some(&mut insert.returning),
        Statement::Update(update) => Some(&mut update.returning),
        Statement::Delete(delete) => Some(&mut delete.returning),
        _ => None,
    }
}
