//! What CREATE, ALTER, DROP and COMMENT do alike for collations, configurations and dictionaries.

use super::Ddl;
use super::messages::required_by_system;
use catalog::{Collation, Header, Oid};
use grammar::ast::{Ident, ObjectName};
use grammar::utility::aggregate::AggregateValue;
use grammar::utility::definition::{DefinedKind, Definition, DefinitionAction};
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::{fold, parts};
use sql::depend::Address;
use sql::resolve::defined::namespace;
use sql::state::errors::name_taken;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn definition(&mut self, command: &Definition) -> SqlResult<()> {
        let (kind, name) = (command.kind, &command.names[0]);
        match &command.action {
            DefinitionAction::Create { if_not_exists, options } => {
                let (schema, name) = self.schema_for(name, false).await?;
                if let Some(found) = self.view().catalog.named(namespace(kind).0, schema.oid, &name)
                {
                    return self.skip_existing(
                        found,
                        name_taken(namespace(kind).0, &name),
                        *if_not_exists,
                    );
                }

                let header = Header::new(self.new_oid().await?, schema.oid, name);
                let made = match kind {
                    DefinedKind::Collation => self.new_collation(header, options)?.into(),
                    DefinedKind::Configuration => self.new_configuration(header, options)?.into(),
                    DefinedKind::Dictionary => self.new_dictionary(header, options)?.into(),
                };
                self.create(made).await
            }
            DefinitionAction::Drop { if_exists, cascade } => {
                self.drop_defined(command, *if_exists, *cascade).await
            }
            change => {
                let object = self.find_defined(kind, name)?;
                self.alter_defined(kind, object, change).await
            }
        }
    }

    pub(super) fn find_defined(&mut self, kind: DefinedKind, name: &ObjectName) -> SqlResult<Oid> {
        let ((schema, plain), view) = (self.qualified(name)?, self.view());
        if let Some(schema) = schema.as_deref().filter(|schema| view.schema_named(schema).is_none())
        {
            return Err(SqlError::new(
                sqlstate::UNDEFINED_SCHEMA,
                format!("schema \"{schema}\" does not exist"),
            ));
        }

        binder::check_schema_of(&parts(name), &*view)?;
        view.defined(kind, schema.as_deref(), &plain).ok_or_else(|| match kind {
            DefinedKind::Collation => Collation::missing(&parts(name).join(".")),
            _ => no_object(kind.words(), &parts(name).join(".")),
        })
    }

    async fn drop_defined(
        &mut self,
        command: &Definition,
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let (mut named, kind) = (Vec::new(), command.kind);
        for name in &command.names {
            let view = self.view();
            match self.find_defined(kind, name).map(|oid| view.catalog.object(oid)) {
                Ok(Some(found)) => {
                    view.need_owner_to_drop(found.oid())?;
                    named.push(Address::new(found.class(), found.oid()));
                }
                Ok(None) => return Err(required_by_system(&format!("{} {name}", kind.words()))),
                Err(missing) if if_exists && missing.code == sqlstate::UNDEFINED_OBJECT => {
                    self.skip(&no_object(kind.words(), &parts(name).join(".")).message)
                }
                Err(missing) => self.skip_if_exists(missing, if_exists)?,
            }
        }

        self.drop_with_dependents(&named, cascade).await
    }

    async fn alter_defined(
        &mut self,
        kind: DefinedKind,
        object: Oid,
        change: &DefinitionAction,
    ) -> SqlResult<()> {
        // Each index keeps the version of its own sort keys.
        if matches!(change, DefinitionAction::RefreshVersion) {
            let view = self.view();
            view.need_owner(object)?;
            if !view.is_superuser && view.catalog.object(object).is_none() {
                let name = view.shown_defined(kind, object).unwrap_or_default();
                return Err(sql::access::not_owner(kind.words(), name.trim_matches('"')));
            }
            self.notice(sqlstate::SUCCESSFUL_COMPLETION, "version has not changed");
            return Ok(());
        }
        if self.view().catalog.object(object).is_none() {
            return Err(refused(format!("a built-in {} cannot be changed", kind.words()))
                .with_hint("Make a copy of it, and change that."));
        }
        self.view().need_owner(object)?;

        let old = self.lock(object).await?;
        let mut new = old.clone();
        match change {
            DefinitionAction::Rename(to) => new.header_mut().name = fold(to),
            DefinitionAction::SetSchema(to) => {
                new.header_mut().schema = self.new_schema_of(old.header().schema, &fold(to))?
            }
            DefinitionAction::Comment(text) => {
                new.header_mut().comment = text.clone().filter(|text| !text.is_empty())
            }
            DefinitionAction::Owner(to) => {
                let to = self.role_named(to)?;
                self.check_may_own(object, &to)?;
                new.header_mut().owner = to.oid;
            }
            other => self.change_text_search(&mut new, other)?,
        }

        let (header, view) = (new.header(), self.view());
        let is_moved =
            header.schema != old.header().schema || matches!(change, DefinitionAction::Rename(_));
        if is_moved && view.catalog.named(namespace(kind).0, header.schema, &header.name).is_some()
        {
            let mut taken = name_taken(namespace(kind).0, &header.name);
            taken.message.push_str(&format!(
                " in schema \"{}\"",
                view.catalog.schema(header.schema).map_or("", |schema| &schema.name)
            ));
            return Err(taken);
        }
        self.replace(&old, new).await
    }
}

/// The value of an option as text: a name without its quotes.
pub(super) fn option_text(name: &str, value: &AggregateValue) -> SqlResult<String> {
    let text = value.name.as_ref().map(|name| parts(name).join(".")).or_else(|| value.text.clone());
    text.ok_or_else(|| {
        SqlError::new(sqlstate::SYNTAX_ERROR, format!("{name} requires a parameter"))
    })
}

/// The value of an option as the name of an object, which may be written as a string.
pub(super) fn option_name(name: &str, value: &AggregateValue) -> SqlResult<ObjectName> {
    match &value.name {
        Some(name) => Ok(name.clone()),
        None => Ok(vec![Ident::with_quote('"', option_text(name, value)?)].into()),
    }
}
