//! The password that `postgres` gets from the settings, before the first client is let in.

use crate::exit::Failure;
use crate::settings::Settings;
use sql::Engine;
use std::sync::Arc;
use std::time::Duration;

/// Pause before the next attempt while the cluster cannot write.
const RETRY_PAUSE: Duration = Duration::from_millis(500);
/// The beginnings of SQLSTATEs that may be gone then.
const PASSING: [&str; 4] = ["08", "40", "55P03", "57"];

pub(crate) struct FirstPassword(String);

impl FirstPassword {
    /// `None` if the settings name none.
    pub(crate) fn of(settings: &Settings) -> Result<Option<FirstPassword>, Failure> {
        let (given, path) = (&settings.first_password.0, &settings.first_password_file);
        if path.as_os_str().is_empty() {
            return Ok((!given.is_empty()).then(|| FirstPassword(given.clone())));
        }

        let wrong = |reason: &str| {
            Failure::new(format!("first_password_file {}: {reason}", path.display()))
        };
        let text = std::fs::read_to_string(path).map_err(|error| wrong(&error.to_string()))?;
        match text.lines().next() {
            None | Some("") => Err(wrong("the first line is empty")),
            Some(line) => Ok(Some(FirstPassword(line.to_owned()))),
        }
    }

    /// Returns when `postgres` has a password, this one or another.
    pub(crate) async fn apply(&self, engine: &Arc<Engine>) -> Result<(), Failure> {
        let salt: [u8; 16] = rand::random();
        loop {
            let error =
                match crate::memory::statement(engine.set_first_password(&self.0, &salt)).await {
                    Ok(is_new) => {
                        let outcome = if is_new { "is set" } else { "is not needed" };
                        tracing::info!("the first password of postgres {outcome}");
                        return Ok(());
                    }
                    Err(error) => error,
                };

            let line = format!("cannot set the first password: {}", error.message);
            if !PASSING.iter().any(|start| error.code.0.starts_with(start)) {
                return Err(Failure::new(line));
            }
            tracing::warn!("{line}; trying again");
            tokio::time::sleep(RETRY_PAUSE).await;
        }
    }
}
