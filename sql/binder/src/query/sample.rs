//! TABLESAMPLE: a filter that gives each row the same chance. For SYSTEM, scans may choose blocks in its place.

use crate::Binder;
use crate::deparse::tree::Sample;
use crate::expr::call::call_name;
use crate::make::{ascending, extended, function_call, sorted};
use crate::notes::Meaning;
use crate::scope::{Item, Scope};
use crate::syntax::folded_parts;
use functions::{Function, ROW_VERSION, SAMPLE_ROWS, SAMPLE_SEED, SAMPLE_SHARE, SAMPLE_SYSTEM};
use grammar::ast::{self, ObjectName, Span, Spanned};
use plan::HostFunction;
use plan::eval::{Env, eval_scalar};
use plan::expr::{ColId, Expr, ExprKind};
use plan::logical::{
    Frame, FrameBound, FrameUnit, LogicalPlan, SortKey, WindowCall, WindowFunction,
};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    /// Some rows of a table reference.
    pub(super) fn sampled(
        &mut self,
        rel: LogicalPlan,
        item: &Item,
        sample: &ast::Sample,
        scope: &Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        if !matches!(rel, LogicalPlan::Get(_)) && self.inherited_in(&rel).is_none() {
            let message = "TABLESAMPLE clause can only be applied to tables and materialized views";
            return Err(SqlError::not_supported(message));
        }
        let method = self.sample_method(&sample.method)?;
        let percent = self.only_argument(sample, method)?;
        if method == "system_rows" {
            return self.first_rows(rel, sample, percent, scope);
        }

        // The share may come from a table reference to the left, the seed from nowhere.
        let (shown, percent) =
            self.sample_argument("TABLESAMPLE", percent, SqlType::FLOAT4, scope)?;
        let nothing = Scope::default();
        let seed = match &sample.seed {
            Some(seed) => {
                Some(self.sample_argument("REPEATABLE", seed, SqlType::FLOAT8, &nothing)?)
            }
            None => None,
        };
        let (shown_seed, seed) = seed.unzip();
        self.record_sample(|| Sample {
            method: method.into(),
            handler: None,
            percent: shown,
            seed: shown_seed,
        });

        let share = self.checked(&SAMPLE_SHARE, percent)?;

        // Blocks follow the files of one replica, so they would not repeat.
        if method == "system" && seed.is_none() {
            let predicate = function_call(&SAMPLE_SYSTEM, vec![share], SqlType::BOOL);
            return Ok(LogicalPlan::Filter { input: Box::new(rel), predicate });
        }

        // Each row has a number between 0 and `all`: a fresh one, or with REPEATABLE one that the seed
        // and its values give.
        let (number, all) = self.row_number(item, seed)?;

        let all = Expr::constant(Datum::Float8(all), SqlType::FLOAT8);
        let end = self.operator("*", share, all)?;
        let predicate = self.operator("<", number, end)?;
        Ok(LogicalPlan::Filter { input: Box::new(rel), predicate })
    }

    /// `SYSTEM_ROWS`.
    fn first_rows(
        &mut self,
        rel: LogicalPlan,
        sample: &ast::Sample,
        count: &ast::Expr,
        scope: &Scope<'_>,
    ) -> SqlResult<LogicalPlan> {
        if sample.seed.is_some() {
            let message = "tablesample method system_rows does not support REPEATABLE";
            return Err(self.error_at(
                sample.method.span(),
                sqlstate::FEATURE_NOT_SUPPORTED,
                message,
            ));
        }
        let (shown, count) = self.sample_argument("TABLESAMPLE", count, SqlType::INT8, scope)?;
        let handler = self.sample_handler(&sample.method);
        self.record_sample(|| Sample {
            method: "system_rows".into(),
            handler,
            percent: shown,
            seed: None,
        });

        let mut known = count.clone();
        plan::simplify::fold_expr(&mut known, self.context.settings);
        if let ExprKind::Const(Datum::Int8(..0)) = known.kind {
            return Err(SqlError::new(
                sqlstate::INVALID_TABLESAMPLE_ARGUMENT,
                "sample size must not be negative",
            ));
        }

        // Each scan finds enough rows in random blocks, and those draw lots. A subquery may not be copied.
        let table_oid = self.inherited_in(&rel).map(|rows| rows.table_oid);
        let enough = function_call(&SAMPLE_ROWS, vec![count.clone()], SqlType::BOOL);
        let rel =
            if enough.sample_size().is_some() && !count.waits() { rel.filter(enough) } else { rel };
        let lot = self.new_column("?lot?", SqlType::FLOAT8);
        let rel = extended(rel, vec![(lot, self.call_named("random", Vec::new(), Span::empty())?)]);
        let order = vec![ascending(lot, SqlType::FLOAT8)];

        if let Some(table_oid) = table_oid {
            return self.first_rows_of_each(rel, table_oid, order, count);
        }
        let input = Box::new(sorted(rel, order));
        Ok(LogicalPlan::Limit { input, limit: Some(count), offset: None, ties: 0 })
    }

    /// Each partition or child is sampled by itself. Partitions are expanded later, so a window tells them apart.
    fn first_rows_of_each(
        &mut self,
        rel: LogicalPlan,
        table_oid: ColId,
        order: Vec<SortKey>,
        count: Expr,
    ) -> SqlResult<LogicalPlan> {
        let rank = self.new_column("?rank?", SqlType::INT8);
        self.facts.sample_ranks.push(rank);
        let call = WindowCall {
            column: rank,
            function: WindowFunction::RowNumber,
            user_aggregate: None,
            args: Vec::new(),
            filter: None,
            partition: vec![Expr::column(table_oid, SqlType::OID)],
            order,
            frame: Frame {
                unit: FrameUnit::Rows,
                start: FrameBound::UnboundedPreceding,
                end: FrameBound::CurrentRow,
                exclude: None,
            },
            ty: SqlType::INT8,
        };

        // The count is checked here too, since not every one reaches the scans.
        let size = self.new_column("?size?", SqlType::INT8);
        let rel = extended(
            LogicalPlan::Window { input: Box::new(rel), calls: vec![call] },
            vec![(size, count)],
        );
        let [rank, size] = [rank, size].map(|id| Expr::column(id, SqlType::INT8));
        let is_valid = function_call(&SAMPLE_ROWS, vec![size.clone()], SqlType::BOOL);
        let whens = vec![(is_valid, self.operator("<=", rank, size)?)];
        Ok(rel.filter(Expr::new(ExprKind::Case { whens, otherwise: None }, SqlType::BOOL)))
    }

    fn only_argument<'s>(&self, sample: &'s ast::Sample, method: &str) -> SqlResult<&'s ast::Expr> {
        let [percent] = sample.arguments.as_slice() else {
            let count = sample.arguments.len();
            return Err(self.error_at(
                sample.method.span(),
                sqlstate::INVALID_TABLESAMPLE_ARGUMENT,
                format!("tablesample method {method} requires 1 argument, not {count}"),
            ));
        };
        Ok(percent)
    }

    /// A number for each row, and the end of the range that it lies in.
    fn row_number(&mut self, item: &Item, seed: Option<Expr>) -> SqlResult<(Expr, f64)> {
        Ok(match seed {
            None => (self.call_named("random", Vec::new(), Span::empty())?, 1.0),
            Some(seed) => {
                let mut values = vec![self.checked(&SAMPLE_SEED, seed)?];
                values.extend(item.values());
                let number = function_call(&ROW_VERSION, values, SqlType::OID);
                let number = self.explicit(number, SqlType::INT8)?;
                (number, f64::from(i32::MAX))
            }
        })
    }

    /// The method of this name. These two belong to PostgreSQL itself; others come with extensions.
    fn sample_method(&self, name: &ObjectName) -> SqlResult<&'static str> {
        let names = folded_parts(name);
        let own = match &names[..] {
            [schema, name] if schema == "pg_catalog" => Some(name),
            [name] => Some(name),
            _ => None,
        };

        match own.map(String::as_str) {
            Some("bernoulli") => Ok("bernoulli"),
            Some("system") => Ok("system"),
            _ if self.sample_handler(name).is_some() => Ok("system_rows"),
            _ => Err(self.error_at(
                name.span(),
                sqlstate::UNDEFINED_OBJECT,
                format!("tablesample method {} does not exist", names.join(".")),
            )),
        }
    }

    /// The function of the extension `tsm_system_rows`, if the name means it.
    fn sample_handler(&self, name: &ObjectName) -> Option<Arc<HostFunction>> {
        let name = call_name(name).ok().filter(|name| name.name == "system_rows")?;
        let handler = self.host_functions_meant(&name).into_iter().next()?;
        self.note(name.span, name.end, || Meaning::Function(handler.oid, name.name.clone()));
        Some(handler)
    }

    /// An argument as a definition shows it, and as a value of the type that is needed.
    fn sample_argument(
        &mut self,
        what: &str,
        argument: &ast::Expr,
        ty: SqlType,
        scope: &Scope<'_>,
    ) -> SqlResult<(Expr, Expr)> {
        let given = self.expr(argument, scope)?;
        let value = self.argument_of(what, given.clone(), argument, ty)?;

        // A text in quotes is shown with the type that it gets here.
        let shown = if given.ty.oid == oid::UNKNOWN { value.clone() } else { given };
        Ok((shown, value))
    }

    /// An argument that this function checks when the statement runs.
    fn checked(&self, function: &'static Function, argument: Expr) -> SqlResult<Expr> {
        let mut arguments = vec![argument];
        plan::simplify::fold_expr(&mut arguments[0], self.context.settings);
        let is_known = matches!(arguments[0].kind, ExprKind::Const(_));
        let call = function_call(function, arguments, SqlType::FLOAT8);

        // A constant is wrong for a table without rows, too.
        match is_known {
            true => {
                let value = eval_scalar(&call, &Env::bare(self.context.settings))?;
                Ok(Expr::constant(value, SqlType::FLOAT8))
            }
            false => Ok(call),
        }
    }
}
