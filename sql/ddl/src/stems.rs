//! A database stems words as the version of PostgreSQL that it reports, unless it has stored other stems before.

use super::Ddl;
use catalog::{Database, Descriptor, Oid, Relation, SYSTEM, Table};
use types::{PostgresVersion, SqlResult, oid, sqlstate};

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
            && self.shared.engine.client().active_version() >= base::Version::UNICODE_KEYS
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
