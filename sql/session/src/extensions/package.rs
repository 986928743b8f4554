//! An available extension, built in or stored, as its control files and scripts describe it.

use super::versions::{Step, Versions, check_name};
use super::{AVAILABLE, Available, Control, PLPGSQL, available_named};
use catalog::{CatalogSnapshot, StoredExtension};
use std::borrow::Cow;
use std::sync::Arc;
use types::{PostgresVersion, SqlError, SqlResult, sqlstate};

#[derive(Clone)]
pub enum Package {
    BuiltIn(&'static Available),
    Stored(Arc<StoredExtension>),
}

/// A script with the parameters of the version that it leads to.
pub struct Script {
    pub step: Step,
    pub control: Control,
    pub text: Cow<'static, str>,
}

impl Package {
    pub fn named(catalog: &CatalogSnapshot, name: &str) -> SqlResult<Package> {
        check_name(name, "extension name", "Extension")?;
        let built_in = available_named(name).or((name == PLPGSQL.name).then_some(&PLPGSQL));
        let stored = || catalog.stored_extension(name).cloned().map(Package::Stored);

        built_in.map(Package::BuiltIn).or_else(stored).ok_or_else(|| {
            SqlError::not_supported(format!("extension \"{name}\" is not available")).with_hint(
                "pg_available_extensions lists those that are. \
                 \"sharddb extension install\" adds one that is written in plain SQL.",
            )
        })
    }

    pub fn all(catalog: &CatalogSnapshot) -> impl Iterator<Item = Package> {
        // A later release may have built in what an earlier one has stored.
        let stored =
            catalog.all::<StoredExtension>().filter(|own| available_named(&own.name).is_none());
        let built_in = AVAILABLE.iter().chain([&PLPGSQL]).map(Package::BuiltIn);
        built_in.chain(stored.cloned().map(Package::Stored))
    }

    pub fn name(&self) -> &str {
        match self {
            Package::BuiltIn(own) => own.name,
            Package::Stored(own) => &own.name,
        }
    }

    pub fn is_built_in(&self) -> bool {
        matches!(self, Package::BuiltIn(_))
    }

    /// The primary control file, as a session of this version of PostgreSQL has it.
    pub fn control(&self, postgres: PostgresVersion) -> SqlResult<Control> {
        let own = match self {
            Package::BuiltIn(own) => own,
            Package::Stored(own) => return stored_control(own, None),
        };

        let later = own.update().filter(|_| postgres.is_18());
        Ok(Control {
            default_version: Some(later.map_or(own.release, |(release, _)| release).to_owned()),
            comment: Some(own.comment.to_owned()),
            requires: own.requires.iter().map(|name| (*name).to_owned()).collect(),
            needs_superuser: true,
            is_trusted: own.is_trusted,
            is_relocatable: own.is_relocatable,
            schema: own.schema.map(str::to_owned),
            ..Control::default()
        })
    }

    /// The parameters of one version.
    pub fn control_of(&self, version: &str, postgres: PostgresVersion) -> SqlResult<Control> {
        match self {
            Package::BuiltIn(_) => self.control(postgres),
            Package::Stored(own) => stored_control(own, Some(version)),
        }
    }

    pub fn versions(&self) -> Versions {
        match self {
            Package::BuiltIn(own) => {
                let step = |from: Option<&str>, to: &str| Step {
                    from: from.map(str::to_owned),
                    to: to.to_owned(),
                };
                let update = own.update().map(|(release, _)| step(Some(own.release), release));
                Versions::of(update.into_iter().chain([step(None, own.release)]))
            }
            Package::Stored(own) => {
                Versions::of(own.scripts.iter().filter_map(|file| Step::of_file(&own.name, file)))
            }
        }
    }

    /// False for the releases that come with PostgreSQL 18, in other sessions. Those can still name them.
    pub fn lists(&self, version: &str, postgres: PostgresVersion) -> bool {
        !matches!(self, Package::BuiltIn(own) if version != own.release && !postgres.is_18())
    }

    /// The steps that install a version.
    pub fn install_path(&self, version: &str) -> SqlResult<Vec<Step>> {
        self.versions().install_path(version).ok_or_else(|| {
            let message = format!(
                "extension \"{}\" has no installation script nor update path for version \"{version}\"",
                self.name()
            );
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        })
    }

    /// The scripts for steps that [`Package::versions`] has given.
    pub fn scripts(&self, steps: Vec<Step>, postgres: PostgresVersion) -> SqlResult<Vec<Script>> {
        let mut texts = match self {
            Package::BuiltIn(_) => Vec::new(),
            Package::Stored(own) => own.unpack()?,
        };

        let script = |step: Step| {
            let file = step.file(self.name());
            let text = match self {
                Package::BuiltIn(own) if step.from.is_none() => Some((own.script)().into()),
                Package::BuiltIn(own) => own.update().map(|(_, script)| script.into()),
                Package::Stored(own) => {
                    let at = own.scripts.iter().position(|name| *name == file);
                    at.map(|at| std::mem::take(&mut texts[at]).into())
                }
            };
            let text = text.ok_or_else(|| SqlError::internal(format!("no script \"{file}\"")))?;
            Ok(Script { control: self.control_of(&step.to, postgres)?, step, text })
        };
        steps.into_iter().map(script).collect()
    }
}

/// The primary control file, under the secondary one of a version if there is one.
pub(super) fn stored_control(
    stored: &StoredExtension,
    version: Option<&str>,
) -> SqlResult<Control> {
    let named = |file: String| stored.controls.iter().find(|(name, _)| *name == file);
    let Some((file, text)) = named(format!("{}.control", stored.name)) else {
        let message = format!("extension \"{0}\" has no file \"{0}.control\"", stored.name);
        return Err(SqlError::new(sqlstate::UNDEFINED_FILE, message));
    };

    let primary = Control::parse(file, text)?;
    match version.and_then(|version| named(format!("{}--{version}.control", stored.name))) {
        Some((file, text)) => primary.overridden(file, text),
        None => Ok(primary),
    }
}
