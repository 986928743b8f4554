//! Before a function or a dictionary changes, rows store the indexed expressions that rest on it
//! (`docs/design/catalog.md#expression-indexes`). Afterwards no writer could compute their old entries.

use super::function_purity::{is_of_extension, is_plain};
use crate::Ddl;
use base::BoxFuture;
use catalog::{CatalogSnapshot, Column, Descriptor, Function, Oid};
use std::collections::BTreeSet;
use types::SqlResult;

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

/// The functions whose quoted bodies may find this object in the place of a built-in one.
fn overloaded_in(catalog: &CatalogSnapshot, new: &Descriptor) -> Vec<Oid> {
    let name = match new {
        Descriptor::Function(own) if !functions::lookup(&own.name).is_empty() => new.name(),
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

impl Ddl<'_> {
    /// Runs before a descriptor other than a table is written.
    #[inline(never)]
    pub(crate) fn before_redefinition<'f>(
        &'f mut self,
        old: Option<&'f Descriptor>,
        new: &'f Descriptor,
    ) -> BoxFuture<'f, SqlResult<()>> {
        Box::pin(async move {
            let changed = match old {
                _ if is_of_extension(new.header()) => return Ok(()),
                Some(old) if has_other_meaning(old, new) => vec![new.oid()],
                Some(old) if old.name() == new.name() => return Ok(()),
                _ => overloaded_in(&self.view().catalog, new),
            };

            // CREATE INDEX locks these objects too, and may have committed a moment ago.
            if changed.iter().any(|oid| !self.is_own(*oid)) {
                self.catch_up().await?;
                self.view_version = u64::MAX;
            }
            let view = self.view();
            let is_concerned = |column: &Column| {
                column.is_unstored
                    && definitions_of(&view.catalog, column).iter().any(|own| changed.contains(own))
            };

            let (mut seen, mut open) = (BTreeSet::new(), changed.clone());
            while let Some(oid) = open.pop() {
                let users: Vec<Descriptor> = view
                    .catalog
                    .referencing(oid)
                    .filter(|own| seen.insert(own.oid()))
                    .cloned()
                    .collect();
                for user in users {
                    match &user {
                        Descriptor::Table(table) if table.computed_columns().any(is_concerned) => {
                            self.store_expressions(table.oid, &is_concerned).await?
                        }
                        other => open.extend(is_redefinable(other).then(|| other.oid())),
                    }
                }
            }
            Ok(())
        })
    }

    /// Rewrites a table with the values of some unstored columns.
    async fn store_expressions(
        &mut self,
        table: Oid,
        is_wanted: &(dyn Fn(&Column) -> bool + Sync),
    ) -> SqlResult<()> {
        self.fence(table).await?;
        let old = self.lock_table(table).await?;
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
