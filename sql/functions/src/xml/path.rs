//! XPath 1.0: `xpath`, XMLEXISTS and XMLTABLE.

use super::{Args, Context, escape};
use crate::native::{plain_array, text_of};
use crate::{Function, SetRows};
use sxd_document::{Package, QName, dom};
use sxd_xpath::nodeset::Node;
use sxd_xpath::{Factory, Value, XPath};
use types::oid::*;
use types::xml::{self, Declaration};
use types::{Datum, SqlError, SqlResult, SqlType, sqlstate};

/// The parser of paths recurses.
const PATH_BYTES_MAX: usize = 4096;
const NESTING_MAX: usize = 32;

fn package(text: &str) -> SqlResult<Package> {
    let malformed = |detail: String| {
        SqlError::new(sqlstate::INVALID_XML_DOCUMENT, "could not parse XML document")
            .with_detail(detail)
    };
    let tree = xml::tree(Declaration::of(text).map_or(text, |(_, rest)| rest))
        .map_err(|error| malformed(error.to_string()))?;

    let package = Package::new();
    let document = package.as_document();
    for node in tree.root().children() {
        match copy(node, document) {
            Some(dom::ChildOfElement::Element(own)) => document.root().append_child(own),
            Some(dom::ChildOfElement::Comment(own)) => document.root().append_child(own),
            Some(dom::ChildOfElement::ProcessingInstruction(own)) => {
                document.root().append_child(own)
            }
            _ => {}
        }
    }
    Ok(package)
}

fn copy<'d>(
    node: roxmltree::Node<'_, '_>,
    document: dom::Document<'d>,
) -> Option<dom::ChildOfElement<'d>> {
    if !node.is_element() {
        return Some(match node.pi() {
            Some(own) => document.create_processing_instruction(own.target, own.value).into(),
            None if node.is_comment() => document.create_comment(node.text()?).into(),
            None => document.create_text(node.text()?).into(),
        });
    }

    let (name, prefix) = (node.tag_name(), |uri: Option<&str>| node.lookup_prefix(uri?));
    let element = document.create_element(QName::with_namespace_uri(name.namespace(), name.name()));
    element.set_preferred_prefix(prefix(name.namespace()));
    for own in node.attributes() {
        element
            .set_attribute_value(
                QName::with_namespace_uri(own.namespace(), own.name()),
                own.value(),
            )
            .set_preferred_prefix(prefix(own.namespace()));
    }
    element.append_children(node.children().filter_map(|child| copy(child, document)));
    Some(element.into())
}

/// `declared`: the prefixes of the elements around it, each with its namespace.
fn write<'d>(node: Node<'d>, declared: &[(Option<&'d str>, &'d str)], out: &mut String) {
    let element = match node {
        Node::Element(element) => element,
        Node::Root(_) => {
            return node.children().into_iter().for_each(|child| write(child, declared, out));
        }
        Node::Comment(own) => return out.push_str(&format!("<!--{}-->", own.text())),
        Node::ProcessingInstruction(own) => {
            return out.push_str(&format!(
                "<?{}{}?>",
                own.target(),
                own.value().map(|value| format!(" {value}")).unwrap_or_default()
            ));
        }
        _ => return escape(&node.string_value(), false, out),
    };
    let shown = |prefix: Option<&str>, name: QName<'_>| {
        prefix.map_or_else(
            || name.local_part().to_owned(),
            |prefix| format!("{prefix}:{}", name.local_part()),
        )
    };
    let attribute = |name: &str, value: &str, out: &mut String| {
        out.push_str(&format!(" {name}=\""));
        escape(value, true, out);
        out.push('"');
    };

    let (name, attributes, mut declared) = (
        shown(element.preferred_prefix(), element.name()),
        element.attributes(),
        declared.to_vec(),
    );
    out.push_str(&format!("<{name}"));
    let used = attributes
        .iter()
        .filter_map(|own| Some((own.preferred_prefix(), own.name().namespace_uri()?)));
    for (prefix, uri) in
        std::iter::once((element.preferred_prefix(), element.name().namespace_uri().unwrap_or("")))
            .chain(used)
    {
        if declared.iter().rfind(|(known, _)| *known == prefix).map_or("", |(_, known)| known)
            != uri
            && prefix != Some("xml")
        {
            attribute(
                &prefix.map_or("xmlns".to_owned(), |prefix| format!("xmlns:{prefix}")),
                uri,
                out,
            );
            declared.push((prefix, uri));
        }
    }
    attributes
        .iter()
        .for_each(|own| attribute(&shown(own.preferred_prefix(), own.name()), own.value(), out));

    let children = node.children();
    out.push_str(if children.is_empty() { "/>" } else { ">" });
    children.iter().for_each(|child| write(*child, &declared, out));
    if !children.is_empty() {
        out.push_str(&format!("</{name}>"));
    }
}

fn as_xml(node: Node<'_>) -> String {
    let mut out = String::new();
    write(node, &[], &mut out);
    out + if matches!(node, Node::Root(_)) { "\n" } else { "" }
}

/// Prefixes with their namespaces, for paths.
struct Namespaces<'a>(Vec<(&'a str, &'a str)>);

impl<'a> Namespaces<'a> {
    fn of(array: Option<&'a Datum>) -> SqlResult<Namespaces<'a>> {
        let mut all = vec![("xml", "http://www.w3.org/XML/1998/namespace")];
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

    fn context<'d>(&self) -> sxd_xpath::Context<'d> {
        let mut context = sxd_xpath::Context::new();
        self.0.iter().for_each(|(prefix, uri)| context.set_namespace(prefix, uri));
        context
    }

    /// The evaluation panics at a prefix without a namespace, so these are looked for here.
    fn compile(&self, path: &Datum) -> SqlResult<XPath> {
        let Datum::Text(path) = path else {
            return Err(SqlError::new(
                sqlstate::NULL_VALUE_NOT_ALLOWED,
                "filter expression must not be null",
            ));
        };
        if path.is_empty() {
            return Err(SqlError::new(sqlstate::DATA_EXCEPTION, "empty XPath expression"));
        }

        let (mut quote, mut nesting, mut word) = (None, 0usize, 0);
        for (at, c) in path.char_indices() {
            match (quote, c) {
                (Some(open), _) => quote = Some(open).filter(|open| *open != c),
                (None, '"' | '\'') => quote = Some(c),
                (None, '(' | '[') => nesting += 1,
                (None, ')' | ']') => nesting = nesting.saturating_sub(1),
                (None, ':')
                    if word < at
                        && !path[at..].starts_with("::")
                        && self.0.iter().all(|(known, _)| *known != &path[word..at]) =>
                {
                    return Err(failed(format!(
                        "Undefined namespace prefix \"{}\".",
                        &path[word..at]
                    )));
                }
                _ => {}
            }
            if c == ':' || !xml::is_name_character(c) {
                word = at + c.len_utf8();
            }
            if nesting > NESTING_MAX || at > PATH_BYTES_MAX {
                return Err(SqlError::new(
                    sqlstate::STATEMENT_TOO_COMPLEX,
                    "XPath expression is too complex",
                ));
            }
        }
        Factory::new()
            .build(path.trim())
            .ok()
            .flatten()
            .ok_or_else(|| SqlError::internal("invalid XPath expression"))
    }
}

fn failed(detail: impl ToString) -> SqlError {
    SqlError::internal("could not create XPath object").with_detail(detail.to_string())
}

/// Each node, or the one value, as XML.
fn items(value: &Value<'_>) -> Vec<String> {
    let mut out = String::new();
    match value {
        Value::Nodeset(nodes) => return in_order(nodes).into_iter().map(as_xml).collect(),
        other => escape(&other.string(), false, &mut out),
    }
    vec![out]
}

/// To order several nodes takes a walk over the document.
fn in_order<'d>(nodes: &sxd_xpath::nodeset::Nodeset<'d>) -> Vec<Node<'d>> {
    if nodes.size() > 1 { nodes.document_order() } else { nodes.iter().collect() }
}

/// The path, the document, and perhaps namespaces.
fn select(args: Args<'_>) -> SqlResult<Vec<String>> {
    let namespaces = Namespaces::of(args.get(2))?;
    let (path, package) = (namespaces.compile(&args[0])?, package(text_of(&args[1])?)?);
    Ok(items(&path.evaluate(&namespaces.context(), package.as_document().root()).map_err(failed)?))
}

/// Namespaces, the path of the rows and the document. Then for each column its name, its path, its default, which has its type,
/// and whether it may be NULL; that is NULL for a column FOR ORDINALITY.
fn table(args: Args<'_>, context: Context<'_, '_>) -> SqlResult<SetRows> {
    let [namespaces, rows, Datum::Text(document), columns @ ..] = args else {
        return crate::set_rows::no_rows();
    };
    let (namespaces, package) = (Namespaces::of(Some(namespaces))?, package(document)?);
    let paths = columns
        .chunks_exact(4)
        .map(|column| namespaces.compile(&column[1]))
        .collect::<SqlResult<Vec<XPath>>>()?;
    let known = namespaces.context();
    let Value::Nodeset(nodes) =
        namespaces.compile(rows)?.evaluate(&known, package.as_document().root()).map_err(failed)?
    else {
        return crate::set_rows::no_rows();
    };

    let mut out = Vec::new();
    for (number, node) in (1..).zip(in_order(&nodes)) {
        context.env.interrupted().map_or(Ok(()), Err)?;
        let mut row = Vec::with_capacity(paths.len());
        for (at, (column, path)) in columns.chunks_exact(4).zip(&paths).enumerate() {
            let Datum::Bool(is_nullable) = column[3] else {
                row.push(Datum::Int4(number));
                continue;
            };
            let ty = context.arg_type(5 + 4 * at, &column[2]);
            let found = cell(&path.evaluate(&known, node).map_err(failed)?, ty)?;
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
        Value::Nodeset(nodes) if nodes.size() == 0 => return Ok(None),
        _ if ty.oid == XML => items(value).concat(),
        Value::Nodeset(nodes) if nodes.size() > 1 => {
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
