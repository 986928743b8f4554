//! The support functions of an operator class.

use crate::ddl::Ddl;
use crate::session::names::parts;
use catalog::{IndexMethod, Oid, OperatorClass};
use sqlparser::ast::{DataType, OperatorClassItem};
use types::{SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    /// A support function of a class. `is_usual`: the operators of the class are those of the type.
    pub(super) fn add_to_class(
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
            OperatorClassItem::Storage { .. } => {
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
        let types = arguments.iter().map(|ty| binder::data_type(ty, &*view).map(|ty| ty.oid));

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
pub(super) fn is_usual(item: &OperatorClassItem) -> bool {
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
