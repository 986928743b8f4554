//! Prints SQL/JSON. A clause stays even if it says the default: without any, the text would be an ordinary call.

use super::{clause, commas, either, list, when};
use crate::ast::{
    JsonArgument, JsonArraySubquery, JsonBehavior, JsonConstructor, JsonExpr, JsonFormat,
    JsonPredicate, JsonQuery, JsonQueryClauses, JsonReturning, JsonTable, JsonTableColumn,
    JsonTablePath, JsonVariable,
};
use std::fmt::{self, Display, Formatter};

fn uniqueness(unique_keys: Option<bool>) -> &'static str {
    either(unique_keys, " WITH UNIQUE KEYS", " WITHOUT UNIQUE KEYS")
}

impl Display for JsonExpr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Predicate(JsonPredicate { value, negated, item_type, unique_keys }) => {
                write!(
                    f,
                    "{value} IS {}JSON {item_type}{}",
                    when(*negated, "NOT "),
                    uniqueness(*unique_keys)
                )
            }
            Self::Constructor(constructor) => constructor.fmt(f),
            Self::ArraySubquery(JsonArraySubquery { keyword: _, query, format, returning }) => {
                write!(
                    f,
                    "JSON_ARRAY({query}{}{})",
                    clause(" ", format),
                    clause(" RETURNING ", returning)
                )
            }

            Self::Query(JsonQuery {
                keyword: _,
                kind,
                document,
                path,
                passing,
                returning,
                clauses,
            }) => {
                write!(f, "{kind}({document}, {path}{}", list(" PASSING ", passing, ""))?;
                write!(f, "{}{clauses})", clause(" RETURNING ", returning))
            }
        }
    }
}

impl Display for JsonConstructor {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}(", self.kind)?;
        for (at, arg) in self.args.iter().enumerate() {
            let separator = if self.kind.is_object() && at % 2 == 1 { " : " } else { ", " };
            write!(f, "{}{arg}", when(at > 0, separator))?;
        }

        list(" ORDER BY ", &self.order_by, "").fmt(f)?;
        f.write_str(either(self.absent_on_null, " ABSENT ON NULL", " NULL ON NULL"))?;
        write!(f, "{}{})", uniqueness(self.unique_keys), clause(" RETURNING ", &self.returning))?;
        list(" FILTER (WHERE ", self.filter.as_slice(), ")").fmt(f)?;
        clause(" OVER ", &self.over).fmt(f)
    }
}

impl Display for JsonFormat {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "FORMAT JSON{}", clause(" ENCODING ", &self.encoding))
    }
}

impl Display for JsonArgument {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.value, clause(" ", &self.format))
    }
}

impl Display for JsonReturning {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.data_type, clause(" ", &self.format))
    }
}

impl Display for JsonVariable {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} AS {}", self.value, self.name)
    }
}

impl Display for JsonQueryClauses {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        list(" ", self.wrapper.as_slice(), " WRAPPER").fmt(f)?;
        f.write_str(either(self.omit_quotes, " OMIT QUOTES", " KEEP QUOTES"))?;
        list(" ", self.on_empty.as_slice(), " ON EMPTY").fmt(f)?;
        list(" ", self.on_error.as_slice(), " ON ERROR").fmt(f)
    }
}

impl Display for JsonBehavior {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.kind, clause(" ", &self.default))
    }
}

impl Display for JsonTable {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { keyword: _, lateral, document, passing, root, on_error, alias } = self;
        write!(f, "{}JSON_TABLE({document}, ", when(*lateral, "LATERAL "))?;
        row_path(f, root, passing)?;
        write!(f, "{}){}", list(" ", on_error.as_slice(), " ON ERROR"), clause(" AS ", alias))
    }
}

fn row_path(f: &mut Formatter<'_>, path: &JsonTablePath, passing: &[JsonVariable]) -> fmt::Result {
    let JsonTablePath { path, name, columns, nested } = path;
    write!(f, "{path}{}{}", clause(" AS ", name), list(" PASSING ", passing, ""))?;
    write!(f, " COLUMNS ({}", commas(columns))?;
    for (at, path) in nested.iter().enumerate() {
        write!(f, "{}NESTED PATH ", when(at + columns.len() > 0, ", "))?;
        row_path(f, path, &[])?;
    }
    f.write_str(")")
}

impl Display for JsonTableColumn {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { name, returning, exists, path, clauses } = self;
        let Some(returning) = returning else { return write!(f, "{name} FOR ORDINALITY") };
        write!(
            f,
            "{name} {returning}{}{}{clauses}",
            when(*exists, " EXISTS"),
            clause(" PATH ", path)
        )
    }
}
