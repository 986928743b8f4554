//! XMLELEMENT, XMLTABLE and their kin, from the calls that `grammar` has made of them.

use super::Printer;
use super::tree::Form;
use plan::expr::{Expr, ExprKind};
use types::{Datum, SqlType, oid};

fn constant(expr: &Expr) -> Option<&Datum> {
    match &expr.kind {
        ExprKind::Const(value) => Some(value),
        ExprKind::Cast { arg, .. } => constant(arg),
        _ => None,
    }
}

fn text(expr: &Expr) -> &str {
    if let Some(Datum::Text(text)) = constant(expr) { text } else { "" }
}

fn truth(expr: &Expr) -> Option<bool> {
    if let Some(Datum::Bool(truth)) = constant(expr) { Some(*truth) } else { None }
}

fn is_null(expr: &Expr) -> bool {
    matches!(constant(expr), Some(Datum::Null))
}

fn elements(expr: &Expr) -> &[Expr] {
    match &expr.kind {
        ExprKind::Array(items, _) => items,
        ExprKind::Cast { arg, .. } => elements(arg),
        // `VARIADIC array`
        ExprKind::Call(plan::expr::Callee::Function(function), args)
            if function.name == functions::LABELLED.name =>
        {
            elements(&args[1])
        }
        _ => &[],
    }
}

impl Printer<'_> {
    /// False for all other functions.
    pub(super) fn xml(&mut self, name: &str, args: &[Expr]) -> bool {
        let form = |is_document: &Expr| {
            if truth(is_document) == Some(true) { "DOCUMENT" } else { "CONTENT" }
        };
        match (name, args) {
            ("xml.concat", [all]) if !elements(all).is_empty() => {
                self.words("XMLCONCAT", elements(all))
            }
            ("xml.concat", _) => self.words("XMLCONCAT", args),
            ("xml.element", [name, count, rest @ ..]) => self.xml_element(name, count, rest),
            ("xml.forest", _) => self.xml_names("XMLFOREST(", args),
            ("xml.pi", [name, content @ ..]) => {
                self.xml_name("XMLPI(NAME ", name);
                self.with_words(&content.iter().map(|text| (", ", text)).collect::<Vec<_>>());
            }
            ("xml.root", [value, version, standalone @ ..]) => {
                self.xml_root(value, version, standalone.first())
            }

            ("xml.parse", [value, kind]) => {
                self.xml_around(&format!("XMLPARSE({} ", form(kind)), value, " STRIP WHITESPACE)")
            }
            ("xml.serialize", [value, kind, indent @ ..]) => {
                let end = match indent {
                    [] if self.style.settings.version.is_18() => " AS text NO INDENT)",
                    [] => " AS text)",
                    _ => " AS text INDENT)",
                };
                self.xml_around(&format!("XMLSERIALIZE({} ", form(kind)), value, end)
            }
            ("xml.is_document", [value]) => self.test(value, " IS DOCUMENT"),
            ("xmlexists", [path, document]) => {
                self.xml_around("XMLEXISTS((", path, ")");
                self.xml_around(" PASSING (", document, "))");
            }
            _ => return false,
        }
        true
    }

    fn xml_around(&mut self, before: &str, value: &Expr, after: &str) {
        self.out.push_str(before);
        self.expr(value, true);
        self.out.push_str(after);
    }

    /// A name has a letter in front, which tells where it came from.
    fn xml_name(&mut self, before: &str, name: &Expr) {
        self.out.push_str(before);
        self.identifier(text(name).get(1..).unwrap_or(""));
    }

    fn xml_names(&mut self, before: &str, pairs: &[Expr]) {
        for (at, pair) in pairs.as_chunks::<2>().0.iter().enumerate() {
            self.xml_around(if at == 0 { before } else { ", " }, &pair[1], "");
            self.xml_name(" AS ", &pair[0]);
        }
        self.out.push(')');
    }

    fn xml_element(&mut self, name: &Expr, count: &Expr, rest: &[Expr]) {
        let count =
            if let Some(Datum::Int4(count)) = constant(count) { *count as usize } else { 0 };
        let (attributes, content) = rest.split_at(rest.len().min(count * 2));
        self.xml_name("XMLELEMENT(NAME ", name);
        if count > 0 {
            self.xml_names(", XMLATTRIBUTES(", attributes);
        }
        content.iter().for_each(|value| self.xml_around(", ", value, ""));
        self.out.push(')');
    }

    fn xml_root(&mut self, value: &Expr, version: &Expr, standalone: Option<&Expr>) {
        self.xml_around("XMLROOT(", value, ", VERSION ");
        match is_null(version) {
            true => self.out.push_str("NO VALUE"),
            false => self.expr(version, false),
        }
        self.out.push_str(match standalone.map(truth) {
            None => ")",
            Some(None) => ", STANDALONE NO VALUE)",
            Some(Some(true)) => ", STANDALONE YES)",
            Some(Some(false)) => ", STANDALONE NO)",
        });
    }

    /// False for all other functions in FROM. Clears the `names` for its alias if COLUMNS has the same.
    pub(super) fn xml_table(&mut self, calls: &[Expr], names: &mut Vec<String>) -> bool {
        let [Expr { kind: ExprKind::Column(id, _), .. }] = calls else { return false };
        let args = match self.written.forms.get(id) {
            Some(Form::Set(function, args)) if function.name() == "xml.table" => args.clone(),
            _ => return false,
        };
        let [namespaces, path, document, columns @ ..] = &args[..] else { return false };

        if columns.iter().step_by(4).map(text).eq(names.iter().map(String::as_str)) {
            names.clear();
        }

        self.out.push_str("XMLTABLE(");
        for (at, pair) in elements(namespaces).iter().enumerate() {
            let [prefix, uri] = elements(pair) else { continue };
            self.xml_around(if at == 0 { "XMLNAMESPACES (" } else { ", " }, uri, " AS ");
            self.identifier(text(prefix));
        }
        self.xml_around(if elements(namespaces).is_empty() { "(" } else { "), (" }, path, ")");
        self.xml_around(" PASSING (", document, ")");

        for (at, column) in columns.as_chunks::<4>().0.iter().enumerate() {
            self.out.push_str(if at == 0 { " COLUMNS " } else { ", " });
            self.identifier(text(&column[0]));
            let Some(is_nullable) = truth(&column[3]) else {
                self.out.push_str(" FOR ORDINALITY");
                continue;
            };
            self.out.push_str(&format!(" {}", self.type_name(column[2].ty)));
            if !is_null(&column[2]) {
                self.xml_around(" DEFAULT (", &column[2], ")");
            }
            match column[1].ty.oid {
                oid::NAME if text(&column[1]) == text(&column[0]) => {}
                oid::UNKNOWN => self.xml_around(
                    " PATH (",
                    &Expr { ty: SqlType::TEXT, ..column[1].clone() },
                    ")",
                ),
                _ => self.xml_around(" PATH (", &column[1], ")"),
            }
            self.out.push_str(if is_nullable { "" } else { " NOT NULL" });
        }
        self.out.push(')');
        true
    }
}
