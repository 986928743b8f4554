//! Refuses the uses of `xmin` that take it for a transaction id.
//!
//! Here `xmin` is a hash of the row's version. It serves optimistic locking, which only shows it and tests it for
//! equality. But it has no order, so a query such as this one would miss rows without any error:
//!
//! ```text
//! SELECT * FROM (SELECT *, xmin::text::bigint AS version FROM t) s WHERE version >= $1
//! ```
//!
//! So one walk over the plan follows the value through casts, calls, rows and the columns of subqueries and views. The
//! walk ends where the value leaves the statement: a number that was stored or assigned is a number like any other.

use crate::Binder;
use functions::ROW_VERSION;
use plan::expr::{Callee, ColId, Expr, ExprKind, SubqueryKind};
use plan::logical::{FunctionSource, LogicalPlan, SortKey, WindowFunction};
use plan::walk::deep;
use std::collections::{BTreeMap, BTreeSet};
use types::{SqlError, SqlResult, SqlType, oid};

/// What a value has of `xmin`.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Taint {
    #[default]
    None,
    /// A row, or an array of rows, with one of these for each field.
    Fields(Vec<Taint>),
    /// That of a relation of the catalog. Such rows are made anew for each query, so their `age` of 0 is right. Tools
    /// ask for it to skip objects that have not changed.
    OfCatalog,
    Whole,
}

impl Taint {
    /// That of a value which may be either.
    fn or(self, other: Taint) -> Taint {
        match (self, other) {
            (Taint::Fields(own), Taint::Fields(other)) if own.len() == other.len() => {
                Taint::Fields(own.into_iter().zip(other).map(|(a, b)| a.or(b)).collect())
            }
            (own, other) => own.max(other),
        }
    }

    /// For an operand whose order or magnitude counts.
    fn refuse(&self) -> SqlResult<()> {
        if *self == Taint::None {
            return Ok(());
        }
        Err(SqlError::not_supported("order and arithmetic are not supported for system column \"xmin\"")
            .with_detail("It changes with each update of its row, but it is not a transaction ID.")
            .with_hint(
                "Test it only for equality. To find the rows that have changed, use a replication slot, \
                 or a column that holds pg_current_xact_id().",
            ))
    }
}

/// One walk over a plan.
struct Tracer<'b, 'a> {
    binder: &'b Binder<'a>,
    columns: BTreeMap<ColId, Taint>,
    /// The columns of WITH queries.
    ctes: BTreeMap<usize, Vec<ColId>>,
    /// The columns of the relations of the catalog.
    of_catalog: BTreeSet<ColId>,
}

impl Binder<'_> {
    /// A variable of the type `xid` may have got its value from `xmin`, as `OLD.xmin` has.
    pub(crate) fn note_xmin_param(&mut self, at: usize, ty: SqlType) {
        if is_xid(ty) {
            self.xmin_params.push(at);
            self.reads_xmin = true;
        }
    }

    /// A definition is accepted, so that dumps load. The statement that uses it fails.
    pub(crate) fn check_xmin_uses(&self, rel: &LogicalPlan) -> SqlResult<()> {
        if !self.reads_xmin || self.is_kept() {
            return Ok(());
        }
        let (columns, ctes, of_catalog) = Default::default();
        Tracer { binder: self, columns, ctes, of_catalog }.rel(rel)
    }
}

impl Tracer<'_, '_> {
    fn of(&self, column: ColId) -> Taint {
        self.columns.get(&column).cloned().unwrap_or_default()
    }

    fn note(&mut self, column: ColId, taint: Taint) {
        if taint != Taint::None {
            self.columns.insert(column, self.of(column).or(taint));
        }
    }

    fn pass_on(&mut self, from: &[ColId], to: &[ColId]) {
        from.iter().zip(to).for_each(|(from, to)| self.note(*to, self.of(*from)));
    }

    /// Inputs come first: expressions read their columns.
    fn rel(&mut self, rel: &LogicalPlan) -> SqlResult<()> {
        deep(|| match rel {
            LogicalPlan::With { ctes, body } => {
                for cte in ctes {
                    self.rel(&cte.rel)?;
                    self.ctes.insert(cte.cte, cte.columns.clone());
                }
                self.rel(body)
            }
            LogicalPlan::Recursive(own) => {
                self.rel(&own.base)?;
                self.pass_on(&own.base_columns, &own.columns);
                self.ctes.insert(own.cte, own.columns.clone());

                // Each round may carry the value into one more column.
                loop {
                    let known = self.columns.len();
                    self.rel(&own.step)?;
                    self.pass_on(&own.step_columns, &own.columns);
                    if self.columns.len() == known {
                        return Ok(());
                    }
                }
            }
            _ => {
                let mut inputs = Vec::new();
                rel.inputs(&mut |input| inputs.push(input));
                inputs.into_iter().try_for_each(|input| self.rel(input))?;
                self.operator(rel)
            }
        })
    }

    fn operator(&mut self, rel: &LogicalPlan) -> SqlResult<()> {
        match rel {
            LogicalPlan::Rows(_) => self.of_catalog.extend(rel.columns()),
            LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                self.computed(exprs.iter().map(|(column, expr)| (*column, expr)))?
            }
            LogicalPlan::Values { columns, rows } => {
                self.computed(rows.iter().flat_map(|row| columns.iter().copied().zip(row)))?
            }
            LogicalPlan::Function(scan) => {
                self.set_call(&scan.source, &scan.args, &scan.columns)?
            }
            LogicalPlan::ProjectSet { calls, .. } => {
                for (column, source, args) in calls {
                    self.set_call(source, args, &[*column])?;
                }
            }
            LogicalPlan::CteRef { cte, columns, .. } => {
                for (column, at) in columns {
                    let source = self.ctes.get(cte).and_then(|all| all.get(*at));
                    self.note(*column, source.map(|own| self.of(*own)).unwrap_or_default());
                }
            }
            LogicalPlan::SetOp(op) => {
                self.pass_on(&op.left_columns, &op.columns);
                self.pass_on(&op.right_columns, &op.columns);
            }

            LogicalPlan::Sort { keys, .. } => self.sorted(keys)?,
            LogicalPlan::Aggregate(aggregation) => {
                self.computed(aggregation.groups.iter().map(|(column, expr)| (*column, expr)))?;
                for (column, call) in &aggregation.calls {
                    self.all(&call.filter)?;
                    // DISTINCT sorts too, but only to find equal values.
                    if !call.distinct {
                        self.sorted(&call.order)?;
                    }
                    let taint = self.aggregate(call.function.name, &call.args, call.ty)?;
                    self.note(*column, taint);
                }
            }
            LogicalPlan::Window { calls, .. } => {
                for call in calls {
                    self.all(call.partition.iter().chain(&call.filter))?;
                    self.sorted(&call.order)?;
                    let taint = match call.function {
                        WindowFunction::Aggregate(own) => {
                            self.aggregate(own.name, &call.args, call.ty)?
                        }
                        _ => self.all(&call.args)?,
                    };
                    self.note(call.column, taint);
                }
            }
            _ => {
                let mut exprs = Vec::new();
                rel.own_exprs(&mut |expr| exprs.push(expr));
                self.all(exprs)?;
            }
        }
        Ok(())
    }

    fn computed<'e>(&mut self, exprs: impl Iterator<Item = (ColId, &'e Expr)>) -> SqlResult<()> {
        for (column, expr) in exprs {
            let taint = self.expr(expr)?;
            self.note(column, taint);
        }
        Ok(())
    }

    fn sorted(&mut self, keys: &[SortKey]) -> SqlResult<()> {
        self.all(keys.iter().map(|key| &key.expr))?.refuse()
    }

    fn set_call(
        &mut self,
        source: &FunctionSource,
        args: &[Expr],
        columns: &[ColId],
    ) -> SqlResult<()> {
        for (at, column) in columns.iter().enumerate() {
            let ty = self.binder.meta(*column).ty;
            let taint = match source {
                FunctionSource::Host(function) if function.code.is_some() => {
                    self.user_call(args, ty)?
                }
                _ if source.name() == "unnest" => match self.all(args)? {
                    Taint::Fields(fields) if !is_row(ty) => {
                        fields.get(at).cloned().unwrap_or_default()
                    }
                    taint => taint,
                },
                _ => self.call(source.name(), args, ty)?,
            };

            self.note(*column, taint);
        }
        Ok(())
    }

    fn aggregate(&mut self, name: &str, args: &[Expr], ty: SqlType) -> SqlResult<Taint> {
        match name {
            "count" => self.all(args).map(|_| Taint::None),
            "min" | "max" => self.all(args)?.refuse().map(|()| Taint::None),
            "any_value" => self.all(args),
            _ => self.call(name, args, ty),
        }
    }

    /// That of a value which may be any of these.
    fn all<'e>(&mut self, exprs: impl IntoIterator<Item = &'e Expr>) -> SqlResult<Taint> {
        exprs.into_iter().try_fold(Taint::None, |all, expr| Ok(all.or(self.expr(expr)?)))
    }

    fn expr(&mut self, expr: &Expr) -> SqlResult<Taint> {
        // Whatever gives a truth value from it, and is not refused, tests it for equality.
        let taint = deep(|| self.node(expr))?;
        Ok(if expr.ty.oid == oid::BOOL { Taint::None } else { taint })
    }

    fn node(&mut self, expr: &Expr) -> SqlResult<Taint> {
        let mut operands = Vec::new();
        expr.children(&mut |operand| operands.push(operand));

        Ok(match &expr.kind {
            ExprKind::Column(column, _) => self.of(*column),
            ExprKind::Param(at) if self.binder.xmin_params.contains(at) => Taint::Whole,
            // TABLESAMPLE calls it too, for a number of another type.
            ExprKind::Call(callee, args) if callee.is(&ROW_VERSION) && is_xid(expr.ty) => {
                let first = args.first().and_then(Expr::as_column);
                let is_of_catalog = first.is_some_and(|first| self.is_of_catalog(first));
                if is_of_catalog { Taint::OfCatalog } else { Taint::Whole }
            }

            ExprKind::Call(Callee::Operator(op), _) | ExprKind::AnyAll { op, .. } => {
                let taint = self.all(operands.iter().copied())?;
                let has_numbers = operands.iter().any(|operand| is_number(operand.ty));
                let is_equality = matches!(op.symbol, "=" | "<>");
                if is_ordering(op.symbol)
                    || has_numbers && !is_equality && !matches!(op.symbol, "||" | "->" | "->>")
                {
                    taint.refuse()?;
                }
                taint
            }
            ExprKind::Call(callee, args) => self.call(callee.name(), args, expr.ty)?,
            ExprKind::Host(function, args) if function.code.is_some() => {
                self.user_call(args, expr.ty)?
            }
            ExprKind::Host(function, args) => self.call(&function.name, args, expr.ty)?,
            ExprKind::Extreme(_, args) => self.all(args)?.refuse().map(|()| Taint::None)?,

            ExprKind::Row(_, fields) => {
                let fields =
                    fields.iter().map(|own| self.expr(own)).collect::<SqlResult<Vec<_>>>()?;
                let has_any = fields.iter().any(|own| *own != Taint::None);
                if has_any { Taint::Fields(fields) } else { Taint::None }
            }
            ExprKind::Field(row, at) => match self.expr(row)? {
                Taint::Fields(fields) => fields.get(*at).cloned().unwrap_or_default(),
                taint => taint,
            },
            ExprKind::Subquery(subquery) => {
                self.rel(&subquery.rel)?;
                self.all(operands)?;
                let first = subquery
                    .columns
                    .first()
                    .filter(|_| !matches!(subquery.kind, SubqueryKind::Exists));
                first.map(|column| self.of(*column)).unwrap_or_default()
            }
            _ => self.all(operands)?,
        })
    }

    fn is_of_catalog(&self, column: ColId) -> bool {
        let table = self.binder.meta(column).origin.map(|(table, _)| table);
        self.of_catalog.contains(&column) || table.is_some_and(|table| table <= types::BUILT_IN_MAX)
    }

    /// A built-in function may print the value or pack it into another one, but not compute with it.
    fn call(&mut self, name: &str, args: &[Expr], ty: SqlType) -> SqlResult<Taint> {
        let (mut all, mut of_numbers) = (Taint::None, Taint::None);
        for arg in args {
            let taint = self.expr(arg)?;
            if is_number(arg.ty) {
                of_numbers = of_numbers.or(taint.clone());
            }
            all = all.or(taint);
        }

        let is_cast =
            matches!(name, "int4" | "int8" | "numeric" | "float8" | "oid" | "xid" | "to_number");
        let computes = is_number(ty) || ty.oid == oid::BOOL || types::subtype_of(ty.oid).is_some();
        Ok(match name {
            "age" if all == Taint::OfCatalog => Taint::None,
            "length" | "char_length" | "octet_length" | "cardinality" | "array_length"
            | "pg_typeof" | "pg_column_size" | "num_nulls" | "num_nonnulls" => Taint::None,
            _ if is_cast || name.starts_with("xideq") || name.starts_with("xidneq") => all,
            _ if computes || name.contains("xact_") || name == "txid_status" => {
                of_numbers.refuse().map(|()| all)?
            }
            // The text or the document of a row has much else, which stays free to use.
            _ if matches!(all, Taint::Fields(_)) && !is_row(ty) => Taint::None,
            _ => all,
        })
    }

    /// The code of a function is checked where it uses a parameter of the type `xid`. In other numbers it would not
    /// know the value, and an `xid` that it returns may be any row's.
    fn user_call(&mut self, args: &[Expr], ty: SqlType) -> SqlResult<Taint> {
        let mut all = if is_xid(ty) { Taint::Whole } else { Taint::None };
        for arg in args {
            let taint = self.expr(arg)?;
            if is_number(arg.ty) && !is_xid(arg.ty) {
                taint.refuse()?;
            }
            if !matches!(taint, Taint::Fields(_)) && !is_row(ty) {
                all = all.or(taint);
            }
        }
        Ok(all)
    }
}

fn is_ordering(symbol: &str) -> bool {
    matches!(symbol.trim_matches(['~', '*']), "<" | "<=" | ">" | ">=")
}

fn is_xid(ty: SqlType) -> bool {
    types::base_oid(ty.oid) == oid::XID
}

fn is_number(ty: SqlType) -> bool {
    let own = types::base_oid(ty.oid);
    matches!(own, oid::XID | oid::XID8)
        || types::type_by_oid(own).is_some_and(|info| info.category == 'N')
}

/// Also true for an array of rows.
fn is_row(ty: SqlType) -> bool {
    let own = types::base_oid(ty.oid);
    types::is_row_type(types::element_of(own).unwrap_or(own))
}
