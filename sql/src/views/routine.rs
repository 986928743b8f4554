//! Functions as the catalog shows them, built in or a user's: their parameters, results and
//! definitions as text.

use super::describe::expression;
use crate::session::quote;
use crate::session::view::SessionView;
use catalog::{Function, FunctionKind};
use functions::postgres::{Proc, proc_by_oid};
use std::sync::Arc;
use types::{Oid, SqlType};

/// A function of any origin.
pub(crate) struct Routine {
    pub(super) name: String,
    /// The descriptor of a user's.
    pub(super) written: Option<Arc<Function>>,
    /// What PostgreSQL says of one of its own.
    pub(super) proc: Option<&'static Proc>,
    parameters: Vec<Parameter>,
    returns: Oid,
    returns_set: bool,
}

/// A parameter of any mode.
struct Parameter {
    name: String,
    /// As `proargmodes` has it: `i`, `o`, `b`, `v` or `t`.
    mode: char,
    ty: SqlType,
    default: Option<String>,
}

/// A function by its OID.
pub(crate) fn find(view: &SessionView, oid: Oid) -> Option<Routine> {
    match view.catalog.function(oid) {
        Some(function) => Some(Routine::from(function)),
        None => proc_by_oid(oid).map(Routine::from),
    }
}

impl From<&Arc<Function>> for Routine {
    fn from(function: &Arc<Function>) -> Routine {
        let parameters = function.parameters.iter().map(|parameter| Parameter {
            name: parameter.name.clone(),
            mode: parameter.mode.letter(),
            ty: parameter.ty,
            default: parameter.default.clone(),
        });
        Routine {
            name: function.name.to_string(),
            written: Some(function.clone()),
            proc: None,
            parameters: parameters.collect(),
            returns: function.returns,
            returns_set: function.returns_set,
        }
    }
}

impl From<&'static Proc> for Routine {
    fn from(proc: &'static Proc) -> Routine {
        // Defaults belong to the last parameters.
        let count = proc.arg_types.len();
        let first_default = count - proc.defaults.len().min(count);
        let input = |(at, ty): (usize, &Oid)| Parameter {
            name: proc.names.get(at).copied().unwrap_or_default().to_owned(),
            mode: if proc.variadic != 0 && at + 1 == count { 'v' } else { 'i' },
            ty: SqlType::new(*ty),
            // For a parameter before the first default this is a place behind the end of the list.
            default: proc.defaults.get(at.wrapping_sub(first_default)).cloned(),
        };

        // In PostgreSQL the columns of the result are OUT parameters.
        let output = |(name, ty): &(&str, Oid)| Parameter {
            name: (*name).to_owned(),
            mode: 'o',
            ty: SqlType::new(*ty),
            default: None,
        };
        let inputs = proc.arg_types.iter().enumerate().map(input);
        Routine {
            name: proc.name.to_owned(),
            written: None,
            proc: Some(proc),
            parameters: inputs.chain(proc.columns.iter().map(output)).collect(),
            returns: proc.returns,
            returns_set: proc.returns_set,
        }
    }
}

impl Routine {
    /// `a integer, OUT b text`, with defaults or without.
    pub(crate) fn arguments(&self, view: &SessionView, defaults: bool) -> String {
        // `t` are the columns of RETURNS TABLE, which belong to the result.
        let shown = self.parameters.iter().filter(|p| p.mode != 't').map(|parameter| {
            let mode = match parameter.mode {
                'o' => "OUT ",
                'b' => "INOUT ",
                'v' => "VARIADIC ",
                'i' if self.is_procedure() => "IN ",
                _ => "",
            };
            let mut out = format!("{mode}{}", parameter.shown(view));
            if let Some(default) = parameter.default.as_ref().filter(|_| defaults) {
                out.push_str(&format!(" DEFAULT {}", self.printed(view, default)));
            }
            out
        });
        shown.collect::<Vec<_>>().join(", ")
    }

    /// What stands behind RETURNS; `None` for procedures.
    pub(crate) fn result(&self, view: &SessionView) -> Option<String> {
        if self.is_procedure() {
            return None;
        }

        // The columns of RETURNS TABLE are kept as parameters.
        let columns: Vec<String> =
            self.parameters.iter().filter(|p| p.mode == 't').map(|p| p.shown(view)).collect();
        if !columns.is_empty() {
            return Some(format!("TABLE({})", columns.join(", ")));
        }
        let set = if self.returns_set { "SETOF " } else { "" };
        Some(format!("{set}{}", type_text(view, self.returns)))
    }

    /// The default of an input parameter, by its place from 1.
    pub(crate) fn default(&self, view: &SessionView, place: i64) -> Option<String> {
        let at = usize::try_from(place.checked_sub(1)?).ok()?;
        let default = self.parameters.get(at)?.default.as_ref();
        default.map(|default| self.printed(view, default))
    }

    /// A default as PostgreSQL prints it. Those of its own functions are kept so.
    fn printed(&self, view: &SessionView, default: &str) -> String {
        match self.written {
            Some(_) => expression(view, default, None, false),
            None => default.to_owned(),
        }
    }

    pub(super) fn is_procedure(&self) -> bool {
        self.written.as_ref().is_some_and(|f| f.kind == FunctionKind::Procedure)
    }

    /// `f(integer,text)`, with the schema in front where the search path leaves it out.
    pub(crate) fn signature(&self, view: &SessionView) -> String {
        let schema = self.schema_prefix(view).unwrap_or_default();
        let inputs = self.parameters.iter().filter(|p| matches!(p.mode, 'i' | 'b' | 'v'));
        let types: Vec<String> = inputs.map(|p| type_text(view, p.ty.oid)).collect();
        format!("{schema}{}({})", quote::identifier(&self.name), types.join(","))
    }

    /// `schema.` for a user's function that the search path leaves out.
    fn schema_prefix(&self, view: &SessionView) -> Option<String> {
        let hidden =
            self.written.as_ref().filter(|function| !view.path.contains(&function.schema))?;
        Some(format!("{}.", quote::identifier(&view.catalog.schema(hidden.schema)?.name)))
    }
}

impl Parameter {
    /// `name type`.
    fn shown(&self, view: &SessionView) -> String {
        let ty = type_text(view, self.ty.oid);
        match self.name.as_str() {
            "" => ty,
            name => format!("{} {ty}", quote::identifier(name)),
        }
    }
}

/// A type as it is written in this session: with its schema only where the search path leaves that out.
fn type_text(view: &SessionView, ty: Oid) -> String {
    view.type_name(ty).unwrap_or_else(|| types::sql_name(ty))
}
