//! Materialized views are not replicated. Each is refreshed once, and again whenever the source has refreshed it.

use super::state::digest;
use super::{Import, NAME, RELATIONS};
use crate::exit::Failure;
use types::{SqlError, SqlResult, sqlstate};

impl Import {
    /// The views that the source has filled, each with a fingerprint that changes when it does so again. `pg_dump` has made
    /// each view after those that it reads.
    pub(super) async fn filled_views(&mut self) -> SqlResult<Vec<[String; 2]>> {
        let here =
            format!("SELECT {NAME}, c.oid FROM {RELATIONS} AND relkind = 'm' ORDER BY c.oid");
        let here: Vec<[String; 2]> = self.target.rows(&here).await?;
        if here.is_empty() {
            return Ok(here);
        }

        // REFRESH CONCURRENTLY keeps the storage.
        let there = format!(
            "SELECT {NAME}, concat_ws(' ', relfilenode, (SELECT n_tup_ins + n_tup_del FROM pg_stat_all_tables WHERE relid = c.oid)) \
             FROM {RELATIONS} AND relkind = 'm' AND relispopulated"
        );
        let there: Vec<[String; 2]> = self.source.rows(&there).await?;
        let filled = |[name, oid]: [String; 2]| {
            let [_, filling] = there.iter().find(|own| own[0] == name)?;
            let fingerprint = digest(&[&name, &oid, filling]);
            Some([name, fingerprint])
        };
        Ok(here.into_iter().filter_map(filled).collect())
    }

    /// Answers why some cannot be refreshed.
    pub(super) async fn refresh_stale_views(&mut self) -> Result<Vec<Failure>, Failure> {
        let mut stale = self.filled_views().await?;
        self.state.refreshed.retain(|known| stale.iter().any(|own| own[1] == *known));
        stale.retain(|own| !self.state.refreshed.contains(&own[1]));
        if stale.is_empty() {
            return Ok(Vec::new());
        }

        // They get at least the rows that the source's have had.
        if let Some(complaint) = self.catch_up().await? {
            return Err(Failure::new(complaint));
        }
        self.move_extension_rows().await?;
        let names = stale.iter().map(|[name, _]| name.clone()).collect();
        let failures = self.refresh_views(names, false).await?;

        stale.retain(|own| failures.iter().all(|(name, _)| *name != own[0]));
        self.state.refreshed.extend(stale.into_iter().map(|[_, fingerprint]| fingerprint));
        Ok(failures.into_iter().map(|(_, failure)| failure).collect())
    }

    /// Answers those that cannot be refreshed. A view may read a later one through a function, so those that meet one
    /// without data are tried again. `is_in_block`: of a transaction, which an error must not end.
    pub(super) async fn refresh_views(
        &mut self,
        mut views: Vec<String>,
        is_in_block: bool,
    ) -> SqlResult<Vec<(String, Failure)>> {
        // An earlier round may have left older rows.
        let mut failures = Vec::new();
        for view in &views {
            self.target.query(&format!("REFRESH MATERIALIZED VIEW {view} WITH NO DATA")).await?;
        }

        loop {
            let (count, mut waiting) = (views.len(), Vec::new());
            for view in std::mem::take(&mut views) {
                let Some(error) = self.refresh(&view, is_in_block).await? else { continue };
                let message =
                    format!("materialized view {view} cannot be refreshed: {}", error.message);
                if error.code == sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE {
                    views.push(view.clone());
                    waiting.push((view, Failure::new(message)));
                } else {
                    failures.push((view, Failure::new(message)));
                }
            }
            if views.len() == count {
                failures.extend(waiting);
                return Ok(failures);
            }
        }
    }

    /// Answers the error of REFRESH.
    async fn refresh(&mut self, view: &str, is_in_block: bool) -> SqlResult<Option<SqlError>> {
        // It runs as the view's owner, to whom policies apply.
        let statement = format!(
            "SET row_security = on; REFRESH MATERIALIZED VIEW {view}; SET row_security = off"
        );
        if !is_in_block {
            return Ok(self.target.query(&statement).await.err());
        }

        self.target.query("SAVEPOINT trial").await?;
        let refusal = self.try_out(&statement).await?;
        self.target.query("RELEASE trial").await?;
        Ok(refusal)
    }
}
