//! Types that are decoded on first use: a provider may have thousands, and a run needs a few.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Kind, ResourceFeatures, ResourceSchema};

/// A store of type schemas.
pub trait TypeSource: Send + Sync {
    /// The names of the types of a kind, sorted.
    fn names(&self, kind: Kind) -> Vec<&str>;

    /// The schema of one type.
    fn get(&self, kind: Kind, type_name: &str) -> Option<&ResourceSchema>;
}

/// The parts of a schema that are not in its maps: a source of further types, and the features of
/// resource types. Only the features are serialised. Sources are compared by identity.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LazyTypes {
    #[serde(skip)]
    pub(super) source: Option<Arc<dyn TypeSource>>,
    pub(super) features: BTreeMap<String, ResourceFeatures>,
}

impl LazyTypes {
    /// The types of a source.
    pub fn new(source: impl TypeSource + 'static) -> Self {
        Self {
            source: Some(Arc::new(source)),
            features: BTreeMap::new(),
        }
    }

    pub(super) fn has_no_features(&self) -> bool {
        self.features.is_empty()
    }
}

impl PartialEq for LazyTypes {
    fn eq(&self, other: &Self) -> bool {
        let is_same_source = match (&self.source, &other.source) {
            (Some(one), Some(other)) => Arc::ptr_eq(one, other),
            (one, other) => one.is_none() && other.is_none(),
        };
        is_same_source && self.features == other.features
    }
}

impl Eq for LazyTypes {}

impl fmt::Debug for LazyTypes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LazyTypes")
            .field("features", &self.features)
            .finish_non_exhaustive()
    }
}
