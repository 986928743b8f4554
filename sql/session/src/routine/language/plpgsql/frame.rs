//! The variables of a call while it runs.

use super::elements::Elements;
use super::null_not_allowed;
use super::program::{Prepared, VariableUse};
use super::returns::Returned;
use super::row_value::{nulls, row_value, whole_row};
use crate::common::values::needs_no_cast;
use crate::routine::language::columns::{Collations, Columns};
use functions::{NoEnv, cast_value};
use grammar::plpgsql::{Place, Target, Variable, is_row};
use smallvec::SmallVec;
use std::collections::VecDeque;
use std::sync::Arc;
use types::cast::CastContext;
use types::{Array, Datum, RowType, Settings, SqlError, SqlResult, SqlType, cast, oid, sqlstate};

/// FOUND is the first variable of all code.
const FOUND: usize = 0;

/// What a record, or the operand of a CASE, knows of its value.
#[derive(Default)]
pub(super) struct Shape {
    /// The type that SQL sees: `r := NEW` makes it that of the table.
    pub held: Option<SqlType>,
    /// An operand has no other type than that.
    is_operand: bool,
    /// The fields that a record has even without a value: those of a trigger's table.
    pub row_type: Option<Arc<RowType>>,
    /// Those of the query that has given a record its row.
    pub collations: Collations,
    /// Of OLD and NEW: the values of [`SYSTEM_COLUMNS`].
    pub system: Option<Box<[Datum; 4]>>,
}

/// What OLD and NEW have beside their fields.
const SYSTEM_COLUMNS: [(&str, types::Oid); 4] =
    [("tableoid", oid::OID), ("ctid", oid::TID), ("xmin", oid::XID), ("xmax", oid::XID)];

pub(super) enum LoopState {
    /// The present number, the last one, and the step.
    Numbers([i32; 3]),
    Elements(Elements),
}

/// That of most code needs no memory of its own.
pub(super) struct Frame<'a> {
    pub variables: &'a [Variable],
    /// By the numbers of the variables. Formulas read them as their parameters.
    pub values: SmallVec<Datum, 16>,
    /// Of the few variables that have one.
    shapes: SmallVec<(usize, Shape), 2>,
    /// By the depth of their loops.
    loops: SmallVec<LoopState, 2>,
    /// The value of RETURN.
    pub returned: Returned,
    /// The rows of RETURN NEXT since the last pause.
    pub next_rows: VecDeque<Vec<Datum>>,
}

impl<'a> Frame<'a> {
    pub(super) fn new(variables: &'a [Variable]) -> Frame<'a> {
        let mut frame = Frame::unfilled(variables);
        frame.fill();
        frame
    }

    /// Needs [`Frame::fill`]. In two steps it is made where it stays, and not copied.
    #[inline(always)]
    pub(super) fn unfilled(variables: &'a [Variable]) -> Frame<'a> {
        Frame {
            variables,
            values: SmallVec::new(),
            shapes: SmallVec::new(),
            loops: SmallVec::new(),
            returned: (Datum::Null, SqlType::UNKNOWN),
            next_rows: VecDeque::new(),
        }
    }

    pub(super) fn fill(&mut self) {
        self.values.resize_with(self.variables.len(), || Datum::Null);
        self.set_found(false);
    }

    pub(super) fn value(&self, variable: usize) -> &Datum {
        &self.values[variable]
    }

    pub(super) fn set_text(&mut self, variable: usize, text: &str) {
        self.values[variable] = Datum::Text(text.into());
    }

    #[inline]
    pub(super) fn set_found(&mut self, found: bool) {
        self.values[FOUND] = Datum::Bool(found);
    }

    pub(super) fn shape(&self, variable: usize) -> Option<&Shape> {
        self.shapes.iter().find(|(own, _)| *own == variable).map(|(_, shape)| shape)
    }

    pub(super) fn shape_mut(&mut self, variable: usize) -> &mut Shape {
        let at = self.shapes.iter().position(|(own, _)| *own == variable).unwrap_or_else(|| {
            self.shapes.push((variable, Shape::default()));
            self.shapes.len() - 1
        });
        &mut self.shapes[at].1
    }

    /// The type of a variable.
    pub(super) fn ty(&self, variable: usize) -> SqlType {
        let operand = self.shape(variable).filter(|shape| shape.is_operand);
        operand.and_then(|shape| shape.held).unwrap_or(self.variables[variable].ty)
    }

    /// The type that SQL sees.
    pub(super) fn seen_type(&self, variable: usize) -> SqlType {
        self.shape(variable).and_then(|shape| shape.held).unwrap_or(self.variables[variable].ty)
    }

    /// The type of what code can assign to; `None` for a field that does not exist.
    #[inline]
    pub(super) fn type_of(&self, place: &Place) -> Option<SqlType> {
        match place {
            Place::Variable(variable) => Some(self.variables[*variable].ty),
            Place::Field(variable, name) => self.field(*variable, name).map(|(ty, _)| ty),
        }
    }

    /// The fields of a row that a variable holds or could hold.
    pub(super) fn row_type(&self, variable: usize) -> Option<Arc<RowType>> {
        if let Datum::Record(record) = &self.values[variable] {
            return Some(record.row_type.clone());
        }
        let kept = self.shape(variable).and_then(|shape| shape.row_type.clone());
        kept.or_else(|| types::fields_of(types::base_oid(self.ty(variable).oid)))
    }

    /// The type and value of one of these fields.
    fn field(&self, variable: usize, name: &str) -> Option<(SqlType, &Datum)> {
        let Datum::Record(record) = &self.values[variable] else {
            let row_type = self.row_type(variable)?;
            return Some((row_type.fields[row_type.position(name)?].ty, &Datum::Null));
        };
        let at = record.row_type.position(name)?;
        Some((record.row_type.fields[at].ty, record.values.get(at).unwrap_or(&Datum::Null)))
    }

    /// The type and value of a system column, if the variable has one of this name.
    pub(super) fn system_column(&self, variable: usize, name: &str) -> Option<(SqlType, &Datum)> {
        let mut columns = SYSTEM_COLUMNS.iter().zip(self.shape(variable)?.system.as_deref()?);
        columns
            .find(|((own, _), _)| *own == name)
            .map(|((_, ty), value)| (SqlType::new(*ty), value))
    }

    /// The value that SQL gets for a use of a variable; `None` if the plan was made for another type.
    pub(super) fn parameter(&self, used: &VariableUse) -> Option<Datum> {
        let variable = used.variable;
        let Some(name) = &used.field else {
            // A record can have other fields now than when the SQL was planned.
            let is_same = self.seen_type(variable) == used.ty
                && (self.ty(variable).oid != oid::RECORD
                    || self.row_type(variable) == used.row_type);
            return is_same.then(|| self.values[variable].clone());
        };

        let found = self.field(variable, name).or_else(|| self.system_column(variable, name));
        found.filter(|(ty, _)| *ty == used.ty).map(|(_, value)| value.clone())
    }

    /// Puts the values for all these uses into an empty list. False, with the list empty, if one has another type now.
    pub(super) fn parameters(&self, uses: &[VariableUse], out: &mut Vec<Datum>) -> bool {
        out.extend(uses.iter().map_while(|used| self.parameter(used)));
        let are_all = out.len() == uses.len();
        if !are_all {
            out.clear();
        }
        are_all
    }

    /// The array of a variable or field, to be changed; `None` if anything else holds it too.
    pub(super) fn unshared_array(&mut self, used: &VariableUse) -> Option<&mut Array> {
        let ty = self.variables[used.variable].ty;
        let value = match (&used.field, &mut self.values[used.variable]) {
            (None, value) => value,
            // A domain has conditions for the whole row.
            (Some(field), Datum::Record(record)) if types::domain_of(ty.oid).is_none() => {
                let at = record.row_type.position(field)?;
                Arc::get_mut(record)?.values.get_mut(at)?
            }
            _ => return None,
        };
        let Datum::Array(array) = value else { return None };
        Arc::get_mut(array)
    }

    pub(super) fn begin_loop(&mut self, depth: usize, state: LoopState) {
        self.loops.truncate(depth);
        self.loops.push(state);
    }

    #[inline]
    pub(super) fn numbers(&mut self, depth: usize) -> &mut [i32; 3] {
        let LoopState::Numbers(numbers) = &mut self.loops[depth] else {
            unreachable!("the first bound begins a loop over numbers");
        };
        numbers
    }

    pub(super) fn elements(&mut self, depth: usize) -> &mut Elements {
        let LoopState::Elements(elements) = &mut self.loops[depth] else {
            unreachable!("the array begins a loop over elements");
        };
        elements
    }

    /// A variable without a first value begins. In a loop it has that of the last round until now.
    pub(super) fn declare(&mut self, number: usize, settings: &Settings) -> SqlResult<()> {
        let (variable, place) = (&self.variables[number], Place::Variable(number));
        self.values[number] = Datum::Null;
        self.shapes.retain(|(own, _)| *own != number);
        match &variable.cursor {
            // Until PostgreSQL 15 a bound cursor is called as its variable. Later OPEN chooses a name.
            Some(_) if settings.version.is_18() => Ok(()),
            Some(_) => {
                let name = Datum::Text(variable.name.as_str().into());
                self.assign(&place, name, SqlType::TEXT, settings)
            }
            None if types::domain_of(variable.ty.oid).is_none() => Ok(()),
            // The domain may refuse NULL, which the assignment finds out.
            None => self.assign(&place, Datum::Null, SqlType::UNKNOWN, settings),
        }
    }

    pub(super) fn set_operand(&mut self, variable: usize, value: Datum, ty: SqlType) {
        self.values[variable] = value;
        let shape = self.shape_mut(variable);
        (shape.held, shape.is_operand) = (Some(ty), true);
    }

    /// Gives a variable, or a field of one, a new value.
    #[inline(always)]
    pub(super) fn assign(
        &mut self,
        place: &Place,
        value: Datum,
        from: SqlType,
        settings: &Settings,
    ) -> SqlResult<()> {
        let number = match place {
            Place::Variable(number) => *number,
            Place::Field(number, name) => {
                return self.assign_field((*number, name), value, from, settings);
            }
        };

        // Most values have the type of their variable, and nothing is to be checked.
        let to = self.variables[number].ty;
        if needs_no_cast(from, to) && to.oid != oid::RECORD && !matches!(value, Datum::Null) {
            self.values[number] = value;
            return Ok(());
        }
        self.convert_and_assign(number, value, from, settings)
    }

    fn convert_and_assign(
        &mut self,
        number: usize,
        value: Datum,
        from: SqlType,
        settings: &Settings,
    ) -> SqlResult<()> {
        let variable = &self.variables[number];
        let value = match is_row(variable.ty) {
            true => row_value(value, from, variable.ty, settings)?,
            false => converted(value, from, variable.ty, settings)?,
        };
        if variable.is_not_null && matches!(value, Datum::Null) {
            return Err(null_value(&variable.name));
        }

        // A record goes on with the type of the row, by which a function or EXECUTE knows its fields.
        if variable.ty.oid == oid::RECORD {
            let is_named =
                matches!(value, Datum::Record(_)) && types::fields_of(from.oid).is_some();
            let shape = self.shape_mut(number);
            shape.held = is_named.then(|| SqlType::new(from.oid));
            shape.collations = Collations::default();
        }
        self.values[number] = value;
        Ok(())
    }

    /// A record that was just assigned takes the collations of the value's fields.
    #[inline]
    pub(super) fn collate_record(&mut self, place: &Place, value: &Prepared) {
        if let Place::Variable(variable) = place
            && self.variables[*variable].ty.oid == oid::RECORD
            && let Some([field]) = value.planned.fields.as_deref()
        {
            self.shape_mut(*variable).collations = Collations::new(&field.field_collations);
        }
    }

    /// Stores a row where INTO or a loop says; NULLs without one.
    pub(super) fn assign_row(
        &mut self,
        target: &Target,
        columns: &Columns,
        row: Option<Vec<Datum>>,
        settings: &Settings,
    ) -> SqlResult<()> {
        match target {
            Target::Row(variable) => {
                // A record gets the columns as its fields. A row type keeps its own fields.
                let ty = self.variables[*variable].ty;
                let (value, from) = whole_row(ty, columns, row, settings)?;
                self.assign(&Place::Variable(*variable), value, from, settings)?;
                if ty.oid == oid::RECORD {
                    self.shape_mut(*variable).collations = columns.collations.clone();
                }
                Ok(())
            }
            Target::Places(places) => {
                let mut values = row.unwrap_or_default().into_iter();

                // Places without a column become NULL, as in PostgreSQL.
                for (at, place) in places.iter().enumerate() {
                    let from = columns.get(at).map_or(SqlType::UNKNOWN, |(_, ty)| *ty);
                    let value = values.next().unwrap_or(Datum::Null);
                    self.assign(place, value, from, settings)?;
                }
                Ok(())
            }
        }
    }

    fn assign_field(
        &mut self,
        (number, name): (usize, &str),
        value: Datum,
        from: SqlType,
        settings: &Settings,
    ) -> SqlResult<()> {
        let variable = &self.variables[number];

        // A domain has conditions for the whole row. If it breaks them, a handler finds the old one.
        let before = types::domain_of(variable.ty.oid).map(|_| self.values[number].clone());

        // A row without a value is one of NULLs.
        let mut record = match std::mem::replace(&mut self.values[number], Datum::Null) {
            Datum::Record(record) => record,
            _ => match self.row_type(number) {
                Some(row_type) => Arc::new(nulls(row_type)),
                None => return Err(not_assigned(&variable.name)),
            },
        };

        let result = match record.row_type.position(name) {
            Some(at) => {
                let ty = record.row_type.fields[at].ty;
                converted(value, from, ty, settings)
                    .map(|value| Arc::make_mut(&mut record).values[at] = value)
            }
            None => Err(no_field(&variable.name, name)),
        };

        // The record goes back to its place even if the field could not be set.
        let held = &mut self.values[number];
        *held = Datum::Record(record);
        result?;

        if let Some(before) = before {
            let whole = std::mem::replace(held, before);
            *held = cast::cast(whole, types::base_type(variable.ty), variable.ty, false, settings)?;
        }
        Ok(())
    }
}

/// A value as another type holds it. Assignments in code convert through text where SQL has no cast.
#[inline(always)]
pub(super) fn converted(
    value: Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    // A domain may refuse NULL, even one that comes from the same domain.
    let is_checked = matches!(value, Datum::Null) && types::domain_of(to.oid).is_some();
    if needs_no_cast(from, to) && !is_checked {
        Ok(value)
    } else {
        convert(value, from, to, settings)
    }
}

fn convert(value: Datum, from: SqlType, to: SqlType, settings: &Settings) -> SqlResult<Datum> {
    if to.oid == oid::UNKNOWN || (to.oid == oid::RECORD && is_row(from)) {
        return Ok(value);
    }

    // A row becomes a value of another kind by way of its text, and so does what SQL converts only by a written
    // cast: `true` is no integer.
    let is_written = cast::context(from.oid, to.oid) == Some(CastContext::Explicit);
    let is_other = matches!(value, Datum::Record(_)) && !is_row(to);
    if is_other || is_written && !matches!(value, Datum::Null) {
        let text = Datum::Text(types::text::to_string(&value, from, settings).into());
        return cast_value(text, (SqlType::UNKNOWN, to), false, settings, &NoEnv);
    }
    cast_value(value, (from, to), false, settings, &NoEnv)
}

/// The error for NULL in a variable that is declared NOT NULL.
pub(super) fn null_value(name: &str) -> SqlError {
    let message = format!("null value cannot be assigned to variable \"{name}\" declared NOT NULL");
    null_not_allowed(message)
}

pub(super) fn not_assigned(name: &str) -> SqlError {
    let message = format!("record \"{name}\" is not assigned yet");
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
        .with_detail("The tuple structure of a not-yet-assigned record is indeterminate.")
}

pub(super) fn no_field(record: &str, field: &str) -> SqlError {
    let message = format!("record \"{record}\" has no field \"{field}\"");
    SqlError::new(sqlstate::UNDEFINED_COLUMN, message)
}
