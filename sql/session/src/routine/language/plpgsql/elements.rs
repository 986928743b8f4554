//! FOREACH: a loop over the elements or slices of an array.

use super::control::Flow;
use super::rows::Rows;
use super::{Interpreter, null_not_allowed};
use crate::routine::language::columns;
use grammar::plpgsql::{Place, Sql, Step, Target, is_row};
use types::{Array, Datum, SqlError, SqlResult, SqlType, sqlstate};

impl Interpreter<'_> {
    pub(super) async fn elements(
        &mut self,
        label: Option<&str>,
        target: &Target,
        slice: u32,
        array: &Sql,
        body: &[Step],
    ) -> SqlResult<Flow> {
        let (value, ty) = self.value(array).await?;
        if matches!(value, Datum::Null) {
            return Err(null_not_allowed("FOREACH expression must not be null"));
        }

        let element = types::element_of(types::base_oid(ty.oid)).map(SqlType::new);
        let (Datum::Array(array), Some(element)) = (value, element) else {
            let message = format!("FOREACH expression must yield an array, not type {ty}");
            return Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message));
        };
        self.check_target(target, slice, array.dimensions.len())?;

        let rows = match slice {
            0 => array.values.iter().map(|value| vec![value.clone()]).collect(),
            slice => slices(&array, slice as usize),
        };
        if rows.is_empty() {
            // FOUND is false behind a loop without rounds.
            self.note_found(false);
            return Ok(Flow::Next);
        }

        // A slice of an array has the type of the array.
        let ty = if slice == 0 { element } else { ty };

        // A variable for rows takes each element as an assignment does.
        let own = match target {
            Target::Row(variable) => Some(Target::Places(vec![Place::Variable(*variable)])),
            Target::Places(_) => None,
        };
        let target = own.as_ref().unwrap_or(target);

        // Several variables take the fields of each row.
        let rows = match target {
            Target::Places(places) if places.len() > 1 && is_row(element) => fields(rows),
            _ => Rows::known([(String::new(), ty)].into_iter().collect(), rows),
        };
        self.each(label, target, rows, body).await
    }

    /// Slices go to arrays, elements to other variables.
    fn check_target(&self, target: &Target, slice: u32, dimensions: usize) -> SqlResult<()> {
        if slice as usize > dimensions {
            let message =
                format!("slice dimension ({slice}) is out of the valid range 0..{dimensions}");
            return Err(SqlError::new(sqlstate::ARRAY_SUBSCRIPT_ERROR, message));
        }
        let is_array = match target {
            Target::Places(places) => matches!(places.as_slice(), [Place::Variable(variable)]
                if types::element_of(types::base_oid(self.frame.slots[*variable].ty.oid)).is_some()),
            Target::Row(_) => false,
        };
        let message = match (slice > 0, is_array) {
            (true, false) => "FOREACH ... SLICE loop variable must be of an array type",
            (false, true) => "FOREACH loop variable must not be of an array type",
            _ => return Ok(()),
        };
        Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
    }
}

/// The parts of an array that have its last dimensions.
fn slices(array: &Array, dimensions: usize) -> Vec<Vec<Datum>> {
    let kept = &array.dimensions[array.dimensions.len() - dimensions..];
    let size: usize = kept.iter().map(|dimension| dimension.length as usize).product();
    let part = |values: &[Datum]| {
        let (element_oid, dimensions) = (array.element_oid, kept.to_vec());
        vec![Datum::Array(Array { element_oid, dimensions, values: values.to_vec() }.into())]
    };
    array.values.chunks(size.max(1)).map(part).collect()
}

/// Rows as values, taken apart.
fn fields(rows: Vec<Vec<Datum>>) -> Rows {
    let mut columns = columns::Columns::default();
    let mut out = Vec::with_capacity(rows.len());
    for value in rows.into_iter().flatten() {
        let Datum::Record(record) = value else {
            // NULL in place of a row makes all variables NULL.
            out.push(Vec::new());
            continue;
        };
        columns = columns::of_row(&record.row_type);
        out.push(record.values.clone());
    }
    Rows::known(columns, out)
}
