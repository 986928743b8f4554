//! The functions that an aggregate is made of.

use super::Ddl;
use super::aggregate::unsupported;
use crate::ddl::cast::is_binary_coercible;
use crate::ddl::schema::{reaches_built_in, searched_schemas};
use crate::ddl::type_kinds::{is_pseudo_type, is_string_type, type_list};
use crate::depend::FUNCTION;
use binder::{can_coerce, returned};
use catalog::{Dependency, Oid};
use functions::postgres::procs;
use grammar::function_reference;
use sqlparser::ast::ObjectName;
use types::cast::CastContext;
use types::{BUILT_IN_MAX, SqlError, SqlResult, SqlType, oid, sqlstate};

/// Built-in functions cannot be dropped, so only those of users are noted.
pub(super) fn needs_of_parts(step: &Part, last: Option<&Part>) -> Vec<Dependency> {
    let parts = [Some(step), last].into_iter().flatten();
    let of_users = parts.map(|part| part.oid).filter(|oid| *oid > BUILT_IN_MAX);
    of_users.map(|oid| Dependency::on(FUNCTION, oid)).collect()
}

impl Ddl<'_> {
    /// The functions of this name with their arguments and results: those of users, then PostgreSQL's.
    fn candidates(&mut self, name: &ObjectName) -> Vec<(Oid, Vec<Oid>, Oid)> {
        let view = self.view();
        let Ok((schema, simple)) = self.qualified(name) else { return Vec::new() };
        let schemas = searched_schemas(&view, schema.as_deref());
        let written =
            schemas.iter().flat_map(|schema| view.catalog.functions_named(*schema, &simple));
        let written = written.map(|found| (found.oid, found.argument_types(), found.returns));

        let is_builtin = reaches_built_in(schema.as_deref());
        let named = procs().iter().filter(|proc| is_builtin && proc.name == simple);
        written.chain(named.map(|proc| (proc.oid, proc.arg_types.to_vec(), proc.returns))).collect()
    }

    /// A polymorphic function that takes these arguments, and what it returns then.
    fn general_function(
        &mut self,
        name: &ObjectName,
        arguments: &[Oid],
        missing: SqlError,
    ) -> SqlResult<(Oid, Oid)> {
        let candidates = self.candidates(name);
        for (oid, declared, returns) in &candidates {
            let Some(returns) = returned(declared, *returns, arguments) else { continue };

            // Values of one row would have to be converted to a common type.
            let common = returned(declared, oid::ANYCOMPATIBLE, arguments);
            let mut pairs = declared.iter().zip(arguments);
            if pairs.any(|(to, from)| *to == oid::ANYCOMPATIBLE && common != Some(*from)) {
                return Err(needs_conversion(name, arguments));
            }
            return Ok((*oid, returns));
        }

        // Values of a domain are values of the type below it, and those of `varchar` are texts.
        let plain: Vec<Oid> =
            arguments.iter().map(|ty| types::plain_type(SqlType::new(*ty)).oid).collect();
        let takes_as_they_are = |(_, declared, _): &&(Oid, Vec<Oid>, Oid)| {
            fits(arguments, declared, is_binary_coercible)
        };
        let exact = candidates.iter().find(|(_, declared, _)| *declared == plain);
        if let Some((oid, _, returns)) = exact.or_else(|| candidates.iter().find(takes_as_they_are))
        {
            return Ok((*oid, *returns));
        }

        // A function that fits after a conversion has another error than a missing one.
        let takes = |(_, declared, _): &(Oid, Vec<Oid>, Oid)| {
            fits(arguments, declared, |from, to| can_coerce(from, to, CastContext::Implicit))
        };
        Err(if candidates.iter().any(takes) { needs_conversion(name, arguments) } else { missing })
    }

    /// A function that the aggregate is made of.
    pub(super) fn part(&mut self, name: &ObjectName, arguments: &[Oid]) -> SqlResult<Part> {
        let (oid, returns) = match self.function_of(name, arguments) {
            Ok(found) => found,
            Err(missing) => self.general_function(name, arguments, missing)?,
        };
        let view = self.view();
        let (name, is_strict, returns) = match view.catalog.function(oid) {
            Some(function) => (function.name.clone(), function.is_strict, returns),
            None => match functions::function_by_oid(oid) {
                Some(function) => (function.name.to_owned(), function.strict, returns),
                None => return Err(unsupported(&format!("the function {name}"))),
            },
        };
        // A polymorphic function returns what it is given.
        let is_general = returns == oid::ANYELEMENT;
        let returns = if is_general { arguments[0] } else { returns };
        Ok(Part { oid, name, returns, is_strict })
    }
}

/// Whether a function without polymorphic parameters takes the arguments, if these can be
/// converted.
fn fits(arguments: &[Oid], declared: &[Oid], converts: impl Fn(Oid, Oid) -> bool) -> bool {
    let mut pairs = arguments.iter().zip(declared);
    declared.len() == arguments.len()
        && !declared.iter().any(|ty| is_pseudo_type(*ty))
        && pairs.all(|(from, to)| converts(*from, *to))
}

pub(super) struct Part {
    pub(super) oid: Oid,
    pub(super) name: String,
    pub(super) returns: Oid,
    pub(super) is_strict: bool,
}

impl Part {
    /// The function as the body names it.
    pub(super) fn reference(&self) -> String {
        function_reference(self.oid, &self.name)
    }
}

/// Values of these types are stored alike.
pub(super) fn are_texts(a: Oid, b: Oid) -> bool {
    is_string_type(a) && is_string_type(b)
}

/// The error for a function that takes the arguments only after a conversion.
fn needs_conversion(name: &ObjectName, arguments: &[Oid]) -> SqlError {
    let arguments = type_list(arguments);
    let message = format!("function {name}({arguments}) requires run-time type coercion");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}
