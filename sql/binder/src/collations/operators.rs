//! The collations of the columns that operators compute, and the rules by which they sort and group.

use super::exprs::matches_pattern;
use super::{Assigner, Derived, relabel};
use crate::make::{add_columns, oid_constant, sort_flags};
use functions::Aggregate;
use plan::expr::{ColId, Expr};
use plan::logical::{
    AggregateCall, Aggregation, FunctionScan, FunctionSource, LogicalPlan, Recursive, SetOp,
    SortKey, WindowCall, WindowFunction,
};
use plan::walk::deep;
use types::SqlResult;
use types::collation::Rules;

impl Assigner<'_, '_> {
    /// Inputs come first: expressions read their columns.
    pub(super) fn rel(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
        deep(|| match rel {
            LogicalPlan::With { ctes, body } => {
                for cte in ctes {
                    self.rel(&mut cte.rel)?;
                    self.cte_columns.insert(cte.cte, cte.columns.clone());
                    self.ctes.insert(
                        cte.cte,
                        cte.columns.iter().map(|column| self.of_column(*column)).collect(),
                    );
                }
                self.rel(body)
            }
            LogicalPlan::Recursive(recursive) => {
                if let Some(exprs) = self.recursive(recursive)? {
                    *rel = LogicalPlan::Project { input: Box::new(rel.take()), exprs };
                }
                Ok(())
            }

            _ => {
                let mut inputs = Vec::new();
                rel.inputs_mut(&mut |input| inputs.push(input));
                inputs.into_iter().try_for_each(|input| self.rel(input))?;
                self.operator(rel)
            }
        })
    }

    fn operator(&mut self, rel: &mut LogicalPlan) -> SqlResult<()> {
        let is_output = matches!(rel, LogicalPlan::Project { .. });
        match rel {
            LogicalPlan::Get(get) => {
                let predicates = get.predicates.iter_mut().map(|(_, expr)| expr);
                let computed = get.computed.iter_mut().map(|(_, expr)| expr);
                let keys = get.partition.iter_mut().flat_map(|level| &mut level.key);
                let keys =
                    keys.chain(get.unexpanded.iter_mut().flat_map(|own| &mut own.keys).flatten());
                for expr in predicates.chain(computed).chain(keys).chain(&mut get.expressions) {
                    self.expr(expr)?;
                }
            }
            LogicalPlan::Project { exprs, .. } | LogicalPlan::Extend { exprs, .. } => {
                for (column, expr) in exprs {
                    let (derived, fields) = self.with_fields(expr)?;
                    self.note(*column, derived, is_output);
                    self.note_fields(*column, fields);
                }
            }
            LogicalPlan::Values { columns, rows } => {
                for (at, column) in columns.iter().enumerate() {
                    let derived = self.all(rows.iter_mut().map(|row| &mut row[at]))?;
                    self.note(*column, derived, true);
                }
            }
            LogicalPlan::Function(scan) => self.function_scan(scan)?,
            LogicalPlan::ProjectSet { calls, .. } => {
                for (column, source, args) in calls {
                    let derived = self.arguments(source, args)?;
                    self.note(*column, derived, false);
                }
            }
            LogicalPlan::CteRef { cte, columns, .. } => {
                let sources = self.cte_columns.get(cte).cloned().unwrap_or_default();
                for (column, source) in
                    columns.iter().filter_map(|(own, at)| Some((own, sources.get(*at)?)))
                {
                    self.note_fields(*column, self.binder.meta(*source).field_collations.clone());
                }
                let all = self.ctes.get(cte).cloned().unwrap_or_default();
                columns.iter().for_each(|(column, at)| {
                    self.note(
                        *column,
                        all.get(*at).map_or(Derived::Nothing, |own| own.weakened()),
                        true,
                    )
                });
            }

            LogicalPlan::Sort { keys, .. } => {
                for key in keys {
                    key.rules = self.sorted(&mut key.expr)?;
                }
            }
            LogicalPlan::Distinct { input, on } => {
                on.iter_mut().try_for_each(|column| self.compared(input, column))?
            }
            LogicalPlan::Aggregate(aggregation) => self.aggregation(aggregation)?,
            LogicalPlan::Window { calls, .. } => {
                calls.iter_mut().try_for_each(|call| self.window(call))?
            }
            LogicalPlan::SetOp(op) => {
                if let Some(exprs) = self.set_op(op)? {
                    *rel = LogicalPlan::Project { input: Box::new(rel.take()), exprs };
                }
            }
            _ => {
                let mut exprs = Vec::new();
                rel.own_exprs_mut(&mut |expr| exprs.push(expr));
                exprs.into_iter().try_for_each(|expr| self.expr(expr).map(|_| ()))?;
            }
        }
        Ok(())
    }

    fn arguments(
        &mut self,
        source: &mut FunctionSource,
        args: &mut Vec<Expr>,
    ) -> SqlResult<Derived> {
        match source {
            FunctionSource::Host(function) => self.host_call(function, args),
            FunctionSource::Set(function) if function.name == "string_to_table" => {
                let derived = self.all(args.iter_mut())?;
                if let Some(rules) = self.rules_for(function.name, derived, args[0].ty)? {
                    args.push(oid_constant(rules.oid()));
                    *function = functions::lookup("collation.string_to_table")[0];
                }
                Ok(derived)
            }

            FunctionSource::Set(function) if matches_pattern(function.name) => {
                let derived = self.all(args.iter_mut())?;
                self.restrict_pattern(function.name, args, derived);
                Ok(derived)
            }
            _ => self.all(args),
        }
    }

    /// A plain value has the collation of the arguments. Fields have their own.
    fn function_scan(&mut self, scan: &mut FunctionScan) -> SqlResult<()> {
        let derived = self.arguments(&mut scan.source, &mut scan.args)?;
        let has_fields =
            matches!(&scan.source, FunctionSource::Host(function) if !function.columns.is_empty());
        for column in &scan.columns {
            let derived = match self.binder.meta(*column).collation {
                Some(own) if own != 0 => Derived::Implicit(own),
                _ if functions::sql_json::is_construct(scan.source.name()) => {
                    self.of_type(self.binder.meta(*column).ty)
                }
                _ if has_fields => Derived::Nothing,
                _ => derived,
            };
            self.note(*column, derived, true);
        }
        Ok(())
    }

    fn sorted(&mut self, key: &mut Expr) -> SqlResult<Option<Rules>> {
        let derived = self.expr(key).and_then(|derived| self.needed(derived))?;
        Ok(self.order(derived, key.ty))
    }

    fn sort_keys(&mut self, keys: &mut [SortKey]) -> SqlResult<()> {
        keys.iter_mut().try_for_each(|key| {
            self.sorted(&mut key.expr).map(|rules| relabel(&mut key.expr, rules))
        })
    }

    fn grouped(&mut self, key: &mut Expr) -> SqlResult<Derived> {
        let derived = self.expr(key).and_then(|derived| self.needed(derived))?;
        let rules = self.equality(derived, key.ty);
        relabel(key, rules);
        Ok(derived)
    }

    /// A column whose equal values become one.
    fn compared(&mut self, input: &mut LogicalPlan, column: &mut ColId) -> SqlResult<()> {
        let derived = self.needed(self.of_column(*column))?;
        if let Some(rules) = self.equality(derived, self.binder.meta(*column).ty) {
            self.retype(input, column, rules);
        }
        Ok(())
    }

    /// Puts a column of the type of these rules in the place of another.
    fn retype(&mut self, input: &mut LogicalPlan, column: &mut ColId, rules: Rules) {
        let value = self.binder.column_expr(*column).relabelled(rules.sql_type());
        *column = self.binder.new_column("?order?", value.ty);
        add_columns(input, vec![(*column, value)]);
    }

    fn aggregation(&mut self, aggregation: &mut Aggregation) -> SqlResult<()> {
        for (column, group) in &mut aggregation.groups {
            let derived = self.grouped(group)?;
            self.note(*column, derived, false);
        }
        for (column, call) in &mut aggregation.calls {
            let derived = self.aggregate(call)?;
            self.note(*column, derived, false);
        }
        Ok(())
    }

    /// Each key of a hypothetical-set aggregate shares a collation with its direct argument alone.
    fn hypothetical(&mut self, call: &mut AggregateCall) -> SqlResult<Derived> {
        let (direct, rest) = call.args.split_at_mut(call.order.len());
        let (values, flags) = rest.split_at_mut(call.order.len());
        for (at, key) in call.order.iter_mut().enumerate() {
            let pair = self.all([&mut direct[at], &mut values[at]])?;
            let derived = self.needed(pair)?;
            self.expr(&mut key.expr)?;
            if let Some(rules) = self.order(derived, values[at].ty) {
                relabel(&mut key.expr, Some(rules));
                flags[at] = sort_flags(key, rules.sql_type());
            }
        }
        self.all(&mut call.filter)?;
        Ok(Derived::Nothing)
    }

    fn aggregate(&mut self, call: &mut AggregateCall) -> SqlResult<Derived> {
        if matches!(call.function.name, "rank" | "dense_rank" | "percent_rank" | "cume_dist")
            && call.args.len() == 3 * call.order.len()
        {
            return self.hypothetical(call);
        }

        let derived = self.all(&mut call.args)?;
        self.all(&mut call.filter)?;
        self.sort_keys(&mut call.order)?;
        if self.extreme(&mut call.function, &mut call.args, derived) {
            return Ok(derived);
        }

        let rules: Vec<Option<Rules>> =
            call.args.iter().map(|arg| self.order(derived, arg.ty)).collect();

        // DISTINCT gives its values in their order.
        if call.distinct
            && call.order.is_empty()
            && call.function.name != "count"
            && rules.iter().any(Option::is_some)
        {
            call.order = call
                .args
                .iter()
                .map(|arg| SortKey {
                    expr: arg.clone(),
                    desc: false,
                    nulls_first: false,
                    rules: None,
                })
                .collect();
            call.order
                .iter_mut()
                .zip(&rules)
                .for_each(|(key, rules)| relabel(&mut key.expr, *rules));
        }
        for (arg, rules) in call.args.iter_mut().zip(rules).filter(|_| call.distinct) {
            relabel(arg, rules.filter(|rules| !rules.is_deterministic()));
        }
        Ok(derived)
    }

    /// True if it is `min` or `max` under a locale.
    fn extreme(
        &mut self,
        function: &mut &'static Aggregate,
        args: &mut Vec<Expr>,
        derived: Derived,
    ) -> bool {
        let collated = functions::aggregates(&format!("collation.{}", function.name)).first();
        let (Some(collated), Some(rules)) =
            (collated, args.first().and_then(|arg| self.order(derived, arg.ty)))
        else {
            return false;
        };
        *function = collated;
        args.push(oid_constant(rules.oid()));
        true
    }

    fn window(&mut self, call: &mut WindowCall) -> SqlResult<()> {
        let derived = self.all(&mut call.args)?;
        self.all(&mut call.filter)?;
        self.sort_keys(&mut call.order)?;
        call.partition.iter_mut().try_for_each(|key| self.grouped(key).map(|_| ()))?;
        if let WindowFunction::Aggregate(function) = &mut call.function {
            self.extreme(function, &mut call.args, derived);
        }
        self.note(call.column, derived, false);
        Ok(())
    }

    /// Answers what gives the columns their types back, if some have got another one.
    fn set_op(&mut self, op: &mut SetOp) -> SqlResult<Option<Vec<(ColId, Expr)>>> {
        let (mut exprs, mut is_changed) = (Vec::new(), false);
        for at in 0..op.columns.len() {
            let (column, ty) = (op.columns[at], self.binder.meta(op.columns[at]).ty);
            let derived = self
                .both(self.of_column(op.left_columns[at]), self.of_column(op.right_columns[at]))?;
            self.note(column, derived.weakened(), true);
            self.note_fields(
                column,
                self.binder.meta(op.left_columns[at]).field_collations.clone(),
            );
            if op.is_union_all() {
                continue;
            }

            let derived = self.needed(derived)?;
            let Some(rules) = self.equality(derived, ty) else {
                exprs.push((column, Expr::column(column, ty)));
                continue;
            };
            self.retype(&mut op.left, &mut op.left_columns[at], rules);
            self.retype(&mut op.right, &mut op.right_columns[at], rules);
            op.columns[at] = self.binder.new_column("?order?", rules.sql_type());
            exprs.push((column, self.binder.column_expr(op.columns[at]).relabelled(ty)));
            is_changed = true;
        }
        Ok(is_changed.then_some(exprs))
    }

    /// The same for WITH RECURSIVE.
    fn recursive(&mut self, recursive: &mut Recursive) -> SqlResult<Option<Vec<(ColId, Expr)>>> {
        self.rel(&mut recursive.base)?;
        let all: Vec<Derived> = recursive
            .base_columns
            .iter()
            .map(|column| self.of_column(*column).weakened())
            .collect();
        for (column, derived) in recursive.columns.iter().zip(&all) {
            self.note(*column, *derived, true);
        }
        self.ctes.insert(recursive.cte, all.clone());
        self.rel(&mut recursive.step)?;

        let (mut exprs, mut is_changed) = (Vec::new(), false);
        for (at, derived) in all.into_iter().enumerate() {
            let (column, ty) = (recursive.columns[at], self.binder.meta(recursive.columns[at]).ty);
            let Some(rules) = self.equality(derived, ty).filter(|_| recursive.distinct) else {
                exprs.push((column, Expr::column(column, ty)));
                continue;
            };
            self.retype(&mut recursive.base, &mut recursive.base_columns[at], rules);
            self.retype(&mut recursive.step, &mut recursive.step_columns[at], rules);
            recursive.columns[at] = self.binder.new_column("?order?", rules.sql_type());
            exprs.push((column, self.binder.column_expr(recursive.columns[at]).relabelled(ty)));
            is_changed = true;
        }
        Ok(is_changed.then_some(exprs))
    }
}
