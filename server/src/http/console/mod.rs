//! The web console: its files, and the two requests that its page makes. All that it shows comes from SQL.
//!
//! **No other site's page can use it.** A request has to name this server as its origin, there are no cookies, and trust
//! holds only under a host name that no one else's DNS can give to this address.

mod query;

use super::guard::{header, is_own_name};
use super::{HttpState, Refusal};
use crate::pg::{Caller, PgServer, Proof};
use axum::extract::{ConnectInfo, DefaultBodyLimit, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use parking_lot::Mutex;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use types::SqlError;

/// Built from `server/console` by `make console`.
const FILES: [(&str, &str, &[u8]); 4] = [
    ("/", "text/html; charset=utf-8", include_bytes!("../../../console/dist/index.html")),
    (
        "/console/main.js",
        "text/javascript; charset=utf-8",
        include_bytes!("../../../console/dist/main.js"),
    ),
    (
        "/console/main.css",
        "text/css; charset=utf-8",
        include_bytes!("../../../console/dist/main.css"),
    ),
    ("/console/icon.svg", "image/svg+xml", include_bytes!("../../../console/dist/icon.svg")),
];

const HEADERS: [(HeaderName, &str); 4] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
    ),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
];

/// How long a login lasts, and how many a role has at most.
const LOGIN_TIME: Duration = Duration::from_secs(12 * 3600);
const LOGINS_MAX: usize = 100;

/// Most bytes of a request from a caller that has not logged in.
const ANONYMOUS_BYTES_MAX: usize = 64 << 10;

struct Console {
    node: Arc<dyn HttpState>,
    /// The threads of SQL sessions.
    sessions: Handle,
    /// By the digest of their tokens.
    logins: Mutex<HashMap<[u8; 32], Login>>,
}

struct Login {
    user: String,
    stored_password: String,
    begun: Instant,
}

/// Who a request is of.
#[derive(Deserialize)]
struct Credentials {
    #[serde(deserialize_with = "name")]
    user: String,
    #[serde(deserialize_with = "name")]
    database: String,
    password: Option<String>,
}

/// A name is truncated as in a startup packet, before the log or the throttle keep it.
fn name<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(types::string::truncate_name(&String::deserialize(from)?).to_owned())
}

pub(super) fn router(node: Arc<dyn HttpState>, sessions: Handle) -> Router {
    let console = Arc::new(Console { node, sessions, logins: Mutex::default() });
    let limit = axum::middleware::map_request_with_state(console.clone(), limit_anonymous);
    let requests = Router::new()
        .route("/console/login", post(log_in).layer(DefaultBodyLimit::max(ANONYMOUS_BYTES_MAX)))
        .route("/console/logout", post(log_out))
        .route("/console/query", post(query::run).layer(limit));

    let all = FILES.into_iter().fold(requests, |router, (path, kind, bytes)| {
        router.route(path, get(async move || ([(header::CONTENT_TYPE, kind)], bytes)))
    });
    let with_headers =
        axum::middleware::map_response(async |response: Response| (HEADERS, response));
    all.layer(with_headers).with_state(console)
}

/// The role is named in the body, so that is read before the caller is known.
async fn limit_anonymous(
    State(console): State<Arc<Console>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    mut request: Request,
) -> Request {
    let has_login =
        token(request.headers()).is_some_and(|token| console.logins.lock().contains_key(&token));
    if !has_login
        && !console.node.sql().is_some_and(|server| server.trusts(peer.ip().to_canonical()))
    {
        DefaultBodyLimit::max(ANONYMOUS_BYTES_MAX).apply(&mut request);
    }
    request
}

impl Console {
    /// The server, for a request of the console's own page.
    fn server(&self, headers: &HeaderMap) -> Result<Arc<PgServer>, Refusal> {
        let origin = header(headers, header::ORIGIN)
            .and_then(|origin| origin.strip_prefix("http://").or(origin.strip_prefix("https://")));
        if origin.is_none() || origin != header(headers, header::HOST) {
            return Err(Refusal(
                StatusCode::FORBIDDEN,
                "the request comes from another origin".into(),
            ));
        }
        let reason = || {
            self.node
                .ready()
                .err()
                .unwrap_or_else(|| "this node does not have the role proxy".into())
        };
        self.node.sql().ok_or_else(|| Refusal(StatusCode::SERVICE_UNAVAILABLE, reason()))
    }

    /// The rules are asked at each request.
    fn admit(
        &self,
        peer: SocketAddr,
        headers: &HeaderMap,
        who: &Credentials,
    ) -> Result<(Arc<PgServer>, Option<String>), Refusal> {
        let (server, logins) = (self.server(headers)?, self.logins.lock());
        let login = token(headers)
            .and_then(|token| logins.get(&token))
            .filter(|login| login.user == who.user && login.begun.elapsed() < LOGIN_TIME);
        let earlier = login.map(|login| login.stored_password.clone());
        drop(logins);

        let proof = who
            .password
            .as_deref()
            .map(Proof::Password)
            .or(earlier.as_deref().map(Proof::Earlier))
            .unwrap_or(Proof::None);
        let may_be_trusted = header(headers, header::HOST).is_some_and(is_own_name);
        let caller = Caller {
            peer: peer.ip().to_canonical(),
            user: &who.user,
            database: &who.database,
            may_be_trusted,
        };
        let proved = crate::time_slices::beside_tasks(|| server.admit_to_console(&caller, &proof))
            .map_err(|error| unauthorized(&error))?;
        Ok((server, proved))
    }
}

fn token(headers: &HeaderMap) -> Option<[u8; 32]> {
    Some(Sha256::digest(header(headers, header::AUTHORIZATION)?.strip_prefix("Bearer ")?).into())
}

fn unauthorized(error: &SqlError) -> Refusal {
    Refusal(StatusCode::UNAUTHORIZED, error.message.clone())
}

async fn log_in(
    State(console): State<Arc<Console>>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    headers: HeaderMap,
    Json(who): Json<Credentials>,
) -> Result<Json<Value>, Refusal> {
    let (server, proved) = console.admit(peer, &headers, &who)?;
    query::connect(&server, peer, &who, true).await?.close().await;
    let Some(stored_password) = proved.filter(|_| who.password.is_some()) else {
        return Ok(Json(json!({ "node": console.node.node().0 })));
    };

    let (token, mut logins) =
        (const_hex::encode(rand::random::<[u8; 32]>()), console.logins.lock());
    let mut own: Vec<Instant> =
        logins.values().filter(|login| login.user == who.user).map(|login| login.begun).collect();
    own.sort_unstable();
    let oldest = own.iter().rev().nth(LOGINS_MAX - 1).copied();
    logins.retain(|_, login| {
        login.begun.elapsed() < LOGIN_TIME && (login.user != who.user || Some(login.begun) > oldest)
    });
    logins.insert(
        Sha256::digest(&token).into(),
        Login { user: who.user, stored_password, begun: Instant::now() },
    );
    Ok(Json(json!({ "node": console.node.node().0, "token": token })))
}

async fn log_out(
    State(console): State<Arc<Console>>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, Refusal> {
    console.server(&headers)?;
    token(&headers).and_then(|token| console.logins.lock().remove(&token));
    Ok(Json(json!({})))
}
