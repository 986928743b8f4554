//! `pg_hba_file_rules`: the rules in this node's file.

use crate::cell::{int4, opt_text, text, texts};
use crate::source::{Items, source};
use sql::common::api::HbaRule;
use types::Datum;

source! {
    "pg_hba_file_rules",
    Items::Now(|view, _| view.shared.engine.hba_rules.get().map_or_else(Vec::new, |list| entries(list()))),
    |entry: Result<HbaRule, String>, view| {
        rule_number => entry.as_ref().map_or(Datum::Null, |rule| int4(rule.number)),
        file_name => entry.as_ref().map_or(Datum::Null, |rule| opt_text(rule.file.as_ref())),
        line_number => entry.as_ref().map_or(Datum::Null, |rule| rule.line.map_or(Datum::Null, int4)),
        type => entry.as_ref().map_or(Datum::Null, |rule| text(rule.kind)),
        database => entry.as_ref().map_or(Datum::Null, |rule| texts(&rule.databases)),
        user_name => entry.as_ref().map_or(Datum::Null, |rule| texts(&rule.users)),
        address => entry.as_ref().map_or(Datum::Null, |rule| opt_text(rule.address.as_ref())),
        netmask => entry.as_ref().map_or(Datum::Null, |rule| opt_text(rule.netmask.as_ref())),
        auth_method => entry.as_ref().map_or(Datum::Null, |rule| text(rule.method)),
        options => entry.as_ref().map_or(Datum::Null, |rule| texts(&rule.options)),
        error => opt_text(entry.as_ref().err()),
    }
}

/// A file with a mistake has one row, which says what and where that is.
pub(super) fn entries<T>(read: Result<Vec<T>, String>) -> Vec<Result<T, String>> {
    read.map_or_else(|reason| vec![Err(reason)], |all| all.into_iter().map(Ok).collect())
}
