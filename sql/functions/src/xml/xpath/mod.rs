//! Evaluates XPath 1.0 on the tree that the XML parser has made.

mod functions;
mod node;
mod parser;
mod value;

pub(super) use node::{Node, TreeNode};
pub(super) use value::Value;

use crate::long_work::Steps;
use node::Axis;
use parser::{Expr, NodeTest, Step};
use types::{SqlError, SqlResult};

/// The namespace of the prefix `xml`.
pub(super) const XML_NAMESPACE: &str = "http://www.w3.org/XML/1998/namespace";

/// A parsed expression.
pub(super) struct XPath<'p> {
    root: Expr<'p>,
    steps: Steps,
}

/// The node that an expression is evaluated for, and its position among so many.
#[derive(Clone, Copy)]
struct Focus<'d> {
    node: Node<'d>,
    position: usize,
    size: usize,
}

fn failed(detail: impl Into<String>) -> SqlError {
    SqlError::internal("could not create XPath object").with_detail(detail)
}

impl<'p> XPath<'p> {
    pub(super) fn parse(path: &'p str, namespaces: &[(&'p str, &'p str)]) -> SqlResult<XPath<'p>> {
        Ok(XPath { root: parser::parse(path, namespaces)?, steps: Steps::default() })
    }

    pub(super) fn evaluate<'d>(&self, node: Node<'d>) -> SqlResult<Value<'d>> {
        self.value(&self.root, Focus { node, position: 1, size: 1 })
    }

    fn value<'d>(&self, expr: &Expr<'_>, focus: Focus<'d>) -> SqlResult<Value<'d>> {
        self.steps.add(1)?;
        Ok(match expr {
            Expr::Text(text) => Value::Text((*text).to_owned()),
            Expr::Number(number) => Value::Number(*number),
            Expr::Root => Value::Nodes(vec![focus.node.root()]),
            Expr::Current => Value::Nodes(vec![focus.node]),
            Expr::Call(name, args) => {
                let args: SqlResult<Vec<_>> =
                    args.iter().map(|arg| self.value(arg, focus)).collect();
                functions::call(name, args?, focus)?
            }

            Expr::Chain(first, rest) => {
                let mut left = self.value(first, focus)?;
                for (operator, right) in rest {
                    left = match *operator {
                        "or" => {
                            Value::Boolean(left.boolean() || self.value(right, focus)?.boolean())
                        }
                        "and" => {
                            Value::Boolean(left.boolean() && self.value(right, focus)?.boolean())
                        }
                        _ => left.combined(operator, self.value(right, focus)?)?,
                    };
                }
                left
            }
            Expr::Path(start, predicates, steps) => {
                let nodes = self.filtered(self.value(start, focus)?.into_nodes()?, predicates)?;
                Value::Nodes(steps.iter().try_fold(nodes, |nodes, step| self.step(&nodes, step))?)
            }
        })
    }

    fn step<'d>(&self, from: &[Node<'d>], step: &Step<'_>) -> SqlResult<Vec<Node<'d>>> {
        let wanted = match step.predicates.first() {
            Some(Expr::Number(position)) => *position as usize,
            _ => usize::MAX,
        };

        let (mut all, mut sorted) = (Vec::new(), 0);
        for node in from {
            let mut visited = 1;
            let along = node.along(step.axis).inspect(|_| visited += 1);
            let found = along.filter(|own| passes(*own, step)).take(wanted).collect();
            self.steps.add(visited)?;
            all.append(&mut self.filtered(found, &step.predicates)?);

            // Many nodes may lead to the same ones.
            if all.len() > 2 * sorted {
                all = in_document_order(all);
                sorted = all.len();
            }
        }
        Ok(in_document_order(all))
    }

    fn filtered<'d>(
        &self,
        mut nodes: Vec<Node<'d>>,
        predicates: &[Expr<'_>],
    ) -> SqlResult<Vec<Node<'d>>> {
        for predicate in predicates {
            let size = nodes.len();
            for (position, node) in (1usize..).zip(std::mem::take(&mut nodes)) {
                let is_kept = match self.value(predicate, Focus { node, position, size })? {
                    Value::Number(wanted) => wanted == position as f64,
                    other => other.boolean(),
                };
                nodes.extend(is_kept.then_some(node));
            }
        }
        Ok(nodes)
    }
}

fn in_document_order(mut nodes: Vec<Node<'_>>) -> Vec<Node<'_>> {
    nodes.sort();
    nodes.dedup();
    nodes
}

fn passes(node: Node<'_>, step: &Step<'_>) -> bool {
    let (tree, (uri, local)) = (node.in_tree(), node.name());
    match step.test {
        _ if tree.is_some_and(super::cdata::is_separator) => false,
        NodeTest::Any => true,
        NodeTest::Text => tree.is_some_and(|own| own.is_text()),
        NodeTest::Comment => tree.is_some_and(|own| own.is_comment()),
        NodeTest::Instruction(target) => {
            tree.is_some_and(|own| own.is_pi()) && target.is_none_or(|own| own == local)
        }

        // A name means elements, except on the axes that have none.
        NodeTest::Name(wanted_uri, wanted) => {
            tree.map_or(matches!(step.axis, Axis::Attribute | Axis::Namespace), |own| {
                own.is_element()
            }) && wanted_uri.is_none_or(|own| own == uri)
                && wanted.is_none_or(|own| own == local)
        }
    }
}
