//! The state of an aggregate, and what the functions over it have to return.

use super::aggregate_options::{Moving, Said, type_of};
use super::aggregate_part::{Part, are_texts};
use super::{Ddl, invalid};
use crate::ddl::cast::is_binary_coercible;
use crate::ddl::type_kinds::is_pseudo_type;
use catalog::{Aggregate, Oid};
use sqlparser::ast::ObjectName;
use types::{SqlError, SqlResult, SqlType, TypeKind, oid, sqlstate};

impl Ddl<'_> {
    /// The type of the state, and the function that makes the next one.
    pub(super) fn transition(&mut self, said: &Said<'_>, inputs: &[Oid]) -> SqlResult<(Oid, Part)> {
        let (Some(state), Some(step)) = (said.state, said.step) else {
            return Err(SqlError::internal("an aggregate without a state"));
        };
        let state = self.type_named(type_of(state)?)?.oid;
        check_state(state, inputs, "transition")?;

        // PostgreSQL asks for USAGE on the types of the state and of the arguments.
        [state].iter().chain(inputs).try_for_each(|ty| self.view().need_type(*ty))?;

        let arguments = step_arguments(state, inputs);
        let step = self.part(step, &arguments)?;
        check_returned(&step, state, "transition")?;

        // A strict function is not called for NULL. Without a first state, the first value becomes
        // the state.
        if step.is_strict && said.initial.is_none() && !begins_with_first(state, inputs) {
            return Err(invalid(
                "must not omit initial value when transition function is strict and transition \
                 type is not compatible with input type",
            ));
        }
        Ok((state, step))
    }

    /// The type of a polymorphic state is known with a call only, so its first value cannot be
    /// checked here.
    pub(super) fn check_first_state(&self, said: &Said<'_>, state: Oid) -> SqlResult<()> {
        let is_general =
            types::type_by_oid(state).is_some_and(|info| info.kind == TypeKind::Pseudo);
        if let Some(text) = said.initial.filter(|_| !is_general) {
            types::text::parse(SqlType::new(state), text, &self.shared.settings())?;
        }
        Ok(())
    }

    /// Looks at the functions for moving frames, which nothing here needs.
    pub(super) fn check_moving(&mut self, moving: &Moving<'_>, inputs: &[Oid]) -> SqlResult<()> {
        let (Some(state), Some(step), Some(inverse)) = (moving.state, moving.step, moving.inverse)
        else {
            return Ok(());
        };
        let state = self.type_named(type_of(state)?)?.oid;
        check_state(state, inputs, "moving-aggregate transition")?;
        let arguments = step_arguments(state, inputs);

        let step = self.part(step, &arguments)?;
        check_returned(&step, state, "transition")?;
        let inverse = self.part(inverse, &arguments)?;
        check_returned(&inverse, state, "inverse transition")?;

        // Both functions see the same rows, so they have to leave out the same ones.
        if step.is_strict != inverse.is_strict {
            return Err(invalid(
                "strictness of aggregate's forward and inverse transition functions must match",
            ));
        }
        moving.last.map(|last| self.part(last, &[state])).transpose()?;
        Ok(())
    }

    /// The functions that join and carry states. The catalog shows them; nothing here calls them.
    pub(super) fn parallel_parts(&mut self, said: &Said<'_>, state: Oid) -> SqlResult<Aggregate> {
        let combine = said.combine.map(|combine| self.combine(combine, state)).transpose()?;
        let (serialize, deserialize) = self.serialization(said, state)?;
        Ok(Aggregate {
            combine: combine.unwrap_or_default(),
            serialize,
            deserialize,
            ..Aggregate::default()
        })
    }

    fn combine(&mut self, combine: &ObjectName, state: Oid) -> SqlResult<Oid> {
        let combine = self.part(combine, &[state, state])?;
        check_returned(&combine, state, "combine")?;
        if state == oid::INTERNAL && combine.is_strict {
            return Err(invalid(
                "combine function with transition type internal must not be declared STRICT",
            ));
        }
        Ok(combine.oid)
    }

    /// A state of type `internal` is a pointer: another process can only get it as bytes.
    fn serialization(&mut self, said: &Said<'_>, state: Oid) -> SqlResult<(Oid, Oid)> {
        match (said.serialize, said.deserialize) {
            (None, None) => Ok((0, 0)),
            _ if state != oid::INTERNAL => Err(invalid(format!(
                "serialization functions may be specified only when the aggregate transition \
                 data type is internal, not {}",
                types::sql_name(state)
            ))),
            (Some(serialize), Some(deserialize)) => {
                // The second argument of the way back is never used: it tells the function from others.
                let serialize = self.part(serialize, &[oid::INTERNAL])?;
                check_returned(&serialize, oid::BYTEA, "serialization")?;
                let deserialize = self.part(deserialize, &[oid::BYTEA, oid::INTERNAL])?;
                check_returned(&deserialize, oid::INTERNAL, "deserialization")?;
                Ok((serialize.oid, deserialize.oid))
            }
            _ => Err(invalid(
                "must specify both or neither of serialization and deserialization functions",
            )),
        }
    }
}

/// A state of a polymorphic type takes it from an argument.
fn check_state(state: Oid, inputs: &[Oid], what: &str) -> SqlResult<()> {
    let is_polymorphic = |ty: &Oid| is_pseudo_type(*ty) && *ty != oid::INTERNAL;
    if !is_polymorphic(&state) || inputs.iter().any(is_polymorphic) {
        return Ok(());
    }
    let detail = "A result of a polymorphic type requires at least one input of such a type.";
    Err(invalid(format!("cannot determine {what} data type")).with_detail(detail))
}

fn check_returned(part: &Part, wanted: Oid, what: &str) -> SqlResult<()> {
    if part.returns == wanted || are_texts(part.returns, wanted) {
        return Ok(());
    }
    let message =
        format!("return type of {what} function {} is not {}", part.name, types::sql_name(wanted));
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// A strict step without a first state takes the first row's value for it.
fn begins_with_first(state: Oid, inputs: &[Oid]) -> bool {
    inputs.first().is_some_and(|first| {
        is_pseudo_type(*first) || is_pseudo_type(state) || is_binary_coercible(*first, state)
    })
}

fn step_arguments(state: Oid, inputs: &[Oid]) -> Vec<Oid> {
    // The transition function takes the state so far and the values of one row.
    [state].into_iter().chain(inputs.iter().copied()).collect()
}
