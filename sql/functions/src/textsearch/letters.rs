//! What the database's LC_CTYPE says of the characters beyond ASCII.

use crate::text::lower_case;
use types::Settings;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(super) enum Letters {
    #[default]
    Unicode,
    /// The locale `C`. PostgreSQL's parser then takes all those characters for letters, and its dictionaries keep their case.
    Ascii,
}

impl Letters {
    pub(super) fn of_database(settings: &Settings) -> Letters {
        match settings.names.as_ref().is_some_and(|names| names.0.has_ascii_letters()) {
            true => Letters::Ascii,
            false => Letters::Unicode,
        }
    }

    pub(super) fn lower(self, word: &str) -> String {
        match self {
            Letters::Unicode => lower_case(word),
            Letters::Ascii => word.to_ascii_lowercase(),
        }
    }
}
