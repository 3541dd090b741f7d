//! Compares the records that a plan has loaded with those in the state.

use std::collections::{HashMap, HashSet};

use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::StateView;

use super::later_runs::LaterRuns;
use crate::plan::{Content, Need, stale};
use crate::records::{Load, Record};
use crate::run::failure::Failure;

/// How the loaded records have fared, if that does not make the plan stale by itself.
#[derive(Default)]
pub(super) struct Compared<'c> {
    /// Their objects are as the plan has seen them.
    pub(super) current: HashSet<&'c Address>,
    /// They are gone or have other values, which a change may have used.
    pub(super) changed: Vec<&'c Address>,
    /// The plan's findings about them are older than what the state has.
    pub(super) superseded: HashSet<&'c Address>,
}

/// `puts` are the records as the plan has refreshed them. `later` is `None` if no run came after it.
pub(super) fn compare<'c>(
    content: &'c Content,
    puts: &[Record],
    state: &dyn StateView,
    later: Option<&LaterRuns>,
) -> Result<Compared<'c>, Failure> {
    let basis = &content.basis;
    let refreshed: HashMap<_, _> = puts.iter().map(|put| (&put.address, put)).collect();
    let mut compared = Compared::default();
    for (index, (address, stamp)) in basis.records.iter().enumerate() {
        let (need, head) = match basis.needs.get(index) {
            Some((need, head)) => (*need, Some(*head)),
            None => (Need::Record, None),
        };
        let Some(now) = state.load(address)? else {
            if !matches!(need, Need::Values | Need::Nothing) {
                return Err(Failure::of(stale(&format!(
                    "the record of {address} is gone"
                ))));
            }
            if need == Need::Values {
                compared.changed.push(address);
                compared.superseded.insert(address);
            }
            continue;
        };
        let written_in = basis.written_in.get(index);
        let was_rewritten = written_in.is_some_and(|written_in| *written_in != now.transaction);
        let has_stamp = now.stamp() == *stamp;
        let is_as_loaded = has_stamp || now.stamp_as(!now.head.is_unverified()) == *stamp;
        let is_as_refreshed = || {
            let put = refreshed.get(address);
            put.is_some_and(|put| put.stamp_as(false) == now.stamp_as(false))
        };
        let has_same_values = is_as_loaded || is_as_refreshed();
        // Equal values may also belong to an object that was deleted and created again.
        let is_same_object = has_same_values
            && (!was_rewritten || later.is_some_and(|later| later.have_only_refreshed(&now)));
        let is_newly_unverified = now.head.is_unverified() && !has_stamp;
        let holds = match need {
            Need::Record => is_same_object && !is_newly_unverified,
            Need::Object => now.object.is_some() && !is_newly_unverified,
            Need::Body(fingerprint) => {
                let matches_code = fingerprint.is_some() && fingerprint == now.head.fingerprint;
                (has_same_values || matches_code) && !is_newly_unverified
            }
            Need::Values => true,
            Need::Nothing => now.head.kind == Kind::Data,
        };
        if !holds {
            return Err(Failure::of(stale(&format!(
                "the record of {address} changed"
            ))));
        }
        compared.current.extend(is_same_object.then_some(address));
        if matches!(need, Need::Record | Need::Nothing) {
            continue;
        }
        // Only a read that came after the other runs may clear a mark.
        let is_superseded = !has_stamp
            || was_rewritten
            || head != Some(now.head.stamp())
            || now.head.is_unverified() && later.is_some();
        if is_superseded {
            compared.superseded.insert(address);
            // The plan has used the refreshed values, if it has any.
            let is_as_used = match refreshed.contains_key(address) {
                true => is_as_refreshed(),
                false => is_as_loaded,
            };
            compared.changed.extend((!is_as_used).then_some(address));
        }
    }
    Ok(compared)
}

/// Fails if the plan would write its record over one that it has not seen.
pub(super) fn check_absent(content: &Content, state: &dyn StateView) -> Result<(), Failure> {
    let basis = &content.basis;
    let loaded = basis.records.iter().map(|(address, _)| address);
    let known: HashSet<_> = loaded
        .chain(content.moves.iter().map(|(_, to)| to))
        .collect();
    let new = content
        .puts
        .iter()
        .filter(|put| !known.contains(&put.address));
    let absent = basis.absent.iter().map(|address| (address, Kind::Resource));
    for (address, kind) in absent.chain(new.map(|put| (&put.address, put.head.kind))) {
        // One result of a data source is as good as another.
        let is_taken = |now: Record| kind != Kind::Data || now.head.kind != Kind::Data;
        if state.load(address)?.is_some_and(is_taken) {
            return Err(Failure::of(stale(&format!("{address} has a record now"))));
        }
    }
    Ok(())
}
