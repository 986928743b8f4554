//! What a path finds on its way: parts of the document, new values, and moments.

use super::moment;
use super::step::children;
use types::datetime::template::Moment;
use types::{Jsonb, Numeric, SqlResult};

#[derive(Clone, Debug)]
pub(crate) enum Item<'a> {
    /// A part of the document, of the variables or of the path itself.
    Part(&'a Jsonb),
    Made(Jsonb),
    /// Result of `.datetime()`.
    Moment(Moment),
}

impl<'a> Item<'a> {
    /// The JSON value; a moment has none.
    pub(crate) fn json(&self) -> Option<&Jsonb> {
        match self {
            Item::Part(value) => Some(value),
            Item::Made(value) => Some(value),
            Item::Moment(_) => None,
        }
    }

    pub(super) fn number(&self) -> Option<&Numeric> {
        match self.json()? {
            Jsonb::Number(number) => Some(number),
            _ => None,
        }
    }

    /// The value as the caller gets it. A moment becomes a text.
    pub(crate) fn into_json(self) -> SqlResult<Jsonb> {
        // Parts may lie within each other, so their copies can be far larger than the document.
        types::memory::check()?;
        Ok(match self {
            Item::Part(value) => value.clone(),
            Item::Made(value) => value,
            Item::Moment(moment) => Jsonb::String(moment::text(moment).into()),
        })
    }

    pub(super) fn type_name(&self) -> &'static str {
        match self {
            Item::Moment(moment) => moment::type_name(*moment),
            other => other.json().map_or("", Jsonb::type_name),
        }
    }

    /// Parts of this value that a function picks.
    pub(super) fn pick(&self, parts: impl FnOnce(&Jsonb) -> Vec<&Jsonb>) -> Vec<Item<'a>> {
        match self {
            Item::Part(value) => parts(value).into_iter().map(Item::Part).collect(),
            Item::Made(value) => parts(value).into_iter().cloned().map(Item::Made).collect(),
            Item::Moment(_) => Vec::new(),
        }
    }

    /// The elements if this is an array.
    pub(super) fn elements(&self) -> Option<Vec<Item<'a>>> {
        matches!(self.json(), Some(Jsonb::Array(_))).then(|| self.pick(children))
    }
}
