//! What happens to unstored expressions when a function or a dictionary changes (`docs/design/catalog.md#expression-indexes`).
//! Afterwards no writer could compute their old entries.

use super::function_purity::{is_of_extension, is_plain};
use super::trial::Trial;
use crate::Ddl;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Column, ColumnId, Descriptor, Function, Index, Oid};
use sql::utility::check::is_about_data;
use std::collections::BTreeSet;
use types::{Severity, SqlError, SqlResult, sqlstate};

/// True for the kinds of objects that DDL can give another meaning under an index.
fn is_redefinable(object: &Descriptor) -> bool {
    use Descriptor::{Function, Operator, SearchConfiguration, SearchDictionary};
    matches!(object, Function(_) | Operator(_) | SearchConfiguration(_) | SearchDictionary(_))
        && !is_of_extension(object.header())
}

/// Those that an indexed expression rests on, also by way of each other.
pub(super) fn definitions_of(catalog: &CatalogSnapshot, column: &Column) -> BTreeSet<Oid> {
    definitions_in(catalog, column.generated.as_deref().unwrap_or_default(), Descriptor::references)
}

/// Those that a stored text names, and all that `needs` leads to from there.
pub(super) fn definitions_in(
    catalog: &CatalogSnapshot,
    text: &str,
    needs: impl Fn(&Descriptor) -> Vec<Oid>,
) -> BTreeSet<Oid> {
    let named = grammar::References::of(text);
    let (mut found, mut open) =
        (BTreeSet::new(), [named.functions, named.operators, named.types].concat());
    while let Some(oid) = open.pop() {
        if let Some(object) = catalog.object(oid).filter(|own| is_redefinable(own))
            && found.insert(oid)
        {
            open.extend(needs(object));
        }
    }
    found
}

pub(super) fn has_other_meaning(old: &Descriptor, new: &Descriptor) -> bool {
    fn code(own: &Function) -> impl PartialEq + '_ {
        (&own.language, &own.body, &own.parameters, own.is_strict, own.volatility)
    }
    match (old, new) {
        (Descriptor::Function(old), Descriptor::Function(new)) => code(old) != code(new),
        (Descriptor::SearchConfiguration(old), Descriptor::SearchConfiguration(new)) => {
            old.mappings != new.mappings
        }
        (Descriptor::SearchDictionary(old), Descriptor::SearchDictionary(new)) => {
            (&old.options, &old.digest, old.base) != (&new.options, &new.digest, new.base)
        }
        _ => false,
    }
}

/// The functions whose quoted bodies may find this object in the place of a built-in one, or an extension's.
fn overloaded_in(catalog: &CatalogSnapshot, new: &Descriptor) -> Vec<Oid> {
    let is_provided = |name: &str| {
        let schemas = catalog.database_of(new).into_iter().flat_map(|own| catalog.schemas(own));
        let mut named = schemas.flat_map(|schema| catalog.functions_named(schema.oid, name));
        !functions::lookup(name).is_empty() || named.any(|own| is_of_extension(&own.header))
    };
    let name = match new {
        Descriptor::Function(own) if is_provided(&own.name) => new.name(),
        Descriptor::Operator(own) if own.right <= types::BUILT_IN_MAX => new.name(),
        Descriptor::Cast(own) if is_plain(own.source) && is_plain(own.target) => "",
        _ => return Vec::new(),
    };

    let database = catalog.database_of(new);
    let quoted = catalog.all::<Function>().filter(|own| {
        !own.is_sql_body && catalog.schema(own.schema).map(|schema| schema.database) == database
    });
    let is_letter = |letter: char| letter.is_alphanumeric() || letter == '_';
    let is_named = |body: String| match name.starts_with(is_letter) {
        true => body.split(|letter: char| !is_letter(letter)).any(|word| word == name),
        false => body.contains(name),
    };
    quoted.filter(|own| is_named(own.body.to_ascii_lowercase())).map(|own| own.oid).collect()
}

/// A table, and its unstored columns that rest on a changed object.
type Resting = (Oid, Vec<ColumnId>);

impl Ddl<'_> {
    /// Runs before a descriptor other than a table is written. Rows store the expressions that its name could give another
    /// meaning: whoever makes an overload must not have it run for the owner of a table.
    #[inline(never)]
    pub(crate) fn before_naming<'f>(
        &'f mut self,
        old: Option<&'f Descriptor>,
        new: &'f Descriptor,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let is_named_so = |old: &Descriptor| old.name() == new.name();
            if is_of_extension(new.header()) || old.is_some_and(is_named_so) {
                return Ok(());
            }
            let callers = overloaded_in(&self.view().catalog, new);
            for resting in self.resting_on(&callers).await? {
                self.store_expressions(&resting).await?;
            }
            Ok(())
        })
    }

    /// Replaces a descriptor other than a table, and rebuilds the indexes whose unstored expressions rest on it.
    #[inline(never)]
    pub(crate) fn redefine<'f>(
        &'f mut self,
        old: &'f Descriptor,
        new: Descriptor,
    ) -> BoxFuture<'f, SqlResult<Descriptor>> {
        Box::pin(async move {
            self.before_naming(Some(old), &new).await?;
            let tables = match has_other_meaning(old, &new) && !is_of_extension(new.header()) {
                true => self.resting_on(&[new.oid()]).await?,
                false => Vec::new(),
            };
            if tables.is_empty() {
                return self.write_definition(old, new).await;
            }
            for (table, _) in &tables {
                self.fence(*table).await?;
                self.lock_table(*table).await?;
            }

            let trial = Trial::begin(self);
            let written = self.redefine_and_rebuild(old, new.clone(), &tables).await;
            let error = match trial.end(self, written, is_about_data).await? {
                Ok(written) => return Ok(written),
                Err(error) => error,
            };

            // PostgreSQL takes any definition, and leaves the entries. So here the rows store what the old one gives.
            for resting in &tables {
                let stored = self.store_expressions(resting).await;
                stored.map_err(|own| if is_about_data(&own) { error.clone() } else { own })?;
            }
            self.tell(Severity::Warning, stale_entries(new.name(), &error));
            self.write_definition(old, new).await
        })
    }

    async fn redefine_and_rebuild(
        &mut self,
        old: &Descriptor,
        new: Descriptor,
        tables: &[Resting],
    ) -> SqlResult<Descriptor> {
        let new = self.write_definition(old, new).await?;
        for resting in tables {
            let table = self.lock_table(resting.0).await?;
            let is_concerned = |index: &&Index| resting.1.iter().any(|id| index.has_column(*id));
            let indexes: Vec<&Index> = table.secondary_indexes().filter(is_concerned).collect();

            // The new definition may name other objects. And only a rewrite renews an invalid index.
            let mut is_unstored = indexes.iter().all(|index| index.is_valid());
            for column in resting.1.iter().filter_map(|id| table.column(*id)) {
                is_unstored &=
                    self.lock_definitions(column).await? && self.is_reproducible(&table, column);
            }
            if !is_unstored {
                self.store_expressions(resting).await?;
            } else if table.has_rows() {
                self.check_settled("REINDEX", &table)?;
                for index in indexes {
                    self.rebuild_index(table.oid, index.oid).await?;
                }
            }
        }
        Ok(new)
    }

    /// The tables with unstored expressions that rest on some objects.
    async fn resting_on(&mut self, changed: &[Oid]) -> SqlResult<Vec<Resting>> {
        // CREATE INDEX locks these objects too, and may have committed a moment ago.
        if changed.iter().any(|oid| !self.is_own(*oid)) {
            self.catch_up().await?;
            self.view_version = u64::MAX;
        }
        let view = self.view();
        let is_concerned = |column: &&Column| {
            column.is_unstored
                && definitions_of(&view.catalog, column).iter().any(|own| changed.contains(own))
        };

        let (mut seen, mut open, mut found) = (BTreeSet::new(), changed.to_vec(), Vec::new());
        while let Some(oid) = open.pop() {
            for user in view.catalog.referencing(oid).filter(|own| seen.insert(own.oid())) {
                if let Descriptor::Table(table) = user {
                    let columns = table.computed_columns().filter(is_concerned);
                    found.push((table.oid, columns.map(|own| own.id).collect::<Vec<_>>()));
                }
                open.extend(is_redefinable(user).then(|| user.oid()));
            }
        }
        found.retain(|(_, columns)| !columns.is_empty());
        Ok(found)
    }

    /// Rewrites a table with the values of some unstored columns.
    async fn store_expressions(&mut self, (table, columns): &Resting) -> SqlResult<()> {
        self.fence(*table).await?;
        let old = self.lock_table(*table).await?;
        let is_wanted =
            |own: &Column| own.is_unstored && !own.is_dropped && columns.contains(&own.id);
        let mut new = (*old).clone();
        new.columns.iter_mut().filter(|own| is_wanted(own)).for_each(|own| own.is_unstored = false);
        if !old.has_rows() {
            return self.replace_table(&old, new).await.map(drop);
        }
        self.check_settled("ALTER TABLE", &old)?;

        let positions = (0..old.columns.len()).filter(|at| is_wanted(&old.columns[*at])).collect();
        let before = self.lend_to(old.owner);
        let stored = self.recompute_columns(&old, new, positions).await;
        self.take_back(&before);
        stored.map(drop)
    }
}

pub(super) fn stale_entries(object: &str, cause: &SqlError) -> SqlError {
    let message =
        format!("indexes keep the entries that the former definition of \"{object}\" has made");
    SqlError::new(sqlstate::WARNING, message)
        .with_detail(format!("Rebuilding them has failed: {}", cause.message))
        .with_hint("Correct the rows or the definition, and run REINDEX.")
}
