//! The later releases of extensions that come with PostgreSQL 18.

use super::Available;

impl Available {
    /// That release, and the script that leads there from the first one.
    pub(super) fn update(&self) -> Option<(&'static str, &'static str)> {
        Some(match self.name {
            // These have changed in their implementation alone.
            "btree_gist" | "citext" => ("1.8", ""),
            "earthdistance" => ("1.2", ""),
            "pgcrypto" => ("1.4", include_str!("pgcrypto_1.4.sql")),
            "pg_stat_statements" => ("1.12", include_str!("pg_stat_statements_1.12.sql")),
            _ => return None,
        })
    }
}
