//! Casts that users have written. They come before the conversions of [`super::frame::converted`], which cannot call code.

use super::Interpreter;
use super::returns::Returned;
use crate::resolve::statement_context::StatementContext;
use crate::routine::functions::host_function;
use crate::routine::language::cache::{borrow_view, current_view};
use crate::routine::language::columns::Columns;
use crate::state::errors;
use catalog::{CastApplies, Function};
use executor::{ExecError, Host};
use grammar::plpgsql::Target;
use std::sync::Arc;
use types::{Datum, SqlResult, SqlType};

/// The code of a user's cast that assignments apply.
pub(super) fn cast_function(
    view: &StatementContext,
    from: SqlType,
    to: SqlType,
) -> Option<&Arc<Function>> {
    if from.oid == to.oid {
        return None;
    }

    let [source, target] = [from, to].map(|ty| types::plain_type(ty).oid);
    let cast = view.catalog.cast(view.shared.database, source, target)?;
    let function = view.catalog.function(cast.function)?;
    let is_code = matches!(function.language.as_str(), "sql" | "plpgsql");
    (is_code && cast.applies != CastApplies::WhenWritten).then_some(function)
}

impl Interpreter<'_> {
    /// A value as the user's cast to a type makes it; itself if there is no such cast.
    pub(super) async fn cast_by_user(
        &mut self,
        value: Returned,
        to: SqlType,
    ) -> SqlResult<Returned> {
        match self.cast_function(value.1, to) {
            Some(function) => Box::pin(self.call_cast(&function, value.0, to)).await,
            None => Ok(value),
        }
    }

    /// The same for the columns of a row. Answers their new types, if one has changed.
    pub(super) async fn cast_row_by_user(
        &mut self,
        target: &Target,
        columns: &Columns,
        row: &mut [Datum],
    ) -> SqlResult<Option<Columns>> {
        let mut changed: Option<Columns> = None;
        for (at, (value, (_, from))) in row.iter_mut().zip(columns.iter()).enumerate() {
            let Some(to) = self.type_in(target, at) else { break };
            if let Some(function) = self.cast_function(*from, to) {
                let (new, ty) = Box::pin(self.call_cast(&function, value.clone(), to)).await?;
                *value = new;
                changed.get_or_insert_with(|| columns.clone())[at].1 = ty;
            }
        }
        Ok(changed)
    }

    /// The type that a column gets; `None` if it keeps its own, or is left out.
    fn type_in(&self, target: &Target, at: usize) -> Option<SqlType> {
        match target {
            Target::Places(places) => self.frame.type_of(places.get(at)?),
            Target::Row(variable) => {
                let row_type = types::fields_of(types::base_oid(self.frame.ty(*variable).oid))?;
                Some(row_type.fields.get(at)?.ty)
            }
        }
    }

    fn cast_function(&mut self, from: SqlType, to: SqlType) -> Option<Arc<Function>> {
        if from.oid == to.oid {
            return None;
        }
        cast_function(borrow_view(self.shared, self.transaction), from, to).cloned()
    }

    async fn call_cast(
        &mut self,
        function: &Function,
        value: Datum,
        to: SqlType,
    ) -> SqlResult<Returned> {
        let view = current_view(self.shared, self.transaction);
        view.check_calls(&[function.oid])?;
        let called = host_function(&view, function);
        if called.strict && matches!(value, Datum::Null) {
            return Ok((value, called.returns));
        }

        // It may ask for the type modifier, and for whether the cast was written.
        let mut args = vec![value, Datum::Int4(types::plain_type(to).typmod), Datum::Bool(false)];
        args.truncate(called.args.len());
        match Host::call(&*view, &called, args, &mut *self.transaction).await {
            Ok(value) => Ok((value, called.returns)),
            Err(ExecError::Sql(error)) => Err(error),
            Err(ExecError::Kv(error)) => Err(errors::from_kv(error, &view.catalog)),
            Err(ExecError::Restart) => Err(errors::concurrent_update()),
        }
    }
}
