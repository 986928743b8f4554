//! Names of objects as constants: `'t'::regclass` is the OID of t.

use crate::Binder;
use crate::errors::{undefined_collation, undefined_schema};
use crate::notes::Meaning;
use grammar::{Binding, ast};
use plan::expr::{Expr, ExprKind};
use std::sync::Arc;
use types::{Array, Datum, Oid, SqlError, SqlResult, SqlType, oid, sqlstate};

/// A stored text keeps these constants as references, whose names tell their types: `[f:16390:"::regproc"]`.
/// One that was written `regproc 'f'` gives its column a name, and is `[f:16390:"regproc::"]`.
///
/// Each type is listed with what [`plan::CatalogView::reg_type_of`] says of its objects.
const REFERENCES: [(Oid, &str, Oid); 7] = [
    (oid::REGTYPE, "regtype", oid::REGTYPE),
    (oid::REGPROC, "regproc", oid::REGPROC),
    (oid::REGPROCEDURE, "regprocedure", oid::REGPROC),
    (oid::REGNAMESPACE, "regnamespace", oid::REGNAMESPACE),
    (oid::REGOPER, "regoper", oid::REGOPER),
    (oid::REGOPERATOR, "regoperator", oid::REGOPER),
    (oid::REGCOLLATION, "regcollation", oid::REGCOLLATION),
];

/// The type of the constant that a reference with this name stands for.
pub fn referenced_reg_type(name: &str) -> Option<Oid> {
    let name = name.strip_prefix("::").or_else(|| name.strip_suffix("::"))?;
    REFERENCES.iter().find(|(_, own, _)| *own == name).map(|(ty, ..)| *ty)
}

/// Turns the text of a `regclass` (or its kin) into an oid: digits are taken as they are.
pub fn resolve_reg_constant(
    catalog: &dyn plan::CatalogView,
    reg_type: Oid,
    text: &str,
) -> SqlResult<Datum> {
    // `'1259'::regclass` is the object with this number, whether it exists or not.
    if let Ok(number) = text.trim().parse::<u32>() {
        return Ok(Datum::Oid(number));
    }
    if let Some(found) = catalog.reg_oid(reg_type, text) {
        return Ok(Datum::Oid(found));
    }
    // The conditions of domains are bound without a catalog.
    if matches!(reg_type, oid::REGCONFIG | oid::REGDICTIONARY)
        && let Ok(found) = types::textsearch::config::find(text, reg_type)
    {
        return Ok(Datum::Oid(found));
    }
    Err(no_such_object(catalog, reg_type, text))
}

/// A name without its quotes; what stands outside of them is in small letters.
pub fn folded_name(text: &str) -> String {
    let mut is_quoted = false;
    let mut out = String::new();
    let mut rest = text.trim().chars().peekable();
    while let Some(c) = rest.next() {
        match c {
            // Two quotes in a quoted name stand for one.
            '"' if is_quoted && rest.next_if_eq(&'"').is_some() => out.push('"'),
            '"' => is_quoted = !is_quoted,
            c if is_quoted => out.push(c),
            // As in SQL, `T` without quotes means `t`.
            c => out.push(c.to_ascii_lowercase()),
        }
    }
    out
}

/// Where this character first stands outside of quotes.
fn unquoted(text: &str, wanted: char) -> Option<usize> {
    let mut is_quoted = false;
    let found = text.char_indices().find(|(_, c)| {
        is_quoted ^= *c == '"';
        !is_quoted && *c == wanted
    });
    found.map(|(at, _)| at)
}

/// Why a name means no object of a reg type.
pub fn no_such_object(catalog: &dyn plan::CatalogView, reg_type: Oid, text: &str) -> SqlError {
    if let Some(problem) = catalog.reg_problem(reg_type, text) {
        return problem;
    }

    // A missing schema is told before a missing object.
    if let Some(end) = unquoted(text, '.') {
        let schema = folded_name(&text[..end]);

        // Since version 16 it is the object that is missing, unless that is a type.
        let blames_schema = reg_type == oid::REGTYPE
            || reg_type != oid::REGOPERATOR && !catalog.postgres_version().is_18();
        if blames_schema && !catalog.schema_exists(&schema) {
            return undefined_schema(&schema);
        }
    }

    let text = shown_name(reg_type, text);
    let (code, what) = match reg_type {
        oid::REGCLASS => (sqlstate::UNDEFINED_TABLE, "relation"),
        oid::REGTYPE => (sqlstate::UNDEFINED_OBJECT, "type"),
        oid::REGROLE => (sqlstate::UNDEFINED_OBJECT, "role"),
        oid::REGCONFIG => (sqlstate::UNDEFINED_OBJECT, "text search configuration"),
        oid::REGDICTIONARY => (sqlstate::UNDEFINED_OBJECT, "text search dictionary"),
        oid::REGNAMESPACE => (sqlstate::UNDEFINED_SCHEMA, "schema"),
        // PostgreSQL names the encoding, as a collation may exist for some encodings only.
        oid::REGCOLLATION => return undefined_collation(&text),
        oid::REGOPER | oid::REGOPERATOR => {
            let message = format!("operator does not exist: {text}");
            return SqlError::new(sqlstate::UNDEFINED_FUNCTION, message);
        }
        _ => (sqlstate::UNDEFINED_FUNCTION, "function"),
    };
    SqlError::new(code, format!("{what} \"{text}\" does not exist"))
}

/// The name of a missing object as the error shows it.
fn shown_name(reg_type: Oid, text: &str) -> String {
    // These are shown as they were looked up, a type without its length: `'Nix(3)'` is `nix`.
    match reg_type {
        oid::REGTYPE => folded_name(&text[..unquoted(text, '(').unwrap_or(text.len())]),
        oid::REGCLASS
        | oid::REGROLE
        | oid::REGNAMESPACE
        | oid::REGCOLLATION
        | oid::REGCONFIG
        | oid::REGDICTIONARY => folded_name(text),
        _ => text.to_owned(),
    }
}

impl Binder<'_> {
    /// The object that a literal names. Its schema needs USAGE, except in a stored definition.
    pub(crate) fn reg_literal(&self, reg_type: Oid, text: &str) -> SqlResult<Datum> {
        if self.is_new_text() {
            self.context.catalog.check_reg_schemas(reg_type, text)?;
        }
        resolve_reg_constant(self.context.catalog, reg_type, text)
    }

    /// Notes a constant that names an object of a user, by its OID where that is possible.
    pub(crate) fn note_object(&self, text: &str, object: Oid, ty: SqlType) {
        let Some(span) = self.literal_span(text).filter(|_| self.notes.is_some()) else { return };
        match self.reg_reference(object, ty, |name| format!("::{name}")) {
            Some(reference) => self.note(span, span, || reference),
            None => self.note_names(text, &Datum::Oid(object), ty),
        }
    }

    fn reg_reference(
        &self,
        object: Oid,
        ty: SqlType,
        label: fn(&str) -> String,
    ) -> Option<Meaning> {
        let (_, name, kind) = *REFERENCES.iter().find(|(own, ..)| *own == ty.oid)?;
        let meaning = if kind == oid::REGPROC { Meaning::Function } else { Meaning::Type };
        (self.context.catalog.reg_type_of(object) == Some(kind))
            .then(|| meaning(object, label(name)))
    }

    /// In `regtype 'mood'` a reference can only replace both words. The first note on a place counts.
    pub(crate) fn note_typed_string(
        &self,
        typed: &ast::TypedString,
        literal: &Expr,
        written: SqlType,
    ) {
        let ty = types::base_type(written);
        if self.notes.is_some()
            && types::is_reg(ty.oid)
            && ty.oid != oid::REGCLASS
            && let ExprKind::Const(Datum::Text(text)) = &literal.kind
            && let Ok(Datum::Oid(object)) = resolve_reg_constant(self.context.catalog, ty.oid, text)
            && object > types::BUILT_IN_MAX
        {
            if let Some(name) = typed.data_type.as_named()
                && let Some(reference) =
                    self.reg_reference(object, written, |name| format!("{name}::"))
            {
                self.note(name.0[0].span, typed.value.span, || reference);
            }

            self.note_names(text, &Datum::Oid(object), ty);
        }
    }

    /// `'{a,b}'::regclass[]`: each element names an object.
    pub(crate) fn reg_array(&self, text: &str, element: Oid, to: SqlType) -> SqlResult<Expr> {
        let names = SqlType::new(oid::TEXT_ARRAY);
        let Datum::Array(names) = types::text::parse(names, text, self.context.settings)? else {
            return Ok(Expr::null(to));
        };

        let mut objects = Array::clone(&names);
        objects.element_oid = element;
        for value in &mut objects.values {
            if let Datum::Text(name) = value {
                let object = match self.bound_object(name, element) {
                    Some(object) => Datum::Oid(object),
                    None => self.reg_literal(element, name)?,
                };
                if let Datum::Oid(oid) = object {
                    self.note_binding(|| Binding::Object {
                        name: name.to_string(),
                        reg_type: element,
                        oid,
                    });
                }
                *value = object;
            }
        }

        Ok(Expr::constant(Datum::Array(Arc::new(objects)), to))
    }
}
