//! Finds the jobs that work on the same place.
//!
//! URLs do not tell: one folder has many, by links, mounts, host names and options. Nor would a stored id, which a
//! copy of the folder has too. So a probe file is written through one URL and looked for through the other.

use crate::{Archive, BACKUP, Backup, Location, RESTORE, Restore, SCHEDULE, Schedule, Stores};
use catalog::record::get_field;
use jobs::{Job, JobResult, rows};
use txn::TxnClient;

impl Location {
    /// The active jobs at this place that pass a filter.
    pub async fn jobs(
        &self,
        client: &TxnClient,
        stores: &dyn Stores,
        filter: fn(&Job) -> bool,
    ) -> JobResult<Vec<Job>> {
        let mut found = Vec::new();
        for job in rows::active(client).await? {
            if filter(&job)
                && let Some(other) = location_of(&job)
                && (other.url == self.url || self.probe(client, stores, &other.url).await?)
            {
                found.push(job);
            }
        }
        Ok(found)
    }

    /// True if another URL leads here.
    async fn probe(&self, client: &TxnClient, stores: &dyn Stores, url: &str) -> JobResult<bool> {
        let archive = Archive::at(stores, self).await?;
        let unique = client.now().await?.0.to_be_bytes();
        let name = archive.name_for(&unique);
        archive.write(&name, &unique).await?;
        let seen = async { stores.open(url)?.get(&name).await }.await;

        // If the credentials do not allow this, it is pruned as an orphan.
        let _ = archive.store.delete(&name).await;

        // The other job's credentials may have expired, which is a reason to replace it.
        Ok(seen.map_or_else(|_| address(url) == address(&self.url), |file| file.is_some()))
    }
}

pub(crate) fn location_of(job: &Job) -> Option<Location> {
    match job.kind.as_str() {
        BACKUP => get_field(&job.argument).ok().map(|own: Backup| own.location),
        RESTORE => get_field(&job.argument).ok().map(|own: Restore| own.location),
        SCHEDULE => get_field(&job.argument).ok().map(|own: Schedule| own.location),
        _ => None,
    }
}

/// The path and the endpoint of a URL.
fn address(url: &str) -> (&str, Option<&str>) {
    let (path, options) = url.split_once('?').unwrap_or((url, ""));
    (path.trim_end_matches('/'), options.split('&').find_map(|own| own.strip_prefix("endpoint=")))
}

#[cfg(test)]
mod tests {
    use super::address;

    #[test]
    fn the_endpoint_belongs_to_an_address_and_other_options_do_not() {
        let first = address("s3://b/p?endpoint=one&access_key_id=a");
        assert_eq!(first, address("s3://b/p/?region=r&endpoint=one&access_key_id=b"));
        assert_ne!(first, address("s3://b/p?endpoint=two&access_key_id=a"));
    }
}
