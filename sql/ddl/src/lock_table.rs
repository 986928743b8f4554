//! LOCK TABLE, in PostgreSQL's eight modes.
//!
//! Those up to ROW EXCLUSIVE are what statements take by themselves, and are kept in the same way. The
//! others are fences: all nodes know them, and let no statement use the table that they do not allow.

use super::Ddl;
use super::messages::unsupported_for;
use catalog::acl::right;
use catalog::{Descriptor, Fence, Oid, Relation, Table, TableLock, View};
use futures::future::{Either, select};
use grammar::ast::{Lock, LockMode};
use plan::CatalogView;
use sql::access::{denied, word};
use sql::execute::pins;
use sql::resolve::statement_context::StatementContext;
use sql::state::session_state::SessionState;
use sql::transaction::Transaction;
use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

/// How long NOWAIT waits to hear from all nodes that none of them uses the table.
const NOWAIT_PATIENCE: Duration = Duration::from_secs(1);

/// Runs LOCK TABLE.
pub(crate) async fn lock_tables(
    shared: &Arc<SessionState>,
    tx: &mut Transaction,
    lock: &Lock,
) -> SqlResult<()> {
    let mode = mode_of(lock.mode);
    // Since PostgreSQL 16, the right to take a lock includes all weaker ones.
    let is_weak = matches!(mode, TableLock::AccessShare | TableLock::RowShare)
        && shared.postgres_version().is_18();
    let needed = rights_for(mode)
        | right::MAINTAIN
        | if is_weak { rights_for(TableLock::RowExclusive) } else { 0 };

    let (changes_version, mut runs) = (tx.changes_version, 1);
    let mut ddl = Ddl::new(shared, tx, "");
    loop {
        match ddl.lock_named(lock, mode, needed).await {
            Err(_) if ddl.begin_again(changes_version, runs) => runs += 1,
            done => return done,
        }
    }
}

/// The privileges that let a role lock a table in a mode.
fn rights_for(mode: TableLock) -> u32 {
    // One of these rights is enough, as in PostgreSQL.
    match mode {
        TableLock::AccessShare => right::SELECT,
        TableLock::RowExclusive => right::INSERT | right::UPDATE | right::DELETE | right::TRUNCATE,
        _ => right::UPDATE | right::DELETE | right::TRUNCATE,
    }
}

fn mode_of(mode: LockMode) -> TableLock {
    match mode {
        LockMode::AccessShare => TableLock::AccessShare,
        LockMode::RowShare => TableLock::RowShare,
        LockMode::RowExclusive => TableLock::RowExclusive,
        LockMode::ShareUpdateExclusive => TableLock::ShareUpdateExclusive,
        LockMode::Share => TableLock::Share,
        LockMode::ShareRowExclusive => TableLock::ShareRowExclusive,
        LockMode::Exclusive => TableLock::Exclusive,
        LockMode::AccessExclusive => TableLock::AccessExclusive,
    }
}

/// A table, or a view and the relations that it reads. The view's owner needs one of these privileges for each relation in it.
fn relations_of(view: &StatementContext, found: Relation, needed: u32) -> SqlResult<Vec<Relation>> {
    let refusal =
        |kind: &str, name: &str| unsupported_for(kind, format!("cannot lock relation \"{name}\""));

    if matches!(&found, Relation::Table(table) if table.is_foreign()) {
        return Err(refusal("foreign tables", found.name()));
    }

    // Concurrent replacements can make views read each other.
    let (mut open, mut seen, mut relations) = (vec![found], BTreeSet::new(), Vec::new());
    while let Some(next) = open.pop() {
        match &next {
            _ if !seen.insert(next.oid()) => continue,
            Relation::Table(_) => {}
            Relation::View(of) => open.extend(lockable_in(view, of, needed)?.into_iter().rev()),
            Relation::Sequence(_) => return Err(refusal("sequences", next.name())),
            Relation::Index(..) => return Err(refusal("indexes", next.name())),
        }
        relations.push(next);
    }
    Ok(relations)
}

/// The tables and views that a view names.
fn lockable_in(view: &StatementContext, of: &View, needed: u32) -> SqlResult<Vec<Relation>> {
    let acting = binder::role_of(of).map_or_else(|| view.current().clone(), |own| view.acting(own));
    let mut found = Vec::new();

    // A source without a name is only the row type of a function.
    let named = of.sources.iter().filter(|source| !source.name.is_empty());
    for object in named.filter_map(|source| view.catalog.object(source.oid)) {
        let relation = match object {
            Descriptor::Table(table) if table.materialized.is_none() && !table.is_foreign() => {
                Relation::Table(table.clone())
            }
            Descriptor::View(inner) => Relation::View(inner.clone()),
            _ => continue,
        };
        if view.held(&acting, object, needed) == 0 {
            return Err(denied(word(object), object.name()));
        }
        found.push(relation);
    }
    Ok(found)
}

impl Ddl<'_> {
    /// `needed`: one of these privileges is enough.
    async fn lock_named(&mut self, lock: &Lock, mode: TableLock, needed: u32) -> SqlResult<()> {
        for target in &lock.tables {
            let found = self.find(&target.name)?;
            self.view().need_of(found.oid(), needed)?;

            // Nobody can change the relations of the past.
            let is_in_past = self.shared.is_in_past();
            for next in relations_of(&self.view, found, needed)?.iter().filter(|_| !is_in_past) {
                self.lock_in_mode(next, mode, lock.nowait).await?;
                if let Relation::Table(table) = next
                    && !target.only
                {
                    self.lock_below(table, mode, lock.nowait).await?;
                }
            }
        }
        Ok(())
    }

    /// Partitions, and tables that inherit from this one.
    async fn lock_below(&mut self, table: &Table, lock: TableLock, nowait: bool) -> SqlResult<()> {
        let mut below = Vec::from_iter(self.view().catalog.children(table).map(|own| own.oid));
        let mut at = 0;
        while let Some(oid) = below.get(at).copied() {
            at += 1;
            let view = self.view();
            let Some(child) = view.catalog.table(oid) else { continue };

            // Only the session that has made a temporary table can use it.
            if !view.is_anothers(child) {
                self.lock_in_mode(&Relation::Table(child.clone()), lock, nowait).await?;
                below.extend(view.catalog.children(child).map(|own| own.oid));
            }
        }
        Ok(())
    }

    async fn lock_in_mode(
        &mut self,
        relation: &Relation,
        lock: TableLock,
        nowait: bool,
    ) -> SqlResult<()> {
        // No other session can use a temporary relation, or one that this transaction has made.
        let oid = relation.oid();
        if !self.is_shared(oid) {
            return Ok(());
        }

        // What this node knows already saves the question to the others.
        if nowait && self.is_locked_out(oid, lock) {
            return Err(not_available(relation));
        }

        let catalog = self.view().catalog.clone();
        match (lock, nowait) {
            (TableLock::RowExclusive, _) if matches!(relation, Relation::Table(_)) => {
                pins::pin_table(self.shared, self.tx, &catalog, oid).await
            }
            _ if TableLock::WEAK.contains(&lock) => {
                pins::pin_explicitly(self.shared, self.tx, &catalog, oid, lock).await
            }
            (_, false) => self.fence_as(oid, lock).await,
            (_, true) => {
                // Other nodes have to say that they do not use the table, which takes a moment.
                let clock = self.shared.engine.clock().clone();
                let patience = clock.sleep(NOWAIT_PATIENCE);
                match select(pin!(self.fence_as(oid, lock)), patience).await {
                    Either::Left((fenced, _)) => fenced,
                    Either::Right(_) => Err(not_available(relation)),
                }
            }
        }
    }

    /// True when this node knows of another session that does not allow the lock.
    fn is_locked_out(&self, relation: Oid, lock: TableLock) -> bool {
        let engine = &self.shared.engine;
        let wanted = Fence { owner: self.shared.fence_owner(), lock };
        if engine.catalog().current().in_the_way(relation, wanted).is_some() {
            return true;
        }

        // Statements hold their tables without a fence, and only this node knows of its own ones.
        let own = self.shared.session_id;
        let is_in_the_way =
            |(used, other): &(Oid, TableLock)| *used == relation && lock.conflicts(*other);
        let others = engine.sessions_and_shadows();
        let mut others = others.iter().filter(|session| session.id != own);
        others.any(|session| session.transaction.tables().iter().any(is_in_the_way))
    }
}

fn not_available(relation: &Relation) -> SqlError {
    let message = format!("could not obtain lock on relation \"{}\"", relation.name());
    SqlError::new(sqlstate::LOCK_NOT_AVAILABLE, message)
}
