//! The files that decide who gets in: certificates and rules. SIGHUP reads them again.

use crate::exit::Failure;
use crate::pg::Hba;
use crate::settings::Settings;
use crate::time_slices::beside_tasks;
use crate::tls::Certificates;
use node::Reporter;
use std::sync::Arc;
use tokio::signal::unix::Signal;
use tokio::sync::Mutex;

#[derive(Clone)]
pub(crate) struct Security {
    pub(crate) certificates: Option<Arc<Certificates>>,
    pub(crate) hba: Arc<Hba>,
}

impl Security {
    pub(crate) fn load(settings: &Settings) -> Result<Security, Failure> {
        let has_tls = !settings.tls_dir.as_os_str().is_empty();
        let certificates = has_tls.then(|| Certificates::load(&settings.tls_dir)).transpose()?;
        if let Some(certificates) = &certificates {
            certificates.warn_of_expiry();
            if !settings.join.is_empty() {
                let host = settings.advertise_rpc.rsplit_once(':').map_or("", |(host, _)| host);
                certificates.require_host(host)?;
            }
        }
        Ok(Security { certificates, hba: Arc::new(Hba::load(settings, has_tls)?) })
    }

    /// Reads the files again at each signal.
    pub(crate) async fn reload_at(self, signals: Arc<Mutex<Signal>>, reporter: Reporter) {
        let mut signals = signals.lock().await;
        while signals.recv().await.is_some() {
            reporter.report(beside_tasks(|| self.reload()));
        }
    }

    fn reload(&self) -> Result<(), Failure> {
        let mut all = Ok(());
        if let Some(certificates) = &self.certificates {
            all = report("certificates", certificates.reload());
            certificates.warn_of_expiry();
        }
        if let Some(outcome) = self.hba.reload() {
            all = all.and(report("rules", outcome));
        }
        tracing::info!("SIGHUP: settings are read only when the node starts");
        all
    }
}

fn report(what: &str, outcome: Result<(), Failure>) -> Result<(), Failure> {
    match &outcome {
        Ok(()) => tracing::info!("SIGHUP: the {what} were reloaded"),
        Err(failure) => tracing::error!("SIGHUP: the old {what} stay in force: {failure}"),
    }
    outcome
}
