//! Which indexed expressions need no place in rows (`docs/design/catalog.md#expression-indexes`).
//!
//! A writer finds a row's old entries by computing the expression again. So **nothing but the row may decide its value.**

use super::function_purity::{Body, is_plain, is_printer, is_text_search};
use super::redefinition::definitions_of;
use crate::Ddl;
use base::BoxFuture;
use catalog::{Column, FunctionVolatility, Oid, Table, TableKind};
use functions::Volatility;
use grammar::ast::CreateIndex;
use plan::expr::{Callee, Expr, ExprKind};
use plan::simplify::is_stable_cast;
use sql::resolve::stored::columns_in;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType, oid};

impl Ddl<'_> {
    /// Decides about the hidden columns that a table has got since `old`. True if rows need none of them.
    pub(super) async fn mark_unstored(
        &mut self,
        old: &Table,
        table: &mut Table,
    ) -> SqlResult<bool> {
        let is_excluded = |own: &Column| {
            table.indexes.iter().any(|index| index.is_exclusion() && index.has_column(own.id))
        };
        let excluded: Vec<_> = table
            .computed_columns()
            .filter(|own| is_excluded(own))
            .map(|own| own.generated.clone())
            .collect();

        let memberships: Vec<_> = table.indexes.iter().map(|index| index.membership).collect();

        let added = &mut table.columns[old.columns.len()..];
        for column in added.iter_mut() {
            column.is_unstored = self.lock_definitions(column).await?
                && !memberships.contains(&column.id)
                && (!excluded.contains(&column.generated)
                    || definitions_of(&self.view().catalog, column).is_empty())
                && self.is_reproducible(old, column);
        }
        Ok(added.iter().all(|column| column.is_unstored))
    }

    /// Who changes a definition has to find the index. False if one has changed during the wait, and names others now.
    pub(super) async fn lock_definitions(&mut self, column: &Column) -> SqlResult<bool> {
        let locked = definitions_of(&self.view().catalog, column);
        for oid in &locked {
            self.lock(*oid).await?;
        }
        Ok(locked == definitions_of(&self.view().catalog, column))
    }

    /// True if a new index will leave the rows alone. Errors are left to the build.
    pub(super) fn keeps_rows(&mut self, old: &Table, create: &CreateIndex) -> bool {
        let mut table = old.clone();
        let predicate = self.stored_predicate(old, create.predicate.as_ref()).ok().flatten();
        predicate.is_none_or(|text| self.is_trusted_predicate(old, &text))
            && create.columns.iter().all(|element| {
                let id = self.indexed_column(&mut table, super::collated(element).0).ok();
                let column = id.and_then(|id| table.column(id));
                column.is_none_or(|own| !own.is_hidden || self.is_reproducible(old, own))
            })
    }

    /// Writes the descriptor of a fenced table, and builds the indexes that are new since `old`.
    pub(super) async fn build_on_unstored(
        &mut self,
        old: &Arc<Table>,
        table: Table,
    ) -> SqlResult<()> {
        let mut shared = table.clone();
        super::expressions::share_new_columns(old, &mut shared);
        let table = self.replace_table(old, table).await?;
        for index in &table.indexes {
            if old.index(index.id).is_none() && index.is_stored() && table.has_rows() {
                self.build_index(&table, index.id).await?;
            }
        }

        // Queries prefer a column for all rows, so partial indexes on the same expression move to it.
        for (index, moved) in table.indexes.iter().zip(&shared.indexes) {
            if index.columns != moved.columns && index.is_valid() && table.has_rows() {
                self.move_index(table.oid, index.oid).await?;
            }
        }
        Ok(())
    }

    /// Boxed by name, since a rebuild leads back here.
    fn move_index(&mut self, table: Oid, index: Oid) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(self.rebuild_index(table, index))
    }

    /// True if every writer gets the same answer for a row, whatever its role and its settings.
    pub(super) fn is_trusted_predicate(&mut self, table: &Table, predicate: &str) -> bool {
        let view = self.view();
        let column = Column {
            generated: Some(predicate.to_owned()),
            ..Column::new(0, 0, "", SqlType::BOOL)
        };
        let definitions = definitions_of(&view.catalog, &column);
        let mut functions = definitions.iter().filter_map(|oid| view.catalog.function(*oid));
        let is_alone = functions.all(|own| {
            Body::new(&view.catalog, self.shared.database, own)
                .is_some_and(|body| body.names_only_built_ins())
        });

        // The expression is planned over the table as the catalog has it.
        let stored = view.catalog.table(table.oid);
        definitions.is_empty()
            || is_alone && stored.is_some_and(|own| self.is_reproducible(own, &column))
    }

    pub(super) fn is_reproducible(&mut self, table: &Table, column: &Column) -> bool {
        let (view, Some(text)) = (self.view(), &column.generated) else { return false };

        // Another session could not rewrite a temporary table.
        let definitions = definitions_of(&view.catalog, column);
        if table.kind == TableKind::Temporary && !definitions.is_empty() {
            return false;
        }

        // OR REPLACE may have taken IMMUTABLE away, and writers cannot repeat such a call.
        let called = grammar::References::of(text).functions;
        let mut called = called.iter().filter_map(|oid| view.catalog.function(*oid));
        if called.any(|own| own.volatility != FunctionVolatility::Immutable) {
            return false;
        }

        let functions = definitions.iter().filter_map(|oid| view.catalog.function(*oid));
        let bodies = functions.map(|own| {
            Body::new(&view.catalog, self.shared.database, own).filter(Body::is_self_contained)
        });
        let (Some(bodies), Ok(planned)) =
            (bodies.collect::<Option<Vec<_>>>(), view.stored_expression(table, text))
        else {
            return false;
        };

        // A whole row has more columns than the text names, and gains others.
        let (named, mut read) = (columns_in(text, table), Vec::new());
        planned.pushable(&mut read);
        let rules = Rules {
            has_pure_calls: !bodies.is_empty() && bodies.iter().all(Body::is_pure),
            has_quoted_body: bodies.iter().any(Body::is_quoted),
            definitions,
        };
        read.iter().all(|(id, ..)| named.contains(id))
            && column.ty.oid != table.row_type
            && planned.expr().is_none_or(|expr| !expr.any(&|part| rules.needs_storing(part)))
    }
}

/// What the nodes of one expression are judged by.
struct Rules {
    /// The functions that are not inlined can be trusted.
    has_pure_calls: bool,
    /// Each session reads the literals of such a body anew.
    has_quoted_body: bool,
    /// The objects that cannot change unnoticed.
    definitions: BTreeSet<Oid>,
}

impl Rules {
    fn needs_storing(&self, expr: &Expr) -> bool {
        // A composite type can gain fields. That changes no other field, and keys of the type are made anew then.
        let is_composite = |own: &Expr| types::has_part(own.ty.oid, &types::is_row_type);
        let mut takes_composite = false;
        expr.children(&mut |child| takes_composite |= is_composite(child));

        match &expr.kind {
            ExprKind::Field(..) | ExprKind::Subscript(..) | ExprKind::Row(..) => false,
            _ if takes_composite => true,
            ExprKind::Const(_) if self.has_quoted_body && !expr.is_null_const() => {
                use oid::{BYTEA, FLOAT4, FLOAT8, OID, REGCONFIG, UNKNOWN};
                !is_plain(expr.ty.oid)
                    && ![BYTEA, FLOAT4, FLOAT8, OID, REGCONFIG, UNKNOWN].contains(&expr.ty.oid)
            }
            ExprKind::AnyAll { op, .. }
            | ExprKind::InList { eq: op, .. }
            | ExprKind::Distinct { eq: op, .. }
            | ExprKind::NullIf(op, _) => op.volatility != Volatility::Immutable,
            ExprKind::Awaited { args, .. } => {
                !self.has_pure_calls || args.iter().any(|arg| !is_plain(arg.ty.oid))
            }
            ExprKind::Call(callee, args) => {
                callee.volatility() != Volatility::Immutable && !self.is_fixed_call(callee, args)
            }
            ExprKind::Cast { arg, .. } => {
                let (from, to) = (types::plain_type(arg.ty), expr.ty);
                let is_fixed = is_plain(from.oid) && (is_plain(to.oid) || to.oid == oid::BYTEA);
                from.oid != to.oid && !is_fixed && !is_stable_cast(from, to)
            }
            _ => false,
        }
    }

    /// True for a stable function that is immutable with these arguments.
    fn is_fixed_call(&self, callee: &Callee, args: &[Expr]) -> bool {
        match (callee, args.first().and_then(Expr::as_const)) {
            (Callee::Function(function), Some(Datum::Oid(configuration)))
                if is_text_search(function.name) =>
            {
                *configuration <= types::BUILT_IN_MAX || self.definitions.contains(configuration)
            }
            _ => is_printer(callee.name()) && args.iter().all(|arg| is_plain(arg.ty.oid)),
        }
    }
}
