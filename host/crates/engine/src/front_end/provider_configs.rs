//! Provider configurations with current credentials, for commands that do not plan the
//! specification: `destroy`, `drift` and `undo`.
//!
//! Questions about resources are answered from their records. The data sources and ephemerals that
//! a configuration needs are read again, since a recorded token may have expired. The first survey
//! finds out which ones those are, so there may be a second.

use std::collections::{HashMap, HashSet};

use pravo_diag::{Diagnostic, Severity};
use pravo_model::RefreshAge;
use pravo_model::front_end::{BlockRule, Conversation, Locator, Purpose};
use pravo_model::specification::{InstanceId, Kind};
use pravo_model::state::StateView;
use pravo_model::{Address, Dependencies};

use crate::front_end::survey::{Known, Survey, SurveyFindings, SurveyItem};
use crate::front_end::{FrontEnd, inspection};
use crate::providers::instances::PassedInstances;
use crate::providers::services::RunServices;
use crate::run::failure::Failure;

/// A survey that configures providers. The caller must close the ephemerals of `services`.
pub(crate) struct ProviderSurvey<'a> {
    pub(crate) front_end: &'a dyn FrontEnd,
    pub(crate) state: &'a dyn StateView,
    pub(crate) services: &'a RunServices,
    pub(crate) purpose: Purpose,
    /// `false` if data sources must be answered from their records, as with `-refresh=false`.
    pub(crate) reads_data: bool,
    /// The resources whose data sources are read too.
    pub(crate) readers: &'a [Address],
}

/// The result of [`ProviderSurvey::run`].
pub(crate) struct ProviderSurveyResult<T> {
    pub(crate) found: T,
    pub(crate) rules: Vec<BlockRule>,
    pub(crate) passed: PassedInstances,
    /// The data sources and ephemerals that were fetched for the configurations.
    pub(crate) inputs: HashSet<Address>,
    /// Why some of the inputs could not be fetched. That is an error only for work that needs their
    /// provider.
    pub(crate) warnings: Vec<Diagnostic>,
}

impl<'a> ProviderSurvey<'a> {
    /// For a command that needs nothing but the provider instances.
    pub(crate) fn new(
        front_end: &'a dyn FrontEnd,
        state: &'a dyn StateView,
        services: &'a RunServices,
    ) -> Self {
        Self {
            front_end,
            state,
            services,
            purpose: inspection(),
            reads_data: true,
            readers: &[],
        }
    }

    pub(crate) fn start(&self) -> Result<Box<dyn Conversation>, Failure> {
        self.front_end.start(&self.purpose)
    }

    /// Surveys the specification, and passes each instance and body to `collect`. If providers need
    /// data sources or ephemerals, this surveys again with those fetched, and collects from
    /// scratch.
    ///
    /// `specification` must be a new conversation like the one from [`ProviderSurvey::start`]. It
    /// is replaced if a second survey is needed.
    pub(crate) async fn run<T: Default + Send>(
        self,
        specification: &mut Box<dyn Conversation>,
        collect: impl Fn(&mut T, SurveyItem) + Sync,
    ) -> Result<ProviderSurveyResult<T>, Failure> {
        let survey = || Survey::new(self.state, &self.services.pool, Known::Records);
        let mut found = T::default();
        let mut needs = ProviderNeeds::default();
        let note = |item| {
            needs.note(&item, self.reads_data);
            if let SurveyItem::Body(body) = &item
                && self.readers.contains(&body.address)
            {
                needs.of_readers.push(body.references.clone());
            }
            collect(&mut found, item);
        };
        let SurveyFindings { rules, passed, .. } =
            survey().run(specification.as_mut(), note).await?;
        let inputs = needs.inputs();
        let deciding = needs.deciding(specification.locator());
        if inputs.is_empty() && deciding.is_empty() {
            return Ok(ProviderSurveyResult {
                found,
                rules,
                passed,
                inputs,
                warnings: Vec::new(),
            });
        }

        let mut found = T::default();
        let mut errors = Vec::new();
        *specification = self.start()?;
        let SurveyFindings { passed, .. } = survey()
            .fetching(self.services, &inputs, &mut errors)
            .refreshing(&deciding)
            .run(specification.as_mut(), |item| collect(&mut found, item))
            .await?;
        let warnings = errors
            .into_iter()
            .map(|error| Diagnostic {
                severity: Severity::Warning,
                ..error
            })
            .collect();
        Ok(ProviderSurveyResult {
            found,
            rules,
            passed,
            inputs,
            warnings,
        })
    }
}

/// What provider configurations read, and what that reads in turn.
#[derive(Default)]
pub(crate) struct ProviderNeeds {
    instances: HashMap<InstanceId, Dependencies>,
    /// See [`ProviderSurvey::readers`].
    of_readers: Vec<Dependencies>,
    fetchable: HashMap<Address, Fetchable>,
}

/// A data source or an ephemeral that a survey could fetch.
struct Fetchable {
    kind: Kind,
    instance: InstanceId,
    references: Dependencies,
    /// Whether its refresh age is `never`.
    is_pinned: bool,
}

impl ProviderNeeds {
    /// Notes what an instance, an ephemeral or, if `reads_data` is set, a data source depends on.
    pub(crate) fn note(&mut self, found: &SurveyItem, reads_data: bool) {
        match found {
            SurveyItem::Instance(instance) => {
                self.instances
                    .insert(instance.id, instance.dependencies.clone());
            }
            SurveyItem::Body(body)
                if body.kind == Kind::Ephemeral || (reads_data && body.kind == Kind::Data) =>
            {
                let fetchable = Fetchable {
                    kind: body.kind,
                    instance: body.instance,
                    references: body.references.union(&body.depends_on),
                    is_pinned: body.meta.refresh == Some(RefreshAge::Never),
                };
                self.fetchable.insert(body.address.clone(), fetchable);
            }
            SurveyItem::Body(_) => {}
        }
    }

    /// The data sources and ephemerals that the instances and the readers need, directly or
    /// indirectly.
    fn inputs(&self) -> HashSet<Address> {
        self.with_inputs(
            self.instances
                .values()
                .chain(&self.of_readers)
                .flat_map(Dependencies::iter)
                .collect(),
        )
    }

    /// The data sources that loops and conditions have read, and what is needed to read them. Their
    /// records may be out of date, unless the specification has pinned them.
    pub(crate) fn deciding(&self, locator: &dyn Locator) -> HashSet<Address> {
        let read = locator.deciding_inputs();
        let is_data = |address: &&Address| {
            self.fetchable
                .get(*address)
                .is_some_and(|one| one.kind == Kind::Data)
        };
        let mut all = self.with_inputs(read.iter().filter(is_data).collect());
        all.retain(|address| {
            self.fetchable
                .get(address)
                .is_some_and(|one| !one.is_pinned)
        });
        all
    }

    /// The data sources that these instances read, and what is needed to read them.
    pub(crate) fn data_sources_of(&self, instances: &[InstanceId]) -> HashSet<Address> {
        let is_data = |address: &&Address| {
            self.fetchable
                .get(*address)
                .is_some_and(|one| one.kind == Kind::Data)
        };
        let read = instances.iter().filter_map(|id| self.instances.get(id));
        self.with_inputs(read.flat_map(Dependencies::iter).filter(is_data).collect())
    }

    /// Returns the fetchable addresses among `open`, and all that are needed to fetch those.
    fn with_inputs<'n>(&'n self, mut open: Vec<&'n Address>) -> HashSet<Address> {
        let mut inputs = HashSet::new();
        let mut junctions = HashSet::new();
        while let Some(address) = open.pop() {
            if let Some(one) = self.fetchable.get(address)
                && inputs.insert(address.clone())
            {
                for read in self
                    .instances
                    .get(&one.instance)
                    .into_iter()
                    .chain([&one.references])
                {
                    open.extend(read.unseen(&mut junctions));
                }
            }
        }
        inputs
    }
}
