//! `auto_explain`: a run that took long logs its plan, also if it fails or is given up.

use super::node::PlanNode;
use super::{Requests, footer, json, text, xml, yaml};
use crate::host::Surroundings;
use crate::{ExecResult, Execution, State, TxnOwner};
use base::BoxFuture;
use plan::Plan;
use plan::{Batch, ExplainFormat};
use serde_json::{Map, Value};
use std::hash::{DefaultHasher, Hasher};

/// The time that a run has worked. While a cursor waits for its client, it stands still.
#[derive(Default)]
pub(crate) struct Stopwatch {
    /// `None` before the first start.
    micros: Option<i64>,
    started: Option<i64>,
}

impl Stopwatch {
    /// For a run that may be logged.
    #[inline]
    pub(crate) fn of(plan: &Plan, host: &dyn Surroundings) -> Option<Box<Stopwatch>> {
        let (config, _) = *plan.options.as_ref()?.auto_explain.as_ref()?;
        Stopwatch::sampled(host, config.sample_rate)
    }

    pub(crate) fn analyzes(plan: &Plan) -> bool {
        plan.options
            .iter()
            .flat_map(|own| &own.auto_explain)
            .any(|(config, _)| config.explain.analyze)
    }

    #[cold]
    fn sampled(host: &dyn Surroundings, rate: f64) -> Option<Box<Stopwatch>> {
        // A draw from the session's generator would change what `random()` gives after `setseed`.
        let mut hasher = DefaultHasher::new();
        hasher.write_i64(host.functions().clock_timestamp());
        if hasher.finish() as f64 / u64::MAX as f64 > rate {
            return None;
        }
        Some(Box::default())
    }

    fn stop(&mut self, now: i64) {
        if let Some(started) = self.started.take() {
            *self.micros.get_or_insert(0) += (now - started).max(0);
        }
    }
}

fn now(state: &State) -> i64 {
    state.host.functions().clock_timestamp()
}

impl Execution {
    #[inline(never)]
    pub(crate) fn next_timed<'a>(
        &'a mut self,
        txn: &'a mut dyn TxnOwner,
    ) -> BoxFuture<'a, ExecResult<Option<Batch>>> {
        Box::pin(async move {
            if let Some(watch) = &mut self.stopwatch {
                watch.started = Some(now(&self.state));
            }
            let next =
                if self.holds_rows { self.next_held(txn).await } else { self.pull(txn).await };

            match (&next, &mut self.stopwatch) {
                (Ok(None), _) => self.log_plan(),
                (_, Some(watch)) => watch.stop(now(&self.state)),
                _ => {}
            }
            next
        })
    }

    /// Logs the plan once, if the run has taken long enough.
    #[cold]
    pub(crate) fn log_plan(&mut self) {
        let Some(mut watch) = self.stopwatch.take() else { return };
        watch.stop(now(&self.state));
        let Some((config, query)) =
            self.plan.options.as_ref().and_then(|own| own.auto_explain.as_ref())
        else {
            return;
        };
        let Some(micros) =
            watch.micros.filter(|micros| *micros >= config.min_micros && !std::thread::panicking())
        else {
            return;
        };

        let tree = PlanNode::of_plan(&self.plan, &self.state, None);
        let requests = Requests { footer: footer(&self.plan, true), ..Requests::default() };
        let document = || {
            let own = [
                ("Query Text", Value::from(query.as_str())),
                ("Plan", json::node(&tree, config.explain)),
            ];
            let all = own.into_iter().chain(requests.footer.clone());
            Value::Object(Map::from_iter(all.map(|(label, value)| (label.to_owned(), value))))
        };

        let shown = match config.explain.format {
            ExplainFormat::Text => {
                let lines = text::render(&tree, config.explain, micros, &requests);
                format!("Query Text: {query}\n{}", lines.join("\n"))
            }
            ExplainFormat::Json => format!("{:#}", document()),
            ExplainFormat::Xml => xml::render(&Value::Array(vec![document()])),
            ExplainFormat::Yaml => yaml::render(&Value::Array(vec![document()])),
        };
        self.state.host.log_plan(config.level, micros, &shown);
    }
}
