//! `sharddb.settings`: the cluster settings with their defaults.

use crate::cell::{opt_text, text, yes};
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::meta_api::{CATALOG_VERSION, MetaRequest, MetaResponse};
use sql::resolve::statement_context::StatementContext;
use sql::routine::functions::settings::defaults;
use sql::state::errors;
use std::collections::BTreeMap;
use types::SqlResult;

#[derive(Default)]
pub(crate) struct Values {
    stored: Option<String>,
    default: Option<String>,
}

source! {
    "settings", Items::Later(settings), |setting: (String, Values), view| {
        name => text(&setting.0),
        value => opt_text(setting.1.stored.as_ref().or(setting.1.default.as_ref())),
        default_value => opt_text(setting.1.default.as_ref()),
        is_set => yes(setting.1.stored.is_some()),
    }
}

fn settings<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(String, Values)>>> {
    Box::pin(async move {
        let request = MetaRequest::GetSettings { prefix: String::new() };
        let answer = view.shared.engine.client().meta(request).await;
        let answer = answer.map_err(|error| errors::from_kv(error, &view.catalog))?;
        let MetaResponse::Settings(settings) = answer else { return Ok(Vec::new()) };

        let mut all = BTreeMap::<String, Values>::new();
        for (name, default) in defaults() {
            all.entry(name.to_owned()).or_default().default = Some(default);
        }
        for (name, value) in settings {
            let stored = Some(shown(&name, &value));
            all.entry(name).or_default().stored = stored;
        }
        Ok(all.into_iter().collect())
    })
}

/// Users set text. The cluster itself keeps the catalog's version here, as a little-endian number.
fn shown(name: &str, value: &[u8]) -> String {
    match <[u8; 8]>::try_from(value) {
        Ok(number) if name == CATALOG_VERSION => u64::from_le_bytes(number).to_string(),
        _ => value.escape_ascii().to_string(),
    }
}
