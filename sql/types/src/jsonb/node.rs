//! Reads the parts of a document in place.

use super::Jsonb;
use super::directory::STRIDE;
use super::stored::{
    ARRAY, FALSE, NULL, NUMBER, OBJECT, STRING, TRUE, as_number, as_text, key_order, skip,
    split_count, split_sized,
};
use crate::Numeric;
use std::cmp::Ordering;

/// A value within a document.
#[derive(Clone, Copy)]
pub struct Node<'a> {
    /// Exactly those of the value.
    pub(super) bytes: &'a [u8],
    /// The document, if it has a directory.
    pub(super) indexed: Option<&'a Jsonb>,
}

/// What a value is, with its contents.
pub enum View<'a> {
    Null,
    Bool(bool),
    Number(Numeric),
    String(&'a str),
    Array(Elements<'a>),
    Object(Members<'a>),
}

impl Node<'static> {
    pub const NULL: Self = Node { bytes: &[NULL], indexed: None };
    pub const EMPTY_ARRAY: Self = Node { bytes: &[ARRAY, 0], indexed: None };
    pub const EMPTY_OBJECT: Self = Node { bytes: &[OBJECT, 0], indexed: None };

    pub fn of_bool(value: bool) -> Self {
        Node { bytes: if value { &[TRUE] } else { &[FALSE] }, indexed: None }
    }
}

impl<'a> Node<'a> {
    #[inline]
    pub fn view(self) -> View<'a> {
        match self.tag() {
            NULL => View::Null,
            tag @ (FALSE | TRUE) => View::Bool(tag == TRUE),
            NUMBER => View::Number(as_number(self.contents())),
            STRING => View::String(as_text(self.contents())),
            ARRAY => View::Array(Elements(self.children())),
            _ => View::Object(Members(self.children())),
        }
    }

    #[inline]
    pub fn is_null(self) -> bool {
        self.tag() == NULL
    }

    #[inline]
    pub fn is_array(self) -> bool {
        self.tag() == ARRAY
    }

    #[inline]
    pub fn is_object(self) -> bool {
        self.tag() == OBJECT
    }

    /// True for arrays and objects.
    #[inline]
    pub fn is_container(self) -> bool {
        self.tag() >= ARRAY
    }

    /// The text of a string.
    #[inline]
    pub fn as_str(self) -> Option<&'a str> {
        (self.tag() == STRING).then(|| as_text(self.contents()))
    }

    #[inline]
    pub fn as_number(self) -> Option<Numeric> {
        (self.tag() == NUMBER).then(|| as_number(self.contents()))
    }

    /// The number of elements or members. A scalar has none.
    #[inline]
    pub fn count(self) -> usize {
        if self.is_container() { split_count(&self.bytes[1..]).0 } else { 0 }
    }

    /// The elements of an array. Other values have none.
    #[inline]
    pub fn elements(self) -> Elements<'a> {
        Elements(if self.is_array() { self.children() } else { Children::NONE })
    }

    /// The members of an object, in the order of their keys. Other values have none.
    #[inline]
    pub fn members(self) -> Members<'a> {
        Members(if self.is_object() { self.children() } else { Children::NONE })
    }

    /// The elements of an array or the values of an object.
    pub fn values(self) -> impl Iterator<Item = Node<'a>> {
        let mut members = self.members();
        self.elements().chain(std::iter::from_fn(move || Some(members.next_stored()?.1)))
    }

    /// The value of a member. `None` if this is no object.
    pub fn get(self, key: &str) -> Option<Node<'a>> {
        let (mut members, key) = (self.members().0, key.as_bytes());
        if let Some((document, marks)) = self.marks().filter(|_| self.is_object()) {
            let key_at = |mark: usize| split_sized(&document[mark..]).0;
            let passed = marks.partition_point(|mark| key_order(key_at(*mark), key).is_le());
            members.jump(document, marks, passed);
        }

        while members.count > 0 {
            match key_order(members.take_key(), key) {
                Ordering::Less => members.take_value(),
                Ordering::Equal => return Some(members.take_value()),
                Ordering::Greater => break,
            };
        }
        None
    }

    /// The element of an array. Negative positions count from the end.
    pub fn element(self, place: i64) -> Option<Node<'a>> {
        let at = if place < 0 { place + self.count() as i64 } else { place };
        self.elements_from(usize::try_from(at).ok()?).next()
    }

    /// The elements of an array from an index on.
    pub fn elements_from(self, at: usize) -> Elements<'a> {
        let mut elements = self.elements().0;
        if at >= elements.count {
            return Elements(Children::NONE);
        }

        let wanted = elements.count - at;
        if let Some((document, marks)) = self.marks() {
            elements.jump(document, marks, at / STRIDE);
        }
        while elements.count > wanted {
            elements.take_value();
        }
        Elements(elements)
    }

    /// The name that `jsonb_typeof` returns.
    pub fn type_name(self) -> &'static str {
        match self.tag() {
            NULL => "null",
            FALSE | TRUE => "boolean",
            NUMBER => "number",
            STRING => "string",
            ARRAY => "array",
            _ => "object",
        }
    }

    #[inline]
    pub(super) fn tag(self) -> u8 {
        self.bytes[0]
    }

    /// The bytes of a string or a number.
    #[inline]
    pub(super) fn contents(self) -> &'a [u8] {
        split_count(&self.bytes[1..]).1
    }

    #[inline]
    fn children(self) -> Children<'a> {
        let (count, rest) = split_count(&self.bytes[1..]);
        Children { rest, count, indexed: self.indexed }
    }

    /// The bytes of the document and the marks of this container, if the directory lists it.
    #[inline]
    fn marks(self) -> Option<(&'a [u8], &'a [usize])> {
        let document = self.indexed?;
        Some((&document.bytes[..], listed(document, self.bytes)?.1))
    }
}

/// What the directory says about the container at the start of `bytes`.
fn listed<'a>(document: &'a Jsonb, bytes: &[u8]) -> Option<(usize, &'a [usize])> {
    document.directory.as_ref()?.find(offset_in(&document.bytes, bytes))
}

/// Where a part of some bytes begins in them.
fn offset_in(whole: &[u8], part: &[u8]) -> usize {
    part.as_ptr().addr() - whole.as_ptr().addr()
}

impl std::fmt::Debug for Node<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let mut text = String::new();
        super::format(*self, &mut text);
        f.write_str(&text)
    }
}

/// The children of a container that were not read yet.
#[derive(Clone)]
pub(super) struct Children<'a> {
    pub(super) rest: &'a [u8],
    pub(super) count: usize,
    indexed: Option<&'a Jsonb>,
}

impl<'a> Children<'a> {
    const NONE: Self = Children { rest: &[], count: 0, indexed: None };

    #[inline]
    fn take_key(&mut self) -> &'a [u8] {
        let key;
        (key, self.rest) = split_sized(self.rest);
        key
    }

    #[inline]
    fn take_value(&mut self) -> Node<'a> {
        let known = match self.indexed {
            // The last child ends with its container.
            _ if self.count == 1 => Some(self.rest.len()),
            Some(document) if self.rest[0] >= ARRAY => listed(document, self.rest).map(|own| own.0),
            _ => None,
        };
        let length = known.unwrap_or_else(|| self.rest.len() - skip(self.rest).len());

        let bytes;
        (bytes, self.rest) = self.rest.split_at(length);
        self.count -= 1;
        Node { bytes, indexed: self.indexed }
    }

    /// Moves from the first child to that of the last of so many marks.
    fn jump(&mut self, document: &[u8], marks: &[usize], passed: usize) {
        if let Some(mark) = marks[..passed].last() {
            self.rest = &self.rest[mark - offset_in(document, self.rest)..];
            self.count -= passed * STRIDE;
        }
    }
}

/// The elements of an array.
#[derive(Clone)]
pub struct Elements<'a>(pub(super) Children<'a>);

impl<'a> Iterator for Elements<'a> {
    type Item = Node<'a>;

    #[inline]
    fn next(&mut self) -> Option<Node<'a>> {
        (self.0.count > 0).then(|| self.0.take_value())
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.0.count, Some(self.0.count))
    }
}

impl ExactSizeIterator for Elements<'_> {}

/// The keys and values of an object.
#[derive(Clone)]
pub struct Members<'a>(Children<'a>);

impl<'a> Members<'a> {
    /// The next member, with the bytes of its key.
    #[inline]
    pub(super) fn next_stored(&mut self) -> Option<(&'a [u8], Node<'a>)> {
        (self.0.count > 0).then(|| (self.0.take_key(), self.0.take_value()))
    }
}

impl<'a> Iterator for Members<'a> {
    type Item = (&'a str, Node<'a>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        self.next_stored().map(|(key, value)| (as_text(key), value))
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.0.count, Some(self.0.count))
    }
}

impl ExactSizeIterator for Members<'_> {}
