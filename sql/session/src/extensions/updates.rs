//! The later releases of extensions that come with PostgreSQL 18.

use super::Available;
use types::PostgresVersion;

/// The step from an extension's first release to a later one.
pub struct Update {
    pub release: &'static str,
    pub script: &'static str,
    /// The names of the objects that the script drops.
    pub dropped: &'static [&'static str],
}

impl Available {
    pub fn update(&self) -> Option<Update> {
        let (release, script, dropped): (_, _, &[&str]) = match self.name {
            // These have changed in their implementation alone.
            "btree_gist" | "citext" => ("1.8", "", &[]),
            "earthdistance" => ("1.2", "", &[]),
            "pgcrypto" => ("1.4", include_str!("pgcrypto_1.4.sql"), &[]),
            "pg_stat_statements" => (
                "1.12",
                include_str!("pg_stat_statements_1.12.sql"),
                &["pg_stat_statements", "pg_stat_statements_reset"],
            ),
            _ => return None,
        };
        Some(Update { release, script, dropped })
    }

    /// The releases that a version of PostgreSQL lists, the oldest first.
    pub fn releases(&self, version: PostgresVersion) -> Vec<&'static str> {
        let later = self.update().filter(|_| version.is_18()).map(|update| update.release);
        std::iter::once(self.release).chain(later).collect()
    }

    pub fn default_release(&self, version: PostgresVersion) -> &'static str {
        self.releases(version).pop().unwrap_or(self.release)
    }
}
