//! Compares the rows of tables by count and checksum.
//!
//! **A table that was equal at one position stays equal for as long as it keeps its fingerprint**, which changes with
//! all that could change its rows past the subscription (`docs/design/jobs.md#equality-at-the-cut-over`).

use super::snapshots::Snapshot;
use super::state::digest;
use super::{Import, NAME, RELATIONS, is_transient};
use crate::exit::Failure;
use crate::remote::literal;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;
use tokio::time::Instant;
use types::SqlResult;

/// No further table is read in snapshots of this age, which keep both servers from cleaning up.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_secs(300);

/// That of all other queries, in which no user's function may be found.
const SAFE_PATH: &str = "search_path = pg_catalog";

/// What generated columns may call. Each side computes them by itself, and gets a new body at another moment.
const IMMUTABLE_BODIES: &str = "SELECT md5(string_agg(concat(prosrc, row_to_json(f) ->> 'prosqlbody'), ' ' ORDER BY f.oid)) \
    FROM pg_proc f WHERE f.oid >= 16384 AND provolatile = 'i'";

/// A table of the source.
#[derive(PartialEq)]
pub(super) struct Table {
    pub(super) name: String,
    columns: String,
    /// If not, it was skipped, or its definition is named as a difference.
    pub(super) is_here: bool,
    /// All of its changes are published.
    pub(super) is_followed: bool,
    /// Its identity, storage and columns on both sides, and its entry in the publication.
    pub(super) fingerprint: String,
}

impl Import {
    pub(super) async fn tables(&mut self) -> SqlResult<Vec<Table>> {
        let columns =
            "FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped";
        let query = format!(
            "SELECT {NAME}, (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) {columns}), \
               concat_ws(' ', c.oid, relfilenode, (SELECT string_agg(concat_ws(':', attnum, attname, atttypid, atttypmod, attgenerated), ' ' ORDER BY attnum) {columns}), \
                 CASE WHEN EXISTS (SELECT {columns} AND attgenerated <> '') THEN ({IMMUTABLE_BODIES}) END), \
               (SELECT r.oid FROM pg_publication_rel r JOIN pg_publication p ON p.oid = prpubid WHERE prrelid = c.oid AND pubname = {}) \
             FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' ORDER BY 1",
            literal(&self.name)
        );
        let (there, here) = tokio::join!(self.source.rows(&query), self.target.rows(&query));
        let here: BTreeMap<String, String> =
            here?.into_iter().map(|[name, _, shape]| (name, shape)).collect();

        let table = |[name, columns, shape, entry]: [String; 4]| Table {
            is_here: here.contains_key(&name),
            is_followed: !entry.is_empty(),
            fingerprint: digest(&[&name, &shape, &entry, here.get(&name).map_or("", |own| own)]),
            name,
            columns,
        };
        Ok(there?.into_iter().map(table).collect())
    }

    pub(super) fn needs_comparison(&self, table: &Table) -> bool {
        table.is_here && !(table.is_followed && self.state.compared.contains(&table.fingerprint))
    }

    /// Compares the followed tables that need it, beside the writers. Answers a line for each one that differs.
    pub(super) async fn compare_online(&mut self) -> Result<Vec<String>, Failure> {
        let mut due = VecDeque::from(self.tables().await?);
        self.keep_outcomes(due.iter());
        due.retain(|own| {
            own.is_followed
                && self.needs_comparison(own)
                && !self.differing.contains_key(&own.fingerprint)
        });

        while !due.is_empty() {
            self.show(&format!("comparing: {} tables to go", due.len()));
            let outcomes = self.compare_some(&mut due).await?;

            // A fingerprint never returns. So one that is the same before and after is that of the snapshots.
            for (fingerprint, difference) in outcomes {
                match difference {
                    None => _ = self.state.compared.insert(fingerprint),
                    Some(line) => _ = self.differing.insert(fingerprint, line),
                }
            }
            let now = self.tables().await?;
            self.keep_outcomes(now.iter());
            self.save().await?;
        }
        Ok(self.differing.values().cloned().collect())
    }

    /// Forgets what is known of other fingerprints than these.
    fn keep_outcomes<'a>(&mut self, tables: impl Iterator<Item = &'a Table>) {
        let present: BTreeSet<&String> = tables.map(|own| &own.fingerprint).collect();
        self.state.compared.retain(|own| present.contains(own));
        self.differing.retain(|own, _| present.contains(own));
    }

    /// Takes tables from the front until the snapshots are old. One with a passing error is left for the next round.
    async fn compare_some(
        &mut self,
        due: &mut VecDeque<Table>,
    ) -> Result<Vec<(String, Option<String>)>, Failure> {
        let (mut outcomes, mut kept, mut since) = (Vec::new(), None, None);
        let path = self.search_path().await?;
        while since.is_none_or(|since: Instant| since.elapsed() < SNAPSHOT_AGE_MAX)
            && let Some(table) = due.pop_front()
        {
            let [there, here]: [Snapshot; 2] = match kept.take() {
                Some(snapshots) => snapshots,
                None => self.snapshots(&table.name).await?,
            };
            since.get_or_insert_with(Instant::now);

            // Each table has its own transaction, so that its lock is soon given up.
            self.source.query(&format!("{}; SET LOCAL {path}", there.begin())).await?;
            self.target.query(&format!("{}; SET LOCAL {path}", here.begin())).await?;
            match self.compare(&table).await {
                Err(error) if is_transient(&error) => {}
                Err(error) => {
                    let line = format!("differs: {}: {}", table.name, error.message);
                    outcomes.push((table.fingerprint, Some(line)));
                }
                Ok(difference) => outcomes.push((table.fingerprint, difference)),
            }
            self.source.query("ROLLBACK").await?;
            self.target.query("ROLLBACK").await?;

            if self.is_back || due.is_empty() {
                tokio::join!(there.close(), here.close());
            } else {
                kept = Some([there, here]);
            }
        }

        for snapshot in kept.into_iter().flatten() {
            snapshot.close().await;
        }
        Ok(outcomes)
    }

    /// Compares those of the tables that need it as they are now. Answers a line for each one that differs.
    pub(super) async fn compare_at_rest(&mut self, tables: &[Table]) -> SqlResult<Vec<String>> {
        let due: Vec<&Table> = tables.iter().filter(|own| self.needs_comparison(own)).collect();
        let (mut differing, path) = (Vec::new(), self.search_path().await?);
        self.set_on_both(&path).await?;
        for table in due {
            match self.compare(table).await {
                Ok(difference) => differing.extend(difference),
                Err(mut error) => {
                    // In a block this fails too, and the rollback does it.
                    let _ = self.set_on_both(SAFE_PATH).await;
                    error.message = format!("{} cannot be compared: {}", table.name, error.message);
                    return Err(error);
                }
            }
        }
        self.set_on_both(SAFE_PATH).await?;
        Ok(differing)
    }

    async fn compare(&mut self, Table { name, columns, .. }: &Table) -> SqlResult<Option<String>> {
        let hash = format!(
            "pg_catalog.concat('x', pg_catalog.left(pg_catalog.md5(pg_catalog.convert_to(ROW({columns})::text, 'UTF8')), 15))::bit(60)::int8"
        );
        let query = format!(
            "SELECT pg_catalog.concat(pg_catalog.count(*), ' rows, checksum ', coalesce(pg_catalog.sum({hash}), 0)) FROM ONLY {name}"
        );

        let (there, here) = tokio::join!(self.source.value(&query), self.target.value(&query));
        let (there, here, [source, target]) = (there?, here?, self.places());
        Ok((there != here).then(|| format!("differs: {name}: {there} {source}, {here} {target}")))
    }

    /// The setting for checksums, under which both sides show the names of objects alike. It has all schemas, since the
    /// planner inlines the functions in indexes, which may rely on that.
    async fn search_path(&mut self) -> SqlResult<String> {
        let schemas = "SELECT quote_ident(nspname) FROM pg_namespace WHERE nspname NOT LIKE 'pg\\_%' AND has_schema_privilege(oid, 'USAGE') ORDER BY oid";
        let schemas = self.source.column(schemas).await?;
        Ok(schemas.iter().fold(SAFE_PATH.to_owned(), |path, name| path + ", " + name))
    }

    async fn set_on_both(&mut self, setting: &str) -> SqlResult<()> {
        let set = format!("SET {setting}");
        let (there, here) = tokio::join!(self.source.query(&set), self.target.query(&set));
        there.and(here).map(drop)
    }
}
