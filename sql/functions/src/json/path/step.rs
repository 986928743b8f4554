//! Steps of a path: members, elements, depths and filters.

use super::{Item, Place, Search, problem, single_number};
use crate::json::is_container;
use types::jsonpath::{Method, Path, Step};
use types::{Jsonb, SqlError, SqlResult, SqlState, numeric, sqlstate};

impl<'a> Search<'a> {
    pub(super) fn step(
        &self,
        item: &Item<'a>,
        step: &'a Step,
        is_lenient: bool,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        // These steps want the array itself. All others want its elements.
        let takes_arrays = match step {
            Step::AnyElement | Step::Elements(_) | Step::Deep { .. } => true,
            Step::Method(method) => matches!(method, Method::Size | Method::Type),
            _ => false,
        };
        match item.elements() {
            // A lax path does the step for each element.
            Some(elements) if !self.is_strict && !takes_arrays => {
                elements.iter().try_for_each(|item| self.plain_step(item, step, is_lenient, out))
            }
            _ => self.plain_step(item, step, is_lenient, out),
        }
    }

    fn plain_step(
        &self,
        item: &Item<'a>,
        step: &'a Step,
        is_lenient: bool,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        match (step, item.json()) {
            (Step::Key(_) | Step::AnyKey, _) => return member(item, step, is_lenient, out),
            (Step::AnyElement, Some(Jsonb::Array(_))) => out.extend(item.pick(children)),
            // In a lax path a value that is no array counts as an array of one.
            (Step::AnyElement, _) if !self.is_strict => out.push(item.clone()),
            (Step::AnyElement, _) => {
                let message = "jsonpath wildcard array accessor can only be applied to an array";
                return misfit(is_lenient, sqlstate::SQL_JSON_ARRAY_NOT_FOUND, message);
            }
            (Step::Elements(places), _) => return self.elements(item, places, is_lenient, out),
            (Step::Deep { from, to }, _) => with_descendants(item, *from, *to, out),
            (Step::Filter(predicate), _) => {
                // A condition that is unknown lets nothing through.
                if self.test(predicate, Place { current: item, last: 0 })? == Some(true) {
                    out.push(item.clone());
                }
            }
            // The only method that gives several values.
            (Step::Method(Method::KeyValue), _) => self.key_values(item, out)?,
            (Step::Method(method), _) => out.push(Item::Made(self.method(*method, item)?)),
            (Step::Convert(method, modifiers), _) => {
                out.push(self.converted(item, *method, modifiers)?)
            }
            (Step::DateTime(template), _) => {
                out.push(Item::Moment(self.date_time(item, template.as_deref())?));
            }
        }
        Ok(())
    }

    /// `[0, 2 to last]`.
    fn elements(
        &self,
        item: &Item<'a>,
        places: &'a [(Path, Option<Path>)],
        is_lenient: bool,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        let elements = match item.elements() {
            Some(elements) => elements,
            // Again an array of one.
            None if !self.is_strict => vec![item.clone()],
            None => {
                let message = "jsonpath array accessor can only be applied to an array";
                return misfit(is_lenient, sqlstate::SQL_JSON_ARRAY_NOT_FOUND, message);
            }
        };

        let last = elements.len() as i64 - 1;
        for (from, to) in places {
            let from = self.subscript(from, last)?;

            // `[2]` means `[2 to 2]`.
            let to = to.as_ref().map_or(Ok(from), |to| self.subscript(to, last))?;
            if !is_lenient && (from < 0 || from > to || to > last) {
                return Err(invalid_subscript("out of bounds"));
            }

            // A lax path ignores places outside of the array.
            let (from, to) = (from.max(0), to.min(last));
            if from <= to {
                out.extend(elements[from as usize..=to as usize].iter().cloned());
            }
        }

        Ok(())
    }

    fn subscript(&self, path: &'a Path, last: i64) -> SqlResult<i64> {
        let mut found = Vec::new();

        // A subscript may be an expression: `$[last - 1]`.
        self.items(path, Place { current: &Item::Part(self.document), last }, &mut found)?;
        let number =
            single_number(&found).ok_or_else(|| invalid_subscript("not a single numeric value"))?;

        // PostgreSQL ignores the fraction of a subscript.
        let whole = numeric::trunc(number, 0).and_then(|number| numeric::to_i32(&number));
        whole.map(i64::from).map_err(|_| invalid_subscript("out of integer range"))
    }
}

fn invalid_subscript(fault: &str) -> SqlError {
    problem(sqlstate::INVALID_SQL_JSON_SUBSCRIPT, format!("jsonpath array subscript is {fault}"))
}

/// `.name` and `.*`.
fn member<'a>(
    item: &Item<'a>,
    step: &'a Step,
    is_lenient: bool,
    out: &mut Vec<Item<'a>>,
) -> SqlResult<()> {
    match (step, item.json()) {
        (Step::Key(key), Some(Jsonb::Object(_))) => {
            let found = item.pick(|value| value.get(key).into_iter().collect());
            if found.is_empty() {
                let message = format!("JSON object does not contain key \"{key}\"");
                return misfit(is_lenient, sqlstate::SQL_JSON_MEMBER_NOT_FOUND, &message);
            }

            out.extend(found);
        }
        (Step::Key(_), _) => {
            let message = "jsonpath member accessor can only be applied to an object";
            return misfit(is_lenient, sqlstate::SQL_JSON_MEMBER_NOT_FOUND, message);
        }
        (Step::AnyKey, Some(Jsonb::Object(_))) => out.extend(item.pick(children)),
        _ => {
            let message = "jsonpath wildcard member accessor can only be applied to an object";
            return misfit(is_lenient, sqlstate::SQL_JSON_OBJECT_NOT_FOUND, message);
        }
    }
    Ok(())
}

/// Where a strict path fails, a lax one finds nothing.
fn misfit(is_lenient: bool, code: SqlState, message: &str) -> SqlResult<()> {
    if is_lenient { Ok(()) } else { Err(problem(code, message)) }
}

/// The values of an array or object.
pub(super) fn children(value: &Jsonb) -> Vec<&Jsonb> {
    match value {
        Jsonb::Array(elements) => elements.iter().collect(),
        Jsonb::Object(members) => members.iter().map(|(_, value)| value).collect(),
        _ => Vec::new(),
    }
}

/// `.**`: an item and what is below it.
fn with_descendants<'a>(
    item: &Item<'a>,
    from: Option<u32>,
    to: Option<u32>,
    out: &mut Vec<Item<'a>>,
) {
    // Level 0 is the item itself.
    if from == Some(0) {
        out.push(item.clone());
    }
    if to != Some(0) {
        out.extend(item.pick(|value| {
            let mut found = Vec::new();
            deep(value, 1, from, to, &mut found);
            found
        }));
    }
}

/// Values between two depths below an item; `None` is the deepest.
fn deep<'v>(
    item: &'v Jsonb,
    level: u32,
    from: Option<u32>,
    to: Option<u32>,
    out: &mut Vec<&'v Jsonb>,
) {
    for value in children(item) {
        let is_leaf = !is_container(value);
        let is_wanted = match from {
            Some(from) => level >= from,
            // `.**{last}` wants only values that have no others below them.
            None => is_leaf && to.is_none(),
        };
        if is_wanted {
            out.push(value);
        }
        if !is_leaf && to.is_none_or(|to| level < to) {
            deep(value, level + 1, from, to, out);
        }
    }
}
