//! The versions of an extension, and the shortest ways between them.

use std::collections::{BTreeMap, BTreeSet};
use types::{SqlError, SqlResult, sqlstate};

/// What a script does: it installs a version, or updates another one to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Step {
    pub from: Option<String>,
    pub to: String,
}

impl Step {
    /// Reads `name--1.0.sql` or `name--1.0--1.1.sql`.
    pub(super) fn of_file(extension: &str, file: &str) -> Option<Step> {
        let versions = file.strip_prefix(extension)?.strip_prefix("--")?.strip_suffix(".sql")?;
        match versions.split("--").collect::<Vec<_>>()[..] {
            [to] => Some(Step { from: None, to: to.to_owned() }),
            [from, to] => Some(Step { from: Some(from.to_owned()), to: to.to_owned() }),
            _ => None,
        }
    }

    pub fn file(&self, extension: &str) -> String {
        match &self.from {
            Some(from) => format!("{extension}--{from}--{}.sql", self.to),
            None => format!("{extension}--{}.sql", self.to),
        }
    }
}

/// All scripts of an extension, as a graph.
#[derive(Default)]
pub struct Versions {
    /// Each version, and those that one script updates it to.
    updates: BTreeMap<String, BTreeSet<String>>,
    installable: BTreeSet<String>,
}

impl Versions {
    pub(super) fn of(steps: impl IntoIterator<Item = Step>) -> Versions {
        let mut versions = Versions::default();
        for Step { from, to } in steps {
            versions.updates.entry(to.clone()).or_default();
            match from {
                Some(from) => versions.updates.entry(from).or_default().insert(to),
                None => versions.installable.insert(to),
            };
        }
        versions
    }

    pub fn all(&self) -> impl Iterator<Item = &str> {
        self.updates.keys().map(String::as_str)
    }

    /// Each version that updates lead to, with the one before it on the shortest way. Among equally long ways PostgreSQL
    /// takes the one over the lesser names.
    fn reached<'v>(&'v self, from: &'v str) -> BTreeMap<&'v str, &'v str> {
        let (mut previous, mut level) = (BTreeMap::from([(from, from)]), BTreeSet::from([from]));
        while !level.is_empty() {
            for version in std::mem::take(&mut level) {
                for later in self.updates.get(version).into_iter().flatten() {
                    if !previous.contains_key(later.as_str()) {
                        previous.insert(later, version);
                        level.insert(later.as_str());
                    }
                }
            }
        }
        previous
    }

    /// The ways to other versions, as `1.0--1.1--1.2`.
    pub(crate) fn paths_from<'v>(
        &self,
        from: &str,
        targets: &[&'v str],
    ) -> Vec<(&'v str, Option<String>)> {
        let previous = self.reached(from);
        let path = |to: &str| {
            let mut versions = vec![to];
            while let Some(before) =
                versions.last().filter(|at| **at != from).map(|at| previous.get(at))
            {
                versions.push(before?);
            }
            versions.reverse();
            Some(versions.join("--"))
        };
        targets.iter().filter(|to| **to != from).map(|to| (*to, path(to))).collect()
    }

    /// The fewest scripts that lead from one version to another.
    pub fn update_path(&self, from: &str, to: &str) -> Option<Vec<Step>> {
        let previous = Some(self.reached(from)).filter(|reached| reached.contains_key(to))?;
        let (mut steps, mut at) = (Vec::new(), to);
        while at != from {
            steps.push(Step { from: Some(previous[at].to_owned()), to: at.to_owned() });
            at = previous[at];
        }
        steps.reverse();
        Some(steps)
    }

    /// Each version that can be installed, with the one that the fewest updates lead there from. Here PostgreSQL prefers the
    /// greater name.
    pub fn beginnings(&self) -> BTreeMap<&str, &str> {
        let mut level: BTreeMap<&str, &str> =
            self.installable.iter().map(|own| (&**own, &**own)).collect();
        let mut found = BTreeMap::new();
        while !level.is_empty() {
            found.extend(&level);
            for (version, first) in std::mem::take(&mut level) {
                for later in
                    self.updates[version].iter().filter(|own| !found.contains_key(own.as_str()))
                {
                    let known = level.entry(later).or_insert(first);
                    *known = first.max(*known);
                }
            }
        }
        found
    }

    /// The fewest scripts that install a version.
    pub fn install_path(&self, to: &str) -> Option<Vec<Step>> {
        let first = *self.beginnings().get(to)?;
        Some(
            [vec![Step { from: None, to: first.to_owned() }], self.update_path(first, to)?]
                .concat(),
        )
    }
}

pub fn check_version_name(version: &str) -> SqlResult<()> {
    check_name(version, "extension version name", "Version")
}

/// The names of extensions and versions become parts of file names.
pub(super) fn check_name(name: &str, what: &str, subject: &str) -> SqlResult<()> {
    let rule = match name {
        "" => "be empty",
        _ if name.contains("--") => "contain \"--\"",
        _ if name.starts_with('-') || name.ends_with('-') => "begin or end with \"-\"",
        _ if name.contains('/') => "contain directory separator characters",
        _ => return Ok(()),
    };
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid {what}: \"{name}\""))
        .with_detail(format!("{subject} names must not {rule}.")))
}
