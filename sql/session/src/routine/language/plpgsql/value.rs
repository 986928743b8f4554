//! Values of expressions.

use super::array_change::ArrayChange;
use super::context::{in_prepared, in_sql};
use super::frame::converted;
use super::in_sight::VariableScope;
use super::program::{Prepared, VariableUse};
use super::run::{columns_of, kind_of};
use super::{Interpreter, current_view};
use crate::audit::Origin;
use crate::common::values::first_value;
use crate::prepare::planning::{CachedPlan, plan_in_code};
use crate::resolve::statement_context::StatementContext;
use crate::routine::language::cache::borrow_view;
use crate::routine::language::retry::with_current_plan;
use executor::{is_calculated, is_simple, simple_value};
use grammar::plpgsql::{Conflict, Place, Sql, SqlKind};
use std::sync::Arc;
use types::{Datum, SqlError, SqlResult, SqlType, cast, sqlstate};

/// A planned piece of SQL, the values of its parameters, and its plan for this session.
pub(super) type Runnable = (Arc<Prepared>, Arc<[Datum]>, Arc<CachedPlan>);

impl Interpreter<'_> {
    /// The value of an expression, and its type.
    pub(super) async fn value(&mut self, sql: &Sql) -> SqlResult<(Datum, SqlType)> {
        if let Some(value) = self.calculate(sql) {
            return value;
        }
        with_current_plan!(self, {
            let (prepared, params, planned) = self.prepared(sql)?;
            let value = self.value_of(&prepared, params, &planned, &sql.text).await;
            (planned, value)
        })
    }

    /// The value of an expression that has a formula.
    fn calculate(&mut self, sql: &Sql) -> Option<SqlResult<(Datum, SqlType)>> {
        let mut machine = self.current_machine();
        let formula = machine.resolved.formula(sql)?;
        Some(machine.compute(formula)?.map(|value| (value, formula.ty)))
    }

    /// True if an expression needs no run of its plan. A run settles an optimistic snapshot ahead of effects.
    pub(super) fn is_simple(&self, prepared: &Prepared, planned: &CachedPlan) -> bool {
        prepared.is_simple && !(self.transaction.txn.is_optimistic() && planned.has_effects())
    }

    /// The only value of a planned query.
    pub(super) async fn value_of(
        &mut self,
        prepared: &Prepared,
        params: Arc<[Datum]>,
        planned: &Arc<CachedPlan>,
        text: &str,
    ) -> SqlResult<(Datum, SqlType)> {
        let ty = match planned.fields.as_deref() {
            Some([field]) => field.ty,
            fields => {
                let count = fields.map_or(0, <[_]>::len);
                let message = format!("query returned {count} columns");
                let error = SqlError::new(sqlstate::SYNTAX_ERROR, message);
                return Err(in_query(error, text));
            }
        };

        // Such an expression needs no run of a plan.
        if self.is_simple(prepared, planned) {
            let value = simple_value(&planned.plan, &params, &self.settings, &*planned.view);
            return Ok((value.map_err(|error| in_prepared(error, prepared))?, ty));
        }

        // A second row is enough to see that there are too many.
        let answer = self.run_planned(prepared, planned, params, 2).await?;
        if answer.rows.len() > 1 {
            let message = "query returned more than one row";
            let error = SqlError::new(sqlstate::CARDINALITY_VIOLATION, message);
            return Err(in_query(error, text));
        }

        Ok((first_value(answer.rows), ty))
    }

    /// The value as another type; NULL stays.
    pub(super) async fn value_as(&mut self, sql: &Sql, to: SqlType) -> SqlResult<Datum> {
        let value = self.value(sql).await?;
        let (value, from) = self.cast_by_user(value, to).await?;
        converted(value, from, to, &self.settings)
    }

    /// The value as text; `None` for NULL.
    pub(super) async fn text(&mut self, sql: &Sql) -> SqlResult<Option<String>> {
        let (value, ty) = self.value(sql).await?;
        if matches!(value, Datum::Null) {
            return Ok(None);
        }
        match value {
            Datum::Text(text) if cast::in_catalog(ty.oid, types::oid::TEXT).is_none() => {
                Ok(Some(text.to_string()))
            }
            value => Ok(Some(types::text::to_string(&value, ty, &self.settings))),
        }
    }

    pub(super) async fn is_true(&mut self, sql: &Sql) -> SqlResult<bool> {
        Ok(matches!(self.value_as(sql, SqlType::BOOL).await?, Datum::Bool(true)))
    }

    /// The plan of a piece of SQL for the variables as they are, with their values.
    pub(super) fn prepared(&mut self, sql: &Sql) -> SqlResult<Runnable> {
        self.prepared_for(sql, None)
    }

    /// The same for SQL whose value may be for a place: it has to go through `Machine::change_array`.
    pub(super) fn prepared_for(&mut self, sql: &Sql, place: Option<&Place>) -> SqlResult<Runnable> {
        self.prepared_by(sql, place, |interpreter, view| {
            let in_sight = interpreter.in_sight(sql);
            let settings = &interpreter.settings;
            let planned = plan_in_code(view, &sql.parsed.ast, &sql.query(), &in_sight, settings);

            // The text that was planned is a query around the expression, so its places are others.
            let planned = planned.map_err(|mut error| {
                error.position = error.position.map(|at| sql.place(at));
                in_sql(error, &sql.text, &kind_of(sql))
            })?;
            Ok((planned, in_sight.used()))
        })
    }

    /// The same with another way to plan it.
    pub(super) fn prepared_by(
        &mut self,
        sql: &Sql,
        place: Option<&Place>,
        plan: impl FnOnce(&Self, &Arc<StatementContext>) -> SqlResult<(CachedPlan, Vec<VariableUse>)>,
    ) -> SqlResult<Runnable> {
        if let Some((prepared, planned)) = self.own.plans[sql.number].clone()
            && is_valid(&planned, borrow_view(self.shared, self.transaction))
            && let Some(params) = self.parameters(&prepared)
        {
            self.own.resolved.note_plan(sql, &prepared, &planned);
            return Ok((prepared, params, planned));
        }

        let (prepared, params, planned) = self.shared_plan(sql, place, plan)?;

        // No run checks a simple expression. Its view, for which it is kept, stands for one role and catalog.
        if prepared.is_simple {
            planned.check()?;
        }
        self.transaction.functions.make_room(planned.bytes);
        self.own.resolved.note_plan(sql, &prepared, &planned);
        self.own.plans[sql.number] = Some((prepared.clone(), planned.clone()));
        Ok((prepared, params, planned))
    }

    /// The plan that all sessions know, made now if it does not fit.
    fn shared_plan(
        &mut self,
        sql: &Sql,
        place: Option<&Place>,
        plan: impl FnOnce(&Self, &Arc<StatementContext>) -> SqlResult<(CachedPlan, Vec<VariableUse>)>,
    ) -> SqlResult<Runnable> {
        let program = self.program;
        let view = current_view(self.shared, self.transaction);
        let known = program.plans[sql.number].read().clone();

        // A plan from before serves as long as the catalog and the types of the variables are the
        // same.
        if let Some(known) = known
            && !known.planned.uses.has_time_constant
            && let Some(planned) = known.planned.for_view(&view)
            && let Some(params) = self.parameters(&known)
        {
            return Ok((known, params, Arc::new(planned)));
        }

        let (planned, variables) = plan(self, &view)?;
        let mut planned = planned.with_origin(match sql.kind {
            SqlKind::Statement => Origin::Statement((&*sql.text).into()),
            _ => Origin::Expression((&*sql.text).into()),
        });
        let array_change =
            place.and_then(|place| ArrayChange::split_off(&mut planned, &variables, place));
        let is_simple = is_simple(&planned.plan) && !planned.is_write();
        // What has no variables is calculated while it is planned.
        let is_told = sql.kind == SqlKind::Statement
            || !is_calculated(&planned.plan)
            || (is_simple && variables.is_empty());

        let fresh = Prepared {
            planned: planned.statement().clone(),
            columns: columns_of(&planned),
            variables,
            context: is_told.then(|| kind_of(sql).into()),
            is_simple,
            array_change,
        };

        let params = self.parameters(&fresh).ok_or_else(|| {
            SqlError::internal("a variable has changed its type while SQL was planned")
        })?;

        // Other sessions that run this code find the plan, too.
        let fresh = Arc::new(fresh);
        self.shared.engine.programs().set_plan(program, sql.number, fresh.clone());
        Ok((fresh, params, Arc::new(planned)))
    }

    pub(super) fn parameters(&mut self, prepared: &Prepared) -> Option<Arc<[Datum]>> {
        let params = &mut self.own.params;
        self.frame.parameters(&prepared.variables, params).then(|| params.drain(..).collect())
    }

    /// The variables that a piece of SQL sees.
    pub(super) fn in_sight<'s>(&'s self, sql: &'s Sql) -> VariableScope<'s> {
        VariableScope::new(&sql.names, &self.frame, self.on_conflict())
    }

    /// What counts where a name is a variable and a column.
    pub(super) fn on_conflict(&self) -> Conflict {
        let said = self.program.on_conflict;
        said.unwrap_or_else(|| match self.shared.guc.lock().get("plpgsql.variable_conflict") {
            Some("use_variable") => Conflict::Variable,
            Some("use_column") => Conflict::Column,
            _ => Conflict::Error,
        })
    }
}

fn is_valid(planned: &CachedPlan, view: &Arc<StatementContext>) -> bool {
    Arc::ptr_eq(&planned.view, view) && planned.fits(view)
}

/// `query: x`, behind an error about its result.
fn in_query(error: SqlError, text: &str) -> SqlError {
    super::context::added(error, &format!("query: {text}"))
}
