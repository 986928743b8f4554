//! What a rule of the method `jwt` or `oauth` demands of a token, and the console's authorization code flow with PKCE.
//!
//! The page keeps the state of that flow, so it may begin and end on different nodes.

use super::provider::{Provider, send};
use super::{Identity, SsoError, jwt};
use crate::pg::hba::Options;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use reqwest::header::CONTENT_TYPE;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use url::form_urlencoded;

/// These ask for claims or refresh tokens. They permit nothing, so providers need not list them in a token.
const IDENTITY_SCOPES: [&str; 5] = ["openid", "profile", "email", "groups", "offline_access"];

/// Entra ID's scope for all that a client was granted before. No token lists it.
const DEFAULT_SCOPE: &str = "/.default";

/// Claims whose names end so tell what a person belongs to, also if they have a single value.
const GROUP_CLAIMS: [&str; 6] = ["groups", "group", "roles", "role", "entitlements", "memberof"];

pub(in crate::pg) struct RelyingParty {
    provider: Provider,
    audiences: Vec<String>,
    /// What clients ask for.
    scope: String,
    /// What a token must have.
    required_scope: String,
    /// The claim that is mapped to roles.
    claim: String,
    /// The claim that names the person.
    identity_claim: Option<String>,
    /// The console's registration with the provider.
    client_id: Option<String>,
    client_secret: Option<String>,
}

/// Whom a valid token is about.
pub(in crate::pg) struct Subject {
    pub(in crate::pg) identity: Identity,
    /// The values of the rule's claim.
    pub(in crate::pg) names: Vec<String>,
}

/// Where the page sends its user, and what it keeps meanwhile.
#[derive(Serialize)]
pub(crate) struct AuthorizationRequest {
    url: String,
    state: String,
    verifier: String,
}

/// What the user comes back with.
#[derive(Deserialize)]
pub(crate) struct Grant {
    code: String,
    verifier: String,
    redirect_uri: String,
    /// Who has sent the user back (RFC 9207).
    issuer: Option<String>,
}

impl RelyingParty {
    pub(in crate::pg) fn parse(options: &mut Options) -> Result<RelyingParty, String> {
        let scope = options.take("scope").unwrap_or_default();
        let party = RelyingParty {
            provider: Provider::new(&options.require("issuer")?)?,
            audiences: options.require("audience")?.split_whitespace().map(str::to_owned).collect(),
            required_scope: options.take("required_scope").unwrap_or_else(|| scope.clone()),
            scope,
            claim: options.take("claim").unwrap_or_else(|| "sub".into()),
            identity_claim: options.take("identity_claim"),
            client_id: options.take("client_id"),
            client_secret: options.take("client_secret"),
        };
        if party.client_secret.is_some() && party.client_id.is_none() {
            return Err("client_secret cannot be set without client_id".into());
        }
        Ok(party)
    }

    pub(in crate::pg) fn has_console_client(&self) -> bool {
        self.client_id.is_some()
    }

    /// Tells a client of OAUTHBEARER where it gets a token.
    pub(in crate::pg) fn challenge(&self) -> String {
        let discovery = self.provider.discovery.as_str();
        json!({ "status": "invalid_token", "openid-configuration": discovery, "scope": self.scope })
            .to_string()
    }

    /// Checks a token that a client shows.
    pub(in crate::pg) async fn verify(&self, token: &str) -> Result<Subject, SsoError> {
        let claims = self.claims(token, &self.audiences).await?;
        let is_entra = claims.get("scope").is_none() && claims["scp"].is_string();
        self.check_scope(claims.get("scope").unwrap_or(&claims["scp"]), is_entra)?;
        self.subject(&claims, claims["exp"].as_f64().map(|seconds| seconds as u64))
    }

    async fn claims(&self, token: &str, audiences: &[String]) -> Result<Value, SsoError> {
        let header = jwt::header(token)?;
        let metadata =
            self.provider.metadata(|own| own.keys.iter().any(|key| key.fits(&header))).await?;

        let keys = metadata.keys.iter().filter(|key| key.fits(&header));
        let verdicts = keys.map(|key| key.verify(token, &header, &metadata.issuer, audiences));
        verdicts
            .reduce(Result::or)
            .unwrap_or_else(|| denied("the provider has no key for the token"))
    }

    /// `is_entra`: the scopes come in the form of Entra ID's tokens.
    fn check_scope(&self, granted: &Value, is_entra: bool) -> Result<(), SsoError> {
        let granted = texts(granted).join(" ");

        // Entra ID is asked for `api://application/name` or `https://host/name`, and grants `name`.
        let is_granted = |wanted: &str| {
            let is_prefixed =
                wanted.starts_with("api://") || is_entra && wanted.starts_with("https://");
            let short = wanted.rsplit('/').next().filter(|_| is_prefixed);
            let mut all = granted.split_whitespace().chain(IDENTITY_SCOPES);
            wanted.ends_with(DEFAULT_SCOPE) || all.any(|own| own == wanted || Some(own) == short)
        };
        match self.required_scope.split_whitespace().find(|wanted| !is_granted(wanted)) {
            Some(missing) => denied(format!("the token lacks the scope {missing}")),
            None => Ok(()),
        }
    }

    fn subject(&self, claims: &Value, expiry: Option<u64>) -> Result<Subject, SsoError> {
        let Some(value) = claim(claims, &self.claim) else {
            return denied(format!("the token lacks the claim {}", self.claim));
        };
        let verified = &claims["email_verified"];
        if self.claim == "email" && (verified.as_bool() == Some(false) || verified == "false") {
            return denied("the token's email address is not verified");
        }

        // Groups name nobody.
        let is_group = GROUP_CLAIMS.iter().any(|end| self.claim.to_lowercase().ends_with(end));
        let name = match &self.identity_claim {
            Some(own) => claim(claims, own).and_then(Value::as_str),
            None if is_group => claims["sub"].as_str().or(value.as_str()),
            None => value.as_str().or(claims["sub"].as_str()),
        };
        let Some(name) = name else {
            let lacking = self.identity_claim.as_deref().unwrap_or("sub");
            return denied(format!("the token lacks the claim {lacking}"));
        };
        Ok(Subject { identity: Identity { name: name.to_owned(), expiry }, names: texts(value) })
    }

    fn client_id(&self) -> Result<&String, SsoError> {
        self.client_id.as_ref().ok_or_else(|| SsoError::Denied("the rule has no client_id".into()))
    }

    /// Begins a login of the console.
    pub(in crate::pg) async fn authorization_request(
        &self,
        redirect_uri: &str,
    ) -> Result<AuthorizationRequest, SsoError> {
        let metadata = self.provider.metadata(|_| true).await?;
        let mut url = self.provider.endpoint(&metadata.document, "authorization_endpoint")?;
        let [state, verifier] = [(); 2].map(|()| const_hex::encode(rand::random::<[u8; 32]>()));
        let others = self.scope.split_whitespace().filter(|own| *own != "openid");
        let scopes: Vec<&str> = std::iter::once("openid").chain(others).collect();

        url.query_pairs_mut()
            .append_pair("response_type", "code")
            .append_pair("client_id", self.client_id()?)
            .append_pair("redirect_uri", redirect_uri)
            .append_pair("scope", &scopes.join(" "))
            .append_pair("state", &state)
            .append_pair("nonce", &digest(&verifier))
            .append_pair("code_challenge", &digest(&verifier))
            .append_pair("code_challenge_method", "S256");
        Ok(AuthorizationRequest { url: url.into(), state, verifier })
    }

    /// Ends it: exchanges the code for an ID token.
    pub(in crate::pg) async fn redeem(&self, grant: &Grant) -> Result<Subject, SsoError> {
        let metadata = self.provider.metadata(|_| true).await?;
        if grant.issuer.as_ref().is_some_and(|issuer| *issuer != metadata.issuer) {
            return denied("the code comes from another issuer");
        }
        let response = self.request_tokens(grant).await?;
        let Some(token) = response["id_token"].as_str() else {
            return denied(format!("the provider gives no ID token: {}", response["error"]));
        };

        let claims = self.claims(token, std::slice::from_ref(self.client_id()?)).await?;
        if claims["nonce"] != digest(&grant.verifier) {
            return denied("the ID token belongs to another login");
        }

        // Without this field all was granted that was asked for.
        if let Some(granted) = response.get("scope") {
            self.check_scope(granted, false)?;
        }

        // Keycloak and Entra ID have roles in the access token only. That is checked as if it had been pasted.
        match response["access_token"].as_str() {
            Some(token) if claim(&claims, &self.claim).is_none() && jwt::header(token).is_ok() => {
                let mut subject = self.verify(token).await?;
                subject.identity.expiry = None;
                Ok(subject)
            }
            _ => self.subject(&claims, None),
        }
    }

    async fn request_tokens(&self, grant: &Grant) -> Result<Value, SsoError> {
        let (client_id, metadata) = (self.client_id()?, self.provider.metadata(|_| true).await?);
        let form = form_urlencoded::Serializer::new(String::new())
            .append_pair("grant_type", "authorization_code")
            .append_pair("code", &grant.code)
            .append_pair("code_verifier", &grant.verifier)
            .append_pair("redirect_uri", &grant.redirect_uri)
            .extend_pairs(self.client_secret.is_none().then_some(("client_id", client_id)))
            .finish();

        let url = self.provider.endpoint(&metadata.document, "token_endpoint")?;
        let mut request = self
            .provider
            .client()
            .await?
            .post(url)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        if let Some(secret) = &self.client_secret {
            let encoded =
                |text: &str| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
            request = request.basic_auth(encoded(client_id), Some(encoded(secret)));
        }

        match send(request.body(form)).await? {
            (status, _) if status.is_server_error() => {
                Err(SsoError::Unavailable(format!("token_endpoint answers {status}")))
            }
            (_, response) => Ok(response),
        }
    }
}

fn denied<T>(reason: impl Into<String>) -> Result<T, SsoError> {
    Err(SsoError::Denied(reason.into()))
}

/// By its name, or by a JSON pointer.
fn claim<'a>(claims: &'a Value, name: &str) -> Option<&'a Value> {
    claims.get(name).or_else(|| claims.pointer(name))
}

/// A claim is one text or a list.
fn texts(claim: &Value) -> Vec<String> {
    let items = claim.as_array().map_or(std::slice::from_ref(claim), Vec::as_slice);
    items.iter().filter_map(Value::as_str).map(str::to_owned).collect()
}

fn digest(verifier: &str) -> String {
    BASE64_URL_SAFE_NO_PAD.encode(Sha256::digest(verifier))
}
