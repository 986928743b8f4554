//! The settings of a node. Flags override environment variables (`SHARDDB_*`), these override the
//! file, and the file overrides the defaults.

use crate::cli::{Role, StartArgs};
use crate::memory::CacheSize;
use crate::node::failpoint::{Failpoint, NO_REPAIR, PANIC_IN_LOOPS};
use crate::pg::{Auth, Balancer, Trust};
use serde::Deserialize;
use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

/// All settings of a node.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    /// Where the data lives.
    pub data_dir: PathBuf,
    /// Address for PostgreSQL clients.
    pub sql_listen: String,
    /// Each gets a Unix-domain socket for PostgreSQL clients.
    #[serde(deserialize_with = "one_or_many")]
    pub unix_socket_directories: Vec<String>,
    /// The mode of these sockets.
    #[serde(deserialize_with = "file_mode")]
    pub unix_socket_permissions: u32,
    /// Address for other nodes.
    pub rpc_listen: String,
    /// Address for metrics and health.
    pub http_listen: String,
    /// Address under which other nodes reach this one; empty is `rpc_listen`.
    pub advertise_rpc: String,
    /// Tablespaces name regions; empty for none.
    pub region: String,
    /// Nodes of one zone may fail together; empty: it shares its zone with no other.
    pub zone: String,
    /// The locale of the databases that a new cluster begins with.
    pub locale: String,
    /// As the leader of meta, it looks for ranges to repair, split and move this often; 0: never.
    pub placement_every_ms: u64,
    /// The roles of this process.
    #[serde(deserialize_with = "one_or_many")]
    pub roles: Vec<Role>,
    /// The first nodes' advertised addresses; empty for a cluster of one.
    #[serde(deserialize_with = "one_or_many")]
    pub join: Vec<String>,
    /// The folder with the certificates; empty: no TLS.
    pub tls_dir: PathBuf,
    /// The file with the secrets for the RPC port; empty: none.
    pub rpc_secret_file: PathBuf,
    /// Log filter, as in `RUST_LOG`.
    pub log: String,
    #[serde(deserialize_with = "word")]
    pub log_format: LogFormat,
    /// What begins each line in the format `postgres`.
    pub log_line_prefix: String,
    /// From where SQL clients are let in without a password: `none`, `loopback`, `private` networks too, or
    /// `any`. With `auto`, those of this machine are until passwords are set.
    #[serde(deserialize_with = "word")]
    pub sql_trust: Trust,
    /// What becomes of the others: `trust` refuses them, `scram` asks for their passwords.
    pub sql_auth: Auth,
    /// A file of rules in the format of `pg_hba.conf`, in place of the two settings above; empty: none.
    pub hba_file: PathBuf,
    /// The user name maps of these rules, in the format of `pg_ident.conf`; empty: none.
    pub ident_file: PathBuf,
    /// Where CREATE TEXT SEARCH DICTIONARY finds its files.
    pub tsearch_dir: PathBuf,
    /// The password that `postgres` gets if it has none; empty: none.
    pub first_password: Secret,
    /// A file with that password in its first line.
    pub first_password_file: PathBuf,
    /// Time limit for a client's TLS handshake, startup packet and password.
    pub authentication_timeout_s: u32,
    /// Most SQL connections at a time that have not logged in.
    pub max_pending_logins: u32,
    /// Most wrong passwords in a minute for one role from one address; 0: no limit.
    pub login_failures_per_minute: u32,
    /// The load balancers whose SQL connections begin with a header of the PROXY protocol.
    #[serde(deserialize_with = "one_or_many")]
    pub proxy_protocol_from: Vec<Balancer>,
    /// After a signal to stop, the node serves for so long without being ready.
    pub stop_wait_s: u64,
    /// Then it waits at most so long for replicas that must catch up before it may stop.
    pub stop_catch_up_s: u64,
    /// Most SQL connections at a time.
    pub max_connections: u32,
    /// So many of them are kept for superusers.
    pub superuser_reserved_connections: u32,
    /// So many more are kept for `pg_use_reserved_connections`.
    pub reserved_connections: u32,
    /// The memory budget of the process; 0: three quarters of what its control group or the machine has.
    pub memory_bytes: u64,
    /// Bytes of RocksDB block cache.
    pub cache_bytes: CacheSize,
    /// Most bytes of rows that large scans leave in memory for the next ones; 0: none.
    pub scan_cache_bytes: CacheSize,
    /// Most bytes of the newest versions of rows that were read by key; 0: none.
    pub row_cache_bytes: CacheSize,
    /// Most bytes of the copies of tables that rarely change; 0: none.
    pub table_cache_bytes: CacheSize,
    /// The cores that the node sizes itself by; 0: all that it may use.
    pub cores: u16,
    /// The number of Raft loops and of appliers; 0: by the cores.
    pub raft_partitions: usize,
    /// Most rows of a column block.
    pub column_block_rows: usize,
    /// A page of a scan ends with the row that brings it to so many bytes.
    pub scan_page_bytes: usize,
    /// Writes are refused when the disk has fewer bytes left than this.
    pub reserve_bytes: u64,
    /// Seconds between two passes of the scrub; 0: none.
    pub scrub_every_s: u64,
    /// Bytes that it reads in a second at most.
    pub scrub_bytes: u64,
    /// How many long statements compute at a time; 0: four for each processor.
    pub admission_slots: usize,
    /// Every so many seconds ANALYZE runs for tables that have changed much; 0: never.
    pub analyze_every_s: u64,
    /// The highest version of the cluster that this node takes part in; 0: the program's own.
    pub version_max: u8,
    /// The cluster's version is raised so many seconds after all nodes know a higher one; 0: only by command.
    pub upgrade_after_s: u64,
    /// Bearer token that opens the debug endpoints to other addresses than those of `sql_trust`; empty: none.
    pub http_token: String,
    /// Where spans are posted, by OTLP over HTTP; empty: nothing is traced.
    pub traces_url: String,
    /// The bearer token for that address; empty: none.
    pub traces_token: Secret,
    /// For tests: the moment of a commit at which the process ends; empty: none.
    pub failpoint: String,
    /// Names of variables that begin like those of settings, but are none.
    #[serde(skip)]
    unknown_variables: Vec<String>,
    #[serde(skip)]
    redacted: BTreeMap<String, String>,
}

/// How the lines of the log are written.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum LogFormat {
    Text,
    Json,
    Postgres,
}

/// A text that `Debug` does not show.
#[derive(Clone, Deserialize)]
#[serde(transparent)]
pub(crate) struct Secret(pub(crate) String);

impl std::fmt::Debug for Secret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

/// The reason why the settings are invalid, in one line.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct SettingsError(String);

impl Settings {
    /// What `locale` names: one of the C library, or one of ICU as its collation is called.
    pub(crate) fn first_locale(&self) -> Result<catalog::Locale, SettingsError> {
        let name = self.locale.as_str();
        let found = match name.ends_with("-x-icu") {
            true => catalog::Collation::built_in_named(name).map(|own| {
                let libc = Some("C.UTF-8".to_owned());
                catalog::Locale { collate: libc.clone(), ctype: libc, ..own.locale.clone() }
            }),
            false => catalog::Locale::of_libc(name, name).ok(),
        };
        found.ok_or_else(|| SettingsError(format!("locale: \"{name}\" is not known")))
    }

    /// Reads all sources. `environment` holds the environment variables of the process.
    pub(crate) fn load(
        args: &StartArgs,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Settings, SettingsError> {
        let wrong = |e: config::ConfigError| SettingsError(format!("invalid settings: {e}"));

        // Each source overrides the earlier ones.
        let mut builder = config::Config::builder();

        // The file is named by a flag or a variable. The variable itself is not a setting.
        let mut environment: HashMap<String, String> = environment.into_iter().collect();
        let file = environment.remove(CONFIG_VARIABLE).map(PathBuf::from);
        if let Some(file) = args.config.as_ref().or(file.as_ref()) {
            builder = builder.add_source(source(file)?);
        }

        // Kubernetes sets `SHARDDB_PORT` and others for a service of that name.
        let unknown = environment.extract_if(|name, _| is_unknown_variable(name));
        let mut unknown_variables: Vec<String> = unknown.map(|(name, _)| name).collect();
        unknown_variables.sort();

        let variables = config::Environment::with_prefix("SHARDDB").source(Some(environment));
        builder = builder.add_source(variables);

        for (name, value) in flags(args) {
            builder = builder.set_override(name, value).map_err(wrong)?;
        }

        // The defaults come last, so that it is known what was given.
        let given = builder.build_cloned().map_err(wrong)?;
        for (name, value) in DEFAULTS {
            builder = builder.set_default(*name, *value).map_err(wrong)?;
            if let Some(number) =
                given.get_string(name).ok().and_then(|text| base::units::convert(name, &text))
            {
                builder = builder.set_override(*name, number.to_string()).map_err(wrong)?;
            }
        }

        let mut settings: Settings =
            builder.build().and_then(config::Config::try_deserialize).map_err(wrong)?;
        settings.unknown_variables = unknown_variables;
        settings.redacted = redact(&given);
        if settings.advertise_rpc.is_empty() {
            settings.advertise_rpc.clone_from(&settings.rpc_listen);
        }

        if !settings.hba_file.as_os_str().is_empty() {
            if let Some(name) =
                ["sql_trust", "sql_auth"].iter().find(|n| given.get_string(n).is_ok())
            {
                return Err(SettingsError(format!("{name} cannot be set together with hba_file")));
            }
            // The debug endpoints must not be open to those whom the rules ask for a password.
            settings.sql_trust = Trust::None;
        }

        settings.validate()?;
        Ok(settings)
    }

    /// The address that other nodes and clients should use for a listening address. A wildcard such
    /// as `0.0.0.0` is replaced by the advertised host.
    pub(crate) fn advertised(&self, listen: &str) -> String {
        match (listen.rsplit_once(':'), self.advertise_rpc.rsplit_once(':')) {
            (Some((host, port)), Some((advertised, _))) if is_wildcard(host) => {
                format!("{advertised}:{port}")
            }
            _ => listen.to_owned(),
        }
    }

    /// The settings that were given, without the values of secrets.
    pub(crate) fn redacted(&self) -> &BTreeMap<String, String> {
        &self.redacted
    }

    /// The port for PostgreSQL clients.
    pub(crate) fn sql_port(&self) -> u16 {
        self.sql_listen.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or_default()
    }

    /// Warns of variables that were ignored: one of them may be a misspelled setting.
    pub(crate) fn warn_of_unknown_variables(&self) {
        if !self.unknown_variables.is_empty() {
            let names = self.unknown_variables.join(", ");
            tracing::warn!("these environment variables are no settings, and are ignored: {names}");
        }
    }

    /// The cores that the node sizes itself by.
    pub(crate) fn cores(&self) -> usize {
        match self.cores {
            0 => std::thread::available_parallelism().map_or(1, usize::from),
            set => set.into(),
        }
    }

    /// True when the process has the role.
    pub(crate) fn has(&self, role: Role) -> bool {
        self.roles.contains(&role) || (role == Role::Proxy && self.roles.contains(&Role::Reader))
    }

    /// Checks the settings that depend on each other. Wrong ones must be found before the data
    /// directory is touched.
    fn validate(&self) -> Result<(), SettingsError> {
        self.check_addresses()?;
        self.check_logins()?;

        if !["", NO_REPAIR, PANIC_IN_LOOPS].contains(&self.failpoint.as_str())
            && Failpoint::named(&self.failpoint).is_none()
        {
            return Err(SettingsError(format!("failpoint: \"{}\" is not known", self.failpoint)));
        }

        self.first_locale()?;
        if !self.region.is_empty() && !base::regions::is_region_name(&self.region) {
            return Err(SettingsError(
                "region must be at most 63 letters, digits, dots, hyphens and underscores".into(),
            ));
        }
        if self.zone.len() > 63 || self.zone.contains(|c: char| c.is_whitespace() || c.is_control())
        {
            return Err(SettingsError("zone must be one word of at most 63 bytes".into()));
        }

        if self.raft_partitions > 64 {
            return Err(SettingsError("raft_partitions must be from 0 to 64".into()));
        }
        if !(1..=16_384).contains(&self.column_block_rows) {
            return Err(SettingsError("column_block_rows must be from 1 to 16384".into()));
        }
        if !(1..=8 << 20).contains(&self.scan_page_bytes) {
            return Err(SettingsError("scan_page_bytes must be from 1 to 8388608".into()));
        }

        if self.roles.is_empty() {
            return Err(SettingsError(
                "roles must name at least one of meta, shard, proxy, reader".into(),
            ));
        }
        if self.has(Role::Reader) && (self.has(Role::Meta) || self.has(Role::Shard)) {
            return Err(SettingsError(
                "a reader never votes, so it cannot have the role meta or shard".into(),
            ));
        }

        self.check_join()?;

        // Without other nodes this one must do everything itself.
        if self.join.is_empty() && !(self.has(Role::Meta) && self.has(Role::Shard)) {
            return Err(SettingsError(
                "a node without the roles meta and shard needs --join to find a cluster".into(),
            ));
        }
        Ok(())
    }

    fn check_addresses(&self) -> Result<(), SettingsError> {
        let addresses = [
            ("sql_listen", &self.sql_listen),
            ("rpc_listen", &self.rpc_listen),
            ("http_listen", &self.http_listen),
            ("advertise_rpc", &self.advertise_rpc),
        ];
        for (name, address) in addresses.into_iter().chain(self.join.iter().map(|a| ("join", a))) {
            check_address(name, address)?;
        }

        if !self.traces_url.is_empty() {
            crate::traces::collector(&self.traces_url)
                .map_err(|wrong| SettingsError(wrong.into()))?;
        }
        Ok(())
    }

    fn check_logins(&self) -> Result<(), SettingsError> {
        let has_file = !self.first_password_file.as_os_str().is_empty();
        let wrong = if has_file && !self.first_password.0.is_empty() {
            "first_password cannot be set together with first_password_file"
        } else if !(1..=600).contains(&self.authentication_timeout_s) {
            "authentication_timeout_s must be from 1 to 600"
        } else if self.hba_file.as_os_str().is_empty() && !self.ident_file.as_os_str().is_empty() {
            "ident_file cannot be set without hba_file"
        } else if self.max_pending_logins == 0 {
            "max_pending_logins must be at least 1"
        } else {
            return Ok(());
        };
        Err(SettingsError(wrong.into()))
    }

    fn check_join(&self) -> Result<(), SettingsError> {
        // Each address becomes a node with an id of its own.
        let mut join = self.join.clone();
        join.sort();
        join.dedup();
        if join.len() != self.join.len() {
            return Err(SettingsError("join names an address twice".into()));
        }

        // Other machines would reach themselves at an address like `0.0.0.0`.
        let host = self.advertise_rpc.rsplit_once(':').map_or("", |(host, _)| host);
        if !self.join.is_empty() && is_wildcard(host) {
            return Err(SettingsError(format!(
                "other nodes cannot reach {}: name an address with --advertise-rpc",
                self.advertise_rpc
            )));
        }
        Ok(())
    }
}

/// The environment variable that names the settings file.
const CONFIG_VARIABLE: &str = "SHARDDB_CONFIG";

const DEFAULTS: &[(&str, &str)] = &[
    ("data_dir", "./sharddb-data"),
    ("sql_listen", "127.0.0.1:5433"),
    ("unix_socket_directories", ""),
    ("unix_socket_permissions", "0777"),
    ("rpc_listen", "127.0.0.1:7433"),
    ("http_listen", "127.0.0.1:8080"),
    ("advertise_rpc", ""),
    ("region", ""),
    ("zone", ""),
    ("locale", "C.UTF-8"),
    ("placement_every_ms", "1000"),
    ("roles", "meta,shard,proxy"),
    ("join", ""),
    ("tls_dir", ""),
    ("rpc_secret_file", ""),
    ("log", "warn,audit=info,query=info"),
    ("log_format", "text"),
    ("log_line_prefix", "%m [%p] "),
    ("sql_trust", "auto"),
    ("sql_auth", "trust"),
    ("hba_file", ""),
    ("ident_file", ""),
    ("tsearch_dir", "/usr/share/postgresql/15/tsearch_data"),
    ("first_password", ""),
    ("first_password_file", ""),
    ("authentication_timeout_s", "60"),
    ("max_pending_logins", "1000"),
    ("login_failures_per_minute", "20"),
    ("proxy_protocol_from", ""),
    ("stop_wait_s", "0"),
    ("stop_catch_up_s", "15"),
    ("max_connections", "1000"),
    ("superuser_reserved_connections", "3"),
    ("reserved_connections", "0"),
    ("memory_bytes", "0"),
    ("cache_bytes", "auto"),
    ("scan_cache_bytes", "auto"),
    ("row_cache_bytes", "auto"),
    ("table_cache_bytes", "auto"),
    ("cores", "0"),
    ("raft_partitions", "0"),
    ("column_block_rows", "4096"),
    ("scan_page_bytes", "8388608"),
    ("reserve_bytes", "67108864"),
    ("scrub_every_s", "86400"),
    ("scrub_bytes", "8388608"),
    ("admission_slots", "0"),
    ("analyze_every_s", "10"),
    ("version_max", "0"),
    ("upgrade_after_s", "86400"),
    ("http_token", ""),
    ("traces_url", ""),
    ("traces_token", ""),
    ("failpoint", ""),
];

/// True for a variable with the prefix of settings that names none. Like `config`, it ignores case.
fn is_unknown_variable(name: &str) -> bool {
    let name = name.to_lowercase();
    name.strip_prefix("sharddb_")
        .is_some_and(|name| DEFAULTS.iter().all(|(known, _)| *known != name))
}

fn redact(given: &config::Config) -> BTreeMap<String, String> {
    let shown = |name: &str| {
        let value = given.get::<config::Value>(name).ok()?;
        let is_secret = ["pass", "token", "secret"].iter().any(|word| name.contains(word));
        Some((name.to_owned(), if is_secret { "<redacted>".to_owned() } else { value.to_string() }))
    };
    DEFAULTS.iter().filter_map(|(name, _)| shown(name)).collect()
}

/// Reads the settings file.
fn source(
    path: &Path,
) -> Result<config::File<config::FileSourceString, config::FileFormat>, SettingsError> {
    let text = std::fs::read_to_string(path)
        .map_err(|e| SettingsError(format!("cannot read {}: {e}", path.display())))?;

    // The format is always TOML, whatever the name of the file ends with.
    Ok(config::File::from_str(&text, config::FileFormat::Toml))
}

/// The flags that were given, as settings.
fn flags(args: &StartArgs) -> Vec<(&'static str, String)> {
    // Like an environment variable, a flag gives a list as one text with commas.
    let roles = args.roles.as_ref().map(|roles| {
        let names: Vec<String> = roles.iter().map(|r| format!("{r:?}").to_lowercase()).collect();
        names.join(",")
    });

    [
        ("data_dir", args.data_dir.as_ref().map(|p| p.display().to_string())),
        ("sql_listen", args.sql_listen.clone()),
        ("rpc_listen", args.rpc_listen.clone()),
        ("http_listen", args.http_listen.clone()),
        ("advertise_rpc", args.advertise_rpc.clone()),
        ("tls_dir", args.tls_dir.as_ref().map(|p| p.display().to_string())),
        ("rpc_secret_file", args.rpc_secret_file.as_ref().map(|p| p.display().to_string())),
        ("region", args.region.clone()),
        ("zone", args.zone.clone()),
        ("locale", args.locale.clone()),
        ("roles", roles),
        ("join", args.join.as_ref().map(|join| join.join(","))),
    ]
    .into_iter()
    .filter_map(|(name, value)| value.map(|value| (name, value)))
    .collect()
}

/// True for an address that means "all addresses of this machine". Others cannot connect to it.
fn is_wildcard(host: &str) -> bool {
    // In front of a port, an IPv6 address stands in brackets: `[::]:7433`.
    let host = host.trim_start_matches('[').trim_end_matches(']');
    host.parse::<std::net::IpAddr>().is_ok_and(|address| address.is_unspecified())
}

/// Checks that an address has the form `host:port`.
fn check_address(name: &str, address: &str) -> Result<(), SettingsError> {
    let port = address
        .rsplit_once(':')
        .and_then(|(host, port)| if host.is_empty() { None } else { port.parse::<u16>().ok() });
    match port {
        Some(_) => Ok(()),
        None => Err(SettingsError(format!("{name}: \"{address}\" is not host:port"))),
    }
}

/// Reads `"0770"`. A number is refused, since it does not tell whether it was meant as octal.
fn file_mode<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<u32, D::Error> {
    let text = String::deserialize(deserializer)?;
    let mode =
        u32::from_str_radix(&text, 8).ok().filter(|mode| text.starts_with('0') && *mode <= 0o777);
    mode.ok_or_else(|| {
        serde::de::Error::custom("unix_socket_permissions must be a text from \"0000\" to \"0777\"")
    })
}

/// Reads a variant of an enum. Unlike that of `config`, the error lists the allowed ones.
fn word<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::de::DeserializeOwned,
{
    let text = serde_json::Value::String(String::deserialize(deserializer)?);
    serde_json::from_value(text).map_err(serde::de::Error::custom)
}

/// Reads a list, or one string with commas.
fn one_or_many<'de, D, T>(deserializer: D) -> Result<Vec<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::de::DeserializeOwned,
{
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum OneOrMany {
        One(String),
        Many(Vec<String>),
    }

    let items = match OneOrMany::deserialize(deserializer)? {
        // Flags and environment variables hold a list as one string.
        OneOrMany::One(text) => text.split(',').map(|s| s.trim().to_owned()).collect(),
        OneOrMany::Many(items) => items,
    };

    items
        .into_iter()
        .filter(|item| !item.is_empty())
        .map(|item| {
            serde_json::from_value(serde_json::Value::String(item))
                .map_err(serde::de::Error::custom)
        })
        .collect()
}

#[cfg(test)]
mod tests;
