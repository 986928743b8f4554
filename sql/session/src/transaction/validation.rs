//! A transaction commits only a valid catalog (`docs/design/catalog.md#validation`).

use super::misplaced::warning;
use crate::state::errors::from_catalog;
use crate::state::session_state::SessionState;
use catalog::CatalogChanges;
use types::{SqlError, SqlResult, sqlstate};

const SETTING: &str = "sharddb.validate_catalog";

/// So many violations are told.
const LISTED_MAX: usize = 20;

/// Fails if the changes break a rule of the catalog. It only warns of a copy, and where a superuser has asked for that.
pub async fn validate(shared: &SessionState, changes: &CatalogChanges) -> SqlResult<()> {
    let catalog = shared.engine.catalog();
    if changes.violations(&catalog.current()).is_empty() {
        return Ok(());
    }

    // A locked descriptor may come from a commit of which this node has not heard the rest.
    catalog.catch_up().await.map_err(|error| from_catalog(error, &catalog.current()))?;
    let found = changes.violations(&catalog.current());
    if found.is_empty() {
        return Ok(());
    }

    let mut lines: Vec<String> = found.iter().take(LISTED_MAX).map(ToString::to_string).collect();
    if found.len() > LISTED_MAX {
        lines.push(format!("and {} more", found.len() - LISTED_MAX));
    }
    let is_refused = !changes.is_copy && shared.guc.lock().get(SETTING) == Some("on");
    if is_refused {
        let error = SqlError::internal(format!("invalid catalog: {}", lines.join("; ")));
        return Err(error.with_hint(format!(
            "Repair what sharddb.check() reports. If it reports nothing, this is a bug; a superuser can turn {SETTING} off."
        )));
    }
    shared
        .notice(warning(sqlstate::WARNING, "the catalog is invalid").with_detail(lines.join("\n")));
    Ok(())
}
