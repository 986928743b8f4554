//! CREATE COLLATION, and what the collations of columns mean for keys.

use super::Ddl;
use super::definition::{option_name, option_text};
use super::messages::conflicting_options;
use catalog::{Collation, Header, Index, IndexColumn, IndexMethod, Locale, Table};
use grammar::ast::{Expr, ObjectName};
use grammar::utility::definition::{DefinedKind, Options};
use sql::common::names::fold;
use sql::resolve::operator_class::operator_class_name;
use sql::state::guc;
use std::collections::BTreeMap;
use types::collation::DEFAULT;
use types::{Oid, SqlError, SqlResult, SqlType, sqlstate};

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message.into())
}

/// The collation "C".
pub(crate) const BYTEWISE: Oid = 950;

impl Ddl<'_> {
    pub(super) fn new_collation(
        &mut self,
        header: Header,
        options: &Options,
    ) -> SqlResult<Collation> {
        let mut given = BTreeMap::new();
        for (name, value) in options {
            let name = fold(name);
            if ![
                "from",
                "locale",
                "lc_collate",
                "lc_ctype",
                "provider",
                "deterministic",
                "version",
                "rules",
            ]
            .contains(&name.as_str())
            {
                return Err(SqlError::new(
                    sqlstate::SYNTAX_ERROR,
                    format!("collation attribute \"{name}\" not recognized"),
                ));
            }
            if given.insert(name, value).is_some() {
                return Err(conflicting_options());
            }
        }

        let locale = match given.get("from") {
            Some(_) if given.len() > 1 => {
                return Err(conflicting_options()
                    .with_detail("FROM cannot be specified together with any other options."));
            }
            Some(from) => {
                let from =
                    self.find_defined(DefinedKind::Collation, &option_name("from", from)?)?;
                let found = self.view().collation_by_oid(from).filter(|_| from != DEFAULT);
                found
                    .ok_or_else(|| invalid("collation \"default\" cannot be copied"))?
                    .locale
                    .clone()
            }
            None => {
                let texts = given.iter().map(|(name, value)| {
                    Ok((
                        name.as_str(),
                        if name == "deterministic" && value.text.is_none() {
                            "true".to_owned()
                        } else {
                            option_text(name, value)?
                        },
                    ))
                });
                locale_of(&texts.collect::<SqlResult<_>>()?)?
            }
        };
        Ok(Collation { header, locale, ..Collation::default() })
    }

    /// The OID of a collation for values of a type; 0 for the type's own.
    pub(super) fn collation_of(&mut self, name: &ObjectName, ty: SqlType) -> SqlResult<Oid> {
        let (found, view) = (self.find_defined(DefinedKind::Collation, name)?, self.view());
        let own = view.effective_collation(0, ty.oid);
        if own == 0 {
            return Err(not_collatable(ty));
        }
        Ok(if found == own { 0 } else { found })
    }

    /// A column for an output of a query, with the collation that the binder has found.
    pub(super) fn with_collation(
        &mut self,
        column: catalog::Column,
        found: Option<Oid>,
    ) -> SqlResult<catalog::Column> {
        if found == Some(0) {
            let message = format!(
                "no collation was derived for column \"{}\" with collatable type {}",
                column.name, column.ty
            );
            return Err(SqlError::new(sqlstate::INDETERMINATE_COLLATION, message)
                .with_hint("Use the COLLATE clause to set the collation explicitly."));
        }
        let own = self.view().effective_collation(0, column.ty.oid);
        Ok(catalog::Column {
            collation: found.filter(|found| *found != own).unwrap_or(0),
            ..column
        })
    }

    /// The same of an expression in an index or a partition key. `what`: which of them.
    pub(super) fn collation_of_expression(
        &mut self,
        expr: &Expr,
        table: &Table,
        what: &str,
    ) -> SqlResult<Oid> {
        self.derived_collation(expr, table)?.ok_or_else(|| {
            SqlError::new(
                sqlstate::INDETERMINATE_COLLATION,
                format!("could not determine which collation to use for {what} expression"),
            )
            .with_hint("Use the COLLATE clause to set the collation explicitly.")
        })
    }

    /// `None` if the parts of the expression disagree.
    pub(super) fn derived_collation(
        &mut self,
        expr: &Expr,
        table: &Table,
    ) -> SqlResult<Option<Oid>> {
        let (view, settings) = (self.view(), self.shared.settings());
        let settings = types::Settings { names: Some(types::Names(view.clone())), ..settings };
        binder::collation_of_stored(
            expr,
            table,
            &binder::BindContext::new(self.sql, &*view, &settings),
        )
    }

    /// Gives the columns of an index the sort keys that their collations ask for.
    pub(super) fn order_keys(
        &mut self,
        table: &Table,
        index: &Index,
    ) -> SqlResult<Vec<IndexColumn>> {
        let view = self.view();
        let is_known =
            view.catalog.table(table.oid).is_some_and(|own| own.index_by_oid(index.oid).is_some());
        let ordered = index.columns.iter().enumerate().map(|(place, key)| {
            let rules =
                table.column(key.column).and_then(|column| view.order_of(key.collation, column.ty));
            let class = operator_class_name(index.class(place))
                .map(|(name, _)| name)
                .filter(|name| name.ends_with("_pattern_ops"));

            // An index that an earlier release has accepted stays.
            if rules.is_some_and(|rules| !rules.is_deterministic()) && key.rules() != rules {
                let what = class.as_ref().map(|class| format!("operator class \"{class}\""));
                if let Some(what) = what
                    .or_else(|| index.is_exclusion().then(|| "exclusion constraints".to_owned()))
                {
                    return Err(SqlError::not_supported(format!(
                        "nondeterministic collations are not supported for {what}"
                    )));
                }
            }

            let is_citext =
                |column: &catalog::Column| types::oid::is_citext(types::base_oid(column.ty.oid));
            if let Some(name @ ("text_pattern_ops" | "varchar_pattern_ops")) = class
                && index.is_unique
                && table.column(key.column).is_some_and(is_citext)
                && !is_known
            {
                return Err(citext_as_text(name));
            }

            // Other indexes only tell equal texts, and the bytes are enough for that.
            let has_order =
                index.method == IndexMethod::Btree && class.is_none() && !index.is_exclusion();
            Ok(key.ordered_by(rules.filter(|rules| {
                has_order || (index.method.is_stored() && !rules.is_deterministic())
            })))
        });
        ordered.collect()
    }

    /// The same for all indexes of a table, after a column has got another type. True if keys change.
    pub(super) fn reorder_keys(&mut self, table: &mut Table) -> SqlResult<bool> {
        let mut is_changed = false;
        for at in 0..table.indexes.len() {
            let columns = self.order_keys(table, &table.indexes[at])?;
            is_changed |= columns
                .iter()
                .zip(&table.indexes[at].columns)
                .any(|(new, old)| (new.order, new.key_version) != (old.order, old.key_version));
            if table.indexes[at].id == base::layout::PRIMARY_INDEX {
                table.key.clone_from(&columns);
            }
            table.indexes[at].columns = columns;
        }
        Ok(is_changed)
    }

    /// The nondeterministic collation of a column.
    fn nondeterministic_collation(&mut self, column: &catalog::Column) -> Option<Oid> {
        let view = self.view();
        let rules = view.order_of(column.collation, column.ty)?;
        (!rules.is_deterministic())
            .then(|| view.effective_collation(column.collation, column.ty.oid))
    }

    /// A nondeterministic collation of a referenced column must be that of the referring one, as in PostgreSQL 18, and that
    /// of the unique index: all three decide which keys are equal.
    pub(super) fn check_key_collations(
        &mut self,
        own: &[catalog::Column],
        parent: &Table,
        referenced: &[catalog::ColumnId],
    ) -> SqlResult<()> {
        let is_key = |index: &&Index| {
            index.is_unique
                && index.predicate.is_none()
                && index.columns.len() == referenced.len()
                && referenced.iter().all(|id| index.has_column(*id))
        };
        let view = self.view();

        for (own, other) in own.iter().zip(referenced.iter().filter_map(|id| parent.column(*id))) {
            let Some(collation) = self.nondeterministic_collation(other) else { continue };
            let rules = view.order_of(other.collation, other.ty);
            let mut keys = parent.indexes.iter().filter(is_key).flat_map(|index| &index.columns);
            if self.nondeterministic_collation(own) != Some(collation)
                || keys.any(|key| key.column == other.id && key.rules() != rules)
            {
                return Err(SqlError::not_supported(
                    "a nondeterministic collation must be the same in both columns of a foreign key and in their unique index",
                ));
            }
        }
        Ok(())
    }

    /// Fails if other values become equal in the columns of a foreign key.
    pub(super) fn check_same_equality(
        &mut self,
        old: &Table,
        new: &Table,
        columns: &[catalog::ColumnId],
    ) -> SqlResult<()> {
        for (old, new) in columns.iter().filter_map(|id| old.column(*id).zip(new.column(*id))) {
            if self.nondeterministic_collation(old) != self.nondeterministic_collation(new) {
                return Err(SqlError::not_supported(
                    "a column of a foreign key cannot get or lose a nondeterministic collation",
                )
                .with_hint("Drop the foreign key, and add it again afterwards."));
            }
        }
        Ok(())
    }
}

pub(super) fn not_collatable(ty: SqlType) -> SqlError {
    let message =
        format!("collations are not supported by type {}", types::format_type(ty.oid, -1));
    SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
}

/// ICU4X has only the tailorings that are compiled into it.
pub(super) fn check_icu_rules(rules: Option<&str>, provider: &str) -> SqlResult<()> {
    match rules {
        Some(_) if provider != "icu" => {
            Err(invalid("ICU rules cannot be specified unless locale provider is ICU"))
        }
        None | Some("") => Ok(()),
        Some(_) => Err(SqlError::not_supported("ICU rules are not supported")
            .with_hint("Use the options of a locale, such as \"de-u-co-phonebk\".")),
    }
}

fn locale_of(options: &BTreeMap<&str, String>) -> SqlResult<Locale> {
    let get = |name: &str| options.get(name).map(String::as_str);
    if get("locale").is_some() && get("lc_collate").or(get("lc_ctype")).is_some() {
        return Err(conflicting_options()
            .with_detail("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE."));
    }
    let is_deterministic = get("deterministic").map_or(Some(true), guc::parse_bool);
    let is_deterministic = is_deterministic.ok_or_else(|| {
        SqlError::new(sqlstate::SYNTAX_ERROR, "deterministic requires a Boolean value")
    })?;
    let need = |name: &str| {
        get(name)
            .or(get("locale"))
            .ok_or_else(|| invalid(format!("parameter \"{name}\" must be specified")))
    };

    let provider = get("provider").unwrap_or("libc").to_ascii_lowercase();
    check_icu_rules(get("rules"), &provider)?;
    let deterministic = || match is_deterministic {
        true => Ok(()),
        false => Err(SqlError::not_supported(
            "nondeterministic collations not supported with this provider",
        )),
    };

    match provider.as_str() {
        "builtin" => {
            Locale::of_builtin(need("locale")?).and_then(|locale| deterministic().map(|()| locale))
        }
        "icu" => {
            let locale = Locale::of_icu(need("locale")?)?;
            let order = locale
                .rules()
                .filter(|_| !is_deterministic)
                .map_or(locale.order, |rules| rules.nondeterministic().oid());
            Ok(Locale { order, ..locale })
        }
        "libc" => {
            let (collate, ctype) = (need("lc_collate")?, need("lc_ctype")?);
            deterministic()?;
            Locale::of_libc(collate, ctype).map_err(|name| {
                SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("could not create locale \"{name}\": No such file or directory"))
                    .with_detail(format!("The operating system could not find any locale data for the locale name \"{name}\"."))
            })
        }
        other => Err(invalid(format!("unrecognized collation provider: {other}"))),
    }
}

/// The error for an index that would have to tell the cases of `citext` apart. Its keys never do.
pub(crate) fn citext_as_text(class: &str) -> SqlError {
    SqlError::not_supported(format!(
        "operator class \"{class}\" is not supported for this index on citext"
    ))
    .with_hint("Index the expression (column::text), which tells the cases apart.")
}
