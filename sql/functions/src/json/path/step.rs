//! Steps of a path: members, elements, depths and filters.

use super::{Item, Place, Search, problem, replace_each, single_number, with_room};
use types::jsonb::Node;
use types::jsonpath::{Method, Path, Step};
use types::{SqlError, SqlResult, SqlState, numeric, sqlstate};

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
        if self.is_strict || takes_arrays || !item.is_array() {
            return self.plain_step(item, step, is_lenient, out);
        }

        // A lax path does the step for each element.
        let start = out.len();
        item.children(out);
        replace_each(out, start, |item, out| self.plain_step(item, step, is_lenient, out))
    }

    fn plain_step(
        &self,
        item: &Item<'a>,
        step: &'a Step,
        is_lenient: bool,
        out: &mut Vec<Item<'a>>,
    ) -> SqlResult<()> {
        match step {
            Step::Key(_) | Step::AnyKey => return member(item, step, is_lenient, out),
            Step::AnyElement if item.is_array() => item.children(out),
            // In a lax path a value that is no array counts as an array of one.
            Step::AnyElement if !self.is_strict => out.push(item.clone()),
            Step::AnyElement => {
                let message = "jsonpath wildcard array accessor can only be applied to an array";
                return misfit(is_lenient, sqlstate::SQL_JSON_ARRAY_NOT_FOUND, message);
            }
            Step::Elements(places) => return self.elements(item, places, is_lenient, out),
            Step::Deep { from, to } => with_descendants(item, *from, *to, out),
            Step::Filter(predicate) => {
                // A condition that is unknown lets nothing through.
                if self.test(predicate, Place { current: item, last: 0 }, out)? == Some(true) {
                    out.push(item.clone());
                }
            }
            // The only method that gives several values.
            Step::Method(Method::KeyValue) => self.key_values(item, out)?,
            Step::Method(method) => out.push(Item::Made(self.method(*method, item)?)),
            Step::Convert(method, modifiers) => out.push(self.converted(item, *method, modifiers)?),
            Step::DateTime(template) => {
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
        // In a lax path a value that is no array is again an array of one.
        let array = item.node().filter(|value| value.is_array());
        if array.is_none() && self.is_strict {
            let message = "jsonpath array accessor can only be applied to an array";
            return misfit(is_lenient, sqlstate::SQL_JSON_ARRAY_NOT_FOUND, message);
        }

        let last = array.map_or(1, Node::count) as i64 - 1;
        for (from, to) in places {
            let from = self.subscript(from, last, out)?;

            // `[2]` means `[2 to 2]`.
            let to = to.as_ref().map_or(Ok(from), |to| self.subscript(to, last, out))?;
            if !is_lenient && (from < 0 || from > to || to > last) {
                return Err(invalid_subscript("out of bounds"));
            }

            // A lax path ignores places outside of the array.
            let (from, to) = (from.max(0), to.min(last));
            let count = (to + 1 - from).max(0) as usize;
            match array {
                Some(_) => item.pick(out, |array, take| {
                    array.elements_from(from as usize).take(count).for_each(take);
                }),
                None => out.extend((count > 0).then(|| item.clone())),
            }
        }

        Ok(())
    }

    fn subscript(&self, path: &'a Path, last: i64, stack: &mut Vec<Item<'a>>) -> SqlResult<i64> {
        // A subscript may be an expression: `$[last - 1]`.
        let number = with_room(stack, |stack, start| {
            self.items(path, Place { current: &Item::Part(self.document), last }, stack)?;
            let number = single_number(&stack[start..]);
            number.ok_or_else(|| invalid_subscript("not a single numeric value"))
        })?;

        // PostgreSQL ignores the fraction of a subscript.
        let whole = numeric::trunc(&number, 0).and_then(|number| numeric::to_i32(&number));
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
    match (step, item.node().is_some_and(Node::is_object)) {
        (Step::Key(key), true) => {
            let before = out.len();
            item.pick(out, |object, take| object.get(key).into_iter().for_each(take));

            if out.len() == before && !is_lenient {
                let message = format!("JSON object does not contain key \"{key}\"");
                return Err(problem(sqlstate::SQL_JSON_MEMBER_NOT_FOUND, message));
            }
        }
        (Step::Key(_), _) => {
            let message = "jsonpath member accessor can only be applied to an object";
            return misfit(is_lenient, sqlstate::SQL_JSON_MEMBER_NOT_FOUND, message);
        }
        (Step::AnyKey, true) => item.children(out),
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
        item.pick(out, |value, take| deep(value, 1, from, to, take));
    }
}

/// Values between two depths below an item; `None` is the deepest.
fn deep<'v>(
    item: Node<'v>,
    level: u32,
    from: Option<u32>,
    to: Option<u32>,
    take: &mut dyn FnMut(Node<'v>),
) {
    for value in item.values() {
        let is_leaf = !value.is_container();
        let is_wanted = match from {
            Some(from) => level >= from,
            // `.**{last}` wants only values that have no others below them.
            None => is_leaf && to.is_none(),
        };
        if is_wanted {
            take(value);
        }
        if !is_leaf && to.is_none_or(|to| level < to) {
            deep(value, level + 1, from, to, take);
        }
    }
}
