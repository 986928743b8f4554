//! All definitions of one side, as statements. They come from `pg_dump`, and from queries for what that leaves out.

use super::state::digest;
use super::{Import, dump, globals};
use crate::exit::Failure;
use std::collections::BTreeMap;

/// The kind of what replication does not carry. It has no statements.
pub(super) const UNSUPPORTED: &str = "";

/// An entry of a dump, or its like.
#[derive(Clone, Debug, Default)]
pub(super) struct Definition {
    /// Such as `TABLE`, `FK CONSTRAINT` or `ACL`.
    pub(super) kind: String,
    /// The schema of an object of the database, or the role of one of the whole server.
    pub(super) scope: String,
    /// How the user knows it: `INDEX one_email in public`.
    pub(super) label: String,
    pub(super) statements: Vec<String>,
    /// It is made only at the cut-over.
    pub(super) is_deferred: bool,
}

impl Definition {
    pub(super) fn unsupported(label: &str) -> Definition {
        Definition { label: label.to_owned(), ..Definition::default() }
    }

    pub(super) fn key(&self) -> String {
        digest(&[&self.label, if self.is_deferred { "deferred" } else { "" }])
    }

    /// Other databases share it.
    pub(super) fn is_of_server(&self) -> bool {
        matches!(self.kind.as_str(), "ROLE" | "MEMBERSHIP" | "ROLE SETTING")
    }

    /// The order of grants tells nothing.
    pub(super) fn sorted(&self) -> Vec<&str> {
        let mut statements: Vec<&str> = self.statements.iter().map(String::as_str).collect();
        statements.sort_unstable();
        statements
    }

    /// Without passwords, which could be guessed from it. An absent definition has an empty one.
    pub(super) fn digest(own: Option<&Definition>) -> String {
        let Some(own) = own else { return String::new() };
        let mut statements = own.sorted();
        let secret = match own.kind.as_str() {
            "ROLE" => " PASSWORD ",
            "USER MAPPING" => " OPTIONS (",
            _ => return digest(&statements),
        };
        for statement in &mut statements {
            *statement = statement.split(secret).next().unwrap_or_default();
        }
        digest(&statements)
    }
}

/// In an order in which they can be made.
#[derive(Default)]
pub(super) struct Listing {
    pub(super) all: Vec<Definition>,
    positions: BTreeMap<String, usize>,
}

impl Listing {
    pub(super) fn get(&self, key: &str) -> Option<&Definition> {
        self.positions.get(key).map(|at| &self.all[*at])
    }

    pub(super) fn has_role(&self, name: &str) -> bool {
        self.all.iter().any(|own| own.kind == "ROLE" && own.scope == name)
    }
}

/// Definitions with one label become one.
impl FromIterator<Definition> for Listing {
    fn from_iter<I: IntoIterator<Item = Definition>>(definitions: I) -> Listing {
        let mut listing = Listing::default();
        for definition in definitions {
            let at = *listing.positions.entry(definition.key()).or_insert(listing.all.len());
            match listing.all.get_mut(at) {
                Some(known) => known.statements.extend(definition.statements),
                None => listing.all.push(definition),
            }
        }
        listing
    }
}

impl Import {
    /// The definitions of the source, and those of the target.
    pub(super) async fn list_both(&mut self) -> Result<(Listing, Listing), Failure> {
        let (program, from, to) = (self.pg_dump.clone(), self.from.clone(), self.to.clone());
        let others = async {
            Ok::<_, Failure>((self.source_globals().await?, self.target_globals().await?))
        };
        let (there, here, others) =
            tokio::join!(dump::schema(&program, &from), dump::schema(&program, &to), others);

        let (of_source, of_target) = others?;
        Ok((joined(of_source, there?.definitions), joined(of_target, here?.definitions)))
    }

    pub(super) async fn list_target(&mut self) -> Result<Listing, Failure> {
        let dump = dump::schema(&self.pg_dump, &self.to).await?;
        Ok(joined(self.target_globals().await?, dump.definitions))
    }

    pub(super) async fn source_globals(&mut self) -> Result<Vec<Definition>, Failure> {
        let has_passwords = globals::reads_passwords(self.old_server()).await?;
        let mut all = globals::list(&mut self.source, &self.from, has_passwords).await?;
        let unsupported = self.unreplicated().await?;
        all.extend(unsupported.iter().map(|[label, _]| Definition::unsupported(label)));
        Ok(all)
    }

    pub(super) async fn target_globals(&mut self) -> Result<Vec<Definition>, Failure> {
        let has_passwords = globals::reads_passwords(self.old_server()).await?;
        Ok(globals::list(&mut self.target, &self.to, has_passwords).await?)
    }
}

/// Roles come before the objects that they own, and settings after those that they name.
pub(super) fn joined(globals: Vec<Definition>, dumped: Vec<Definition>) -> Listing {
    let (roles, rest): (Vec<_>, Vec<_>) = globals.into_iter().partition(Definition::is_of_server);
    roles.into_iter().chain(dumped).chain(rest).collect()
}
