//! The web console: its files, and the requests that its page makes. All but the node's view of its peers comes from SQL.
//!
//! **No other site's page can use it.** A request has to name this server as its origin, there are no cookies, and trust
//! holds only under a host name that no one else's DNS can give to this address.

mod logins;
mod query;

use super::guard::{header, is_own_name, trusts};
use super::{HttpState, Refusal};
use crate::pg::{Admission, AuthorizationRequest, Caller, Grant, PgServer, Proof};
use axum::extract::{ConnectInfo, DefaultBodyLimit, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use logins::Logins;
use rpc::Ends;
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use std::sync::Arc;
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

/// Most bytes of a request from a caller that has not logged in.
const ANONYMOUS_BYTES_MAX: usize = 64 << 10;

struct Console {
    node: Arc<dyn HttpState>,
    /// The threads of SQL sessions.
    sessions: Handle,
    logins: Logins,
}

/// Who a request is of.
#[derive(Deserialize)]
struct Credentials {
    #[serde(deserialize_with = "name")]
    user: String,
    #[serde(deserialize_with = "name")]
    database: String,
    password: Option<String>,
    grant: Option<Grant>,
    /// Set once the caller is admitted.
    #[serde(skip)]
    system_user: Option<String>,
}

impl Credentials {
    fn caller(&self, ends: Ends, headers: &HeaderMap) -> Caller<'_> {
        Caller {
            peer: ends.peer.ip().to_canonical(),
            ends,
            user: &self.user,
            database: &self.database,
            may_be_trusted: header(headers, header::HOST).is_some_and(is_own_name),
        }
    }
}

/// A wish to log in through a provider.
#[derive(Deserialize)]
struct SignOn {
    #[serde(flatten)]
    who: Credentials,
    /// The page's address. The provider accepts only those that are registered.
    redirect_uri: String,
}

/// A name is truncated as in a startup packet, before the log or the throttle keep it.
fn name<'de, D: Deserializer<'de>>(from: D) -> Result<String, D::Error> {
    Ok(types::string::truncate_name(&String::deserialize(from)?).to_owned())
}

pub(super) fn router(node: Arc<dyn HttpState>, sessions: Handle) -> Router {
    let console = Arc::new(Console { node, sessions, logins: Logins::default() });
    let limit = axum::middleware::map_request_with_state(console.clone(), limit_anonymous);
    let refresh = axum::middleware::map_request_with_state(console.clone(), refresh_login);
    let requests = Router::new()
        .route("/console/login", post(log_in).layer(DefaultBodyLimit::max(ANONYMOUS_BYTES_MAX)))
        .route("/console/methods", post(methods))
        .route(
            "/console/authorize",
            post(authorize).layer(DefaultBodyLimit::max(ANONYMOUS_BYTES_MAX)),
        )
        .route("/console/logout", post(log_out))
        .route("/console/query", post(query::run).layer(limit))
        .route("/console/peers", post(peers).layer(DefaultBodyLimit::max(ANONYMOUS_BYTES_MAX)))
        .route_layer(refresh);

    let all = FILES.into_iter().fold(requests, |router, (path, kind, bytes)| {
        router.route(path, get(async move || ([(header::CONTENT_TYPE, kind)], bytes)))
    });
    let with_headers =
        axum::middleware::map_response(async |response: Response| (HEADERS, response));
    all.layer(with_headers).with_state(console)
}

/// A login may have begun or ended on another node.
async fn refresh_login(State(console): State<Arc<Console>>, request: Request) -> Request {
    let token = token(request.headers()).map(str::to_owned);
    if let Some((token, server)) = token.zip(console.node.sql()) {
        console.logins.refresh(&server.engine, &token).await;
    }
    request
}

/// The role is named in the body, so that is read before the caller is known.
async fn limit_anonymous(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<Ends>,
    mut request: Request,
) -> Request {
    let has_login =
        token(request.headers()).is_some_and(|token| console.logins.get(token).is_some());
    if !has_login
        && !console.node.sql().is_some_and(|server| server.trusts(ends.peer.ip().to_canonical()))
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
    async fn admit(
        &self,
        ends: Ends,
        headers: &HeaderMap,
        who: &mut Credentials,
    ) -> Result<(Arc<PgServer>, Option<Admission>), Refusal> {
        let server = self.server(headers)?;
        let login = token(headers).and_then(|token| Some((token, self.logins.get(token)?)));
        let was_made_with = |stored: &str| {
            login.as_ref().is_some_and(|(token, own)| own.is_of(token, &who.user, stored))
        };

        let proof = who
            .password
            .as_deref()
            .map(Proof::Password)
            .or(who.grant.as_ref().map(Proof::Grant))
            .or(login.is_some().then_some(Proof::Earlier(&was_made_with)))
            .unwrap_or(Proof::None);
        let admission = server
            .admit_to_console(&who.caller(ends, headers), &proof)
            .await
            .map_err(|error| unauthorized(&error))?;

        who.system_user = match &admission {
            Some(admission) => Some(admission.system_user.clone()),
            None => login.and_then(|(_, own)| own.system_user_of(&who.user)),
        };
        Ok((server, admission))
    }
}

fn token(headers: &HeaderMap) -> Option<&str> {
    header(headers, header::AUTHORIZATION)?.strip_prefix("Bearer ")
}

fn unauthorized(error: &SqlError) -> Refusal {
    Refusal(StatusCode::UNAUTHORIZED, error.message.clone())
}

async fn log_in(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<Ends>,
    headers: HeaderMap,
    Json(mut who): Json<Credentials>,
) -> Result<Json<Value>, Refusal> {
    let (server, admission) = console.admit(ends, &headers, &mut who).await?;
    query::connect(&server, ends.peer, &who, true).await?.close().await;
    let Some(admission) = admission else {
        return Ok(Json(json!({ "node": console.node.node().0 })));
    };

    let token = console.logins.create(&server.engine, &who.user, admission).await;
    Ok(Json(json!({ "node": console.node.node().0, "token": token })))
}

/// What the login form offers besides a password.
async fn methods(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<Ends>,
    headers: HeaderMap,
) -> Result<Json<Value>, Refusal> {
    let has_provider =
        console.server(&headers)?.has_console_provider(ends.peer.ip().to_canonical());
    Ok(Json(json!({ "provider": has_provider })))
}

async fn authorize(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<Ends>,
    headers: HeaderMap,
    Json(wish): Json<SignOn>,
) -> Result<Json<AuthorizationRequest>, Refusal> {
    let (server, caller) = (console.server(&headers)?, wish.who.caller(ends, &headers));
    let request = server.authorization_request(&caller, &wish.redirect_uri).await;
    request.map(Json).map_err(|error| unauthorized(&error))
}

async fn log_out(
    State(console): State<Arc<Console>>,
    headers: HeaderMap,
) -> Result<impl IntoResponse, Refusal> {
    let server = console.server(&headers)?;
    if let Some(token) = token(&headers)
        && !console.logins.end(&server.engine, token).await
    {
        let reason = "the login cannot be ended on other nodes: meta does not answer";
        return Err(Refusal(StatusCode::SERVICE_UNAVAILABLE, reason.into()));
    }
    Ok(Json(json!({})))
}

/// The node's own view. Like `sharddb.nodes`, it is for every role that may log in.
async fn peers(
    State(console): State<Arc<Console>>,
    ConnectInfo(ends): ConnectInfo<Ends>,
    headers: HeaderMap,
    Json(mut who): Json<Credentials>,
) -> Result<Json<Value>, Refusal> {
    let node = &console.node;
    let is_trusted =
        trusts(&**node, ends) && header(&headers, header::HOST).is_some_and(is_own_name);
    match console.server(&headers) {
        // A node that is starting knows no roles, so it can go only by who is calling.
        Err(Refusal(StatusCode::SERVICE_UNAVAILABLE, _)) if is_trusted => {}
        _ => {
            let (server, _) = console.admit(ends, &headers, &mut who).await?;
            query::connect(&server, ends.peer, &who, true).await?.close().await;
        }
    }

    // While the node is ready, the page has the load of all nodes from SQL.
    let report = node.report();
    let samples = if report.not_ready.is_some() { node.samples() } else { json!([]) };
    Ok(Json(json!({ "report": report, "samples": samples })))
}
