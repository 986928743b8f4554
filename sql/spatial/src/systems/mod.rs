//! The built-in coordinate systems. Shards have no catalog, so these are in the binary; `spatial_ref_sys` shows them.
//! `data/generate.py` writes the files, and NOTICE has their terms.

mod shifts;
pub(crate) mod transform;

use miniz_oxide::inflate::decompress_to_vec_zlib;
use std::sync::LazyLock;

pub(crate) const WGS84: i32 = 4326;

#[derive(Clone, Copy)]
pub(crate) struct System {
    pub(crate) srid: i32,
    pub(crate) authority: &'static str,
    datum: &'static str,
    /// A PROJ string; empty if the system has none.
    pub(crate) definition: &'static str,
}

fn inflated(bytes: &[u8]) -> String {
    let text = decompress_to_vec_zlib(bytes).ok().and_then(|own| String::from_utf8(own).ok());
    text.expect("the built-in coordinate systems are sound")
}

static DEFINITIONS: LazyLock<String> =
    LazyLock::new(|| inflated(include_bytes!("../../data/definitions.z")));

/// By SRID.
static SYSTEMS: LazyLock<Vec<System>> = LazyLock::new(|| {
    let system = |text: &'static str| {
        let mut fields = text.split('\t');
        let srid = fields.next()?.parse().ok()?;
        Some(System {
            srid,
            authority: fields.next()?,
            datum: fields.next()?,
            definition: fields.next()?,
        })
    };
    DEFINITIONS.lines().filter_map(system).collect()
});

pub(crate) fn find(srid: i32) -> Option<&'static System> {
    SYSTEMS.binary_search_by_key(&srid, |own| own.srid).ok().map(|at| &SYSTEMS[at])
}

/// Each with its WKT.
pub(crate) fn all() -> Vec<(&'static System, String)> {
    let texts = inflated(include_bytes!("../../data/texts.z"));
    SYSTEMS.iter().zip(texts.lines().map(str::to_owned)).collect()
}

/// `EPSG:4326`, or the same as a URN.
pub(crate) fn name(srid: i32, is_long: bool) -> Option<String> {
    let authority = match srid {
        0 => return None,
        WGS84 => "EPSG",
        _ => find(srid)?.authority,
    };
    Some(if is_long {
        format!("urn:ogc:def:crs:{authority}::{srid}")
    } else {
        format!("{authority}:{srid}")
    })
}

/// The SRID of either form of [`name`].
pub(crate) fn named(name: &str) -> Option<i32> {
    let (head, code) = name.trim().rsplit_once(':')?;
    let head = head.to_ascii_uppercase();
    let system = find(if code == "CRS84" { WGS84 } else { code.parse().ok()? })?;
    (code == "CRS84" || head.split(':').any(|own| own == system.authority)).then_some(system.srid)
}
