//! The text of a `jsonpath`: keys in quotes, parentheses where PostgreSQL puts them.

use super::{Arithmetic, JsonPath, Path, Predicate, Step};
use crate::jsonb;
use std::fmt::{self, Display, Formatter};

/// How tightly operators bind; what binds no tighter than its surroundings gets parentheses.
const OR: u8 = 0;
const AND: u8 = 1;
const COMPARISON: u8 = 2;
const SUM: u8 = 3;
const PRODUCT: u8 = 4;
const SIGN: u8 = 5;
const TIGHT: u8 = 6;

impl Display for JsonPath {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.is_strict {
            f.write_str("strict ")?;
        }
        path(&self.root, true, f)
    }
}

fn quoted(text: &str) -> String {
    let mut out = String::new();
    jsonb::escape(text, &mut out);
    out
}

fn path_binds(path: &Path) -> u8 {
    match path {
        Path::Sign { .. } => SIGN,
        Path::Arithmetic(Arithmetic::Add | Arithmetic::Subtract, ..) => SUM,
        Path::Arithmetic(..) => PRODUCT,
        Path::Predicate(inner) => predicate_binds(inner),
        _ => TIGHT,
    }
}

fn predicate_binds(predicate: &Predicate) -> u8 {
    match predicate {
        Predicate::Or(..) => OR,
        Predicate::And(..) => AND,
        Predicate::Compare(..) | Predicate::StartsWith(..) => COMPARISON,
        _ => TIGHT,
    }
}

/// Writes `left operator right`.
fn binary(
    f: &mut Formatter<'_>,
    brackets: bool,
    operator: &str,
    left: impl FnOnce(&mut Formatter<'_>) -> fmt::Result,
    right: impl FnOnce(&mut Formatter<'_>) -> fmt::Result,
) -> fmt::Result {
    let (open, close) = if brackets { ("(", ")") } else { ("", "") };
    f.write_str(open)?;
    left(f)?;
    write!(f, " {operator} ")?;
    right(f)?;
    f.write_str(close)
}

fn path(item: &Path, brackets: bool, f: &mut Formatter<'_>) -> fmt::Result {
    let binds = path_binds(item);
    match item {
        Path::Root => f.write_str("$"),
        Path::Current => f.write_str("@"),
        Path::Last => f.write_str("last"),
        // In quotes, as keys are: `$x` becomes `$"x"`.
        Path::Variable(name) => write!(f, "${}", quoted(name)),
        Path::Value(value) => {
            let mut out = String::new();
            jsonb::format(value.root(), &mut out);
            f.write_str(&out)
        }
        Path::Step(inner, next) => {
            // A number in front of a step would swallow its point, and a condition takes steps only in parentheses.
            let is_number =
                matches!(&**inner, Path::Value(own) if own.root().as_number().is_some());
            if is_number || matches!(**inner, Path::Predicate(_)) {
                f.write_str("(")?;
                path(inner, false, f)?;
                f.write_str(")")?;
            } else {
                path(inner, true, f)?;
            }
            step(next, f)
        }
        Path::Sign { is_minus, value } => {
            let (open, close) = if brackets { ("(", ")") } else { ("", "") };
            write!(f, "{open}{}", if *is_minus { "-" } else { "+" })?;
            path(value, path_binds(value) <= binds, f)?;
            f.write_str(close)
        }
        // An operand of the same rank gets parentheses too: `(1 + 2) + 3`.
        Path::Arithmetic(operator, a, b) => binary(
            f,
            brackets,
            operator.symbol(),
            |f| path(a, path_binds(a) <= binds, f),
            |f| path(b, path_binds(b) <= binds, f),
        ),
        Path::Predicate(inner) => predicate(inner, brackets, f),
    }
}

fn predicate(item: &Predicate, brackets: bool, f: &mut Formatter<'_>) -> fmt::Result {
    let binds = predicate_binds(item);

    // Parentheses go around what does not bind more than this condition.
    let side = |inner: &Predicate, f: &mut Formatter<'_>| {
        predicate(inner, predicate_binds(inner) <= binds, f)
    };
    let value = |inner: &Path, f: &mut Formatter<'_>| path(inner, path_binds(inner) <= binds, f);

    match item {
        Predicate::Or(a, b) => binary(f, brackets, "||", |f| side(a, f), |f| side(b, f)),
        Predicate::And(a, b) => binary(f, brackets, "&&", |f| side(a, f), |f| side(b, f)),
        Predicate::Compare(comparison, a, b) => {
            binary(f, brackets, comparison.symbol(), |f| value(a, f), |f| value(b, f))
        }
        Predicate::StartsWith(a, b) => {
            binary(f, brackets, "starts with", |f| value(a, f), |f| value(b, f))
        }
        Predicate::Matches { value: tested, pattern, flags } => {
            let pattern = match &**flags {
                "" => quoted(pattern),
                flags => format!("{} flag {}", quoted(pattern), quoted(flags)),
            };
            binary(f, brackets, "like_regex", |f| value(tested, f), |f| f.write_str(&pattern))
        }
        Predicate::Not(inner) => {
            // PostgreSQL always writes these parentheses.
            f.write_str("!(")?;
            predicate(inner, false, f)?;
            f.write_str(")")
        }
        // These parentheses belong to the syntax.
        Predicate::IsUnknown(inner) => {
            f.write_str("(")?;
            predicate(inner, false, f)?;
            f.write_str(") is unknown")
        }
        Predicate::Exists(inner) => {
            f.write_str("exists (")?;
            path(inner, false, f)?;
            f.write_str(")")
        }
    }
}

fn step(item: &Step, f: &mut Formatter<'_>) -> fmt::Result {
    // Without an upper level there is no limit: `.**{1 to last}`.
    let level = |level: &Option<u32>| level.map_or("last".to_owned(), |level| level.to_string());

    match item {
        // Always in quotes: `$.a` becomes `$."a"`.
        Step::Key(key) => write!(f, ".{}", quoted(key)),
        Step::AnyKey => f.write_str(".*"),
        Step::AnyElement => f.write_str("[*]"),
        Step::Elements(places) => {
            f.write_str("[")?;
            for (at, (from, to)) in places.iter().enumerate() {
                if at > 0 {
                    f.write_str(",")?;
                }
                path(from, false, f)?;
                if let Some(to) = to {
                    f.write_str(" to ")?;
                    path(to, false, f)?;
                }
            }
            f.write_str("]")
        }
        // `.**` is short for `.**{0 to last}`.
        Step::Deep { from: Some(0), to: None } => f.write_str(".**"),
        Step::Deep { from, to } if from == to => write!(f, ".**{{{}}}", level(from)),
        Step::Deep { from, to } => write!(f, ".**{{{} to {}}}", level(from), level(to)),
        Step::Filter(condition) => {
            f.write_str("?(")?;
            predicate(condition, false, f)?;
            f.write_str(")")
        }
        Step::Method(method) => write!(f, ".{}()", method.name()),
        Step::Convert(method, modifiers) => {
            let modifiers: Vec<String> = modifiers.iter().map(ToString::to_string).collect();
            write!(f, ".{}({})", method.name(), modifiers.join(","))
        }
        Step::DateTime(None) => f.write_str(".datetime()"),
        Step::DateTime(Some(template)) => write!(f, ".datetime({})", quoted(template)),
    }
}
