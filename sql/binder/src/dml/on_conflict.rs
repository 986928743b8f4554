//! INSERT … ON CONFLICT.

use super::result_relation::ResultRelation;
use super::through::spell_out;
use crate::Binder;
use crate::columns::sorted_once;
use crate::errors::{syntax_error, undefined_column};
use crate::query::Clause;
use crate::scope::{Item, Scope, fold};
use crate::stamps::Stamp;
use grammar::ast;
use plan::expr::equal::same_expr;
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{Conflict, ConflictUpdate, Target};
use plan::simplify::{fold_expr, is_implied_by};
use schema::descriptor::{ColumnId, Index, IndexColumn, Table};
use std::collections::BTreeSet;
use types::{Oid, SqlError, SqlResult, SqlType, sqlstate};

impl Binder<'_> {
    /// ON CONFLICT: the indexes that it is about, and what happens to the row in the way. `target` has
    /// all that is asked of new rows.
    pub(super) fn conflict(
        &mut self,
        insert: &ast::Insert,
        written: &ResultRelation,
        alias: &str,
        target: &Target,
    ) -> SqlResult<Option<Conflict>> {
        let Some(on) = &insert.on_conflict else { return Ok(None) };
        let (indexes, deciding_params) =
            self.ignoring_rights(|binder| binder.arbiters(on, written, alias))?;

        // A migration may create a function before the index that its body needs, so only a run fails without one.
        let lacks_arbiter = on.conflict_target.is_some() && indexes.is_empty();
        let conflict = Conflict { indexes, lacks_arbiter, deciding_params, update: None };

        // The columns of the conflict target are read, which needs the SELECT privilege.
        if on.conflict_target.is_some() {
            self.note_conflict_keys(written, &conflict.indexes);
        }

        // DO NOTHING needs to know only the indexes.
        let ast::OnConflictAction::DoUpdate(update) = &on.action else {
            return Ok(Some(conflict));
        };
        if on.conflict_target.is_none() {
            return Err(needs_target());
        }

        let update = self.conflict_update(update, written, alias, &target.new)?;
        Ok(Some(Conflict { update: Some(update), ..conflict }))
    }

    fn note_conflict_keys(&mut self, written: &ResultRelation, indexes: &[u16]) {
        let table = &written.table;
        let keys = table.indexes.iter().filter(|index| indexes.contains(&index.id));
        let keys = keys.flat_map(|index| &index.columns).map(|key| key.column);
        let is_stored = |place: &usize| table.columns[*place].is_visible();
        let places = keys.filter_map(|id| table.position(id)).filter(is_stored);
        self.note_conflicting(written, &places.collect::<Vec<_>>());
    }

    fn conflict_update(
        &mut self,
        update: &ast::DoUpdate,
        written: &ResultRelation,
        alias: &str,
        new: &[ColId],
    ) -> SqlResult<ConflictUpdate> {
        // SET and WHERE see the row in the way by the table's name, the new one as `excluded`.
        let holder = self.new_column("tableoid", SqlType::OID);
        let (scope, computed, [old, excluded]) = self.conflict_rows(written, alias, holder)?;
        let stamp = self.new_column("xmin", SqlType::INT4);
        self.note_stamp(&scope.items[0], Stamp::Given(self.column_expr(stamp)));
        self.push_level(Clause::Set);
        let mut assignments = self.assignments(&update.assignments, written, &scope);

        // An error in SET is told before one in WHERE.
        let mut filter = match (&update.selection, &assignments) {
            (Some(selection), Ok(_)) => {
                self.enter(Clause::Where);
                Some(self.condition(selection, "WHERE", &scope))
            }
            _ => None,
        };

        // Neither row has the columns that views compute, so their expressions take the place.
        let values = assignments.iter_mut().flatten().map(|(_, value)| value);
        let mut values = values.chain(filter.iter_mut().flatten());
        let spelled = values.try_for_each(|expr| spell_out(expr, &computed));

        self.levels.pop();
        spelled?;

        // RETURNING has another column for the partition of the old row.
        self.facts.placed.retain(|(_, column)| *column != holder);

        // Through a view, policies count for the role that the view acts as.
        let (old_policies, new_policies) =
            self.as_target(written, |binder| binder.conflict_policies(&written.table, &old, new))?;
        Ok(ConflictUpdate {
            old_policies,
            new_policies,
            old,
            stamp,
            holder,
            excluded,
            assignments: assignments?,
            filter: filter.transpose()?,
        })
    }

    /// The names of both rows, what views compute of them, and the columns of each by position.
    fn conflict_rows(
        &mut self,
        written: &ResultRelation,
        alias: &str,
        holder: ColId,
    ) -> SqlResult<(Scope<'static>, Vec<(ColId, Expr)>, [Vec<ColId>; 2])> {
        let table = &written.table;
        let (old_item, old) = self.row_columns(table, alias)?;
        let (excluded_item, excluded) = self.row_columns(table, "excluded")?;
        if table.is_partitioned() {
            self.facts.placed.extend(old_item.first_id().map(|first| (first, holder)));
        }
        let (old_item, mut computed) = self.shown(written, old_item)?;
        let (excluded_item, more) = self.shown(written, excluded_item)?;
        computed.extend(more);
        let excluded_item = Item { qualified_only: true, ..excluded_item };
        let scope = self.write_scope(vec![old_item, excluded_item]);
        Ok((scope, computed, [old, excluded]))
    }
}

fn needs_target() -> SqlError {
    syntax_error("ON CONFLICT DO UPDATE requires inference specification or constraint name")
        .with_hint("For example, ON CONFLICT (column_name).")
}

// ON CONFLICT: the indexes that decide whether a row conflicts.

/// See [`Conflict::indexes`] and [`Conflict::deciding_params`].
type Arbiters = (Vec<u16>, BTreeSet<usize>);

impl Binder<'_> {
    /// The indexes that the conflict target names; without a target all unique ones, and all EXCLUDE constraints.
    fn arbiters(
        &mut self,
        on: &ast::OnConflict,
        written: &ResultRelation,
        alias: &str,
    ) -> SqlResult<Arbiters> {
        let table = &written.table;
        self.check_arbiters(on, table)?;

        let (named, params) = match &on.conflict_target {
            // `ON CONFLICT DO NOTHING` needs no target: any conflict counts.
            None => {
                let all = table.indexes.iter().filter(|index| index.arbitrates());
                return Ok((all.map(|index| index.id).collect(), BTreeSet::new()));
            }
            Some(ast::ConflictTarget::OnConstraint(name)) => {
                let name = self.arbiter_name(table, fold(name.last()));
                (constraint_named(table, &name)?, BTreeSet::new())
            }
            Some(ast::ConflictTarget::Index { elements, predicate }) => {
                self.arbiters_for(elements, predicate.as_ref(), written, alias)?
            }
        };
        Ok((with_replacements(table, named), params))
    }

    /// Refuses constraints that cannot decide about conflicts.
    fn check_arbiters(&self, on: &ast::OnConflict, table: &Table) -> SqlResult<()> {
        let is_meant = |index: &&Index| match &on.conflict_target {
            None => true,
            Some(ast::ConflictTarget::OnConstraint(name)) => {
                self.arbiter_name(table, fold(name.last())) == index.name
            }
            Some(ast::ConflictTarget::Index { .. }) => false,
        };

        // PostgreSQL knows no row that DO UPDATE could change: several may be in the way.
        let updates = matches!(on.action, ast::OnConflictAction::DoUpdate(_));
        let is_named = on.conflict_target.is_some();
        let mut meant = table.indexes.iter().filter(|index| is_meant(index));
        if updates && is_named && meant.clone().any(Index::is_exclusion) {
            let message = "ON CONFLICT DO UPDATE not supported with exclusion constraints";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }

        // The conflict with a deferrable constraint may show only at the end of the transaction.
        if let Some(index) = meant.find(|index| index.is_deferrable) {
            let schema = self.schema_name(table.schema);
            return Err(no_deferrable()
                .with_table(schema, table.name.clone())
                .with_constraint(index.name.clone()));
        }
        Ok(())
    }

    /// The unique indexes for `ON CONFLICT (a, b) WHERE …`.
    fn arbiters_for(
        &mut self,
        elements: &[ast::ConflictElement],
        predicate: Option<&ast::Expr>,
        written: &ResultRelation,
        alias: &str,
    ) -> SqlResult<Arbiters> {
        let table = &written.table;

        let ConflictElements { wanted, collations, classes } =
            self.conflict_elements(written, elements, alias)?;

        // PostgreSQL takes any unique index of these columns, in whatever order.
        let unique = table
            .indexes
            .iter()
            .filter(|index| index.is_unique && index.is_valid() && !index.lacks_partitions);
        let mut candidates: Vec<&Index> =
            unique.filter(|index| indexed(table, index) == wanted).collect();
        for (column, collation) in collations {
            let is_meant = |key: &IndexColumn| {
                table.canonical_column(key.column) == column
                    && self.key_collation(table, key) == collation
            };
            candidates.retain(|index| index.columns.iter().any(is_meant));
        }
        for (column, class) in classes {
            let is_meant = |index: &&Index| has_operator_class(table, index, column, &class);
            if candidates.iter().any(is_meant) {
                candidates.retain(is_meant);
            } else if !candidates.is_empty() && !self.reads_definition() {
                let hint = format!(
                    "No unique index is known to have the operator class \"{class}\". Leave it out."
                );
                return Err(Conflict::no_arbiter().with_hint(hint));
            }
        }
        let (found, params) = self.inferred(&candidates, predicate, written, alias)?;

        let mut deferrable = table.indexes.iter().filter(|index| index.is_deferrable);
        if found.is_empty() && deferrable.any(|index| indexed(table, index) == wanted) {
            return Err(no_deferrable());
        }
        Ok((found, params))
    }

    fn key_collation(&self, table: &Table, key: &IndexColumn) -> Oid {
        let ty = table.column(key.column).map_or(SqlType::TEXT, |column| column.ty);
        let own = types::type_by_oid(types::base_oid(ty.oid)).map_or(0, |info| info.collation);
        self.declared_collation(key.collation, ty).unwrap_or(own.max(types::collation::DEFAULT))
    }

    /// A column of `ON CONFLICT (a, b)`.
    fn conflict_column(&self, written: &ResultRelation, ident: &ast::Ident) -> SqlResult<ColumnId> {
        // PostgreSQL points at the parenthesis in front of the columns.
        let position = self
            .assigned_column(written, ident)
            .map_err(|_| self.parenthesis_before(undefined_column(&fold(ident)), ident.span))?;
        Ok(written.table.columns[position].id)
    }

    /// The columns of `ON CONFLICT (a, lower(b))`, and the collations that it names for some. An expression has a column
    /// if it has an index.
    fn conflict_elements(
        &mut self,
        written: &ResultRelation,
        elements: &[ast::ConflictElement],
        alias: &str,
    ) -> SqlResult<ConflictElements> {
        let table = &written.table;
        let scope = self.row_scope(written, alias)?;
        let (mut wanted, mut collations, mut classes) = (Vec::new(), Vec::new(), Vec::new());
        let mut is_complete = true;
        for element in elements {
            let class = element.operator_class.as_ref().map(ast::ObjectName::last);
            let (element, collation) = match (&element.expr, &element.collation) {
                (ast::Expr::Collate { expr, collation }, None) => (&**expr, Some(collation)),
                (expr, collation) => (expr, collation.as_ref()),
            };
            let collation = collation
                .map(|name| self.collation_named(name))
                .transpose()?
                .map(|found| found.oid);
            let found = match element {
                ast::Expr::Identifier(name) => {
                    vec![self.conflict_column(written, name)?]
                }
                _ => self.columns_for(element, table, &scope)?,
            };

            is_complete &= !found.is_empty();
            collations.extend(found.iter().filter_map(|column| Some((*column, collation?))));
            classes.extend(found.iter().filter_map(|column| Some((*column, fold(class?)))));
            wanted.extend(found);
        }

        // No index can match an element without a column.
        let wanted = if is_complete { sorted_once(wanted) } else { Vec::new() };
        Ok(ConflictElements { wanted, collations, classes })
    }

    /// What the conflict target sees: a row of the table.
    fn row_scope(&mut self, written: &ResultRelation, alias: &str) -> SqlResult<Scope<'static>> {
        let (item, _) = self.row_columns(&written.table, alias)?;
        Ok(Scope::of(vec![written.row_then(item)]))
    }

    /// The hidden columns that hold an expression.
    fn columns_for(
        &mut self,
        element: &ast::Expr,
        table: &Table,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<ColumnId>> {
        // The parts of an index are bound like conditions: without aggregates and windows.
        let bound = self.in_level(Clause::Where, |binder| binder.expr(element, scope))?;
        let bound = self.collate_stored(bound)?;
        let mut found = Vec::new();

        // An expression with an index has a hidden column, which holds its values.
        for computed in table.filled_columns() {
            let Some(text) = &computed.generated else { continue };
            if same_expr(&self.table_expression(text, scope)?, &bound) {
                found.push(table.canonical_column(computed.id));
            }
        }
        Ok(found)
    }

    /// The candidates that hold every row for which the WHERE of the conflict target is true.
    ///
    /// That is certain of an index without a predicate, and of one whose predicate follows from the
    /// WHERE: an index with `WHERE a > 0` answers `ON CONFLICT (b) WHERE a > 1 AND c`.
    fn inferred(
        &mut self,
        candidates: &[&Index],
        predicate: Option<&ast::Expr>,
        written: &ResultRelation,
        alias: &str,
    ) -> SqlResult<Arbiters> {
        let scope = self.row_scope(written, alias)?;
        let (given, mut params) = self.given_conditions(predicate, &scope)?;

        let mut found = Vec::new();
        for index in candidates {
            // An index without a predicate holds all rows.
            let Some(sql) = &index.predicate else {
                found.push(index.id);
                continue;
            };

            let mut needed = self.table_expression(sql, &scope)?;
            fold_expr(&mut needed, self.context.settings);
            if is_implied_by(&needed, &given) {
                found.push(index.id);
            }
        }

        // No value can add an index once all candidates are taken.
        if found.len() == candidates.len() {
            params.clear();
        }
        Ok((found, params))
    }

    /// What the WHERE of a conflict target says of rows, and its parameters whose values are not known.
    fn given_conditions(
        &mut self,
        predicate: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<(Vec<Expr>, BTreeSet<usize>)> {
        let Some(predicate) = predicate else { return Ok(Default::default()) };

        // PostgreSQL takes a value of any type here; one that is not a boolean matches no index.
        let bound = self.in_level(Clause::Where, |binder| binder.expr(predicate, scope))?;
        let mut bound = self.collate_stored(bound)?;

        // Query builders send the constant of an index's predicate as a parameter.
        let (values, mut unknown) = (self.context.param_values, BTreeSet::new());
        bound.rewrite(&mut |part| {
            let ExprKind::Param(at) = part.kind else { return };
            match values.get(at) {
                Some(value) => part.kind = ExprKind::Const(value.clone()),
                None => _ = unknown.insert(at),
            }
        });

        // Folded constants make equal conditions look alike.
        fold_expr(&mut bound, self.context.settings);
        Ok((bound.into_conjuncts(), unknown))
    }
}

/// The columns of a conflict target, and the collations and operator classes that it names for some.
#[derive(Default)]
struct ConflictElements {
    wanted: Vec<ColumnId>,
    collations: Vec<(ColumnId, Oid)>,
    classes: Vec<(ColumnId, String)>,
}

/// True if an index has a column under one of PostgreSQL's own operator classes.
fn has_operator_class(table: &Table, index: &Index, column: ColumnId, name: &str) -> bool {
    let Some(mut rows) = functions::postgres::recorded("pg_opclass") else { return false };
    let places = ["oid", "opcname", "opcintype", "opcdefault"].map(|name| rows.column(name));
    let ty = table.column(column).map_or(0, |own| types::plain_type(own.ty).oid);
    let ty = if ty == types::oid::VARCHAR { types::oid::TEXT } else { ty };

    rows.any(|row| {
        let [oid, own_name, input, is_default] =
            places.map(|at| at.and_then(|at| row[at].as_deref()).unwrap_or_default());
        let mut keys = index.columns.iter().enumerate().filter(|(_, key)| key.column == column);
        own_name == name
            && keys.any(|(at, _)| match index.class(at) {
                0 => is_default == "t" && input.parse() == Ok(ty),
                class => oid.parse() == Ok(class),
            })
    })
}

/// The index of a constraint that ON CONFLICT ON CONSTRAINT names.
fn constraint_named(table: &Table, name: &str) -> SqlResult<Vec<u16>> {
    let is_named =
        |i: &&Index| i.arbitrates() && (i.is_constraint || i.is_exclusion()) && i.name == name;
    let index = table.indexes.iter().find(is_named).ok_or_else(|| no_constraint(table, name))?;
    Ok(vec![index.id])
}

/// The columns of an index, in the order of their ids.
fn indexed(table: &Table, index: &Index) -> Vec<ColumnId> {
    sorted_once(index.columns.iter().map(|key| table.canonical_column(key.column)).collect())
}

/// Adds the indexes that are being built to replace arbiters. Other writers may decide by those already.
fn with_replacements(table: &Table, mut arbiters: Vec<u16>) -> Vec<u16> {
    for new in table.indexes.iter().filter(|index| index.arbitrates() && !index.is_valid()) {
        let is_replaced = |old: &Index| {
            old.is_unique
                && table.is_same_key(&old.columns, &new.columns)
                && (&old.predicate, old.nulls_not_distinct)
                    == (&new.predicate, new.nulls_not_distinct)
        };
        if arbiters.iter().filter_map(|id| table.index(*id)).any(is_replaced) {
            arbiters.push(new.id);
        }
    }
    arbiters
}

fn no_deferrable() -> SqlError {
    SqlError::new(
        sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE,
        "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters",
    )
}

fn no_constraint(table: &Table, name: &str) -> SqlError {
    let message = format!("constraint \"{name}\" for table \"{}\" does not exist", table.name);
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
