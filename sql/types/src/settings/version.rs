//! The versions of PostgreSQL that a session can answer as.

/// `sharddb.postgres_version`. It is fixed when a session begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PostgresVersion {
    #[default]
    V15,
    V18,
}

impl PostgresVersion {
    /// The name of the parameter.
    pub const PARAMETER: &str = "sharddb.postgres_version";

    /// All of them; `version as usize` is a position in it.
    pub const ALL: [PostgresVersion; 2] = [PostgresVersion::V15, PostgresVersion::V18];

    /// The version that a value of the parameter stands for.
    pub fn parse(value: &str) -> Option<PostgresVersion> {
        match value {
            "15" => Some(PostgresVersion::V15),
            "18" => Some(PostgresVersion::V18),
            _ => None,
        }
    }

    pub fn is_18(self) -> bool {
        self == PostgresVersion::V18
    }

    /// `server_version`.
    pub const fn text(self) -> &'static str {
        match self {
            PostgresVersion::V15 => concat!("15.8 (ShardDB ", env!("CARGO_PKG_VERSION"), ")"),
            PostgresVersion::V18 => concat!("18.6 (ShardDB ", env!("CARGO_PKG_VERSION"), ")"),
        }
    }

    /// `server_version_num`.
    pub const fn number(self) -> &'static str {
        match self {
            PostgresVersion::V15 => "150008",
            PostgresVersion::V18 => "180006",
        }
    }
}
