//! The function that a cast calls.

use super::invalid;
use crate::ddl::Ddl;
use catalog::{Function, Oid};
use functions::postgres::recorded;
use grammar::utility::CastMethod;
use grammar::utility::function::RoutineKind;
use std::sync::Arc;
use types::{SqlResult, SqlType, oid};

impl Ddl<'_> {
    /// The function that a cast calls, if it calls one.
    pub(super) fn called_by(
        &mut self,
        method: &CastMethod,
        source: Oid,
        target: Oid,
    ) -> SqlResult<Option<Arc<Function>>> {
        let called = match method {
            CastMethod::Function(name) => Some(self.function_named(RoutineKind::Function, name)?),
            CastMethod::Text | CastMethod::Same => None,
        };
        if let Some(called) = &called {
            check_function(called, source, target)?;
        }

        // Only a function that is told the length can have something to do then.
        let is_told_length = called.as_ref().is_some_and(|f| f.argument_types().len() > 1);
        if source == target && !is_told_length {
            return Err(invalid("source data type and target data type are the same"));
        }
        Ok(called)
    }
}

/// What a function of a cast takes: the value, and on request the type modifier of the target and whether the
/// cast was written.
fn check_function(function: &Function, source: Oid, target: Oid) -> SqlResult<()> {
    let types = function.argument_types();
    let (Some(value), true) = (types.first(), types.len() <= 3) else {
        return Err(invalid("cast function must take one to three arguments"));
    };

    // The value itself, its type modifier, and whether the cast is explicit.
    if !is_binary_coercible(source, *value) {
        return Err(invalid(
            "argument of cast function must match or be binary-coercible from source data type",
        ));
    }
    if types.get(1).is_some_and(|ty| *ty != oid::INT4) {
        return Err(invalid("second argument of cast function must be type integer"));
    }
    if types.get(2).is_some_and(|ty| *ty != oid::BOOL) {
        return Err(invalid("third argument of cast function must be type boolean"));
    }

    if !is_binary_coercible(function.returns, target) {
        return Err(invalid(
            "return data type of cast function must match or be binary-coercible to target data type",
        ));
    }
    match function.returns_set {
        true => Err(invalid("cast function must not return a set")),
        false => Ok(()),
    }
}

/// Whether values of one type can be taken for those of another one without a conversion.
pub(in crate::ddl) fn is_binary_coercible(from: Oid, to: Oid) -> bool {
    let base = types::plain_type(SqlType::new(from)).oid;
    from == to || base == to || to == oid::ANYELEMENT || is_relabelled_anywhere(base, to)
}

/// Whether PostgreSQL has a cast between the types that changes no value and goes without saying.
fn is_relabelled_anywhere(source: Oid, target: Oid) -> bool {
    let Some(mut casts) = recorded("pg_cast") else { return false };
    let wanted = [
        (casts.column("castsource"), source.to_string()),
        (casts.column("casttarget"), target.to_string()),
        (casts.column("castmethod"), "b".to_owned()),
        (casts.column("castcontext"), "i".to_owned()),
    ];
    casts.any(|cast| {
        let is = |(at, value): &(Option<usize>, String)| {
            at.and_then(|at| cast.get(at)?.as_deref()) == Some(value.as_str())
        };
        wanted.iter().all(is)
    })
}
