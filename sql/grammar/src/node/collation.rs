//! Operator classes and collations where the tree has no place for them.

use sqlparser::ast::{Expr, Ident, ObjectName, ObjectNamePart};

/// In front of an operator class where the tree has a place for a collation only.
const CLASS: &str = "operator class";

/// An element of a partition key with its operator class: `a int4_ops`.
pub(crate) fn with_class(expr: Expr, class: Option<ObjectName>) -> Expr {
    let Some(class) = class else { return expr };
    marked_collate(expr, CLASS, class)
}

/// `expr COLLATE mark.name`: the mark tells what the name stands for.
fn marked_collate(expr: Expr, mark: &str, mut name: ObjectName) -> Expr {
    name.0.insert(0, ObjectNamePart::Identifier(Ident::new(mark)));
    Expr::Collate { expr: Box::new(expr), collation: name }
}

/// The same apart: the element, and the name of its operator class.
pub fn class_of(expr: &Expr) -> (&Expr, Option<ObjectName>) {
    match expr {
        Expr::Collate { expr, collation } if is_class(collation) => {
            (expr, Some(ObjectName(collation.0[1..].to_vec())))
        }
        _ => (expr, None),
    }
}

fn is_class(collation: &ObjectName) -> bool {
    collation.0[0].as_ident().is_some_and(|mark| mark.value == CLASS)
}

/// In front of a collation that stands with a type, where the tree has a place for USING only.
const OF_TYPE: &str = "type";

/// `TYPE text COLLATE "C" USING …`: the collation and the expression together.
pub(crate) fn with_collation(using: Option<Expr>, collation: ObjectName) -> Expr {
    marked_collate(using.unwrap_or(Expr::Tuple(Vec::new())), OF_TYPE, collation)
}

/// The same apart: USING of ALTER COLUMN … TYPE, and the collation of the type.
pub fn type_collation(using: Option<&Expr>) -> (Option<&Expr>, Option<ObjectName>) {
    let Some(Expr::Collate { expr, collation }) = using else { return (using, None) };
    match collation.0.split_first() {
        Some((ObjectNamePart::Identifier(mark), rest)) if mark.value == OF_TYPE => {
            let is_absent = matches!(expr.as_ref(), Expr::Tuple(parts) if parts.is_empty());
            (Some(expr.as_ref()).filter(|_| !is_absent), Some(ObjectName(rest.to_vec())))
        }
        _ => (using, None),
    }
}
