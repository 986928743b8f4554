//! The built-in configurations and dictionaries, and what the options of a dictionary mean.

use crate::oid::{self, Oid};
use crate::{SqlError, SqlResult, sqlstate};

/// The configuration `simple`.
pub const SIMPLE: Oid = 3748;
/// The configuration `english`.
pub const ENGLISH: Oid = 13_164;
/// The dictionary `simple`.
pub const SIMPLE_DICTIONARY: Oid = 3765;
/// The dictionary of the extension `unaccent`.
pub const UNACCENT_DICTIONARY: Oid = 13_699;
/// The only parser.
pub const DEFAULT_PARSER: Oid = 3722;

pub const SIMPLE_TEMPLATE: Oid = 3727;
pub const SYNONYM_TEMPLATE: Oid = 3730;
pub const ISPELL_TEMPLATE: Oid = 3733;
pub const THESAURUS_TEMPLATE: Oid = 3742;
pub const SNOWBALL_TEMPLATE: Oid = 13_150;
pub const UNACCENT_TEMPLATE: Oid = 13_698;

/// A user's dictionary.
#[derive(Clone, Copy, Debug)]
pub struct Definition<'a> {
    pub template: Oid,
    /// `language=german`.
    pub options: &'a [String],
    /// For each option, the text of the file that it names; else nothing.
    pub files: &'a [String],
    /// Tells all of the above from that of other dictionaries.
    pub digest: &'a [u8],
    /// The dictionary by which a thesaurus reads words; 0 for all others.
    pub base: Oid,
}

/// Each has a dictionary and a configuration, whose OIDs follow one another from [`FIRST_STEMMER`] on.
#[rustfmt::skip]
pub const LANGUAGES: [&str; 28] = [
    "arabic", "armenian", "basque", "catalan", "danish", "dutch", "english", "finnish", "french", "german", "greek", "hindi",
    "hungarian", "indonesian", "irish", "italian", "lithuanian", "nepali", "norwegian", "portuguese", "romanian", "russian",
    "serbian", "spanish", "swedish", "tamil", "turkish", "yiddish",
];

const FIRST_STEMMER: Oid = 13_151;

/// The dictionary of a language, by its place in [`LANGUAGES`].
pub fn stemmer_of(language: usize) -> Oid {
    FIRST_STEMMER + 2 * language as Oid
}

/// The place in [`LANGUAGES`] of a configuration or a dictionary.
pub fn language_of(object: Oid, type_oid: Oid) -> Option<usize> {
    let offset =
        object.checked_sub(FIRST_STEMMER + Oid::from(type_oid == oid::REGCONFIG))? as usize;
    Some(offset / 2).filter(|at| offset.is_multiple_of(2) && *at < LANGUAGES.len())
}

/// The rules by which a database stems words. Stems are stored, so all of its sessions have the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Stems {
    /// Those from before cluster version 7.
    #[default]
    Legacy,
    Postgres15,
    Postgres18,
    /// The two before, with the French and Turkish stems of cluster version 10.
    Revised15,
    Revised18,
}

impl Stems {
    pub const ALL: [Stems; 5] =
        [Stems::Legacy, Stems::Postgres15, Stems::Postgres18, Stems::Revised15, Stems::Revised18];

    /// The same without the corrections of cluster version 10.
    pub fn unrevised(self) -> Stems {
        match self {
            Stems::Revised15 => Stems::Postgres15,
            Stems::Revised18 => Stems::Postgres18,
            other => other,
        }
    }

    /// True if these rules have corrected a built-in configuration or dictionary with cluster version 10.
    pub fn revise(self, object: Oid, type_oid: Oid) -> bool {
        let language = language_of(object, type_oid).map(|at| LANGUAGES[at]);
        self != self.unrevised() && matches!(language, Some("french" | "turkish"))
    }
}

/// True for the configurations and dictionaries whose stems were corrected with cluster version 7. Only the catalog knows
/// which ones a call means.
pub fn is_revised(object: Oid, type_oid: Oid) -> bool {
    language_of(object, type_oid).is_some_and(|at| matches!(LANGUAGES[at], "greek" | "russian"))
}

/// Each built-in configuration and dictionary has a twin with the stems of 18, whose OID is so much lower. Only plans name
/// it, for the sake of shards, which have no catalog.
const TWIN_DISTANCE: Oid = 13_000;

pub fn twin_of(object: Oid, type_oid: Oid) -> Option<Oid> {
    language_of(object, type_oid).map(|_| object - TWIN_DISTANCE)
}

/// [`language_of`] for a twin.
pub fn language_of_twin(twin: Oid, type_oid: Oid) -> Option<usize> {
    language_of(twin.checked_add(TWIN_DISTANCE)?, type_oid)
}

/// The name of a built-in configuration or dictionary.
pub fn name_of(object: Oid, type_oid: Oid) -> Option<String> {
    let object = language_of_twin(object, type_oid).map_or(object, |_| object + TWIN_DISTANCE);
    let name = match (type_oid, object) {
        (oid::REGCONFIG, SIMPLE) | (oid::REGDICTIONARY, SIMPLE_DICTIONARY) => "simple",
        (oid::REGDICTIONARY, UNACCENT_DICTIONARY) => "unaccent",
        (oid::REGCONFIG, _) => LANGUAGES[language_of(object, type_oid)?],
        _ => return Some(format!("{}_stem", LANGUAGES[language_of(object, type_oid)?])),
    };
    Some(name.to_owned())
}

/// A built-in one by its name without a schema.
pub fn named(name: &str, type_oid: Oid) -> Option<Oid> {
    let language = |name: &str| LANGUAGES.iter().position(|known| *known == name).map(stemmer_of);
    match (type_oid, name) {
        (oid::REGCONFIG, "simple") => Some(SIMPLE),
        (oid::REGCONFIG, _) => language(name).map(|stemmer| stemmer + 1),
        (_, "simple") => Some(SIMPLE_DICTIONARY),
        (_, "unaccent") => Some(UNACCENT_DICTIONARY),
        _ => language(name.strip_suffix("_stem")?),
    }
}

/// The same for the text of a `regconfig` or a `regdictionary`.
pub fn find(input: &str, type_oid: Oid) -> SqlResult<Oid> {
    let name = match input.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => quoted.to_owned(),
        None => input.trim().to_ascii_lowercase(),
    };

    // The extension may be in any schema.
    let bare = if name.ends_with(".unaccent") {
        "unaccent"
    } else {
        name.strip_prefix("pg_catalog.").unwrap_or(&name)
    };
    named(bare, type_oid).ok_or_else(|| {
        let kind = if type_oid == oid::REGCONFIG { "configuration" } else { "dictionary" };
        SqlError::new(
            sqlstate::UNDEFINED_OBJECT,
            format!("text search {kind} \"{name}\" does not exist"),
        )
    })
}
