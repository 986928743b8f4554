//! `sharddb.as_of(NULL::orders, time)`: a table's past among the tables of the present.
//!
//! The table may have had another storage, other indexes, columns and partitions. So each scan becomes a query of its own,
//! as `sharddb.read_at` would run it: with the catalog of that time, and the same checks of privileges.
//!
//! ```text
//!   UPDATE orders o SET total = p.total FROM sharddb.as_of(NULL::orders, $1) p WHERE p.id = o.id AND o.customer = 7
//!   for each of those orders, at $1:   SELECT id, total FROM public.orders WHERE id = $1
//! ```

use crate::audit::query_entry;
use crate::common::quote::{identifier, qualified};
use crate::prepare::planning::{CachedPlan, plan_edited};
use crate::resolve::statement_context::{StatementContext, make_view};
use crate::state::guc::AuditClass;
use crate::state::past::{Past, altered_domain};
use crate::state::session_state::SessionState;
use base::Timestamp;
use catalog::{CatalogSnapshot, Column, Table};
use executor::host::PastRows;
use functions::Volatility;
use plan::expr::{Expr, ExprKind};
use plan::logical::LogicalPlan;
use plan::physical::PastScan;
use plan::statement::add_column;
use plan::{BoundStatement, HostFunction, OutputColumn, Plan};
use std::sync::Arc;
use txn::{Isolation, Txn};
use types::{Datum, Settings, SqlError, SqlResult, SqlType, oid, sqlstate};

pub(super) fn declaration() -> HostFunction {
    let (args, row) = ([oid::ANYELEMENT, oid::TIMESTAMPTZ], SqlType::new(oid::ANYELEMENT));
    HostFunction {
        names: vec!["row_type".to_owned(), "at".to_owned()],
        strict: false,
        volatility: Volatility::Stable,
        returns_set: true,
        ..HostFunction::new("sharddb", "as_of", &args, row)
    }
}

/// A table at one moment, for one scan of a statement.
struct OpenPast {
    /// The catalog of that moment.
    view: Arc<StatementContext>,
    at: Timestamp,
    /// It only keeps the history between two runs.
    _keeper: Txn,
    /// Selects those of the scan's columns that the table has had.
    sql: String,
    had_column: Vec<bool>,
    has_run: bool,
    /// The plan of all runs but the first, which is made for its values.
    generic: Option<CachedPlan>,
}

pub(super) async fn open(
    present: &StatementContext,
    scan: &PastScan,
    time: Option<i64>,
) -> SqlResult<Box<dyn PastRows>> {
    let shared = &present.shared;
    shared.require_gateway()?;
    let past = find(present, time).await?;
    let (at, keeper) = (past.at, reader(present, past.at));

    let Some(then) = past.catalog.table(scan.table.oid).cloned() else {
        let message = format!("table \"{}\" did not exist at \"{}\"", scan.table.name, past.text);
        return Err(SqlError::new(sqlstate::UNDEFINED_TABLE, message));
    };
    let view = Arc::new(present.in_past(&past, then.oid)?);

    let (earlier, later) = ((&*past.catalog, &*then), (&*present.catalog, &*scan.table));
    let names = scan.columns.iter().map(|position| name_then(earlier, later, *position));
    let names = names.collect::<SqlResult<Vec<_>>>()?;
    for (position, _) in scan.columns.iter().zip(&names).filter(|(_, name)| name.is_none()) {
        check_added_column(shared, &scan.table.columns[*position], &Datum::Null)?;
    }

    let list: Vec<&str> = names.iter().flatten().map(String::as_str).collect();
    let schema = view.catalog.schema(then.schema).map_or("", |schema| &schema.name);
    let sql = format!("SELECT {} FROM {}", list.join(", "), qualified(schema, &then.name));

    let had_column = names.iter().map(Option::is_some).collect();
    let (has_run, generic) = (false, None);
    Ok(Box::new(OpenPast { view, at, _keeper: keeper, sql, had_column, has_run, generic }))
}

async fn find(present: &StatementContext, time: Option<i64>) -> SqlResult<Past> {
    // No rows would be an answer, and a write might act on it.
    let Some(time) = time else {
        let message = "the time of sharddb.as_of must not be null";
        return Err(SqlError::new(sqlstate::NULL_VALUE_NOT_ALLOWED, message));
    };

    let shared = &present.shared;
    let text =
        types::text::to_string(&Datum::Timestamptz(time), SqlType::TIMESTAMPTZ, &shared.settings());
    if time > shared.now_micros() {
        let message = format!("the time \"{text}\" lies in the future");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    Past::at_time(shared, &text, time).await
}

fn reader(view: &StatementContext, at: Timestamp) -> Txn {
    let mut txn = view.shared.engine.client().begin(Isolation::RepeatableRead, true);
    txn.set_database(view.shared.database);
    txn.disable_shortcuts(view.shared.guc.lock().derived().disabled_shortcuts);
    txn.set_snapshot(at);
    txn
}

/// Fails if a column's domain refuses the value that rows get which are older than the column. Adding the column has checked only
/// the rows that the table still had, which may be none.
pub(super) fn check_added_column(
    shared: &Arc<SessionState>,
    column: &Column,
    value: &Datum,
) -> SqlResult<()> {
    if types::domain_of(column.ty.oid).is_none() {
        return Ok(());
    }

    let settings = Arc::new(make_view(shared, None)).cast_settings();
    types::check_domain(column.ty.oid, value, &settings).map_err(|error| {
        error.with_detail(format!("Column \"{}\" is younger than the rows.", column.name))
    })
}

/// The quoted name that a column of now has had; `None` if it is younger.
fn name_then(
    (earlier, then): (&CatalogSnapshot, &Table),
    (later, now): (&CatalogSnapshot, &Table),
    position: usize,
) -> SqlResult<Option<String>> {
    let column = &now.columns[position];
    let Some(old) = then.columns.iter().find(|old| old.attnum == column.attnum && old.is_visible())
    else {
        return Ok(None);
    };

    // A cast need not give what the USING of that ALTER TABLE has given, and a write would trust the type.
    let change = match altered_domain((earlier, later), vec![column.ty.oid]) {
        _ if old.ty != column.ty => format!("It had type {}.", old.ty),
        Some(domain) => format!("Domain \"{domain}\" has been altered."),
        None => return Ok(Some(identifier(&old.name))),
    };
    let (name, table) = (&column.name, &now.name);
    let message = format!("the type of column \"{name}\" of table \"{table}\" has changed since");
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
        .with_detail(change)
        .with_hint("Leave the column out, or read it under sharddb.read_at."))
}

impl OpenPast {
    /// With `values`, these stand in place of the parameters.
    fn plan(
        &self,
        scan: &PastScan,
        values: Option<&[Datum]>,
        settings: &Settings,
    ) -> SqlResult<CachedPlan> {
        let edit = |bound: &mut BoundStatement| {
            self.add_younger_columns(scan, bound);
            bound.params = scan.operands.iter().map(|operand| operand.ty).collect();

            let mut condition = Expr::and(scan.conditions.clone());
            condition.rewrite(&mut |expr| {
                expr.kind = match (&expr.kind, values) {
                    (ExprKind::Slot(slot), _) => ExprKind::Column(bound.output[*slot].0, 0),
                    (ExprKind::Param(at), Some(values)) if !functions::is_large(&values[*at]) => {
                        ExprKind::Const(values[*at].clone())
                    }
                    _ => return,
                }
            });
            bound.rel = bound.rel.take().filter(condition);
        };

        let planned = plan_edited(&self.view, &self.sql, settings, edit)?;
        planned.check()?;
        Ok(planned)
    }

    /// They are NULL.
    fn add_younger_columns(&self, scan: &PastScan, bound: &mut BoundStatement) {
        let mut exprs = Vec::new();
        for slot in (0..scan.columns.len()).filter(|slot| !self.had_column[*slot]) {
            let column = &scan.table.columns[scan.columns[slot]];
            let id = add_column(&mut bound.columns, &column.name, column.ty);
            exprs.push((id, Expr::null(column.ty)));
            bound.output.insert(slot, (id, OutputColumn::computed(column.name.clone(), column.ty)));
        }
        if !exprs.is_empty() {
            bound.rel = LogicalPlan::Extend { input: Box::new(bound.rel.take()), exprs };
        }
    }
}

impl PastRows for OpenPast {
    fn begin(
        &mut self,
        scan: &PastScan,
        operands: &[Datum],
        settings: &Settings,
    ) -> SqlResult<(Arc<Plan>, Txn)> {
        let is_first = !std::mem::replace(&mut self.has_run, true);
        let planned = match self.generic.take() {
            Some(planned) => planned,
            None => self.plan(scan, is_first.then_some(operands), settings)?,
        };
        if is_first
            && self.view.is_audited
            && let Some(entry) =
                query_entry(&self.view, None, (AuditClass::Read, "SELECT"), &planned.needs)
        {
            entry.log(&self.view.shared)?;
        }

        let instance = planned.instance(operands, settings)?;
        let plan = instance.as_deref().unwrap_or(&planned).plan.clone();
        self.generic = (!is_first).then_some(planned);
        Ok((plan, reader(&self.view, self.at)))
    }
}
