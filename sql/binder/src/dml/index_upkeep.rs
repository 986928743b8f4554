//! The expressions by which a write finds the index entries of its rows (`docs/design/catalog.md#expression-indexes`).
//!
//! PostgreSQL calls an index's functions only for new entries. Here a writer may need them for old ones too. **That must
//! depend neither on its privileges nor on its search path.**

use crate::Binder;
use crate::scope::Scope;
use plan::catalog_view::HostFunction;
use plan::expr::{Expr, ExprKind};
use plan::logical::Target;
use schema::{Column, Index, IndexState, Oid, stored_columns};
use std::sync::Arc;
use types::{SqlResult, SqlType};

/// What a write does to the entries of its rows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Upkeep {
    Full,
    /// The statement assigns no indexed column, but a trigger may.
    Unlikely,
    Removal,
    None,
}

impl Binder<'_> {
    /// True if a change of the columns at these positions may concern an index, or the key of the row.
    pub(super) fn is_any_indexed(
        &mut self,
        target: &Target,
        changed: &[usize],
        scope: &Scope<'_>,
    ) -> SqlResult<bool> {
        let table = &target.table;
        let is_changed = |id| table.position(id).is_some_and(|at| changed.contains(&at));

        // A build relies on every writer to fill the hidden columns of its index.
        let is_concerned =
            |index: &Index| !index.is_valid() || stored_columns(table, index).any(is_changed);
        let mut indexes = table.indexes.iter().filter(|index| index.state != IndexState::Failed);
        if table.key.iter().any(|key| is_changed(key.column)) || indexes.clone().any(is_concerned) {
            return Ok(true);
        }

        // The text of an expression over the whole row does not name its columns.
        let computed = table.filled_columns().filter_map(|own| own.generated.as_ref());
        for text in computed.chain(indexes.by_ref().filter_map(|index| index.predicate.as_ref())) {
            let read = self.uncalled(|binder| binder.table_expression(text, scope))?.columns();
            if changed.iter().any(|at| read.contains(&target.new[*at])) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds the hidden columns that the write has to compute, and the predicates.
    pub(super) fn add_index_expressions(
        &mut self,
        target: &mut Target,
        upkeep: Upkeep,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        match upkeep {
            Upkeep::Full => self.add_entries(target, upkeep, scope),
            Upkeep::Unlikely | Upkeep::Removal => {
                self.uncalled(|binder| binder.add_entries(target, upkeep, scope))
            }
            // No entry comes or goes if neither version of the row belongs to the index.
            Upkeep::None => {
                let partial = target.table.indexes.iter().filter(|own| own.predicate.is_some());
                target.predicates.extend(partial.map(|index| (index.id, Expr::bool(false))));
                Ok(())
            }
        }
    }

    fn add_entries(
        &mut self,
        target: &mut Target,
        upkeep: Upkeep,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let table = target.table.clone();
        for index in table.indexes.iter().filter(|index| index.state != IndexState::Failed) {
            let Some(sql) = &index.predicate else { continue };
            let predicate = match table.position(index.membership) {
                Some(at) => Expr::column(target.new[at], SqlType::BOOL),
                None => self.table_condition(sql, "WHERE", scope)?,
            };
            target.predicates.push((index.id, predicate));
        }

        // Stored predicates come first, since the expressions of their indexes read them.
        let mut columns: Vec<&Column> = table.computed_columns().collect();
        columns.retain(|own| {
            !table.is_given_up(own) && (own.is_unstored || upkeep != Upkeep::Removal)
        });
        columns.sort_by_key(|own| !table.is_membership(own));
        for column in columns {
            let sql = column.generated.as_deref().unwrap_or_default();
            let expr = match column.is_unstored && upkeep != Upkeep::Full {
                true => self.as_owner(sql, table.owner, scope)?,
                false => self.table_expression(sql, scope)?,
            };
            let value = self.assign(expr, column.ty, &column.name)?;
            let value = for_members(target, column, value);
            target.generated.extend(table.position(column.id).map(|at| (at, value)));
        }
        Ok(())
    }

    /// An unstored expression whose functions find what they name. Their bodies were checked: they name only what is built
    /// in or belongs to an extension, and read nothing but their arguments.
    fn as_owner(&mut self, sql: &str, owner: Oid, scope: &Scope<'_>) -> SqlResult<Expr> {
        let mut expr = self.table_expression(sql, scope)?;
        expr.rewrite(&mut |part| {
            if let ExprKind::Host(function, _) = &mut part.kind {
                fix_context(Arc::make_mut(function), owner, self.context.catalog.extension_path());
            }
        });
        Ok(expr)
    }
}

/// Lets a function run for a role and under a search path, unless it has its own.
fn fix_context(function: &mut HostFunction, role: Oid, path: String) {
    let Some(code) = function.code.as_mut().map(Arc::make_mut) else { return };
    code.acts_for.get_or_insert(role);
    if code.search_path.is_none() && code.settings.iter().all(|(name, _)| name != "search_path") {
        code.settings.push(("search_path".to_owned(), path));
    }
}

/// The expression of partial indexes may fail for other rows than theirs.
fn for_members(target: &Target, column: &Column, value: Expr) -> Expr {
    if !column.is_partial {
        return value;
    }
    let holds = |id: u16| target.table.index(id).is_some_and(|index| index.has_column(column.id));
    let own = target.predicates.iter().filter(|(id, _)| holds(*id));
    let whens = own.map(|(_, predicate)| (predicate.clone(), value.clone())).collect();
    Expr::new(ExprKind::Case { whens, otherwise: None }, column.ty)
}
