//! The statements that would make PostgreSQL's own functions.

use super::routine::Routine;
use super::routine_definition::options_line;
use crate::session::quote;
use crate::session::view::SessionView;
use functions::Volatility;
use functions::postgres::{Proc, ProcKind, proc_by_oid};

/// The languages by their OIDs.
const INTERNAL: u32 = 12;
const C: u32 = 13;

impl Routine {
    pub(super) fn built_in_definition(&self, view: &SessionView, proc: &Proc) -> String {
        let schema = view.catalog.schema(proc.schema).map_or("pg_catalog", |schema| &schema.name);
        let language = match proc.declared.language {
            INTERNAL => "internal",
            C => "c",
            _ => "sql",
        };

        let mut out = format!(
            "CREATE OR REPLACE FUNCTION {schema}.{}({})\n RETURNS {}\n LANGUAGE {language}\n",
            quote::identifier(proc.name),
            self.arguments(view, true),
            self.result(view).unwrap_or_default()
        );
        out.push_str(&options_line(&options(proc)));

        let text = |text: &str| format!("$function${text}$function$");
        let body = match (&proc.sql, &proc.declared.library) {
            // The recorded text of such a body is a whole clause.
            (Some(sql), _) if proc.source.is_empty() => sql.to_string(),
            (Some(sql), _) => format!("AS {}", text(sql)),
            (None, Some(library)) => format!("AS '{library}', {}", text(&proc.source)),
            (None, None) => format!("AS {}", text(&proc.source)),
        };
        format!("{out}{body}\n")
    }
}

/// What differs from the defaults, in PostgreSQL's order.
fn options(proc: &Proc) -> Vec<String> {
    let declared = &proc.declared;
    let is_fast = matches!(declared.language, INTERNAL | C);
    let (usual_cost, usual_rows) =
        (if is_fast { "1" } else { "100" }, if proc.returns_set { "1000" } else { "0" });
    let flags = [
        (proc.kind == ProcKind::Window, "WINDOW"),
        (proc.volatility == Volatility::Immutable, "IMMUTABLE"),
        (proc.volatility == Volatility::Stable, "STABLE"),
        (declared.parallel == "s", "PARALLEL SAFE"),
        (declared.parallel == "r", "PARALLEL RESTRICTED"),
        (proc.strict, "STRICT"),
        (declared.is_security_definer, "SECURITY DEFINER"),
        (declared.is_leakproof, "LEAKPROOF"),
    ];
    let flags = flags.into_iter().filter(|(on, _)| *on).map(|(_, word)| word.to_owned());
    let mut out: Vec<String> = flags.collect();

    if declared.cost != usual_cost {
        out.push(format!("COST {}", declared.cost));
    }
    if declared.rows != usual_rows {
        out.push(format!("ROWS {}", declared.rows));
    }
    let support = proc_by_oid(declared.support);
    out.extend(support.map(|support| format!("SUPPORT {}", support.name)));
    out
}
