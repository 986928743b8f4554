//! The functions of XPath 1.0, without `id`, which needs the declarations of a DTD.

use super::node::Axis;
use super::{Focus, Node, Value, XML_NAMESPACE, failed};
use std::collections::HashMap;
use types::SqlResult;

/// Without an argument, these take the current node.
const OF_FOCUS: [&str; 7] =
    ["local-name", "name", "namespace-uri", "normalize-space", "number", "string", "string-length"];

pub(super) fn call<'d>(
    name: &str,
    mut args: Vec<Value<'d>>,
    focus: Focus<'d>,
) -> SqlResult<Value<'d>> {
    if args.is_empty() && OF_FOCUS.contains(&name) {
        args.push(Value::Nodes(vec![focus.node]));
    }

    Ok(match (name, &args[..]) {
        ("last", []) => Value::Number(focus.size as f64),
        ("position", []) => Value::Number(focus.position as f64),
        ("count", [Value::Nodes(nodes)]) => Value::Number(nodes.len() as f64),
        ("sum", [nodes @ Value::Nodes(_)]) => Value::Number(nodes.numbers().iter().sum()),
        ("number", [value]) => Value::Number(value.number()),
        ("floor", [value]) => Value::Number(value.number().floor()),
        ("ceiling", [value]) => Value::Number(value.number().ceil()),
        ("round", [value]) => Value::Number(rounded(value)),
        ("string-length", [text]) => Value::Number(text.string().chars().count() as f64),

        ("true" | "false", []) => Value::Boolean(name == "true"),
        ("boolean", [value]) => Value::Boolean(value.boolean()),
        ("not", [value]) => Value::Boolean(!value.boolean()),
        ("contains", [text, part]) => Value::Boolean(text.string().contains(&part.string())),
        ("starts-with", [text, part]) => Value::Boolean(text.string().starts_with(&part.string())),
        ("lang", [wanted]) => Value::Boolean(has_language(focus.node, &wanted.string())),
        _ => Value::Text(text_call(name, &args)?),
    })
}

fn text_call(name: &str, args: &[Value<'_>]) -> SqlResult<String> {
    Ok(match (name, args) {
        ("name", [Value::Nodes(nodes)]) => {
            nodes.first().map(|own| own.qualified_name()).unwrap_or_default()
        }
        ("namespace-uri", [Value::Nodes(nodes)]) => {
            nodes.first().map_or("", |own| own.name().0).to_owned()
        }
        ("local-name", [Value::Nodes(nodes)]) => {
            nodes.first().map_or("", |own| own.name().1).to_owned()
        }
        ("string", [_]) | ("concat", [_, _, ..]) => args.iter().map(Value::string).collect(),
        ("normalize-space", [text]) => {
            text.string().split_ascii_whitespace().collect::<Vec<_>>().join(" ")
        }
        ("substring-before", [text, part]) => {
            text.string().split_once(&part.string()).unwrap_or_default().0.to_owned()
        }
        ("substring-after", [text, part]) => {
            text.string().split_once(&part.string()).unwrap_or_default().1.to_owned()
        }

        ("substring", [text, start] | [text, start, _]) => {
            let (text, start) = (text.string(), rounded(start));
            let wanted = start..args.get(2).map_or(f64::INFINITY, |length| start + rounded(length));
            text.chars()
                .zip(1u32..)
                .filter(|(_, at)| wanted.contains(&f64::from(*at)))
                .map(|(c, _)| c)
                .collect()
        }
        ("translate", [text, from, to]) => {
            let (text, to, mut changes) = (text.string(), to.string(), HashMap::new());
            let mut to = to.chars();
            for c in from.string().chars() {
                let replacement = to.next();
                changes.entry(c).or_insert(replacement);
            }
            text.chars().filter_map(|c| changes.get(&c).copied().unwrap_or(Some(c))).collect()
        }
        _ => return Err(failed(format!("There is no function {name} for these arguments."))),
    })
}

/// A half goes up.
fn rounded(value: &Value<'_>) -> f64 {
    let number = value.number();
    if number - number.floor() >= 0.5 { number.ceil() } else { number.floor() }
}

fn has_language(node: Node<'_>, wanted: &str) -> bool {
    let own = node
        .along(Axis::AncestorOrSelf)
        .find_map(|own| own.in_tree()?.attribute((XML_NAMESPACE, "lang")));
    own.is_some_and(|own| (own.to_lowercase() + "-").starts_with(&(wanted.to_lowercase() + "-")))
}
