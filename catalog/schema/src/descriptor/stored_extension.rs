//! The files of an extension in plain SQL, which the cluster keeps for all its databases. Since
//! cluster version 9.

use super::object::kind_of;
use super::{Header, Object, Oid};
use crate::names::{Name, NameKind};
use crate::record::{UnknownFields, get_field, record};
use crate::wire::Wire;
use bytes::Bytes;
use std::io::Read;
use types::{SqlError, SqlResult, sqlstate};

/// All scripts together, as text.
const TEXT_BYTES_MAX: usize = 32 << 20;
/// The same compressed. Each node has the archive in memory.
const ARCHIVE_BYTES_MAX: usize = 1 << 20;
/// A length in the archive takes at most so many bytes.
const LENGTH_BYTES: usize = 5;
const ZSTD_LEVEL: i32 = 9;

/// What PostgreSQL would find in its directory of extensions.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct StoredExtension {
    pub header: Header,
    /// The control files: name and text.
    pub controls: Vec<(String, String)>,
    /// The names of the script files.
    pub scripts: Vec<String>,
    /// Their texts in the same order. They are compressed together, because versions repeat each other.
    pub archive: Bytes,
    pub unknown: UnknownFields,
}
record!(StoredExtension { 1: header, 2: controls, 3: scripts, 4: archive });

impl StoredExtension {
    /// Sets the scripts: name and text.
    pub fn pack(&mut self, scripts: Vec<(String, String)>) -> SqlResult<()> {
        let too_large = |limit: usize, form: &str| {
            let (name, limit) = (&self.header.name, limit >> 20);
            let message = format!("the scripts of extension \"{name}\" exceed {limit} MB {form}");
            SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
        };
        let (names, texts): (Vec<String>, Vec<String>) = scripts.into_iter().unzip();
        if texts.iter().map(String::len).sum::<usize>() > TEXT_BYTES_MAX {
            return Err(too_large(TEXT_BYTES_MAX, "of text"));
        }

        let archive = zstd::bulk::compress(&texts.to_bytes(), ZSTD_LEVEL)
            .map_err(|error| SqlError::internal(error.to_string()))?;
        if archive.len() > ARCHIVE_BYTES_MAX {
            return Err(too_large(ARCHIVE_BYTES_MAX, "when compressed"));
        }
        (self.scripts, self.archive) = (names, archive.into());
        Ok(())
    }

    /// The texts of [`StoredExtension::scripts`].
    pub fn unpack(&self) -> SqlResult<Vec<String>> {
        let (limit, mut plain) =
            (TEXT_BYTES_MAX + LENGTH_BYTES * (self.scripts.len() + 1), Vec::new());
        let read = zstd::stream::read::Decoder::with_buffer(&self.archive[..])
            .and_then(|decoder| decoder.take(limit as u64).read_to_end(&mut plain));
        let texts = read.ok().and_then(|_| get_field::<Vec<String>>(&plain).ok());

        texts.filter(|texts| texts.len() == self.scripts.len()).ok_or_else(|| {
            let message = format!("the stored scripts of extension \"{}\" are damaged", self.name);
            SqlError::new(sqlstate::DATA_CORRUPTED, message).with_hint("Install it again.")
        })
    }
}

impl Object for StoredExtension {
    /// `pg_available_extensions`.
    const CLASS: Oid = 12_081;
    kind_of!(StoredExtension);

    fn names(&self) -> Vec<Name> {
        vec![Name::new(NameKind::StoredExtension, 0, &self.name)]
    }
}
