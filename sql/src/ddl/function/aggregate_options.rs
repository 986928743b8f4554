//! The options of CREATE AGGREGATE.

use super::invalid;
use crate::ddl::messages::no_object;
use catalog::Parallel;
use grammar::utility::aggregate::{AggregateValue, CreateAggregate};
use sqlparser::ast::{DataType, Ident, ObjectName};
use types::{SqlError, SqlResult, sqlstate};

/// What the statement says of the aggregate.
#[derive(Default)]
pub(super) struct Said<'a> {
    pub(super) step: Option<&'a ObjectName>,
    pub(super) state: Option<&'a AggregateValue>,
    pub(super) last: Option<&'a ObjectName>,
    pub(super) combine: Option<&'a ObjectName>,
    pub(super) serialize: Option<&'a ObjectName>,
    pub(super) deserialize: Option<&'a ObjectName>,
    pub(super) initial: Option<&'a str>,
    /// BASETYPE of the old form.
    pub(super) base: Option<&'a AggregateValue>,
    pub(super) parallel: Parallel,
    /// FINALFUNC_MODIFY as `aggfinalmodify` has it.
    pub(super) modify: Option<char>,
    pub(super) moving: Moving<'a>,
    /// FINALFUNC_EXTRA and HYPOTHETICAL, which only ordered-set aggregates of C functions need.
    pub(super) refused: Option<&'static str>,
}

/// The functions for moving frames. Frames are computed anew here, but what is wrong stays wrong.
#[derive(Default)]
pub(super) struct Moving<'a> {
    pub(super) state: Option<&'a AggregateValue>,
    pub(super) step: Option<&'a ObjectName>,
    pub(super) inverse: Option<&'a ObjectName>,
    pub(super) last: Option<&'a ObjectName>,
    pub(super) has_initial: bool,
    pub(super) has_space: bool,
}

impl Moving<'_> {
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
            Moving { step: Some(_), .. } => refuse("msfunc", without),
            Moving { inverse: Some(_), .. } => refuse("minvfunc", without),
            Moving { last: Some(_), .. } => refuse("mfinalfunc", without),
            Moving { has_space: true, .. } => refuse("msspace", without),
            Moving { has_initial: true, .. } => refuse("minitcond", without),
            _ => Ok(()),
        }
    }
}

/// Reads the options; `warn` is told about unknown ones, which have no effect.
pub(super) fn said<'a>(
    create: &'a CreateAggregate,
    mut warn: impl FnMut(String),
) -> SqlResult<Said<'a>> {
    let mut out = Said::default();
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
            // The word is only checked, since no function for moving frames is called.
            "mfinalfunc_modify" => drop(modify("mfinalfunc_modify", text)?),
            "msfunc" => out.moving.step = value.name.as_ref(),
            "minvfunc" => out.moving.inverse = value.name.as_ref(),
            "mfinalfunc" => out.moving.last = value.name.as_ref(),
            "mstype" => out.moving.state = Some(value),
            "minitcond" => out.moving.has_initial = true,
            "msspace" => out.moving.has_space = true,
            "finalfunc_extra" if is_on => out.refused = Some("FINALFUNC_EXTRA"),
            "hypothetical" if is_on => out.refused = Some("HYPOTHETICAL"),
            // They make it quicker, and change no result.
            "sortop" | "sspace" | "finalfunc_extra" | "mfinalfunc_extra" | "hypothetical" => {}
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
pub(super) fn type_of(value: &AggregateValue) -> SqlResult<&DataType> {
    let shown = value.text.as_deref().unwrap_or_default();
    value.ty.as_ref().ok_or_else(|| no_object("type", shown))
}

fn name_of(option: &Ident) -> String {
    crate::session::names::fold(option)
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
pub(in crate::ddl) fn is_switched_on(text: Option<&str>) -> bool {
    // `HYPOTHETICAL` alone says the same as `HYPOTHETICAL = true`, and so for `PASSEDBYVALUE`.
    !matches!(text.map(str::to_ascii_lowercase).as_deref(), Some("false" | "off" | "0"))
}
