//! The files that decide who gets in: certificates and rules. SIGHUP reads them again.

use crate::exit::Failure;
use crate::pg::Hba;
use crate::settings::Settings;
use crate::tls::Certificates;
use std::sync::Arc;
use tokio::signal::unix::Signal;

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
    pub(crate) async fn reload_at(self, mut signals: Signal) {
        while signals.recv().await.is_some() {
            let security = self.clone();
            // This fails only when the process ends.
            let _ = tokio::task::spawn_blocking(move || security.reload()).await;
        }
    }

    fn reload(&self) {
        if let Some(certificates) = &self.certificates {
            report("certificates", certificates.reload());
            certificates.warn_of_expiry();
        }
        if let Some(outcome) = self.hba.reload() {
            report("rules", outcome);
        }
        tracing::info!("SIGHUP: settings are read only when the node starts");
    }
}

fn report(what: &str, outcome: Result<(), Failure>) {
    match outcome {
        Ok(()) => tracing::info!("SIGHUP: the {what} were reloaded"),
        Err(failure) => tracing::error!("SIGHUP: the old {what} stay in force: {failure}"),
    }
}
