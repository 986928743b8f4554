//! `pg_rewrite`: rules, among them the one behind each view.

use crate::cell::{id, letter, text, yes};
use crate::own;
use crate::rule_text::{RuleRow, rule_action, rules};
use crate::source::{Items, ScanRequest, source};
use crate::view_text::view_action;
use catalog::Oid;
use sql::resolve::statement_context::StatementContext;
use types::BUILT_IN_MAX;

source! {
    "pg_rewrite", Items::Now(wanted_rules), |found: RuleRow, view| {
        oid => id(found.oid()),
        rulename => text(found.rule.as_ref().map_or("_RETURN", |rule| &rule.name)),
        ev_class => id(found.class()),
        ev_type => letter(found.event().map_or('1', |event| event.letter())),
        ev_enabled => letter(found.rule.as_ref().map_or('O', |rule| rule.firing.letter())),
        is_instead => yes(found.rule.as_ref().is_none_or(|rule| rule.is_instead)),
        ev_qual => text("<>"),
        ev_action => text(match &found.rule {
            None => {
                let query = own::query_of(&found.relation);
                query.map_or_else(String::new, |query| view_action(view, &query))
            }
            Some(rule) => rule_action(rule),
        }),
    }
}

fn wanted_rules(view: &StatementContext, wanted: &ScanRequest<'_>) -> Vec<RuleRow> {
    // Rules of PostgreSQL's own views are no parts of descriptors, by which they could be found.
    let is_known = |oids: &Vec<Oid>| oids.iter().all(|oid| *oid > BUILT_IN_MAX);
    let oids = wanted.oids("oid").filter(is_known).or_else(|| wanted.oids("ev_class"));
    rules(view, oids.as_deref())
}
