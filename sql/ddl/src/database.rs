//! CREATE, ALTER and DROP DATABASE.

use super::Ddl;
use super::drop::plain_name;
use super::messages::{conflicting_options, invalid_connection_limit, no_database};
use catalog::{Database, Descriptor, Header, Locale, NameKind, Oid, public_schema};
use grammar::ast::ObjectName;
use grammar::utility::DatabaseOption;
use sql::access::refused;
use sql::common::missing::no_object;
use sql::state::errors::{self, name_taken};
use sql::state::guc;
use sql::transaction::prepared;
use std::sync::Arc;
use std::time::Duration;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn create_database(
        &mut self,
        name: &ObjectName,
        options: &[DatabaseOption],
    ) -> SqlResult<()> {
        let name = plain_name(name);
        let owner = self.check_options(options)?;
        self.check_may_create_databases("permission denied to create database")?;

        // A role can make a database only for roles that it is a member of.
        self.view().need_membership(owner)?;

        if self.view().catalog.database_named(&name).is_some() {
            return Err(name_taken(NameKind::Database, &name));
        }

        let template = self.template_of(options)?;
        let header = Header::new(self.new_oid().await?, 0, name).owned_by(owner);
        let is_bare = template.as_ref().is_none_or(|template| self.is_bare(template));
        let locale = locale_of(options, template.as_deref(), is_bare)?;
        let built_in =
            template.as_ref().map(|template| template.built_in.clone()).unwrap_or_default();
        let mut database = Database { header, locale, built_in, ..Database::default() };
        database.has_stems_of_18 = match template.as_ref() {
            Some(template) if !is_bare => template.has_stems_of_18,
            bare => self.wants_stems_of_18(bare.map_or(0, |template| template.oid)),
        };

        let first = Database::first(self.shared.engine.client().active_version());
        let source = template.as_deref().unwrap_or(&first);
        database.has_revised_stems = source.has_revised_stems;
        database.has_large_object_comments = source.has_large_object_comments;
        database.notes_comments = source.notes_comments;
        database.has_revised_text_rules =
            if is_bare { first.has_revised_text_rules } else { source.has_revised_text_rules };

        database.tablespace = template.as_ref().map_or(0, |template| template.tablespace);
        if let Some(name) = option_of(options, "tablespace") {
            database.tablespace = self.usable_by_database(name, database.tablespace)?;
        }

        // The other options can only ask for what each database has, so they are not kept.
        for (name, value) in options {
            set_option(&mut database, name, value.as_deref())?;
        }

        let oid = database.oid;
        self.create_owned(Descriptor::Database(Arc::new(database))).await?;
        match template {
            Some(template) => {
                if !is_bare {
                    self.check_not_in_use(&template, false).await.map_err(|mut error| {
                        if error.code == sqlstate::OBJECT_IN_USE {
                            error.message.insert_str(0, "source ");
                        }
                        error
                    })?;
                }
                Box::pin(self.copy_database(&template, oid)).await
            }
            // Each database begins with this schema, as in PostgreSQL.
            None => self.create_owned(public_schema(self.new_oid().await?, oid).into()).await,
        }
    }

    pub(super) async fn rename_database(
        &mut self,
        name: &ObjectName,
        to: &ObjectName,
    ) -> SqlResult<()> {
        let database = self.existing_database(&plain_name(name))?;
        self.view().need_owner(database.oid)?;

        // PostgreSQL asks the owner for CREATEDB, too.
        self.check_may_create_databases("permission denied to rename database")?;

        if database.oid == self.shared.database {
            return Err(SqlError::not_supported("current database cannot be renamed"));
        }

        // Sessions remember the name of their database, so one in use cannot have another.
        self.check_not_in_use(&database, false).await?;

        let mut new = self.lock(database.oid).await?;
        let old = new.clone();
        if let Descriptor::Database(database) = &mut new {
            Arc::make_mut(database).name = plain_name(to);
        }
        self.replace(&old, new).await
    }

    /// ALTER DATABASE with options.
    pub(super) async fn alter_database(
        &mut self,
        name: &str,
        options: &[DatabaseOption],
    ) -> SqlResult<()> {
        let database = self.existing_database(name)?;
        self.view().need_owner(database.oid)?;

        if option_of(options, "refresh collation").is_some() {
            return Box::pin(self.revise_text_rules(&database)).await;
        }

        // All options are checked on a copy before anything is locked.
        let changed = with_options(&database, options)?;
        if changed.is_closed && database.oid == self.shared.database {
            let message = "cannot disallow connections for current database";
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
        }

        let tablespace = option_of(options, "tablespace");
        let tablespace = tablespace
            .map(|name| self.usable_by_database(name, database.tablespace))
            .transpose()?;

        let old = self.lock(database.oid).await?;
        let mut new = old.clone();
        if let Descriptor::Database(database) = &mut new {
            // Another session may have changed the rest of the descriptor since then.
            let database = Arc::make_mut(database);
            database.connection_limit = changed.connection_limit;
            database.is_closed = changed.is_closed;
            database.is_template = changed.is_template;
            database.tablespace = tablespace.unwrap_or(database.tablespace);
        }
        if new == old {
            return Ok(());
        }
        let before = self.view().catalog.clone();
        self.replace(&old, new).await?;
        self.fence_newly_confined(&before).await
    }

    pub(super) fn existing_database(&mut self, name: &str) -> SqlResult<Arc<Database>> {
        self.view().catalog.database_named(name).cloned().ok_or_else(|| no_database(name))
    }

    fn check_may_create_databases(&mut self, refusal: &str) -> SqlResult<()> {
        let view = self.view();
        let role = view.catalog.role(view.role);
        match role.is_some_and(|role| role.is_superuser || role.can_create_db) {
            true => Ok(()),
            false => Err(refused(refusal)),
        }
    }
}

// The options of CREATE and ALTER DATABASE.

impl Ddl<'_> {
    /// Checks the options of CREATE DATABASE; the owner.
    fn check_options(&mut self, options: &[DatabaseOption]) -> SqlResult<Oid> {
        let mut owner = self.view().role;
        for (at, (name, value)) in options.iter().enumerate() {
            check_not_among(name, &options[..at])?;

            // `TEMPLATE = DEFAULT` asks for what each database has.
            let Some(value) = value else { continue };
            match name.as_str() {
                "owner" => {
                    let role = self.view().catalog.role_named(value).map(|role| role.oid);
                    owner = role.ok_or_else(|| no_object("role", value))?;
                }
                "encoding" => check_encoding(value)?,
                "locale" | "lc_collate" | "lc_ctype" | "locale_provider" | "icu_locale"
                | "icu_rules" | "builtin_locale" | "template" => {}
                "tablespace" | "strategy" | "connection limit" | "allow_connections"
                | "is_template" => {}
                // These options have no effect here, so they are refused.
                "collation_version" | "oid" => {
                    let option = name.to_uppercase();
                    let message = format!("{option} {value} of a database is not supported");
                    return Err(SqlError::not_supported(message));
                }
                other => return Err(unknown_option(other)),
            }
        }

        Ok(owner)
    }

    /// True for a built-in template with nothing but schemas. It fits any locale, and its sessions are in nobody's way.
    fn is_bare(&mut self, template: &Database) -> bool {
        let catalog = &self.view().catalog;
        let is_content = |object: &Descriptor| {
            !matches!(
                object,
                Descriptor::Database(_) | Descriptor::DbRoleSetting(_) | Descriptor::Schema(_)
            ) && catalog.database_of(object) == Some(template.oid)
        };
        catalog::is_builtin_template(template.oid) && !catalog.objects().any(is_content)
    }

    /// The database to copy; `None` for a built-in template that the cluster lacks, which counts as empty.
    fn template_of(&mut self, options: &[DatabaseOption]) -> SqlResult<Option<Arc<Database>>> {
        let (name, view) = (option_of(options, "template").unwrap_or("template1"), self.view());
        match view.catalog.database_named(name) {
            Some(found) if !found.is_template && view.need_owner(found.oid).is_err() => {
                Err(refused(format!("permission denied to copy database \"{name}\"")))
            }
            Some(found) => Ok(Some(found.clone())),
            None if matches!(name, "template0" | "template1") => Ok(None),
            None => Err(SqlError::new(
                sqlstate::UNDEFINED_DATABASE,
                format!("template database \"{name}\" does not exist"),
            )),
        }
    }
}

fn option_of<'o>(options: &'o [DatabaseOption], name: &str) -> Option<&'o str> {
    options.iter().find(|(own, _)| own == name)?.1.as_deref()
}

/// What is not said is as in the template. A copy keeps the order of its indexes, so it cannot have another locale.
fn locale_of(
    options: &[DatabaseOption],
    template: Option<&Database>,
    is_bare: bool,
) -> SqlResult<Locale> {
    let (given, before) = (
        |name| option_of(options, name),
        template.map(|own| own.locale.clone()).unwrap_or_default(),
    );
    let named = |name, before: &Option<String>| {
        given(name).or(given("locale")).or(before.as_deref()).unwrap_or("C").to_owned()
    };
    let (collate, ctype) = (named("lc_collate", &before.collate), named("lc_ctype", &before.ctype));
    let libc = Locale::of_libc(&collate, &ctype).map_err(|name| {
        SqlError::new(sqlstate::WRONG_OBJECT_TYPE, format!("invalid locale name: \"{name}\""))
    })?;

    let invalid = |message: String| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
    let mut locale = with_provider(options, libc, &before)?;

    // The default of earlier releases goes by the name `C`, but maps all letters. The rows of a template may rest on that.
    let is_inherited = !is_bare || given("lc_ctype").or(given("locale")).is_none();
    if is_inherited && before.ctype.is_none() && locale.name().is_none() && ctype == "C" {
        locale.ctype = None;
        locale.collate.take_if(|name| name == "C");
    }

    let is_revised = template.is_some_and(|own| own.has_revised_text_rules);
    let rules = |own: &Locale| (own.order, own.case_rules(), is_revised && own.is_written_as_c());
    if !is_bare && rules(&locale) != rules(&before) {
        let shown = |locale: &Locale| {
            locale.name().cloned().or(locale.collate.clone()).unwrap_or_else(|| "C".to_owned())
        };
        let message = format!(
            "new collation ({}) is incompatible with the collation of the template database ({})",
            shown(&locale),
            shown(&before)
        );
        return Err(invalid(message).with_hint(
            "Use the same collation as in the template database, or use template0 as template.",
        ));
    }
    Ok(locale)
}

/// The locale of the chosen provider, with the LC_COLLATE and LC_CTYPE of `libc`.
fn with_provider(options: &[DatabaseOption], libc: Locale, template: &Locale) -> SqlResult<Locale> {
    let given = |name| option_of(options, name);
    let invalid = |message: String| SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message);
    let inherited =
        template.icu.as_ref().map(|_| "icu").or(template.builtin.as_ref().map(|_| "builtin"));
    let provider = given("locale_provider").or(inherited).unwrap_or("libc").to_ascii_lowercase();

    super::collation::check_icu_rules(given("icu_rules"), &provider)?;
    for (option, words, owner) in
        [("icu_locale", "ICU locale", "ICU"), ("builtin_locale", "BUILTIN_LOCALE", "builtin")]
    {
        if given(option).is_some() && !provider.eq_ignore_ascii_case(owner) {
            return Err(invalid(format!(
                "{words} cannot be specified unless locale provider is {owner}"
            )));
        }
    }

    let name = |option, inherited: &Option<String>, words: &str| {
        let found = given(option).or(given("locale")).or(inherited.as_deref()).map(str::to_owned);
        found.ok_or_else(|| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("{words} must be specified"))
        })
    };
    let own = match provider.as_str() {
        "libc" => return Ok(libc),
        "icu" => Locale::of_icu(&name("icu_locale", &template.icu, "ICU locale")?)?,
        "builtin" => Locale::of_builtin(&name(
            "builtin_locale",
            &template.builtin,
            "LOCALE or BUILTIN_LOCALE",
        )?)?,
        other => return Err(invalid(format!("unrecognized locale provider: {other}"))),
    };
    Ok(Locale { collate: libc.collate, ctype: libc.ctype, ..own })
}

/// A database with the options of ALTER DATABASE.
fn with_options(database: &Database, options: &[DatabaseOption]) -> SqlResult<Database> {
    let mut changed = database.clone();
    for (at, (name, value)) in options.iter().enumerate() {
        // `CONNECTION LIMIT 5 CONNECTION LIMIT 5` is an error too, though both say the same.
        check_not_among(name, &options[..at])?;
        match (name.as_str(), value) {
            ("tablespace", _) => {}
            (option, value) if !set_option(&mut changed, option, value.as_deref())? => {
                return Err(unknown_option(option));
            }
            _ => {}
        }
    }
    Ok(changed)
}

/// Sets what CREATE and ALTER DATABASE may say alike; false for other options. `value`: `None` for DEFAULT.
fn set_option(database: &mut Database, name: &str, value: Option<&str>) -> SqlResult<bool> {
    let is_on = |otherwise: bool| match value {
        None => Ok(otherwise),
        Some(value) => guc::parse_bool(value).ok_or_else(|| {
            SqlError::new(sqlstate::SYNTAX_ERROR, format!("{name} requires a Boolean value"))
        }),
    };
    match name {
        "allow_connections" => database.is_closed = !is_on(true)?,
        "is_template" => database.is_template = is_on(false)?,
        "connection limit" => database.connection_limit = connection_limit(value.unwrap_or("-1"))?,
        _ => return Ok(false),
    }
    Ok(true)
}

/// Texts are UTF-8.
fn check_encoding(name: &str) -> SqlResult<()> {
    const OTHERS: [&str; 12] = [
        "SQLASCII", "LATIN1", "LATIN2", "LATIN9", "ISO88591", "WIN1250", "WIN1251", "WIN1252",
        "KOI8R", "EUCJP", "EUCKR", "EUCCN",
    ];

    // PostgreSQL reads `utf-8` and `UTF8` alike. 6 is its number of this encoding.
    let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
    let plain = plain.to_uppercase();
    if matches!(plain.as_str(), "UTF8" | "UNICODE" | "6") {
        return Ok(());
    }
    if !OTHERS.contains(&plain.as_str()) {
        let message = format!("{name} is not a valid encoding name");
        return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
    }
    let message = format!(
        "new encoding ({name}) is incompatible with the encoding of the template database (UTF8)"
    );
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
}

/// Each option may be given once.
fn check_not_among(name: &str, earlier: &[DatabaseOption]) -> SqlResult<()> {
    match earlier.iter().any(|(other, _)| other == name) {
        true => Err(conflicting_options()),
        false => Ok(()),
    }
}

fn unknown_option(name: &str) -> SqlError {
    SqlError::new(sqlstate::SYNTAX_ERROR, format!("option \"{name}\" not recognized"))
}

fn connection_limit(limit: &str) -> SqlResult<Option<i32>> {
    let number = limit.parse::<i32>().ok().filter(|limit| *limit >= -1);
    let number = number.ok_or_else(|| invalid_connection_limit(limit))?;

    // -1 means no limit, which the descriptor keeps as none.
    Ok(Some(number).filter(|limit| *limit >= 0))
}

// DROP DATABASE.

/// Pause between looks at sessions that DROP DATABASE waits for.
const END_PAUSE: Duration = Duration::from_millis(20);
/// How many looks they have: five seconds or a little more, as in PostgreSQL.
const END_LOOKS: u32 = 250;

impl Ddl<'_> {
    pub(super) async fn drop_database(
        &mut self,
        names: &[ObjectName],
        if_exists: bool,
        force: bool,
    ) -> SqlResult<()> {
        for name in names {
            let name = plain_name(name);
            let Some(database) = self.view().catalog.database_named(&name).cloned() else {
                self.skip_if_exists(no_database(&name), if_exists)?;
                continue;
            };
            self.check_may_drop(&database, force).await?;
            self.drop_everything_in(&database).await?;

            // These belong to the database without being in one of its schemas.
            self.drop_large_objects(database.oid).await?;
            self.drop_presets(database.oid).await?;
            self.forget_defaults_in(database.oid).await?;
            let old = self.lock(database.oid).await?;
            self.remove(&old);
        }

        Ok(())
    }

    async fn check_may_drop(&mut self, database: &Database, force: bool) -> SqlResult<()> {
        self.view().need_owner(database.oid)?;

        // The owner can take the mark away, and drop the database then.
        if database.is_template {
            let message = "cannot drop a template database";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        if database.oid == self.shared.database {
            let message = "cannot drop the currently open database";
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));
        }
        // Its slot on the publisher would stay, and fill the disk there.
        if self
            .view()
            .catalog
            .all::<catalog::Subscription>()
            .any(|own| own.database == database.oid)
        {
            let message = format!(
                "database \"{}\" is being used by logical replication subscription",
                database.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));
        }
        self.check_not_in_use(database, force).await
    }

    /// Fails if a database has sessions on any node. A client that has just left may still have its
    /// session, so they have some time to end; `force` tells them to do so.
    async fn check_not_in_use(&self, database: &Database, force: bool) -> SqlResult<()> {
        let engine = &self.shared.engine;
        let mut looks = 0;
        loop {
            // A session may copy the database that it is in.
            let here = engine
                .sessions_in(database.oid, force)
                .saturating_sub(usize::from(database.oid == self.shared.database));
            let elsewhere = engine.catalog().sessions_elsewhere(database.oid, force).await;
            looks += 1;
            let users = match elsewhere {
                Ok(0) if here == 0 => return self.check_none_prepared(database).await,
                _ if looks < END_LOOKS => {
                    engine.clock().sleep(END_PAUSE).await;
                    continue;
                }
                Ok(elsewhere) => here + elsewhere,
                Err(error) => return Err(errors::from_kv(error, &engine.catalog().current())),
            };

            let message =
                format!("database \"{}\" is being accessed by other users", database.name);
            let error = SqlError::new(sqlstate::OBJECT_IN_USE, message);
            return Err(error.with_detail(other_sessions(users)));
        }
    }

    async fn check_none_prepared(&self, database: &Database) -> SqlResult<()> {
        let all = prepared::all(&self.shared.engine).await?;
        let detail = match all.iter().filter(|entry| entry.database == database.oid).count() {
            0 => return Ok(()),
            1 => "There is 1 prepared transaction using the database.".to_owned(),
            count => format!("There are {count} prepared transactions using the database."),
        };
        let message = format!("database \"{}\" is being accessed by other users", database.name);
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message).with_detail(detail))
    }

    async fn drop_everything_in(&mut self, database: &Database) -> SqlResult<()> {
        let view = self.view();

        // The database itself and its settings go last.
        let is_inside = |object: &&Descriptor| {
            !matches!(object, Descriptor::Database(_) | Descriptor::DbRoleSetting(_))
                && view.catalog.database_of(object) == Some(database.oid)
        };
        let inside: Vec<_> =
            view.catalog.objects().filter(is_inside).map(Descriptor::oid).collect();

        // Everything goes, so dependencies between these objects do not matter.
        for oid in inside {
            let old = self.lock(oid).await?;

            // The descriptor goes with the commit. The rows are deleted after it.
            if let Descriptor::Table(table) = &old {
                self.abandon(table, None);
            }
            self.remove(&old);
        }
        Ok(())
    }
}

/// The detail of the error for a database in use.
fn other_sessions(count: usize) -> String {
    match count {
        1 => "There is 1 other session using the database.".to_owned(),
        n => format!("There are {n} other sessions using the database."),
    }
}
