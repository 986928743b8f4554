//! COMMENT ON SCHEMA, DATABASE, ROLE and EXTENSION.

use crate::access::refused;
use crate::ddl::Ddl;
use crate::ddl::messages::{no_database, no_object};
use crate::ddl::schema::no_schema;
use catalog::Role;
use sqlparser::ast::CommentObject;
use types::{Severity, SqlResult};

impl Ddl<'_> {
    pub(super) async fn comment_on_extension(
        &mut self,
        name: &str,
        text: Option<String>,
    ) -> SqlResult<()> {
        let found = self.installed_extension(name).ok_or_else(|| no_object("extension", name))?;
        self.set_comment(found.oid, text).await
    }

    /// COMMENT ON SCHEMA, DATABASE, ROLE.
    pub(super) async fn comment_on_space(
        &mut self,
        kind: &CommentObject,
        name: &str,
        text: Option<String>,
    ) -> SqlResult<()> {
        let view = self.view();
        let found = match kind {
            CommentObject::Schema => {
                let schema = view.schema_named(name).ok_or_else(|| no_schema(name))?;
                schema.oid
            }
            CommentObject::Database => match view.catalog.database_named(name) {
                Some(database) => database.oid,
                None => {
                    // A dump may name the database by its old name. A warning lets the restore go
                    // on, as in PostgreSQL.
                    self.tell(Severity::Warning, no_database(name));
                    return Ok(());
                }
            },
            // Roles have no owner: PostgreSQL asks for CREATEROLE instead.
            _ => {
                let role = view.catalog.role_named(name).ok_or_else(|| no_object("role", name))?;
                return self.comment_on_role(role, text).await;
            }
        };

        self.set_comment(found, text).await
    }

    async fn comment_on_role(&mut self, role: &Role, text: Option<String>) -> SqlResult<()> {
        // CREATEROLE is not enough for changes to a superuser.
        if role.is_superuser && !self.view().is_superuser {
            return Err(refused("must be superuser"));
        }
        if !self.may_create_roles() {
            return Err(refused("must have CREATEROLE privilege"));
        }
        self.write_comment(role.oid, text).await
    }
}
