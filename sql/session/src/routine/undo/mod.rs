//! `sharddb.commits`, `sharddb.changes` and `sharddb.undo` (`docs/design/undo.md`).
//!
//! After an UPDATE without WHERE, the old rows are still there as versions. All versions of one commit have its timestamp, and no
//! other commit has that. So the timestamp is the commit's id, the change feed finds its rows, and an undo is an ordinary
//! transaction that writes what they were before.

mod changes;
mod commits;
mod conflicts;
mod period;
mod reader;
mod reversal;
mod reversible;

use crate::resolve::statement_context::StatementContext;
use crate::state::past;
use base::{BoxFuture, Timestamp};
use executor::spill::ResultRows;
use executor::{ExecResult, TxnOwner};
use plan::HostFunction;
use types::{Datum, Oid, SqlType, oid};

const COMMITS: &str = "commits";
const CHANGES: &str = "changes";
const UNDO: &str = "undo";

/// True for the functions of this module.
pub(crate) fn has(function: &HostFunction) -> bool {
    function.code.is_none()
        && function.schema == "sharddb"
        && [COMMITS, CHANGES, UNDO].contains(&function.name.as_str())
}

/// True for the one that writes.
pub(crate) fn writes(function: &HostFunction) -> bool {
    has(function) && function.name == UNDO
}

pub(super) fn declarations() -> [HostFunction; 3] {
    let (since, until) = (("since", oid::TIMESTAMPTZ, "NULL"), ("until", oid::TIMESTAMPTZ, "NULL"));
    let (id, time) = (("commit_id", oid::INT8), ("committed_at", oid::TIMESTAMPTZ));
    let (relation, row) = (("relation", oid::REGCLASS), |name| (name, oid::ANYELEMENT));
    let (count, text) = (|name| (name, oid::INT8), |name| (name, oid::TEXT));

    let commits = declare(
        COMMITS,
        &[since, until, ("of_table", oid::REGCLASS, "NULL")],
        &[id, time, relation, count("inserted"), count("updated"), count("deleted"), text("ddl")],
    );
    let changes = declare(
        CHANGES,
        &[
            ("row_type", oid::ANYELEMENT, ""),
            since,
            until,
            ("of_commit", oid::INT8, "NULL"),
            ("max_rows", oid::INT8, "NULL"),
        ],
        &[id, time, text("operation"), row("old_row"), row("new_row")],
    );
    let undo = declare(
        UNDO,
        &[
            ("commit_id", oid::INT8, ""),
            ("dry_run", oid::BOOL, "false"),
            ("skip_conflicts", oid::BOOL, "false"),
        ],
        &[relation, text("action"), count("row_count"), text("row_key")],
    );
    [commits, changes, undo]
}

/// Each parameter has a name, a type and its default, which is empty if there is none.
fn declare(name: &str, parameters: &[(&str, Oid, &str)], columns: &[(&str, Oid)]) -> HostFunction {
    let types: Vec<Oid> = parameters.iter().map(|(_, ty, _)| *ty).collect();
    let defaults = parameters.iter().map(|(.., default)| *default);
    HostFunction {
        names: parameters.iter().map(|(name, ..)| (*name).to_owned()).collect(),
        defaults: defaults.filter(|default| !default.is_empty()).map(str::to_owned).collect(),
        columns: columns.iter().map(|(name, ty)| ((*name).to_owned(), SqlType::new(*ty))).collect(),
        returns_set: true,
        strict: false,
        ..HostFunction::new("sharddb", name, &types, SqlType::RECORD)
    }
}

#[inline(never)]
pub(super) fn call<'a>(
    view: &'a StatementContext,
    function: &'a HostFunction,
    args: &'a [Datum],
    txn: &'a mut dyn TxnOwner,
) -> BoxFuture<'a, ExecResult<ResultRows>> {
    Box::pin(async move {
        // The session's catalog is that of then, and rights go by the present one.
        if view.shared.is_in_past() {
            return Err(past::unchangeable(&format!("sharddb.{}()", function.name)).into());
        }
        match function.name.as_str() {
            COMMITS => commits::list(view, args).await,
            CHANGES => changes::list(view, function.args[0], args).await,
            _ => reversal::run(view, args, txn).await,
        }
    })
}

fn commit_id(commit: Timestamp) -> Datum {
    Datum::Int8(commit.0 as i64)
}
