//! The four types of XPath, with their conversions and operators.

use super::{Node, failed, in_document_order};
use std::collections::BTreeSet;
use types::SqlResult;

pub(in crate::xml) enum Value<'d> {
    /// In the order of the document.
    Nodes(Vec<Node<'d>>),
    Boolean(bool),
    Number(f64),
    Text(String),
}

fn number_of(text: &str) -> f64 {
    let text = text.trim_ascii();
    let is_plain = text.trim_start_matches(['-', '.']).starts_with(|c: char| c.is_ascii_digit());
    text.parse().ok().filter(|_| is_plain).unwrap_or(f64::NAN)
}

impl<'d> Value<'d> {
    pub(in crate::xml) fn string(&self) -> String {
        match self {
            Value::Nodes(nodes) => nodes.first().map(|node| node.string()).unwrap_or_default(),
            Value::Boolean(truth) => truth.to_string(),
            // Adding 0 turns -0 into 0.
            Value::Number(number) => (number + 0.0).to_string().replace("inf", "Infinity"),
            Value::Text(text) => text.clone(),
        }
    }

    pub(super) fn number(&self) -> f64 {
        match self {
            Value::Number(number) => *number,
            Value::Boolean(truth) => f64::from(*truth),
            other => number_of(&other.string()),
        }
    }

    pub(super) fn boolean(&self) -> bool {
        match self {
            Value::Nodes(nodes) => !nodes.is_empty(),
            Value::Boolean(truth) => *truth,
            Value::Number(number) => number.abs() > 0.0,
            Value::Text(text) => !text.is_empty(),
        }
    }

    pub(super) fn into_nodes(self) -> SqlResult<Vec<Node<'d>>> {
        if let Value::Nodes(nodes) = self { Ok(nodes) } else { Err(failed("Invalid type")) }
    }

    /// One for each node, or the value itself.
    pub(super) fn strings(&self) -> BTreeSet<String> {
        match self {
            Value::Nodes(nodes) => nodes.iter().map(|node| node.string()).collect(),
            other => BTreeSet::from([other.string()]),
        }
    }

    pub(super) fn numbers(&self) -> Vec<f64> {
        match self {
            Value::Nodes(nodes) => nodes.iter().map(|node| number_of(&node.string())).collect(),
            other => vec![other.number()],
        }
    }

    pub(super) fn combined(self, operator: &str, other: Value<'d>) -> SqlResult<Value<'d>> {
        Ok(match operator {
            "+" => Value::Number(self.number() + other.number()),
            "-" => Value::Number(self.number() - other.number()),
            "*" => Value::Number(self.number() * other.number()),
            "div" => Value::Number(self.number() / other.number()),
            "mod" => Value::Number(self.number() % other.number()),
            "|" => {
                Value::Nodes(in_document_order([self.into_nodes()?, other.into_nodes()?].concat()))
            }
            "=" | "!=" => Value::Boolean(self.has_pair(&other, operator == "=")),
            "<" | "<=" => Value::Boolean(self.is_below(&other, operator == "<=")),
            _ => Value::Boolean(other.is_below(&self, operator == ">=")),
        })
    }

    /// Whether some value of each side makes a pair that is equal, or one that is not.
    fn has_pair(&self, other: &Value<'d>, is_equal: bool) -> bool {
        match (self, other) {
            (Value::Boolean(truth), value) | (value, Value::Boolean(truth)) => {
                (value.boolean() == *truth) == is_equal
            }
            (Value::Number(number), value) | (value, Value::Number(number)) => {
                value.numbers().iter().any(|own| (own == number) == is_equal)
            }
            _ if is_equal => !self.strings().is_disjoint(&other.strings()),
            _ => {
                let others = other.strings();
                self.strings().iter().any(|own| others.iter().any(|other| own != other))
            }
        }
    }

    fn is_below(&self, other: &Value<'d>, or_equal: bool) -> bool {
        let numbers = |value: &Value<'d>, beside: &Value<'d>| match (value, beside) {
            (Value::Nodes(_), Value::Boolean(_)) => vec![f64::from(value.boolean())],
            _ => value.numbers(),
        };
        let least = numbers(self, other).into_iter().fold(f64::NAN, f64::min);
        let most = numbers(other, self).into_iter().fold(f64::NAN, f64::max);
        if or_equal { least <= most } else { least < most }
    }
}
