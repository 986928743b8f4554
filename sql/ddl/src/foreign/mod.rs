//! CREATE, ALTER and DROP of foreign-data wrappers, servers and user mappings.

mod import;
mod mapping;
mod options;
mod table;
mod wrapper;

pub(crate) use options::changed;
pub(crate) use table::{check_foreign, is_refused, no_indexes};

use super::Ddl;
use catalog::acl::right;
use catalog::{Descriptor, ForeignOptions, ForeignServer, Header, NameKind, Oid, Role};
use grammar::ast::Ident;
use grammar::utility::foreign::{CreateServer, ForeignCommand, ForeignKind, OptionChange};
use sql::access::refused;
use sql::common::missing::no_object;
use sql::common::names::fold;
use sql::depend::Address;
use sql::foreign::options::Holder;
use sql::state::errors::name_taken;
use std::sync::Arc;
use types::SqlResult;

fn kind_of(kind: ForeignKind) -> (NameKind, &'static str) {
    match kind {
        ForeignKind::Wrapper => (NameKind::ForeignWrapper, "foreign-data wrapper"),
        ForeignKind::Server => (NameKind::ForeignServer, "server"),
    }
}

impl Ddl<'_> {
    pub(super) async fn foreign_command(&mut self, command: &ForeignCommand) -> SqlResult<()> {
        use ForeignCommand as C;
        match command {
            C::CreateWrapper(definition) => self.create_wrapper(definition).await,
            C::AlterWrapper(definition) => self.alter_wrapper(definition).await,
            C::CreateServer(create) => self.create_server(create).await,
            C::AlterServer { name, version, options } => {
                self.alter_server(name, version.as_ref(), options).await
            }
            C::Mapping { action, role, on } => self.change_mapping(action, role, on).await,
            C::Import(import) => self.import_schema(import).await,

            C::Rename { kind, name, to } => {
                let oid = self.owned_foreign(*kind, name)?;
                let old = self.lock(oid).await?;
                let mut new = old.clone();
                new.header_mut().name = self.free_foreign_name(*kind, to)?;
                self.replace(&old, new).await
            }
            C::Give { kind, name, to } => {
                let (oid, to) = (self.foreign_named(*kind, &fold(name))?, self.role_named(to)?);
                self.check_foreign_owner(oid, &to)?;
                self.give(oid, to.oid).await
            }
            C::Comment { kind, name, text } => {
                let oid = self.owned_foreign(*kind, name)?;
                self.set_comment(oid, text.clone().filter(|text| !text.is_empty())).await
            }
            C::Drop { kind, names, if_exists, cascade } => {
                self.drop_foreign(*kind, names, *if_exists, *cascade).await
            }
        }
    }

    pub(crate) fn foreign_named(&mut self, kind: ForeignKind, name: &str) -> SqlResult<Oid> {
        let (kind, word) = kind_of(kind);
        let found = self.view().catalog.named(kind, self.shared.database, name);
        found.ok_or_else(|| no_object(word, name))
    }

    fn owned_foreign(&mut self, kind: ForeignKind, name: &Ident) -> SqlResult<Oid> {
        let oid = self.foreign_named(kind, &fold(name))?;
        self.view().need_owner(oid).map(|()| oid)
    }

    fn free_foreign_name(&mut self, kind: ForeignKind, name: &Ident) -> SqlResult<String> {
        let name = fold(name);
        match self.foreign_named(kind, &name) {
            Ok(_) => Err(name_taken(kind_of(kind).0, &name)),
            Err(_) => Ok(name),
        }
    }

    fn server_named(&mut self, name: &Ident) -> SqlResult<Arc<ForeignServer>> {
        let name = fold(name);
        let found = self.view().catalog.foreign_server(self.shared.database, &name).cloned();
        found.ok_or_else(|| no_object("server", &name))
    }

    /// The new owner has to be one who could have made it.
    pub(crate) fn check_foreign_owner(&mut self, oid: Oid, to: &Role) -> SqlResult<()> {
        let view = self.view();
        match view.catalog.object(oid) {
            Some(Descriptor::ForeignWrapper(own)) if !view.is_superuser || !to.is_superuser => {
                let name = &own.name;
                let message =
                    format!("permission denied to change owner of foreign-data wrapper \"{name}\"");
                Err(refused(message).with_hint(match view.is_superuser {
                    true => "The owner of a foreign-data wrapper must be a superuser.",
                    false => "Must be superuser to change owner of a foreign-data wrapper.",
                }))
            }

            Some(Descriptor::ForeignServer(own)) if !view.is_superuser && own.owner != to.oid => {
                view.need_owner(oid)?;
                view.need_membership(to.oid)?;
                view.of_role(to.oid).need_of(own.wrapper, right::USAGE)
            }
            _ => Ok(()),
        }
    }

    async fn create_server(&mut self, create: &CreateServer) -> SqlResult<()> {
        let name = match self.free_foreign_name(ForeignKind::Server, &create.name) {
            Ok(name) => name,
            Err(taken) => {
                let existing = self.foreign_named(ForeignKind::Server, &fold(&create.name))?;
                return self.skip_existing(existing, taken, create.if_not_exists);
            }
        };
        let wrapper = self.foreign_named(ForeignKind::Wrapper, &fold(&create.wrapper))?;
        self.view().need_of(wrapper, right::USAGE)?;

        let none = ForeignOptions::default();
        let server = ForeignServer {
            options: self.checked_options(wrapper, Holder::Server, &none, &create.options)?,
            header: Header::new(self.new_oid().await?, 0, name),
            database: self.shared.database,
            wrapper,
            kind: create.kind.clone(),
            release: create.version.clone(),
            ..ForeignServer::default()
        };
        self.create(server.into()).await
    }

    async fn alter_server(
        &mut self,
        name: &Ident,
        version: Option<&Option<String>>,
        changes: &[OptionChange],
    ) -> SqlResult<()> {
        let oid = self.owned_foreign(ForeignKind::Server, name)?;
        let old = self.lock(oid).await?;
        let Descriptor::ForeignServer(known) = &old else {
            return Err(no_object("server", &fold(name)));
        };

        let mut new = ForeignServer::clone(known);
        if let Some(version) = version {
            new.release.clone_from(version);
        }
        if !changes.is_empty() {
            new.options =
                self.checked_options(new.wrapper, Holder::Server, &new.options, changes)?;
        }
        self.replace(&old, new.into()).await
    }

    async fn drop_foreign(
        &mut self,
        kind: ForeignKind,
        names: &[Ident],
        if_exists: bool,
        cascade: bool,
    ) -> SqlResult<()> {
        let class = match kind {
            ForeignKind::Wrapper => sql::depend::FOREIGN_WRAPPER,
            ForeignKind::Server => sql::depend::FOREIGN_SERVER,
        };

        let mut named = Vec::new();
        for name in names {
            match self.owned_foreign(kind, name) {
                Ok(oid) => named.push(Address::new(class, oid)),
                Err(error) => {
                    self.skip_if_exists(error.clone(), if_exists && crate::is_missing(&error))?
                }
            }
        }
        self.drop_with_dependents(&named, cascade).await
    }
}
