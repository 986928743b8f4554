//! How contexts of errors call the statements.

use grammar::plpgsql::{Action, Query, Rounds};

/// What CONTEXT calls a statement.
pub(super) fn name_of(action: &Action) -> &'static str {
    match action {
        Action::Block(_) => "statement block",
        Action::Assign { .. } => "assignment",
        Action::If { .. } => "IF",
        Action::Case { .. } => "CASE",
        Action::Loop { rounds, .. } => match rounds {
            Rounds::Forever => "LOOP",
            Rounds::While(_) => "WHILE",
            Rounds::Numbers { .. } => "FOR with integer loop variable",
            Rounds::Rows { query: Query::Static(_), .. } => "FOR over SELECT rows",
            Rounds::Rows { query: Query::Dynamic { .. }, .. } => "FOR over EXECUTE statement",
            Rounds::Cursor { .. } => "FOR over cursor",
            Rounds::Elements { .. } => "FOREACH over array",
        },
        Action::Leave { is_continue: false, .. } => "EXIT",
        Action::Leave { is_continue: true, .. } => "CONTINUE",
        Action::Return(_) => "RETURN",
        Action::ReturnNext(_) => "RETURN NEXT",
        Action::ReturnQuery(_) => "RETURN QUERY",
        Action::Raise(_) => "RAISE",
        Action::Assert { .. } => "ASSERT",
        Action::Perform(_) => "PERFORM",
        // CALL and DO are one action: the text tells them apart.
        Action::Call(sql) if sql.text.get(..2).is_some_and(|s| s.eq_ignore_ascii_case("do")) => {
            "DO"
        }
        Action::Call(_) => "CALL",
        Action::Diagnostics { is_stacked: true, .. } => "GET STACKED DIAGNOSTICS",
        Action::Diagnostics { is_stacked: false, .. } => "GET DIAGNOSTICS",
        Action::Run { .. } => "SQL statement",
        Action::Execute { .. } => "EXECUTE",
        Action::Open { .. } => "OPEN",
        Action::Fetch { into: Some(_), .. } => "FETCH",
        Action::Fetch { into: None, .. } => "MOVE",
        Action::Close { .. } => "CLOSE",
        Action::Commit { .. } => "COMMIT",
        Action::Rollback { .. } => "ROLLBACK",
    }
}
