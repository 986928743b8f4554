//! CREATE and DROP OPERATOR CLASS. A class may bring a hash function of a user, by which a table with PARTITION
//! BY HASH places its rows, and a function that puts the values of a type in order.

use super::Ddl;
use super::schema::{searched_schemas, split_schema};
use catalog::{CatalogSnapshot, Header, IndexMethod, NameKind, Object, Oid, OperatorClass};
use grammar::ast::{
    CreateOperatorClass, DataType, DropOperatorClass, Ident, ObjectName, OperatorClassItem,
};
use sql::access::refused;
use sql::common::names::{fold, parts};
use sql::depend::{Address, OPERATOR_CLASS};
use sql::resolve::operator_class::{builtin_default, named_method, no_class};
use sql::resolve::statement_context::StatementContext;
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_operator_class(
        &mut self,
        create: &CreateOperatorClass,
    ) -> SqlResult<()> {
        let method = named_method(&fold(&create.using))?;
        let view = self.view();
        check_may_create(&view, create, method)?;

        let input = binder::written_type(&create.for_type, &*view)?.oid;
        let (schema, name) = self.schema_for(&create.name, false).await?;
        if find_in(&view.catalog, schema.oid, method, &name).is_some() {
            return Err(class_exists(method, &name));
        }

        if create.default {
            check_has_no_default(&view, create, method, (input, &name))?;
        }

        let mut class = OperatorClass {
            header: Header::new(self.new_oid().await?, schema.oid, name),
            method,
            input,
            is_default: create.default,
            ..OperatorClass::default()
        };

        // With the operators of the type, a comparison function can only repeat the usual order.
        let is_usual = create.items.iter().all(is_usual);
        for item in &create.items {
            self.add_to_class(&mut class, item, is_usual)?;
        }
        if class.compare == 0 && input <= types::BUILT_IN_MAX {
            create.items.iter().try_for_each(|item| self.check_built_in_operator(&class, item))?;
        }
        self.create(class.into()).await
    }

    /// Indexes compare the values of a built-in type as the type does, so a class must not promise anything else.
    fn check_built_in_operator(
        &mut self,
        class: &OperatorClass,
        item: &OperatorClassItem,
    ) -> SqlResult<()> {
        let OperatorClassItem::Operator { operator_name, .. } = item else { return Ok(()) };
        let is_in_place = match class.method {
            IndexMethod::Hash => parts(operator_name).last().is_some_and(|name| name == "="),
            _ => is_usual(item),
        };
        if is_in_place && self.operator_named(operator_name, (class.input, class.input)).is_err() {
            return Ok(());
        }

        let message =
            "operator classes that compare a built-in type in another way are not supported";
        Err(SqlError::not_supported(message)
            .with_hint("Use a collation, or an index on an expression."))
    }

    pub(super) async fn drop_operator_classes(
        &mut self,
        drop: &DropOperatorClass,
    ) -> SqlResult<()> {
        let method = named_method(&fold(&drop.using))?;
        let mut named = Vec::new();
        for name in &drop.names {
            match self.written_class(method, name)? {
                Some(class) => {
                    self.view().need_owner_to_drop(class.oid)?;
                    named.push(Address::new(OPERATOR_CLASS, class.oid));
                }
                None => self.skip_if_exists(no_class(method, &name.to_string()), drop.if_exists)?,
            }
        }

        self.drop_with_dependents(&named, drop.cascade).await
    }

    pub(super) fn existing_class(&mut self, name: &ObjectName, method: &Ident) -> SqlResult<Oid> {
        let method = named_method(&fold(method))?;
        let found = self.written_class(method, name)?;
        found.map(|class| class.oid).ok_or_else(|| no_class(method, &name.to_string()))
    }

    /// An operator class of a user by name.
    pub(super) fn written_class(
        &mut self,
        method: IndexMethod,
        name: &ObjectName,
    ) -> SqlResult<Option<Arc<OperatorClass>>> {
        let view = self.view();
        let names = parts(name);
        let (schema, simple) = split_schema(&names)?;
        let schemas = searched_schemas(&view, schema);
        Ok(schemas.into_iter().find_map(|schema| find_in(&view.catalog, schema, method, simple)))
    }
}

fn check_may_create(
    view: &StatementContext,
    create: &CreateOperatorClass,
    method: IndexMethod,
) -> SqlResult<()> {
    // A class with errors could spoil indexes, so PostgreSQL asks for a superuser.
    if !view.is_superuser {
        return Err(refused("must be superuser to create an operator class"));
    }
    if !method.is_stored() || create.family.is_some() {
        let method = method.name();
        let message = format!("operator classes for access method \"{method}\"");
        return Err(SqlError::not_supported(format!("{message} are not supported")));
    }
    Ok(())
}

/// A type has one default class for a method.
fn check_has_no_default(
    view: &StatementContext,
    create: &CreateOperatorClass,
    method: IndexMethod,
    (input, name): (Oid, &str),
) -> SqlResult<()> {
    if let Some(default) = default_for(&view.catalog, method, input) {
        let ty = written_type(&create.for_type, input);
        let message = format!("could not make operator class \"{name}\" be default for type {ty}");
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
            .with_detail(format!("Operator class \"{default}\" already is the default.")));
    }
    Ok(())
}

/// A type as the statement names it. The words that SQL has for a type stand for a name in `pg_catalog`.
fn written_type(written: &DataType, ty: Oid) -> String {
    let (written, name) = (written.to_string().to_ascii_lowercase(), types::type_by_oid(ty));
    match name.filter(|info| ty <= types::BUILT_IN_MAX && info.name != written) {
        Some(info) => format!("pg_catalog.{}", info.name),
        None => written,
    }
}

/// The name of the class that is the default one for a type.
fn default_for(catalog: &CatalogSnapshot, method: IndexMethod, input: Oid) -> Option<String> {
    let mut written = catalog.referencing(input).filter_map(OperatorClass::of);
    let is_default = |class: &&Arc<OperatorClass>| {
        class.input == input && class.method == method && class.is_default
    };
    let written = written.find(is_default).map(|class| class.name.clone());
    written.or_else(|| builtin_default(method, input).map(str::to_owned))
}

/// An operator class of a user.
pub(super) fn find_in(
    catalog: &CatalogSnapshot,
    schema: Oid,
    method: IndexMethod,
    name: &str,
) -> Option<Arc<OperatorClass>> {
    let is_meant = |class: &&Arc<OperatorClass>| {
        class.schema == schema && class.method == method && class.name == name
    };
    // Names of several methods may be the same; there are few classes.
    catalog.named(NameKind::OperatorClass, schema, name)?;
    catalog.all::<OperatorClass>().find(is_meant).cloned()
}

fn class_exists(method: IndexMethod, name: &str) -> SqlError {
    let method = method.name();
    let message =
        format!("operator class \"{name}\" for access method \"{method}\" already exists");
    SqlError::new(sqlstate::DUPLICATE_OBJECT, message)
}

// The support functions of an operator class.

impl Ddl<'_> {
    /// A support function of a class. `is_usual`: the operators of the class are those of the type.
    fn add_to_class(
        &mut self,
        class: &mut OperatorClass,
        item: &OperatorClassItem,
        is_usual: bool,
    ) -> SqlResult<()> {
        let (number, name, arguments) = match item {
            OperatorClassItem::Operator { .. } => return Ok(()),
            OperatorClassItem::Function {
                support_number, function_name, argument_types, ..
            } => (*support_number, function_name, argument_types),
            OperatorClassItem::Storage { storage_type } => {
                if binder::written_type(storage_type, &*self.view())?.oid == class.input {
                    return Ok(());
                }
                let method = class.method.name();
                let message = format!(
                    "storage type cannot be different from data type for access method \"{method}\""
                );
                return invalid(&message);
            }
        };

        let types = self.argument_types(class, number, arguments)?;

        let (function, returns) = self.function_of(name, &types)?;
        match (class.method, number) {
            (IndexMethod::Hash, 2) => set_hash(class, function, returns),
            (IndexMethod::Btree, 1) => {
                self.set_compare(class, (function, returns), types.len(), is_usual)
            }
            _ => Ok(()),
        }
    }

    /// The argument types of a support function.
    fn argument_types(
        &mut self,
        class: &OperatorClass,
        number: u64,
        arguments: &[DataType],
    ) -> SqlResult<Vec<Oid>> {
        let view = self.view();
        let types = arguments.iter().map(|ty| binder::written_type(ty, &*view).map(|ty| ty.oid));

        // Without argument types the function has those that PostgreSQL expects for its number: a
        // value, a value and a seed, or two values.
        Ok(match arguments.is_empty() {
            true if class.method == IndexMethod::Hash && number == 1 => vec![class.input],
            true if class.method == IndexMethod::Hash => vec![class.input, oid::INT8],
            true => vec![class.input; 2],
            false => types.collect::<Result<_, _>>()?,
        })
    }

    /// Function 1 of btree compares two values.
    fn set_compare(
        &mut self,
        class: &mut OperatorClass,
        (function, returns): (Oid, Oid),
        arguments: usize,
        is_usual: bool,
    ) -> SqlResult<()> {
        if arguments != 2 {
            return invalid("btree comparison functions must have two arguments");
        }
        if returns != oid::INT4 {
            return invalid("btree comparison functions must return integer");
        }

        // A built-in function under another name compares values by their bytes.
        let is_of_user = function > types::BUILT_IN_MAX;
        if is_of_user && class.input > types::BUILT_IN_MAX {
            let view = self.view();
            let found = view.catalog.function(function);
            let is_builtin = found.is_some_and(|found| found.language == "internal");

            // Only the default class of a type decides how queries sort its values.
            if !is_builtin && !class.is_default {
                let message = "comparison functions of classes that are no defaults";
                return Err(SqlError::not_supported(format!("{message} are not supported")));
            }
            class.compare = if is_builtin { 0 } else { function };
            return Ok(());
        }

        // A comparison function has to agree with the operators: so the order is known.
        if is_of_user && !is_usual {
            let message = "operator classes with a comparison function of their own";
            return Err(SqlError::not_supported(format!("{message} are not supported")));
        }
        Ok(())
    }
}

/// Function 2 of hash takes a value and a seed.
fn set_hash(class: &mut OperatorClass, function: Oid, returns: Oid) -> SqlResult<()> {
    if returns != oid::INT8 {
        return invalid("hash function 2 must return bigint");
    }

    // 0 stands for the hash function that the type has by itself.
    class.hash = if function > types::BUILT_IN_MAX { function } else { 0 };
    Ok(())
}

/// False for an operator that has another place in the usual order of a type.
fn is_usual(item: &OperatorClassItem) -> bool {
    let OperatorClassItem::Operator { strategy_number, operator_name, .. } = item else {
        return true;
    };
    let names = parts(operator_name);
    let usual = ["<", "<=", "=", ">=", ">"].into_iter().zip(1..);
    let mut usual = usual.filter(|(_, number)| number == strategy_number);
    usual.next().is_some_and(|(name, _)| names.last().is_some_and(|known| known == name))
}

fn invalid(message: &str) -> SqlResult<()> {
    Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message))
}
