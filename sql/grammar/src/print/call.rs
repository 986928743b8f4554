//! Prints calls, sort keys and windows.

use super::{clause, commas, either, list, separated, when};
use crate::ast::{
    Exclusion, Expr, Function, FunctionArg, NamedWindowDefinition, OrderByExpr, OrderBySort,
    WindowFrame, WindowFrameBound, WindowFrameUnits, WindowSpec, WindowType,
};
use std::fmt::{self, Display, Formatter};

impl Display for Function {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { name, args, star, distinct, order_by, within_group, filter, over } = self;

        // The form is a keyword in the syntax, and a string in the call.
        if name.unqualified().is_some_and(|name| name.is_word("normalize"))
            && let [text, FunctionArg { value: Expr::Value(form), .. }] = args.as_slice()
            && let Some(form) = form.value.as_str()
        {
            return write!(f, "{name}({text}, {form})");
        }

        write!(f, "{name}({}{}", when(*star, "*"), when(*distinct, "DISTINCT "))?;
        write!(f, "{}{})", commas(args), list(" ORDER BY ", order_by, ""))?;
        list(" WITHIN GROUP (ORDER BY ", within_group, ")").fmt(f)?;
        list(" FILTER (WHERE ", filter.as_slice(), ")").fmt(f)?;
        clause(" OVER ", over).fmt(f)
    }
}

impl Display for FunctionArg {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { name, variadic, value } = self;
        write!(f, "{}{}{value}", when(*variadic, "VARIADIC "), list("", name.as_slice(), " => "))
    }
}

impl Display for OrderByExpr {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let nulls = either(self.nulls_first, " NULLS FIRST", " NULLS LAST");
        write!(f, "{}{}{nulls}", self.expr, clause(" ", &self.sort))
    }
}

impl Display for OrderBySort {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Asc => f.write_str("ASC"),
            Self::Desc => f.write_str("DESC"),
            Self::Using(operator) => write!(f, "USING {operator}"),
        }
    }
}

impl Display for WindowType {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::WindowSpec(spec) => write!(f, "({spec})"),
            Self::NamedWindow(name) => name.fmt(f),
        }
    }
}

impl Display for NamedWindowDefinition {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "{} AS ({})", self.name, self.spec)
    }
}

impl Display for WindowSpec {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { window_name, partition_by, order_by, window_frame } = self;
        let mut parts = vec![
            clause("", window_name).to_string(),
            list("PARTITION BY ", partition_by, "").to_string(),
            list("ORDER BY ", order_by, "").to_string(),
            clause("", window_frame).to_string(),
        ];
        parts.retain(|part| !part.is_empty());
        separated(&parts, " ").fmt(f)
    }
}

impl Display for WindowFrame {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { units, start_bound, end_bound, exclusion } = self;
        write!(f, "{units} {}{start_bound}", when(end_bound.is_some(), "BETWEEN "))?;
        write!(f, "{}{}", clause(" AND ", end_bound), clause(" EXCLUDE ", exclusion))
    }
}

impl Display for WindowFrameBound {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::CurrentRow => f.write_str("CURRENT ROW"),
            Self::Preceding(None) => f.write_str("UNBOUNDED PRECEDING"),
            Self::Following(None) => f.write_str("UNBOUNDED FOLLOWING"),
            Self::Preceding(Some(offset)) => write!(f, "{offset} PRECEDING"),
            Self::Following(Some(offset)) => write!(f, "{offset} FOLLOWING"),
        }
    }
}

impl Display for WindowFrameUnits {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Rows => "ROWS",
            Self::Range => "RANGE",
            Self::Groups => "GROUPS",
        })
    }
}

impl Display for Exclusion {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::CurrentRow => "CURRENT ROW",
            Self::Group => "GROUP",
            Self::Ties => "TIES",
        })
    }
}
