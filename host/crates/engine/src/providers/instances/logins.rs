//! Refuses one credential for instances that logged in differently at the last apply.
//!
//! Accounts of one service have the same location, and often objects of the same name. So with the
//! other's credential, an instance would change or delete the other's objects.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::provider::Providers;
use pravo_model::specification::{Instance, Kind};
use pravo_model::state::{InstanceRecord, StateView};
use pravo_model::{Address, Value};

use super::stored;
use crate::run::failure::Failure;

/// How an instance logged in at the last apply.
#[derive(PartialEq)]
enum Login {
    /// With the credentials of its grants.
    Granted(BTreeSet<String>),
    /// By itself, with these settings. Those that select a location are left out, unless they
    /// may hold a secret.
    Own(Value),
    /// With a secret that the state does not keep.
    Unknown,
}

impl Login {
    fn of(providers: &dyn Providers, record: &InstanceRecord) -> Self {
        let granted = BTreeSet::from_iter(providers.granted_credentials(&record.binding));
        if !granted.is_empty() {
            return Self::Granted(granted);
        }
        let Some(config) = stored::restore(providers, record) else {
            return Self::Unknown;
        };
        let location = providers
            .location(&record.binding, &config)
            .unwrap_or_default();
        let secrets = &record.sensitive;
        let settings = config.as_map().into_iter().flatten().filter(|(name, _)| {
            !secrets.is_empty() || !location.address.contains_key(name.as_str())
        });
        Self::Own(Value::object(
            settings.map(|(name, value)| (name.clone(), value.clone())),
        ))
    }

    fn may_differ_from(&self, other: &Self) -> bool {
        *self == Self::Unknown || self != other
    }
}

/// An instance that the state knows, and that has credentials from grants.
struct Holder<'a> {
    instance: &'a Instance,
    before: Login,
    granted: BTreeSet<String>,
}

impl Holder<'_> {
    /// The credential of `other` that takes the place of this one's earlier login.
    fn takes_from<'h>(&'h self, other: &'h Self) -> Option<&'h String> {
        let is_other_login = self.instance.address != other.instance.address
            && self.instance.binding.package == other.instance.binding.package
            && self.before.may_differ_from(&other.before);
        let replaces = |credential: &&String| match &self.before {
            Login::Granted(before) => {
                !before.contains(*credential) && !before.is_subset(&self.granted)
            }
            Login::Own(_) | Login::Unknown => true,
        };
        self.granted
            .intersection(&other.granted)
            .find(replaces)
            .filter(|_| is_other_login)
    }
}

/// Checks the instances of a specification. `confirmed` are the addresses of `--relocate`.
pub(crate) fn check<'a>(
    providers: &dyn Providers,
    state: &dyn StateView,
    instances: impl IntoIterator<Item = &'a Instance>,
    confirmed: &[Address],
) -> Result<(), Failure> {
    let stored = BTreeMap::from_iter(state.instances()?);
    let holder = |instance: &'a Instance| {
        let granted = BTreeSet::from_iter(providers.granted_credentials(&instance.binding));
        let record = stored
            .get(&instance.address)
            .filter(|_| !granted.is_empty())?;
        Some(Holder {
            instance,
            before: Login::of(providers, record),
            granted,
        })
    };
    let mut holders: Vec<_> = instances.into_iter().filter_map(holder).collect();
    holders.sort_by_key(|holder| &holder.instance.address);
    let mut refusals = BTreeMap::new();
    for one in &holders {
        let shared = holders
            .iter()
            .find_map(|other| Some((other, one.takes_from(other)?)));
        if let Some((other, credential)) = shared
            && !confirmed
                .iter()
                .any(|named| named.contains(&one.instance.address))
        {
            refusals.insert(
                &one.instance.address,
                refusal(one.instance, other.instance, credential),
            );
        }
    }
    if refusals.is_empty() {
        return Ok(());
    }
    // An instance without objects may log in as it likes.
    let records = state.records()?;
    let errors: Vec<_> = records
        .iter()
        .filter(|record| record.head.kind == Kind::Resource)
        .filter_map(|record| refusals.remove(&record.instance))
        .collect();
    if errors.is_empty() {
        Ok(())
    } else {
        Err(Failure::new(errors, SourceMap::new()))
    }
}

fn refusal(instance: &Instance, other: &Instance, credential: &str) -> Diagnostic {
    let address = &instance.address;
    Diagnostic::error(
        "plan.credential",
        format!(
            "{address} would get the same credential as {}",
            other.address
        ),
    )
    .at(instance.span, "")
    .with_detail(format!(
        "Both are granted {credential}, but they may have had different logins at the last \
         apply. If those belong to different accounts, one would change the objects \
         of the other."
    ))
    .with_help(format!(
        "grant each its own credential; an alias takes one in $terraform: $allow: \
         \"NAME.ALIAS\". If this credential belongs to the account that has its objects, \
         confirm that with pravo apply --relocate '{address}'"
    ))
}
