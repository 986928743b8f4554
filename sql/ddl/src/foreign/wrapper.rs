//! CREATE and ALTER FOREIGN DATA WRAPPER. Only the handler and the validators of the built-in extensions can run.

use super::changed;
use crate::Ddl;
use catalog::{Descriptor, ForeignWrapper, Header, Oid};
use grammar::ast::ObjectName;
use grammar::utility::foreign::{ForeignKind, WrapperDefinition, WrapperFunction};
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::foreign::options::{BUILT_IN_VALIDATOR, HANDLER, Holder, Validator, code_of};
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_wrapper(&mut self, definition: &WrapperDefinition) -> SqlResult<()> {
        self.check_may_define("create", definition)?;

        let name = self.free_foreign_name(ForeignKind::Wrapper, &definition.name)?;
        let header = Header::new(self.new_oid().await?, 0, name);
        let mut new =
            ForeignWrapper { header, database: self.shared.database, ..Default::default() };
        self.define_wrapper(&mut new, definition)?;
        self.create(new.into()).await
    }

    pub(super) async fn alter_wrapper(&mut self, definition: &WrapperDefinition) -> SqlResult<()> {
        self.check_may_define("alter", definition)?;
        let name = fold(&definition.name);
        let oid = self.foreign_named(ForeignKind::Wrapper, &name)?;
        let old = self.lock(oid).await?;
        let Descriptor::ForeignWrapper(known) = &old else {
            return Err(no_object("foreign-data wrapper", &name));
        };

        let mut new = ForeignWrapper::clone(known);
        self.define_wrapper(&mut new, definition)?;
        for function in &definition.functions {
            let message = match function {
                WrapperFunction::Handler(_) => {
                    "changing the foreign-data wrapper handler can change behavior of existing foreign tables"
                }
                WrapperFunction::Validator(Some(_)) => {
                    "changing the foreign-data wrapper validator can cause the options for dependent objects to become invalid"
                }
                WrapperFunction::Validator(None) => continue,
            };
            self.warn(sqlstate::WARNING, message.to_owned());
        }
        self.replace(&old, new.into()).await
    }

    fn check_may_define(&mut self, verb: &str, definition: &WrapperDefinition) -> SqlResult<()> {
        if self.view().is_superuser {
            return Ok(());
        }
        let name = fold(&definition.name);
        Err(refused(format!("permission denied to {verb} foreign-data wrapper \"{name}\""))
            .with_hint(format!("Must be superuser to {verb} a foreign-data wrapper.")))
    }

    fn define_wrapper(
        &mut self,
        wrapper: &mut ForeignWrapper,
        definition: &WrapperDefinition,
    ) -> SqlResult<()> {
        let view = self.view();
        for function in &definition.functions {
            match function {
                WrapperFunction::Handler(None) => wrapper.handler = 0,
                WrapperFunction::Validator(None) => wrapper.validator = 0,
                WrapperFunction::Handler(Some(name)) => {
                    let is_known = |own| code_of(&view, own) == Some(HANDLER);
                    wrapper.handler = self.wrapper_function(name, &[], is_known)?;
                }
                WrapperFunction::Validator(Some(name)) => {
                    let is_known = |own| Validator::of(&view, own).is_some();
                    let arguments = [oid::TEXT_ARRAY, oid::OID];
                    wrapper.validator = self.wrapper_function(name, &arguments, is_known)?;
                }
            }
        }

        wrapper.options = changed(&wrapper.options, &definition.options)?;
        match Validator::of(&view, wrapper.validator).filter(|_| !definition.options.is_empty()) {
            Some(validator) => validator.check(&view, Holder::Wrapper, &wrapper.options),
            None => Ok(()),
        }
    }

    fn wrapper_function(
        &mut self,
        name: &ObjectName,
        arguments: &[Oid],
        is_known: impl Fn(Oid) -> bool,
    ) -> SqlResult<Oid> {
        let (view, (schema, plain)) = (self.view(), self.qualified(name)?);
        let schemas = self.schemas_to_search(schema.as_deref())?;
        let mut named = schemas.iter().flat_map(|own| view.catalog.functions_named(*own, &plain));

        match named.find(|function| function.argument_types() == arguments) {
            Some(function) if is_known(function.oid) => Ok(function.oid),
            None if plain == "postgresql_fdw_validator"
                && schema.is_none_or(|own| own == "pg_catalog")
                && is_known(BUILT_IN_VALIDATOR) =>
            {
                Ok(BUILT_IN_VALIDATOR)
            }
            None => {
                let types: Vec<String> = arguments.iter().map(|ty| types::sql_name(*ty)).collect();
                let message = format!("function {name}({}) does not exist", types.join(", "));
                Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
            }
            Some(function)
                if arguments.is_empty() && types::sql_name(function.returns) != "fdw_handler" =>
            {
                let message = format!("function {name} must return type fdw_handler");
                Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
            }
            Some(_) => Err(SqlError::not_supported(format!(
                "function {name} is not supported for a foreign-data wrapper"
            ))
            .with_hint("Use the functions of the extensions postgres_fdw and dblink.")),
        }
    }
}
