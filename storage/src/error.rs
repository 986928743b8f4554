//! What storage can fail with, by what the caller does about it.

/// A failed storage operation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StorageError {
    /// Refuse writes, go on reading; the operation may be tried again once space is free.
    #[error("disk full")]
    DiskFull,
    /// The process must end: what the disk holds is unknown until it is opened again.
    #[error("could not make writes durable: {0}")]
    SyncFailed(String),
    /// Data on disk is damaged: serve nothing that rests on it.
    #[error("storage is damaged: {0}")]
    Corrupt(String),
    /// A table file is missing or cut whose entries other nodes should have. See [`crate::EngineOptions::may_lose_files`].
    #[error("storage is damaged: {0}")]
    LostFile(String),
    /// Another process works in this directory.
    #[error("data directory {0} is in use by another process")]
    Locked(String),
    /// A newer version of the program wrote this directory.
    #[error("data directory has format {found}, this program reads up to {supported}")]
    NewerFormat {
        /// What the directory says.
        found: u32,
        /// The newest format this program knows.
        supported: u32,
    },
    /// A version of the program that is too old wrote this directory.
    #[error(
        "data directory has format {found}, this program opens formats from {oldest} on: \
         `sharddb migrate` copies its data into a new directory"
    )]
    OlderFormat {
        /// What the directory says.
        found: u32,
        /// The oldest format this program reads.
        oldest: u32,
    },
    /// The directory belongs to another program or user.
    #[error("{0}")]
    ForeignDirectory(String),
    /// A read that was to be short has met too many deleted entries. Do without it.
    #[error("too many deleted entries")]
    TooFar,
    /// Anything else that the operating system or the engine reports.
    #[error("storage: {0}")]
    Io(String),
}

impl StorageError {
    /// True if a request has failed with [`StorageError::Corrupt`].
    pub fn is_damage(error: &base::KvError) -> bool {
        let prefix = || StorageError::Corrupt(String::new()).to_string();
        matches!(error, base::KvError::Fatal(message) if message.starts_with(&prefix()))
    }
}

impl From<base::codec::CodecError> for StorageError {
    fn from(error: base::codec::CodecError) -> Self {
        StorageError::Corrupt(error.to_string())
    }
}

impl From<StorageError> for base::KvError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::DiskFull => base::KvError::DiskFull,
            other => base::KvError::Fatal(other.to_string()),
        }
    }
}

/// Result of a storage operation.
pub type StorageResult<T> = Result<T, StorageError>;
