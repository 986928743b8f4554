//! What a statement is planned under: the session's settings, and the hints of its comment or its query id.

use crate::monitor::Fingerprint;
use crate::monitor::statements::redaction::has_secret;
use crate::resolve::statement_context::StatementContext;
use crate::state::guc::{self, PlannerSettings};
use catalog::stored_hint::StoredHint;
use grammar::scanner::tokens;
use plan::ExplainOptions;
use plan::hints::{Hint, HintKind, Methods, PlanOptions};
use std::cell::LazyCell;
use std::sync::Arc;
use types::Severity;

/// Most bytes of a statement that are logged with its plan.
const LOGGED_BYTES_MAX: usize = 16 << 10;

/// Where a statement comes from.
#[derive(Clone, Copy, Default)]
pub(super) struct Source<'a> {
    /// The comments in front of it.
    pub comments: &'a str,
    pub text: &'a str,
    /// A client has sent it.
    pub is_top_level: bool,
}

impl Source<'_> {
    pub(super) fn nested(text: &str) -> Source<'_> {
        Source { text, ..Source::default() }
    }
}

#[cold]
pub(super) fn application(view: &StatementContext) -> String {
    view.shared.guc.lock().get("application_name").unwrap_or_default().to_owned()
}

/// The options of a statement, and the application for which alone they hold.
pub(super) fn options(
    view: &StatementContext,
    source: Source<'_>,
    explain: Option<ExplainOptions>,
) -> (Option<Arc<PlanOptions>>, Option<String>) {
    let (defaults, database) = (PlannerSettings::default(), view.shared.database);
    let settings = view.planner.as_deref().unwrap_or(&defaults);
    let fingerprint = LazyCell::new(|| Fingerprint::of(inner_query(source.text), true));
    let has_table = || view.catalog.extension(database, "pg_hint_plan").is_some();

    // Stored hints come before a comment, and those for one application before those for all.
    let stored = view.catalog.db_role_setting(database, 0).filter(|_| !settings.ignores_hint_table);
    let stored = stored
        .into_iter()
        .flat_map(|own| &own.settings)
        .filter_map(|own| StoredHint::of(&own.name, &own.value));
    let is_meant = |id: i64| [fingerprint.id, fingerprint.exact_id].contains(&id) && has_table();
    let mut stored: Vec<_> = stored.filter(|own| is_meant(own.query_id)).collect();
    stored.sort_by_key(|own| own.query_id != fingerprint.exact_id);
    let application =
        stored.iter().any(|own| !own.application.is_empty()).then(|| application(view));
    let stored_for = |name: &str| Some(stored.iter().find(|own| own.application == name)?.hints);
    let text = application
        .as_deref()
        .and_then(stored_for)
        .or_else(|| stored_for(""))
        .or_else(|| [source.comments, source.text].into_iter().find_map(hint_comment));

    let mut options = PlanOptions { disabled: settings.disabled, ..PlanOptions::default() };
    if let Some(text) = text.filter(|_| !settings.ignores_hints) {
        options.hints = read_hints(view, text, &mut options.disabled);
    }

    // A plan shows the constants of its statement.
    if let Some(config) = settings.auto_explain
        && (source.is_top_level || settings.logs_nested)
        && explain.is_none()
        && !has_secret(source.text)
    {
        let text = &source.text[..source.text.floor_char_boundary(LOGGED_BYTES_MAX)];
        options.auto_explain = Some((config, text.to_owned()));
    }
    let shows_id =
        explain.is_some_and(|own| own.verbose) && (settings.shows_query_id || has_table());
    options.query_id = (shows_id || options.auto_explain.is_some()).then(|| fingerprint.id);
    ((options.affect_plan() || options.query_id.is_some()).then(|| Arc::new(options)), application)
}

/// Parses hints, and applies those that set parameters. As in pg_hint_plan, a mistake fails no statement.
fn read_hints(view: &StatementContext, text: &str, disabled: &mut Methods) -> Vec<Hint> {
    let (hints, mistake) = plan::hints::parse(text);
    let mut mistakes = Vec::from_iter(mistake);
    for hint in &hints {
        let HintKind::Set { name, value } = &hint.kind else { continue };
        match guc::check(name, value).map(|value| Methods::of_parameter(name, &value)) {
            Ok(Some((method, is_off))) => {
                *disabled = if is_off { disabled.with(method) } else { disabled.without(method) };
                hint.mark_used();
            }
            Ok(None) => {}
            Err(mistake) => mistakes.push(mistake),
        }
    }

    mistakes.into_iter().for_each(|own| view.shared.notice(own.with_severity(Severity::Info)));
    hints
}

/// What the first comment of the form `/*+ … */` says.
fn hint_comment(sql: &str) -> Option<&str> {
    if !sql.contains("/*+") {
        return None;
    }
    tokens(sql).find_map(|token| token.text.strip_prefix("/*+")?.strip_suffix("*/"))
}

/// A statement without the EXPLAIN, PREPARE or DECLARE around it.
fn inner_query(sql: &str) -> &str {
    let sql = sql.trim_end().trim_end_matches(';');
    let mut words = tokens(sql)
        .filter(|token| !token.is_blank())
        .map(|token| (token.start, token.text.to_ascii_lowercase()));
    let is_verb = |word: &str| {
        matches!(
            word,
            "select" | "insert" | "update" | "delete" | "merge" | "with" | "values" | "table"
        )
    };

    let start = match words.next().unwrap_or_default().1.as_str() {
        "prepare" => words.skip_while(|own| own.1 != "as").nth(1).map(|own| own.0),
        "declare" => words.skip_while(|own| own.1 != "for").nth(1).map(|own| own.0),
        // The query may begin with parentheses.
        "explain" => words.find(|own| is_verb(&own.1)).map(|(at, _)| {
            sql[..at].trim_end_matches(|c: char| c == '(' || c.is_whitespace()).len()
        }),
        _ => None,
    };
    &sql[start.unwrap_or(0)..]
}
