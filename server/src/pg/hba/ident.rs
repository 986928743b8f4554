//! User name maps in the format of `pg_ident.conf`: which external identity may log in as which role.

use super::fields::{self, Word};
use super::parse;
use super::rule::Name;
use sql::IdentMapping;
use std::path::Path;

/// In a role's name, what the first group of the identity's pattern has matched.
const BACKREFERENCE: &str = "\\1";

#[derive(Clone)]
pub(super) struct Mapping {
    pub(super) row: IdentMapping,
    role: Name,
}

impl Mapping {
    pub(super) fn allows(
        &self,
        identity: &str,
        user: &str,
        is_member_of: &dyn Fn(&str) -> bool,
    ) -> bool {
        let group = match self.row.identity.strip_prefix('/') {
            Some(pattern) => functions::regex_first_group(identity, pattern).ok().flatten(),
            None => (self.row.identity == identity).then_some(None),
        };
        let Some(group) = group else { return false };

        // A substituted name is only a name, even if it reads `all` or `+role`.
        match &self.role {
            Name::Exact(role) if role.contains(BACKREFERENCE) => {
                group.is_some_and(|group| role.replacen(BACKREFERENCE, &group, 1) == user)
            }
            Name::Exact(role) => role == user,
            Name::All => true,
            Name::Members(role) => is_member_of(role),
            Name::Pattern(pattern) => functions::regex_matches(user, pattern).unwrap_or(false),
            Name::SameUser | Name::SameRole => false,
        }
    }
}

pub(super) fn read(path: &Path) -> Result<Vec<Mapping>, String> {
    let file = path.display().to_string();
    let text = std::fs::read(path).map_err(|error| format!("cannot read {file}: {error}"))?;

    let mut mappings = Vec::new();
    for (line, text) in fields::lines(&String::from_utf8_lossy(&text)) {
        let place = IdentMapping {
            number: mappings.len() + 1,
            file: file.clone(),
            line,
            ..IdentMapping::default()
        };
        mappings.extend(
            mapping(&text, place).map_err(|reason| format!("{file}, line {line}: {reason}"))?,
        );
    }
    Ok(mappings)
}

/// `None` for an empty line.
fn mapping(line: &str, place: IdentMapping) -> Result<Option<Mapping>, String> {
    let fields = fields::fields(line)?;
    if fields.is_empty() {
        return Ok(None);
    }
    let (count, words) = (fields.len(), fields.into_iter().flatten().collect::<Vec<_>>());
    let (3, Ok([map, identity, role])) = (count, <[Word; 3]>::try_from(words)) else {
        return Err("expected a map, an identity and a role".into());
    };

    if let Some(pattern) = identity.text.strip_prefix('/') {
        parse::check_pattern(pattern)?;
    }
    let row =
        IdentMapping { map: map.text, identity: identity.text, role: role.text.clone(), ..place };
    Ok(Some(Mapping { row, role: parse::user(role)? }))
}
