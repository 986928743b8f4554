//! The variables of a call while it runs.

use super::null_not_allowed;
use super::program::VariableUse;
use super::row_value::{nulls, row_value, whole_row};
use crate::common::sink::Field;
use crate::common::values::needs_no_cast;
use crate::routine::language::columns::{Collations, Columns};
use functions::{NoEnv, cast_value};
use grammar::plpgsql::{Code, Place, Target, is_row};
use std::sync::Arc;
use types::cast::CastContext;
use types::{Array, Datum, RowType, Settings, SqlError, SqlResult, SqlType, cast, oid, sqlstate};

/// A variable's type and value.
#[derive(Clone)]
pub(super) struct Slot {
    pub ty: SqlType,
    pub value: Datum,
    /// The fields that a record has even without a value: those of a trigger's table.
    pub row_type: Option<Arc<RowType>>,
    /// The named type of the row that a record holds: `r := NEW` makes it that of the table.
    pub held: Option<SqlType>,
    /// Those of the query that has given a record its row.
    pub collations: Collations,
    /// Of OLD and NEW: the values of [`SYSTEM_COLUMNS`].
    pub system: Option<Box<[Datum; 4]>>,
}

/// What OLD and NEW have beside their fields.
const SYSTEM_COLUMNS: [(&str, types::Oid); 4] =
    [("tableoid", oid::OID), ("ctid", oid::TID), ("xmin", oid::XID), ("xmax", oid::XID)];

/// All variables by their numbers.
pub(super) struct Frame {
    pub slots: Vec<Slot>,
}

impl Slot {
    fn null(ty: SqlType) -> Slot {
        Slot {
            ty,
            value: Datum::Null,
            row_type: None,
            held: None,
            collations: Collations::default(),
            system: None,
        }
    }

    /// The type and value of a system column, if it has one of this name.
    pub(super) fn system_column(&self, name: &str) -> Option<(SqlType, &Datum)> {
        let mut columns = SYSTEM_COLUMNS.iter().zip(self.system.as_deref()?);
        columns
            .find(|((own, _), _)| *own == name)
            .map(|((_, ty), value)| (SqlType::new(*ty), value))
    }

    /// The type that SQL sees.
    pub(super) fn seen_type(&self) -> SqlType {
        self.held.unwrap_or(self.ty)
    }

    /// The fields of a row that it holds or could hold.
    pub(super) fn fields(&self) -> Option<Arc<RowType>> {
        match &self.value {
            Datum::Record(record) => Some(record.row_type.clone()),
            _ => {
                let own = || types::fields_of(types::base_oid(self.ty.oid));
                self.row_type.clone().or_else(own)
            }
        }
    }
}

impl Frame {
    pub(super) fn new(code: &Code) -> Frame {
        Frame { slots: code.variables.iter().map(|variable| Slot::null(variable.ty)).collect() }
    }

    pub(super) fn value(&self, variable: usize) -> &Datum {
        &self.slots[variable].value
    }

    pub(super) fn set_text(&mut self, variable: usize, text: &str) {
        self.slots[variable].value = Datum::Text(text.into());
    }

    /// The fields of a row that a variable holds or could hold.
    pub(super) fn row_type(&self, variable: usize) -> Option<Arc<RowType>> {
        self.slots[variable].fields()
    }

    /// The value that SQL gets for a use of a variable; `None` if the plan was made for another type.
    pub(super) fn parameter(&self, used: &VariableUse) -> Option<Datum> {
        let slot = &self.slots[used.variable];
        let Some(field) = &used.field else {
            // A record can have other fields now than when the SQL was planned.
            let is_same = slot.seen_type() == used.ty
                && (slot.ty.oid != oid::RECORD || self.row_type(used.variable) == used.row_type);
            return is_same.then(|| slot.value.clone());
        };

        let row_type = self.row_type(used.variable)?;
        let Some(at) = row_type.position(field) else {
            return slot
                .system_column(field)
                .filter(|(ty, _)| *ty == used.ty)
                .map(|(_, value)| value.clone());
        };
        let is_same = row_type.fields[at].ty == used.ty;
        is_same.then(|| match &slot.value {
            Datum::Record(record) => record.values.get(at).cloned().unwrap_or(Datum::Null),
            _ => Datum::Null,
        })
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
        let slot = &mut self.slots[used.variable];
        let value = match (&used.field, &mut slot.value) {
            (None, value) => value,
            // A domain has conditions for the whole row.
            (Some(field), Datum::Record(record)) if types::domain_of(slot.ty.oid).is_none() => {
                let at = record.row_type.position(field)?;
                Arc::get_mut(record)?.values.get_mut(at)?
            }
            _ => return None,
        };
        let Datum::Array(array) = value else { return None };
        Arc::get_mut(array)
    }

    /// Gives a variable, or a field of one, a new value.
    pub(super) fn assign(
        &mut self,
        code: &Code,
        place: &Place,
        value: Datum,
        from: SqlType,
        settings: &Settings,
    ) -> SqlResult<()> {
        let variable = &code.variables[place.variable()];
        let slot = &mut self.slots[place.variable()];
        let Place::Field(_, name) = place else {
            let value = match is_row(slot.ty) {
                true => row_value(value, from, slot.ty, settings)?,
                false => converted(value, from, slot.ty, settings)?,
            };

            if variable.is_not_null && matches!(value, Datum::Null) {
                return Err(null_value(&variable.name));
            }

            // A record goes on with the type of the row, by which a function or EXECUTE knows its fields.
            let is_named = slot.ty.oid == oid::RECORD && types::fields_of(from.oid).is_some();
            let holds_row = matches!(value, Datum::Record(_));
            slot.held = (is_named && holds_row).then(|| SqlType::new(from.oid));
            slot.collations = Collations::default();
            slot.value = value;
            return Ok(());
        };

        assign_field(slot, &variable.name, name, value, from, settings)
    }

    /// A record that was just assigned takes the collations of the value's fields.
    pub(super) fn collate_record(&mut self, place: &Place, value: &Field) {
        if let Place::Variable(variable) = place
            && !value.field_collations.is_empty()
            && self.slots[*variable].ty.oid == oid::RECORD
        {
            self.slots[*variable].collations = Collations::new(&value.field_collations);
        }
    }

    /// Stores a row where INTO or a loop says; NULLs without one.
    pub(super) fn assign_row(
        &mut self,
        code: &Code,
        target: &Target,
        columns: &Columns,
        row: Option<Vec<Datum>>,
        settings: &Settings,
    ) -> SqlResult<()> {
        match target {
            Target::Row(variable) => {
                // A record gets the columns as its fields. A row type keeps its own fields.
                let (value, from) = whole_row(self.slots[*variable].ty, columns, row, settings)?;
                self.assign(code, &Place::Variable(*variable), value, from, settings)?;
                if self.slots[*variable].ty.oid == oid::RECORD {
                    self.slots[*variable].collations = columns.collations.clone();
                }
                Ok(())
            }
            Target::Places(places) => {
                let mut values = row.unwrap_or_default().into_iter();

                // Places without a column become NULL, as in PostgreSQL.
                for (at, place) in places.iter().enumerate() {
                    let from = columns.get(at).map_or(SqlType::UNKNOWN, |(_, ty)| *ty);
                    let value = values.next().unwrap_or(Datum::Null);
                    self.assign(code, place, value, from, settings)?;
                }
                Ok(())
            }
        }
    }
}

fn assign_field(
    slot: &mut Slot,
    variable: &str,
    name: &str,
    value: Datum,
    from: SqlType,
    settings: &Settings,
) -> SqlResult<()> {
    // A domain has conditions for the whole row. If it breaks them, a handler finds the old one.
    let before = types::domain_of(slot.ty.oid).map(|_| slot.value.clone());

    // A row without a value is one of NULLs.
    let mut record = match std::mem::replace(&mut slot.value, Datum::Null) {
        Datum::Record(record) => record,
        _ => match slot.fields() {
            Some(row_type) => Arc::new(nulls(row_type)),
            None => return Err(not_assigned(variable)),
        },
    };

    let result = match record.row_type.position(name) {
        Some(at) => {
            let ty = record.row_type.fields[at].ty;
            converted(value, from, ty, settings)
                .map(|value| Arc::make_mut(&mut record).values[at] = value)
        }
        None => Err(no_field(variable, name)),
    };

    // The record goes back to its place even if the field could not be set.
    slot.value = Datum::Record(record);
    result?;

    if let Some(before) = before {
        let whole = std::mem::replace(&mut slot.value, before);
        slot.value = cast::cast(whole, types::base_type(slot.ty), slot.ty, false, settings)?;
    }
    Ok(())
}

/// A value as another type holds it. Assignments in code convert through text where SQL has no cast.
pub(super) fn converted(
    value: Datum,
    from: SqlType,
    to: SqlType,
    settings: &Settings,
) -> SqlResult<Datum> {
    // A domain may refuse NULL, even one that comes from the same domain.
    let is_checked = matches!(value, Datum::Null) && types::domain_of(to.oid).is_some();
    if needs_no_cast(from, to) && !is_checked {
        return Ok(value);
    }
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
