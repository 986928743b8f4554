//! Compares the definitions of both sides, and brings the source's changes over.
//!
//! Equal objects need not have equal texts: servers spell some differently, and the user may have skipped others. So each
//! object has the digests of both sides from when they last agreed, as a merge has its base. If only the source has
//! changed since, the target gets its change. Any other difference is named, and stops the cut-over.

use super::dump::words;
use super::globals::DATABASE;
use super::listing::{Definition, Listing, UNSUPPORTED};
use super::script::script;
use super::state::{Agreement, State};
use super::{Import, is_transient};
use crate::exit::{Failure, print_line};
use crate::remote::identifier;
use std::collections::{BTreeMap, BTreeSet};
use types::SqlResult;

/// The kinds that have one spelling. What differs in them after a change really differs.
const EXACT: [&str; 5] = ["ACL", "DEFAULT ACL", "DATABASE", "ROLE", "MEMBERSHIP"];

/// The kinds whose differing lines are shown. Others may have passwords, or long bodies.
const SHOWN: [&str; 6] = ["TABLE", "TYPE", "DOMAIN", "SEQUENCE", "SETTING", "ROLE SETTING"];

/// An object on which both sides do not agree.
pub(super) struct Difference {
    there: Option<Definition>,
    here: Option<Definition>,
    /// The target has changed it, so the source's version must not replace it.
    is_own: bool,
    /// What brings it over.
    pub(super) script: Option<String>,
    /// Why that was not done.
    refusal: Option<String>,
}

impl Difference {
    pub(super) fn definition(&self) -> &Definition {
        self.there.as_ref().or(self.here.as_ref()).expect("one side has it")
    }

    /// The switch will make it.
    pub(super) fn is_deferred(&self) -> bool {
        self.script.is_some() && self.there.as_ref().is_some_and(|own| own.is_deferred)
    }

    pub(super) fn is_due(&self) -> bool {
        self.script.is_some() && !self.is_deferred()
    }

    /// The line for the user. `places` name the source and the target.
    pub(super) fn describe(&self, [there, here]: [&str; 2]) -> String {
        let Definition { kind, label, .. } = self.definition();
        let what = match (&self.there, &self.here) {
            _ if kind == UNSUPPORTED => return format!("differs: {label}: cannot be moved"),
            (None, _) => format!("exists only {here}"),
            (_, None) => format!("exists only {there}"),
            (Some(new), Some(old)) if SHOWN.contains(&kind.as_str()) => {
                match (lines(new, old), lines(old, new)) {
                    (new, old) if new.is_empty() && old.is_empty() => {
                        format!("has the same parts in another order {there} than {here}")
                    }
                    (new, old) => format!("has [{new}] {there} and [{old}] {here}"),
                }
            }
            _ => "has another definition".to_owned(),
        };

        let advice = match &self.refusal {
            Some(refusal) => format!("the change is refused {here}: {refusal}"),
            None if self.is_own => format!("it was changed {here}"),
            None => format!("make the same change {here}"),
        };
        format!("differs: {label}: {what}; {advice}")
    }
}

/// The first lines of a definition that another one lacks.
fn lines(own: &Definition, other: &Definition) -> String {
    let of = |definition: &Definition| -> Vec<String> {
        let lines = definition.statements.iter().flat_map(|statement| statement.lines());
        lines.map(|line| line.trim().trim_end_matches(',').replace(DATABASE, "...")).collect()
    };
    let (mut lines, others) = (of(own), of(other));
    lines.retain(|line| !others.contains(line));
    lines[..lines.len().min(3)].join(", ")
}

/// True for what the target may have besides, since it changes no answer and no right of the source's users.
fn is_harmless(own: &Definition, there: &Listing) -> bool {
    match own.kind.as_str() {
        "INDEX" => own.statements.iter().all(|statement| !statement.starts_with("CREATE UNIQUE")),
        "INDEX ATTACH" | "STATISTICS" | "COMMENT" => true,
        "SETTING" => own.label.starts_with("SETTING sharddb."),
        kind => {
            kind.starts_with("PUBLICATION") || own.is_of_server() && !there.has_role(&own.scope)
        }
    }
}

/// Notes what both sides agree on, and answers the rest in the order in which to bring it over.
pub(super) fn judge(
    state: &mut State,
    (there, here): (&Listing, &Listing),
    accepted: &[String],
) -> Vec<Difference> {
    let (mut agreed, mut differences) = (BTreeMap::new(), Vec::new());
    let dropped = here.all.iter().rev().filter(|own| there.get(&own.key()).is_none());

    // A partition gets its own indexes first, or it would get them under other names.
    let (attached, made): (Vec<_>, Vec<_>) =
        there.all.iter().partition(|own| own.kind.ends_with(" ATTACH"));
    for own in dropped.chain(made).chain(attached) {
        let key = own.key();
        let (new, old) = (there.get(&key), here.get(&key));
        let (is_there, is_here) = (Definition::digest(new), Definition::digest(old));
        let mut known = state.agreed.remove(&key);
        if state.is_fresh {
            let applied = known.as_ref().map_or("", |known| known.sides()[0]).to_owned();
            known = Some(Agreement::Apart(applied, is_here.clone()));
        }

        let [was_there, was_here] = known.as_ref().map_or(["", ""], Agreement::sides);
        let now = Agreement::Apart(is_there.clone(), is_here.clone());
        if new.map(Definition::sorted) == old.map(Definition::sorted) {
            agreed.insert(key, Agreement::Same(is_there));
        } else if known.as_ref() == Some(&now)
            || accepted.contains(&own.label)
            || new.is_none() && was_there.is_empty() && is_harmless(own, there)
        {
            agreed.insert(key, now);
        } else {
            // A role that the cluster had before the import stays as it is.
            let is_foreign =
                own.is_of_server() && old.is_some() && !matches!(known, Some(Agreement::Same(_)));
            let is_own = was_here != is_here;
            let script = if is_own || is_foreign { None } else { script(new, old) };
            let (there, here) = (new.cloned(), old.cloned());
            differences.push(Difference { there, here, is_own, script, refusal: None });
            agreed.extend(known.map(|known| (key, known)));
        }
    }

    (state.agreed, state.is_fresh) = (agreed, false);
    differences
}

/// Notes what the import's own statements have made of the target. `brought` has the keys that they were meant for.
fn absorb(state: &mut State, there: &Listing, [before, after]: [&Listing; 2], brought: &[String]) {
    let keys: BTreeSet<String> = before.all.iter().chain(&after.all).map(Definition::key).collect();
    for key in keys {
        let (wanted, made) = (there.get(&key), after.get(&key));
        let (old, new) = (Definition::digest(before.get(&key)), Definition::digest(made));
        let is_respelled = |(wanted, made): (&Definition, &Definition)| {
            !EXACT.contains(&made.kind.as_str())
                && wanted.statements.get(1..) == made.statements.get(1..)
        };

        // A change also has side effects: the REVOKE of a table takes the privileges on its columns. The next pass mends those.
        let [was_there, was_here] = state.agreed.get(&key).map_or(["", ""], Agreement::sides);
        let is_untouched = was_here == old;

        // They may also reach what has still to be dropped, such as a renamed table whose sequence has gone to the new one.
        let is_wanted =
            wanted.is_some() || made.is_some_and(|own| own.kind == "ACL" || !was_there.is_empty());
        if brought.contains(&key) && wanted.zip(made).is_some_and(is_respelled) {
            state.agreed.insert(key, Agreement::Apart(Definition::digest(wanted), new));
        } else if old != new && is_untouched && is_wanted {
            state.agreed.insert(key, Agreement::Same(new));
        }
    }
}

impl Import {
    /// Runs the scripts that are due, each in a transaction of its own. True if another pass may get further.
    /// `is_behind`: the subscription may still have changes of tables that the source has dropped.
    pub(super) async fn bring_over(
        &mut self,
        differences: &mut [Difference],
        (there, here): (&Listing, &Listing),
        is_behind: bool,
    ) -> Result<bool, Failure> {
        let is_table_dropped =
            |own: &Difference| own.there.is_none() && own.definition().kind == "TABLE";
        let keeps_all = is_behind && differences.iter().any(is_table_dropped);
        self.refuse_widening(differences, there).await?;

        let (mut brought, mut is_worth_a_pass) = (Vec::new(), false);
        for difference in differences.iter_mut().filter(|own| own.is_due()) {
            if keeps_all && difference.there.is_none() {
                difference.refusal = Some("the subscription has to catch up first".to_owned());
                continue;
            }
            let Err(error) = self.run_script(difference).await else {
                let verb = match (&difference.there, &difference.here) {
                    (None, _) => "dropped",
                    (_, None) => "created",
                    _ => "changed",
                };
                let own = difference.definition();
                print_line(&format!("{verb} {}: {}", self.places()[1], own.label));
                brought.push(own.key());
                continue;
            };
            is_worth_a_pass |= is_transient(&error);
            difference.refusal = Some(error.message.clone());
        }
        if brought.is_empty() {
            return Ok(is_worth_a_pass);
        }

        self.target.query("BEGIN; SAVEPOINT trial").await?;
        self.pin_search_paths().await?;
        self.target.query("COMMIT").await?;
        let after = self.list_target().await?;
        absorb(&mut self.state, there, [here, &after], &brought);
        judge(&mut self.state, (there, &after), &[]);
        Ok(true)
    }

    async fn run_script(&mut self, difference: &Difference) -> SqlResult<()> {
        let mut script = [difference.script.clone().unwrap_or_default()];
        match difference.definition().kind.as_str() {
            "DATABASE" | "SETTING" => {
                let name = self.target.value("SELECT current_database()").await?;
                script[0] = script[0].replace(DATABASE, &identifier(&name));
            }
            "TYPE" if !self.is_back => self.keep_enum_hashes(&mut script).await?,
            _ => {}
        }
        self.target.query(&script[0]).await.map(drop)
    }

    /// No role may do more at the target than at the source, as at the start.
    async fn refuse_widening(
        &mut self,
        differences: &mut [Difference],
        there: &Listing,
    ) -> SqlResult<()> {
        let stronger = self.stronger_roles().await?;
        let is_stronger =
            |word: &&str| stronger.iter().any(|name| name == word || identifier(name) == *word);
        let has_policies = there.all.iter().any(|own| own.kind == "ROW SECURITY");

        for difference in differences.iter_mut().filter(|own| own.is_due()) {
            let Some(own) = &difference.there else { continue };
            let [head, last] = [own.statements.first(), own.statements.last()]
                .map(|statement| statement.map_or(Vec::new(), |own| words(own)));
            let would_widen = match own.kind.as_str() {
                "MEMBERSHIP" => head.get(1).is_some_and(is_stronger),
                "FUNCTION" | "PROCEDURE" => {
                    head.contains(&"DEFINER") && last.last().is_some_and(is_stronger)
                }
                "VIEW" => has_policies && last.last().is_some_and(is_stronger),
                "ROLE" => self.widens_createrole() && head.contains(&"CREATEROLE"),
                _ => false,
            };
            if would_widen {
                difference.script = None;
                difference.refusal = Some("a role would gain rights".to_owned());
            }
        }
        Ok(())
    }
}
