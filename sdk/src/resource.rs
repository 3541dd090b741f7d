//! The traits that a provider implements for its resources, data sources and ephemeral resources.

use pravo_model::Path;
use pravo_model::schema::{ResourceFeatures, ResourceSchema};

pub use crate::context::Context;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::object::Object;

/// A plan that the resource can still modify. Defaults, unknowns and kept values have been filled
/// in, but it has not yet been decided which changes force a replacement.
pub struct Plan<R> {
    /// The recorded object, or `None` for a create.
    pub prior: Option<R>,
    /// The configuration.
    pub config: R,
    /// The plan so far.
    pub planned: R,
    /// Additional attributes that force a replacement.
    pub replace: Vec<Path>,
    /// Errors and warnings.
    pub diagnostics: Diagnostics,
}

/// A managed resource. Only `create` is required; every other method has a default.
///
/// The defaults of `update` and `delete` change only the record. If the provider needs the network,
/// they fail instead, unless the type is [`ResourceFeatures::self_contained`].
pub trait Resource: Object + 'static {
    /// The provider's configured state.
    type Configuration: 'static;

    /// Validates the configuration, beyond the checks on individual attributes. It is not called
    /// while the configuration has an unknown value that the struct cannot represent.
    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        let _ = (config, diagnostics);
    }

    /// Modifies the plan for a create or update.
    ///
    /// An unknown value in a field that is not an [`crate::Attr`] defers this hook until the apply.
    /// `#[pravo(plan_reads(a, b))]` on the struct limits that to the listed fields. Other
    /// configurable fields that are not an `Attr` are then always empty here.
    fn plan(plan: &mut Plan<Self>) {
        let _ = plan;
    }

    /// Validates the configuration with access to the provider's configured state. It runs during a
    /// plan, but not in `pravo validate`, which does not configure providers.
    ///
    /// # Errors
    /// Return an error to reject the configuration.
    fn validate_with(config: &Self, context: &Context<'_, Self::Configuration>) -> Result<()> {
        let _ = (config, context);
        Ok(())
    }

    /// Like [`Resource::plan`], but runs after it, with access to the provider's configured state
    /// and the object's private data.
    ///
    /// # Errors
    /// Return an error to reject the change.
    fn plan_with(plan: &mut Plan<Self>, context: &Context<'_, Self::Configuration>) -> Result<()> {
        let _ = (plan, context);
        Ok(())
    }

    /// Plans several objects of a `bulk` type at once; errors go into each plan's `diagnostics`.
    fn plan_all(plans: Vec<(&mut Plan<Self>, &Context<'_, Self::Configuration>)>) {
        for (plan, context) in plans {
            let result = Self::plan_with(plan, context);
            plan.diagnostics.report(result);
        }
    }

    /// Warns about a deletion or rejects it, before anything is applied. It is only called for
    /// types with `#[pravo(plans_delete)]`.
    ///
    /// # Errors
    /// Return an error if the object must not be deleted.
    fn plan_delete(recorded: &Self, context: &Context<'_, Self::Configuration>) -> Result<()> {
        let _ = recorded;
        context.ran_default.set(true);
        Ok(())
    }

    /// Adjusts the schema that was derived from the struct.
    fn schema(schema: &mut ResourceSchema) {
        let _ = schema;
    }

    /// Asks the host to move, adopt, order or keep the objects of this type.
    fn features(features: &mut ResourceFeatures) {
        let _ = features;
    }

    /// Whether the object stays in place when its resource is removed or destroyed. If so, neither
    /// [`Resource::plan_delete`] nor [`Resource::delete`] is called. This requires
    /// `#[pravo(plans_delete)]` and [`ResourceFeatures::may_keep`].
    fn is_kept(recorded: &Self) -> bool {
        let _ = recorded;
        false
    }

    /// Creates the object. The computed attributes of `planned` are unknown, and this method must
    /// fill them in.
    ///
    /// # Errors
    /// Return an error if the object could not be created. If it was partly created, call
    /// [`Context::partial`] first.
    fn create(planned: Self, context: &Context<'_, Self::Configuration>) -> Result<Self>;

    /// Reads the object's current state. Returns `None` if it no longer exists.
    ///
    /// # Errors
    /// Return an error if the object could not be read.
    fn read(recorded: Self, context: &Context<'_, Self::Configuration>) -> Result<Option<Self>> {
        let _ = context;
        Ok(Some(recorded))
    }

    /// Reads several objects of a `bulk` type at once. Must return one result for each, in the same
    /// order.
    fn read_all(
        recorded: Vec<(Self, &Context<'_, Self::Configuration>)>,
    ) -> Vec<Result<Option<Self>>> {
        recorded
            .into_iter()
            .map(|(recorded, context)| Self::read(recorded, context))
            .collect()
    }

    /// Updates the object in place. A computed field of `planned` has its recorded value, or is
    /// unknown if it is an [`crate::Attr`]. Either way, it keeps that value unless this method sets
    /// another.
    ///
    /// # Errors
    /// Return an error if the object could not be updated.
    fn update(
        prior: Self,
        planned: Self,
        context: &Context<'_, Self::Configuration>,
    ) -> Result<Self> {
        let _ = prior;
        context.ran_default.set(true);
        Ok(planned)
    }

    /// Deletes the object. This should succeed if the object is already gone.
    ///
    /// # Errors
    /// Return an error if the object could not be deleted.
    fn delete(recorded: Self, context: &Context<'_, Self::Configuration>) -> Result<()> {
        let _ = recorded;
        context.ran_default.set(true);
        Ok(())
    }

    /// Looks up an existing object by its ID. Fields that it leaves empty get their defaults. With
    /// `#[pravo(import_id = "…")]`, most types do not need this method.
    ///
    /// # Errors
    /// Return an error if there is no such object. The default implementation reports that the type
    /// does not support import.
    fn import(id: &str, context: &Context<'_, Self::Configuration>) -> Result<Self> {
        let _ = id;
        context.ran_default.set(true);
        Err(Diagnostic::error(
            "Resource Import Not Implemented",
            format!(
                "This resource does not support import: {} has no import.",
                Self::NAME
            ),
        )
        .into())
    }

    /// Converts attributes that an older version stored, as JSON, to the form of the current
    /// version.
    ///
    /// # Errors
    /// Return an error if they cannot be converted. The default implementation reports that no
    /// upgrade is available.
    fn upgrade(version: u64, stored: serde_json::Value) -> Result<serde_json::Value> {
        let _ = stored;
        Err(Diagnostic::error(
            "Unable to Upgrade Resource State",
            format!(
                "This resource was implemented without an UpgradeState for version {version}: {} \
                 has version {}.",
                Self::NAME,
                Self::VERSION
            ),
        )
        .into())
    }
}

/// A data source.
pub trait DataSource: Object + 'static {
    /// The provider's configured state.
    type Configuration: 'static;

    /// Whether the result depends only on the arguments and on the provider's version and settings.
    /// If so, plans use the recorded result until one of those changes.
    ///
    /// Do not set this if [`DataSource::read`] uses a request, a file, a variable, the clock,
    /// randomness, a credential or a sensitive setting.
    const PURE: bool = false;

    /// Validates the configuration, beyond the checks on individual attributes.
    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        let _ = (config, diagnostics);
    }

    /// Adjusts the schema that was derived from the struct.
    fn schema(schema: &mut ResourceSchema) {
        let _ = schema;
    }

    /// Reads the data source, and returns `config` with the computed attributes filled in.
    ///
    /// # Errors
    /// Return an error if it cannot be read.
    fn read(config: Self, context: &Context<'_, Self::Configuration>) -> Result<Self>;
}

/// An opened ephemeral resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Opened<T> {
    /// The attributes.
    pub value: T,
    /// Data that is passed to `renew` and `close`.
    pub private: Vec<u8>,
    /// The number of milliseconds after which it must be renewed.
    pub renew_after: Option<u64>,
}

impl<T> From<T> for Opened<T> {
    fn from(value: T) -> Self {
        Self {
            value,
            private: Vec::new(),
            renew_after: None,
        }
    }
}

/// An ephemeral resource. It is opened when needed, closed afterwards, and never stored.
pub trait Ephemeral: Object + 'static {
    /// The provider's configured state.
    type Configuration: 'static;

    /// Validates the configuration, beyond the checks on individual attributes.
    fn validate(config: &Self, diagnostics: &mut Diagnostics) {
        let _ = (config, diagnostics);
    }

    /// Opens the resource.
    ///
    /// # Errors
    /// Return an error if it cannot be opened.
    fn open(config: Self, context: &Context<'_, Self::Configuration>) -> Result<Opened<Self>>;

    /// Renews the resource. Returns new private data, and when to renew it next.
    ///
    /// # Errors
    /// Return an error if it cannot be renewed.
    fn renew(private: &[u8], context: &Context<'_, Self::Configuration>) -> Result<Opened<()>> {
        let _ = context;
        Ok(Opened {
            value: (),
            private: private.to_vec(),
            renew_after: None,
        })
    }

    /// Closes the resource.
    ///
    /// # Errors
    /// Return an error if it cannot be closed.
    fn close(private: &[u8], context: &Context<'_, Self::Configuration>) -> Result<()> {
        let _ = (private, context);
        Ok(())
    }
}
