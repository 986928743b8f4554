//! Keeps the publications and the subscription at the tables that both sides have, as partitions come and go.

use super::{Import, NAME, RELATIONS};
use crate::exit::Failure;
use crate::remote::{identifier, literal};
use std::collections::BTreeMap;
use types::SqlResult;

/// A table of the source.
struct Published {
    name: String,
    /// The publication that it belongs in, and the one that has it.
    wanted: String,
    present: Option<String>,
}

impl Published {
    fn add(&self) -> String {
        format!("ALTER PUBLICATION {} ADD TABLE ONLY {};", self.wanted, self.name)
    }

    fn remove(&self) -> String {
        let statement = |own| format!("ALTER PUBLICATION {own} DROP TABLE ONLY {};", self.name);
        self.present.as_ref().map(statement).unwrap_or_default()
    }
}

impl Import {
    /// Answers a line for each table that it has to leave out.
    pub(super) async fn align_tables(&mut self) -> SqlResult<Vec<String>> {
        let (there, here) = (self.published("true").await?, self.subscribed().await?);
        let (mut changes, mut outdated, mut obstacles) = (String::new(), Vec::new(), Vec::new());

        // The copy of a table that the source has dropped would fail for ever.
        let is_gone = |name: &String| there.iter().all(|own| own.name != *name);
        let mut needs_refresh =
            here.iter().any(|(name, state)| !["", "r"].contains(&state.as_str()) && is_gone(name));
        let mut left_out: Vec<&Published> = Vec::new();
        for table in &there {
            match (here.get(&table.name).map(|state| !state.is_empty()), &table.present) {
                (None, _) => left_out.push(table),
                (Some(true), Some(present)) if *present == table.wanted => {}
                (Some(true), Some(_)) => changes += &(table.remove() + &table.add()),

                // The source has replaced it by another one of its name.
                (Some(true), None) => outdated.push(table),
                (Some(false), _) if self.has_rows(&table.name).await? => {
                    let (name, place) = (&table.name, self.places()[1]);
                    obstacles.push(format!(
                        "differs: {name} is not followed, and has rows {place}; --recopy replaces them"
                    ));
                    left_out.push(table);
                }
                (Some(false), _) => {
                    changes += &(table.remove() + &table.add());
                    needs_refresh = true;
                }
            }
        }

        if needs_refresh || !outdated.is_empty() {
            changes.extend(left_out.iter().map(|table| table.remove()));
        }
        if !changes.is_empty() {
            self.source.query(&changes).await?;
        }
        if !outdated.is_empty() {
            self.copy_again(&outdated).await?;
        } else if needs_refresh {
            self.alter_subscription("REFRESH PUBLICATION").await?;
        }
        Ok(obstacles)
    }

    /// `--recopy`.
    pub(super) async fn recopy(&mut self, table: &str) -> Result<(), Failure> {
        let named = format!("c.oid = to_regclass({})", literal(table));
        let Some(table) = self.published(&named).await?.pop() else {
            return Err(Failure::new(format!(
                "there is no table {table} with rows of its own {}; name it with its schema",
                self.places()[0]
            )));
        };
        self.target.query(&format!("SELECT FROM ONLY {} LIMIT 0", table.name)).await?;
        self.source.query(&table.remove()).await?;
        Ok(self.copy_again(&[&table]).await?)
    }

    /// Takes tables that are not published out of the subscription, empties them and adds them again.
    async fn copy_again(&mut self, tables: &[&Published]) -> SqlResult<()> {
        self.alter_subscription("REFRESH PUBLICATION").await?;
        for table in tables {
            // A table that others refer to cannot be truncated.
            if self.target.query(&format!("TRUNCATE ONLY {}", table.name)).await.is_err() {
                self.target.query(&format!("DELETE FROM ONLY {}", table.name)).await?;
            }
            self.source.query(&table.add()).await?;
        }
        self.alter_subscription("REFRESH PUBLICATION").await
    }

    async fn has_rows(&mut self, table: &str) -> SqlResult<bool> {
        Ok(!self.target.query(&format!("SELECT 1 FROM ONLY {table} LIMIT 1")).await?.is_empty())
    }

    async fn published(&mut self, condition: &str) -> SqlResult<Vec<Published>> {
        let query = format!(
            "SELECT {NAME}, {}, (SELECT min(pubname::text) FROM pg_publication_rel JOIN pg_publication p ON p.oid = prpubid \
               WHERE prrelid = c.oid AND pubname IN ({1}, {1} || '_inserts')) \
             FROM {RELATIONS} AND relkind = 'r' AND relpersistence = 'p' AND {condition}",
            self.has_identity(),
            literal(&self.name)
        );

        let publications = self.publications();
        let table = |[name, has_identity, present]: [String; 3]| Published {
            name,
            wanted: publications[usize::from(has_identity != "t")].clone(),
            present: (!present.is_empty()).then(|| identifier(&present)),
        };
        Ok(self.source.rows(&query).await?.into_iter().map(table).collect())
    }

    /// The target's tables with their states in the subscription, which are empty for those that it lacks.
    async fn subscribed(&mut self) -> SqlResult<BTreeMap<String, String>> {
        let query = format!(
            "SELECT name, srsubstate FROM (SELECT c.oid, {NAME} AS name FROM {RELATIONS} AND relkind = 'r') t \
             LEFT JOIN pg_subscription_rel ON srrelid = t.oid AND srsubid = {}",
            self.subscription_oid()
        );
        Ok(self.target.rows(&query).await?.into_iter().map(|[name, own]| (name, own)).collect())
    }
}
