//! PREPARE and DEALLOCATE, for clients and for functions.

use super::classify::Class;
use super::prepared::Statement;
use crate::common::names;
use crate::common::place::placed;
use crate::resolve::statement_context::StatementContext;
use crate::state::errors;
use crate::state::session_state::SessionState;
use grammar::ast;
use std::sync::Arc;
use types::SqlResult;

/// PREPARE. `outer` is the command itself.
pub(crate) fn prepare(
    view: &Arc<StatementContext>,
    outer: &Statement,
    ident: &ast::Ident,
    data_types: &[ast::DataType],
    inner: &ast::Statement,
) -> SqlResult<()> {
    let (shared, name) = (&view.shared, names::fold(ident));
    if shared.statements.lock().contains_key(&name) {
        return Err(errors::duplicate_statement(&name));
    }

    // The statement to keep is the inner one. Places in its errors count from the start of PREPARE.
    let declared = declared_types(ident, data_types, &outer.sql, &**view)?;
    let mut statement = outer.inner(inner.clone(), declared);

    // `pg_prepared_statements` shows this, and the time.
    statement.is_from_sql = true;
    statement.prepared = shared.now_micros();

    // A plan is made now, so that PREPARE reports its errors.
    if statement.class == Class::Plan {
        statement.plan(view, &shared.settings())?;
    }
    shared.former_statements.lock().push((name.clone(), None));
    shared.statements.lock().insert(name, base::memory::reclaimable(Arc::new(statement)));
    Ok(())
}

/// DEALLOCATE; `None` is ALL.
pub(crate) fn deallocate(shared: &SessionState, name: Option<&ast::Ident>) -> SqlResult<()> {
    let (mut statements, mut former) = (shared.statements.lock(), shared.former_statements.lock());
    match name.map(names::fold) {
        Some(name) => {
            let statement = statements.remove(&name).ok_or_else(|| errors::no_statement(&name))?;
            former.push((name, Some(statement)));
        }
        None => former.extend(statements.drain().map(|(name, statement)| (name, Some(statement)))),
    }
    Ok(())
}

/// Undoes both for the retry of a statement, back to an earlier length of `former_statements`. No rollback does that.
pub(crate) fn undo_since(shared: &SessionState, mark: usize) {
    let (mut statements, mut former) = (shared.statements.lock(), shared.former_statements.lock());
    while former.len() > mark
        && let Some((name, statement)) = former.pop()
    {
        match statement {
            Some(statement) => statements.insert(name, statement),
            None => statements.remove(&name),
        };
    }
}

/// Types of the parameters in PREPARE. A place is known of the first only, behind the name.
fn declared_types(
    name: &ast::Ident,
    data_types: &[ast::DataType],
    sql: &str,
    view: &dyn plan::CatalogView,
) -> SqlResult<Vec<types::Oid>> {
    let mut declared = Vec::with_capacity(data_types.len());
    for (number, ty) in data_types.iter().enumerate() {
        let ty = binder::written_type(ty, view).map_err(|error| {
            placed(error, sql, |places| match number {
                0 => places.nth_after(name.span, 1),
                _ => None,
            })
        })?;
        declared.push(ty.oid);
    }
    Ok(declared)
}
