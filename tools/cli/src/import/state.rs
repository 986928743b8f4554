//! What an import remembers between commands. It is the comment on its publication, so it goes with that.

use super::Import;
use crate::remote::{identifier, literal};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::{BTreeMap, BTreeSet};
use types::SqlResult;

/// All roles can read a comment, so this has only digests.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    /// By the key of each definition.
    pub(super) agreed: BTreeMap<String, Agreement>,
    /// The agreements have only the source's side, since the target has not been listed yet.
    pub(super) is_fresh: bool,
    /// The fingerprints of the tables whose rows were equal.
    pub(super) compared: BTreeSet<String>,
    /// Those of the materialized views that were refreshed.
    pub(super) refreshed: BTreeSet<String>,
    pub(super) is_analyzed: bool,
    /// The subscription may have a `hold_lsn`.
    pub(super) is_holding: bool,
    /// A cut-over has passed its checks, and these jobs of pg_cron were active.
    pub(super) switch: Option<Vec<String>>,
}

/// The digests of a definition when both sides last agreed on it. An absent definition has an empty one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub(super) enum Agreement {
    Same(String),
    /// At the source and at the target. It is spelled differently, or was skipped or accepted.
    Apart(String, String),
}

impl Agreement {
    pub(super) fn sides(&self) -> [&str; 2] {
        match self {
            Agreement::Same(both) => [both, both],
            Agreement::Apart(there, here) => [there, here],
        }
    }
}

/// 64 bits that stand for some texts.
pub(super) fn digest(parts: &[&str]) -> String {
    const_hex::encode(&Sha256::digest(parts.join("\0"))[..8])
}

impl Import {
    /// False if the source lacks the publications.
    pub(super) async fn load(&mut self) -> SqlResult<bool> {
        let query = format!(
            "SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname IN ({0}, {0} || '_inserts') ORDER BY length(pubname)",
            literal(&self.name)
        );
        let comments: Vec<[String; 1]> = self.source.rows(&query).await?;

        // An import that an earlier release has begun has none.
        let stored = comments.first().and_then(|[text]| serde_json::from_str(text).ok());
        self.state = stored.unwrap_or_default();
        self.saved = self.state.clone();
        Ok(comments.len() == 2)
    }

    pub(super) async fn save(&mut self) -> SqlResult<()> {
        if self.state != self.saved {
            self.source.query(&self.comment(&self.state)).await?;
            self.saved = self.state.clone();
        }
        Ok(())
    }

    /// The statement that stores a state.
    pub(super) fn comment(&self, state: &State) -> String {
        let text = serde_json::to_string(state).expect("all keys are strings");
        format!("COMMENT ON PUBLICATION {} IS {}", identifier(&self.name), literal(&text))
    }
}
