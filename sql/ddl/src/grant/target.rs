//! The objects that a statement names.

use super::super::Ddl;
use crate::data_type::TypeLookup;
use crate::drop::plain_name;
use crate::messages::not_of_kind;
use crate::schema::existing_schema;
use catalog::{Descriptor, Function, FunctionKind, Oid, Relation, TypeBody};
use functions::postgres::{Proc, procs_in};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::foreign::ForeignKind;
use grammar::utility::function::{FunctionName, RoutineKind};
use grammar::utility::grant::{GrantKind, GrantTarget};
use sql::access::built_in::{FUNCTIONS, LANGUAGES, TYPES, language};
use sql::common::missing::no_object;
use sql::common::names::fold;
use types::{SqlError, SqlResult, sqlstate};

/// An object whose privileges change.
#[derive(Clone, Copy, Debug)]
pub(super) enum Target {
    Object(Oid),
    /// The row type of this table or view.
    RowType(Oid),
    /// A function, type or language of the system: the relation that lists it, and its OID.
    BuiltIn(Oid, Oid),
    /// One whose privileges say nothing here.
    Free,
}

impl Ddl<'_> {
    pub(super) fn grant_targets(&mut self, on: &GrantTarget) -> SqlResult<Vec<Target>> {
        match on {
            GrantTarget::Objects(kind, names) => {
                names.iter().map(|name| self.grant_target(*kind, name)).collect()
            }
            GrantTarget::Functions(kind, names) => {
                names.iter().map(|name| self.function_target(*kind, name)).collect()
            }
            GrantTarget::AllIn(kind, schemas) => self.targets_in(*kind, schemas),
            // ALTER DEFAULT PRIVILEGES concerns objects that do not exist yet.
            GrantTarget::Future { .. } | GrantTarget::LargeObjects(_) => Ok(Vec::new()),
        }
    }

    fn function_target(&mut self, kind: GrantKind, name: &FunctionName) -> SqlResult<Target> {
        let mut found = self.function_named(kind.routine(), name);

        // Aggregates have privileges as functions.
        if kind == GrantKind::Function && found.is_err() {
            found = self.function_named(RoutineKind::Aggregate, name).or(found);
        }
        Ok(match found {
            Ok(function) => Target::Object(function.oid),
            Err(error) => match self.built_in_function(name)? {
                Some(function) => Target::BuiltIn(FUNCTIONS, function),
                None => return Err(error),
            },
        })
    }

    fn targets_in(&mut self, kind: GrantKind, schemas: &[Ident]) -> SqlResult<Vec<Target>> {
        let mut out = Vec::new();
        for name in schemas {
            let view = self.view();
            let schema = existing_schema(&view, &fold(name))?.oid;
            let is_meant =
                |object: &&Descriptor| object.header().schema == schema && is_of_kind(object, kind);
            let found = view.catalog.objects().filter(is_meant);
            out.extend(found.map(|object| Target::Object(object.oid())));

            if fold(name) == "pg_catalog"
                && matches!(kind, GrantKind::Function | GrantKind::Routine)
            {
                let message =
                    "privileges on all functions in schema pg_catalog cannot be changed at once";
                return Err(SqlError::not_supported(message).with_hint("Name each function."));
            }
        }
        Ok(out)
    }

    fn grant_target(&mut self, kind: GrantKind, name: &ObjectName) -> SqlResult<Target> {
        match kind {
            GrantKind::Table | GrantKind::Sequence => self.relation_target(kind, name),
            GrantKind::Schema => {
                Ok(Target::Object(existing_schema(&self.view(), &plain_name(name))?.oid))
            }
            GrantKind::Database => {
                Ok(Target::Object(self.existing_database(&plain_name(name))?.oid))
            }
            GrantKind::Type | GrantKind::Domain => self.type_target(kind, name),
            GrantKind::Language => language_target(&plain_name(name)),
            GrantKind::Tablespace => {
                let oid = self.existing_tablespace(&plain_name(name))?.oid;
                Ok(self.view().catalog.object(oid).map_or(Target::Free, |_| Target::Object(oid)))
            }

            GrantKind::Parameter => {
                Err(SqlError::not_supported("privileges for parameters are not supported"))
            }
            GrantKind::LargeObject => {
                Err(SqlError::not_supported("large objects are not supported"))
            }
            GrantKind::ForeignDataWrapper => {
                self.foreign_named(ForeignKind::Wrapper, &plain_name(name)).map(Target::Object)
            }
            GrantKind::ForeignServer => {
                self.foreign_named(ForeignKind::Server, &plain_name(name)).map(Target::Object)
            }
            GrantKind::Function | GrantKind::Procedure | GrantKind::Routine => {
                Err(SqlError::internal("functions are named with their arguments"))
            }
        }
    }

    fn relation_target(&mut self, kind: GrantKind, name: &ObjectName) -> SqlResult<Target> {
        match self.find(name)? {
            Relation::Index(..) => {
                let message = format!("\"{}\" is an index", fold_last(name));
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
            // TABLE may name a sequence too, but SEQUENCE names nothing else.
            found if kind == GrantKind::Sequence && !matches!(found, Relation::Sequence(_)) => {
                Err(not_of_kind(found.name(), "a sequence"))
            }
            found => Ok(Target::Object(found.oid())),
        }
    }

    fn type_target(&mut self, kind: GrantKind, name: &ObjectName) -> SqlResult<Target> {
        let view = self.view();
        match self.find_type(name)? {
            // Every domain is a type, but not every type is a domain.
            TypeLookup::Type(ty)
                if kind == GrantKind::Domain && !matches!(ty.body, TypeBody::Domain(_)) =>
            {
                Err(not_of_kind(&ty.name, "a domain"))
            }
            TypeLookup::Type(ty) => Ok(Target::Object(ty.oid)),
            TypeLookup::Other(_) if kind == GrantKind::Domain => {
                Err(not_of_kind(&fold_last(name), "a domain"))
            }
            TypeLookup::Other(oid) if oid > types::BUILT_IN_MAX => {
                if let Some(relation) = view.relation_of_row_type(oid) {
                    return Ok(Target::RowType(relation.oid()));
                }

                // An array type has the privileges of the type of its elements.
                Err(super::invalid("cannot set privileges of array types")
                    .with_hint("Set the privileges of the element type instead."))
            }
            TypeLookup::Other(oid) => Ok(Target::BuiltIn(TYPES, oid)),
        }
    }

    /// A function of the system, by its arguments where there are several.
    fn built_in_function(&mut self, name: &FunctionName) -> SqlResult<Option<Oid>> {
        let types = self.input_types(name)?;
        let plain = fold_last(&name.name);
        let is_meant = |proc: &&Proc| {
            *proc.name == plain && types.as_ref().is_none_or(|types| *types == proc.arg_types)
        };
        let mut found = procs_in(self.view().version).filter(is_meant);
        match (found.next(), found.next()) {
            (Some(_), Some(_)) => {
                let message = format!("function name \"{}\" is not unique", name.name);
                Err(SqlError::new(sqlstate::AMBIGUOUS_FUNCTION, message))
            }
            (found, _) => Ok(found.map(|proc| proc.oid)),
        }
    }
}

fn language_target(name: &str) -> SqlResult<Target> {
    match language(name) {
        Some(oid) => Ok(Target::BuiltIn(LANGUAGES, oid)),
        None if matches!(name, "c" | "internal") => Err(not_trusted(name)),
        None => Err(no_object("language", name)),
    }
}

fn not_trusted(language: &str) -> SqlError {
    let message = format!("language \"{language}\" is not trusted");
    let detail = "GRANT and REVOKE are not allowed on untrusted languages, because only \
                  superusers can use untrusted languages.";
    SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message).with_detail(detail)
}

fn fold_last(name: &ObjectName) -> String {
    sql::common::names::simple(name)
}

/// Is the object one of those that ALL … IN SCHEMA means?
fn is_of_kind(object: &Descriptor, kind: GrantKind) -> bool {
    let is_function = |function: &Function| function.kind != FunctionKind::Procedure;
    match (kind, object) {
        (GrantKind::Table, Descriptor::Table(_) | Descriptor::View(_)) => true,
        (GrantKind::Sequence, Descriptor::Sequence(_)) => true,
        (GrantKind::Function, Descriptor::Function(function)) => is_function(function),
        (GrantKind::Procedure, Descriptor::Function(function)) => !is_function(function),
        (GrantKind::Routine, Descriptor::Function(_)) => true,
        _ => false,
    }
}
