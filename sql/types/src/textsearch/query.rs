//! `tsquery`: lexemes joined by `&`, `|`, `!` and `<->`.

use super::{take_u8, take_u16, take_u32, take_word, text_of};
use crate::{SqlError, SqlResult, sqlstate};
use std::sync::LazyLock;

/// A condition on a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Node {
    Word {
        word: String,
        /// The weights that count, one bit each; 0 for all.
        weights: u8,
        /// All lexemes that begin with the word.
        is_prefix: bool,
    },
    Not(Box<Node>),
    And(Box<Node>, Box<Node>),
    Or(Box<Node>, Box<Node>),
    /// The right side stands so many words behind the left one.
    Phrase(Box<Node>, Box<Node>, u16),
}

/// A query. Without a condition it finds nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TsQuery {
    pub root: Option<Node>,
}

/// The deepest nesting of conditions. Without brackets a query is deep too, if it is long: `a & b & c`.
pub const DEPTH_MAX: usize = 2000;

/// First bytes of nodes: in the order in which PostgreSQL sorts them.
mod tag {
    pub(super) const PHRASE: u8 = 0;
    pub(super) const OR: u8 = 1;
    pub(super) const AND: u8 = 2;
    pub(super) const NOT: u8 = 3;
    pub(super) const WORD: u8 = 8;
}

/// The error for a query that nests deeper than [`DEPTH_MAX`].
pub fn too_deep() -> SqlError {
    SqlError::new(sqlstate::STATEMENT_TOO_COMPLEX, "stack depth limit exceeded")
}

impl Node {
    /// The number of words and operators.
    pub fn count(&self) -> usize {
        match self {
            Node::Word { .. } => 1,
            Node::Not(inner) => 1 + inner.count(),
            Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
                1 + left.count() + right.count()
            }
        }
    }

    pub(super) fn depth(&self) -> usize {
        match self {
            Node::Word { .. } => 1,
            Node::Not(inner) => 1 + inner.depth(),
            Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
                1 + left.depth().max(right.depth())
            }
        }
    }

    /// Calls a function for each word, from left to right: its text, weights, and whether it is a prefix.
    pub fn each_word<'a>(&'a self, visit: &mut impl FnMut(&'a str, u8, bool)) {
        match self {
            Node::Word { word, weights, is_prefix } => visit(word, *weights, *is_prefix),
            Node::Not(inner) => inner.each_word(visit),
            Node::And(left, right) | Node::Or(left, right) | Node::Phrase(left, right, _) => {
                left.each_word(visit);
                right.each_word(visit);
            }
        }
    }

    fn without_weights(&self) -> Node {
        let inner = |node: &Node| Box::new(node.without_weights());
        match self {
            Node::Word { word, .. } => {
                Node::Word { word: word.clone(), weights: 0, is_prefix: false }
            }
            Node::Not(node) => Node::Not(inner(node)),
            Node::And(left, right) => Node::And(inner(left), inner(right)),
            Node::Or(left, right) => Node::Or(inner(left), inner(right)),
            Node::Phrase(left, right, distance) => {
                Node::Phrase(inner(left), inner(right), *distance)
            }
        }
    }

    /// The right side goes first, as PostgreSQL compares and stores it.
    fn write(&self, out: &mut Vec<u8>) {
        match self {
            Node::Word { word, weights, is_prefix } => {
                out.push(tag::WORD);
                // As a number with a sign, the largest first.
                out.extend((!checksum(word.as_bytes()) ^ 1 << 31).to_be_bytes());
                out.extend(word.as_bytes());

                // The zero marks the end of the word.
                out.extend([0, *weights, u8::from(*is_prefix)]);
            }
            Node::Not(inner) => {
                out.push(tag::NOT);
                inner.write(out);
            }
            Node::And(left, right) | Node::Or(left, right) => {
                out.push(if matches!(self, Node::And(..)) { tag::AND } else { tag::OR });
                right.write(out);
                left.write(out);
            }
            Node::Phrase(left, right, distance) => {
                out.push(tag::PHRASE);
                right.write(out);
                left.write(out);

                // Inverted, because the larger distance comes first.
                out.extend((!distance).to_be_bytes());
            }
        }
    }

    fn read(rest: &mut &[u8]) -> Option<Node> {
        let kind = take_u8(rest)?;
        if kind == tag::WORD {
            // The checksum only serves comparisons.
            take_u32(rest)?;
            let word = text_of(take_word(rest)?);
            let weights = take_u8(rest)?;
            return Some(Node::Word { word, weights, is_prefix: take_u8(rest)? != 0 });
        }

        // The right side comes first.
        let first = Box::new(Node::read(rest)?);
        if kind == tag::NOT {
            return Some(Node::Not(first));
        }

        let left = Box::new(Node::read(rest)?);
        Some(match kind {
            tag::AND => Node::And(left, first),
            tag::OR => Node::Or(left, first),
            _ => Node::Phrase(left, first, !take_u16(rest)?),
        })
    }
}

impl TsQuery {
    /// The number of words and operators.
    pub fn count(&self) -> usize {
        self.root.as_ref().map_or(0, Node::count)
    }

    /// Fails for a query that nests too deep.
    pub fn check_depth(&self) -> SqlResult<()> {
        match &self.root {
            Some(root) if root.depth() > DEPTH_MAX => Err(too_deep()),
            _ => Ok(()),
        }
    }

    /// The bytes that stand for it. They sort as PostgreSQL sorts the values: by the number of nodes,
    /// by size, then node by node.
    pub fn to_bytes(&self) -> Vec<u8> {
        // PostgreSQL compares queries by the size that they have in its own format.
        const HEADER: usize = 8;
        const ITEM: usize = 12;

        let count = self.count();
        let mut text = 0;
        if let Some(root) = &self.root {
            // Each word has a zero at its end.
            root.each_word(&mut |word, _, _| text += word.len() + 1);
        }

        let mut out = Vec::new();
        out.extend((count as u32).to_be_bytes());
        out.extend(((HEADER + ITEM * count + text) as u32).to_be_bytes());
        if let Some(root) = &self.root {
            root.write(&mut out);
        }
        out
    }

    /// What queries are compared by: PostgreSQL does not look at weights and prefixes.
    pub fn sort_key(&self) -> Vec<u8> {
        let root = self.root.as_ref().map(Node::without_weights);
        TsQuery { root }.to_bytes()
    }

    /// Reads what [`TsQuery::to_bytes`] wrote.
    pub fn from_bytes(bytes: &[u8]) -> TsQuery {
        let rest = &mut bytes.get(8..).unwrap_or_default();
        TsQuery { root: Node::read(rest) }
    }
}

/// The checksum by which PostgreSQL compares words first: CRC-32 in a variant of its own.
fn checksum(bytes: &[u8]) -> u32 {
    static TABLE: LazyLock<[u32; 256]> = LazyLock::new(|| {
        std::array::from_fn(|byte| {
            (0..8).fold(byte as u32, |crc, _| match crc & 1 {
                1 => crc >> 1 ^ 0xedb8_8320,
                _ => crc >> 1,
            })
        })
    });

    // The table belongs to the algorithm with reversed bits. PostgreSQL keeps this mix for old data.
    let crc = bytes
        .iter()
        .fold(u32::MAX, |crc, byte| TABLE[usize::from((crc >> 24) as u8 ^ byte)] ^ crc << 8);
    !crc
}
