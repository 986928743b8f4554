//! FOREACH: a loop over the elements or slices of an array.

use super::frame::{Frame, LoopState};
use super::machine::Machine;
use super::returns::Returned;
use super::user_casts::cast_function;
use super::{Interpreter, null_not_allowed};
use crate::routine::language::columns::{self, Columns};
use grammar::plpgsql::{Place, Target, is_row};
use std::sync::Arc;
use types::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

/// Such a loop while it runs.
pub(super) struct Elements {
    array: Arc<Array>,
    /// How many of its last dimensions a slice has; 0 for elements.
    slice: u32,
    /// That of an element or slice.
    ty: SqlType,
    /// How many values the rounds so far have had.
    taken: usize,
    /// It is known that the target needs no cast of a user.
    is_plain: bool,
}

impl Elements {
    pub(super) fn of(
        (value, ty): Returned,
        slice: u32,
        target: &Target,
        frame: &Frame<'_>,
    ) -> SqlResult<Elements> {
        if matches!(value, Datum::Null) {
            return Err(null_not_allowed("FOREACH expression must not be null"));
        }

        let element = types::element_of(types::base_oid(ty.oid)).map(SqlType::new);
        let (Datum::Array(array), Some(element)) = (value, element) else {
            let message = format!("FOREACH expression must yield an array, not type {ty}");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        check_target(target, slice, array.dimensions.len(), frame)?;

        // A slice of an array has the type of the array.
        let ty = if slice == 0 { element } else { ty };
        Ok(Elements { array, slice, ty, taken: 0, is_plain: false })
    }

    fn has_next(&self) -> bool {
        self.taken < self.array.values.len()
    }

    fn take(&mut self) -> Datum {
        let (array, first) = (&*self.array, self.taken);
        if self.slice == 0 {
            self.taken += 1;
            return array.values[first].clone();
        }

        let dimensions = array.dimensions[array.dimensions.len() - self.slice as usize..].to_vec();
        self.taken +=
            dimensions.iter().map(|dimension| dimension.length as usize).product::<usize>();
        let values = array.values[first..self.taken].to_vec();
        Datum::Array(Array { element_oid: array.element_oid, dimensions, values }.into())
    }
}

/// Slices go to arrays, elements to other variables.
fn check_target(
    target: &Target,
    slice: u32,
    dimensions: usize,
    frame: &Frame<'_>,
) -> SqlResult<()> {
    if slice as usize > dimensions {
        let message =
            format!("slice dimension ({slice}) is out of the valid range 0..{dimensions}");
        return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
    }

    let is_array = match target {
        Target::Places(places) => matches!(places.as_slice(), [Place::Variable(variable)]
            if types::element_of(types::base_oid(frame.ty(*variable).oid)).is_some()),
        Target::Row(_) => false,
    };
    let message = match (slice > 0, is_array) {
        (true, false) => "FOREACH ... SLICE loop variable must be of an array type",
        (false, true) => "FOREACH loop variable must not be of an array type",
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// The place that takes each element whole, as an assignment does. Several variables take its fields.
fn only_place(target: &Target) -> Option<std::borrow::Cow<'_, Place>> {
    match target {
        Target::Row(variable) => Some(std::borrow::Cow::Owned(Place::Variable(*variable))),
        Target::Places(places) if places.len() == 1 => Some(std::borrow::Cow::Borrowed(&places[0])),
        Target::Places(_) => None,
    }
}

impl Machine<'_, '_> {
    /// Begins a round, or ends the loop. Answers the next instruction, or `None` for [`Interpreter::put_element`].
    pub(super) fn next_element(
        &mut self,
        at: usize,
        depth: usize,
        target: &Target,
        end: usize,
    ) -> SqlResult<Option<usize>> {
        let place = only_place(target);
        let to = place.as_deref().and_then(|place| self.frame.type_of(place));
        let elements = self.frame.elements(depth);
        if !elements.has_next() {
            // The variable may be the only holder of its array again.
            let found = elements.taken > 0;
            self.frame.begin_loop(depth, LoopState::Numbers([0; 3]));
            self.frame.set_found(found);
            return Ok(Some(end));
        }

        let (view, from) = (&self.resolved.scope.view, elements.ty);
        elements.is_plain =
            elements.is_plain || to.is_some_and(|to| cast_function(view, from, to).is_none());
        let Some(place) = place.filter(|_| elements.is_plain) else { return Ok(None) };
        let value = elements.take();
        self.frame.assign(&place, value, from, self.caller.settings)?;
        Ok(Some(at + 1))
    }
}

impl Interpreter<'_> {
    /// Begins a round whose target has several places, or needs a user's cast.
    pub(super) async fn put_element(&mut self, depth: usize, target: &Target) -> SqlResult<()> {
        let elements = self.frame.elements(depth);
        let (value, ty) = (elements.take(), elements.ty);
        if let Some(place) = only_place(target) {
            return self.cast_and_assign(&place, value, ty).await;
        }

        let (columns, row) = match value {
            Datum::Record(record) => {
                (columns::of_row(&record.row_type), Some(record.values.clone()))
            }
            // NULL in place of a row makes all variables NULL.
            _ if is_row(ty) => (Columns::default(), None),
            value => ([(String::new(), ty)].into_iter().collect(), Some(vec![value])),
        };
        self.put(target, &columns, row).await
    }
}
