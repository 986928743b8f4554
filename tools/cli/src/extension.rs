//! `sharddb extension`: stores extensions in plain SQL in the cluster, and removes them.

use crate::args::ServerArgs;
use crate::exit::{Failure, print_line};
use crate::remote::{Address, Connection, literal};
use clap::Subcommand;
use grammar::control::Control;
use std::io::Read;
use std::path::{Path, PathBuf};
use types::{SqlError, SqlResult, sqlstate};

/// The cluster takes less than this of one extension.
const READ_BYTES_MAX: u64 = 33 << 20;

#[derive(Debug, Subcommand)]
pub(crate) enum ExtensionAction {
    /// Store control files and scripts in the cluster, in place of earlier ones, for CREATE EXTENSION in any database.
    Install {
        /// The folder with the control files, such as /usr/share/postgresql/15/extension.
        dir: PathBuf,
        /// Only these extensions [default: all there that the cluster can take].
        names: Vec<String>,
        #[command(flatten)]
        server: ServerArgs,
    },
    /// Remove the files of extensions. Databases that have created one keep its objects.
    Remove {
        /// The extensions.
        #[arg(required = true)]
        names: Vec<String>,
        #[command(flatten)]
        server: ServerArgs,
    },
}

pub(crate) async fn run(action: &ExtensionAction) -> Result<(), Failure> {
    let (ExtensionAction::Install { server, .. } | ExtensionAction::Remove { server, .. }) = action;
    let address = Address::of_command(&server.url, server.tls_dir.as_deref())?;
    let mut connection = address.connect(&[], "sharddb extension").await?;

    let done = match action {
        ExtensionAction::Install { dir, names, .. } => install(&mut connection, dir, names).await,
        ExtensionAction::Remove { names, .. } => remove(&mut connection, names).await,
    };
    connection.close().await;
    done
}

async fn install(connection: &mut Connection, dir: &Path, named: &[String]) -> Result<(), Failure> {
    let all = file_names(dir)?;
    let found = all
        .iter()
        .filter_map(|file| file.strip_suffix(".control"))
        .filter(|name| !name.contains("--"));
    let names: Vec<&str> =
        if named.is_empty() { found.collect() } else { named.iter().map(String::as_str).collect() };

    let (mut installed, mut failures) = (0, Vec::new());
    for name in names {
        match store(connection, dir, name).await {
            Ok(()) => {
                installed += 1;
                print_line(&format!("installed {name}"));
            }
            Err(error) if named.is_empty() && is_of_another_kind(&error) => {
                print_line(&format!("skipped: {}", error.message));
            }
            Err(error) if error.code == sqlstate::INSUFFICIENT_PRIVILEGE => {
                return Err(error.into());
            }
            Err(error) => failures.push(Failure::from(error).to_string()),
        }
    }

    if installed == 0 && failures.is_empty() {
        failures.push(format!("{} has no extension that can be installed", dir.display()));
    }
    if failures.is_empty() { Ok(()) } else { Err(Failure::new(failures.join("; "))) }
}

async fn store(connection: &mut Connection, dir: &Path, name: &str) -> SqlResult<()> {
    let mut files = read_files(dir, name);

    // Without files the cluster still tells if it has the extension built in.
    if files.as_ref().is_err_and(|error| error.code == sqlstate::PROGRAM_LIMIT_EXCEEDED)
        && let Err(error) = connection.query(&install_statement(name, &[])).await
        && error.code == sqlstate::DUPLICATE_OBJECT
    {
        files = Err(error);
    }
    connection.query(&install_statement(name, &files?)).await.map(drop)
}

/// True if an extension is built in, needs C, is too large, or has no script that installs it.
fn is_of_another_kind(error: &SqlError) -> bool {
    use sqlstate::{
        DUPLICATE_OBJECT, FEATURE_NOT_SUPPORTED, PROGRAM_LIMIT_EXCEEDED, UNDEFINED_FILE,
    };
    [DUPLICATE_OBJECT, FEATURE_NOT_SUPPORTED, PROGRAM_LIMIT_EXCEEDED, UNDEFINED_FILE]
        .contains(&error.code)
}

async fn remove(connection: &mut Connection, names: &[String]) -> Result<(), Failure> {
    for name in names {
        connection.query(&format!("SELECT sharddb.remove_extension({})", literal(name))).await?;
        print_line(&format!("removed {name}"));
    }
    Ok(())
}

/// The statement that stores files, each with its name and text.
pub(crate) fn install_statement(name: &str, files: &[(String, String)]) -> String {
    let (names, texts): (Vec<String>, Vec<String>) =
        files.iter().map(|(file, text)| (literal(file), literal(text))).unzip();
    format!(
        "SELECT sharddb.install_extension({}, ARRAY[{}]::text[], ARRAY[{}]::text[])",
        literal(name),
        names.join(", "),
        texts.join(", ")
    )
}

/// True for the scripts and the secondary control files of an extension.
pub(crate) fn is_of_version(extension: &str, file: &str) -> bool {
    let rest =
        file.strip_prefix(extension).and_then(|rest| rest.strip_prefix("--")).unwrap_or_default();
    rest.ends_with(".control") || rest.ends_with(".sql") && rest.matches("--").count() < 2
}

/// The folder of the scripts. PostgreSQL takes a relative one from the folder above the control files.
pub(crate) fn script_folder(dir: &Path, file: &str, control: &str) -> SqlResult<PathBuf> {
    let named = Control::parse(file, control)?.directory;
    Ok(named.map_or_else(|| dir.to_owned(), |named| dir.join("..").join(named)))
}

fn read_files(dir: &Path, name: &str) -> SqlResult<Vec<(String, String)>> {
    let (primary, mut left) = (format!("{name}.control"), READ_BYTES_MAX);
    let control = read_text(&dir.join(&primary), &mut left)?;
    let folder = script_folder(dir, &primary, &control)?;

    let mut files = vec![(primary, control)];
    for file in file_names(&folder)?.into_iter().filter(|file| is_of_version(name, file)) {
        let text = read_text(&folder.join(&file), &mut left)?;
        files.push((file, text));
    }
    Ok(files)
}

fn unreadable(path: &Path, reason: impl std::fmt::Display) -> SqlError {
    SqlError::new(sqlstate::IO_ERROR, format!("{}: {reason}", path.display()))
}

/// `left`: how many bytes may still be read.
fn read_text(path: &Path, left: &mut u64) -> SqlResult<String> {
    let mut bytes = Vec::new();
    let read =
        std::fs::File::open(path).and_then(|file| file.take(*left + 1).read_to_end(&mut bytes));
    let read = read.map_err(|error| unreadable(path, error))?;
    *left = left.checked_sub(read as u64).ok_or_else(|| {
        let message = format!("{}: the files of this extension are too large", path.display());
        SqlError::new(sqlstate::PROGRAM_LIMIT_EXCEEDED, message)
    })?;

    let text = String::from_utf8(bytes).ok().filter(|text| !text.contains('\0'));
    text.ok_or_else(|| unreadable(path, "it is no text in UTF-8"))
}

fn file_names(dir: &Path) -> SqlResult<Vec<String>> {
    let entries = std::fs::read_dir(dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|error| unreadable(dir, error))?;
    let mut names: Vec<String> =
        entries.iter().filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    Ok(names)
}
