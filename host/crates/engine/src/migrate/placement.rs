//! Which resource of the specification each foreign record belongs to.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::SourceMap;
use pravo_model::Address;
use pravo_model::front_end::Purpose;
use pravo_model::specification::{Body, Demand};
use pravo_model::state::{Record, StateView};

use super::{Fate, ForeignRecord, convert, refusal};
use crate::front_end::FrontEnd;
use crate::front_end::survey::{Found, Known, Survey};
use crate::providers::instances::{Instances, ProviderInstance};
use crate::providers::pool::Pool;
use crate::run::failure::Failure;

#[derive(Default)]
pub(super) struct Placement<'f> {
    pub bodies: HashMap<Address, Body>,
    pub instances: Instances,
    pub sources: SourceMap,
    /// The addresses of bodies by their `$from`.
    moved: HashMap<Address, Vec<Address>>,
    /// The foreign records that fit each address.
    claims: HashMap<Address, Vec<&'f ForeignRecord>>,
}

impl<'f> Placement<'f> {
    /// Which resources exist may depend on the attributes of others. So the specification is evaluated again, with the records that have been
    /// placed so far, until no more can be placed.
    pub async fn find(front_end: &dyn FrontEnd, pool: &Arc<Pool>, state: &dyn StateView, foreign: &'f [ForeignRecord]) -> Result<Self, Failure> {
        let mut assumed = HashMap::new();
        loop {
            let mut specification = front_end.start(&Purpose::inspect(Demand::Nothing))?;
            let mut placement = Self { instances: Instances::new(state)?, ..Self::default() };
            let survey = Survey::new(state, pool, Known::Records).assuming(&assumed);
            let surveyed = survey.run(specification.as_mut(), |found| placement.add(found)).await;
            for one in foreign {
                for address in placement.candidates(one) {
                    placement.claims.entry(address).or_default().push(one);
                }
            }
            let before = assumed.len();
            assumed.extend(foreign.iter().filter_map(|one| placement.record(one)).map(|record| (record.address.clone(), record)));
            if assumed.len() == before {
                return surveyed.map(|_| Self { sources: specification.sources().clone(), ..placement });
            }
        }
    }

    fn add(&mut self, found: Found) {
        match found {
            Found::Instance(instance) => self.instances.add(instance, None),
            Found::Body(body) => {
                if let Some(moved) = &body.meta.from {
                    self.moved.entry(moved.from.clone()).or_default().push(body.address.clone());
                }
                self.bodies.insert(body.address.clone(), *body);
            }
        }
    }

    /// The resources of a record's type that are at, or moved from, the first of its possible addresses that has any.
    fn candidates(&self, foreign: &ForeignRecord) -> Vec<Address> {
        let fits =
            |address: &&Address| self.bodies.get(*address).is_some_and(|body| body.kind == foreign.kind && *body.type_name == *foreign.type_name);
        let at =
            |place| self.moved.get(place).into_iter().flatten().filter(|to| *to != place).chain([place]).filter(fits).cloned().collect::<Vec<_>>();
        foreign.places.iter().map(at).find(|addresses| !addresses.is_empty()).unwrap_or_default()
    }

    /// The resource for a foreign record, if each matches only the other.
    pub fn of(&self, foreign: &ForeignRecord) -> Result<(&Body, &ProviderInstance), Fate> {
        let candidates = self.candidates(foreign);
        let body = candidates.first().and_then(|address| self.bodies.get(address)).ok_or(Fate::Unplaced)?;
        let ambiguous =
            |reason: String, help: String| Fate::Refused(refusal("tfstate.ambiguous", foreign, &reason).at(body.span, "").with_help(help));
        if let [one, other, ..] = candidates.as_slice() {
            return Err(ambiguous(format!("both {one} and {other} match it"), "remove the $from of one of them".to_owned()));
        }
        if let Some(rival) = self.claims.get(&body.address).into_iter().flatten().find(|rival| !std::ptr::eq(**rival, foreign)) {
            let help = foreign.places.first().map(|typed| format!("give it a resource of its own with $from: {:?}", typed.as_str()));
            return Err(ambiguous(format!("{} also matches {}", rival.name, body.address), help.unwrap_or_default()));
        }
        Ok((body, self.instances.get(body.instance).ok_or(Fate::Unplaced)?))
    }

    /// The foreign records that have a resource.
    pub fn placed(&self) -> impl Iterator<Item = (&'f ForeignRecord, &Body)> {
        self.claims.values().flatten().filter_map(|foreign| Some((*foreign, self.of(foreign).ok()?.0)))
    }

    fn record(&self, foreign: &ForeignRecord) -> Option<Record> {
        let (body, known) = self.of(foreign).ok()?;
        Some(convert::verbatim(known, body, foreign.objects.as_ref().ok()?))
    }
}
