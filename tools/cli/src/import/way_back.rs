//! `--reverse`: the old server becomes a subscriber of the cluster.
//!
//! **The cluster's slot is older than the switch, and younger than the last change that came from the old server.** So
//! the old server gets each later write once, however the command is interrupted.

use super::listing::Definition;
use super::state::{Agreement, State};
use super::{BACK, Import, ImportArgs, NAME, RELATIONS};
use crate::exit::{Failure, print_line};
use crate::remote::{Address, identifier, literal};
use types::SqlResult;

/// The subscription begins when the switch is made, with the rows that the old server has.
const OPTIONS: &str = "copy_data = false, enabled = false";

/// Where the old server finds the cluster, if it is to follow.
pub(super) fn address(args: &ImportArgs, cluster: &Address) -> SqlResult<Option<Address>> {
    let Some(url) = &args.reverse_url else { return Ok(args.reverse.then(|| cluster.clone())) };
    let mut address = Address::of_command(url, None)?;
    if address.get("dbname").is_none() {
        address.set("dbname", cluster.get("dbname").unwrap_or_default());
    }
    Ok(Some(address))
}

fn refused(error: types::SqlError) -> Failure {
    Failure::new(format!(
        "the old server cannot subscribe: {}; --reverse-url names the cluster as it reaches it",
        error.message
    ))
}

impl Import {
    /// Fails now for what would fail while the writers are stopped.
    pub(super) async fn check_way_back(&mut self, address: &Address) -> Result<(), Failure> {
        self.turn();
        let create = self.create_subscription(address, OPTIONS);
        self.turn();

        let trial = format!("BEGIN; {create}; SELECT FROM pg_replication_origin_status");
        let outcome = self.source.query(&trial).await;
        self.source.query("ROLLBACK").await?;
        outcome.map(drop).map_err(refused)
    }

    /// Before the switch, when both sides are equal.
    pub(super) async fn open_way_back(&mut self, address: &Address) -> Result<(), Failure> {
        self.turn();
        let opened = async {
            self.publish().await?;
            let state = self.turned_state().await?;
            self.source.query(&self.comment(&state)).await?;
            let name = literal(&self.name);
            let slot = format!("SELECT pg_create_logical_replication_slot({name}, 'pgoutput')");
            self.source.query(&slot).await?;

            let options = self.options_of_way_back().await?;
            let create = self.create_subscription(address, &options);
            self.target.query(&create).await.map_err(refused)?;
            self.check_subscribed().await
        };
        let outcome: Result<(), Failure> = opened.await;
        self.turn();
        outcome
    }

    /// Since version 16, PostgreSQL applies changes as the owner of their table, and refuses if policies bind that role.
    async fn options_of_way_back(&mut self) -> SqlResult<String> {
        let forced = "SELECT 1 FROM pg_class WHERE relrowsecurity AND relforcerowsecurity LIMIT 1";
        if self.target_version >= 16 && !self.target.query(forced).await?.is_empty() {
            return Ok(format!("{OPTIONS}, run_as_owner = true"));
        }
        Ok(OPTIONS.to_owned())
    }

    /// PostgreSQL only warns if the server that it has reached lacks the publications.
    async fn check_subscribed(&mut self) -> Result<(), Failure> {
        let published = format!(
            "SELECT count(*) FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid WHERE pubname IN ({0}, {0} || '_inserts')",
            literal(&self.name)
        );
        let subscribed = format!(
            "SELECT count(*) FROM pg_subscription_rel WHERE srsubid = {}",
            self.subscription_oid()
        );
        if self.source.value(&published).await? == self.target.value(&subscribed).await? {
            return Ok(());
        }
        Err(Failure::new(
            "the old server has reached another database than this one; --reverse-url names the cluster as it reaches it",
        ))
    }

    /// What is known of the way in holds for the way back.
    async fn turned_state(&mut self) -> SqlResult<State> {
        let mut agreed = self.state.agreed.clone();
        for agreement in agreed.values_mut() {
            if let Agreement::Apart(there, here) = agreement {
                std::mem::swap(there, here);
            }
        }
        for [label, _] in self.unreplicated().await? {
            let own = Definition::unsupported(&label);
            agreed
                .insert(own.key(), Agreement::Apart(Definition::digest(Some(&own)), String::new()));
        }

        let compared = self.tables().await?.into_iter().map(|own| own.fingerprint).collect();
        let refreshed = self.filled_views().await?.into_iter().map(|[_, own]| own).collect();
        Ok(State { agreed, compared, refreshed, is_analyzed: true, ..State::default() })
    }

    /// After the switch, if the way back was opened.
    pub(super) async fn enable_way_back(&mut self) -> SqlResult<()> {
        if !self.has_way_back().await? {
            return Ok(());
        }
        self.turn();
        let outcome = match self.is_enabled().await {
            Ok(Some(false)) => self.become_follower().await,
            other => other.map(drop),
        };
        self.turn();
        outcome
    }

    /// The subscription's comment gets the statements that take this back, for a return without the cluster.
    async fn become_follower(&mut self) -> SqlResult<()> {
        // These would repeat what they have done in the cluster.
        let firing = format!(
            "SELECT format('ALTER TABLE ONLY %s ENABLE TRIGGER %I', name, tgname), \
               format('ALTER TABLE ONLY %s ENABLE %s TRIGGER %I', name, CASE tgenabled WHEN 'A' THEN 'ALWAYS' ELSE 'REPLICA' END, tgname) \
             FROM pg_trigger JOIN (SELECT c.oid, {NAME} AS name FROM {RELATIONS}) t ON t.oid = tgrelid \
             WHERE tgenabled IN ('A', 'R') AND (tgconstraint = 0 OR NOT tgisinternal)"
        );
        self.target.query("BEGIN; SAVEPOINT trial").await?;
        let mut undoing = Vec::new();
        for [statement, opposite] in self.target.rows(&firing).await? {
            self.target.query(&statement).await?;
            undoing.push(opposite);
        }
        self.pin_search_paths().await?;
        undoing.extend(self.unpinning().await?);

        let read_only = self.read_only_default("SET", " = on").await?;
        undoing.push(self.read_only_default("RESET", "").await?);
        let (name, undoing) = (identifier(&self.name), literal(&undoing.join(";\n")));
        self.target
            .query(&format!(
                "{read_only}; COMMENT ON SUBSCRIPTION {name} IS {undoing}; ALTER SUBSCRIPTION {name} ENABLE; COMMIT"
            ))
            .await?;
        print_line("note: the old server follows the cluster, and is read-only for new sessions");
        Ok(())
    }

    /// The statement that sets or resets it for the target's database.
    pub(super) async fn read_only_default(&mut self, verb: &str, value: &str) -> SqlResult<String> {
        let database = self.target.value("SELECT quote_ident(current_database())").await?;
        Ok(format!("ALTER DATABASE {database} {verb} default_transaction_read_only{value}"))
    }

    /// The cluster's publication is the first part of it, and the last.
    async fn has_way_back(&mut self) -> SqlResult<bool> {
        let name = literal(&format!("{}{BACK}", self.name));
        let published = format!("SELECT 1 FROM pg_publication WHERE pubname = {name}");
        Ok(!self.target.query(&published).await?.is_empty())
    }

    /// Removes all that there is of it.
    pub(super) async fn drop_way_back(&mut self) -> Result<(), Failure> {
        if !self.has_way_back().await? {
            return Ok(());
        }

        self.turn();
        let steps = async {
            let comment =
                format!("SELECT obj_description({}, 'pg_subscription')", self.subscription_oid());
            let undoing = self.target.value(&comment).await?;
            if self.is_enabled().await?.is_some() {
                // A trigger or a function may be gone by now.
                self.target
                    .query(&format!("BEGIN; {}; SAVEPOINT trial", self.unsubscribe()))
                    .await?;
                for statement in grammar::split(&undoing)? {
                    self.try_out(statement).await?;
                }
                self.target.query("COMMIT").await?;
            }
            self.clean_source().await
        };
        let outcome: SqlResult<()> = steps.await;
        self.turn();
        Ok(outcome?)
    }
}
