//! What a commit has changed, and whether writing rows can take that back.

use super::period::no_commit;
use super::reader::Window;
use crate::access::word;
use crate::state::past::altered_domain;
use base::layout::PRIMARY_INDEX;
use catalog::{CatalogSnapshot, Descriptor, Oid, Sequence, Table, large_objects, standby};
use executor::ExecResult;
use std::collections::BTreeSet;
use std::sync::Arc;
use types::{SqlError, SqlResult};

/// All that one commit has done in the session's database, if that is only changes of rows.
pub(super) struct Commit {
    pub(super) id: i64,
    /// The tables that hold them, each before and after the commit.
    pub(super) tables: Vec<(Arc<Table>, Arc<Table>)>,
    /// Likewise the sequences of TRUNCATE … RESTART IDENTITY.
    pub(super) restarted: Vec<(Arc<Sequence>, Arc<Sequence>)>,
}

impl Commit {
    /// The window has that commit alone.
    pub(super) async fn find(window: &Window<'_>, id: i64) -> ExecResult<Commit> {
        let (earlier, later) = (window.catalogs.at(window.after), window.catalogs.at(window.upto));
        let mut commit = Commit { id, tables: Vec::new(), restarted: Vec::new() };

        // A step of a replay has the net effect of all that the primary has committed in some seconds.
        if earlier.object(standby::MARKER).is_some() {
            let error = commit.refused("a standby has replayed it, and it may merge many commits");
            return Err(error.with_hint("sharddb.changes and sharddb.as_of show its rows.").into());
        }

        let (database, mut oids) = (window.view.shared.database, BTreeSet::new());
        for oid in window.catalogs.commits().flat_map(|ts| window.catalogs.changed(ts)) {
            oids.extend(commit.note_definition(database, (earlier, later), *oid)?);
        }

        let spans = large_objects::spans_of(database);
        let mut feed = window.client().feed(spans, window.after, window.upto).with_pages_of(0);
        while let Some(changes) = feed.next().await? {
            if !changes.is_empty() {
                return Err(commit.refused("it has changed a large object").into());
            }
        }

        let stored = window.tables().map(|(_, table)| table).filter(|table| table.has_rows());
        let storages: BTreeSet<u32> = stored.map(|table| table.storage_id).collect();
        let changed =
            window.client().changed_storages((&storages, PRIMARY_INDEX), window.after, window.upto);
        for storage in changed.await? {
            oids.extend(window.catalogs.table(storage, window.upto).map(|(_, table)| table.oid));
        }
        if oids.is_empty() {
            return Err(no_commit(id).into());
        }

        let versions = oids.into_iter().filter_map(|oid| earlier.table(oid).zip(later.table(oid)));
        let versions = versions.filter(|(_, after)| after.has_rows());
        commit.tables = versions.map(|(before, after)| (before.clone(), after.clone())).collect();
        Ok(commit)
    }

    /// Refuses the change of an object, unless TRUNCATE has made it, it has no net effect, or it is none of the database's. Answers a truncated table.
    fn note_definition(
        &mut self,
        database: Oid,
        (earlier, later): (&CatalogSnapshot, &CatalogSnapshot),
        oid: Oid,
    ) -> SqlResult<Option<Oid>> {
        let (before, after) = (earlier.object(oid), later.object(oid));
        let known = after.map(|own| (later, own)).or(before.map(|own| (earlier, own)));
        let Some((catalog, object)) = known else { return Ok(None) };
        if catalog.is_temporary(object)
            || catalog.database_of(object).is_some_and(|own| own != database)
        {
            return Ok(None);
        }

        let verb = match (before, after) {
            (Some(Descriptor::Table(before)), Some(Descriptor::Table(after)))
                if is_truncation(before, after) =>
            {
                return Ok(Some(oid));
            }
            (Some(Descriptor::Table(before)), Some(Descriptor::Table(after)))
                if is_as_before(before, after) =>
            {
                return Ok(None);
            }
            (Some(Descriptor::Sequence(before)), Some(Descriptor::Sequence(after)))
                if is_restart((earlier, later), before, after) =>
            {
                self.restarted.push((before.clone(), after.clone()));
                return Ok(None);
            }
            (None, _) => "created",
            (_, None) => "dropped",
            _ => "altered",
        };
        let reason = format!("it has {verb} {} \"{}\"", word(object), object.name());
        Err(self.refused(&reason).with_hint("sharddb.read_at shows the database as it was before."))
    }

    /// One of its tables as it is by now. It has to be able to read and to hold the rows of then.
    pub(super) fn present(
        &self,
        (then, now): (&CatalogSnapshot, &CatalogSnapshot),
        table: &Table,
    ) -> SqlResult<Arc<Table>> {
        let name = &table.name;
        let since = |what: &str| self.refused(&format!("{what} since"));
        if table.materialized.is_some() {
            return Err(self.refused(&format!("it has refreshed materialized view \"{name}\"")));
        }
        let present = now.table(table.oid);
        let present = present.ok_or_else(|| since(&format!("table \"{name}\" was dropped")))?;

        if present.truncations != table.truncations {
            return Err(since(&format!("table \"{name}\" was truncated")));
        }
        if present.storage_id != table.storage_id || present.key != table.key {
            return Err(since(&format!("table \"{name}\" was rewritten, or has got another key,")));
        }

        let mut types = Vec::new();
        for column in present.visible_columns() {
            let Some(before) = table.column(column.id) else { continue };
            if before.ty != column.ty && !column.is_retagged {
                let column = &column.name;
                return Err(since(&format!("column \"{column}\" of table \"{name}\" was retyped")));
            }
            types.push(column.ty.oid);
        }
        match altered_domain((then, now), types) {
            Some(domain) => Err(since(&format!("domain \"{domain}\" was altered"))),
            None => Ok(present.clone()),
        }
    }

    fn refused(&self, reason: &str) -> SqlError {
        SqlError::not_supported(format!("cannot undo commit {}: {reason}", self.id))
    }
}

/// True if the commit has taken its own DDL back, as a script does that disables triggers around a DELETE.
fn is_as_before(before: &Table, after: &Table) -> bool {
    let mut renewed = before.clone();
    renewed.header.version = after.version;
    before.materialized.is_none() && renewed == *after
}

/// True if TRUNCATE alone accounts for the difference. It also builds invalid indexes again.
fn is_truncation(before: &Table, after: &Table) -> bool {
    let mut emptied =
        Table { storage_id: after.storage_id, truncations: after.truncations, ..before.clone() };
    emptied.header.version = after.version;
    emptied.columns.iter_mut().for_each(|column| column.is_retagged = false);
    emptied.forget_former_key();

    for (index, later) in emptied.indexes.iter_mut().zip(&after.indexes) {
        if index.oid == later.oid && (!index.is_valid() || index.is_marked_invalid) {
            index.clone_from(later);
            emptied.next_index = after.next_index;
        }
    }
    before.truncations < after.truncations && emptied == *after
}

/// True if a sequence has only got a new counter, while its table was truncated.
fn is_restart(
    (earlier, later): (&CatalogSnapshot, &CatalogSnapshot),
    before: &Sequence,
    after: &Sequence,
) -> bool {
    let owner =
        before.owned_by.and_then(|own| earlier.table(own.table).zip(later.table(own.table)));
    let mut restarted = Sequence {
        storage_id: after.storage_id,
        generation: after.generation,
        first: None,
        ..before.clone()
    };
    restarted.header.version = after.version;
    owner.is_some_and(|(before, after)| before.truncations < after.truncations)
        && restarted == *after
}
