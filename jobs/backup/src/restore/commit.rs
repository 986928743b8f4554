//! The end of a restore: its objects appear, or its rows go.

use super::contents::Contents;
use super::roles::RoleReport;
use super::selection::{Selection, is_of_cluster, system_key};
use super::{Progress, Restore, Stage, presets};
use crate::Env;
use base::layout::PRIMARY_INDEX;
use base::{BoxFuture, Span, Version};
use catalog::descriptor::{DefaultAcl, RoleSetting};
use catalog::layout::LARGE_OBJECT_TABLE;
use catalog::wire::Wire;
use catalog::{
    Catalog, CatalogChanges, Descriptor, Garbage, Oid, Role, garbage, statistics, store,
};
use futures::channel::oneshot;
use jobs::{Claim, Job, JobError, JobResult, JobState, rows};
use std::sync::Arc;
use txn::{Txn, TxnScan};
use types::sqlstate;

/// The last transaction of a restore, with all descriptors written.
pub struct PendingRestore {
    pub txn: Txn,
    pub changes: CatalogChanges,
    /// Their rows have the new OIDs in their values, and the old ones in their keys.
    pub tables: Vec<Oid>,
    pub claim: Claim,
    /// The change of the job that has to commit with the transaction.
    pub end: Box<dyn FnOnce(&mut Job) + Send>,
}

/// Evaluates expressions for a restore, which takes an SQL engine.
pub trait Rebuilder: Send + Sync {
    /// Rebuilds the tables in new storage, and commits. After a failure the loaded rows are as they were.
    fn commit(&self, restore: PendingRestore) -> BoxFuture<'static, JobResult<()>>;
}

pub(super) async fn run(
    env: Env,
    claim: Claim,
    contents: Contents,
    restore: Restore,
    selection: Selection,
) -> JobResult<()> {
    let (client, mut changes) = (&claim.client, CatalogChanges::default());
    env.catalog.adopt(client.now().await?, None).await?;
    let mut txn = rows::begin(client);
    super::tablespaces::lock_present(&mut txn, &contents, &selection).await?;
    let mut report = RoleReport::default();
    let lost = contents.prepared.values().filter(|own| selection.databases.contains(&own.database));
    report.prepared = lost.map(|own| own.identifier.clone()).collect();
    for (old, object) in objects(&contents, &restore, &selection, client.active_version())? {
        let is_there = selection.existing.contains(&old);
        if !is_there && restore.database.is_some() && matches!(object, Descriptor::Role(_)) {
            report.created.push(object.name().to_owned());
        }
        let present = env.catalog.current();
        report
            .expiring
            .extend(presets::expires(&present, &object).then(|| object.name().to_owned()));
        report.runs_jobs |= restore.new_name.is_none() && presets::runs_jobs(&present, &object);
        put(&env.catalog, &mut txn, &mut changes, object, is_there, &restore, &mut report).await?;
    }

    changes.is_copy = true;
    report.violations = changes.violations(&env.catalog.current());

    let tables: Vec<Oid> =
        selection.rebuilt(&contents).into_iter().map(|old| selection.number(old)).collect();
    // The cluster may have given a tablespace fewer regions than it had.
    let restored = changes.over(&env.catalog.current());
    let is_renumbered = selection.is_renumbered();
    let has_old_oids = |table| is_renumbered && !restored.columns_naming_objects(table).is_empty();
    for (table, mut found) in contents.statistics {
        if changes.has_created(selection.number(table))
            && selection.numbers.binary_search_by_key(&table, |(old, _)| *old).is_ok()
        {
            found.joint.iter_mut().for_each(|joint| joint.object = selection.number(joint.object));
            if restored
                .table(selection.number(table))
                .is_some_and(|own| restored.has_confined_rows(own) || has_old_oids(own))
            {
                found.forget_values();
            }
            statistics::put(&mut txn, &mut changes, selection.number(table), found);
        }
    }

    let end = move |job: &mut Job| {
        job.done = job.total;
        report.append_to(&mut job.description);
        job.checkpoint = Progress { stage: Stage::Committed, ..Progress::default() }.to_bytes();
    };
    if !tables.is_empty() {
        let pending = PendingRestore { txn, changes, tables, claim, end: Box::new(end) };
        env.rebuilder.commit(pending).await?;
        return Ok(env.catalog.publish_all().await?);
    }
    claim.save_in(&mut txn, end).await?;
    commit_and_publish(&env.catalog, txn, changes).await
}

/// All nodes hear of the changes, even if this future is dropped.
pub async fn commit_and_publish(
    catalog: &Arc<Catalog>,
    txn: Txn,
    changes: CatalogChanges,
) -> JobResult<()> {
    let ((sender, outcome), own) = (oneshot::channel(), catalog.clone());
    let work =
        async move { drop(sender.send(own.commit(txn, &changes).await.map_err(JobError::from))) };
    catalog.client().clock().spawn(Box::pin(work));
    outcome.await.unwrap_or(Err(JobError::Lost))
}

/// The descriptors as the cluster gets them, each with its OID in the backup.
fn objects(
    contents: &Contents,
    restore: &Restore,
    selection: &Selection,
    active: Version,
) -> JobResult<Vec<(u32, Descriptor)>> {
    let is_wanted = |object: &&Descriptor| {
        selection.roles.contains(&object.oid())
            || selection.tablespaces.contains(&object.oid())
            || restore.database.is_none() && is_of_cluster(object)
    };
    let objects = contents
        .catalog
        .objects()
        .filter(is_wanted)
        .chain(contents.objects_in(&selection.databases))
        // An earlier release, which has begun the job, chooses no temporary objects.
        .filter(|own| !contents.catalog.is_temporary(own) || selection.find(own.oid()).is_some());

    let adapted = |old: &Descriptor| {
        let mut object = old.clone();
        match (&mut object, &restore.new_name) {
            (Descriptor::Database(database), Some(name)) => {
                Arc::make_mut(database).name.clone_from(name)
            }
            (Descriptor::Role(role), _) => {
                let role = Arc::make_mut(role);
                if restore.database.is_some() {
                    *role = unprivileged(role, selection);
                }
                role.default_acls.retain(|own| selection.databases.contains(&own.database));
                role.settings
                    .retain(|own| own.database == 0 || selection.databases.contains(&own.database));
            }
            (Descriptor::Subscription(subscription), _) => detach(Arc::make_mut(subscription)),
            _ => {}
        }
        Ok((old.oid(), contents.catalog.renumbered(object, &|oid| selection.number(oid), active)?))
    };
    objects.map(adapted).collect()
}

/// As after `pg_dump`: the slot belongs to the original.
pub(crate) fn detach(subscription: &mut catalog::Subscription) {
    (subscription.is_enabled, subscription.slot, subscription.job) = (false, None, 0);
}

/// A role that a single database needs may have been dropped on purpose. It gets no way in, and no rights beyond that
/// database.
fn unprivileged(role: &Role, selection: &Selection) -> Role {
    let mut memberships = role.memberships.clone();
    memberships.retain(|own| {
        selection.roles.contains(&own.role) && !selection.existing.contains(&own.role)
    });
    Role {
        is_superuser: false,
        can_login: false,
        can_create_db: false,
        can_create_role: false,
        can_replicate: false,
        bypasses_policies: false,
        password: None,
        memberships,
        ..role.clone()
    }
}

async fn put(
    catalog: &Catalog,
    txn: &mut Txn,
    changes: &mut CatalogChanges,
    mut object: Descriptor,
    is_there: bool,
    restore: &Restore,
    report: &mut RoleReport,
) -> JobResult<()> {
    if let Descriptor::DbRoleSetting(new) = &mut object {
        let mut present = catalog.current();
        if let Some(old) = present.db_role_setting(new.database, new.role).map(|old| old.oid)
            && let Some(old) = store::lock(txn, old).await?
        {
            store::remove(txn, changes, &old);
            present = Arc::new(present.with_changes([(&old.oid(), &Some(old))]));
        }
        report.settings.extend(presets::merge(&present, Arc::make_mut(new)));
    }

    // The files that this cluster has for an extension stay.
    if let Descriptor::StoredExtension(own) = &object
        && catalog.current().stored_extension(&own.name).is_some()
    {
        return Ok(());
    }
    if !is_there {
        return Ok(store::create(txn, changes, object).await?);
    }

    let Some(old) = store::lock(txn, object.oid()).await? else {
        let message = format!("\"{}\" was dropped during the restore", object.name());
        return Err(JobError::new(sqlstate::UNDEFINED_OBJECT, message));
    };
    if let (Descriptor::Role(old), Descriptor::Role(new)) = (&old, &mut object) {
        *new = Arc::new(match restore.database {
            None => report.replace(old, merged(old, new, true), &restore.callers),
            Some(_) => merged(old, new, false),
        });
    }
    store::replace(txn, changes, &old, object).await?;
    Ok(())
}

/// A role with what both have in single databases: of the same setting the present one, and of the same default
/// privileges the restored ones. If `is_whole`, it is the restored role otherwise, with the memberships of both.
fn merged(present: &Role, restored: &Role, is_whole: bool) -> Role {
    let (mut merged, other) =
        if is_whole { (restored.clone(), present) } else { (present.clone(), restored) };

    let subject = |own: &DefaultAcl| (own.database, own.schema, own.kind);
    merged.default_acls.clone_from(&present.default_acls);
    merged
        .default_acls
        .retain(|own| restored.default_acls.iter().all(|new| subject(new) != subject(own)));
    merged.default_acls.extend(restored.default_acls.iter().cloned());

    let is_unset = |new: &&RoleSetting| {
        let mut same_database = present.settings.iter().filter(|own| own.database == new.database);
        !same_database.any(|own| own.name.eq_ignore_ascii_case(&new.name))
    };
    let settings = present.settings.iter().chain(restored.settings.iter().filter(is_unset));
    merged.settings.retain(|own| own.database == 0);
    merged.settings.extend(settings.filter(|own| own.database != 0).cloned());

    let is_new = |added: &&catalog::Membership| {
        is_whole && restored.memberships.iter().all(|own| own.role != added.role)
    };
    merged.memberships.extend(other.memberships.iter().filter(is_new).cloned());
    merged
}

/// Leaves the rows that were loaded to the sweeper.
pub(crate) async fn revert(env: Env, claim: Claim) -> JobResult<()> {
    let Progress { stage, selection, .. } = claim.job.checkpoint()?;
    if stage < Stage::Loading {
        return Ok(());
    }

    // It is too late to cancel it.
    if stage == Stage::Committed {
        env.catalog.publish_all().await?;
        return claim.save(|job| (job.state, job.error) = (JobState::Succeeded, None)).await;
    }

    for database in &selection.databases {
        for index in [PRIMARY_INDEX, PRIMARY_INDEX + 1] {
            delete(
                &claim,
                Span::prefix(system_key(LARGE_OBJECT_TABLE, index, selection.number(*database))),
            )
            .await?;
        }
    }

    let mut txn = rows::begin(&claim.client);
    for storage in selection.storages.iter().map(|storage| selection.number(storage.id)) {
        garbage::leave(&mut txn, &Garbage { storage, index: None, table: storage });
    }
    txn.commit().await?;
    env.catalog.sweeper().wake();
    Ok(())
}

async fn delete(claim: &Claim, span: Span) -> JobResult<()> {
    let mut next = Some(span);
    while let Some(span) = next {
        let mut txn = rows::begin(&claim.client);
        let page = txn.scan(TxnScan::forward(span)).await?;
        page.rows.into_iter().for_each(|(key, _)| txn.delete(key));
        claim.save_in(&mut txn, |_| {}).await?;
        txn.commit().await?;
        next = page.resume;
    }
    Ok(())
}
