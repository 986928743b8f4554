//! `sharddb.settings`: cluster settings that differ from their defaults.

use super::super::cell::text;
use super::super::source::{Items, source};
use crate::session::errors;
use crate::session::view::SessionView;
use base::BoxFuture;
use base::meta_api::{MetaRequest, MetaResponse};
use types::SqlResult;

source! {
    "settings", Items::Later(settings), |setting: (String, String), view| {
        name => text(&setting.0),
        value => text(&setting.1),
    }
}

fn settings(view: &SessionView) -> BoxFuture<'_, SqlResult<Vec<(String, String)>>> {
    Box::pin(async move {
        let request = MetaRequest::GetSettings { prefix: String::new() };
        let answer = view.shared.engine.client().meta(request).await;
        let answer = answer.map_err(|error| errors::from_kv(error, &view.catalog))?;
        let MetaResponse::Settings(settings) = answer else { return Ok(Vec::new()) };
        let settings = settings.into_iter();
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        Ok(settings.map(|(name, value)| (name, text(&value))).collect())
    })
}
