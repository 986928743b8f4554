//! COMMENT ON SCHEMA, DATABASE, ROLE and EXTENSION.

use crate::access::refused;
use crate::ddl::Ddl;
use crate::ddl::schema::no_schema;
use catalog::Role;
use sqlparser::ast::CommentObject;
use types::{Severity, SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    pub(super) async fn comment_on_extension(
        &mut self,
        name: &str,
        text: Option<String>,
    ) -> SqlResult<()> {
        let found = self.view().catalog.extension(self.shared.database, name).cloned();
        let found = found.ok_or_else(|| {
            let message = format!("extension \"{name}\" does not exist");
            SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
        })?;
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
                    let message = format!("database \"{name}\" does not exist");

                    // A dump may name the database by its old name. A warning lets the restore go
                    // on, as in PostgreSQL.
                    let warning = SqlError::new(sqlstate::UNDEFINED_DATABASE, message);
                    self.shared.notices.lock().push(warning.with_severity(Severity::Warning));
                    return Ok(());
                }
            },
            // Roles have no owner: PostgreSQL asks for CREATEROLE instead.
            _ => match view.catalog.role_named(name) {
                Some(role) => {
                    return self.comment_on_role(role, text).await;
                }
                None => {
                    let message = format!("role \"{name}\" does not exist");
                    return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
                }
            },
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
