//! CREATE, ALTER and DROP RULE. Texts of rules are kept as the queries of views are.
//!
//! * `text`: conditions and statements of a rule as they are kept.
//! * `check`: which relations may have rules, and what a rule may return.

mod check;
mod text;

pub(super) use check::{check_list, columns_of};

use super::Ddl;
use super::attached::{attached_named, taken};
use crate::depend::{Address, RULE};
use crate::session::names::fold;
use catalog::{Oid, Relation, Rule, RuleEvent, TriggerFiring};
use check::check_relation;
use grammar::utility::rule::{CreateRule, Event, RuleCommand};
use sqlparser::ast::{AlterTableOperation, Ident, ObjectName};
use types::{SqlError, SqlResult, sqlstate};

/// The name of the rule that is the query of a view.
pub(super) const OF_VIEW: &str = "_RETURN";

impl Ddl<'_> {
    pub(super) async fn rule_command(&mut self, command: &RuleCommand) -> SqlResult<()> {
        match command {
            RuleCommand::Create(create) => self.create_rule(create).await,
            RuleCommand::Rename { name, table, to } => {
                let (relation, oid) = self.find_rule(name, table)?;

                // The rule `_RETURN` is the view's query, and is found by this name.
                if fold(name) == OF_VIEW {
                    let message = "renaming an ON SELECT rule is not allowed";
                    return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
                }
                let to = fold(to);
                if to == OF_VIEW || attached_named::<Rule>(&relation, &to).is_some() {
                    return Err(taken::<Rule>(&to, &relation));
                }
                let renamed = |rule: &mut Rule| rule.name.clone_from(&to);
                self.change_rule(relation.oid(), oid, renamed).await
            }
            RuleCommand::Drop { name, table, if_exists, cascade } => {
                self.drop_rule(name, table, *if_exists, *cascade).await
            }
            RuleCommand::Comment { name, table, text } => {
                let (relation, oid) = self.find_rule(name, table)?;
                let text = text.clone().filter(|text| !text.is_empty());
                self.change_rule(relation.oid(), oid, |rule| rule.comment = text).await
            }
        }
    }

    async fn create_rule(&mut self, create: &CreateRule) -> SqlResult<()> {
        let relation = self.find_owned(&create.table)?;
        check_relation(&relation)?;

        let name = fold(&create.name);
        let event = match create.event {
            Event::Insert => RuleEvent::Insert,
            Event::Update => RuleEvent::Update,
            Event::Delete => RuleEvent::Delete,
            // The rule for SELECT is the query of a view.
            Event::Select => return self.select_rule(create, &relation).await,
        };
        if name == OF_VIEW {
            let message =
                format!("non-view rule for \"{}\" must not be named \"{name}\"", relation.name());
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }

        let mut rule = Rule { name, event, is_instead: create.is_instead, ..Rule::default() };
        if let Some(condition) = &create.condition {
            rule.condition = Some(self.rule_condition(condition, &relation, event)?);
        }
        rule.actions = self.rule_actions(create, &relation, event)?;

        // Dependencies know a rule by its OID, so a replaced one keeps it.
        match attached_named::<Rule>(&relation, &rule.name) {
            Some(known) if create.or_replace => rule.oid = known.oid,
            Some(_) => return Err(taken::<Rule>(&rule.name, &relation)),
            None => rule.oid = self.new_oid().await?,
        }
        self.put_rule(relation.oid(), rule).await
    }

    /// Adds a rule to its relation, or puts it in place of the one with its OID.
    async fn put_rule(&mut self, relation: Oid, mut rule: Rule) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            // OR REPLACE leaves the comment, and whether the rule is enabled.
            if let Some(at) = rules.iter().position(|known| known.oid == rule.oid) {
                let known = rules.remove(at);
                (rule.comment, rule.firing) = (known.comment, known.firing);
            }
            rules.push(rule);
        })
        .await
    }

    fn find_rule(&mut self, name: &Ident, table: &ObjectName) -> SqlResult<(Relation, Oid)> {
        let (relation, name) = (self.find_owned(table)?, fold(name));

        // The query of a view is not in its list of rules.
        if let Relation::View(view) = &relation
            && name == OF_VIEW
        {
            return Ok((relation.clone(), view.rule_oid));
        }
        let oid = existing_rule(&relation, &name)?;
        Ok((relation, oid))
    }

    async fn drop_rule(
        &mut self,
        name: &Ident,
        table: &ObjectName,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let found = self.find_rule(name, table).map(|(_, rule)| Address::new(RULE, rule));
        if let Some(rule) = self.unless_missing::<Rule>(found, name, table, if_exists)? {
            self.drop_with_dependents(&[rule], cascade).await?;
        }
        Ok(())
    }

    /// Removes a rule that nothing needs any more.
    pub(super) async fn remove_rule(&mut self, relation: Oid, rule: Oid) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            rules.retain(|known| known.oid != rule)
        })
        .await
    }

    /// ALTER TABLE … ENABLE RULE and DISABLE RULE.
    pub(super) async fn fire_rule(
        &mut self,
        relation: &Relation,
        operation: &AlterTableOperation,
    ) -> SqlResult<()> {
        let (name, firing) = match operation {
            AlterTableOperation::EnableRule { name } => (name, TriggerFiring::Origin),
            AlterTableOperation::DisableRule { name } => (name, TriggerFiring::Disabled),
            AlterTableOperation::EnableAlwaysRule { name } => (name, TriggerFiring::Always),
            AlterTableOperation::EnableReplicaRule { name } => (name, TriggerFiring::Replica),
            other => return Err(SqlError::internal(format!("{other} is about no rule"))),
        };

        let oid = existing_rule(relation, &fold(name))?;
        self.change_rule(relation.oid(), oid, |rule| rule.firing = firing).await
    }

    async fn change_rule(
        &mut self,
        relation: Oid,
        oid: Oid,
        change: impl FnOnce(&mut Rule),
    ) -> SqlResult<()> {
        self.change_attached(relation, |rules: &mut Vec<Rule>| {
            if let Some(rule) = rules.iter_mut().find(|rule| rule.oid == oid) {
                change(rule);
            }
        })
        .await
    }
}

/// The OID of the rule of a relation that has this name.
fn existing_rule(relation: &Relation, name: &str) -> SqlResult<Oid> {
    attached_named::<Rule>(relation, name).map(|rule| rule.oid).ok_or_else(|| {
        let message =
            format!("rule \"{name}\" for relation \"{}\" does not exist", relation.name());
        SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
    })
}
