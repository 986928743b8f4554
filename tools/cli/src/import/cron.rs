//! The jobs of pg_cron that run in the database. Each server may keep them in another one.
//!
//! **No job is active on both sides.** They move after the switch, which has noted those that were active.

use super::{Import, connect};
use crate::exit::Failure;
use crate::remote::{Address, Connection, literal};
use types::{SqlResult, sqlstate};

const SETTING: &str = "SELECT setting FROM pg_settings WHERE name =";

/// A row of `cron.job`.
struct Job {
    id: String,
    is_active: bool,
    /// Its schedule, command, role and name, as constants.
    values: String,
}

/// A session in the database that has the server's jobs, and the name of the imported one as a constant.
async fn home(own: &mut Connection, address: &Address) -> SqlResult<(Connection, String)> {
    let (mut address, database) = (address.clone(), own.value("SELECT current_database()").await?);
    let home = own.value(&format!("{SETTING} 'cron.database_name'")).await?;
    address.set("dbname", if home.is_empty() { &database } else { &home });
    Ok((connect(&address).await?, literal(&database)))
}

impl Import {
    /// `None` if the user may not read them.
    async fn jobs(&mut self) -> SqlResult<Option<Vec<Job>>> {
        let read = async {
            let (mut home, database) = home(&mut self.source, &self.from).await?;
            let has_cron =
                home.query("SELECT 1 FROM pg_extension WHERE extname = 'pg_cron'").await?;
            let query = format!(
                "SELECT jobid, active, format('%L, %L, %L, %L', schedule, command, username, jobname) FROM cron.job WHERE database = {database} ORDER BY 1"
            );
            let rows = if has_cron.is_empty() { Ok(Vec::new()) } else { home.rows(&query).await };
            home.close().await;
            rows
        };

        let job =
            |[id, is_active, values]: [String; 3]| Job { id, is_active: is_active == "t", values };
        match read.await {
            Ok(rows) => Ok(Some(rows.into_iter().map(job).collect())),
            Err(error) if error.code == sqlstate::UNDEFINED_DATABASE => Ok(Some(Vec::new())),
            Err(error) if error.code == sqlstate::INSUFFICIENT_PRIVILEGE => Ok(None),
            Err(error) if error.code.0.starts_with("28") => Ok(None),
            Err(error) => Err(error),
        }
    }

    pub(super) async fn job_count(&mut self) -> SqlResult<usize> {
        Ok(self.jobs().await?.map_or(0, |jobs| jobs.len()))
    }

    /// What keeps the jobs from running at the target as they do at the source, and a remark.
    pub(super) async fn obstacle_to_jobs(&mut self) -> SqlResult<Option<[String; 2]>> {
        let Some(jobs) = self.jobs().await? else {
            return Ok(Some(
                ["the jobs of pg_cron", ": the user cannot read them"].map(Into::into),
            ));
        };
        if jobs.is_empty() {
            return Ok(None);
        }

        let zone =
            format!("{SETTING} 'cron.timezone' AND setting NOT IN ('GMT', 'UTC', 'Etc/UTC')");
        let (there, here) = (self.source.value(&zone).await?, self.target.value(&zone).await?);
        let remedy = format!(
            ": run ALTER SYSTEM SET cron.timezone = {} here",
            match there.as_str() {
                "" => "GMT".to_owned(),
                zone => literal(zone),
            }
        );
        Ok((there != here).then(|| ["the time zone of pg_cron".to_owned(), remedy]))
    }

    /// Shows that the target takes the jobs, and answers the active ones.
    pub(super) async fn try_jobs(&mut self) -> Result<Vec<String>, Failure> {
        let jobs = self.jobs().await?.unwrap_or_default();
        self.write_jobs(&jobs, "SET LOCAL session_replication_role = replica", "ROLLBACK")
            .await
            .map_err(|error| {
                Failure::new(format!("the jobs of pg_cron cannot be moved: {}", error.message))
            })?;
        Ok(jobs.into_iter().filter(|job| job.is_active).map(|job| job.id).collect())
    }

    pub(super) async fn move_jobs(&mut self) -> SqlResult<()> {
        let mut jobs = self.jobs().await?.unwrap_or_default();
        if jobs.is_empty() {
            return Ok(());
        }
        let (mut home, database) = home(&mut self.source, &self.from).await?;
        home.query(&format!("UPDATE cron.job SET active = false WHERE database = {database}"))
            .await?;
        home.close().await;

        for job in &mut jobs {
            job.is_active = self.state.switch.iter().flatten().any(|id| *id == job.id);
        }
        self.write_jobs(&jobs, "", "COMMIT").await
    }

    /// They replace the target's jobs for the database, in a transaction with this first and last statement.
    async fn write_jobs(&mut self, jobs: &[Job], first: &str, last: &str) -> SqlResult<()> {
        if jobs.is_empty() {
            return Ok(());
        }
        let (mut home, database) = home(&mut self.target, &self.to).await?;
        home.query(&format!("BEGIN; {first}; CREATE EXTENSION IF NOT EXISTS pg_cron")).await?;

        // The old server may reach itself only through a socket.
        let removal =
            format!("DELETE FROM cron.job WHERE database = {database} RETURNING nodename");
        let host = home.column(&removal).await?.pop().map_or("DEFAULT".into(), |own| literal(&own));
        let row = |job: &Job| format!("({}, {}, {database}, {host})", job.values, job.is_active);
        home.query(&format!(
            "INSERT INTO cron.job (schedule, command, username, jobname, active, database, nodename) VALUES {}; {last}",
            jobs.iter().map(row).collect::<Vec<_>>().join(", ")
        ))
        .await?;
        home.close().await;
        Ok(())
    }
}
