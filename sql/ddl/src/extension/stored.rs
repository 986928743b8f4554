//! The files of extensions in plain SQL enter and leave the cluster. Databases that have created one are not affected.

use crate::Ddl;
use catalog::StoredExtension;
use types::{SqlError, SqlResult, sqlstate};

impl Ddl<'_> {
    /// The files take the place of all that the extension had.
    pub(crate) async fn store_extension(&mut self, files: &StoredExtension) -> SqlResult<()> {
        let mut new = files.clone();
        let Some(known) = self.view().catalog.stored_extension(&files.name).map(|own| own.oid)
        else {
            new.oid = self.new_oid().await?;
            return self.create_owned(new.into()).await;
        };

        let old = self.lock(known).await?;
        new.header = old.header().clone();
        self.replace(&old, new.into()).await
    }

    pub(crate) async fn remove_stored_extension(&mut self, name: &str) -> SqlResult<()> {
        let Some(known) = self.view().catalog.stored_extension(name).map(|own| own.oid) else {
            let message = format!("the cluster stores no extension \"{name}\"");
            return Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message));
        };
        let old = self.lock(known).await?;
        self.remove(&old);
        Ok(())
    }
}
