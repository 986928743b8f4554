//! `sharddb.settings`: cluster settings that differ from their defaults.

use crate::cell::text;
use crate::source::{Items, ScanRequest, source};
use base::BoxFuture;
use base::meta_api::{CATALOG_VERSION, MetaRequest, MetaResponse};
use sql::resolve::statement_context::StatementContext;
use sql::state::errors;
use types::SqlResult;

source! {
    "settings", Items::Later(settings), |setting: (String, String), view| {
        name => text(&setting.0),
        value => text(&setting.1),
    }
}

fn settings<'a>(
    view: &'a StatementContext,
    _: &ScanRequest<'_>,
) -> BoxFuture<'a, SqlResult<Vec<(String, String)>>> {
    Box::pin(async move {
        let request = MetaRequest::GetSettings { prefix: String::new() };
        let answer = view.shared.engine.client().meta(request).await;
        let answer = answer.map_err(|error| errors::from_kv(error, &view.catalog))?;
        let MetaResponse::Settings(settings) = answer else { return Ok(Vec::new()) };
        Ok(settings.into_iter().map(|(name, value)| (name.clone(), shown(&name, &value))).collect())
    })
}

/// Users set text. The cluster itself keeps the catalog's version here, as a little-endian number.
fn shown(name: &str, value: &[u8]) -> String {
    match <[u8; 8]>::try_from(value) {
        Ok(number) if name == CATALOG_VERSION => u64::from_le_bytes(number).to_string(),
        _ => value.escape_ascii().to_string(),
    }
}
