//! The parameters that plans depend on.

use super::Guc;
use plan::hints::{AutoExplain, Methods};
use plan::{ExplainFormat, ExplainOptions};
use rustc_hash::FxHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use types::Severity;

#[derive(Debug, Default, PartialEq)]
pub(crate) struct PlannerSettings {
    /// Another number for other settings; 0 for the defaults.
    pub key: u64,
    pub disabled: Methods,
    pub ignores_hints: bool,
    pub ignores_hint_table: bool,
    pub shows_query_id: bool,
    pub auto_explain: Option<AutoExplain>,
    pub logs_nested: bool,
}

impl PlannerSettings {
    /// `None` for the defaults.
    pub(super) fn of(guc: &Guc) -> Option<Arc<PlannerSettings>> {
        let methods =
            guc.values.iter().filter_map(|(name, value)| Methods::of_parameter(name, value));
        let mut own = PlannerSettings {
            key: 0,
            disabled: methods
                .filter_map(|(method, is_off)| is_off.then_some(method))
                .fold(Methods::default(), Methods::with),
            ignores_hints: guc.written("pg_hint_plan.enable_hint") == Some("off"),
            ignores_hint_table: guc.written("pg_hint_plan.enable_hint_table") == Some("off"),
            shows_query_id: guc.written("compute_query_id") == Some("on"),
            auto_explain: auto_explain(guc),
            logs_nested: guc.written("auto_explain.log_nested_statements") == Some("on"),
        };
        if own == PlannerSettings::default() {
            return None;
        }

        let mut hasher = FxHasher::default();
        format!("{own:?}").hash(&mut hasher);
        own.key = hasher.finish();
        Some(Arc::new(own))
    }
}

fn auto_explain(guc: &Guc) -> Option<AutoExplain> {
    let millis: u32 = guc.written("auto_explain.log_min_duration")?.parse().ok()?;
    let get = |name: &str| guc.get(&format!("auto_explain.{name}")).unwrap_or_default();
    let format = match get("log_format") {
        "json" => ExplainFormat::Json,
        "xml" => ExplainFormat::Xml,
        "yaml" => ExplainFormat::Yaml,
        _ => ExplainFormat::Text,
    };
    let level = match get("log_level") {
        "log" => Severity::Log,
        "info" => Severity::Info,
        "notice" => Severity::Notice,
        "warning" => Severity::Warning,
        _ => Severity::Debug,
    };

    let [analyze, verbose, timing] =
        ["log_analyze", "log_verbose", "log_timing"].map(|name| get(name) == "on");
    Some(AutoExplain {
        min_micros: i64::from(millis) * 1000,
        sample_rate: get("sample_rate").parse().ok()?,
        explain: ExplainOptions {
            analyze,
            verbose,
            timing,
            format,
            costs: true,
            ..Default::default()
        },
        level,
    })
}
