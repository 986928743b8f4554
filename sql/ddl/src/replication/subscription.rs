//! CREATE, ALTER and DROP SUBSCRIPTION. Each change gives the subscription's job a new epoch in the same commit, so the
//! worker starts again with the new definition.

use super::subscription_options::{INITIAL, SETTABLE, set_options};
use crate::Ddl;
use crate::schema::existing_schema;
use catalog::wire::Wire;
use catalog::{Descriptor, Header, Oid, Relation, Subscription};
use grammar::ast::Ident;
use grammar::utility::replication::{ListChange, Options, Side, SubscriptionChange};
use jobs::{Job, JobState, Order, rows};
use replication::subscription::{JOB, Progress, literal, quoted, tables_query};
use sql::access::refused;
use sql::common::missing::missing_relation;
use sql::common::names::fold;
use sql::state::errors::from_job;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};

/// The tables that the publisher has now, and whether new ones among them are to be copied.
type Refresh = (Vec<Oid>, bool);

fn not_now(message: &str) -> SqlError {
    SqlError::new(sqlstate::OBJECT_NOT_IN_PREREQUISITE_STATE, message)
}

fn of_non_superuser() -> SqlError {
    SqlError::not_supported("subscriptions of non-superusers are not supported")
        .with_hint("Run the statement as a superuser.")
}

impl Ddl<'_> {
    pub(super) async fn create_subscription(
        &mut self,
        name: &Ident,
        connection: &str,
        publications: &[Ident],
        options: &Options,
    ) -> SqlResult<()> {
        let (database, connection) = (self.shared.database, connection.to_owned());
        let is_18 = self.view.version.is_18();
        let mut new = Subscription {
            is_streaming: is_18,
            is_parallel: is_18,
            runs_as_table_owner: is_18,
            database,
            connection,
            slot: Some(fold(name)),
            synchronous_commit: "off".into(),
            ..Subscription::default()
        };
        let mut flags = set_options(&mut new, options, &[SETTABLE, INITIAL].concat())?;
        flags.settle(new.slot.is_some())?;
        new.has_failover = flags.given("failover").unwrap_or(false);
        if flags.is_on("create_slot") {
            self.check_outside_block("CREATE SUBSCRIPTION ... WITH (create_slot = true)")?;
        }
        self.check_may_subscribe()?;

        new.header =
            Header::new(self.new_oid().await?, 0, self.free_name(Side::Subscription, name)?);
        self.shared.engine.publishers()?.check(&new.connection)?;
        (new.publications, new.is_enabled) = (names(publications)?, flags.is_on("enabled"));
        let refresh = if flags.is_on("connect") {
            Some((self.published_tables(&new).await?, flags.is_on("copy_data")))
        } else {
            None
        };
        if refresh.is_none() {
            let message = match is_18 {
                true => "subscription was created, but is not connected",
                false => {
                    "tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables"
                }
            };
            self.warn(sqlstate::WARNING, message.into());
        }
        self.restart_job(&mut new, refresh).await?;
        self.create(new.clone().into()).await?;

        // Last, since a rollback does not take it back.
        if let Some(slot) = new.slot.as_ref().filter(|_| flags.is_on("create_slot")) {
            let options = if new.has_failover {
                "(SNAPSHOT 'nothing', FAILOVER)"
            } else {
                "NOEXPORT_SNAPSHOT"
            };
            let command =
                format!("CREATE_REPLICATION_SLOT {} LOGICAL pgoutput {options}", quoted(slot));
            let created = self.shared.engine.publishers()?.run(&new.connection, &command).await;
            created.map_err(|error| {
                of_publisher(
                    &format!("could not create replication slot \"{slot}\""),
                    sqlstate::PROTOCOL_VIOLATION,
                    error,
                )
            })?;
            self.notice(
                sqlstate::SUCCESSFUL_COMPLETION,
                format!("created replication slot \"{slot}\" on publisher"),
            );
        }
        Ok(())
    }

    fn check_may_subscribe(&mut self) -> SqlResult<()> {
        let view = self.view();
        match view.current().has(catalog::builtin_roles::PG_CREATE_SUBSCRIPTION) {
            _ if view.is_superuser => Ok(()),
            true => Err(of_non_superuser()),
            false => Err(refused("must be superuser to create subscriptions")),
        }
    }

    /// Changes the option of the publisher's slot too.
    async fn set_failover(
        &mut self,
        subscription: &mut Subscription,
        is_on: bool,
    ) -> SqlResult<()> {
        if subscription.is_enabled {
            return Err(not_now("cannot set option \"failover\" for enabled subscription"));
        }
        let Some(slot) = &subscription.slot else {
            return Err(not_now(
                "cannot set option \"failover\" for a subscription that does not have a slot name",
            ));
        };
        self.check_outside_block("ALTER SUBSCRIPTION ... SET (failover)")?;

        let command = format!("ALTER_REPLICATION_SLOT {} (FAILOVER {is_on})", quoted(slot));
        let altered =
            self.shared.engine.publishers()?.run(&subscription.connection, &command).await;
        let what = format!("could not alter replication slot \"{slot}\"");
        altered.map_err(|error| of_publisher(&what, sqlstate::PROTOCOL_VIOLATION, error))?;
        subscription.has_failover = is_on;
        Ok(())
    }

    pub(super) async fn set_subscription(
        &mut self,
        name: &Ident,
        options: &Options,
    ) -> SqlResult<()> {
        let (old, mut new) = self.lock_subscription(name).await?;
        let flags = set_options(&mut new, options, &[SETTABLE, &["hold_lsn"]].concat())?;
        if let Some(is_on) = flags.given("failover") {
            self.set_failover(&mut new, is_on).await?;
        }
        if new.hold_lsn != 0 {
            self.shared.engine.require_version(base::Version::HELD_SUBSCRIPTIONS, "hold_lsn")?;
        }

        self.check_may_waive_password(&new)?;
        if new.is_enabled && new.slot.is_none() {
            return Err(not_now("cannot set slot_name = NONE for enabled subscription"));
        }
        self.restart_job(&mut new, None).await?;
        self.replace(&old, new.into()).await
    }

    pub(super) async fn alter_subscription(
        &mut self,
        name: &Ident,
        change: &SubscriptionChange,
    ) -> SqlResult<()> {
        let ((old, mut new), mut refresh) = (self.lock_subscription(name).await?, None);
        match change {
            // The node would log in for the role, perhaps to itself and without a password.
            SubscriptionChange::Connection(_) if !self.view().is_superuser => {
                return Err(of_non_superuser());
            }
            SubscriptionChange::Connection(connection) => {
                self.shared.engine.publishers()?.check(connection)?;
                new.connection.clone_from(connection);
            }
            SubscriptionChange::Enable(true) if new.slot.is_none() => {
                return Err(not_now("cannot enable subscription that does not have a slot name"));
            }
            SubscriptionChange::Enable(is_on) => new.is_enabled = *is_on,
            SubscriptionChange::Skip(_) if !self.view().is_superuser => {
                return Err(refused("must be superuser to skip transaction"));
            }
            SubscriptionChange::Skip(options) => _ = set_options(&mut new, options, &["lsn"])?,

            SubscriptionChange::Refresh(options) => {
                let copies = set_options(&mut new, options, &["copy_data"])?.is_on("copy_data");
                refresh =
                    Some((self.refreshed(&new, "ALTER SUBSCRIPTION ... REFRESH").await?, copies));
            }
            SubscriptionChange::Publications(change, publications, options) => {
                let flags = set_options(&mut new, options, &["copy_data", "refresh"])?;
                change_publications(&mut new, *change, names(publications)?)?;
                if flags.is_on("refresh") {
                    refresh = Some((
                        self.refreshed(&new, "ALTER SUBSCRIPTION with refresh").await?,
                        flags.is_on("copy_data"),
                    ));
                }
            }
        }
        self.restart_job(&mut new, refresh).await?;
        self.replace(&old, new.into()).await
    }

    /// Stops the worker, and drops the slot on the publisher.
    pub(super) async fn drop_remote_slot(&mut self, subscription: &Subscription) -> SqlResult<()> {
        let Descriptor::Subscription(subscription) = self.lock(subscription.oid).await? else {
            return Err(SqlError::internal("no subscription"));
        };
        let Some(slot) = &subscription.slot else { return Ok(()) };
        self.check_outside_block("DROP SUBSCRIPTION")?;
        let (engine, command) =
            (self.shared.engine.clone(), format!("DROP_REPLICATION_SLOT {} WAIT", quoted(slot)));

        // This order ends the worker's run. The next run waits for the lock, so it goes on however this statement ends.
        if subscription.is_enabled {
            let (client, mut txn) = (engine.client(), rows::begin(engine.client()));
            let given = jobs::give(client, &mut txn, subscription.job, Order::Resume, |_| Ok(()));
            given.await.map_err(from_job)?;
            txn.commit().await.map_err(|error| self.kv(error))?;
        }
        match engine.publishers()?.run(&subscription.connection, &command).await {
            Ok(_) => self.notice(
                sqlstate::SUCCESSFUL_COMPLETION,
                format!("dropped replication slot \"{slot}\" on publisher"),
            ),
            Err(error) => {
                let error = of_publisher(
                    &format!("could not drop replication slot \"{slot}\" on publisher"),
                    sqlstate::CONNECTION_FAILURE,
                    error,
                );
                return Err(error.with_hint("Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, and then use ALTER SUBSCRIPTION ... SET (slot_name = NONE) to disassociate it from the slot."));
            }
        }
        Ok(())
    }

    async fn lock_subscription(&mut self, name: &Ident) -> SqlResult<(Descriptor, Subscription)> {
        let old = self.lock_owned(Side::Subscription, name).await?;
        let Descriptor::Subscription(known) = &old else {
            return Err(SqlError::internal("no subscription"));
        };
        let new = Subscription::clone(known);
        self.check_may_waive_password(&new)?;
        Ok((old, new))
    }

    fn check_may_waive_password(&mut self, subscription: &Subscription) -> SqlResult<()> {
        if !subscription.waives_password || self.view().is_superuser {
            return Ok(());
        }
        Err(refused("password_required=false is superuser-only").with_hint(
            "Subscriptions with the password_required option set to false may only be created or modified by the superuser.",
        ))
    }

    /// What acts on the publisher cannot be rolled back.
    fn check_outside_block(&self, command: &str) -> SqlResult<()> {
        let place = match !self.tx.calls.is_empty() || self.tx.txn.running_functions() > 0 {
            true => "be executed from a function",
            false if self.tx.has_run => "run inside a transaction block",
            false => return Ok(()),
        };
        Err(SqlError::new(sqlstate::ACTIVE_SQL_TRANSACTION, format!("{command} cannot {place}")))
    }

    async fn refreshed(
        &mut self,
        subscription: &Subscription,
        command: &str,
    ) -> SqlResult<Vec<Oid>> {
        // It would have to prove that the publisher asks for a password.
        if self.view.version.is_18() && !self.view().is_superuser {
            return Err(of_non_superuser());
        }
        if !subscription.is_enabled {
            return Err(not_now(&format!("{command} is not allowed for disabled subscriptions")));
        }
        self.check_outside_block(command)?;
        self.published_tables(subscription).await
    }

    /// The tables here that have the names of the published ones.
    async fn published_tables(&mut self, subscription: &Subscription) -> SqlResult<Vec<Oid>> {
        let (publishers, view) = (self.shared.engine.publishers()?.clone(), self.view());
        let wanted: Vec<String> =
            subscription.publications.iter().map(|name| literal(name)).collect();
        let query = format!(
            "SELECT pubname FROM pg_catalog.pg_publication WHERE pubname IN ({})",
            wanted.join(", ")
        );
        let known = publishers.run(&subscription.connection, &query).await?.concat();
        for name in
            subscription.publications.iter().filter(|name| !known.contains(&Some((*name).clone())))
        {
            self.warn(
                sqlstate::UNDEFINED_OBJECT,
                format!("publication \"{name}\" does not exist on the publisher"),
            );
        }

        let mut tables = Vec::new();
        for row in publishers
            .run(&subscription.connection, &tables_query(&subscription.publications))
            .await?
        {
            let [Some(schema), Some(name), ..] = &row[..] else { continue };
            match view.catalog.relation(existing_schema(&view, schema)?.oid, name) {
                Some(Relation::Table(table)) if is_target(table) => tables.push(table.oid),
                Some(_) => {
                    let message = format!(
                        "cannot use relation \"{schema}.{name}\" as logical replication target"
                    );
                    return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
                }
                None => return Err(missing_relation(Some(schema), name)),
            }
        }
        tables.sort_unstable();
        tables.dedup();
        Ok(tables)
    }

    async fn restart_job(
        &mut self,
        subscription: &mut Subscription,
        refresh: Option<Refresh>,
    ) -> SqlResult<()> {
        // Only a restore or a standby leaves a subscription without a job.
        let is_restored =
            subscription.job == 0 && self.view().catalog.object(subscription.oid).is_some();

        let (client, txn) = (self.shared.engine.client(), &mut self.tx.txn);
        let description = format!("{}, {}", subscription.name, self.shared.database_name);
        let change = |job: &mut Job| {
            job.description = description;
            if let Some((tables, copies)) = refresh {
                let mut progress: Progress = job.checkpoint()?;
                let known =
                    |table| progress.tables.iter().copied().find(|(known, _)| *known == table);
                progress.tables = tables
                    .into_iter()
                    .map(|table| known(table).unwrap_or((table, (!copies).then_some(0))))
                    .collect();
                progress.awaits_refresh = false;
                job.checkpoint = progress.to_bytes();
            } else if is_restored {
                job.checkpoint =
                    Progress { awaits_refresh: true, ..Progress::default() }.to_bytes();
            }
            Ok(())
        };

        let (order, state) = if subscription.is_enabled {
            (Order::Resume, JobState::Running)
        } else {
            (Order::Pause, JobState::Paused)
        };
        if subscription.job != 0 {
            return jobs::give(client, txn, subscription.job, order, change)
                .await
                .map_err(from_job);
        }
        let mut job = Job {
            kind: JOB.to_owned(),
            state,
            argument: subscription.oid.to_bytes(),
            ..Job::default()
        };
        change(&mut job).map_err(from_job)?;
        subscription.job = jobs::create(client, txn, job).await.map_err(from_job)?;
        Ok(())
    }
}

fn is_target(table: &Arc<catalog::Table>) -> bool {
    table.kind == catalog::TableKind::Ordinary
        && table.materialized.is_none()
        && !table.is_foreign()
}

fn of_publisher(what: &str, code: types::SqlState, error: SqlError) -> SqlError {
    SqlError::new(code, format!("{what}: {}", error.message))
}

fn names(publications: &[Ident]) -> SqlResult<Vec<String>> {
    let names: Vec<String> = publications.iter().map(fold).collect();
    match (0..names.len()).find(|at| names[..*at].contains(&names[*at])) {
        Some(at) => Err(SqlError::new(
            sqlstate::DUPLICATE_OBJECT,
            format!("publication name \"{}\" used more than once", names[at]),
        )),
        None => Ok(names),
    }
}

fn change_publications(
    subscription: &mut Subscription,
    change: ListChange,
    names: Vec<String>,
) -> SqlResult<()> {
    let own = subscription.name.clone();
    let wrong = |code, name: &str, how: &str| {
        Err(SqlError::new(code, format!("publication \"{name}\" is {how} subscription \"{own}\"")))
    };
    let list = &mut subscription.publications;
    if change == ListChange::Set {
        list.clear();
    }

    for name in names {
        match (change, list.iter().position(|known| *known == name)) {
            (ListChange::Drop, Some(at)) => _ = list.remove(at),
            (ListChange::Drop, None) => {
                return wrong(sqlstate::INVALID_OBJECT_DEFINITION, &name, "not in");
            }
            (_, Some(_)) => return wrong(sqlstate::DUPLICATE_OBJECT, &name, "already in"),
            (_, None) => list.push(name),
        }
    }
    match list.is_empty() {
        true => Err(SqlError::new(
            sqlstate::INVALID_OBJECT_DEFINITION,
            "cannot drop all the publications from a subscription",
        )),
        false => Ok(()),
    }
}
