//! The settings of a bucket, from its URL and the `AWS_*` variables.

use super::invalid;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey as Key};
use object_store::{ClientConfigKey, RetryConfig};
use percent_encoding::percent_decode_str;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use types::SqlResult;
use url::Url;

/// What a URL may say, besides `credentials`.
const OPTIONS: [&str; 8] = [
    "endpoint",
    "region",
    "access_key_id",
    "secret_access_key",
    "session_token",
    "allow_http",
    "virtual_hosted_style_request",
    "checksum_algorithm",
];

const CREDENTIALS: [Key; 3] = [Key::AccessKeyId, Key::SecretAccessKey, Key::Token];

/// How long one request is repeated. After that its job goes on from the last checkpoint.
const RETRY_FOR: Duration = Duration::from_secs(20);

type Settings = HashMap<Key, String>;

pub(super) fn open(url: &Url) -> SqlResult<AmazonS3> {
    let bucket = url.host_str().filter(|name| is_name(name));
    let bucket = bucket.ok_or_else(|| invalid("it names no bucket"))?;
    let retry = RetryConfig { retry_timeout: RETRY_FOR, max_retries: 5, ..RetryConfig::default() };
    let mut builder = AmazonS3Builder::new();
    for (key, value) in settings(url, environment())? {
        builder = builder.with_config(key, value);
    }

    // Files are deleted one by one. S3 refuses a bulk delete with status 200, which would pass for an outage.
    builder = builder.with_disable_bulk_delete(true);

    // It fails only if there is a provider already.
    let _ = Arc::unwrap_or_clone(crate::tls::provider()).install_default();
    builder.with_bucket_name(bucket).with_retry(retry).build().map_err(invalid)
}

/// An empty variable counts as unset.
fn environment() -> Settings {
    let variables = std::env::vars_os().filter_map(|(name, value)| {
        let name = name.to_str().filter(|name| name.starts_with("AWS_") && !value.is_empty())?;
        Some((name.to_ascii_lowercase().parse().ok()?, value.into_string().ok()?))
    });
    variables.collect()
}

/// The URL wins over the environment.
fn settings(url: &Url, mut settings: Settings) -> SqlResult<Settings> {
    let (given, asks_machine) = options(url)?;
    if let Some(endpoint) = settings.remove(&Key::S3Endpoint) {
        settings.insert(Key::Endpoint, endpoint);
    }

    // A token or secret belongs to one key id. A URL may still leave just its secret to the environment.
    if let Some(id) = given.get(&Key::AccessKeyId)
        && (given.contains_key(&Key::SecretAccessKey)
            || settings.get(&Key::AccessKeyId).is_some_and(|other| other != id))
    {
        settings.retain(|key, _| !CREDENTIALS.contains(key));
    }
    settings.extend(given);

    // Buckets with Object Lock demand a checksum, but some servers refuse one. So it has to be asked for.
    settings.retain(|key, value| *key != Key::Checksum || value != "none");

    // Without keys the client would ask the cloud's metadata address.
    if !asks_machine && !settings.contains_key(&Key::AccessKeyId) {
        return Err(invalid(
            "there are no keys: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give access_key_id and secret_access_key, or credentials=machine",
        ));
    }
    check_headers(&settings)?;
    check_endpoint(&settings)?;
    Ok(settings)
}

/// Those of the URL, and whether it has `credentials=machine`. Unlike in a form, `+` is no blank: many keys have one.
fn options(url: &Url) -> SqlResult<(Settings, bool)> {
    let (mut given, mut asks_machine) = (Settings::new(), false);
    for option in url.query().unwrap_or_default().split('&').filter(|option| !option.is_empty()) {
        let (name, value) = option.split_once('=').unwrap_or((option, ""));
        let value = percent_decode_str(value).decode_utf8().map_err(invalid)?;
        match name {
            "credentials" if value == "machine" => asks_machine = true,
            _ if OPTIONS.contains(&name) => {
                given.insert(name.parse().map_err(invalid)?, value.into_owned());
            }
            _ => return Err(invalid(format!("unknown option \"{name}\""))),
        }
    }
    Ok((given, asks_machine))
}

/// The client panics at a value that it cannot put into a header or a host name.
fn check_headers(settings: &Settings) -> SqlResult<()> {
    for (key, value) in settings {
        let is_valid = match key {
            Key::Region | Key::DefaultRegion if !settings.contains_key(&Key::Endpoint) => {
                is_name(value)
            }
            Key::Region
            | Key::DefaultRegion
            | Key::AccessKeyId
            | Key::SecretAccessKey
            | Key::Token => !value.contains(char::is_control),
            _ => true,
        };

        if !is_valid {
            let name = key.as_ref().trim_start_matches("aws_");
            return Err(invalid(format!("{name} has an invalid character, such as a newline")));
        }
    }
    Ok(())
}

fn check_endpoint(settings: &Settings) -> SqlResult<()> {
    let Some(endpoint) = settings.get(&Key::Endpoint) else { return Ok(()) };
    let allows_http = settings.get(&Key::Client(ClientConfigKey::AllowHttp)).is_some_and(|value| {
        ["1", "true", "on", "yes", "y"].contains(&value.to_ascii_lowercase().as_str())
    });

    // `Url` repairs much that the client's own parser refuses.
    let (scheme, rest) = endpoint.split_once("://").unwrap_or_default();
    let is_plain = rest.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/[]".contains(c));
    let is_valid = is_plain && !rest.starts_with('/') && Url::parse(endpoint).is_ok();
    match scheme.to_ascii_lowercase().as_str() {
        "http" if !allows_http => Err(invalid("an endpoint with http:// needs allow_http=true")),
        "http" | "https" if is_valid => Ok(()),
        _ => Err(invalid("the endpoint must have the form https://host[:port][/path]")),
    }
}

fn is_name(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// No client is built.
    fn resolve(options: &str, environment: &[(Key, &str)]) -> SqlResult<Settings> {
        let url = format!("s3://b/c?endpoint=https://127.0.0.1:1&{options}").parse().unwrap();
        settings(&url, environment.iter().map(|(key, value)| (*key, (*value).to_owned())).collect())
    }

    #[test]
    fn a_bucket_needs_keys_unless_the_machine_is_to_be_asked() {
        assert!(resolve("", &[]).is_err());
        assert!(resolve("access_key_id=a&secret_access_key=b", &[]).is_ok());
        assert!(resolve("credentials=machine", &[]).is_ok());
    }

    #[test]
    fn the_environment_changes_neither_the_endpoint_nor_the_keys_of_a_url() {
        let keys = "access_key_id=a&secret_access_key=b+c%2B/=";
        let environment =
            [(Key::S3Endpoint, "https://127.0.0.1:2"), (Key::AccessKeyId, "x"), (Key::Token, "t")];
        let found = resolve(keys, &environment).unwrap();
        assert_eq!(found, resolve(keys, &[]).unwrap());
        assert_eq!(found[&Key::SecretAccessKey], "b+c+/=");
        assert_eq!(resolve("", &environment).unwrap()[&Key::Token], "t");
    }
}
