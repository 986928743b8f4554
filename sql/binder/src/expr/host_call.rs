//! Calls of functions that the session runs, among them those of users.

use super::arguments::Args;
use super::call::CallName;
use super::resolve_call::AnyFunction;
use crate::Binder;
use crate::make::type_oids;
use crate::polymorphic::Polymorphic;
use functions::Function;
use plan::expr::{Expr, ExprKind};
use plan::logical::FunctionSource;
use plan::{Code, HostFunction};
use std::sync::Arc;
use types::{Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

impl Binder<'_> {
    pub(crate) fn host_call(
        &mut self,
        name: &CallName,
        function: Arc<HostFunction>,
        declared: &[Oid],
        args: Vec<Expr>,
        is_repeated: bool,
    ) -> SqlResult<Expr> {
        self.check_callable(&function, name, &args)?;

        let (args, poly) = self.converted(args, declared)?;
        // The code of a function sees the values of a VARIADIC parameter as one array.
        let args = with_variadic_array(&function, args, is_repeated && function.code.is_some())?;
        let function = self.admitted(concrete(function, &args, &poly));

        if let Some(value) = self.internal_call(&function, &args)? {
            return Ok(value);
        }
        // An SQL function gives way to the expression that it computes.
        if let Some(inlined) = self.inlined(&function, &args)? {
            return Ok(inlined);
        }

        // With a known row type, `(f()).name` finds its field.
        let ty = match function.row_type() {
            Some(row_type) if function.returns.oid == oid::RECORD => self.record_type(row_type),
            _ => function.returns,
        };

        // An operator of the plan makes the rows, and the expression reads its column.
        if function.returns_set {
            return self.set_call(FunctionSource::Host(function), args, ty);
        }
        Ok(Expr::new(ExprKind::Host(function, args), ty))
    }

    /// Aggregates and procedures cannot be called like a function.
    fn check_callable(
        &self,
        function: &HostFunction,
        name: &CallName,
        args: &[Expr],
    ) -> SqlResult<()> {
        if function.is_aggregate() {
            let message = format!("aggregate function {} cannot be called here", name.name);
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if function.is_procedure() {
            let shown = Args::from(args.to_vec()).shown(name);
            let message = format!("{shown} is a procedure");
            return Err(self
                .error_at(name.span, sqlstate::WRONG_OBJECT_TYPE, message)
                .with_hint("To call a procedure, use CALL."));
        }
        Ok(())
    }

    /// A function of LANGUAGE internal: the built-in function that its body names, under types of its own.
    fn internal_call(&mut self, function: &HostFunction, args: &[Expr]) -> SqlResult<Option<Expr>> {
        let code = function.code.as_ref().filter(|code| code.language == "internal");
        let keeps_call = self.is_recording() || self.checks_immutability;
        let Some(code) = code.filter(|_| !keeps_call) else { return Ok(None) };
        let Some(called) = functions::function_by_source(&code.body) else { return Ok(None) };

        let args = args
            .iter()
            .zip(called.args)
            .map(|(arg, declared)| self.relabelled(arg.clone(), SqlType::new(*declared)));
        let args = args.collect::<Result<Vec<_>, _>>()?;
        let value = self.build_call(called, called.args, args)?;
        self.relabelled(value, function.returns).map(Some)
    }
}

/// The values of the last parameter as the array that the function's code sees.
pub(crate) fn gathered(mut args: Vec<Expr>, first: usize) -> Vec<Expr> {
    let values = args.split_off(first);
    let element = values.first().map_or(SqlType::TEXT, |value| value.ty);
    let array = types::array_of(element.oid).unwrap_or(types::oid::TEXT_ARRAY);
    args.push(Expr::new(ExprKind::Array(values, false), SqlType::new(array)));
    args
}

/// The arguments as the code of a function sees them. `is_repeated`: the call gives the last
/// parameter value by value.
pub(super) fn with_variadic_array(
    function: &HostFunction,
    args: Vec<Expr>,
    is_repeated: bool,
) -> SqlResult<Vec<Expr>> {
    if !is_repeated {
        return Ok(args);
    }

    // An array has no array type, so it cannot be one of the values of `VARIADIC anyarray`.
    let lacks_array =
        |ty: &types::Oid| types::element_of(*ty).is_some() && types::array_of(*ty).is_none();
    if let Some(ty) = args.last().map(|value| value.ty.oid).filter(lacks_array) {
        let message = format!("could not find array type for data type {}", types::sql_name(ty));
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    }
    Ok(gathered(args, function.args.len().saturating_sub(1)))
}

/// A function with actual types in the place of polymorphic ones.
pub(super) fn concrete(
    function: Arc<HostFunction>,
    args: &[Expr],
    poly: &Polymorphic,
) -> Arc<HostFunction> {
    let has_any_column = function.columns.iter().any(|(_, ty)| ty.oid == oid::ANYELEMENT);
    if function.code.is_none() && !has_any_column && !function.is_as_of() {
        return function;
    }

    // Called with a text, the code of `f(anyelement)` runs as that of `f(text)`.
    let actual = |ty: SqlType| match poly.actual(ty.oid) {
        Some(actual) if actual != ty.oid => SqlType::new(actual),
        _ => ty,
    };

    let columns = function.columns.iter().map(|(name, ty)| (name.clone(), actual(*ty)));

    // The state of an aggregate may have a polymorphic type, too.
    let code = function.code.as_ref().map(|code| match &code.states {
        Some(states) => {
            let states = Some(states.instantiated(&actual));
            Arc::new(Code { states, ..Code::clone(code) })
        }
        None => code.clone(),
    });

    // The values of a VARIADIC parameter are one array by now.
    Arc::new(HostFunction {
        code,
        args: type_oids(args),
        variadic: false,
        returns: actual(function.returns),
        columns: columns.collect(),
        ..HostFunction::clone(&function)
    })
}

/// A built-in function that the session carries out, as a function of the session.
pub(super) fn session_function(function: &Function) -> HostFunction {
    let columns = function.row_type().map_or_else(Vec::new, |row| row.fields);
    HostFunction {
        oid: function.oid(),
        columns: columns.into_iter().map(|field| (field.name.to_string(), field.ty)).collect(),
        names: parameter_names(function),
        defaults: function.proc.map_or_else(Vec::new, |proc| proc.defaults.clone()),
        variadic: function.variadic,
        strict: function.strict,
        volatility: function.volatility,
        ..HostFunction::new(
            "pg_catalog",
            function.name,
            function.args,
            SqlType::new(function.returns),
        )
    }
}

/// Hides the value of a built-in function that the role may not call. It stays as the argument, so that the planner sees what it reads.
pub(super) fn denied_call(function: &Function, value: Expr) -> Expr {
    let returns = value.ty;
    let function = HostFunction { returns, ..session_function(function) }.denied();
    Expr::new(ExprKind::Host(Arc::new(function), vec![value]), returns)
}

/// A built-in function whose code the session runs as that of a user's function.
pub(super) fn coded_function(function: &Function, language: &str, text: &str) -> HostFunction {
    let code = Code {
        language: language.to_owned(),
        body: text.to_owned(),
        is_procedure: false,
        written: Vec::new(),
        search_path: None,
        sources: Vec::new(),
        acts_for: None,
        settings: Vec::new(),
        // PostgreSQL runs the queries of `query_to_xml` and `ts_stat` read-only.
        shares_snapshot: function.volatility == functions::Volatility::Volatile
            && matches!(function.body, functions::Body::Script(_)),
        states: None,
    };

    HostFunction {
        volatility: function.volatility,
        returns_set: function.returns_set(),
        code: Some(Arc::new(code)),
        ..session_function(function)
    }
}

/// A function that the session can call for each element of an array. It reaches built-in code by way of SQL.
pub(super) fn run_by_session(function: AnyFunction, oid: Oid, arity: usize) -> HostFunction {
    let parameters: Vec<String> = (1..=arity).map(|number| format!("${number}")).collect();
    let body =
        format!("SELECT {}({})", grammar::function_reference(oid, "f"), parameters.join(", "));

    match function {
        AnyFunction::Builtin(function) => coded_function(function, "sql", &body),
        AnyFunction::Host(function) => {
            let mut function = HostFunction::clone(&function);
            if let Some(code) = function.code.as_mut().filter(|own| own.language == "internal") {
                let code = Arc::make_mut(code);
                (code.language, code.body) = ("sql".to_owned(), body);
            }
            function
        }
    }
}

pub(super) fn parameter_names(function: &Function) -> Vec<String> {
    let names = function.proc.map_or(&[][..], |proc| &proc.names[..]);
    names.iter().map(|name| (*name).to_owned()).collect()
}
