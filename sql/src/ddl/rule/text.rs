//! Conditions and statements of a rule as they are kept.

use super::check::{check_returned, returns};
use crate::ddl::place::unplaced;
use crate::ddl::view::kept_as;
use crate::ddl::{Ddl, missing_relation};
use binder::notes::spliced;
use binder::{BindContext, BoundRule, RuleOf};
use catalog::{Condition, Relation, RuleEvent, UnknownFields};
use grammar::Locator;
use grammar::utility::rule::{CreateRule, RuleAction};
use plan::CatalogView;
use sqlparser::ast::{Expr, Statement};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The statements of a rule as they are kept.
    pub(super) fn rule_actions(
        &mut self,
        create: &CreateRule,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<Vec<Condition>> {
        let mut actions = Vec::with_capacity(create.actions.len());
        let mut has_returning = false;
        for action in &create.actions {
            // It is done once, so it could not depend on rows.
            if create.condition.is_some() && matches!(action.statement, Statement::NOTIFY { .. }) {
                let message = "rules with WHERE conditions can only have SELECT, INSERT, UPDATE, or \
                               DELETE actions";
                return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
            }
            let (text, bound) = self.rule_action(action, relation, event)?;
            if returns(&action.statement) {
                check_returned(create, &bound, relation, has_returning)?;
                has_returning = true;
            }
            actions.push(text);
        }
        Ok(actions)
    }

    /// WHERE of a rule as it is kept.
    pub(super) fn rule_condition(
        &mut self,
        condition: &Expr,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<Condition> {
        let text = format!("SELECT 1 WHERE ({condition})");
        let (text, _) = self.kept_rule(&text, relation, event, true)?;
        Ok(text)
    }

    /// A statement of a rule as it is kept.
    fn rule_action(
        &mut self,
        action: &RuleAction,
        relation: &Relation,
        event: RuleEvent,
    ) -> SqlResult<(Condition, BoundRule)> {
        // As the user wrote it, so that errors have their place.
        let (view, settings) = (self.view(), self.shared.settings());
        let context = BindContext::new(self.sql, &*view, &settings);
        let of = self.rule_of(relation)?;
        let of = RuleOf { relation: &of, event, is_condition: false };
        binder::bind_rule(&action.statement, &of, &context)?;

        // The parser keeps where the action begins and ends, so its text is a part of the statement.
        let locator = Locator::new(self.sql);
        let text = self.sql.get(locator.byte(action.from)..locator.byte(action.to));
        let text = text.unwrap_or_default().to_owned();
        self.kept_rule(&text, relation, event, false)
    }

    fn rule_of(&mut self, relation: &Relation) -> SqlResult<plan::Relation> {
        let found = CatalogView::relation_by_oid(&*self.view(), relation.oid());
        found.ok_or_else(|| missing_relation(None, relation.name()))
    }

    fn kept_rule(
        &mut self,
        text: &str,
        relation: &Relation,
        event: RuleEvent,
        is_condition: bool,
    ) -> SqlResult<(Condition, BoundRule)> {
        let (view, settings) = (self.view(), self.shared.settings());
        let context = BindContext::new(text, &*view, &settings);
        let statement = grammar::parse_statement(text)?;
        let of = self.rule_of(relation)?;
        let mut bound =
            binder::bind_rule(&statement, &RuleOf { relation: &of, event, is_condition }, &context)
                .map_err(unplaced)?;

        // An INSERT has no old row, and a DELETE has no new one.
        let wrong = match event {
            RuleEvent::Insert if bound.reads_old => Some("ON INSERT rule cannot use OLD"),
            RuleEvent::Delete if bound.reads_new => Some("ON DELETE rule cannot use NEW"),
            _ => None,
        };
        if let Some(message) = wrong {
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        // Names are kept as OIDs, so that the rule survives a rename.
        let places = bound.uses.places.iter();
        let edits: Vec<_> = places.filter_map(|(place, what)| kept_as(text, place, what)).collect();
        let condition = Condition {
            query: grammar::with_operators(spliced(text, &edits), &bound.uses.operators),
            search_path: self.view().path_names.clone(),
            sources: std::mem::take(&mut bound.uses.sources),
            unknown: UnknownFields::default(),
        };
        Ok((condition, bound))
    }
}
