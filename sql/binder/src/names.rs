//! Names of output columns that have no alias, as PostgreSQL chooses them.

use crate::scope::fold;
use crate::syntax::last_name;
use sqlparser::ast::{self, Expr, FunctionArguments, SelectItem, SetExpr};

/// The name of an output column; `?column?` when the expression suggests none.
pub fn output_name(expr: &Expr) -> String {
    name_of(expr).map_or_else(|| "?column?".to_owned(), |(name, _)| name)
}

/// A suggested name and how strong the suggestion is: a cast's type gives way to a name inside.
fn name_of(expr: &Expr) -> Option<(String, u8)> {
    let strong = |name: &str| Some((name.to_owned(), 2));

    match expr {
        // A reference stands for a literal, which has a name only behind its type.
        Expr::Identifier(ident) if grammar::referenced_object(&ident.value).is_some() => {
            grammar::plain_name(&ident.value).strip_suffix("::").map(|ty| (ty.to_owned(), 1))
        }
        Expr::Identifier(ident) => Some((fold(ident), 2)),
        Expr::CompoundIdentifier(idents) => idents.last().map(|i| (fold(i), 2)),
        // `(t).a[1]` is called `a`.
        Expr::CompoundFieldAccess { root, access_chain } => access_chain
            .iter()
            .rev()
            .find_map(|access| match access {
                ast::AccessExpr::Dot(e) => name_of(e),
                ast::AccessExpr::Subscript(_) => None,
            })
            .or_else(|| name_of(root)),
        Expr::Function(f) => {
            // `pg_catalog.now()` is called `now`.
            let name = last_name(&f.name)?;
            match name.strip_prefix("xml.") {
                // What the grammar makes of XMLELEMENT and its kin.
                Some("is_document") => None,
                Some(rest) => strong(&format!("xml{rest}")),
                None => strong(grammar::plain_name(&name)),
            }
        }
        Expr::Nested(inner) | Expr::Collate { expr: inner, .. } => name_of(inner),
        // `a::text` is called `a`, and `'1'::text` is called `text`.
        Expr::Cast { expr, data_type, .. } => match name_of(expr) {
            Some((name, strength)) if strength > 1 => Some((name, strength)),
            _ => type_name(data_type).map(|n| (n, 1)),
        },
        Expr::TypedString(typed) => type_name(&typed.data_type).map(|n| (n, 1)),
        Expr::Interval(_) => Some(("interval".to_owned(), 1)),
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
        Expr::Ceil { .. } => "ceil",
        Expr::Floor { .. } => "floor",
        Expr::Position { .. } => "position",
        Expr::Substring { shorthand: true, .. } => "substr",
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
        Expr::Array(_) => "array",
        Expr::Tuple(_) => "row",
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
        _ => None,
    }
}

fn type_name(ty: &ast::DataType) -> Option<String> {
    match ty {
        ast::DataType::Array(
            ast::ArrayElemTypeDef::SquareBracket(element, _)
            | ast::ArrayElemTypeDef::Qualified(element, _),
        ) => type_name(element),
        ast::DataType::Custom(name, _) => {
            let name = last_name(name)?;
            Some(grammar::plain_name(&name).to_owned())
        }
        // `SELECT 'a'::char(1)` has a column named `bpchar` in PostgreSQL.
        ast::DataType::Character(_) | ast::DataType::Char(_) => Some("bpchar".to_owned()),
        ast::DataType::Interval { .. } => Some("interval".to_owned()),
        other => {
            let bare = without_modifiers(other.to_string().to_ascii_lowercase());
            types::type_by_name(&bare).map(|info| info.name.to_owned())
        }
    }
}

fn without_modifiers(name: String) -> String {
    // Modifiers stand in the middle of some names: `timestamp(3) with time zone`.
    match (name.find('('), name.find(')')) {
        (Some(from), Some(to)) => format!("{}{}", &name[..from], &name[to + 1..]),
        _ => name,
    }
}

/// True for a call without parentheses or arguments, as `current_date` is.
pub(crate) fn is_bare_call(function: &ast::Function) -> bool {
    matches!(function.args, FunctionArguments::None)
}
