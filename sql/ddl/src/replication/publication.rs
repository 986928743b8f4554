//! CREATE PUBLICATION, and the options of a publication.

use super::published::partitioned_problem;
use super::{folded, required};
use crate::Ddl;
use catalog::acl::right;
use catalog::{Actions, Descriptor, Header, Publication};
use grammar::ast::Ident;
use grammar::utility::replication::{Options, Published, Side};
use replication::publication::table_entries;
use sql::access::refused;
use sql::state::guc::{boolean_option, split_names};
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// `objects` is `None` for ALL TABLES.
    pub(super) async fn create_publication(
        &mut self,
        name: &Ident,
        objects: Option<&[Published]>,
        options: &Options,
    ) -> SqlResult<()> {
        let (view, database) = (self.view(), self.shared.database);
        view.need_of(database, right::CREATE)?;
        if objects.is_none() && !view.is_superuser {
            return Err(refused("must be superuser to create FOR ALL TABLES publication"));
        }

        let mut publication = Publication {
            header: Header::new(self.new_oid().await?, 0, self.free_name(Side::Publication, name)?),
            database,
            has_all_tables: objects.is_none(),
            actions: Actions { insert: true, update: true, delete: true, truncate: true },
            ..Publication::default()
        };
        set_options(&mut publication, options)?;
        self.create(publication.clone().into()).await?;
        self.publish_first(&publication, objects.unwrap_or_default()).await
    }

    pub(super) async fn set_publication(
        &mut self,
        name: &Ident,
        options: &Options,
    ) -> SqlResult<()> {
        let old = self.lock_owned(Side::Publication, name).await?;
        let Descriptor::Publication(known) = &old else {
            return Err(SqlError::internal("no publication"));
        };
        let mut new = Publication::clone(known);
        set_options(&mut new, options)?;

        let catalog = self.view().catalog.clone();
        for entry in table_entries(&catalog, new.oid) {
            let Some(table) = catalog.table(entry.table) else { continue };
            if let Some(what) = partitioned_problem(&new, table, entry) {
                let root = "\"publish_via_partition_root\"";
                let message = format!(
                    "cannot set parameter {root} to false for publication \"{}\"",
                    new.name
                );
                return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).with_detail(format!(
                    "The publication contains a {what} for partitioned table \"{}\", which is not allowed when {root} is false.",
                    table.name
                )));
            }
        }
        self.replace(&old, new.into()).await
    }
}

fn set_options(publication: &mut Publication, options: &Options) -> SqlResult<()> {
    for (name, value) in folded(options)? {
        match name.as_str() {
            "publish" => publication.actions = actions(required(&name, value)?)?,
            "publish_generated_columns" => {
                publication.has_generated_columns = is_stored(&name, value.unwrap_or_default())?;
            }
            "publish_via_partition_root" => publication.is_via_root = boolean_option(&name, value)?,
            _ => return Err(wrong(format!("unrecognized publication parameter: \"{name}\""))),
        }
    }
    Ok(())
}

fn is_stored(name: &str, value: &str) -> SqlResult<bool> {
    match value.to_ascii_lowercase().as_str() {
        "stored" => Ok(true),
        "none" => Ok(false),
        _ => Err(wrong(format!("invalid value for publication parameter \"{name}\": \"{value}\""))
            .with_detail("Valid values are \"none\" and \"stored\".")),
    }
}

fn actions(list: &str) -> SqlResult<Actions> {
    let mut actions = Actions::default();
    for name in split_names(list)
        .ok_or_else(|| wrong("invalid list syntax in parameter \"publish\"".into()))?
    {
        *match name.as_str() {
            "insert" => &mut actions.insert,
            "update" => &mut actions.update,
            "delete" => &mut actions.delete,
            "truncate" => &mut actions.truncate,
            _ => {
                return Err(wrong(format!(
                    "unrecognized value for publication option \"publish\": \"{name}\""
                )));
            }
        } = true;
    }
    Ok(actions)
}

fn wrong(message: String) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, message)
}
