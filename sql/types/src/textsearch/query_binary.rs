//! The binary form of `tsquery`.

use super::query::{DEPTH_MAX, Node, TsQuery, too_deep};
use super::{WORD_MAX, take_u8, take_u16, take_u32, take_word};
use crate::{SqlError, SqlResult, binary};

/// Kinds of items in the binary form.
const WORD_ITEM: u8 = 1;
const OPERATOR_ITEM: u8 = 2;

pub(super) fn encode(query: &TsQuery, out: &mut Vec<u8>) {
    out.extend((query.count() as u32).to_be_bytes());
    if let Some(root) = &query.root {
        encode_node(root, out);
    }
}

fn encode_node(node: &Node, out: &mut Vec<u8>) {
    let (operator, sides) = match node {
        Node::Word { word, weights, is_prefix } => {
            out.extend([WORD_ITEM, *weights, u8::from(*is_prefix)]);
            out.extend(word.as_bytes());
            return out.push(0);
        }
        Node::Not(inner) => (1, vec![inner]),
        // PostgreSQL stores the right side first.
        Node::And(left, right) => (2, vec![right, left]),
        Node::Or(left, right) => (3, vec![right, left]),
        Node::Phrase(left, right, _) => (4, vec![right, left]),
    };

    out.extend([OPERATOR_ITEM, operator]);

    // Only phrases have a distance.
    if let Node::Phrase(_, _, distance) = node {
        out.extend(distance.to_be_bytes());
    }
    sides.into_iter().for_each(|side| encode_node(side, out));
}

pub(super) fn decode(mut input: &[u8]) -> SqlResult<TsQuery> {
    let rest = &mut input;
    let count = take_u32(rest).ok_or_else(binary::short)?;
    if count == 0 {
        return Ok(TsQuery::default());
    }
    let root = decode_node(rest, 0)?;
    if root.count() != count as usize {
        return Err(SqlError::internal("malformed tsquery: extra nodes"));
    }
    Ok(TsQuery { root: Some(root) })
}

fn decode_node(rest: &mut &[u8], depth: usize) -> SqlResult<Node> {
    // The client decides how deep the message nests.
    if depth > DEPTH_MAX {
        return Err(too_deep());
    }

    match take_u8(rest).ok_or_else(binary::short)? {
        WORD_ITEM => decode_word(rest),
        OPERATOR_ITEM => {
            let operator = take_u8(rest).ok_or_else(binary::short)?;

            // Only phrases have a distance.
            let distance = match operator {
                4 => take_u16(rest).ok_or_else(binary::short)?,
                1..=3 => 0,
                other => {
                    let message = format!("invalid tsquery: unrecognized operator type {other}");
                    return Err(SqlError::internal(message));
                }
            };
            // The right side comes first, as PostgreSQL stores it.
            let right = Box::new(decode_node(rest, depth + 1)?);
            if operator == 1 {
                return Ok(Node::Not(right));
            }
            let left = Box::new(decode_node(rest, depth + 1)?);
            Ok(match operator {
                2 => Node::And(left, right),
                3 => Node::Or(left, right),
                _ => Node::Phrase(left, right, distance),
            })
        }
        other => Err(SqlError::internal(format!("unrecognized tsquery node type: {other}"))),
    }
}

fn decode_word(rest: &mut &[u8]) -> SqlResult<Node> {
    let invalid = |what: &str| SqlError::internal(format!("invalid tsquery: {what}"));
    let mut byte = || take_u8(rest).ok_or_else(binary::short);
    let (weights, is_prefix) = (byte()?, byte()? != 0);
    let word = binary::utf8(take_word(rest).ok_or_else(binary::short)?)?.to_owned();

    // There are four weights, `A` to `D`.
    if weights > 0xf {
        return Err(invalid("invalid weight bitmap"));
    }
    if word.is_empty() {
        return Err(invalid("empty operand"));
    }
    if word.len() > WORD_MAX {
        return Err(invalid("operand too long"));
    }
    Ok(Node::Word { word, weights, is_prefix })
}
