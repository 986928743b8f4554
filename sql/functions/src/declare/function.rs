//! How functions are declared.

use super::{Body, Borrowing, Code, Eval, SetEval, SetRows, Volatility};
use crate::EvalContext;
use crate::postgres::Proc;
use crate::set_rows::no_rows;
use types::{Datum, Field, Oid, RowType, SqlError, SqlResult, SqlType, oid};

/// A function's declaration and code.
#[derive(Clone, Copy)]
pub struct Function {
    pub name: &'static str,
    /// Declared argument types; may be polymorphic (`anyelement`, ...).
    pub args: &'static [Oid],
    /// The last argument type repeats any number of times from one on. It is the element type
    /// (`any` or a plain type), not the array: values arrive one by one.
    pub variadic: bool,
    pub returns: Oid,
    /// Columns of a function that returns records: names and types.
    pub columns: &'static [(&'static str, Oid)],
    /// Answers NULL when an argument is NULL, without being called.
    pub strict: bool,
    pub volatility: Volatility,
    pub body: Body,
    /// What PostgreSQL's catalog says of it; functions of our own are not there.
    pub proc: Option<&'static Proc>,
}

impl Function {
    /// A strict, immutable scalar function.
    pub const fn new(
        name: &'static str,
        args: &'static [Oid],
        returns: Oid,
        eval: Eval,
    ) -> Function {
        Function {
            name,
            args,
            variadic: false,
            returns,
            columns: &[],
            // Most functions are like this. The methods below change it.
            strict: true,
            volatility: Volatility::Immutable,
            body: Body::Scalar(Code::Datums(eval)),
            proc: None,
        }
    }

    /// The same for code that borrows its arguments.
    pub(crate) const fn borrowing(
        name: &'static str,
        args: &'static [Oid],
        returns: Oid,
        eval: Borrowing,
    ) -> Function {
        let (body, volatility) = (Body::Scalar(Code::Borrowing(eval)), Volatility::Immutable);
        Function { body, volatility, ..Function::session(name, args, returns) }
    }

    /// A strict, immutable set-returning function.
    pub const fn set(
        name: &'static str,
        args: &'static [Oid],
        returns: Oid,
        eval: SetEval,
    ) -> Function {
        let function = Function::session(name, args, returns);
        Function { body: Body::Set(eval), volatility: Volatility::Immutable, ..function }
    }

    /// A strict, volatile function that the session carries out.
    pub(crate) const fn session(
        name: &'static str,
        args: &'static [Oid],
        returns: Oid,
    ) -> Function {
        Function {
            name,
            args,
            variadic: false,
            returns,
            columns: &[],
            strict: true,
            volatility: Volatility::Volatile,
            body: Body::Session,
            proc: None,
        }
    }

    /// A strict, volatile function in PL/pgSQL.
    pub(crate) const fn script(
        name: &'static str,
        args: &'static [Oid],
        returns: Oid,
        text: &'static str,
    ) -> Function {
        let function = Function::session(name, args, returns);
        Function { body: Body::Script(text), ..function }
    }

    /// Names the columns of the records that it returns.
    pub const fn columns(self, columns: &'static [(&'static str, Oid)]) -> Function {
        Function { columns, ..self }
    }

    /// Lets the last argument repeat.
    pub(crate) const fn variadic(self) -> Function {
        Function { variadic: true, ..self }
    }

    /// Calls it for NULL arguments too.
    pub const fn null_aware(self) -> Function {
        Function { strict: false, ..self }
    }

    pub const fn stable(self) -> Function {
        Function { volatility: Volatility::Stable, ..self }
    }

    pub const fn volatile(self) -> Function {
        Function { volatility: Volatility::Volatile, ..self }
    }

    /// Its OID in `pg_proc`, or 0.
    pub fn oid(&self) -> Oid {
        self.proc.map_or(0, |proc| proc.oid)
    }

    /// True if PostgreSQL 15 does not have it, but a later version.
    pub fn is_newer(&self) -> bool {
        self.proc.is_some_and(|proc| proc.is_newer)
    }

    /// The names and types of the fields, when it returns records.
    pub fn row_type(&self) -> Option<RowType> {
        let field =
            |(name, ty): &(&str, Oid)| Field { name: (*name).into(), ty: SqlType::new(*ty) };
        let fields = self.columns.iter().map(field).collect();
        (self.returns == oid::RECORD).then_some(RowType { fields })
    }

    /// True when it returns rows.
    pub fn returns_set(&self) -> bool {
        match self.body {
            Body::Set(_) => true,
            Body::Elements(function) => function.returns_set(),
            // Only the catalog says it of functions whose code is not in Rust.
            Body::Sql(_) | Body::Script(_) | Body::Missing => {
                self.proc.is_some_and(|proc| proc.returns_set)
            }
            Body::Scalar(_) | Body::Session => false,
        }
    }

    /// `function box(point,point) is not implemented yet`.
    pub fn missing(&self) -> SqlError {
        let args: Vec<String> = self.args.iter().map(|ty| types::sql_name(*ty)).collect();
        let shown = format!("{}({})", self.name, args.join(", "));
        SqlError::not_supported(format!("function {shown} is not implemented yet"))
    }

    /// Its code, if that is here and returns a single value.
    pub fn code(&self) -> Option<Code> {
        match self.body {
            Body::Scalar(code) => Some(code),
            _ => None,
        }
    }

    /// Evaluates a scalar function, strictness included.
    pub fn eval(&self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<Datum> {
        if self.strict && args.iter().any(|arg| matches!(arg, Datum::Null)) {
            // PostgreSQL does not call a strict function for a NULL.
            return Ok(Datum::Null);
        }

        match self.body {
            Body::Scalar(code) => code.call(args, context),
            // `VARIADIC NULL` has no elements. A template needs none.
            Body::Elements(function)
                if matches!(args, [.., Datum::Null]) && function.name == "format" =>
            {
                function.eval(&args[..args.len() - 1], context)
            }
            Body::Elements(_) if matches!(args.last(), Some(Datum::Null)) => Ok(Datum::Null),
            Body::Elements(function) => {
                let (args, types) = spread(args, context);
                function.eval(&args, &context.typed(&types, context.return_type))
            }
            Body::Missing => Err(self.missing()),
            // Other parts of the server run these.
            Body::Set(_) | Body::Session | Body::Sql(_) | Body::Script(_) => Err(
                SqlError::internal(format!("function {} is not evaluated as a scalar", self.name)),
            ),
        }
    }

    /// Starts a set-returning function, strictness included: no rows for NULL arguments.
    pub fn eval_set(&self, args: &[Datum], context: &EvalContext<'_>) -> SqlResult<SetRows> {
        if self.strict && args.iter().any(|arg| matches!(arg, Datum::Null)) {
            return no_rows();
        }

        match self.body {
            Body::Set(eval) => eval(args, context),
            // In FROM, a scalar function gives one row.
            Body::Scalar(code) => {
                Ok(Box::new(std::iter::once(code.call(args, context).map(|value| vec![value]))))
            }
            Body::Elements(function) => {
                let (args, types) = spread(args, context);
                function.eval_set(&args, &context.typed(&types, context.return_type))
            }
            Body::Missing => Err(self.missing()),
            // Other parts of the server run these.
            Body::Session | Body::Sql(_) | Body::Script(_) => {
                Err(SqlError::internal(format!("function {} is not evaluated as a set", self.name)))
            }
        }
    }
}

/// The arguments with the elements of the last one, an array, in its place; and their types.
fn spread(args: &[Datum], context: &EvalContext<'_>) -> (Vec<Datum>, Vec<SqlType>) {
    let Some((last, first)) = args.split_last() else { return Default::default() };
    let mut args = first.to_vec();
    let mut types: Vec<SqlType> =
        args.iter().enumerate().map(|(at, arg)| context.arg_type(at, arg)).collect();

    if let Datum::Array(array) = last {
        // All elements have one type, while the arguments in front may differ.
        types.resize(args.len() + array.values.len(), SqlType::new(array.element_oid));
        args.extend(array.values.iter().cloned());
    }
    (args, types)
}

impl std::fmt::Debug for Function {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}{:?}", self.name, self.args)
    }
}
