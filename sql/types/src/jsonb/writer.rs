//! Makes a document by appending its values in the order of its text.
//!
//! The keys of an object may come in any order. Its members are sorted when it ends, and of equal keys the last one
//! counts.

use super::directory::{INDEXED_BYTES_MIN, survey};
use super::stored::{self, ARRAY, OBJECT, key_order};
use super::{Elements, Jsonb, Members, Node, limits};
use crate::tuple::{put_sized, replace_by_varint};
use crate::{Numeric, SqlResult, memory};
use std::ops::Range;

/// The most bytes that a tag and a length take.
const HEAD_BYTES: usize = 11;

/// A document in the making.
#[derive(Clone, Default)]
pub struct Writer {
    bytes: Vec<u8>,
    /// Those of all objects that have not ended yet.
    members: Vec<Member>,
    /// The values so far in the innermost container.
    count: usize,
}

#[derive(Clone)]
struct Member {
    key: Range<usize>,
    /// Key and value. The end is known once the object ends.
    bytes: Range<usize>,
}

/// A container that has begun, for [`Writer::end`].
#[derive(Clone, Copy)]
#[must_use]
pub struct Open {
    start: usize,
    first_member: usize,
    outer_count: usize,
}

impl Writer {
    pub fn with_capacity(bytes: usize) -> Writer {
        Writer { bytes: Vec::with_capacity(bytes), ..Writer::default() }
    }

    pub fn null(&mut self) -> SqlResult<()> {
        self.node(Node::NULL)
    }

    pub fn bool(&mut self, value: bool) -> SqlResult<()> {
        self.node(Node::of_bool(value))
    }

    /// Appends a number, which must be finite.
    pub fn number(&mut self, value: &Numeric) -> SqlResult<()> {
        self.begin_value(20 + value.big_words() * 8)?;
        stored::put_number(&mut self.bytes, value);
        Ok(())
    }

    pub fn string(&mut self, text: &str) -> SqlResult<()> {
        self.begin_value(text.len())?;
        stored::put_string(&mut self.bytes, text);
        Ok(())
    }

    /// Appends a value of another document.
    pub fn node(&mut self, value: Node<'_>) -> SqlResult<()> {
        self.begin_value(value.bytes.len())?;
        self.bytes.extend_from_slice(value.bytes);
        Ok(())
    }

    /// Appends elements of another document to an array.
    pub fn elements(&mut self, elements: Elements<'_>) -> SqlResult<()> {
        self.make_room(elements.0.rest.len())?;
        self.bytes.extend_from_slice(elements.0.rest);
        self.count += elements.0.count;
        Ok(())
    }

    /// Appends members of another document to an object.
    pub fn members(&mut self, mut members: Members<'_>) -> SqlResult<()> {
        while let Some((key, value)) = members.next_stored() {
            self.stored_key(key)?;
            self.node(value)?;
        }
        Ok(())
    }

    /// Begins a member of an object. Its value follows.
    pub fn key(&mut self, key: &str) -> SqlResult<()> {
        self.stored_key(key.as_bytes())
    }

    fn stored_key(&mut self, key: &[u8]) -> SqlResult<()> {
        self.make_room(HEAD_BYTES + key.len())?;
        if self.members.len() == self.members.capacity() {
            memory::need(2 * size_of_val(&self.members[..]))?;
            self.members.reserve(16);
        }

        let start = self.bytes.len();
        put_sized(&mut self.bytes, key);
        let end = self.bytes.len();
        self.members.push(Member { key: end - key.len()..end, bytes: start..end });
        Ok(())
    }

    /// Appends an array of the values that `write` appends.
    pub fn array(&mut self, write: impl FnOnce(&mut Writer) -> SqlResult<()>) -> SqlResult<()> {
        let open = self.begin_array()?;
        write(self)?;
        self.end(open)
    }

    /// Appends an object of the keys and values that `write` appends.
    pub fn object(&mut self, write: impl FnOnce(&mut Writer) -> SqlResult<()>) -> SqlResult<()> {
        let open = self.begin_object()?;
        write(self)?;
        self.end(open)
    }

    pub fn begin_array(&mut self) -> SqlResult<Open> {
        self.begin(ARRAY)
    }

    pub fn begin_object(&mut self) -> SqlResult<Open> {
        self.begin(OBJECT)
    }

    fn begin(&mut self, tag: u8) -> SqlResult<Open> {
        self.begin_value(0)?;
        let (start, first_member) = (self.bytes.len(), self.members.len());
        // Most counts take one byte.
        self.bytes.extend_from_slice(&[tag, 0]);
        Ok(Open { start, first_member, outer_count: std::mem::take(&mut self.count) })
    }

    /// Ends the innermost container.
    pub fn end(&mut self, open: Open) -> SqlResult<()> {
        let mut count = std::mem::replace(&mut self.count, open.outer_count);
        if self.bytes[open.start] == OBJECT {
            assert_eq!(count, self.members.len() - open.first_member, "each key has one value");
            count = self.sort_members(open.first_member)?;
            self.members.truncate(open.first_member);
        }

        self.make_room(HEAD_BYTES)?;
        replace_by_varint(&mut self.bytes, open.start + 1, count as u64);
        Ok(())
    }

    /// Sorts the members from an index on, which are the last bytes, and drops repeated keys. Returns how many stay.
    fn sort_members(&mut self, first: usize) -> SqlResult<usize> {
        let order = |bytes: &[u8], a: &Member, b: &Member| {
            key_order(&bytes[a.key.clone()], &bytes[b.key.clone()])
        };
        if self.members[first..].is_sorted_by(|a, b| order(&self.bytes, a, b).is_lt()) {
            return Ok(self.members.len() - first);
        }

        let (start, end) = (self.members[first].bytes.start, self.bytes.len());
        self.reserve(end - start)?;
        let Writer { bytes, members, .. } = self;
        let members = &mut members[first..];
        let mut next = end;
        for member in members.iter_mut().rev() {
            member.bytes.end = std::mem::replace(&mut next, member.bytes.start);
        }

        // The sort is stable, so of equal keys the later stays behind.
        members.sort_by(|a, b| order(bytes, a, b));
        let mut count = 0;
        for (at, member) in members.iter().enumerate() {
            if members.get(at + 1).is_none_or(|next| order(bytes, member, next).is_ne()) {
                bytes.extend_from_within(member.bytes.clone());
                count += 1;
            }
        }
        bytes.drain(start..end);
        Ok(count)
    }

    #[inline]
    fn begin_value(&mut self, bytes: usize) -> SqlResult<()> {
        self.count += 1;
        self.make_room(HEAD_BYTES + bytes)
    }

    #[inline]
    fn make_room(&mut self, more: usize) -> SqlResult<()> {
        if self.bytes.capacity() - self.bytes.len() >= more {
            return Ok(());
        }
        limits::check_unfinished(self.bytes.len() + more, self.bytes.first() == Some(&OBJECT))?;
        self.reserve(more)
    }

    /// Makes room for so many more bytes, if the budget has them.
    pub fn reserve(&mut self, more: usize) -> SqlResult<()> {
        if self.bytes.capacity() - self.bytes.len() < more {
            memory::need((self.bytes.len() + more).max(2 * self.bytes.capacity()))?;
            self.bytes.reserve(more);
        }
        Ok(())
    }

    /// Bytes of the document so far, and bytes allocated for it.
    pub fn sizes(&self) -> (usize, usize) {
        (self.bytes.len(), self.bytes.capacity())
    }

    /// All bytes that the writer holds.
    pub fn memory(&self) -> usize {
        self.bytes.capacity() + self.members.capacity() * size_of::<Member>()
    }

    /// The document, once its one value is complete. Fails if it is too deep or too large.
    pub fn finish(self) -> SqlResult<Jsonb> {
        assert_eq!(self.count, 1, "a document is one value");
        if self.bytes.len() < INDEXED_BYTES_MIN {
            return Ok(Jsonb { bytes: self.bytes.into(), directory: None });
        }

        // Nothing but their depth can be wrong with these bytes.
        let found = survey(&self.bytes).map_err(|_| limits::too_deep())?;
        let kind = Node { bytes: &self.bytes, indexed: None }.type_name();
        limits::check_size(found.values, found.string_bytes, kind)?;
        memory::need(self.bytes.len())?;
        Ok(Jsonb { bytes: self.bytes.into(), directory: found.directory })
    }
}
