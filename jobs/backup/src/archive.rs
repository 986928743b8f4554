//! The files of one backup: their checksums, compression and encryption.
//!
//! ```text
//! file = format (1 byte) | body | SHA-256 of the file's name, the format and the body
//! body = zstd frame                                      HEADER, and all files of a backup in clear
//!      | AES-256-GCM of that frame | tag | nonce         the name is authenticated with it
//! ```

use crate::manifest::LATEST;
use crate::standby::PROMOTED;
use crate::{Listed, Store, Stores};
use base::ClusterId;
use bytes::Bytes;
use catalog::UnknownFields;
use catalog::record::{get_field, record};
use catalog::wire::Wire;
use jobs::{JobError, JobResult};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::digest::{self, SHA256, SHA256_OUTPUT_LEN};
use ring::{hmac, pbkdf2};
use std::num::NonZeroU32;
use std::sync::Arc;
use types::sqlstate;

/// The version of all files. Every later program reads it.
const FORMAT: u8 = 1;

const HEADER: &str = "HEADER";

/// Rounds of PBKDF2 for new backups, and the most that are believed.
const ROUNDS: u32 = 600_000;
const ROUNDS_MAX: u32 = 100 * ROUNDS;

/// Most bytes that a file may claim to hold.
const PLAIN_BYTES_MAX: u64 = 1 << 30;

/// Bytes of the digest that names a data file.
const NAME_BYTES: usize = 20;

/// Where a backup is, as a job keeps it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Location {
    pub url: String,
    /// Derived from the passphrase; empty for a backup in clear.
    key: Bytes,
    unknown: UnknownFields,
}
record!(Location { 1: url, 2: key });

#[derive(Clone, Debug, Default, PartialEq)]
struct Header {
    /// Timestamps of two clusters cannot be mixed. It is also the salt, so all who begin a backup write the same.
    cluster: Bytes,
    /// 0 for a backup in clear.
    rounds: u32,
    /// Tells a wrong passphrase from damage.
    key_check: Bytes,
    unknown: UnknownFields,
}
record!(Header { 1: cluster, 2: rounds, 3: key_check });

/// An open backup. It is cheap to clone.
#[derive(Clone)]
pub struct Archive {
    pub(crate) store: Arc<dyn Store>,
    key: Bytes,
}

impl Archive {
    pub(crate) fn in_clear(store: Arc<dyn Store>) -> Archive {
        Archive { store, key: Bytes::new() }
    }

    /// Opens a backup that exists.
    pub async fn open(store: Arc<dyn Store>, passphrase: Option<&str>) -> JobResult<Archive> {
        let header: Header = Archive::in_clear(store.clone()).read_record(HEADER).await?;
        let wrong = |message: &str| Err(JobError::new(sqlstate::INVALID_PASSWORD, message));
        let key = match (passphrase, header.rounds) {
            (None, 0) => Bytes::new(),
            (Some(_), 0) => return wrong("a passphrase is given, but the backup is not encrypted"),
            (None, _) => return wrong("the backup is encrypted, and needs its passphrase"),
            (Some(passphrase), _) => header.key(passphrase),
        };
        if header.key_check != key_check(&key) {
            wrong("the passphrase is not that of the backup")
        } else {
            Ok(Archive { store, key })
        }
    }

    /// Opens a backup of this cluster, or begins one.
    pub async fn open_to_write(
        stores: &dyn Stores,
        url: &str,
        passphrase: Option<&str>,
    ) -> JobResult<Archive> {
        let (store, cluster) =
            (stores.open(url)?, Bytes::copy_from_slice(&stores.cluster().0.to_be_bytes()));
        let in_clear = Archive::in_clear(store.clone());
        if store.get(HEADER).await?.is_none() && in_clear.layers().await?.is_empty() {
            in_clear.check_unused().await?;
            let mut header =
                Header { cluster, rounds: passphrase.map_or(0, |_| ROUNDS), ..Header::default() };
            let key = passphrase.map(|passphrase| header.key(passphrase)).unwrap_or_default();
            header.key_check = key_check(&key);
            in_clear.write(HEADER, &header.to_bytes()).await?;
            return Ok(Archive { store, key });
        }

        in_clear.read_record::<Header>(HEADER).await?.check_cluster(stores.cluster())?;
        Archive::open(store, passphrase).await
    }

    /// Fails if a new backup would overwrite a file, or take it for its own.
    async fn check_unused(&self) -> JobResult<()> {
        let mut taken = self.list_data().await?.pop().map(|file| file.name);
        for name in [PROMOTED, LATEST] {
            if self.store.get(name).await?.is_some() {
                taken = Some(name.to_owned());
            }
        }

        // A concurrent call may have begun the same backup.
        if let Some(name) = taken
            && self.store.get(HEADER).await?.is_none()
        {
            let message = format!(
                "this backup destination holds no backup, but a file \"{name}\": choose an empty folder"
            );
            return Err(JobError::new(sqlstate::DUPLICATE_FILE, message));
        }
        Ok(())
    }

    /// The files in `data` that could be ours by their names and sizes.
    pub(crate) async fn list_data(&self) -> JobResult<Vec<Listed>> {
        let mut files = self.store.list("data").await?;
        files.retain(|file| is_data_name(&file.name) && file.bytes <= PLAIN_BYTES_MAX);
        Ok(files)
    }

    /// How jobs find it again.
    pub fn location(&self, url: &str) -> Location {
        Location { url: url.to_owned(), key: self.key.clone(), ..Location::default() }
    }

    /// Opens it on the node of a job, which may see other files under the same name.
    pub(crate) async fn at(stores: &dyn Stores, location: &Location) -> JobResult<Archive> {
        let archive = Archive::unchecked(stores, location)?;
        archive.header().await?;
        Ok(archive)
    }

    /// The same without a request.
    pub(crate) fn unchecked(stores: &dyn Stores, location: &Location) -> JobResult<Archive> {
        Ok(Archive { store: stores.open(&location.url)?, key: location.key.clone() })
    }

    /// Fails if the folder has vanished or holds another backup by now.
    pub(crate) async fn check_header(&self, cluster: ClusterId) -> JobResult<()> {
        self.header().await?.check_cluster(cluster)
    }

    /// The cluster whose backup it is.
    pub(crate) async fn source(&self) -> JobResult<Bytes> {
        Ok(self.header().await?.cluster)
    }

    async fn header(&self) -> JobResult<Header> {
        let in_clear = Archive::in_clear(self.store.clone());
        match in_clear.read_record::<Header>(HEADER).await {
            Err(JobError::Sql(error)) if error.code == sqlstate::UNDEFINED_FILE => {
                let message = "a node does not see backup file \"HEADER\": all nodes have to share the folder";
                Err(JobError::new(sqlstate::UNDEFINED_FILE, message))
            }
            Ok(header) if header.key_check != key_check(&self.key) => {
                let message = "this backup destination now holds a backup with another passphrase";
                Err(JobError::new(sqlstate::INVALID_PASSWORD, message))
            }
            other => other,
        }
    }

    /// Fails if the credentials only allow reading.
    pub async fn check_writable(&self) -> JobResult<()> {
        let file = self.store.get(HEADER).await?.ok_or_else(|| missing(HEADER))?;
        self.put(HEADER, file).await.map(drop)
    }

    /// The name of a file of rows. With a key it tells nothing about them.
    pub(crate) fn name_for(&self, plain: &[u8]) -> String {
        format!(
            "data/{}",
            const_hex::encode(&derive(&derive(&self.key, b"names"), plain)[..NAME_BYTES])
        )
    }

    /// Writes a file, and answers its size.
    pub(crate) async fn write(&self, name: &str, plain: &[u8]) -> JobResult<u64> {
        self.put(name, self.seal(name, plain)?).await
    }

    /// Writes what [`Archive::seal`] has made, and answers its size.
    pub(crate) async fn put(&self, name: &str, file: Bytes) -> JobResult<u64> {
        let bytes = file.len() as u64;
        self.store.put(name, file).await?;
        Ok(bytes)
    }

    /// The bytes of a file.
    pub(crate) fn seal(&self, name: &str, plain: &[u8]) -> JobResult<Bytes> {
        let failed = |what| {
            JobError::new(sqlstate::IO_ERROR, format!("could not {what} backup file \"{name}\""))
        };
        if plain.len() as u64 > PLAIN_BYTES_MAX {
            let message = format!("backup file \"{name}\" would be too large to be restored");
            return Err(JobError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message));
        }

        let mut body = zstd::bulk::compress(plain, 1).map_err(|_| failed("compress"))?;
        if let Some(cipher) = self.cipher() {
            // The nonce follows from all that is encrypted, so it is never used for anything else.
            let mut nonce = [0; NONCE_LEN];
            nonce.copy_from_slice(
                &derive(&derive(&derive(&self.key, b"nonces"), name.as_bytes()), &body)
                    [..NONCE_LEN],
            );
            let sealed = cipher.seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::from(name),
                &mut body,
            );
            sealed.map_err(|_| failed("encrypt"))?;
            body.extend(nonce);
        }

        body.insert(0, FORMAT);
        body.extend(checksum(name, &body).as_ref());
        Ok(body.into())
    }

    /// The body of a file that is as it was written.
    pub(crate) async fn check(&self, name: &str) -> JobResult<Bytes> {
        let file = self.store.get(name).await?.ok_or_else(|| missing(name))?;
        let (signed, sum) =
            file.split_last_chunk::<SHA256_OUTPUT_LEN>().ok_or_else(|| damaged(name))?;
        match signed.first().filter(|_| checksum(name, signed).as_ref() == sum) {
            Some(&FORMAT) => Ok(file.slice(1..signed.len())),
            Some(format) => {
                let message = format!(
                    "backup file \"{name}\" has format {format}, which needs a later release"
                );
                Err(JobError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
            }
            None => Err(damaged(name)),
        }
    }

    /// What a file holds.
    pub(crate) async fn read(&self, name: &str) -> JobResult<Bytes> {
        self.unseal(name, self.check(name).await?)
    }

    /// Decrypts and decompresses what [`Archive::check`] has returned.
    pub(crate) fn unseal(&self, name: &str, mut body: Bytes) -> JobResult<Bytes> {
        if let Some(cipher) = self.cipher() {
            let (sealed, nonce) = body.split_last_chunk().ok_or_else(|| damaged(name))?;
            let (mut frame, nonce) = (sealed.to_vec(), Nonce::assume_unique_for_key(*nonce));
            let length = cipher
                .open_in_place(nonce, Aad::from(name), &mut frame)
                .map_err(|_| damaged(name))?
                .len();
            body = Bytes::from(frame).slice(..length);
        }

        let size = zstd::zstd_safe::get_frame_content_size(&body).ok().flatten();
        let size = size.filter(|size| *size <= PLAIN_BYTES_MAX).ok_or_else(|| damaged(name))?;
        zstd::bulk::decompress(&body, size as usize).map(Bytes::from).map_err(|_| damaged(name))
    }

    /// The same as a record.
    pub(crate) async fn read_record<T: Wire>(&self, name: &str) -> JobResult<T> {
        get_field(&self.read(name).await?).map_err(|_| damaged(name))
    }

    fn cipher(&self) -> Option<LessSafeKey> {
        let key = (!self.key.is_empty()).then(|| derive(&self.key, b"cipher"))?;
        Some(LessSafeKey::new(
            UnboundKey::new(&AES_256_GCM, &key).expect("a digest is as long as a key"),
        ))
    }
}

impl Header {
    fn check_cluster(&self, cluster: ClusterId) -> JobResult<()> {
        if self.cluster[..] == cluster.0.to_be_bytes() {
            return Ok(());
        }
        let message = "this backup destination holds the backup of another cluster";
        Err(JobError::new(sqlstate::DUPLICATE_FILE, message))
    }

    fn key(&self, passphrase: &str) -> Bytes {
        let rounds = NonZeroU32::new(self.rounds.min(ROUNDS_MAX)).unwrap_or(NonZeroU32::MIN);
        let mut key = vec![0; SHA256_OUTPUT_LEN];
        pbkdf2::derive(
            pbkdf2::PBKDF2_HMAC_SHA256,
            rounds,
            &self.cluster,
            passphrase.as_bytes(),
            &mut key,
        );
        key.into()
    }
}

/// A URL without what may be secret.
pub fn public_url(url: &str) -> &str {
    url.split('?').next().unwrap_or_default()
}

/// True for `data/DIGEST` and `data/DIGEST-UPTO-AFTER.list`.
fn is_data_name(name: &str) -> bool {
    let parts = name.strip_prefix("data/").and_then(|name| name.split_at_checked(2 * NAME_BYTES));
    parts.is_some_and(|(digest, rest)| {
        const_hex::check_raw(digest) && (rest.is_empty() || rest.ends_with(".list"))
    })
}

fn derive(key: &[u8], message: &[u8]) -> Bytes {
    Bytes::copy_from_slice(hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message).as_ref())
}

fn key_check(key: &[u8]) -> Bytes {
    derive(key, b"check")
}

fn checksum(name: &str, signed: &[u8]) -> digest::Digest {
    let mut context = digest::Context::new(&SHA256);
    context.update(name.as_bytes());
    context.update(signed);
    context.finish()
}

pub(crate) fn missing(name: &str) -> JobError {
    JobError::new(sqlstate::UNDEFINED_FILE, format!("backup file \"{name}\" is missing"))
}

pub(crate) fn damaged(name: &str) -> JobError {
    JobError::new(sqlstate::DATA_CORRUPTED, format!("backup file \"{name}\" is damaged"))
}

/// True if a file is missing or damaged, as opposed to out of reach.
pub(crate) fn is_damage(error: &JobError) -> bool {
    let codes = [sqlstate::UNDEFINED_FILE, sqlstate::DATA_CORRUPTED];
    matches!(error, JobError::Sql(error) if codes.contains(&error.code))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStore;
    use futures::executor::block_on;

    #[test]
    fn every_cut_and_every_changed_byte_is_noticed() {
        for key in [Bytes::new(), Bytes::from_static(b"key")] {
            let archive = Archive { store: Arc::new(MemoryStore::default()), key };
            block_on(archive.write("a", b"a secret row")).unwrap();
            assert_eq!(block_on(archive.read("a")).unwrap(), "a secret row");
            let file = block_on(archive.store.get("a")).unwrap().unwrap();
            assert_eq!(file.windows(6).any(|bytes| bytes == b"secret"), archive.key.is_empty());

            let flipped = |at| {
                file.iter().enumerate().map(|(n, byte)| byte ^ u8::from(n == at)).collect::<Bytes>()
            };
            let changed =
                (0..file.len()).flat_map(|at| [("a", file.slice(..at)), ("a", flipped(at))]);
            for (name, bytes) in changed.chain([("b", file.clone())]) {
                block_on(archive.store.put(name, bytes)).unwrap();
                assert_eq!(
                    block_on(archive.read(name)).unwrap_err().to_string(),
                    damaged(name).to_string()
                );
            }
        }
    }
}
