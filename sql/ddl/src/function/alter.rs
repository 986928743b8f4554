//! ALTER and DROP.

use super::{Ddl, with_same_signature};
use crate::type_kinds::type_list;
use catalog::acl::right;
use catalog::{Descriptor, Function, Oid};
use grammar::utility::function::{FunctionChange, FunctionName, RoutineKind};
use sql::common::names::fold;
use sql::depend::{Address, FUNCTION};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// DROP FUNCTION, PROCEDURE or ROUTINE.
    pub(crate) async fn drop_functions(
        &mut self,
        kind: RoutineKind,
        functions: &[FunctionName],
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let mut found = Vec::new();
        for name in functions {
            match self.function_named(kind, name) {
                Ok(function) => {
                    self.view().need_owner_to_drop(function.oid)?;
                    found.push(Address::new(FUNCTION, function.oid));
                }
                // A missing schema or type of an argument leaves nothing to drop, either.
                Err(error)
                    if if_exists
                        && [sqlstate::UNDEFINED_SCHEMA, sqlstate::UNDEFINED_OBJECT]
                            .contains(&error.code) =>
                {
                    self.skip(&error.message);
                }
                // PostgreSQL's notice names the function with the types of its arguments.
                Err(error) if if_exists && error.code == sqlstate::UNDEFINED_FUNCTION => {
                    let types = self.input_types(name)?.unwrap_or_default();
                    let types: Vec<String> = types.into_iter().map(internal_name).collect();
                    let word = kind.word();
                    let shown = format!("{word} {}({})", name.name, types.join(","));
                    self.skip(&format!("{shown} does not exist"));
                }
                Err(error) => return Err(error),
            }
        }

        self.drop_with_dependents(&found, cascade).await
    }

    pub(crate) async fn alter_function(
        &mut self,
        kind: RoutineKind,
        name: &FunctionName,
        change: &FunctionChange,
    ) -> SqlResult<()> {
        let found = self.function_named(kind, name)?;
        self.view().need_owner(found.oid)?;
        let old = self.lock(found.oid).await?;
        let Descriptor::Function(known) = &old else {
            return Err(SqlError::internal("not a function"));
        };
        let mut new = Function::clone(known);

        match change {
            FunctionChange::Rename(to) => {
                self.view().need_of(known.schema, right::CREATE)?;
                new.name = fold(to);
            }
            FunctionChange::Schema(schema) => {
                new.schema = self.new_schema_of(known.schema, &fold(schema))?;
            }
            FunctionChange::Options(options) => self.set_options(&mut new, options)?,
        }

        // A function cannot be renamed to the name that it has.
        let has_moved = (&new.name, new.schema) != (&known.name, known.schema)
            || matches!(change, FunctionChange::Rename(_));
        if has_moved {
            check_free(&self.view(), &new)?;
        }
        self.replace(&old, Descriptor::Function(Arc::new(new))).await
    }
}

/// Functions with other arguments may have the same name.
fn check_free(view: &StatementContext, new: &Function) -> SqlResult<()> {
    if with_same_signature(view, new).is_none() {
        return Ok(());
    }

    let schema = view.catalog.schema(new.schema).map_or("", |schema| &schema.name);
    let (name, shown) = (&new.name, type_list(&new.argument_types()));
    let message = format!("function {name}({shown}) already exists in schema \"{schema}\"");
    Err(SqlError::new(sqlstate::DUPLICATE_FUNCTION, message))
}

/// A type as the notice of IF EXISTS names it: `integer` is `pg_catalog.int4` there.
fn internal_name(ty: Oid) -> String {
    let shown = types::sql_name(ty);
    match types::type_by_oid(ty) {
        Some(info) if info.name != shown => format!("pg_catalog.{}", info.name),
        _ => shown,
    }
}
