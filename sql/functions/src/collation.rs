//! What the binder puts in the place of comparisons and functions that follow a locale. The arguments' types, or a last
//! argument, are [`Rules`].

use crate::aggregate::{splittable, start};
use crate::array::{self, search};
use crate::native::{text, text_of};
use crate::set_rows::{no_rows, one_column};
use crate::text::nondeterministic;
use crate::{AggState, Aggregate, Eval, EvalContext, Function, Operator};
use std::cmp::Ordering;
use types::collation::{BuiltinLocale, Rules};
use types::oid::*;
use types::{Datum, Direction, SqlError, SqlResult, compare, sqlstate, tuple};

type Args<'a> = &'a [Datum];
type Context<'a, 'b> = &'a EvalContext<'b>;

/// The name of the function that gives its argument the type of the call.
pub const RELABEL: &str = "collation.relabel";

fn rules_in(args: Args<'_>) -> SqlResult<Rules> {
    let rules = if let Some(Datum::Oid(oid)) = args.last() { Rules::of(*oid) } else { None };
    rules.ok_or_else(|| SqlError::internal("a call without the rules of its collation"))
}

/// The rules that the type of the first argument stands for.
pub(crate) fn rules_of_call(context: Context<'_, '_>) -> Option<Rules> {
    context.arg_types.first().and_then(|ty| Rules::of(ty.oid))
}

/// True if a search by a pattern runs under the collation `C`. The type of the text or of the pattern tells that.
pub(crate) fn knows_only_ascii(context: Context<'_, '_>) -> bool {
    context.arg_types.iter().take(2).any(|ty| ty.oid == BuiltinLocale::Ascii.case_rules().oid())
}

/// Runs code that asks for [`rules_of_call`], with the rules in the last argument.
fn with_rules(eval: Eval, args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Datum> {
    let types = [rules_in(args)?.sql_type()];
    eval(&args[..args.len() - 1], &context.typed(&types, context.return_type))
}

/// Stands in for all functions or operators of a name. A call has their arguments, up to three, and then the rules.
macro_rules! collated {
    ($name:literal, $eval:expr) => {
        Function::new(concat!("collation.", $name), &[ANY, ANY, ANY, OID], ANY, |args, context| {
            with_rules($eval, args, context)
        })
    };
}

fn order(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<Ordering> {
    let rules = rules_of_call(context)
        .ok_or_else(|| SqlError::internal("a comparison without the rules of its collation"))?;
    Ok(compare::cmp_as(rules.oid(), &args[0], &args[1]))
}

/// With the OID of the operator for `text`, whose properties it has.
macro_rules! comparison {
    ($symbol:literal, $oid:literal, $test:ident) => {
        Operator {
            oid: $oid,
            ..Operator::test($symbol, ANY, ANY, |args, context| {
                Ok(Datum::Bool(order(args, context)?.$test()))
            })
        }
    };
}

/// No name in a statement finds these.
static OPERATORS: [Operator; 6] = [
    comparison!("=", 98, is_eq),
    comparison!("<>", 531, is_ne),
    comparison!("<", 664, is_lt),
    comparison!("<=", 665, is_le),
    comparison!(">", 666, is_gt),
    comparison!(">=", 667, is_ge),
];

/// The comparison of values whose type is [`Rules`].
pub fn operator(symbol: &str) -> Option<&'static Operator> {
    OPERATORS.iter().find(|operator| operator.symbol == symbol)
}

/// Fails as PostgreSQL does once it has values without a collation. The last argument tells what needs one.
fn conflict(args: Args<'_>, _: Context<'_, '_>) -> SqlResult<Datum> {
    let message = format!("could not determine which collation to use for {}", text_of(&args[1])?);
    Err(SqlError::new(sqlstate::INDETERMINATE_COLLATION, message)
        .with_hint("Use the COLLATE clause to set the collation explicitly."))
}

pub(crate) const FUNCTIONS: &[Function] = &[
    Function::new("icu_unicode_version", &[], TEXT, |_, _| text(types::collation::UNICODE_VERSION)),
    Function::new(RELABEL, &[ANY], ANY, |args, _| Ok(args[0].clone())),
    Function::new("collation.conflict", &[ANY, TEXT], ANY, conflict),
    Function::new("collation.lower", &[TEXT, OID], TEXT, |args, _| {
        text(rules_in(args)?.lower(text_of(&args[0])?))
    }),
    Function::new("collation.upper", &[TEXT, OID], TEXT, |args, _| {
        text(rules_in(args)?.upper(text_of(&args[0])?))
    }),
    Function::new("collation.initcap", &[TEXT, OID], TEXT, |args, _| {
        text(rules_in(args)?.title(text_of(&args[0])?))
    }),
    Function::new("collation.casefold", &[TEXT, OID], TEXT, |args, _| {
        text(rules_in(args)?.fold(text_of(&args[0])?))
    }),
    collated!("array_sort", array::order::sort),
    collated!("array_position", search::array_position).null_aware(),
    collated!("array_positions", search::array_positions).null_aware(),
    collated!("array_remove", search::array_remove).null_aware(),
    collated!("array_replace", search::array_replace).null_aware(),
    collated!("@>", search::contains),
    collated!("<@", search::contained),
    collated!("&&", search::overlap),
    collated!("~~", nondeterministic::like::<true>),
    collated!("like", nondeterministic::like::<true>),
    collated!("!~~", nondeterministic::like::<false>),
    collated!("notlike", nondeterministic::like::<false>),
    collated!("strpos", nondeterministic::position),
    collated!("position", nondeterministic::position),
    collated!("replace", nondeterministic::replace),
    collated!("split_part", nondeterministic::split_part),
    collated!("string_to_array", nondeterministic::string_to_array).null_aware(),
    Function::set("collation.string_to_table", &[ANY, ANY, ANY, OID], TEXT, |args, context| {
        match with_rules(nondeterministic::string_to_array, args, context)? {
            Datum::Array(parts) => one_column(parts.values.clone().into_iter()),
            _ => no_rows(),
        }
    })
    .null_aware(),
    Function::new("collation.compare", &[ANY, ANY], INT4, |args, context| {
        Ok(Datum::Int4(order(args, context)? as i32))
    }),
];

/// `min` or `max`: the best value so far, behind its key.
#[derive(Default)]
struct Extreme<const LARGEST: bool>(Option<(Vec<u8>, Datum)>);

impl<const LARGEST: bool> Extreme<LARGEST> {
    fn offer(&mut self, key: Vec<u8>, value: &Datum) {
        if self.0.as_ref().is_none_or(|(best, _)| if LARGEST { key >= *best } else { key <= *best })
        {
            self.0 = Some((key, value.clone()));
        }
    }
}

impl<const LARGEST: bool> AggState for Extreme<LARGEST> {
    fn update(&mut self, args: &[Datum], _: &EvalContext<'_>) -> SqlResult<()> {
        let mut key = Vec::new();
        types::key::put(&args[0], rules_in(args)?.sql_type(), Direction::Asc, &mut key);
        self.offer(key, &args[0]);
        Ok(())
    }

    fn merge(&mut self, mut encoded: &[u8]) -> SqlResult<()> {
        if !encoded.is_empty() {
            let key = tuple::take_sized(&mut encoded)?.to_vec();
            self.offer(key, &tuple::take_value(&mut encoded)?);
        }
        Ok(())
    }

    fn encode(&self, out: &mut Vec<u8>) {
        if let Some((key, best)) = &self.0 {
            tuple::put_sized(out, key);
            tuple::put_value(out, best);
        }
    }

    fn finish(&self, _: &EvalContext<'_>) -> SqlResult<Datum> {
        Ok(self.0.as_ref().map_or(Datum::Null, |(_, best)| best.clone()))
    }

    fn memory(&self) -> usize {
        self.0.as_ref().map_or(0, |(key, best)| key.len() + crate::vector::datum_memory(best))
    }
}

pub(crate) const AGGREGATES: &[Aggregate] = &[
    splittable("collation.min", &[ANY, OID], ANY, start::<Extreme<false>>),
    splittable("collation.max", &[ANY, OID], ANY, start::<Extreme<true>>),
];
