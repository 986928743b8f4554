//! What decides who gets in. SIGHUP and `pg_reload_conf()` read certificates and rules again; changed certificates need no signal.

use crate::exit::Failure;
use crate::pg::{Balancer, Hba};
use crate::settings::Settings;
use crate::time_slices::beside_tasks;
use crate::tls::Certificates;
use node::Reporter;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::signal::unix::Signal;
use tokio::sync::Mutex;

/// Time between two looks at the certificates.
const LOOK_EVERY: Duration = Duration::from_secs(2);
/// Time between two warnings of their end.
const WARN_EVERY: Duration = Duration::from_secs(86_400);

#[derive(Clone)]
pub(crate) struct Security {
    pub(crate) certificates: Option<Arc<Certificates>>,
    pub(crate) hba: Arc<Hba>,
    pub(crate) balancers: Vec<Balancer>,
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
        Ok(Security {
            certificates,
            hba: Arc::new(Hba::load(settings, has_tls)?),
            balancers: settings.proxy_protocol_from.clone(),
        })
    }

    /// Reads the files again at each signal.
    pub(crate) async fn reload_at(self, signals: Arc<Mutex<Signal>>, reporter: Reporter) {
        let mut signals = signals.lock().await;
        while signals.recv().await.is_some() {
            reporter.report(self.reload("SIGHUP"));
        }
    }

    /// `cause` is for the log.
    pub(crate) fn reload(&self, cause: &str) -> Result<(), Failure> {
        beside_tasks(|| self.read_files(cause))
    }

    fn read_files(&self, cause: &str) -> Result<(), Failure> {
        let mut all = Ok(());
        if let Some(certificates) = &self.certificates {
            all = report(cause, "certificates", certificates.reload());
            certificates.warn_of_expiry();
        }
        if let Some(outcome) = self.hba.reload() {
            all = all.and(report(cause, "rules", outcome));
        }
        tracing::info!("{cause}: settings are read only when the node starts");
        all
    }
}

fn report(cause: &str, what: &str, outcome: Result<(), Failure>) -> Result<(), Failure> {
    match &outcome {
        Ok(()) => tracing::info!("{cause}: the {what} were reloaded"),
        Err(failure) => tracing::error!("{cause}: the old {what} stay in force: {failure}"),
    }
    outcome
}

/// Reloads changed certificates. Files that are refused are tried again: their other half or their time may come.
pub(crate) async fn watch_certificates(certificates: Arc<Certificates>, reporter: Reporter) {
    let (mut logged, mut had_expired, mut warned) = (None, false, Instant::now());
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        let reloaded = beside_tasks(|| certificates.have_changed().then(|| certificates.reload()));
        let reloaded = reloaded.map(|outcome| outcome.map_err(|failure| failure.to_string()));
        match &reloaded {
            Some(Ok(())) => {
                tracing::info!(target: "audit", "the changed certificates were reloaded")
            }
            Some(Err(reason)) if logged != reloaded => {
                tracing::error!("the old certificates stay in force: {reason}")
            }
            _ => {}
        }
        logged.clone_from(&reloaded);

        let has_expired = certificates.has_expired();
        if has_expired && !had_expired {
            tracing::error!("the node's certificate or its authority has expired");
        } else if !has_expired && warned.elapsed() >= WARN_EVERY {
            certificates.warn_of_expiry();
            warned = Instant::now();
        }
        had_expired = has_expired;
        reporter.report(reloaded.unwrap_or(Ok(())));
    }
}
