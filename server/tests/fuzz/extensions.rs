//! The files of extensions in plain SQL, their stored archive, and the comments that name a trace.

use crate::input::Input;
use crate::runner::{fuzz, text};
use catalog::StoredExtension;
use sql::extensions::{Package, Placeholders, checked_files};
use sql::monitor::traces::Traced;
use std::sync::Arc;
use types::PostgresVersion;

/// What the cluster does with files that it is given.
fn install(files: &[(&str, &str)]) -> bool {
    let files: Vec<(String, String)> =
        files.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
    let Ok(stored) = checked_files("e", files.clone()) else { return false };
    let mut unpacked =
        stored.scripts.iter().cloned().zip(stored.unpack().expect("what was packed"));
    assert!(unpacked.all(|file| files.contains(&file)));

    let package = Package::Stored(Arc::new(stored));
    let placeholders = Placeholders { extension: "e", owner: "o", schema: "S", required: &[] };
    for version in package.versions().beginnings().into_keys() {
        let steps = package.install_path(version).expect("a listed version");
        for script in package.scripts(steps, PostgresVersion::default()).expect("checked files") {
            _ = placeholders.fill(&script);
        }
    }
    true
}

fn unpacks(archive: Vec<u8>) -> bool {
    let scripts = vec!["e--1.sql".to_owned()];
    StoredExtension { scripts, archive: archive.into(), ..StoredExtension::default() }
        .unpack()
        .is_ok()
}

#[test]
fn files() {
    let mut packed = StoredExtension::default();
    packed.pack(vec![("e--1.sql".to_owned(), "SELECT 1; ".repeat(20))]).expect("small");

    fuzz("extensions", vec![Input::new("archive", &packed.archive)], &|variant, bytes| {
        let (control, script) = (("e.control", ""), ("e--1.sql", "SELECT 'MODULE_PATHNAME'"));
        match (variant, text(bytes)) {
            ("archive", _) => unpacks(bytes.to_vec()),
            (_, None) => false,
            ("control", Some(text)) => install(&[("e.control", text), script]),
            ("secondary", Some(text)) => install(&[control, ("e--1.control", text), script]),
            ("script", Some(text)) => install(&[control, ("e--1.sql", text)]),
            ("names", Some(text)) => {
                install(&text.split(' ').map(|name| (name, "")).collect::<Vec<_>>())
            }
            (_, Some(text)) => Traced::of(text).is_some_and(|traced| traced.parent.is_some()),
        }
    });
}
