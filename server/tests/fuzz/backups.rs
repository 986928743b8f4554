//! The files of a backup. They are changed beneath their compression and checksum, which would stop nearly all else.

#[path = "../../../jobs/backup/src/rows.rs"]
#[expect(dead_code, reason = "only the reader is fuzzed")]
mod rows;

use crate::input::{Input, kept};
use crate::runner::fuzz;
use backup::{Archive, MemoryStore, Store};
use bytes::Bytes;
use catalog::large_objects::LargeObject;
use catalog::layout::{DESCRIPTOR_TABLE, LARGE_OBJECT_TABLE, STATISTICS_TABLE};
use catalog::record::get_field;
use catalog::{CatalogSnapshot, Descriptor, Statistics};
use futures::executor::block_on;
use jobs::JobResult;
use rows::RowReader;
use sha2::{Digest, Sha256};
use std::sync::Arc;

/// A file of format 1 whose zstd frame has one uncompressed block.
fn seal(name: &str, plain: &[u8]) -> Bytes {
    let length = plain.len() as u32;
    let block = ((length << 3) | 1).to_le_bytes();
    let file =
        [&b"\x01\x28\xb5\x2f\xfd\xa0"[..], &length.to_le_bytes(), &block[..3], plain].concat();
    [&file[..], &Sha256::digest([name.as_bytes(), &file].concat())[..]].concat().into()
}

/// What the commands do with a backup in which one file is replaced.
async fn inspect(files: &[(String, Bytes)], name: &str, plain: &[u8]) -> JobResult<()> {
    let store = Arc::new(MemoryStore::default());
    for (own, file) in files {
        store.put(own, if own == name { seal(name, plain) } else { file.clone() }).await?;
    }

    let archive = Archive::open(store, None).await?;
    archive.sizes(&archive.layers().await?).await?;
    archive.verify(|_, _| {}).await?;
    archive.prune(u64::MAX, u64::MAX).await.map(drop)
}

/// The rows of the catalog in a data file; `None` if it is malformed.
fn catalog_rows(plain: &[u8]) -> Option<Vec<Input>> {
    let (mut reader, mut found) = (RowReader::new(Bytes::copy_from_slice(plain)), Vec::new());
    while let Some((key, _, value)) = reader.next().ok()? {
        let variant = match base::layout::split_key(key) {
            Some((DESCRIPTOR_TABLE, ..)) => "descriptor",
            Some((STATISTICS_TABLE, ..)) => "statistics",
            Some((LARGE_OBJECT_TABLE, base::layout::PRIMARY_INDEX, _)) => "large_object",
            _ => continue,
        };
        found.extend(value.map(|value| Input::new(variant, value)));
    }
    Some(found)
}

#[test]
fn files() {
    let samples = kept("sample_backup");
    let sealed = |file: &Input| (file.variant.clone(), seal(&file.variant, &file.bytes()));
    let files: Vec<_> = samples.iter().map(sealed).collect();
    block_on(inspect(&files, "", b"")).expect("the sample is a valid backup");

    fuzz("backup", samples, &|name, bytes| match name.starts_with("data/") {
        true => catalog_rows(bytes).is_some(),
        false => block_on(inspect(&files, name, bytes)).is_ok(),
    });
}

#[test]
fn catalog() {
    let files = kept("sample_backup").into_iter().filter(|file| file.variant.starts_with("data/"));
    let samples = files.flat_map(|file| catalog_rows(&file.bytes()).expect("valid rows"));

    fuzz("catalog", samples.collect(), &|variant, bytes| match variant {
        "descriptor" => {
            let Ok(object) = Descriptor::decode(bytes) else { return false };
            let written = object.encode();
            assert_eq!(Descriptor::decode(&written).expect("is read again").encode(), written);
            CatalogSnapshot::new([object.clone()]).database_of(&object);
            true
        }
        "statistics" => get_field::<Statistics>(bytes).is_ok(),
        "large_object" => get_field::<LargeObject>(bytes).is_ok(),
        other => panic!("no parser {other}"),
    });
}
