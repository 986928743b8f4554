//! Names of output columns that have no alias, as PostgreSQL chooses them.

use crate::scope::fold;
use grammar::ast::{self, Expr, SelectItem, SetExpr};

/// The name of an output column; `?column?` when the expression suggests none.
pub fn output_name(expr: &Expr) -> String {
    name_of(expr).map_or_else(|| "?column?".to_owned(), |(name, _)| name)
}

/// A suggested name and how strong the suggestion is: a cast's type gives way to a name inside.
fn name_of(expr: &Expr) -> Option<(String, u8)> {
    let strong = |name: &str| Some((name.to_owned(), 2));
    // In a stored `t.f` the field may be a reference to a function.
    let field_name = |field: &ast::Ident| strong(grammar::plain_name(&fold(field)));

    match expr {
        // A reference stands for a literal, which has a name only behind its type.
        Expr::Identifier(ident) if grammar::referenced_object(&ident.value).is_some() => {
            grammar::plain_name(&ident.value).strip_suffix("::").map(|ty| (ty.to_owned(), 1))
        }
        Expr::Identifier(ident) | Expr::ValueFunction { name: ident, .. } => Some((fold(ident), 2)),
        Expr::CompoundIdentifier(idents) => idents.last().and_then(field_name),
        // `(t).a[1]` is called `a`.
        Expr::CompoundFieldAccess { root, access_chain } => access_chain
            .iter()
            .rev()
            .find_map(|access| match access {
                ast::AccessExpr::Field(field) => field_name(field),
                ast::AccessExpr::Star(_) | ast::AccessExpr::Subscript(_) => None,
            })
            .or_else(|| name_of(root)),
        Expr::Function(f) => {
            // `pg_catalog.now()` is called `now`.
            let name = fold(f.name.last());
            match name.strip_prefix("xml.") {
                // What the grammar makes of XMLELEMENT and its kin.
                Some("is_document") => None,
                Some(rest) => strong(&format!("xml{rest}")),
                None => strong(grammar::plain_name(&name)),
            }
        }
        Expr::Xml(xml) => name_of(&xml.to_call()),
        Expr::Json(json) => strong(&json.name()?.to_ascii_lowercase()),
        Expr::Nested(inner) | Expr::Collate { expr: inner, .. } => name_of(inner),
        // `a::text` is called `a`, and `'1'::text` is called `text`.
        Expr::Cast { expr, data_type, .. } => match name_of(expr) {
            Some((name, strength)) if strength > 1 => Some((name, strength)),
            _ => Some((type_name(data_type), 1)),
        },
        Expr::TypedString(typed) => Some((type_name(&typed.data_type), 1)),
        Expr::Interval { .. } => Some(("interval".to_owned(), 1)),
        // PostgreSQL names a CASE after its ELSE.
        Expr::Case { else_result, .. } => else_result
            .as_deref()
            .and_then(name_of)
            .filter(|(_, strength)| *strength > 1)
            .or_else(|| Some(("case".to_owned(), 1))),
        Expr::Subquery(query) => subquery_name(&query.body).map(|n| (n, 2)),
        other => keyword_name(other).and_then(strong),
    }
}

/// The names of constructs that PostgreSQL takes for calls.
fn keyword_name(expr: &Expr) -> Option<&'static str> {
    Some(match expr {
        Expr::Extract { .. } => "extract",
        Expr::Position { .. } => "position",
        Expr::Substring { .. } => "substring",
        Expr::Overlay { .. } => "overlay",
        Expr::AtTimeZone { .. } => "timezone",
        // The function depends on the side that is trimmed.
        Expr::Trim { trim_where, .. } => match trim_where {
            Some(ast::TrimWhereField::Leading) => "ltrim",
            Some(ast::TrimWhereField::Trailing) => "rtrim",
            _ => "btrim",
        },
        Expr::Exists { negated: false, .. } => "exists",
        Expr::BinaryOp { op: ast::BinaryOperator::Overlaps, .. } => "overlaps",
        Expr::Array(_) | Expr::ArraySubquery { .. } => "array",
        Expr::Row { .. } => "row",
        _ => return None,
    })
}

fn subquery_name(body: &SetExpr) -> Option<String> {
    match body {
        SetExpr::Select(select) => match select.projection.first()? {
            SelectItem::ExprWithAlias { alias, .. } => Some(fold(alias)),
            SelectItem::UnnamedExpr(expr) => Some(output_name(expr)),
            _ => None,
        },
        SetExpr::Query(query) => subquery_name(&query.body),
        // The columns of a UNION have the names of its first query.
        SetExpr::SetOperation { left, .. } => subquery_name(left),
        // PostgreSQL names the columns of VALUES `column1`, `column2` and so on.
        SetExpr::Values(_) => Some("column1".to_owned()),
        SetExpr::Dml(_) => None,
    }
}

fn type_name(ty: &ast::DataType) -> String {
    match &ty.name {
        // `SELECT 'a'::char(1)` has a column named `bpchar` in PostgreSQL.
        ast::TypeName::Keyword(keyword) => keyword.catalog_name().to_owned(),
        ast::TypeName::Interval(_) => "interval".to_owned(),
        ast::TypeName::Named(name) => grammar::plain_name(&fold(name.last())).to_owned(),
    }
}
