//! An OpenID provider's endpoints and keys: discovered at the first login, and cached.
//!
//! Only the configured issuer is ever asked. No address in a token is followed.

use super::jwt::PublicKey;
use super::{SsoError, TIMEOUT, install_tls_provider};
use parking_lot::Mutex;
use reqwest::{Client, RequestBuilder, StatusCode};
use serde_json::Value;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::time::Instant;
use url::{Host, Url};

/// Older keys are fetched again, so that a withdrawn one stops working.
const FRESH: Duration = Duration::from_secs(300);
/// While the provider is down they serve on for so long, and it is asked so often.
const STALE_MAX: Duration = Duration::from_secs(86_400);
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// Tokens with unknown keys cause no more than one fetch in this time.
const FETCH_INTERVAL: Duration = Duration::from_secs(1);
const RESPONSE_BYTES_MAX: usize = 1 << 20;

const OPENID_PATH: &str = "/.well-known/openid-configuration";
const OAUTH_PATH: &str = "/.well-known/oauth-authorization-server";

pub(super) struct Provider {
    /// The names that it may have. The address of a discovery document does not show a final slash.
    issuers: Vec<String>,
    pub(super) discovery: Url,
    client: OnceLock<Client>,
    cached: Mutex<Option<Arc<Metadata>>>,
    /// Locked during a fetch.
    last_fetch: tokio::sync::Mutex<Option<Fetch>>,
}

pub(super) struct Metadata {
    pub(super) issuer: String,
    pub(super) document: Value,
    pub(super) keys: Vec<PublicKey>,
    fetched: Instant,
}

struct Fetch {
    begun: Instant,
    outcome: Result<Arc<Metadata>, SsoError>,
}

impl Provider {
    /// As in PostgreSQL, the text is an issuer or the address of its discovery document.
    pub(super) fn new(text: &str) -> Result<Provider, String> {
        let (issuers, discovery) = match [OPENID_PATH, OAUTH_PATH]
            .into_iter()
            .find(|path| text.contains(path))
        {
            Some(path) => {
                let issuer = text.split('?').next().unwrap_or(text).replacen(path, "", 1);
                (vec![format!("{issuer}/"), issuer], text.to_owned())
            }
            None => (vec![text.to_owned()], format!("{}{OPENID_PATH}", text.trim_end_matches('/'))),
        };

        let discovery = Url::parse(&discovery)
            .ok()
            .filter(|url| url.scheme() == "https" || url.scheme() == "http" && is_loopback(url))
            .ok_or_else(|| format!("issuer must be an https URL: \"{text}\""))?;
        Ok(Provider {
            issuers,
            discovery,
            client: OnceLock::new(),
            cached: Mutex::default(),
            last_fetch: Default::default(),
        })
    }

    /// The cached metadata if it suffices, or else what the provider says now.
    pub(super) async fn metadata(
        &self,
        suffices: impl Fn(&Metadata) -> bool,
    ) -> Result<Arc<Metadata>, SsoError> {
        let (arrival, cached) = (Instant::now(), self.cached.lock().clone());
        if let Some(cached) =
            cached.filter(|own| own.fetched.elapsed() < STALE_MAX && suffices(own))
        {
            return Ok(self.revalidate(cached).await);
        }

        // All who have waited share one fetch.
        let mut last = self.last_fetch.lock().await;
        if let Some(fetch) = &*last {
            if fetch.begun > arrival {
                return fetch.outcome.clone();
            }
            tokio::time::sleep_until(fetch.begun + FETCH_INTERVAL).await;
        }
        self.refresh(&mut last).await
    }

    /// One login pays for new keys. The others do not wait for it.
    async fn revalidate(&self, cached: Arc<Metadata>) -> Arc<Metadata> {
        if cached.fetched.elapsed() >= FRESH
            && let Ok(mut last) = self.last_fetch.try_lock()
            && last.as_ref().is_none_or(|fetch| fetch.begun.elapsed() >= RETRY_INTERVAL)
        {
            match self.refresh(&mut last).await {
                Ok(fresh) => return fresh,
                Err(error) => tracing::warn!(
                    discovery = self.discovery.as_str(),
                    ?error,
                    "a provider's old keys stay in use"
                ),
            }
        }
        cached
    }

    async fn refresh(&self, last: &mut Option<Fetch>) -> Result<Arc<Metadata>, SsoError> {
        // It counts for the interval also if its login is abandoned.
        let outcome = Err(SsoError::Unavailable("the request for keys was interrupted".into()));
        let fetch = last.insert(Fetch { begun: Instant::now(), outcome });

        fetch.outcome = Box::pin(self.fetch()).await.map(Arc::new);
        if let Ok(metadata) = &fetch.outcome {
            *self.cached.lock() = Some(metadata.clone());
        }
        fetch.outcome.clone()
    }

    async fn fetch(&self) -> Result<Metadata, SsoError> {
        let document = self.get(self.discovery.clone()).await?;
        let Some(issuer) = self.issuers.iter().find(|own| document["issuer"] == **own) else {
            return Err(SsoError::Unavailable(format!(
                "the provider calls itself {}",
                document["issuer"]
            )));
        };

        let set = self.get(self.endpoint(&document, "jwks_uri")?).await?;
        let keys = set["keys"]
            .as_array()
            .ok_or_else(|| SsoError::Unavailable("jwks_uri has no key set".into()))?;
        let keys = keys.iter().filter_map(PublicKey::from_jwk).collect();
        Ok(Metadata { issuer: issuer.clone(), document, keys, fetched: Instant::now() })
    }

    async fn get(&self, url: Url) -> Result<Value, SsoError> {
        match send(self.client().await?.get(url.clone())).await? {
            (StatusCode::OK, body) if body.is_object() => Ok(body),
            (status, _) => {
                Err(SsoError::Unavailable(format!("{url} gives no document ({status})")))
            }
        }
    }

    /// An address in the discovery document. It must be as safe as that of the document.
    pub(super) fn endpoint(&self, document: &Value, name: &str) -> Result<Url, SsoError> {
        let url = document[name].as_str().and_then(|text| Url::parse(text).ok());
        url.filter(|url| {
            url.scheme() == "https" || url.scheme() == self.discovery.scheme() && is_loopback(url)
        })
        .ok_or_else(|| SsoError::Unavailable(format!("the provider has no {name} with https")))
    }

    pub(super) async fn client(&self) -> Result<&Client, SsoError> {
        if let Some(client) = self.client.get() {
            return Ok(client);
        }
        install_tls_provider();
        let builder = Client::builder()
            .timeout(TIMEOUT)
            .redirect(reqwest::redirect::Policy::none())
            .pool_max_idle_per_host(0)
            .user_agent("sharddb");
        let builder = if is_loopback(&self.discovery) { builder.no_proxy() } else { builder };

        // This reads the system's authorities.
        let built = tokio::task::spawn_blocking(|| builder.build()).await;
        let client = built.map_err(SsoError::unavailable)?.map_err(SsoError::unavailable)?;
        Ok(self.client.get_or_init(|| client))
    }
}

/// The body is null unless it is JSON.
pub(super) async fn send(request: RequestBuilder) -> Result<(StatusCode, Value), SsoError> {
    let mut response = request.send().await.map_err(SsoError::unavailable)?;
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(SsoError::unavailable)? {
        body.extend_from_slice(&chunk);
        if body.len() > RESPONSE_BYTES_MAX {
            return Err(SsoError::Unavailable(format!(
                "the answer of {} is too long",
                response.url()
            )));
        }
    }
    Ok((response.status(), serde_json::from_slice(&body).unwrap_or_default()))
}

fn is_loopback(url: &Url) -> bool {
    url.host().is_some_and(|host| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(address) => address.is_loopback(),
        Host::Ipv6(address) => address.is_loopback(),
    })
}
