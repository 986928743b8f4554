//! CREATE, ALTER and DROP of publications and subscriptions: what they have in common.

mod publication;
mod published;
mod subscription;
mod subscription_options;

use super::Ddl;
use super::messages::conflicting_options;
use catalog::acl::right;
use catalog::{Descriptor, NameKind, Role};
use grammar::ast::Ident;
use grammar::utility::replication::{Options, ReplicationCommand, Side};
use replication::publication::schema_entries;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::depend::Address;
use sql::state::errors::{self, name_taken};
use types::{SqlError, SqlResult, sqlstate};

fn kind_of(side: Side) -> (NameKind, &'static str) {
    match side {
        Side::Publication => (NameKind::Publication, "publication"),
        Side::Subscription => (NameKind::Subscription, "subscription"),
    }
}

/// Options by their folded names. Each may be given once.
fn folded(options: &Options) -> SqlResult<Vec<(String, Option<&str>)>> {
    let folded: Vec<_> =
        options.iter().map(|(name, value)| (fold(name), value.as_deref())).collect();
    let is_repeated = |at: usize| folded[..at].iter().any(|earlier| earlier.0 == folded[at].0);
    if (0..folded.len()).any(is_repeated) { Err(conflicting_options()) } else { Ok(folded) }
}

fn required<'a>(name: &str, value: Option<&'a str>) -> SqlResult<&'a str> {
    value.ok_or_else(|| {
        SqlError::new(sqlstate::SYNTAX_ERROR, format!("{name} requires a parameter"))
    })
}

impl Ddl<'_> {
    pub(super) async fn replication_command(
        &mut self,
        command: &ReplicationCommand,
    ) -> SqlResult<()> {
        use ReplicationCommand as C;
        match command {
            C::CreatePublication { name, objects, options } => {
                self.create_publication(name, objects.as_deref(), options).await
            }
            C::ChangePublished { name, change, objects } => {
                self.change_published(name, *change, objects).await
            }
            C::CreateSubscription { name, connection, publications, options } => {
                self.create_subscription(name, connection, publications, options).await
            }
            C::AlterSubscription { name, change } => self.alter_subscription(name, change).await,
            C::Set { side: Side::Publication, name, options } => {
                self.set_publication(name, options).await
            }
            C::Set { side: Side::Subscription, name, options } => {
                self.set_subscription(name, options).await
            }

            C::Rename { side, name, to } => {
                let old = self.lock_owned(*side, name).await?;
                let mut new = old.clone();
                new.header_mut().name = self.free_name(*side, to)?;
                self.replace(&old, new).await
            }
            C::Give { side, name, to } => {
                let (found, to) = (self.lock_owned(*side, name).await?, self.role_named(to)?);
                self.check_new_owner(&found, &to)?;
                self.give(found.oid(), to.oid).await
            }
            C::Comment { side, name, text } => {
                let found = self.lock_owned(*side, name).await?;
                self.set_comment(found.oid(), text.clone()).await
            }
            C::Drop { side, names, if_exists } => {
                self.drop_replication(*side, names, *if_exists).await
            }
        }
    }

    /// The name for a new object.
    fn free_name(&mut self, side: Side, name: &Ident) -> SqlResult<String> {
        let (name, (kind, _)) = (fold(name), kind_of(side));
        match self.view().catalog.named(kind, self.shared.database, &name) {
            Some(_) => Err(name_taken(kind, &name)),
            None => Ok(name),
        }
    }

    fn find_owned_side(&mut self, side: Side, name: &Ident) -> SqlResult<Descriptor> {
        let (view, name, (kind, word)) = (self.view(), fold(name), kind_of(side));
        let found = view
            .catalog
            .named(kind, self.shared.database, &name)
            .and_then(|oid| view.catalog.object(oid));
        let found = found.ok_or_else(|| no_object(word, &name))?;
        view.need_owner(found.oid()).map(|()| found.clone())
    }

    async fn lock_owned(&mut self, side: Side, name: &Ident) -> SqlResult<Descriptor> {
        let found = self.find_owned_side(side, name)?;
        self.lock(found.oid()).await
    }

    fn check_new_owner(&mut self, object: &Descriptor, to: &Role) -> SqlResult<()> {
        let view = self.view();
        let (word, what) = match object {
            _ if object.header().owner == to.oid => return Ok(()),
            Descriptor::Publication(_) if view.is_superuser => return Ok(()),
            Descriptor::Publication(own) => {
                view.need_membership(to.oid)?;
                view.of_role(to.oid).need_of(own.database, right::CREATE)?;
                match (own.has_all_tables, schema_entries(&view.catalog, own.oid).next()) {
                    (true, _) => ("publication", "FOR ALL TABLES publication"),
                    (false, Some(_)) => ("publication", "FOR TABLES IN SCHEMA publication"),
                    (false, None) => return Ok(()),
                }
            }
            _ => ("subscription", "subscription"),
        };

        let error =
            refused(format!("permission denied to change owner of {word} \"{}\"", object.name()));
        if to.is_superuser {
            Ok(())
        } else {
            Err(error.with_hint(format!("The owner of a {what} must be a superuser.")))
        }
    }

    async fn drop_replication(
        &mut self,
        side: Side,
        names: &[Ident],
        if_exists: bool,
    ) -> SqlResult<()> {
        let mut named = Vec::new();
        for name in names {
            match self.find_owned_side(side, name) {
                Ok(found) => {
                    if let Descriptor::Subscription(subscription) = &found {
                        self.drop_remote_slot(subscription).await?;
                    }
                    named.push(Address::new(found.class(), found.oid()));
                }
                Err(missing) if missing.code == sqlstate::UNDEFINED_OBJECT => {
                    self.skip_if_exists(missing, if_exists)?
                }
                Err(error) => return Err(error),
            }
        }

        self.drop_with_dependents(&named, false).await
    }
}

impl Ddl<'_> {
    /// Ends the job of a subscription that is dropped.
    pub(super) async fn end_subscription(
        &mut self,
        subscription: &catalog::Subscription,
    ) -> SqlResult<()> {
        if subscription.job == 0 {
            return Ok(());
        }
        let client = self.shared.engine.client();
        jobs::give(client, &mut self.tx.txn, subscription.job, jobs::Order::Cancel, |_| Ok(()))
            .await
            .map_err(errors::from_job)
    }
}
