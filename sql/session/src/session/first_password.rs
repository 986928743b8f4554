//! The first password of the role `postgres`.

use crate::auth::{md5, scram};
use crate::common::sink::NoSink;
use crate::state::engine::Engine;
use std::sync::Arc;
use types::SqlResult;

const ROLE: &str = "postgres";
/// Nodes that start together take turns by this advisory lock. The numbers spell "ShardDB".
const LOCK: &str = "SELECT pg_catalog.pg_advisory_lock(1399349618, 1682194944)";

impl Engine {
    /// Gives `postgres` a password unless it has one; true if it had none. As in ALTER ROLE, the text may be what is
    /// kept of a password.
    pub async fn set_first_password(
        self: &Arc<Engine>,
        password: &str,
        salt: &[u8],
    ) -> SqlResult<bool> {
        if !self.lacks_first_password() || self.catalog().is_standby() {
            return Ok(false);
        }

        // The password itself never is in a statement, which errors and logs may quote.
        let is_kept = scram::is_verifier(password) || md5::is_stored(password);
        let kept = if is_kept { password.to_owned() } else { scram::verifier(password, salt) };
        let alter = format!("ALTER ROLE {ROLE} PASSWORD '{kept}'");

        let mut session = self.connect_internally("postgres")?;
        let outcome = async {
            // A change has reached all nodes before its session gives the lock back.
            session.simple_query(&LOCK.into(), &mut NoSink).await?;
            if !self.lacks_first_password() {
                return Ok(false);
            }
            session.simple_query(&alter.into(), &mut NoSink).await.map(|()| true)
        }
        .await;
        session.close().await;
        outcome
    }

    fn lacks_first_password(&self) -> bool {
        self.catalog().current().role_named(ROLE).is_some_and(|role| role.password.is_none())
    }
}
