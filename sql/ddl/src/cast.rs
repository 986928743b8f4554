//! CREATE CAST and DROP CAST.

use super::type_kinds::is_string_type;
use super::{Ddl, is_missing};
use binder::written_type;
use catalog::{Cast, CastApplies, Function, Header, Oid};
use functions::postgres::has_cast;
use grammar::utility::function::RoutineKind;
use grammar::utility::{CastMethod, CastTypes, CastUse};
use sql::access::refused;
use sql::depend::{Address, CAST};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, SqlType, oid, sqlstate};

impl Ddl<'_> {
    /// A cast changes how a type behaves, so its maker has to own one of the two.
    fn need_one_of(&mut self, source: Oid, target: Oid) -> SqlResult<()> {
        let view = self.view();
        let owns = |ty: &Oid| owns_type(&view, *ty);
        if view.is_superuser || self.is_built_in_script() || [source, target].iter().any(owns) {
            return Ok(());
        }
        let (source, target) = (types::sql_name(source), types::sql_name(target));
        Err(refused(format!("must be owner of type {source} or type {target}")))
    }

    pub(super) async fn create_cast(
        &mut self,
        types: &CastTypes,
        method: &CastMethod,
        applies: CastUse,
    ) -> SqlResult<()> {
        let (source, target) = self.types_of(types)?;
        self.need_one_of(source, target)?;

        // Besides owning one of the types, the role needs USAGE on both.
        [source, target].iter().try_for_each(|ty| self.view().need_type(*ty))?;

        self.warn_of_domains(source, target);

        let called = self.called_by(method, source, target)?;

        self.check_cast_is_new(source, target)?;

        let function = match method {
            // Function 0 stands for a conversion by way of the text.
            CastMethod::Text => 0,
            // The types of extensions bring the code of these casts along.
            CastMethod::Same if self.is_built_in_script() => 0,
            CastMethod::Same => {
                self.check_relabel(source, target)?;
                0
            }
            CastMethod::Function(_) => called.map_or(0, |called| called.oid),
        };

        // A cast has no name and no schema: its two types identify it.
        let cast = Cast {
            header: Header::new(self.new_oid().await?, 0, String::new()),
            database: self.shared.database,
            source,
            target,
            function,
            is_relabel: matches!(method, CastMethod::Same),
            applies: match applies {
                CastUse::Explicit => CastApplies::WhenWritten,
                CastUse::Assignment => CastApplies::InAssignments,
                CastUse::Implicit => CastApplies::Everywhere,
            },
            ..Cast::default()
        };
        self.create(cast.into()).await
    }

    fn check_cast_is_new(&mut self, source: Oid, target: Oid) -> SqlResult<()> {
        let database = self.shared.database;
        let is_there = self.view().catalog.cast(database, source, target).is_some();

        // Built-in casts have no descriptors, so the catalog does not list them.
        if is_there || types::cast::in_catalog(source, target).is_some() {
            let message = format!("{} already exists", described(source, target));
            return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
        }
        Ok(())
    }

    /// The casts of a domain are those of its base type.
    fn warn_of_domains(&self, source: Oid, target: Oid) {
        let is_domain = |ty: Oid| types::domain_of(ty).is_some();
        let which = match (is_domain(source), is_domain(target)) {
            (true, _) => "source",
            (_, true) => "target",
            _ => return,
        };
        let message = format!("cast will be ignored because the {which} data type is a domain");
        self.warn(sqlstate::WRONG_OBJECT_TYPE, message);
    }

    /// WITHOUT FUNCTION: values of both types have to have the same form.
    fn check_relabel(&mut self, source: Oid, target: Oid) -> SqlResult<()> {
        // A wrong cast of this kind can crash PostgreSQL's server, so it asks for a superuser.
        if !self.view().is_superuser {
            return Err(refused("must be superuser to create a cast WITHOUT FUNCTION"));
        }
        if !have_same_layout(source, target) {
            return Err(invalid("source and target data types are not physically compatible"));
        }

        // PostgreSQL compares the layouts alone. Here the bytes also have to mean the same in both
        // types.
        let is_own = [source, target].iter().any(|ty| types::own_base_type(*ty).is_some());
        match is_own && have_same_form(source, target) {
            true => Ok(()),
            false => {
                let message = "this cast WITHOUT FUNCTION is not supported";
                Err(SqlError::not_supported(message).with_hint("Use WITH INOUT."))
            }
        }
    }

    pub(super) async fn drop_cast(
        &mut self,
        types: &CastTypes,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let found = match self.cast_of(types) {
            Ok(found) => found,
            // IF EXISTS covers types that do not exist, too.
            Err(error) if is_missing(&error) => return self.skip_if_exists(error, if_exists),
            Err(error) => return Err(error),
        };
        self.view().need_owner(found.oid)?;
        self.drop_with_dependents(&[Address::new(CAST, found.oid)], cascade).await
    }

    /// An existing cast of a user.
    pub(super) fn cast_of(&mut self, types: &CastTypes) -> SqlResult<Arc<Cast>> {
        let (source, target) = self.types_of(types)?;
        let found = self.view().catalog.cast(self.shared.database, source, target).cloned();
        found.ok_or_else(|| {
            let message = format!("{} does not exist", described(source, target));
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })
    }

    fn types_of(&mut self, types: &CastTypes) -> SqlResult<(Oid, Oid)> {
        let view = self.view();
        let (source, target) =
            (written_type(&types.source, &*view)?, written_type(&types.target, &*view)?);
        Ok((source.oid, target.oid))
    }
}

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message)
}

/// False for built-in types, which have no descriptor with an owner.
fn owns_type(view: &StatementContext, ty: Oid) -> bool {
    let object = view.catalog.object_with(ty);
    object.is_some_and(|object| view.current().has(object.header().owner))
}

/// True when PostgreSQL keeps the values of both types in the same way in memory.
fn have_same_layout(source: Oid, target: Oid) -> bool {
    let [from, to] = [source, target].map(types::type_by_oid);
    from.zip(to).is_some_and(|(from, to)| {
        (from.len, from.by_value, from.align) == (to.len, to.by_value, to.align)
    })
}

/// True when the bytes of a value mean the same in both types.
fn have_same_form(source: Oid, target: Oid) -> bool {
    let (source, target) = (types::base_oid(source), types::base_oid(target));
    types::cast::has_same_bytes(source, target) || is_string_type(source) && is_string_type(target)
}

/// A cast as messages name it.
fn described(source: Oid, target: Oid) -> String {
    format!("cast from type {} to type {}", types::sql_name(source), types::sql_name(target))
}

// The function that a cast calls.

impl Ddl<'_> {
    /// The function that a cast calls, if it calls one.
    fn called_by(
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
pub(super) fn is_binary_coercible(from: Oid, to: Oid) -> bool {
    let base = types::plain_type(SqlType::new(from)).oid;
    let implicit_relabel = [("castmethod", "b"), ("castcontext", "i")];
    from == to || base == to || to == oid::ANYELEMENT || has_cast(base, to, &implicit_relabel)
}
