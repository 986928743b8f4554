//! System columns: `tableoid`, `ctid`, `xmin`, `xmax`.

use crate::Binder;
use crate::errors::{ambiguous_column, unsupported_system_column};
use crate::inherit::InheritanceSet;
use crate::make::{cast_expr, function_call, oid_constant, session_call};
use crate::query::Clause;
use crate::scope::{Item, fold};
use crate::stored::Stored;
use functions::{ROW_PLACE, ROW_VERSION};
use grammar::ast::Ident;
use plan::expr::{Callee, ColId, Expr, ExprKind};
use schema::descriptor::{TableKind, TriggerTiming};
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

/// `ctid` and `tableoid` as a cursor keeps them for WHERE CURRENT OF. No client sees them, so they need no privilege, and no
/// statement can spell them.
pub const CURSOR_COLUMNS: [&str; 2] = ["ctid\0", "tableoid\0"];

impl Binder<'_> {
    /// A system column by its plain name: of the only table in sight that is stored.
    pub(crate) fn system_column(
        &mut self,
        ident: &Ident,
        items: &[Item],
    ) -> SqlResult<Option<Expr>> {
        let name = fold(ident);
        if !is_system_name(&name) {
            return Ok(None);
        }

        // A plain `xmin` is ambiguous as soon as two tables have one.
        let mut tables = items.iter().filter(|item| item.table.is_some() && !item.qualified_only);
        let Some(item) = tables.next() else { return Ok(None) };
        if tables.next().is_some() {
            return Err(self.place(ambiguous_column(&name), ident.span));
        }
        self.system_column_of(item, &name)
    }

    /// A system column of a table reference; `None` when it has none of this name.
    pub(crate) fn system_column_of(&mut self, item: &Item, name: &str) -> SqlResult<Option<Expr>> {
        if let Some(image) = self.image_of(item).cloned() {
            return self
                .system_column_of(&image.item, name)?
                .map(|own| image.value(own))
                .transpose();
        }
        let (Some(table), Some(first)) = (item.table, item.first_id()) else {
            return Ok(None);
        };

        let is_shown = !CURSOR_COLUMNS.contains(&name);
        let name = name.trim_end_matches('\0');
        if !is_system_name(name) {
            return Ok(None);
        }
        self.check_kept(name)?;
        let is_foreign =
            || self.context.catalog.table_by_oid(table).is_some_and(|t| t.is_foreign());
        if name != "tableoid" && is_foreign() {
            let message = format!("system column \"{name}\" of a foreign table is not supported");
            return Err(SqlError::not_supported(message));
        }

        // These are made of the row's values, so they would tell what a role may not read.
        if is_shown && matches!(name, "ctid" | "xmin") {
            self.note_read_row(item);
        }
        self.note_glimpsed(first, is_shown);
        if self.clause() == Clause::Trigger(TriggerTiming::Before) && item.name == "new" {
            let message = "BEFORE trigger's WHEN condition cannot reference NEW system columns";
            return Err(SqlError::not_supported(message));
        }
        if let Some(own) = self
            .recorded_system_column(first, name, &item.name)
            .or_else(|| self.told_by_rows(name, is_shown, table, first))
        {
            return Ok(Some(own));
        }

        let value = match name {
            "tableoid" => oid_constant(table),
            // A number made of all that the row holds.
            "xmin" => {
                let args = item.values().chain([self.stamp(first)]).collect();
                self.note_version(table, first);
                self.reads_xmin = true;
                function_call(&ROW_VERSION, args, SqlType::new(oid::XID))
            }
            "xmax" if self.chooses_rows_of(table) => return Err(xmax_in_condition()),
            "xmax" => Expr::constant(Datum::Oid(0), SqlType::new(oid::XID)),
            // Rows of the catalog are made anew for each query: they have no place.
            "ctid" => Expr::null(SqlType::new(oid::TID)),
            _ => return Err(unsupported_system_column(name)),
        };
        Ok(Some(self.if_present(item, value)))
    }

    /// True in a condition of a statement that runs, on a table whose rows others may have locked.
    fn chooses_rows_of(&self, table: types::Oid) -> bool {
        matches!(self.clause(), Clause::Where | Clause::JoinOn)
            && table > types::BUILT_IN_MAX
            && !self.is_kept()
    }

    /// Notes an `xmin` whose row has a key at hand. The conditions of triggers and of ON CONFLICT have none.
    fn note_version(&mut self, table: types::Oid, first: ColId) {
        if self.has_row_keys(table)
            && !self.is_given_row(first)
            && !self.facts.versions.contains(&first)
        {
            self.facts.versions.push(first);
        }
    }

    /// Compared with the transaction's id, `xmin` is that id for the rows that the transaction has written. Elsewhere it
    /// stays what later transactions will read, or optimistic locking would see conflicts.
    pub(crate) fn compare_versions(&mut self, a: &mut Expr, b: &mut Expr) {
        if self.facts.versions.is_empty() {
            return;
        }
        let version = match (a.any(&is_transaction_id), b.any(&is_transaction_id)) {
            (true, false) => b,
            (false, true) => a,
            _ => return,
        };

        version.rewrite(&mut |part| {
            let ExprKind::Call(Callee::Function(function), args) = &part.kind else { return };
            let first = args
                .first()
                .and_then(Expr::as_column)
                .filter(|_| function.name == ROW_VERSION.name);
            let Some(first) = first.filter(|first| self.facts.versions.contains(first)) else {
                return;
            };
            let key = self.mark(first);
            let own = session_call("own_xid", vec![self.column_expr(key)], part.ty);
            *part = Expr::new(ExprKind::Coalesce(vec![own, part.clone()]), part.ty);
        });
    }

    /// The column for `tableoid`, if the rows of the table reference with this first column lie in several tables.
    pub(crate) fn holder_of(&self, first: ColId) -> Option<ColId> {
        let placed = || self.facts.placed.iter().find(|(column, _)| *column == first);
        self.inherited(first).map(|rows| rows.table_oid).or_else(|| Some(placed()?.1))
    }

    /// A system column that each row of a table reference tells by itself.
    fn told_by_rows(
        &mut self,
        name: &str,
        is_shown: bool,
        table: types::Oid,
        first: ColId,
    ) -> Option<Expr> {
        let noted = |columns: &[(ColId, ColId)]| {
            columns.iter().find(|(column, _)| *column == first).map(|(_, noted)| *noted)
        };
        let column = match name {
            "tableoid" => self.holder_of(first)?,
            "xmax" => noted(&self.facts.replaced)?,
            // PostgreSQL's `ctid` is the place of a row's version. Here the row's key and its stamp take that part.
            "ctid" if self.has_row_keys(table) => {
                let key = self.mark(first);
                let mut place = self.column_expr(key);
                // A cursor follows its row through updates.
                if is_shown {
                    place =
                        function_call(&ROW_PLACE, vec![place, self.stamp(first)], SqlType::BYTEA);
                }
                return Some(cast_expr(place, SqlType::new(oid::TID), true));
            }
            _ => return None,
        };
        Some(self.column_expr(column))
    }

    /// Expressions that are kept with a table read its own columns. Some may ask which table it is.
    fn check_kept(&self, name: &str) -> SqlResult<()> {
        let Some(stored) = self.stored_clause() else { return Ok(()) };

        // In PostgreSQL these columns change while the values stay, so that a kept result could
        // become wrong.
        let (code, message) = match stored {
            Stored::Check if name != "tableoid" => (
                sqlstate::INVALID_COLUMN_REFERENCE,
                format!("system column \"{name}\" reference in check constraint is invalid"),
            ),
            Stored::Generated if name != "tableoid" => (
                sqlstate::INVALID_COLUMN_REFERENCE,
                format!("cannot use system column \"{name}\" in column generation expression"),
            ),
            Stored::Index | Stored::Predicate => (
                sqlstate::FEATURE_NOT_SUPPORTED,
                "index creation on system columns is not supported".to_owned(),
            ),
            Stored::Publication => {
                (sqlstate::FEATURE_NOT_SUPPORTED, format!("invalid {}", stored.word()))
            }
            Stored::Policy | Stored::Transform if name != "tableoid" => (
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("system column \"{name}\" is not supported in a {}", stored.word()),
            ),
            _ => return Ok(()),
        };
        Err(SqlError::new(code, message))
    }

    fn has_row_keys(&self, table: types::Oid) -> bool {
        let table = self.context.catalog.table_by_oid(table);
        table.is_some_and(|table| table.kind != TableKind::Virtual)
    }

    /// The table reference with this first column, if its rows come from several tables.
    fn inherited(&self, first: ColId) -> Option<&InheritanceSet> {
        self.facts.inherited.iter().find(|rows| rows.first == first)
    }
}

fn is_transaction_id(expr: &Expr) -> bool {
    let ExprKind::Host(function, _) = &expr.kind else { return false };
    let name = function.name.strip_suffix("_if_assigned").unwrap_or(&function.name);
    function.code.is_none() && matches!(name, "txid_current" | "pg_current_xact_id")
}

fn is_system_name(name: &str) -> bool {
    matches!(name, "tableoid" | "ctid" | "xmin" | "xmax" | "cmin" | "cmax")
}

/// `xmax = 0` is an idiom for the rows that nobody has locked. Here it would hold for all.
fn xmax_in_condition() -> SqlError {
    SqlError::not_supported("system column \"xmax\" is not supported in a condition")
        .with_hint("To leave out the rows that others have locked, use FOR UPDATE SKIP LOCKED.")
}
