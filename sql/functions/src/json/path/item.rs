//! What a path finds on its way: parts of the document, new values, and moments.

use super::moment;
use types::datetime::template::Moment;
use types::jsonb::{Node, View};
use types::{Jsonb, Numeric, SqlResult};

#[derive(Clone, Debug)]
pub(crate) enum Item<'a> {
    /// A part of the document, of the variables or of the path itself.
    Part(Node<'a>),
    Made(Jsonb),
    /// Result of `.datetime()`.
    Moment(Moment),
}

impl<'a> Item<'a> {
    pub(super) fn of_number(number: &Numeric) -> Item<'a> {
        Item::Made(Jsonb::number(number))
    }

    /// The JSON value; a moment has none.
    pub(crate) fn node(&self) -> Option<Node<'_>> {
        match self {
            Item::Part(value) => Some(*value),
            Item::Made(value) => Some(value.root()),
            Item::Moment(_) => None,
        }
    }

    /// The same with its contents.
    pub(crate) fn json(&self) -> Option<View<'_>> {
        self.node().map(Node::view)
    }

    pub(super) fn number(&self) -> Option<Numeric> {
        self.node()?.as_number()
    }

    pub(super) fn is_array(&self) -> bool {
        self.node().is_some_and(Node::is_array)
    }

    /// The value as the caller gets it. A moment becomes a text.
    pub(crate) fn into_json(self) -> SqlResult<Jsonb> {
        // Parts may lie within each other, so their copies can be far larger than the document.
        types::memory::check()?;
        Ok(match self {
            Item::Part(value) => value.into(),
            Item::Made(value) => value,
            Item::Moment(moment) => Jsonb::string(&moment::text(moment)),
        })
    }

    /// The values of some items as an array.
    pub(crate) fn array(items: &[Item<'_>]) -> SqlResult<Jsonb> {
        Jsonb::build(|out| {
            out.array(|out| {
                items.iter().try_for_each(|item| match item {
                    Item::Part(value) => out.node(*value),
                    Item::Made(value) => out.node(value.root()),
                    Item::Moment(moment) => out.string(&moment::text(*moment)),
                })
            })
        })
    }

    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Item::Moment(moment) => moment::type_name(*moment),
            other => other.node().map_or("", Node::type_name),
        }
    }

    /// Appends the parts of this value that a function hands over.
    pub(super) fn pick(
        &self,
        out: &mut Vec<Item<'a>>,
        parts: impl for<'n> FnOnce(Node<'n>, &mut dyn FnMut(Node<'n>)),
    ) {
        match self {
            Item::Part(value) => parts(*value, &mut |part| out.push(Item::Part(part))),
            Item::Made(value) => parts(value.root(), &mut |part| out.push(Item::Made(part.into()))),
            Item::Moment(_) => {}
        }
    }

    /// Appends the values of an array or object.
    pub(super) fn children(&self, out: &mut Vec<Item<'a>>) {
        self.pick(out, |value, take| value.values().for_each(take));
    }
}

/// Replaces the items from `start` on by those that `each` appends for them, up to its first error.
pub(super) fn replace_each<'a>(
    items: &mut Vec<Item<'a>>,
    start: usize,
    mut each: impl FnMut(&Item<'a>, &mut Vec<Item<'a>>) -> SqlResult<()>,
) -> SqlResult<()> {
    let end = items.len();
    let result = (start..end).try_for_each(|at| {
        let item = std::mem::replace(&mut items[at], Item::Part(Node::NULL));
        each(&item, items)
    });
    items.drain(start..end);
    result
}

/// Lets `work` append items, and takes them away again. It gets the place of the first.
pub(super) fn with_room<'a, T>(
    items: &mut Vec<Item<'a>>,
    work: impl FnOnce(&mut Vec<Item<'a>>, usize) -> T,
) -> T {
    let start = items.len();
    let result = work(items, start);
    items.truncate(start);
    result
}
