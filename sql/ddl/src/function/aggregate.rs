//! CREATE AGGREGATE.

use super::{Ddl, already_exists, invalid, with_same_signature};
use crate::cast::is_binary_coercible;
use crate::schema::{reaches_built_in, searched_schemas};
use crate::type_kinds::{is_pseudo_type, is_string_type, type_list};
use binder::{can_coerce, returned};
use catalog::acl::right;
use catalog::{
    Aggregate, Dependency, Descriptor, Function, FunctionKind, FunctionVolatility, Header,
    MovingAggregate, Oid, Parallel, Parameter, ParameterMode,
};
use functions::postgres::procs_in;
use grammar::ast::{DataType, Ident, ObjectName};
use grammar::function_reference;
use grammar::utility::aggregate::{AggregateValue, CreateAggregate};
use grammar::utility::function::{self, Mode};
use sql::common::missing::no_object;
use sql::depend::FUNCTION;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::cast::CastContext;
use types::{BUILT_IN_MAX, SqlError, SqlResult, SqlType, TypeKind, oid, sqlstate};

impl Ddl<'_> {
    pub(crate) async fn create_aggregate(&mut self, create: &CreateAggregate) -> SqlResult<()> {
        let (schema, name) = self.schema_for(&create.name, false).await?;

        let said = self.aggregate_options(create)?;
        let parameters = self.aggregated(create, &said)?;
        let inputs: Vec<Oid> = parameters.iter().map(|parameter| parameter.ty.oid).collect();

        let (state, step) = self.transition(&said, &inputs)?;

        let last = said.last.map(|last| self.part(last, &[state])).transpose()?;
        let returns = last.as_ref().map_or(state, |last| last.returns);
        let moving = self.moving_parts(&said.moving, &parameters, returns)?;
        let others = self.parallel_parts(&said, state)?;
        let sort_operator = self.sort_operator(said.sort_operator, &inputs)?;

        // What is not supported here comes after all errors that PostgreSQL has, too.
        if let Some(refused) = said.refused {
            return Err(unsupported(refused));
        }

        self.check_first_state(said.initial, state)?;

        let mut function = Function {
            header: Header::new(0, schema.oid, name),
            kind: FunctionKind::Aggregate,
            returns,
            language: "internal".to_owned(),
            body: body(&step, last.as_ref(), None, &parameters),
            parameters,
            // PostgreSQL lists all aggregates as immutable.
            volatility: FunctionVolatility::Immutable,
            parallel: said.parallel,
            aggregate: Some(Aggregate {
                state,
                step: step.oid,
                is_step_strict: step.is_strict,
                last: last.as_ref().map_or(0, |last| last.oid),
                is_last_strict: last.as_ref().is_some_and(|last| last.is_strict),
                initial: said.initial.map(str::to_owned),
                modify: said.modify.map(String::from).unwrap_or_default(),
                moving,
                sort_operator,
                ..others
            }),
            ..Function::default()
        };

        function.header.dependencies = function.aggregate.iter().flat_map(needs_of_parts).collect();
        self.keep_aggregate(function, create.or_replace).await
    }

    /// The operator of SORTOP. Dumps show it; no plan uses it.
    fn sort_operator(&mut self, value: Option<&AggregateValue>, inputs: &[Oid]) -> SqlResult<Oid> {
        let Some(value) = value else { return Ok(0) };
        let [ty] = *inputs else {
            return Err(invalid(
                "sort operator can only be specified for single-argument aggregates",
            ));
        };

        let quoted =
            || ObjectName::from(vec![Ident::new(value.text.as_deref().unwrap_or_default())]);
        let name = value.operator.clone().unwrap_or_else(quoted);
        let (schema, symbol) = self.qualified(&name)?;
        let built_in = functions::operator(&symbol, ty, ty);
        Ok(match built_in.filter(|_| reaches_built_in(schema.as_deref())) {
            Some(operator) => operator.oid,
            None => self.operator_named(&name, (ty, ty))?.oid,
        })
    }

    /// The options of the statement. Warnings about unknown ones come before any error.
    fn aggregate_options<'c>(&self, create: &'c CreateAggregate) -> SqlResult<RawOptions<'c>> {
        said(create, |warning| self.warn(sqlstate::SYNTAX_ERROR, warning))
    }

    /// Creates the aggregate, or replaces the one with the same arguments.
    async fn keep_aggregate(&mut self, mut function: Function, or_replace: bool) -> SqlResult<()> {
        let Some(known) = with_same_signature(&self.view(), &function) else {
            function.oid = self.new_oid().await?;
            return self.create(Descriptor::Function(Arc::new(function))).await;
        };
        if !or_replace {
            return Err(already_exists(&function));
        }

        // Others know the aggregate by its OID, so a replaced one keeps it.
        function.oid = known;
        self.replace_function(function).await
    }

    /// The parameters: what the aggregate takes of each row.
    fn aggregated(
        &mut self,
        create: &CreateAggregate,
        said: &RawOptions<'_>,
    ) -> SqlResult<Vec<Parameter>> {
        if create.ordered.is_some() {
            return Err(unsupported("ordered sets"));
        }

        // BASETYPE belongs to an older form, which has no list of arguments.
        match (&create.arguments, said.base) {
            (Some(_), Some(_)) => {
                Err(invalid("basetype is redundant with aggregate input type specification"))
            }
            (Some(arguments), None) => {
                check_inputs(arguments)?;
                self.parameters(arguments)
            }
            (None, None) => Err(invalid("aggregate input type must be specified")),
            // ANY means that there is no argument.
            (None, Some(base)) => match base.text.as_deref() {
                Some(text) if text.trim_matches('"').eq_ignore_ascii_case("any") => Ok(Vec::new()),
                _ => Ok(vec![Parameter {
                    name: String::new(),
                    mode: ParameterMode::In,
                    ty: self.type_or_shell(type_of(base)?)?,
                    default: None,
                    unknown: Default::default(),
                }]),
            },
        }
    }
}

fn check_inputs(arguments: &[function::Parameter]) -> SqlResult<()> {
    let is_input =
        |parameter: &function::Parameter| matches!(parameter.mode, Mode::In | Mode::Variadic);
    if !arguments.iter().all(is_input) {
        return Err(SqlError::not_supported("aggregates cannot have output arguments"));
    }
    if arguments.iter().any(|parameter| parameter.default.is_some()) {
        return Err(SqlError::not_supported("aggregates cannot have default arguments"));
    }
    Ok(())
}

/// The body has a statement for each row, one for the result, and one for each row that leaves a frame.
fn body(
    step: &Part,
    last: Option<&Part>,
    inverse: Option<&Part>,
    parameters: &[Parameter],
) -> String {
    // The last parameter has the remaining arguments as one array, and the step takes it as such.
    let is_repeated = parameters.last().is_some_and(|p| p.mode == ParameterMode::Variadic);
    let count = parameters.len() + 1;
    let places = (1..=count).map(|at| match is_repeated && at == count {
        true => format!("VARIADIC ${at}"),
        false => format!("${at}"),
    });
    let places: Vec<String> = places.collect();
    let mut body = format!("SELECT {}({})", step.reference(), places.join(", "));
    if let Some(last) = last {
        body.push_str(&format!("; SELECT {}($1)", last.reference()));
    }
    if let Some(inverse) = inverse {
        body.push_str(&format!("; SELECT {}({})", inverse.reference(), places.join(", ")));
    }
    body
}

fn unsupported(what: &str) -> SqlError {
    SqlError::not_supported(format!("CREATE AGGREGATE with {what} is not supported"))
}

// The options of CREATE AGGREGATE.

/// What the statement says of the aggregate.
#[derive(Default)]
struct RawOptions<'a> {
    step: Option<&'a ObjectName>,
    state: Option<&'a AggregateValue>,
    last: Option<&'a ObjectName>,
    combine: Option<&'a ObjectName>,
    serialize: Option<&'a ObjectName>,
    deserialize: Option<&'a ObjectName>,
    initial: Option<&'a str>,
    /// BASETYPE of the old form.
    base: Option<&'a AggregateValue>,
    parallel: Parallel,
    /// FINALFUNC_MODIFY as `aggfinalmodify` has it.
    modify: Option<char>,
    moving: MovingOptions<'a>,
    sort_operator: Option<&'a AggregateValue>,
    /// FINALFUNC_EXTRA and HYPOTHETICAL, which only ordered-set aggregates of C functions need.
    refused: Option<&'static str>,
}

/// The functions for moving frames.
#[derive(Default)]
struct MovingOptions<'a> {
    state: Option<&'a AggregateValue>,
    step: Option<&'a ObjectName>,
    inverse: Option<&'a ObjectName>,
    last: Option<&'a ObjectName>,
    initial: Option<&'a str>,
    modify: Option<char>,
    has_space: bool,
}

impl MovingOptions<'_> {
    fn check(&self) -> SqlResult<()> {
        let refuse = |what: &str, how: &str| {
            Err(invalid(format!(
                "aggregate {what} must {how} mstype{}",
                match how {
                    "be specified when" => " is specified",
                    _ => "",
                }
            )))
        };

        // MSTYPE needs both functions, and no other option can stand without MSTYPE.
        if self.state.is_some() {
            return match (self.step, self.inverse) {
                (None, _) => refuse("msfunc", "be specified when"),
                (_, None) => refuse("minvfunc", "be specified when"),
                _ => Ok(()),
            };
        }

        let without = "not be specified without";
        match self {
            MovingOptions { step: Some(_), .. } => refuse("msfunc", without),
            MovingOptions { inverse: Some(_), .. } => refuse("minvfunc", without),
            MovingOptions { last: Some(_), .. } => refuse("mfinalfunc", without),
            MovingOptions { has_space: true, .. } => refuse("msspace", without),
            MovingOptions { initial: Some(_), .. } => refuse("minitcond", without),
            _ => Ok(()),
        }
    }
}

/// Reads the options; `warn` is told about unknown ones, which have no effect.
fn said<'a>(
    create: &'a CreateAggregate,
    mut warn: impl FnMut(String),
) -> SqlResult<RawOptions<'a>> {
    let mut out = RawOptions::default();
    for (option, value) in &create.options {
        let text = value.text.as_deref();
        let is_on = is_switched_on(text);

        match name_of(option).as_str() {
            "sfunc" | "sfunc1" => out.step = value.name.as_ref(),
            "stype" | "stype1" => out.state = Some(value),
            "finalfunc" => out.last = value.name.as_ref(),
            "combinefunc" => out.combine = value.name.as_ref(),
            "serialfunc" => out.serialize = value.name.as_ref(),
            "deserialfunc" => out.deserialize = value.name.as_ref(),
            "initcond" | "initcond1" => out.initial = text,
            "basetype" => out.base = Some(value),
            "parallel" => out.parallel = parallel(text.unwrap_or_default())?,
            "finalfunc_modify" => out.modify = Some(modify("finalfunc_modify", text)?),
            "mfinalfunc_modify" => out.moving.modify = Some(modify("mfinalfunc_modify", text)?),
            "msfunc" => out.moving.step = value.name.as_ref(),
            "minvfunc" => out.moving.inverse = value.name.as_ref(),
            "mfinalfunc" => out.moving.last = value.name.as_ref(),
            "mstype" => out.moving.state = Some(value),
            "minitcond" => out.moving.initial = text,
            "msspace" => out.moving.has_space = true,
            "finalfunc_extra" if is_on => out.refused = Some("FINALFUNC_EXTRA"),
            "hypothetical" if is_on => out.refused = Some("HYPOTHETICAL"),
            "sortop" => out.sort_operator = Some(value),
            // They make it quicker, and change no result.
            "sspace" | "finalfunc_extra" | "mfinalfunc_extra" | "hypothetical" => {}
            other => warn(format!("aggregate attribute \"{other}\" not recognized")),
        }
    }

    if out.state.is_none() {
        return Err(invalid("aggregate stype must be specified"));
    }
    if out.step.is_none() {
        return Err(invalid("aggregate sfunc must be specified"));
    }
    out.moving.check()?;
    Ok(out)
}

/// The type that a value names.
fn type_of(value: &AggregateValue) -> SqlResult<&DataType> {
    let shown = value.text.as_deref().unwrap_or_default();
    value.ty.as_ref().ok_or_else(|| no_object("type", shown))
}

fn name_of(option: &Ident) -> String {
    sql::common::names::fold(option)
}

fn parallel(text: &str) -> SqlResult<Parallel> {
    match text.to_ascii_lowercase().as_str() {
        "safe" => Ok(Parallel::Safe),
        "restricted" => Ok(Parallel::Restricted),
        "unsafe" => Ok(Parallel::Unsafe),
        _ => Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE",
        )),
    }
}

fn modify(option: &str, text: Option<&str>) -> SqlResult<char> {
    match text.unwrap_or_default().to_ascii_lowercase().as_str() {
        "read_only" => Ok('r'),
        "shareable" => Ok('s'),
        "read_write" => Ok('w'),
        _ => Err(SqlError::new(
            sqlstate::SYNTAX_ERROR,
            format!("parameter \"{option}\" must be READ_ONLY, SHAREABLE, or READ_WRITE"),
        )),
    }
}

/// The value of a Boolean option of CREATE AGGREGATE or CREATE TYPE.
pub(crate) fn is_switched_on(text: Option<&str>) -> bool {
    // `HYPOTHETICAL` alone says the same as `HYPOTHETICAL = true`, and so for `PASSEDBYVALUE`.
    !matches!(text.map(str::to_ascii_lowercase).as_deref(), Some("false" | "off" | "0"))
}

// The functions that an aggregate is made of.

/// Built-in functions cannot be dropped, so only those of users are noted.
fn needs_of_parts(parts: &Aggregate) -> Vec<Dependency> {
    let moving = parts.moving.iter().flat_map(|own| [own.step, own.inverse, own.last]);
    let all = [parts.step, parts.last].into_iter().chain(moving);
    let of_users: BTreeSet<Oid> = all.filter(|oid| *oid > BUILT_IN_MAX).collect();
    of_users.into_iter().map(|oid| Dependency::on(FUNCTION, oid)).collect()
}

impl Ddl<'_> {
    /// The functions of this name with their arguments and results: those of users, then PostgreSQL's.
    fn candidates(&mut self, name: &ObjectName) -> Vec<(Oid, Vec<Oid>, Oid)> {
        let view = self.view();
        let Ok((schema, simple)) = self.qualified(name) else { return Vec::new() };
        let schemas = searched_schemas(&view, schema.as_deref());
        let written =
            schemas.iter().flat_map(|schema| view.catalog.functions_named(*schema, &simple));
        let written = written.map(|found| (found.oid, found.argument_types(), found.returns));

        let is_builtin = reaches_built_in(schema.as_deref());
        let named = procs_in(view.version).filter(|proc| is_builtin && proc.name == simple);
        written.chain(named.map(|proc| (proc.oid, proc.arg_types.to_vec(), proc.returns))).collect()
    }

    /// A polymorphic function that takes these arguments, and what it returns then.
    fn general_function(
        &mut self,
        name: &ObjectName,
        arguments: &[Oid],
        missing: SqlError,
    ) -> SqlResult<(Oid, Oid)> {
        let candidates = self.candidates(name);
        for (oid, declared, returns) in &candidates {
            let Some(returns) = returned(declared, *returns, arguments) else { continue };

            // Values of one row would have to be converted to a common type.
            let common = returned(declared, oid::ANYCOMPATIBLE, arguments);
            let mut pairs = declared.iter().zip(arguments);
            if pairs.any(|(to, from)| *to == oid::ANYCOMPATIBLE && common != Some(*from)) {
                return Err(needs_conversion(name, arguments));
            }
            return Ok((*oid, returns));
        }

        // Values of a domain are values of the type below it, and those of `varchar` are texts.
        let plain: Vec<Oid> =
            arguments.iter().map(|ty| types::plain_type(SqlType::new(*ty)).oid).collect();
        let takes_as_they_are = |(_, declared, _): &&(Oid, Vec<Oid>, Oid)| {
            fits(arguments, declared, is_binary_coercible)
        };
        let exact = candidates.iter().find(|(_, declared, _)| *declared == plain);
        if let Some((oid, _, returns)) = exact.or_else(|| candidates.iter().find(takes_as_they_are))
        {
            return Ok((*oid, *returns));
        }

        // A function that fits after a conversion has another error than a missing one.
        let takes = |(_, declared, _): &(Oid, Vec<Oid>, Oid)| {
            fits(arguments, declared, |from, to| can_coerce(from, to, CastContext::Implicit))
        };
        Err(if candidates.iter().any(takes) { needs_conversion(name, arguments) } else { missing })
    }

    /// A function that the aggregate is made of.
    fn part(&mut self, name: &ObjectName, arguments: &[Oid]) -> SqlResult<Part> {
        let (oid, returns) = match self.function_of(name, arguments) {
            Ok(found) => found,
            Err(error) if error.code == sqlstate::INSUFFICIENT_PRIVILEGE => return Err(error),
            Err(missing) => self.general_function(name, arguments, missing)?,
        };
        let view = self.view();
        view.need_of(oid, right::EXECUTE)?;

        let (name, is_strict, returns) = match view.catalog.function(oid) {
            Some(function) => (function.name.clone(), function.is_strict, returns),
            None => match functions::function_by_oid(oid) {
                Some(function) => (function.name.to_owned(), function.strict, returns),
                None => return Err(unsupported(&format!("the function {name}"))),
            },
        };
        // A polymorphic function returns what it is given.
        let is_general = returns == oid::ANYELEMENT;
        let returns = if is_general { arguments[0] } else { returns };
        Ok(Part { oid, name, returns, is_strict })
    }
}

/// Whether a function without polymorphic parameters takes the arguments, if these can be
/// converted.
fn fits(arguments: &[Oid], declared: &[Oid], converts: impl Fn(Oid, Oid) -> bool) -> bool {
    let mut pairs = arguments.iter().zip(declared);
    declared.len() == arguments.len()
        && !declared.iter().any(|ty| is_pseudo_type(*ty))
        && pairs.all(|(from, to)| converts(*from, *to))
}

struct Part {
    oid: Oid,
    name: String,
    returns: Oid,
    is_strict: bool,
}

impl Part {
    /// The function as the body names it.
    fn reference(&self) -> String {
        function_reference(self.oid, &self.name)
    }
}

/// Values of these types are stored alike.
fn are_texts(a: Oid, b: Oid) -> bool {
    is_string_type(a) && is_string_type(b)
}

/// The error for a function that takes the arguments only after a conversion.
fn needs_conversion(name: &ObjectName, arguments: &[Oid]) -> SqlError {
    let arguments = type_list(arguments);
    let message = format!("function {name}({arguments}) requires run-time type coercion");
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

// The state of an aggregate, and what the functions over it have to return.

/// A strict function is not called for NULL. Without a first state, the first value becomes the state.
fn check_beginning(
    step: &Part,
    initial: Option<&str>,
    state: Oid,
    inputs: &[Oid],
) -> SqlResult<()> {
    if step.is_strict && initial.is_none() && !begins_with_first(state, inputs) {
        return Err(invalid(
            "must not omit initial value when transition function is strict and transition \
             type is not compatible with input type",
        ));
    }
    Ok(())
}

impl Ddl<'_> {
    /// The type of the state, and the function that makes the next one.
    fn transition(&mut self, said: &RawOptions<'_>, inputs: &[Oid]) -> SqlResult<(Oid, Part)> {
        let (Some(state), Some(step)) = (said.state, said.step) else {
            return Err(SqlError::internal("an aggregate without a state"));
        };
        let state = self.type_or_shell(type_of(state)?)?.oid;
        check_state(state, inputs, "transition")?;

        // PostgreSQL asks for USAGE on the types of the state and of the arguments.
        [state].iter().chain(inputs).try_for_each(|ty| self.view().need_type(*ty))?;

        let arguments = step_arguments(state, inputs);
        let step = self.part(step, &arguments)?;
        check_returned(&step, state, "transition")?;

        check_beginning(&step, said.initial, state, inputs)?;
        Ok((state, step))
    }

    /// The type of a polymorphic state is known with a call only, so its first value cannot be
    /// checked here.
    fn check_first_state(&self, initial: Option<&str>, state: Oid) -> SqlResult<()> {
        let is_general =
            types::type_by_oid(state).is_some_and(|info| info.kind == TypeKind::Pseudo);
        if let Some(text) = initial.filter(|_| !is_general) {
            types::text::parse(SqlType::new(state), text, &self.shared.settings())?;
        }
        Ok(())
    }

    /// The functions for moving frames. `returns`: the result of the plain ones.
    fn moving_parts(
        &mut self,
        moving: &MovingOptions<'_>,
        parameters: &[Parameter],
        returns: Oid,
    ) -> SqlResult<Option<MovingAggregate>> {
        let (Some(state), Some(step), Some(inverse)) = (moving.state, moving.step, moving.inverse)
        else {
            return Ok(None);
        };
        let inputs: &[Oid] = &parameters.iter().map(|own| own.ty.oid).collect::<Vec<_>>();
        let state = self.type_or_shell(type_of(state)?)?.oid;
        check_state(state, inputs, "moving-aggregate transition")?;
        let arguments = step_arguments(state, inputs);

        let step = self.part(step, &arguments)?;
        check_returned(&step, state, "transition")?;
        check_beginning(&step, moving.initial, state, inputs)?;
        let inverse = self.part(inverse, &arguments)?;
        check_returned(&inverse, state, "inverse transition")?;

        // Both functions see the same rows, so they have to leave out the same ones.
        if step.is_strict != inverse.is_strict {
            return Err(invalid(
                "strictness of aggregate's forward and inverse transition functions must match",
            ));
        }
        let last = moving.last.map(|last| self.part(last, &[state])).transpose()?;
        let own = last.as_ref().map_or(state, |last| last.returns);
        if own != returns {
            return Err(invalid(format!(
                "moving-aggregate implementation returns type {}, but plain implementation returns type {}",
                type_list(&[own]),
                type_list(&[returns])
            )));
        }
        self.check_first_state(moving.initial, state)?;

        Ok(Some(MovingAggregate {
            state,
            step: step.oid,
            inverse: inverse.oid,
            is_step_strict: step.is_strict,
            last: last.as_ref().map_or(0, |last| last.oid),
            is_last_strict: last.as_ref().is_some_and(|last| last.is_strict),
            initial: moving.initial.map(str::to_owned),
            modify: moving.modify.map(String::from).unwrap_or_default(),
            body: body(&step, last.as_ref(), Some(&inverse), parameters),
            ..MovingAggregate::default()
        }))
    }

    /// The functions that join and carry states. The catalog shows them; nothing here calls them.
    fn parallel_parts(&mut self, said: &RawOptions<'_>, state: Oid) -> SqlResult<Aggregate> {
        let combine = said.combine.map(|combine| self.combine(combine, state)).transpose()?;
        let (serialize, deserialize) = self.serialization(said, state)?;
        Ok(Aggregate {
            combine: combine.unwrap_or_default(),
            serialize,
            deserialize,
            ..Aggregate::default()
        })
    }

    fn combine(&mut self, combine: &ObjectName, state: Oid) -> SqlResult<Oid> {
        let combine = self.part(combine, &[state, state])?;
        check_returned(&combine, state, "combine")?;
        if state == oid::INTERNAL && combine.is_strict {
            return Err(invalid(
                "combine function with transition type internal must not be declared STRICT",
            ));
        }
        Ok(combine.oid)
    }

    /// A state of type `internal` is a pointer: another process can only get it as bytes.
    fn serialization(&mut self, said: &RawOptions<'_>, state: Oid) -> SqlResult<(Oid, Oid)> {
        match (said.serialize, said.deserialize) {
            (None, None) => Ok((0, 0)),
            _ if state != oid::INTERNAL => Err(invalid(format!(
                "serialization functions may be specified only when the aggregate transition \
                 data type is internal, not {}",
                types::sql_name(state)
            ))),
            (Some(serialize), Some(deserialize)) => {
                // The second argument of the way back is never used: it tells the function from others.
                let serialize = self.part(serialize, &[oid::INTERNAL])?;
                check_returned(&serialize, oid::BYTEA, "serialization")?;
                let deserialize = self.part(deserialize, &[oid::BYTEA, oid::INTERNAL])?;
                check_returned(&deserialize, oid::INTERNAL, "deserialization")?;
                Ok((serialize.oid, deserialize.oid))
            }
            _ => Err(invalid(
                "must specify both or neither of serialization and deserialization functions",
            )),
        }
    }
}

/// A state of a polymorphic type takes it from an argument.
fn check_state(state: Oid, inputs: &[Oid], what: &str) -> SqlResult<()> {
    let is_polymorphic = |ty: &Oid| is_pseudo_type(*ty) && *ty != oid::INTERNAL;
    if !is_polymorphic(&state) || inputs.iter().any(is_polymorphic) {
        return Ok(());
    }
    let detail = "A result of a polymorphic type requires at least one input of such a type.";
    Err(invalid(format!("cannot determine {what} data type")).with_detail(detail))
}

fn check_returned(part: &Part, wanted: Oid, what: &str) -> SqlResult<()> {
    if part.returns == wanted || are_texts(part.returns, wanted) {
        return Ok(());
    }
    let message =
        format!("return type of {what} function {} is not {}", part.name, types::sql_name(wanted));
    Err(SqlError::new(sqlstate::DATATYPE_MISMATCH, message))
}

/// A strict step without a first state takes the first row's value for it.
fn begins_with_first(state: Oid, inputs: &[Oid]) -> bool {
    inputs.first().is_some_and(|first| {
        is_pseudo_type(*first) || is_pseudo_type(state) || is_binary_coercible(*first, state)
    })
}

fn step_arguments(state: Oid, inputs: &[Oid]) -> Vec<Oid> {
    // The transition function takes the state so far and the values of one row.
    [state].into_iter().chain(inputs.iter().copied()).collect()
}
