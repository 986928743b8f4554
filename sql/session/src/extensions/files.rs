//! What the cluster asks of an extension's files before it stores them.

use super::package::stored_control;
use super::script_text::{function_in_c, without_echo};
use super::versions::{Step, Versions, check_name, check_version_name};
use super::{PLPGSQL, available_named};
use crate::common::names::NAME_BYTES_MAX;
use catalog::{Header, StoredExtension};
use std::collections::BTreeMap;
use types::{SqlError, SqlResult, sqlstate};

const FILES_MAX: usize = 1000;
const FILE_NAME_BYTES_MAX: usize = 255;
/// Of all control files together.
const CONTROL_BYTES_MAX: usize = 64 << 10;

/// The descriptor for files, each with its name and text. It has no OID yet.
pub fn checked_files(name: &str, files: Vec<(String, String)>) -> SqlResult<StoredExtension> {
    check_name(name, "extension name", "Extension")?;
    if name == PLPGSQL.name || available_named(name).is_some() {
        let message = format!("extension \"{name}\" is built in");
        return Err(SqlError::new(sqlstate::DUPLICATE_OBJECT, message));
    }
    check_limits(name, &files)?;

    let (controls, scripts) = sorted(name, files)?;
    let mut stored =
        StoredExtension { header: Header::new(0, 0, name), controls, ..StoredExtension::default() };
    let versions = Versions::of(scripts.keys().filter_map(|file| Step::of_file(name, file)));
    let default = stored_control(&stored, None)?.default_version;
    for version in versions.all() {
        check_version_name(version)?;
        stored_control(&stored, Some(version))?;
    }

    // Earlier versions may have had C, and updates from them still work.
    let wanted: Vec<&str> =
        default.as_deref().map_or_else(|| versions.all().collect(), |own| vec![own]);
    let steps = wanted.iter().filter_map(|version| versions.install_path(version)).flatten();
    let installing: BTreeMap<String, &String> = steps
        .map(|step| step.file(name))
        .filter_map(|file| Some((file.clone(), scripts.get(&file)?)))
        .collect();
    if installing.is_empty() {
        let version = default.map(|own| format!(" for version \"{own}\"")).unwrap_or_default();
        let message = format!("extension \"{name}\" has no installation script{version}");
        return Err(SqlError::new(sqlstate::UNDEFINED_FILE, message));
    }

    let installing: Vec<String> = installing.into_keys().collect();
    stored.pack(scripts.iter().map(|(file, text)| (file.clone(), text.clone())).collect())?;
    for file in installing {
        if let Some(function) = function_in_c(&without_echo(&scripts[&file])) {
            return Err(SqlError::not_supported(format!("extension \"{name}\" needs code in C"))
                .with_detail(format!(
                    "\"{file}\" creates function {function} in language \"c\"."
                )));
        }
    }
    Ok(stored)
}

fn invalid(message: String) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

fn check_limits(name: &str, files: &[(String, String)]) -> SqlResult<()> {
    let controls = files.iter().filter(|(file, _)| file.ends_with(".control"));
    let excess = if name.len() > NAME_BYTES_MAX {
        format!("a name of more than {NAME_BYTES_MAX} bytes")
    } else if files.len() > FILES_MAX {
        format!("more than {FILES_MAX} files")
    } else if files.iter().any(|(file, _)| file.len() > FILE_NAME_BYTES_MAX) {
        format!("a file name of more than {FILE_NAME_BYTES_MAX} bytes")
    } else if controls.map(|(_, text)| text.len()).sum::<usize>() > CONTROL_BYTES_MAX {
        format!("more than {} kB of control files", CONTROL_BYTES_MAX >> 10)
    } else {
        return Ok(());
    };
    Err(SqlError::new(
        sqlstate::PROGRAM_LIMIT_EXCEEDED,
        format!("extension \"{name}\" has {excess}"),
    ))
}

type Controls = Vec<(String, String)>;

/// The control files, and the scripts by name.
fn sorted(
    name: &str,
    files: Vec<(String, String)>,
) -> SqlResult<(Controls, BTreeMap<String, String>)> {
    let (mut controls, mut scripts) = (BTreeMap::new(), BTreeMap::new());
    for (file, text) in files {
        let version = file.strip_prefix(name).and_then(|rest| rest.strip_suffix(".control"));
        let kind = match version {
            Some(version) if version.is_empty() || version.starts_with("--") => &mut controls,
            _ if Step::of_file(name, &file).is_some() => &mut scripts,
            _ => {
                return Err(invalid(format!(
                    "\"{file}\" is no control file or script of extension \"{name}\""
                )));
            }
        };

        if kind.insert(file.clone(), text).is_some() {
            return Err(invalid(format!("file \"{file}\" is given twice")));
        }
    }
    Ok((controls.into_iter().collect(), scripts))
}
