//! What `pg_dump --schema-only` and logical replication leave out of extensions: their files, their versions, and the
//! rows of users in their tables.

use super::{Import, NAME};
use crate::exit::{Failure, print_line};
use crate::extension::{install_statement, is_of_version, script_folder};
use crate::remote::literal;
use std::path::Path;
use types::SqlResult;

/// The relations of extensions as `c`, with their schemas as `n` and their extensions as `e`. The jobs of pg_cron move by themselves.
const MEMBERS: &str = "pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    JOIN pg_depend d ON d.classid = 'pg_class'::regclass AND d.objid = c.oid AND d.deptype = 'e' \
    JOIN pg_extension e ON e.oid = d.refobjid WHERE e.extname <> 'pg_cron'";

impl Import {
    /// Stores the source's extensions that are not available here. Those that fail are refused later, by CREATE EXTENSION.
    pub(super) async fn install_extensions(&mut self) -> SqlResult<()> {
        let available = self.target.column("SELECT name FROM pg_available_extensions").await?;
        let used = self.source.column("SELECT extname FROM pg_extension ORDER BY 1").await?;

        for name in used.iter().filter(|name| !available.contains(name)) {
            let refusal = match self.source_files(name).await {
                Ok(files) => self.try_out(&install_statement(name, &files)).await?,
                Err(error) => Some(error),
            };
            print_line(&match refusal {
                None => format!("note: extension {name} is installed from the source's files"),
                Some(error) => {
                    format!("note: the files of extension {name} are not copied: {}", error.message)
                }
            });
        }
        Ok(())
    }

    /// Only a superuser of the source can read them.
    async fn source_files(&mut self, name: &str) -> SqlResult<Vec<(String, String)>> {
        let shared =
            self.source.value("SELECT setting FROM pg_config WHERE name = 'SHAREDIR'").await?;
        let (dir, primary) = (Path::new(&shared).join("extension"), format!("{name}.control"));
        let quoted = |path: &Path| literal(&path.to_string_lossy());
        let control = self
            .source
            .value(&format!("SELECT pg_read_file({})", quoted(&dir.join(&primary))))
            .await?;

        let folder = script_folder(&dir, &primary, &control)?;
        let mut files = vec![(primary, control)];
        for file in self.source.column(&format!("SELECT pg_ls_dir({})", quoted(&folder))).await? {
            if is_of_version(name, &file) {
                let read = format!("SELECT pg_read_file({})", quoted(&folder.join(&file)));
                files.push((file, self.source.value(&read).await?));
            }
        }
        Ok(files)
    }

    /// A dump creates the default version. The source's one is taken if it can be installed here.
    pub(super) async fn keep_extension_versions(
        &mut self,
        statements: &mut [String],
    ) -> SqlResult<()> {
        let others = "SELECT name, version FROM pg_available_extension_versions JOIN pg_available_extensions USING (name) \
            WHERE version IS DISTINCT FROM default_version";
        let others: Vec<[String; 2]> = self.target.rows(others).await?;
        let used = "SELECT extname, extversion, format('CREATE EXTENSION IF NOT EXISTS %I WITH ', extname) FROM pg_extension";

        for [name, version, head] in self.source.rows(used).await? {
            let is_installable = others.iter().any(|own| own[0] == name && own[1] == version);
            let created =
                statements.iter_mut().find(|own| is_installable && own.starts_with(&head));
            if let Some(statement) = created {
                statement.insert_str(head.len(), &format!("VERSION {} ", literal(&version)));
            }
        }
        Ok(())
    }

    /// The tables that were added to an extension later: neither its script nor a dump creates them.
    pub(super) async fn missing_extension_tables(&mut self) -> SqlResult<Vec<String>> {
        let created = self.target.column("SELECT extname FROM pg_extension").await?;
        let here = self.target.column(&format!("SELECT {NAME} FROM {MEMBERS}")).await?;
        let there = self
            .source
            .rows(&format!(
                "SELECT {NAME}, extname FROM {MEMBERS} AND relkind IN ('r', 'p') ORDER BY 1"
            ))
            .await?;

        let missing = there
            .iter()
            .filter(|[table, extension]| created.contains(extension) && !here.contains(table));
        let line = |[table, extension]: &[String; 2]| {
            format!(
                "table {table}, which belongs to extension {extension} but is not created by it"
            )
        };
        Ok(missing.map(line).collect())
    }

    pub(super) async fn move_extension_rows(&mut self) -> Result<(), Failure> {
        self.target.query("BEGIN").await?;
        self.copy_extension_rows().await?;
        Ok(self.target.query("COMMIT").await.map(drop)?)
    }

    /// Copies what `pg_extension_config_dump` has marked, in the open transaction.
    pub(super) async fn copy_extension_rows(&mut self) -> Result<(), Failure> {
        let here = self
            .target
            .column(&format!("SELECT {NAME} FROM {MEMBERS} AND relkind IN ('r', 'S')"))
            .await?;
        let marked = format!(
            "SELECT {NAME}, relkind, extcondition[array_position(extconfig, c.oid)], \
               (SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) FROM pg_attribute \
                WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND attgenerated = '') \
             FROM {MEMBERS} AND c.oid = ANY (extconfig) ORDER BY c.oid"
        );

        for [name, kind, condition, columns] in self.source.rows(&marked).await? {
            let copied = match kind.as_str() {
                _ if !here.contains(&name) => continue,
                "S" => self.copy_sequences(std::slice::from_ref(&name)).await,
                _ => self.copy_marked(&name, &columns, &condition).await,
            };
            copied.map_err(|error| {
                Failure::new(format!(
                    "the rows of {name} cannot be moved: {}",
                    Failure::from(error)
                ))
            })?;
        }
        Ok(())
    }

    async fn copy_marked(&mut self, table: &str, columns: &str, condition: &str) -> SqlResult<()> {
        self.target.query(&format!("DELETE FROM ONLY {table} {condition}")).await?;
        self.source
            .begin_copy(&format!(
                "COPY (SELECT {columns} FROM ONLY {table} {condition}\n) TO STDOUT"
            ))
            .await?;
        self.target
            .copy_from(&format!("COPY {table} ({columns}) FROM STDIN"), &mut self.source)
            .await
    }
}
