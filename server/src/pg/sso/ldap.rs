//! The method `ldap`, with PostgreSQL's options and its two modes: simple bind and search+bind.

use super::failover::Failover;
use super::{SsoError, TIMEOUT, install_tls_provider};
use crate::pg::hba::Options;
use futures::FutureExt;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry, SearchOptions};
use percent_encoding::percent_decode_str;
use rustls::ClientConfig;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use url::Url;

/// Stands for the user's name in a filter.
const PLACEHOLDER: &str = "$username";

/// Result codes of RFC 4511.
const SUCCESS: u32 = 0;
const BUSY: u32 = 51;
const UNAVAILABLE: u32 = 52;

/// Asks for entries without their attributes.
const NO_ATTRIBUTES: &str = "1.1";

/// Time between two probes of a server whose verdict is outstanding.
const PROBE_PAUSE: Duration = Duration::from_secs(2);

pub(in crate::pg) struct Directory {
    failover: Failover,
    tls: Option<Arc<ClientConfig>>,
    uses_start_tls: bool,
    mode: Mode,
}

enum Mode {
    SimpleBind { prefix: String, suffix: String },
    SearchBind(Search),
}

struct Search {
    base: String,
    scope: Scope,
    filter: String,
    /// The name and password to search with; anonymous without.
    account: Option<(String, String)>,
}

impl From<LdapError> for SsoError {
    fn from(error: LdapError) -> SsoError {
        SsoError::Unavailable(error.to_string())
    }
}

impl Directory {
    pub(in crate::pg) fn parse(options: &mut Options) -> Result<Directory, String> {
        install_tls_provider();
        let scope = match options.take("ldapurl") {
            Some(url) => expand_url(&url, options)?,
            None => Scope::Subtree,
        };
        let uses_start_tls = match options.take("ldaptls").as_deref() {
            None | Some("0") => false,
            Some("1") => true,
            Some(other) => return Err(format!("invalid ldaptls value: \"{other}\"")),
        };

        let failover = Failover::new(servers(options)?);
        let is_ldaps = failover.servers().iter().any(|server| server.scheme() == "ldaps");
        let tls = (uses_start_tls || is_ldaps).then(::cli::tls::system_authorities::client_config);
        Ok(Directory { failover, tls, uses_start_tls, mode: mode(options, scope)? })
    }

    /// Returns the name that the user has bound as.
    pub(in crate::pg) async fn authenticate(
        &self,
        user: &str,
        password: &str,
        deadline: Instant,
    ) -> Result<String, SsoError> {
        // A server may take it for an anonymous bind, and report success.
        if password.is_empty() {
            return Err(SsoError::Denied("the password is empty".into()));
        }

        let ask = |server| self.ask(server, user, password).boxed();
        self.failover.first_verdict(ask, |server| self.silence(server).boxed(), deadline).await
    }

    async fn connect(&self, server: &Url) -> Result<Ldap, SsoError> {
        let mut settings =
            LdapConnSettings::new().set_starttls(self.uses_start_tls).set_conn_timeout(TIMEOUT);
        if let Some(tls) = &self.tls {
            settings = settings.set_config(tls.clone());
        }
        let (connection, ldap) = LdapConnAsync::from_url_with_settings(settings, server).await?;

        // The task ends when the handle is dropped.
        tokio::spawn(connection.drive());
        Ok(ldap)
    }

    /// Completes when the server leaves an anonymous bind unanswered. A refusal is an answer.
    async fn silence(&self, server: &Url) {
        loop {
            sleep(PROBE_PAUSE).await;
            let probe = async {
                let mut ldap = self.connect(server).await.ok()?;
                ldap.simple_bind("", "").await.ok()?;
                let _ = ldap.unbind().await;
                Some(())
            };
            if timeout(TIMEOUT - PROBE_PAUSE, probe).await != Ok(Some(())) {
                return;
            }
        }
    }

    async fn ask(&self, server: &Url, user: &str, password: &str) -> Result<String, SsoError> {
        let mut ldap = self.connect(server).await?;
        let verdict = self.bind(&mut ldap, user, password).await;
        let _ = ldap.unbind().await;
        verdict
    }

    async fn bind(&self, ldap: &mut Ldap, user: &str, password: &str) -> Result<String, SsoError> {
        let name = match &self.mode {
            Mode::SimpleBind { prefix, suffix } if prefix.contains('=') => {
                format!("{prefix}{}{suffix}", ldap3::dn_escape(user))
            }
            // Active Directory's `DOMAIN\user` and `user@domain` have no escapes.
            Mode::SimpleBind { prefix, suffix } => format!("{prefix}{user}{suffix}"),
            Mode::SearchBind(search) => search.find(ldap, user).await?,
        };

        let result = ldap.simple_bind(&name, password).await?;
        match result.rc {
            SUCCESS => Ok(name),
            BUSY | UNAVAILABLE => Err(SsoError::Unavailable(result.to_string())),
            _ => Err(SsoError::Denied(format!("cannot bind as \"{name}\": {result}"))),
        }
    }
}

impl Search {
    /// The distinguished name of the user's only entry.
    async fn find(&self, ldap: &mut Ldap, user: &str) -> Result<String, SsoError> {
        if let Some((name, password)) = &self.account {
            let bound = ldap.simple_bind(name, password).await?.success();
            bound.map_err(|error| SsoError::Unavailable(format!("ldapbinddn: {error}")))?;
        }

        let filter = self.filter.replace(PLACEHOLDER, &ldap3::ldap_escape(user));
        let ldap = ldap.with_search_options(SearchOptions::new().sizelimit(2));
        let found = ldap.search(&self.base, self.scope, &filter, vec![NO_ATTRIBUTES]).await?;
        if found.0.len() > 1 {
            return Err(SsoError::Denied(format!("several entries match {filter}")));
        }

        let name = found.success()?.0.pop().map(|entry| SearchEntry::construct(entry).dn);
        name.filter(|name| !name.is_empty())
            .ok_or_else(|| SsoError::Denied(format!("no entry matches {filter}")))
    }
}

/// Turns `ldap://host:port/base?attribute?scope?filter` into the options that it stands for.
fn expand_url(text: &str, options: &mut Options) -> Result<Scope, String> {
    let invalid = |why: &str| format!("could not parse LDAP URL \"{text}\": {why}");
    let url = Url::parse(text).map_err(|error| invalid(&error.to_string()))?;
    let mut query = url.query().unwrap_or_default().split('?');
    let [attributes, scope, filter, extensions] =
        [(); 4].map(|()| query.next().unwrap_or_default());
    if !extensions.is_empty() || url.fragment().is_some() {
        return Err(invalid("extensions and fragments are not supported"));
    }

    let port = url.port().map(|port| port.to_string()).unwrap_or_default();
    for (name, value) in [
        ("ldapscheme", url.scheme()),
        ("ldapserver", url.host_str().unwrap_or_default()),
        ("ldapport", port.as_str()),
        ("ldapbasedn", url.path().trim_start_matches('/')),
        ("ldapsearchattribute", attributes.split(',').next().unwrap_or_default()),
        ("ldapsearchfilter", filter),
    ] {
        if !value.is_empty() {
            options.set_default(name, &percent_decode_str(value).decode_utf8_lossy());
        }
    }

    match scope {
        "" | "base" => Ok(Scope::Base),
        "one" => Ok(Scope::OneLevel),
        "sub" => Ok(Scope::Subtree),
        _ => Err(invalid("the scope must be base, one or sub")),
    }
}

fn servers(options: &mut Options) -> Result<Vec<Url>, String> {
    let scheme = options.take("ldapscheme").unwrap_or_else(|| "ldap".into());
    if !["ldap", "ldaps"].contains(&scheme.as_str()) {
        return Err(format!("invalid ldapscheme value: \"{scheme}\""));
    }
    let parse_port = |text: String| {
        text.parse::<u16>().map_err(|_| format!("invalid LDAP port number: \"{text}\""))
    };
    let port = options.take("ldapport").map(parse_port).transpose()?;

    let server = |host: &str| {
        let mut url = Url::parse(&format!("{scheme}://{host}")).ok().filter(Url::has_host)?;
        url.set_port(url.port().or(port)).ok()?;
        Some(url)
    };
    let hosts = options.require("ldapserver")?;
    let servers: Option<Vec<Url>> = hosts.split_whitespace().map(server).collect();
    servers.ok_or_else(|| format!("invalid ldapserver value: \"{hosts}\""))
}

fn mode(options: &mut Options, scope: Scope) -> Result<Mode, String> {
    let (prefix, suffix) = (options.take("ldapprefix"), options.take("ldapsuffix"));
    let search =
        ["ldapbasedn", "ldapbinddn", "ldapbindpasswd", "ldapsearchattribute", "ldapsearchfilter"]
            .map(|name| options.take(name));
    if prefix.is_some() || suffix.is_some() {
        if search.iter().any(Option::is_some) {
            return Err("cannot mix options for simple bind and search+bind modes".into());
        }
        return Ok(Mode::SimpleBind {
            prefix: prefix.unwrap_or_default(),
            suffix: suffix.unwrap_or_default(),
        });
    }

    let [base, name, password, attribute, filter] = search;
    let base = base.ok_or(
        "authentication method \"ldap\" requires argument \"ldapbasedn\", \"ldapprefix\", or \"ldapsuffix\" to be set",
    )?;
    if attribute.is_some() && filter.is_some() {
        return Err("cannot use ldapsearchattribute together with ldapsearchfilter".into());
    }
    if name.is_some() != password.is_some() {
        return Err("ldapbinddn and ldapbindpasswd must be set together".into());
    }

    let attribute = attribute.as_deref().unwrap_or("uid");
    let filter = filter.unwrap_or_else(|| format!("({attribute}={PLACEHOLDER})"));
    let strict = without_blanks(&filter);
    ldap3::parse_filter(&strict).map_err(|()| format!("invalid LDAP filter: \"{filter}\""))?;
    Ok(Mode::SearchBind(Search { base, scope, filter: strict, account: name.zip(password) }))
}

/// OpenLDAP's library, which PostgreSQL uses, allows blanks around the parts of a filter. Those in a value count.
fn without_blanks(filter: &str) -> String {
    let mut is_in_item = false;
    let counts = |c: &char| {
        is_in_item = match c {
            '(' | ')' => false,
            '&' | '|' | '!' | ' ' | '\t' => is_in_item,
            _ => true,
        };
        is_in_item || !matches!(c, ' ' | '\t')
    };
    filter.chars().filter(counts).collect()
}
