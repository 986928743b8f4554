//! CREATE, ALTER and DROP OPERATOR. An operator is another way to write a call of a function.

use super::messages::{required_by_system, syntax_error_near};
use super::schema::{reaches_built_in, searched_schemas, split_schema};
use super::type_kinds::type_list;
use super::{Ddl, is_missing};
use catalog::acl::right;
use catalog::{Descriptor, Header, Oid, Operator};
use functions::postgres::{Proc, procs_in};
use grammar::ast::{
    AlterOperator, CreateOperator, DataType, DropOperator, ObjectName, OperatorOption,
};
use plan::CatalogView;
use sql::common::names::parts;
use sql::depend::{Address, OPERATOR};
use std::sync::Arc;
use types::{SqlError, SqlResult, oid, sqlstate};

/// What operators are made of.
const SYMBOLS: &str = "+-*/<>=~!@#%^&|`?";

impl Ddl<'_> {
    pub(super) async fn create_operator(&mut self, create: &CreateOperator) -> SqlResult<()> {
        let (schema, name) = self.schema_for(&create.name, false).await?;
        check_symbol(&name)?;
        let function = create
            .function
            .as_ref()
            .ok_or_else(|| invalid("operator function must be specified"))?;
        let (left, right) = self.operands(create)?;

        if self.find_operator(schema.oid, &name, (left, right)).is_some() {
            let message = format!("operator {name} already exists");
            return Err(SqlError::new(sqlstate::DUPLICATE_FUNCTION, message));
        }

        // A prefix operator has no left operand, so its function has one argument.
        let arguments: Vec<Oid> = [left, right].into_iter().filter(|ty| *ty != 0).collect();

        // USAGE is asked for the types, and EXECUTE for the function once that is found.
        let needed = right::USAGE | right::EXECUTE;
        arguments.iter().try_for_each(|ty| self.view().need_of(*ty, needed))?;
        let (function, returns) = self.function_of(function, &arguments)?;
        [function, returns].iter().try_for_each(|used| self.view().need_of(*used, needed))?;

        // An older exclusion constraint keeps only a symbol, and takes the first operator that has it.
        let newest = self.view().all_operators(&name).iter().map(|other| other.oid).max();
        let mut operator = Operator {
            header: Header::new(self.new_oid_after(newest.unwrap_or(0)).await?, schema.oid, name),
            left,
            right,
            returns,
            function,
            ..Operator::default()
        };

        // An operator may name itself, as in `COMMUTATOR = +`, so it has its OID before this.
        for option in &create.options {
            match self.set_operator_option(&mut operator, option) {
                // Estimators are never called, so one that is missing here does no harm.
                Err(error) if is_missing(&error) => {}
                done => done?,
            }
        }
        self.create(operator.clone().into()).await?;
        self.link_counterparts(&operator, self.view.version.is_18()).await
    }

    /// ALTER OPERATOR … SET (…) or SET SCHEMA.
    pub(super) async fn alter_operator(&mut self, alter: &AlterOperator) -> SqlResult<()> {
        let operands = (self.operand(alter.left.as_ref())?, self.operand(Some(&alter.right))?);
        let found = self.operator_named(&alter.name, operands)?;
        self.view().need_owner(found.oid)?;
        let old = self.lock(found.oid).await?;
        let Descriptor::Operator(known) = &old else { return Ok(()) };

        let mut new = Operator::clone(known);
        if let Some(schema) = &alter.schema {
            new.header.schema = self.new_operator_schema(known, &schema.folded())?;
            return self.replace(&old, new.into()).await;
        }
        for option in &alter.options {
            self.set_operator_option(&mut new, option)?;
            check_change(known, &new, option)?;
        }
        self.replace(&old, new.clone().into()).await?;
        self.link_counterparts(&new, true).await
    }

    fn new_operator_schema(&mut self, operator: &Operator, name: &str) -> SqlResult<Oid> {
        let schema = self.new_schema_of(operator.schema, name)?;
        let known = self.find_operator(schema, &operator.name, (operator.left, operator.right));
        if known.is_some_and(|known| known.oid != operator.oid) {
            let message = "duplicate key value violates unique constraint \"pg_operator_oprname_l_r_n_index\"";
            return Err(SqlError::new(sqlstate::UNIQUE_VIOLATION, message));
        }
        Ok(schema)
    }

    /// Makes the commutator and the negator of an operator name it in turn. `is_strict`: they must not name another one.
    async fn link_counterparts(&mut self, own: &Operator, is_strict: bool) -> SqlResult<()> {
        if is_strict && own.negator == own.oid {
            return Err(invalid("operator cannot be its own negator"));
        }

        for (other, is_negator) in [(own.commutator, false), (own.negator, true)] {
            if other == 0 || other == own.oid || self.view().need_owner(other).is_err() {
                continue;
            }
            let old = self.lock(other).await?;
            let Descriptor::Operator(known) = &old else { continue };

            let mut new = Operator::clone(known);
            let (link, word) = if is_negator {
                (&mut new.negator, "negator")
            } else {
                (&mut new.commutator, "commutator")
            };
            let linked = std::mem::replace(link, own.oid);
            match self.view().catalog.get::<Operator>(linked).cloned() {
                None => self.replace(&old, new.into()).await?,
                Some(third) if is_strict && third.oid != own.oid => {
                    return Err(invalid(format!(
                        "{word} operator {} is already the {word} of operator {}",
                        known.name, third.name
                    )));
                }
                Some(_) => {}
            }
        }
        Ok(())
    }

    /// The types of both operands; 0 for a missing left one.
    fn operands(&mut self, create: &CreateOperator) -> SqlResult<(Oid, Oid)> {
        let (left, right) =
            (self.operand(create.left_arg.as_ref())?, self.operand(create.right_arg.as_ref())?);

        // An operator without a right operand stands behind its only one: `5 !`.
        if right == 0 {
            return Err(no_right_operand(left));
        }
        Ok((left, right))
    }

    pub(super) fn operand(&mut self, ty: Option<&DataType>) -> SqlResult<Oid> {
        match ty {
            Some(ty) if ty.to_string().eq_ignore_ascii_case("none") => Ok(0),
            Some(ty) => Ok(binder::written_type(ty, &*self.view())?.oid),
            None => Ok(0),
        }
    }

    /// A function by name and arguments, with the type of its result.
    pub(super) fn function_of(
        &mut self,
        name: &ObjectName,
        arguments: &[Oid],
    ) -> SqlResult<(Oid, Oid)> {
        let view = self.view();
        let names = parts(name);
        let (schema, simple) = split_schema(&names)?;
        schema.map_or(Ok(()), |schema| view.check_schema(schema))?;

        for schema in searched_schemas(&view, schema) {
            let mut written = view.catalog.functions_named(schema, simple);
            if let Some(found) = written.find(|found| found.argument_types() == arguments) {
                return Ok((found.oid, found.returns));
            }
        }

        // Built-in functions are in `pg_catalog`, which a name without a schema reaches too.
        let is_builtin = |proc: &&Proc| proc.name == simple && proc.arg_types == arguments;
        let found = procs_in(view.version).find(is_builtin);
        let found = found.filter(|_| reaches_built_in(schema));
        found.map(|proc| (proc.oid, proc.returns)).ok_or_else(|| {
            let message = format!("function {name}({}) does not exist", type_list(arguments));
            SqlError::new(sqlstate::UNDEFINED_FUNCTION, message)
        })
    }

    fn find_operator(
        &mut self,
        schema: Oid,
        symbol: &str,
        (left, right): (Oid, Oid),
    ) -> Option<Arc<Operator>> {
        let view = self.view();
        let mut named = view.catalog.operators_named(schema, symbol);
        named.find(|found| (found.left, found.right) == (left, right)).cloned()
    }

    pub(super) async fn drop_operators(&mut self, drop: &DropOperator) -> SqlResult<()> {
        let mut named = Vec::new();
        for (name, left, right) in &drop.operators {
            let operands =
                self.operand(left.as_ref()).and_then(|left| Ok((left, self.operand(Some(right))?)));
            let found = operands.and_then(|operands| self.operator_named(name, operands));
            match found {
                Ok(found) => {
                    self.view().need_owner_to_drop(found.oid)?;
                    named.push(Address::new(OPERATOR, found.oid));
                }
                // The notice names the operator without its operands.
                Err(error) if drop.if_exists && error.code == sqlstate::UNDEFINED_FUNCTION => {
                    let written = parts(name).join(".");
                    self.skip(&format!("operator {written} does not exist"));
                }
                Err(error) if drop.if_exists && is_missing(&error) => self.skip(&error.message),
                Err(error) => return Err(error),
            }
        }

        // What names them as its counterpart goes on without.
        for address in &named {
            self.forget_counterpart(address.oid).await?;
        }
        self.drop_with_dependents(&named, drop.cascade).await
    }

    /// An existing operator of a user.
    pub(super) fn operator_named(
        &mut self,
        name: &ObjectName,
        operands: (Oid, Oid),
    ) -> SqlResult<Arc<Operator>> {
        let (schema, symbol) = self.qualified(name)?;
        let schemas = self.schemas_to_search(schema.as_deref())?;

        if let Some(found) =
            schemas.into_iter().find_map(|schema| self.find_operator(schema, &symbol, operands))
        {
            return Ok(found);
        }

        // A built-in operator exists, but no statement can change it.
        let shown = |ty: Oid| if ty == 0 { "none".to_owned() } else { types::sql_name(ty) };
        let (left, right) = (shown(operands.0), shown(operands.1));
        if functions::operator(&symbol, operands.0, operands.1).is_some() {
            return Err(required_by_system(&format!("operator {symbol}({left},{right})")));
        }

        let written = parts(name).join(".");
        let message = match operands.0 {
            0 => format!("operator does not exist: {written} {right}"),
            _ => format!("operator does not exist: {left} {written} {right}"),
        };
        Err(SqlError::new(sqlstate::UNDEFINED_FUNCTION, message))
    }
}

/// Plans may rest on what an operator has promised.
fn check_change(old: &Operator, new: &Operator, option: &OperatorOption) -> SqlResult<()> {
    let (attribute, was, now) = match option {
        OperatorOption::Commutator(_) => ("commutator", old.commutator, new.commutator),
        OperatorOption::Negator(_) => ("negator", old.negator, new.negator),
        OperatorOption::Merges(_) => ("merges", old.can_merge.into(), new.can_merge.into()),
        OperatorOption::Hashes(_) => ("hashes", old.can_hash.into(), new.can_hash.into()),
        OperatorOption::Restrict(_) | OperatorOption::Join(_) => return Ok(()),
    };

    match option {
        OperatorOption::Commutator(name) | OperatorOption::Negator(name) if now == 0 => {
            Err(SqlError::new(
                sqlstate::UNDEFINED_FUNCTION,
                format!("operator does not exist: {}", parts(name).join(".")),
            ))
        }
        _ if was != 0 && was != now => Err(invalid(format!(
            "operator attribute \"{attribute}\" cannot be changed if it has already been set"
        ))),
        _ => Ok(()),
    }
}

/// The error for an operator without a right operand.
fn no_right_operand(left: Oid) -> SqlError {
    match left {
        0 => invalid("operator argument types must be specified"),
        _ => invalid("operator right argument type must be specified")
            .with_detail("Postfix operators are not supported."),
    }
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_FUNCTION_DEFINITION, message)
}

fn check_symbol(symbol: &str) -> SqlResult<()> {
    let is_made = symbol.chars().all(|c| SYMBOLS.contains(c)) && !symbol.is_empty();
    // `=>` stands before the value of a named argument: `f(a => 1)`.
    if is_made && symbol != "=>" {
        return Ok(());
    }
    Err(syntax_error_near(symbol))
}

// What CREATE OPERATOR says besides operands and function.

impl Ddl<'_> {
    fn set_operator_option(
        &mut self,
        operator: &mut Operator,
        option: &OperatorOption,
    ) -> SqlResult<()> {
        // MERGES and HASHES are about joins with `a = b`: two operands, and a boolean result.
        let is_test = operator.left != 0 && operator.returns == oid::BOOL;
        let kind = if operator.left == 0 { "binary" } else { "boolean" };
        let refuse = |what: &str| Err(invalid(format!("only {kind} operators can {what}")));

        match option {
            OperatorOption::Commutator(_) if operator.left == 0 => {
                return refuse("have commutators");
            }
            OperatorOption::Negator(_) if operator.returns != oid::BOOL => {
                return Err(invalid("only boolean operators can have negators"));
            }
            OperatorOption::Merges(true) if !is_test => return refuse("merge join"),
            OperatorOption::Hashes(true) if !is_test => return refuse("hash"),
            OperatorOption::Commutator(other) => {
                // `a < b` is the same as `b > a`: a commutator takes the operands in the other
                // order.
                let operands = (operator.right, operator.left);
                operator.commutator = self.other_operator(operator, other, operands);
            }
            OperatorOption::Negator(other) => {
                let operands = (operator.left, operator.right);
                operator.negator = self.other_operator(operator, other, operands);
            }
            OperatorOption::Merges(is_on) => operator.can_merge = *is_on,
            OperatorOption::Hashes(is_on) => operator.can_hash = *is_on,
            OperatorOption::Restrict(name) => {
                operator.restrict = self.estimator(name.as_ref(), &[oid::INT4])?
            }
            OperatorOption::Join(name) => {
                operator.join = self.estimator(name.as_ref(), &[oid::INT2, oid::INTERNAL])?
            }
        }
        Ok(())
    }

    /// The function of RESTRICT or JOIN, which differ in their `last` arguments.
    fn estimator(&mut self, name: Option<&ObjectName>, last: &[Oid]) -> SqlResult<Oid> {
        let Some(name) = name else { return Ok(0) };
        let arguments = [&[oid::INTERNAL, oid::OID, oid::INTERNAL][..], last].concat();
        Ok(self.function_of(name, &arguments)?.0)
    }

    /// An operator that another one names: itself, one of a user, or none yet.
    fn other_operator(&mut self, own: &Operator, name: &ObjectName, operands: (Oid, Oid)) -> Oid {
        let Ok((schema, symbol)) = self.qualified(name) else { return 0 };
        if symbol == own.name && operands == (own.left, own.right) {
            return own.oid;
        }
        let view = self.view();
        let schema = match schema {
            Some(schema) => view.schema_named(&schema).map(|schema| schema.oid),
            None => Some(own.schema),
        };
        let found = schema.and_then(|schema| self.find_operator(schema, &symbol, operands));
        found.map_or(0, |found| found.oid)
    }

    async fn forget_counterpart(&mut self, gone: Oid) -> SqlResult<()> {
        let view = self.view();
        let names = |other: &&Arc<Operator>| {
            other.oid != gone && (other.commutator == gone || other.negator == gone)
        };
        let others: Vec<Oid> =
            view.catalog.all::<Operator>().filter(names).map(|other| other.oid).collect();
        for other in others {
            let old = self.lock(other).await?;
            let Descriptor::Operator(known) = &old else { continue };
            let mut new = Operator::clone(known);
            new.commutator = if known.commutator == gone { 0 } else { known.commutator };
            new.negator = if known.negator == gone { 0 } else { known.negator };
            self.replace(&old, new.into()).await?;
        }
        Ok(())
    }
}
