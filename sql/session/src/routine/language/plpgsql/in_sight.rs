//! The variables that an expression or a statement of SQL sees.

use super::frame::{Frame, no_field, not_assigned};
use super::program::VariableUse;
use crate::routine::language::columns::Collations;
use crate::state::inputs::VariableValues;
use binder::{Variable, Variables};
use grammar::plpgsql::{Conflict, Names, Place, is_row};
use parking_lot::Mutex;
use types::{Datum, SqlResult, oid};

/// In front of a variable's number; no name begins like this.
const PLACE: &str = "\u{1}";

/// The variables in sight of a piece of SQL, as the binder asks for them. Remembers those it names.
pub(super) struct VariableScope<'a> {
    pub names: &'a Names,
    pub frame: &'a Frame<'a>,
    pub on_conflict: Conflict,
    pub(super) used: Mutex<Vec<VariableUse>>,
}

impl<'a> VariableScope<'a> {
    pub(super) fn new(
        names: &'a Names,
        frame: &'a Frame<'a>,
        on_conflict: Conflict,
    ) -> VariableScope<'a> {
        VariableScope { names, frame, on_conflict, used: Mutex::default() }
    }

    /// Names by which the binder finds a place, whatever else has the variable's name.
    pub(super) fn path_of(&self, place: &Place) -> Vec<String> {
        let number = format!("{PLACE}{}", place.variable());
        match place {
            Place::Variable(_) => vec![number],
            Place::Field(_, field) => vec![number, field.clone()],
        }
    }

    /// What the parameters are, in their order.
    pub(super) fn used(self) -> Vec<VariableUse> {
        self.used.into_inner()
    }

    pub(super) fn number(&self, used: VariableUse) -> usize {
        let mut all = self.used.lock();
        let known = all.iter().position(|known| *known == used);
        known.unwrap_or_else(|| {
            all.push(used);
            all.len() - 1
        })
    }
}

impl Variables for VariableScope<'_> {
    fn find(&self, names: &[String]) -> SqlResult<Option<Variable>> {
        // A place that the code assigns to is named by its number: see [`VariableScope::path_of`].
        let placed = names.first().and_then(|name| name.strip_prefix(PLACE)?.parse().ok());
        let found = placed.map(|number| (number, 1)).or_else(|| self.names.find(names));
        let Some((variable, taken)) = found else { return Ok(None) };
        let ty = self.frame.ty(variable);
        if !is_row(ty) {
            let row_type = None;
            let used = VariableUse { variable, field: None, ty, row_type };
            let parameter = self.number(used);
            let collation = self.frame.variables[variable].collation;
            return Ok(Some(Variable {
                parameter,
                ty,
                row_type: None,
                names: taken,
                collation,
                field_collations: Vec::new(),
                field_of: None,
            }));
        }

        let name = &self.frame.variables[variable].name;
        let row_type = self.frame.row_type(variable);
        let collations = self.frame.shape(variable).map(|shape| &shape.collations);
        let Some(field) = names.get(taken) else {
            // A record that was not assigned yet is NULL.
            let kept = row_type.clone().filter(|_| ty.oid == oid::RECORD);
            let ty = self.frame.seen_type(variable);
            let used = VariableUse { variable, field: None, ty, row_type: kept };
            let parameter = self.number(used);
            return Ok(Some(Variable {
                parameter,
                ty,
                row_type,
                names: taken,
                collation: 0,
                field_collations: collations.map(Collations::to_vec).unwrap_or_default(),
                field_of: None,
            }));
        };

        // The plan gets this field alone, not the whole row.
        let row_type = row_type.ok_or_else(|| not_assigned(name))?;
        let at = row_type.position(field);
        let ty = at
            .map(|at| row_type.fields[at].ty)
            .or_else(|| Some(self.frame.system_column(variable, field)?.0));
        let ty = ty.ok_or_else(|| no_field(name, field))?;
        let used = VariableUse { variable, field: Some(field.clone()), ty, row_type: None };
        let parameter = self.number(used);

        let collation = at.zip(collations).map_or(0, |(at, all)| all.of(at));
        let field_of = at.map(|at| (self.frame.seen_type(variable).oid, at));
        Ok(Some(Variable {
            parameter,
            ty,
            row_type: None,
            names: taken + 1,
            collation,
            field_collations: Vec::new(),
            field_of,
        }))
    }

    fn prefers_variables(&self) -> Option<bool> {
        match self.on_conflict {
            Conflict::Error => None,
            Conflict::Variable => Some(true),
            Conflict::Column => Some(false),
        }
    }
}

impl VariableValues for VariableScope<'_> {
    fn values(&self) -> Vec<Datum> {
        self.used.lock().iter().map_while(|used| self.frame.parameter(used)).collect()
    }
}
