//! Chooses the records that an apply reads to check its own work.
//!
//! An update or a deletion can change any other object on the same server, and nothing in their
//! names has to show that: revoking one grant revokes those that overlap. So all other records
//! there are marked as unverified before the first step, and read after the last, or by the next
//! round if they are `Collateral`. If the apply ends early, the next plan reads them.

use std::collections::{BTreeSet, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::provider::{ProviderBinding, Providers, Storage};
use pravo_model::settings::Verify;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, StateError, StateView};

use super::collateral::Collateral;
use crate::objects::Place;
use crate::plan::Content;
use crate::records::{Head, LastRead, Load, Record};

/// Up to this many records at one location, all are read unless the settings say otherwise.
const MOST_READ: usize = 500;

#[derive(Default)]
pub(super) struct Verification {
    /// The records to read, including those that the apply has yet to create.
    pub(super) addresses: BTreeSet<Address>,
    /// The addresses whose steps may change other objects.
    pub(super) sources: HashSet<Address>,
    /// How many records were left out because there are too many.
    left_out: usize,
}

impl Verification {
    pub(super) fn new(
        content: &Content,
        records: &[Record],
        providers: &dyn Providers,
        setting: Option<Verify>,
    ) -> Self {
        let changing = content
            .targets
            .iter()
            .filter(|target| target.action == Action::Update || target.deletes());
        let changing: HashSet<_> = changing.map(|target| &target.address).collect();
        let recorded = records.iter().filter(|record| {
            is_in_service(
                providers,
                record.head.kind,
                &record.binding,
                &record.type_name,
            )
        });
        let mut objects =
            Vec::from_iter(recorded.map(|record| (&record.address, Place::of(record))));
        let (mut verification, mut places) = (Self::default(), Vec::new());
        for (address, place) in objects
            .iter()
            .filter(|(address, _)| changing.contains(address))
        {
            verification.sources.insert((*address).clone());
            if !places.contains(place) {
                places.push(place.clone());
            }
        }
        let deleted: HashSet<_> = content
            .targets
            .iter()
            .filter(|target| target.action == Action::Delete)
            .map(|target| &target.address)
            .collect();
        objects.retain(|(address, _)| !deleted.contains(address));
        let created = content.targets.iter().filter(|target| {
            target.action == Action::Create
                && is_in_service(providers, target.kind, &target.binding, &target.type_name)
        });
        objects.extend(created.map(|target| {
            (
                &target.address,
                Place::new(&target.binding.package, &target.handle),
            )
        }));

        let mut crowded = BTreeSet::new();
        for place in places {
            let there = Vec::from_iter(
                objects
                    .iter()
                    .filter(|(_, other)| other.may_be(&place))
                    .map(|(address, _)| (*address).clone()),
            );
            let others = there
                .iter()
                .filter(|address| !changing.contains(address))
                .count();
            match setting {
                Some(Verify::All) => verification.addresses.extend(there),
                None if others <= MOST_READ => verification.addresses.extend(there),
                _ => crowded.extend(there),
            }
        }
        if !crowded.is_empty() {
            let related = verification.related(content, records, providers);
            verification.addresses.extend(
                crowded
                    .iter()
                    .filter(|address| related.contains(*address))
                    .cloned(),
            );
            if setting.is_none() {
                verification.left_out = crowded
                    .difference(&verification.addresses)
                    .filter(|address| !changing.contains(address))
                    .count();
            }
        }
        verification
    }

    /// What the changing objects depend on, and whatever depends on them or mentions them.
    fn related(
        &self,
        content: &Content,
        records: &[Record],
        providers: &dyn Providers,
    ) -> HashSet<Address> {
        let sources = records
            .iter()
            .filter(|record| self.sources.contains(&record.address));
        let start = sources
            .clone()
            .map(|record| record.address.clone())
            .collect();
        let mut related = Collateral::around(start, content, records, providers).affected;
        let mut seen = HashSet::new();
        for record in sources {
            related.extend(
                record
                    .head
                    .dependencies
                    .unseen(&mut seen)
                    .into_iter()
                    .cloned(),
            );
        }
        related
    }

    pub(super) fn warning(&self) -> Option<Diagnostic> {
        let summary = format!(
            "{} other records were not checked for side effects",
            self.left_out
        );
        let detail =
            format!("Where there are more than {MOST_READ}, an apply reads only the related ones.");
        let help = r#"choose with $settings: verify: "all" or "related", or run pravo drift"#;
        (self.left_out > 0).then(|| {
            Diagnostic::warning("apply.unchecked", summary)
                .with_detail(detail)
                .with_help(help)
        })
    }
}

fn is_in_service(
    providers: &dyn Providers,
    kind: Kind,
    binding: &ProviderBinding,
    type_name: &str,
) -> bool {
    kind == Kind::Resource && providers.storage(&binding.package, type_name) == Storage::Service
}

/// Finds what the steps of a plan may affect. Also returns the changes that mark those records.
pub(super) fn prepare(
    content: &Content,
    state: &dyn StateView,
    providers: &dyn Providers,
    setting: Option<Verify>,
) -> Result<(Collateral, Verification, Vec<Change>), StateError> {
    let mut records = Vec::new();
    for target in content
        .targets
        .iter()
        .filter(|target| target.action == Action::Update || target.deletes())
    {
        // In a replacement, the old object may be of another type.
        if state.load(&target.address)?.is_some_and(|old| {
            providers.storage(&old.binding.package, &old.type_name) != Storage::State
        }) {
            records = state.load_all()?;
            break;
        }
    }
    let collateral = Collateral::find(content, &records, providers);
    let verification = Verification::new(content, &records, providers, setting);
    let needs_mark = |Record {
                          address,
                          object,
                          head,
                          ..
                      }: &Record| {
        let is_only_source =
            verification.sources.len() == 1 && verification.sources.contains(address);
        let is_affected = collateral.affected.contains(address)
            || verification.addresses.contains(address) && !is_only_source;
        is_affected && object.is_some() && !head.is_unverified()
    };
    let mark = |record: Record| {
        Change::Head(
            record.address,
            Head {
                last_read: LastRead::Unverified,
                ..record.head
            }
            .into(),
        )
    };
    let marks = records.into_iter().filter(needs_mark).map(mark).collect();
    Ok((collateral, verification, marks))
}
