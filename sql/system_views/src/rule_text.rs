//! CREATE RULE as `pg_get_ruledef` prints it.

use super::own;
use super::view_text::{view_definition, with_context};
use catalog::{Condition, Descriptor, Oid, Rule, RuleEvent};
use plan::CatalogView;
use sql::deparse::sql_names::relation_name;
use sql::depend::rules_of;
use sql::resolve::statement_context::StatementContext;
use sql::resolve::stored::{unprinted, with_style};

/// A rule with its relation.
#[derive(Clone)]
pub(super) struct RuleRow {
    pub(super) relation: Descriptor,
    /// `None`: the query of the view.
    pub(super) rule: Option<Rule>,
}

impl RuleRow {
    pub(super) fn oid(&self) -> Oid {
        self.rule.as_ref().map_or_else(|| rule_of_query(&self.relation), |rule| rule.oid)
    }

    /// The relation as it is listed: PostgreSQL's own views have tables here.
    pub(super) fn class(&self) -> Oid {
        self.relation.oid()
    }

    pub(super) fn event(&self) -> Option<RuleEvent> {
        self.rule.as_ref().map(|rule| rule.event)
    }
}

/// The OID of the rule behind a view; 0 for other relations.
fn rule_of_query(relation: &Descriptor) -> Oid {
    match (own::as_view(relation), relation) {
        (Some(view), _) => view.rule_oid,
        (None, Descriptor::Table(table)) => table.materialized.as_ref().map_or(0, |m| m.rule_oid),
        _ => 0,
    }
}

/// The rules of these relations, or of all; the OID of a rule stands for its relation.
pub(super) fn rules(view: &StatementContext, oids: Option<&[Oid]>) -> Vec<RuleRow> {
    let mut out = Vec::new();
    for relation in own::objects(view, oids) {
        // The query of a view is a rule, too.
        if own::as_view(&relation).is_some() || rule_of_query(&relation) != 0 {
            out.push(RuleRow { relation: relation.clone(), rule: None });
        }
        let found = |rule| RuleRow { relation: relation.clone(), rule: Some(rule) };
        out.extend(rules_of(&relation).unwrap_or_default().iter().cloned().map(found));
    }
    out
}

/// The rule behind a view, by its own OID.
pub(super) fn rule_with(view: &StatementContext, rule: Oid, is_pretty: bool) -> Option<String> {
    let is_meant = |found: &RuleRow| found.oid() == rule;
    // Virtual relations have no rules here, but some are views in PostgreSQL.
    let found = rules(view, Some(&[rule])).into_iter().find(is_meant);
    let found = found.or_else(|| rules(view, None).into_iter().find(is_meant))?;
    Some(rule_definition(view, &found, is_pretty))
}

/// The actions of a rule in the form of `pg_rewrite.ev_action`. They show no columns of tables.
pub(super) fn rule_action(rule: &Rule) -> String {
    // PostgreSQL's numbers for the kinds of statements.
    let command = |action: &Condition| match grammar::parse_statement(&action.query) {
        Ok(statement) => match statement.tag().split(' ').next() {
            Some("SELECT") => 1,
            Some("UPDATE") => 2,
            Some("INSERT") => 3,
            Some("DELETE") => 4,
            _ => 6,
        },
        Err(_) => 0,
    };
    const NOTHING: i32 = 7;

    let commands =
        rule.actions.iter().map(command).chain(rule.actions.is_empty().then_some(NOTHING));
    let query = |command| {
        format!("{{QUERY :commandType {command} :querySource 0 :canSetTag true :targetList <>}}")
    };
    format!("({})", commands.map(query).collect::<Vec<_>>().join(" "))
}

/// The whole statement.
pub(super) fn rule_definition(view: &StatementContext, found: &RuleRow, is_pretty: bool) -> String {
    let relation = relation_name(view, found.relation.header(), is_pretty);

    // This is the query of a view.
    let Some(rule) = &found.rule else {
        let query = own::query_of(&found.relation);
        let query = query.map(|query| view_definition(view, &query, is_pretty, 0));
        let query = query.unwrap_or_default();
        return format!(
            "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO {relation} DO INSTEAD {query}"
        );
    };

    let name = view.quoted(&rule.name);
    let event = rule.event.name();
    let mut out = format!("CREATE RULE {name} AS\n    ON {event} TO {relation}");
    if let Some(condition) = &rule.condition {
        out.push_str("\n   WHERE ");
        out.push_str(&shown(view, found, condition, Some(rule.event), is_pretty));
    }
    out.push_str(if rule.is_instead { " DO INSTEAD " } else { " DO " });
    let actions = rule.actions.iter().map(|action| shown(view, found, action, None, is_pretty));
    push_actions(&mut out, &actions.collect::<Vec<_>>());
    out
}

fn push_actions(out: &mut String, actions: &[String]) {
    match actions {
        // Such a rule only keeps the command from running.
        [] => out.push_str("NOTHING;"),
        [action] => {
            // NOTIFY begins a line.
            if action.starts_with('\n') {
                out.truncate(out.trim_end().len());
            }
            out.push_str(action);
            out.push(';');
        }
        actions => {
            out.push('(');
            for action in actions {
                out.push_str(action);
                out.push_str(";\n");
            }
            out.push_str(");");
        }
    }
}

/// A text of the rule with the names that everything has now; the text that is kept, if it cannot be printed.
fn shown(
    view: &StatementContext,
    found: &RuleRow,
    text: &Condition,
    condition_of: Option<RuleEvent>,
    is_pretty: bool,
) -> String {
    let print = || {
        let relation = CatalogView::relation_by_oid(view, found.relation.oid())?;

        // Names mean what they meant when the rule was made.
        let printed = with_context(view, &text.query, &text.search_path, |context| {
            with_style(view, is_pretty, 0, |style| {
                binder::print_rule_text(text, &relation, condition_of, context, style)
            })
        });
        printed.ok()
    };

    print().unwrap_or_else(|| unprinted(view, &text.query, &text.sources))
}
