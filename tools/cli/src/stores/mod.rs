//! The places of backups: folders, and buckets of S3.

mod s3;

use backup::{Listed, Store, Stores};
use base::{BoxFuture, ClusterId};
use bytes::Bytes;
use futures::TryStreamExt;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{Error, ObjectMeta, ObjectStore, ObjectStoreExt};
use std::fmt::Display;
use std::sync::Arc;
use types::{SqlError, SqlResult, sqlstate};
use url::Url;

/// The stores of a node.
pub struct NodeStores(pub ClusterId);

impl Stores for NodeStores {
    fn open(&self, url: &str) -> SqlResult<Arc<dyn Store>> {
        open(url)
    }

    fn cluster(&self) -> ClusterId {
        self.0
    }

    fn random(&self) -> u64 {
        rand::random()
    }
}

/// Checks the URL. Errors do not repeat it, because it may hold keys.
pub fn open(url: &str) -> SqlResult<Arc<dyn Store>> {
    let url = Url::parse(url)
        .map_err(|error| invalid(format!("{error}; it begins with file:/// or s3://")))?;
    if !url.username().is_empty()
        || url.password().is_some()
        || url.port().is_some()
        || url.fragment().is_some()
    {
        return Err(invalid("it has no user, password, port or fragment"));
    }

    let objects: Box<dyn ObjectStore> = match url.scheme() {
        "file" if url.host().is_some() || url.query().is_some() => {
            return Err(invalid("file:// is followed by an absolute path, and nothing else"));
        }
        "file" => Box::new(LocalFileSystem::new().with_fsync(true)),
        "s3" => Box::new(s3::open(&url)?),
        other => {
            return Err(SqlError::not_supported(format!(
                "backups to {other}:// are not supported"
            )));
        }
    };
    let folder = Path::from_url_path(url.path()).map_err(invalid)?;
    Ok(Arc::new(Folder(PrefixStore::new(objects, folder))))
}

fn invalid(reason: impl Display) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid URL of a backup: {reason}"))
}

struct Folder(PrefixStore<Box<dyn ObjectStore>>);

impl Store for Folder {
    fn get<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<Option<Bytes>>> {
        Box::pin(async move {
            match async { self.0.get(&name.into()).await?.bytes().await }.await {
                Err(Error::NotFound { .. }) => Ok(None),
                other => other.map(Some).map_err(|error| failed("read", name, &error)),
            }
        })
    }

    fn put<'a>(&'a self, name: &'a str, bytes: Bytes) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            self.0
                .put(&name.into(), bytes.into())
                .await
                .map(drop)
                .map_err(|error| failed("write", name, &error))
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, SqlResult<Vec<Listed>>> {
        Box::pin(async move {
            let found = self.0.list_with_delimiter(Some(&folder.into())).await;
            let found = found.map_err(|error| failed("list", folder, &error))?;
            Ok(found.objects.into_iter().map(listed).collect())
        })
    }

    fn list_after<'a>(
        &'a self,
        folder: &'a str,
        offset: &'a str,
    ) -> BoxFuture<'a, SqlResult<Vec<Listed>>> {
        Box::pin(async move {
            let found = self.0.list_with_offset(Some(&folder.into()), &offset.into());
            let found = found.map_ok(listed).try_collect().await;
            found.map_err(|error| failed("list", folder, &error))
        })
    }

    fn delete<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            match self.0.delete(&name.into()).await {
                Err(Error::NotFound { .. }) => Ok(()),
                other => other.map_err(|error| failed("remove", name, &error)),
            }
        })
    }
}

fn listed(file: ObjectMeta) -> Listed {
    Listed {
        name: file.location.to_string(),
        bytes: file.size,
        modified: file.last_modified.timestamp_micros().max(0) as u64,
    }
}

/// A job waits for a server that does not answer, and fails for one that says no.
fn failed(verb: &str, name: &str, error: &Error) -> SqlError {
    let code = match error {
        Error::Generic { store: "S3", source } if !is_refusal(&source.to_string()) => {
            sqlstate::CONNECTION_FAILURE
        }
        _ => sqlstate::IO_ERROR,
    };
    SqlError::new(code, format!("could not {verb} backup file \"{name}\": {error}"))
}

/// `object_store` keeps the type of these errors private, so only the text has the status.
fn is_refusal(error: &str) -> bool {
    let status =
        error.split_once("status code: ").and_then(|(_, rest)| rest.get(..3)?.parse::<u16>().ok());
    match status {
        Some(408 | 429 | 500 | 502..) => false,
        Some(_) => !error.contains("<Code>RequestTimeout<"),
        None => ["redirect without LOCATION", "invalid list response"]
            .iter()
            .any(|text| error.contains(text)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrong_urls_are_refused_without_being_repeated() {
        for url in [
            "/secret",
            "file://secret/a",
            "file:///a?secret",
            "s3://a:secret@b/c",
            "s3://b/c?key=secret",
            "gs://secret",
        ] {
            let error = open(url).err().unwrap();
            assert!(!error.message.contains("secret"), "{url}: {error}");
        }
    }
}
