//! XPath 1.0: `xpath`, XMLEXISTS and XMLTABLE.

use super::xpath::{Node, TreeNode, Value, XML_NAMESPACE, XPath};
use super::{Args, Context, cdata, escape};
use crate::native::{plain_array, text_of};
use crate::{Function, SetRows};
use types::oid::*;
use types::xml::{self, Declaration};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

const PATH_BYTES_MAX: usize = 4096;

/// What a tag or an attribute takes once it is read.
const NODE_BYTES: usize = 150;

/// `storage`: for the text, if it has to be changed.
fn document<'t>(
    text: &'t str,
    storage: &'t mut Option<String>,
) -> SqlResult<roxmltree::Document<'t>> {
    let plain = parse(text)?;
    *storage = cdata::separated(&plain);
    storage.as_deref().map_or(Ok(plain), parse)
}

fn parse(text: &str) -> SqlResult<roxmltree::Document<'_>> {
    types::memory::need(text.bytes().filter(|byte| b"<=".contains(byte)).count() * NODE_BYTES)?;
    xml::tree(Declaration::of(text).map_or(text, |(_, rest)| rest)).map_err(|error| {
        SqlError::new(sqlstate::INVALID_XML_DOCUMENT, "could not parse XML document")
            .with_detail(error.to_string())
    })
}

/// `declared`: the prefixes of the elements around it, each with its namespace.
fn write<'d>(node: TreeNode<'d>, declared: &[(Option<&'d str>, &'d str)], out: &mut String) {
    let text = node.text().unwrap_or_default();
    match node.pi() {
        Some(_) if cdata::is_separator(node) => {}
        Some(own) => {
            let value = own.value.map(|value| format!(" {value}")).unwrap_or_default();
            out.push_str(&format!("<?{}{value}?>", own.target));
        }
        None if node.is_root() => {
            node.children().for_each(|child| write(child, declared, out));
            out.push('\n');
        }
        None if node.is_element() => write_element(node, declared.to_vec(), out),
        None if node.is_comment() => out.push_str(&format!("<!--{text}-->")),
        None if cdata::is_section(node) => cdata::write(text, out),
        None => escape(text, false, out),
    }
}

fn write_element<'d>(
    node: TreeNode<'d>,
    mut declared: Vec<(Option<&'d str>, &'d str)>,
    out: &mut String,
) {
    let shown = |uri: Option<&str>, name: &str| {
        uri.and_then(|uri| node.lookup_prefix(uri))
            .map_or_else(|| name.to_owned(), |prefix| format!("{prefix}:{name}"))
    };
    let attribute = |name: &str, value: &str, out: &mut String| {
        out.push_str(&format!(" {name}=\""));
        escape(value, true, out);
        out.push('"');
    };

    let tag = node.tag_name();
    let name = shown(tag.namespace(), tag.name());
    out.push_str(&format!("<{name}"));
    let used = node.attributes().filter_map(|own| own.namespace());
    for uri in std::iter::once(tag.namespace().unwrap_or("")).chain(used) {
        let prefix = node.lookup_prefix(uri);
        let known = declared.iter().rfind(|own| own.0 == prefix).map_or("", |own| own.1);
        if known != uri && prefix != Some("xml") {
            attribute(
                &prefix.map_or("xmlns".to_owned(), |prefix| format!("xmlns:{prefix}")),
                uri,
                out,
            );
            declared.push((prefix, uri));
        }
    }
    node.attributes()
        .for_each(|own| attribute(&shown(own.namespace(), own.name()), own.value(), out));

    out.push_str(if node.has_children() { ">" } else { "/>" });
    node.children().for_each(|child| write(child, &declared, out));
    if node.has_children() {
        out.push_str(&format!("</{name}>"));
    }
}

fn as_xml(node: Node<'_>) -> String {
    let mut out = String::new();
    match node.in_tree() {
        Some(node) => write(node, &[], &mut out),
        None => escape(&node.string(), false, &mut out),
    }
    out
}

/// Prefixes with their namespaces, for paths.
struct Namespaces<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Namespaces<'a> {
    fn of(array: Option<&'a Datum>) -> SqlResult<Namespaces<'a>> {
        let mut all = vec![("xml", XML_NAMESPACE)];
        let Some(Datum::Array(array)) = array else { return Ok(Namespaces(all)) };
        if !array.values.is_empty()
            && !matches!(&array.dimensions[..], [_, second] if second.length == 2)
        {
            let error =
                SqlError::new(sqlstate::DATA_EXCEPTION, "invalid array for XML namespace mapping");
            return Err(error.with_detail(
                "The array must be two-dimensional with length of the second axis equal to 2.",
            ));
        }

        for pair in array.values.chunks(2) {
            let [Datum::Text(prefix), Datum::Text(uri)] = pair else {
                return Err(SqlError::new(
                    sqlstate::NULL_VALUE_NOT_ALLOWED,
                    "neither namespace name nor URI may be null",
                ));
            };
            all.push((prefix, uri));
        }
        Ok(Namespaces(all))
    }

    fn compile(&self, path: &'a Datum) -> SqlResult<XPath<'a>> {
        let Datum::Text(path) = path else {
            return Err(SqlError::new(
                sqlstate::NULL_VALUE_NOT_ALLOWED,
                "filter expression must not be null",
            ));
        };
        if path.is_empty() {
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, "empty XPath expression"));
        }

        if path.len() > PATH_BYTES_MAX {
            return Err(SqlError::new(
                sqlstate::STATEMENT_TOO_COMPLEX,
                "XPath expression is too complex",
            ));
        }
        XPath::parse(path, &self.0)
    }
}

/// Each node, or the one value, as XML.
fn items(value: &Value<'_>) -> SqlResult<Vec<String>> {
    // Nodes may lie within each other, so their texts can be far longer than the document.
    let written = |node: &Node<'_>| Ok(types::memory::check().map(|()| as_xml(*node))?);

    let mut out = String::new();
    match value {
        Value::Nodes(nodes) => return nodes.iter().map(written).collect(),
        other => escape(&other.string(), false, &mut out),
    }
    Ok(vec![out])
}

/// The path, the document, and perhaps namespaces.
fn select(args: Args<'_>) -> SqlResult<Vec<String>> {
    let (namespaces, mut storage) = (Namespaces::of(args.get(2))?, None);
    let (path, document) =
        (namespaces.compile(&args[0])?, document(text_of(&args[1])?, &mut storage)?);
    items(&path.evaluate(Node::of(document.root()))?)
}

/// Namespaces, the path of the rows and the document. Then for each column its name, its path, its default, which has its type,
/// and whether it may be NULL; that is NULL for a column FOR ORDINALITY.
fn table(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let [namespaces, rows, Datum::Text(text), columns @ ..] = args else {
        return crate::set_rows::no_rows();
    };
    let mut storage = None;
    let (namespaces, document) = (Namespaces::of(Some(namespaces))?, document(text, &mut storage)?);
    let paths = columns
        .as_chunks::<4>()
        .0
        .iter()
        .map(|column| namespaces.compile(&column[1]))
        .collect::<SqlResult<Vec<_>>>()?;
    let Value::Nodes(nodes) = namespaces.compile(rows)?.evaluate(Node::of(document.root()))? else {
        return crate::set_rows::no_rows();
    };

    let mut out = Vec::new();
    for (number, node) in (1..).zip(nodes) {
        context.env.interrupted().map_or(Ok(()), Err)?;
        let mut row = Vec::with_capacity(paths.len());
        for (at, (column, path)) in columns.as_chunks::<4>().0.iter().zip(&paths).enumerate() {
            let Datum::Bool(is_nullable) = column[3] else {
                row.push(Datum::Int4(number));
                continue;
            };
            let ty = context.arg_type(5 + 4 * at, &column[2]);
            let found = cell(&path.evaluate(node)?, ty)?;
            row.push(found.map_or_else(
                || Ok(column[2].clone()),
                |text| types::text::parse(ty, &text, context.settings),
            )?);
            if !is_nullable && matches!(row[at], Datum::Null) {
                return Err(SqlError::new(
                    sqlstate::NULL_VALUE_NOT_ALLOWED,
                    format!("null is not allowed in column \"{}\"", text_of(&column[0])?),
                ));
            }
        }
        out.push(Ok(row));
    }
    Ok(Box::new(out.into_iter()))
}

/// The text for a column of XMLTABLE; `None` if its path finds nothing.
fn cell(value: &Value<'_>, ty: SqlType) -> SqlResult<Option<String>> {
    Ok(Some(match value {
        Value::Nodes(nodes) if nodes.is_empty() => return Ok(None),
        _ if ty.oid == XML => items(value)?.concat(),
        Value::Nodes(nodes) if nodes.len() > 1 => {
            return Err(SqlError::new(
                sqlstate::CARDINALITY_VIOLATION,
                "more than one value returned by column XPath expression",
            ));
        }
        Value::Boolean(truth)
            if types::type_by_oid(ty.oid).is_some_and(|info| info.category == 'N') =>
        {
            u8::from(*truth).to_string()
        }
        other => other.string(),
    }))
}

pub(super) const FUNCTIONS: &[Function] = &[
    Function::new("xpath", &[TEXT, XML, TEXT_ARRAY], XML_ARRAY, |args, _| {
        Ok(plain_array(
            XML,
            select(args)?.into_iter().map(|item| Datum::Text(item.into())).collect(),
        ))
    }),
    Function::new("xpath_exists", &[TEXT, XML, TEXT_ARRAY], BOOL, |args, _| {
        Ok(Datum::Bool(!select(args)?.is_empty()))
    }),
    Function::new("xmlexists", &[TEXT, XML], BOOL, |args, _| {
        Ok(Datum::Bool(!select(args)?.is_empty()))
    }),
    Function::set("xml.table", &[TEXT_ARRAY, TEXT, XML, ANY], RECORD, table)
        .variadic()
        .null_aware()
        .stable(),
];
