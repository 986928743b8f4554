//! OR REPLACE: what another function of the same name and arguments may change.

use super::invalid;
use crate::Ddl;
use catalog::{Descriptor, Function, FunctionKind, Oid};
use sql::deparse::routine::Routine;
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn replace_function(&mut self, mut new: Function) -> SqlResult<()> {
        let old = self.lock(new.oid).await?;
        let Descriptor::Function(known) = &old else {
            return Err(SqlError::internal("not a function"));
        };
        self.view().need_owner(known.oid)?;
        check_replacement(&self.view(), known, &new)?;

        self.keep_membership(&old, &mut new.header)?;

        // OR REPLACE leaves the owner, the comment and the privileges as they are.
        new.owner = known.owner;
        new.comment.clone_from(&known.comment);
        new.acl.clone_from(&known.acl);
        self.replace(&old, Descriptor::Function(Arc::new(new))).await
    }
}

/// CREATE OR REPLACE keeps what others rely on.
fn check_replacement(
    view: &StatementContext,
    old: &Arc<Function>,
    new: &Function,
) -> SqlResult<()> {
    if old.kind != new.kind {
        let word = match old.kind {
            FunctionKind::Function => "function",
            FunctionKind::Procedure => "procedure",
            FunctionKind::Aggregate => "aggregate function",
        };
        return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot change routine kind")
            .with_detail(format!("\"{}\" is a {word}.", old.name)));
    }

    let hint = || {
        let shown = Routine::from(old).signature(view);
        format!("Use DROP FUNCTION {shown} first.")
    };

    // Views and other functions have been bound to the type of the result.
    if (old.returns, old.returns_set) != (new.returns, new.returns_set) {
        return Err(invalid("cannot change return type of existing function").with_hint(hint()));
    }
    // A single OUT parameter is no row, so it may get another name.
    if new.returns == oid::RECORD && columns(old) != columns(new) {
        return Err(invalid("cannot change return type of existing function")
            .with_detail("Row type defined by OUT parameters is different.")
            .with_hint(hint()));
    }

    check_inputs(old, new, &hint)
}

/// Calls may name their arguments, and leave out those that have a default.
fn check_inputs(old: &Function, new: &Function, hint: &dyn Fn() -> String) -> SqlResult<()> {
    for (before, after) in old.inputs().zip(new.inputs()) {
        if !before.name.is_empty() && before.name != after.name {
            let message = format!("cannot change name of input parameter \"{}\"", before.name);
            return Err(invalid(message).with_hint(hint()));
        }
        if before.default.is_some() && after.default.is_none() {
            return Err(invalid("cannot remove parameter defaults from existing function")
                .with_hint(hint()));
        }
    }
    Ok(())
}

/// The columns of a function's rows.
fn columns(function: &Function) -> Vec<(&str, Oid)> {
    function.outputs().map(|parameter| (parameter.name.as_str(), parameter.ty.oid)).collect()
}
