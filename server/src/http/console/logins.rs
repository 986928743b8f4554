//! The logins of the console. They are settings of meta, so that they hold on every node and a logout ends them on all.
//!
//! Meta has only digests, from which no token or password can be derived. Each node keeps a copy of the logins that it
//! has seen, which counts while meta does not answer. One that meta could not take holds on its own node alone.

use crate::pg::Admission;
use base::meta_api::{MetaRequest, MetaResponse};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use sql::Engine;
use std::collections::HashMap;
use std::time::{Duration, SystemTime};

/// The settings' names begin so, and end with the digest of a token.
const PREFIX: &str = ".login.";

/// How long a login lasts, and how many a role has at most.
const LOGIN_MILLIS: u64 = 12 * 3_600_000;
const LOGINS_MAX: usize = 100;

/// Time limit for meta, and the same while the node has no lease.
const META_TIMEOUT: Duration = Duration::from_secs(5);
const CUT_OFF_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Login {
    user: String,
    /// The digest of the token with the [`Admission::credential`].
    password: String,
    #[serde(default)]
    system_user: Option<String>,
    /// In milliseconds since 1970.
    end: u64,
    #[serde(skip)]
    is_local: bool,
}

impl Login {
    pub(super) fn system_user_of(self, user: &str) -> Option<String> {
        self.system_user.filter(|_| self.user == user)
    }

    pub(super) fn is_of(&self, token: &str, user: &str, credential: &str) -> bool {
        self.user == user && self.password == digest(token, credential)
    }
}

/// This node's copies, by the names of their settings.
#[derive(Default)]
pub(super) struct Logins(Mutex<HashMap<String, Login>>);

impl Logins {
    /// Returns the token.
    pub(super) async fn create(&self, engine: &Engine, user: &str, admission: Admission) -> String {
        let token = const_hex::encode(rand::random::<[u8; 32]>());
        let expiry = admission.expiry.map_or(u64::MAX, |seconds| seconds.saturating_mul(1000));
        let mut login = Login {
            user: user.to_owned(),
            password: digest(&token, &admission.credential),
            system_user: Some(admission.system_user),
            end: expiry.min(now() + LOGIN_MILLIS),
            is_local: false,
        };

        login.is_local = share(engine, &token, &login).await.is_none();
        self.remember(setting(&token), login);
        token
    }

    /// Brings the copy of a login up to date, if meta answers.
    pub(super) async fn refresh(&self, engine: &Engine, token: &str) {
        if self.get(token).is_some_and(|login| login.is_local) {
            return;
        }

        let name = setting(token);
        match read(engine, &name).await.map(|mut found| found.remove(&name)) {
            Some(Some(login)) => self.remember(name, login),
            Some(None) => drop(self.0.lock().remove(&name)),
            None => {}
        }
    }

    pub(super) fn get(&self, token: &str) -> Option<Login> {
        self.0.lock().get(&setting(token)).filter(|login| now() < login.end).cloned()
    }

    /// False if the login may still hold on other nodes.
    pub(super) async fn end(&self, engine: &Engine, token: &str) -> bool {
        let Some(login) = self.0.lock().remove(&setting(token)) else {
            return engine.catalog().has_lease();
        };
        write(engine, setting(token), None).await.is_some() || login.is_local
    }

    fn remember(&self, name: String, login: Login) {
        let mut known = self.0.lock();
        if !known.contains_key(&name) {
            for old in outdated(&known, &login.user) {
                known.remove(&old);
            }
            known.insert(name, login);
        }
    }
}

/// The logins that have ended, and those that have to make room for another one of this role.
fn outdated(all: &HashMap<String, Login>, user: &str) -> Vec<String> {
    let mut ends: Vec<u64> =
        all.values().filter(|login| login.user == user).map(|login| login.end).collect();
    ends.sort_unstable();
    let (oldest, now) = (ends.iter().rev().nth(LOGINS_MAX - 1).copied(), now());

    let is_over =
        |login: &Login| login.end <= now || (login.user == user && Some(login.end) <= oldest);
    all.iter().filter(|(_, login)| is_over(login)).map(|(name, _)| name.clone()).collect()
}

async fn share(engine: &Engine, token: &str, login: &Login) -> Option<()> {
    let old = outdated(&read(engine, PREFIX).await?, &login.user);
    let removals: Vec<_> = old.into_iter().map(|name| write(engine, name, None)).collect();
    futures::future::join_all(removals).await;
    write(engine, setting(token), serde_json::to_vec(login).ok()).await
}

async fn read(engine: &Engine, prefix: &str) -> Option<HashMap<String, Login>> {
    let MetaResponse::Settings(found) =
        ask(engine, MetaRequest::GetSettings { prefix: prefix.into() }).await?
    else {
        return None;
    };
    Some(
        found
            .into_iter()
            .filter_map(|(name, value)| Some((name, serde_json::from_slice(&value).ok()?)))
            .collect(),
    )
}

async fn write(engine: &Engine, name: String, value: Option<Vec<u8>>) -> Option<()> {
    ask(engine, MetaRequest::SetSetting { name, value: value.map(Into::into) }).await.map(drop)
}

/// The console is needed most during an outage, so it does not wait for its end.
async fn ask(engine: &Engine, request: MetaRequest) -> Option<MetaResponse> {
    let limit = if engine.catalog().has_lease() { META_TIMEOUT } else { CUT_OFF_TIMEOUT };
    tokio::time::timeout(limit, engine.client().meta(request)).await.ok()?.ok()
}

fn setting(token: &str) -> String {
    format!("{PREFIX}{}", digest(token, ""))
}

fn digest(token: &str, more: &str) -> String {
    const_hex::encode(Sha256::new().chain_update(token).chain_update(more).finalize())
}

fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}
