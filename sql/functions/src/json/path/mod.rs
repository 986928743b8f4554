//! What a `jsonpath` finds in a document.
//!
//! A lax path takes an array apart where a step wants something else, and passes over what does not
//! fit; a strict one fails. Errors inside a condition make it unknown.
//!
//! A search has one list of items, which it uses as a stack: the operands of a step or condition lie behind the results so far.

mod condition;
mod conversion;
mod item;
mod method;
mod moment;
mod step;

use crate::long_work::Steps;
pub(super) use item::Item;
use item::{replace_each, with_room};
pub(super) use moment::with_newer_forms;
use std::cell::Cell;
use std::sync::Arc;
use types::datetime::template::Moment;
use types::jsonb::Node;
use types::jsonpath::{Arithmetic, JsonPath, Path, Step};
use types::{Numeric, ParseCache, Settings, SqlError, SqlResult, SqlState, numeric, sqlstate};

/// What the caller of a search needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    Values,
    Existence,
}

/// A `jsonpath` is kept as text, and all rows of a query have the same few.
pub(super) fn parsed(text: &str) -> SqlResult<Arc<JsonPath>> {
    thread_local! {
        static PATHS: ParseCache<JsonPath> = ParseCache::default();
    }
    PATHS.with(|paths| paths.get(text, types::jsonpath::parse))
}

/// Variables that are dates or times, which no document can hold.
pub(super) type Moments = [(Arc<str>, Moment)];

/// Finds values. What was found before an error is in `out`. With a session, times of different zones
/// can be compared. `moments`: only the functions of SQL/JSON have them. Those also read abbreviations of zones.
pub(super) fn find<'a>(
    path: &'a JsonPath,
    document: Node<'a>,
    (variables, moments): (Node<'a>, Option<&'a Moments>),
    session: Option<&'a Settings>,
    goal: Goal,
    out: &mut Vec<Item<'a>>,
) -> SqlResult<()> {
    let search = Search {
        document,
        variables,
        moments,
        session,
        is_strict: path.is_strict,
        knows_only_ascii: path.knows_only_ascii,
        // `.keyvalue()` shows numbers of objects. Those that the path makes begin here.
        objects_made: Cell::new(FIRST_MADE),
        steps: Steps::default(),
    };

    let place = Place { current: &Item::Part(document), last: 0 };
    match goal {
        Goal::Values => search.items(&path.root, place, out),
        Goal::Existence => search.witnesses(&path.root, place, out),
    }
}

/// Number of the first object that a path makes; the document is 0 and the variables are 1.
const FIRST_MADE: i64 = 2;

/// Whether a caller may ask to be spared an error: it is about the document, not about the call.
pub(super) fn can_be_silent(error: &SqlError) -> bool {
    error.code.0.starts_with("22")
}

struct Search<'a> {
    document: Node<'a>,
    variables: Node<'a>,
    moments: Option<&'a Moments>,
    session: Option<&'a Settings>,
    is_strict: bool,
    knows_only_ascii: bool,
    objects_made: Cell<i64>,
    /// A filter may read the whole document again for each value.
    steps: Steps,
}

/// Where an expression is evaluated.
#[derive(Clone, Copy)]
struct Place<'p, 'a> {
    /// `@`.
    current: &'p Item<'a>,
    /// `last`.
    last: i64,
}

fn problem(code: SqlState, message: impl Into<String>) -> SqlError {
    SqlError::new(code, message)
}

impl<'a> Search<'a> {
    fn items(
        &self,
        path: &'a Path,
        place: Place<'_, 'a>,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        let start = out.len();
        let item = match path {
            Path::Root => Item::Part(self.document),
            Path::Current => place.current.clone(),
            Path::Last => Item::of_number(&place.last.into()),
            Path::Value(value) => Item::Part(value.root()),
            Path::Variable(name) => {
                match self.moments.into_iter().flatten().find(|(own, _)| own == name) {
                    Some((_, moment)) => Item::Moment(*moment),
                    None => Item::Part(self.variable(name)?),
                }
            }
            Path::Step(inner, step) => {
                // Values that were found before an error still take the step, because the caller
                // may ignore the error.
                let found = self.items(inner, place, out);
                let is_lenient = !self.is_strict || looks_deep(inner);
                replace_each(out, start, |item, out| {
                    let before = out.len();
                    self.step(item, step, is_lenient, out)?;
                    self.steps.add(1 + out.len() - before)
                })?;
                return found;
            }
            Path::Sign { is_minus, value } => {
                return self.signed(*is_minus, value, place, out);
            }
            Path::Arithmetic(operator, a, b) => {
                Item::of_number(&self.calculated(*operator, (a, b), place, out)?)
            }
            Path::Predicate(predicate) => {
                // A condition that is unknown is null as a value.
                Item::Part(self.test(predicate, place, out)?.map_or(Node::NULL, Node::of_bool))
            }
        };

        out.push(item);
        Ok(())
    }

    /// Finds at least one value if the path has any. A lax path ignores errors behind the first, and
    /// what its outer sign does not apply to.
    fn witnesses(
        &self,
        path: &'a Path,
        place: Place<'_, 'a>,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        if let Path::Sign { value, .. } = path
            && !self.is_strict
        {
            let number = with_room(out, |stack, start| {
                self.unwrapped(value, place, stack)?;
                SqlResult::Ok(stack[start..].iter().find(|item| item.number().is_some()).cloned())
            })?;
            out.extend(number);
            return Ok(());
        }

        let start = out.len();
        match self.items(path, place, out) {
            Err(error) if can_be_silent(&error) && !self.is_strict && out.len() > start => Ok(()),
            result => result,
        }
    }

    fn variable(&self, name: &str) -> SqlResult<Node<'a>> {
        // Operators bring no variables at all. There each of them is null.
        if self.variables.is_null() {
            return Ok(self.variables);
        }
        self.variables.get(name).ok_or_else(|| unknown_variable(name))
    }

    /// `+` or `-` in front of numbers.
    fn signed(
        &self,
        is_minus: bool,
        value: &'a Path,
        place: Place<'_, 'a>,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        // `-$[*]` changes every element.
        let start = out.len();
        self.unwrapped(value, place, out)?;
        replace_each(out, start, |item, out| {
            let Some(number) = item.number() else {
                let sign = if is_minus { '-' } else { '+' };
                let message =
                    format!("operand of unary jsonpath operator {sign} is not a numeric value");
                return Err(problem(sqlstate::SQL_JSON_NUMBER_NOT_FOUND, message));
            };
            let number = if is_minus { numeric::neg(&number) } else { number };
            out.push(Item::of_number(&number));
            Ok(())
        })
    }

    fn calculated(
        &self,
        operator: Arithmetic,
        (a, b): (&'a Path, &'a Path),
        place: Place<'_, 'a>,
        stack: &mut Vec<Item<'a>>,
    ) -> SqlResult<Numeric> {
        let (a, b) = with_room(stack, |stack, start| {
            // Errors in either of them come before that of an operand that is no number.
            self.unwrapped(a, place, stack)?;
            let middle = stack.len();
            self.unwrapped(b, place, stack)?;
            let left = number(&stack[start..middle], operator, "left")?;
            SqlResult::Ok((left, number(&stack[middle..], operator, "right")?))
        })?;

        match operator {
            Arithmetic::Add => numeric::add(&a, &b),
            Arithmetic::Subtract => numeric::sub(&a, &b),
            Arithmetic::Multiply => numeric::mul(&a, &b),
            Arithmetic::Divide => numeric::div(&a, &b),
            Arithmetic::Modulo => numeric::rem(&a, &b),
        }
    }

    /// Appends the items, arrays taken apart if the path is lax. After an error it has appended none.
    fn unwrapped(
        &self,
        path: &'a Path,
        place: Place<'_, 'a>,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        let start = out.len();
        self.items(path, place, out).inspect_err(|_| out.truncate(start))?;

        // A strict path takes an array as one value.
        if self.is_strict || !out[start..].iter().any(Item::is_array) {
            return Ok(());
        }
        replace_each(out, start, |item, out| {
            match item.is_array() {
                true => item.children(out),
                false => out.push(item.clone()),
            }
            Ok(())
        })
    }
}

fn unknown_variable(name: &str) -> SqlError {
    problem(sqlstate::UNDEFINED_OBJECT, format!("could not find jsonpath variable \"{name}\""))
}

/// The one number that an operand is, arrays taken apart.
fn number(items: &[Item<'_>], operator: Arithmetic, side: &str) -> SqlResult<Numeric> {
    single_number(items).ok_or_else(|| not_one_number(operator, side))
}

/// The number, if a path has found a number and nothing else.
fn single_number(items: &[Item<'_>]) -> Option<Numeric> {
    let [item] = items else { return None };
    item.number()
}

fn not_one_number(operator: Arithmetic, side: &str) -> SqlError {
    let symbol = operator.symbol();
    let message =
        format!("{side} operand of jsonpath operator {symbol} is not a single numeric value");
    problem(sqlstate::SINGLETON_SQL_JSON_ITEM_REQUIRED, message)
}

/// Behind `.**` a strict path passes over what does not fit.
fn looks_deep(path: &Path) -> bool {
    match path {
        Path::Step(_, Step::Deep { .. }) => true,
        Path::Step(inner, _) => looks_deep(inner),
        _ => false,
    }
}
