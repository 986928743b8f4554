//! SQL/XML. Each construct is bound and stored as a call of a built-in function: a name that an element takes from
//! a column is a constant there, and so outlives a renaming of the column.

use super::{
    Array, DataType, Expr, Function, FunctionTable, Ident, RowSource, TableAlias,
    TableAliasColumnDef, TokenSpan, TypeKeyword, TypeName, Value,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlExpr {
    pub keyword: TokenSpan,
    pub kind: XmlKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum XmlKind {
    Concat(Vec<Expr>),
    Element {
        name: Ident,
        attributes: Vec<XmlNamedValue>,
        content: Vec<Expr>,
    },
    Exists {
        path: Expr,
        document: Expr,
    },
    Forest(Vec<XmlNamedValue>),
    Parse {
        is_document: bool,
        value: Expr,
    },
    Pi {
        target: Ident,
        content: Option<Expr>,
    },
    /// An absent version and an inner `None` are NO VALUE.
    Root {
        value: Expr,
        version: Option<Expr>,
        standalone: Option<Option<bool>>,
    },
    Serialize {
        is_document: bool,
        value: Expr,
        data_type: DataType,
        indent: bool,
    },
    IsDocument(Expr),
}

/// `value AS name`, or a column under its own name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlNamedValue {
    pub value: Expr,
    pub name: Ident,
    /// Written with AS. The name of a column is escaped more strictly.
    pub explicit: bool,
}

/// `XMLTABLE(XMLNAMESPACES(…), path PASSING document COLUMNS …) alias`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlTable {
    pub keyword: TokenSpan,
    pub lateral: bool,
    pub namespaces: Vec<XmlNamedValue>,
    pub path: Expr,
    pub document: Expr,
    pub columns: Vec<XmlTableColumn>,
    pub alias: Option<TableAlias>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct XmlTableColumn {
    pub name: Ident,
    /// `None` is FOR ORDINALITY.
    pub data_type: Option<DataType>,
    pub path: Option<Expr>,
    pub default: Option<Expr>,
    pub not_null: bool,
}

impl XmlExpr {
    /// The call that computes it.
    pub fn to_call(&self) -> Expr {
        let call = |name, args| call(self.keyword, name, args);

        match self.kind.clone() {
            XmlKind::Concat(values) => call("xml.concat", values),
            XmlKind::Element { name, attributes, content } => {
                let count = Expr::value(Value::Number(attributes.len().to_string()));
                let head = [name_argument(&name, true), count].into_iter();
                call("xml.element", head.chain(pairs(attributes)).chain(content).collect())
            }
            XmlKind::Exists { path, document } => call("xmlexists", vec![path, document]),
            XmlKind::Forest(values) => call("xml.forest", pairs(values).collect()),
            XmlKind::Parse { is_document, value } => {
                call("xml.parse", vec![value, boolean(Some(is_document))])
            }
            XmlKind::Pi { target, content } => {
                call("xml.pi", [name_argument(&target, true)].into_iter().chain(content).collect())
            }
            XmlKind::Root { value, version, standalone } => {
                let head = [value, version.unwrap_or(Expr::value(Value::Null))].into_iter();
                call("xml.root", head.chain(standalone.map(boolean)).collect())
            }
            XmlKind::Serialize { is_document, value, data_type, indent } => {
                let args = [value, boolean(Some(is_document))]
                    .into_iter()
                    .chain(indent.then(|| boolean(Some(true))));
                call("xml.serialize", args.collect()).cast(data_type)
            }
            XmlKind::IsDocument(value) => call("xml.is_document", vec![value]),
        }
    }
}

impl XmlTable {
    /// The call that computes it, with a column definition list. It may always read the tables in front of it.
    pub fn to_call(&self) -> FunctionTable {
        let XmlTable { keyword, lateral, namespaces, path, document, columns, alias } =
            self.clone();
        let array = |elem| Expr::Array(Array { elem, named: true });
        let pair = |uri: XmlNamedValue| array(vec![string(uri.name.folded()), uri.value]);
        let namespaces = match namespaces.is_empty() {
            true => string("{}"),
            false => array(namespaces.into_iter().map(pair).collect()),
        };

        let mut alias =
            alias.unwrap_or_else(|| TableAlias::from(Ident::with_span(keyword.0, "xmltable")));
        let mut given = std::mem::take(&mut alias.columns).into_iter();
        let mut args = vec![namespaces, path, document];
        for XmlTableColumn { name, data_type, path, default, not_null } in columns {
            let is_nullable = data_type.is_some().then_some(!not_null);
            // The cast tells a missing PATH from one that repeats the name.
            let as_name = DataType::new(TypeName::Named(
                vec![Ident::new("pg_catalog"), Ident::new("name")].into(),
            ));
            let own_path =
                if data_type.is_some() { string(name.folded()).cast(as_name) } else { string(".") };
            let ty = data_type.unwrap_or(DataType::new(TypeName::Keyword(TypeKeyword::Integer)));
            let default = default.unwrap_or(Expr::value(Value::Null)).cast(ty.clone());
            args.extend([
                string(name.folded()),
                path.unwrap_or(own_path),
                default,
                boolean(is_nullable),
            ]);

            let name = given.next().map_or(name, |column| column.name);
            alias.columns.push(TableAliasColumnDef { name, data_type: Some(ty), collation: None });
        }

        let functions =
            vec![RowSource { call: call(keyword, "xml.table", args), columns: Vec::new() }];
        FunctionTable {
            start: keyword,
            lateral,
            rows_from: false,
            functions,
            with_ordinality: false,
            alias: Some(alias),
        }
    }
}

fn call(keyword: TokenSpan, name: &str, args: Vec<Expr>) -> Expr {
    Function::new(Ident::with_quote_and_span('"', keyword.0, name), args).into()
}

/// Names and values in turn.
fn pairs(values: Vec<XmlNamedValue>) -> impl Iterator<Item = Expr> {
    values.into_iter().flat_map(|named| [name_argument(&named.name, named.explicit), named.value])
}

/// The first letter tells the function how to escape the rest.
fn name_argument(name: &Ident, explicit: bool) -> Expr {
    string(format!("{}{}", if explicit { 'n' } else { 'c' }, name.folded()))
}

fn string(text: impl Into<String>) -> Expr {
    Expr::value(Value::String(text.into()))
}

fn boolean(value: Option<bool>) -> Expr {
    Expr::value(value.map_or(Value::Null, Value::Boolean))
}
