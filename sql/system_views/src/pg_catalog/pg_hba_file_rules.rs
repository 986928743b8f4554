//! `pg_hba_file_rules`: the rules that are in force on this node.

use crate::cell::{int4, opt_text, text, texts};
use crate::source::{Items, source};
use sql::common::api::HbaRule;
use types::Datum;

source! {
    "pg_hba_file_rules",
    Items::Now(|view, _| view.shared.engine.hba_rules.get().map_or_else(Vec::new, |list| list())),
    |rule: HbaRule, view| {
        rule_number => int4(rule.number),
        file_name => opt_text(rule.file.as_ref()),
        line_number => rule.line.map_or(Datum::Null, int4),
        type => text(rule.kind),
        database => texts(&rule.databases),
        user_name => texts(&rule.users),
        address => opt_text(rule.address.as_ref()),
        netmask => opt_text(rule.netmask.as_ref()),
        auth_method => text(rule.method),
        options => texts(&rule.options),
    }
}
