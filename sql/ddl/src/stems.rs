//! A database stems words as the version of PostgreSQL that it reports, unless it has stored other stems before. Likewise
//! it gets the revised rules of texts only while nothing rests on its old ones.

use super::Ddl;
use catalog::{Database, Descriptor, Oid, Relation, SYSTEM, Table};
use types::{PostgresVersion, SqlError, SqlResult, oid, sqlstate};

impl Ddl<'_> {
    /// By the settings of a database, or else those of all (0).
    pub(super) fn wants_stems_of_18(&mut self, database: Oid) -> bool {
        let view = self.view();
        let presets = [(database, 0), (0, 0), (0, SYSTEM)]
            .into_iter()
            .filter_map(|(database, role)| view.catalog.db_role_setting(database, role));
        let setting = presets
            .flat_map(|own| &own.settings)
            .find(|own| own.name == PostgresVersion::PARAMETER);
        setting.is_some_and(|own| PostgresVersion::parse(&own.value).unwrap_or_default().is_18())
    }

    /// After the reported version of a database has changed, or that of all (0).
    pub(super) async fn choose_stems(&mut self, of: Oid) -> SqlResult<()> {
        let catalog = self.view().catalog.clone();
        let databases: Vec<_> =
            catalog.databases().filter(|own| [0, own.oid].contains(&of)).cloned().collect();
        for database in databases {
            let has_stems_of_18 = self.wants_stems_of_18(database.oid);
            if has_stems_of_18 == database.has_stems_of_18 {
                continue;
            }

            let holder = catalog
                .schemas(database.oid)
                .flat_map(|own| catalog.relations(own.oid))
                .find(|own| matches!(own, Relation::Table(table) if has_stems(table)));
            if let Some(holder) = holder {
                let message = format!(
                    "database \"{}\" keeps its text search stems, which table \"{}\" may store",
                    database.name,
                    holder.name()
                );
                self.notice(sqlstate::SUCCESSFUL_COMPLETION, message);
                continue;
            }
            let old = self.lock(database.oid).await?;
            if let Descriptor::Database(own) = &old {
                self.replace(&old, Database { has_stems_of_18, ..Database::clone(own) }.into())
                    .await?;
            }
        }
        Ok(())
    }

    /// ALTER DATABASE … REFRESH COLLATION VERSION. Each index keeps the version of its sort keys, so only
    /// [`Database::has_revised_text_rules`] can be outdated.
    pub(super) async fn revise_text_rules(&mut self, database: &Database) -> SqlResult<()> {
        let active = self.shared.engine.client().active_version();
        if database.has_revised_text_rules || active < base::Version::REVISED_TEXT_RULES {
            return Ok(());
        }

        let old = self.lock(database.oid).await?;
        let catalog = self.view().catalog.clone();
        let is_c = database.locale.is_written_as_c();
        let holder = catalog.schemas(database.oid).flat_map(|own| catalog.relations(own.oid)).find(
            |own| matches!(own, Relation::Table(table) if has_stems(table) || may_rest_on_c(table, is_c)),
        );
        if let Some(holder) = holder {
            let message = format!(
                "table \"{}\" may rest on the stems or the case mapping of an earlier release",
                holder.name()
            );
            return Err(SqlError::not_supported(message).with_hint(
                "Drop its computed columns, indexes and constraints and create them again afterwards, \
                 or load a dump into a new database.",
            ));
        }

        let Descriptor::Database(own) = &old else { return Ok(()) };
        let new = Database {
            has_revised_stems: true,
            has_revised_text_rules: true,
            ..Database::clone(own)
        };
        self.replace(&old, new.into()).await
    }
}

/// True if an expression of the table may map or classify letters under the collation `C`. `is_c`: the database has it.
fn may_rest_on_c(table: &Table, is_c: bool) -> bool {
    // A domain may bring a collation.
    let has_collations = table.stored_columns().any(|own| {
        own.collation != 0 || own.ty.oid == oid::NAME || types::domain_of(own.ty.oid).is_some()
    });
    let may_rest = |text: &String| {
        let words = [
            "lower",
            "upper",
            "initcap",
            "casefold",
            "ilike",
            "~",
            "regexp_",
            "similar",
            "substring",
        ];
        let small = text.to_ascii_lowercase();
        (is_c || has_collations || small.contains("collate"))
            && words.iter().any(|own| small.contains(own))
            || !grammar::References::of(text).functions.is_empty()
    };

    let generated = table.stored_columns().filter_map(|own| own.generated.as_ref());
    let predicates = table.indexes.iter().filter_map(|index| index.predicate.as_ref());
    let keys = table.partition_key.iter().flat_map(|key| &key.parts);
    let checks = table.checks.iter().map(|check| &check.expr);
    generated
        .chain(predicates)
        .chain(keys.filter_map(|part| part.expression.as_ref()))
        .chain(checks)
        .any(may_rest)
}

/// True if rows or index entries may follow from stems. A user-defined function may compute them.
fn has_stems(table: &Table) -> bool {
    let is_stemmed =
        |ty: Oid| matches!(types::element_of(ty).unwrap_or(ty), oid::TSVECTOR | oid::TSQUERY);
    let may_stem = |text: &String| {
        ["tsvector", "tsquery", "ts_lexize", "ts_headline"]
            .iter()
            .any(|word| text.to_ascii_lowercase().contains(word))
            || !grammar::References::of(text).functions.is_empty()
    };
    let predicates = table.indexes.iter().filter_map(|index| index.predicate.as_ref());
    table.stored_columns().any(|own| types::has_part(own.ty.oid, &is_stemmed))
        || table
            .stored_columns()
            .filter_map(|own| own.generated.as_ref())
            .chain(predicates)
            .any(may_stem)
}
