//! Keeps the imported packages of one request alive, so that the graph can borrow from them.

use std::cell::{Cell, OnceCell};
use std::sync::LazyLock;

use pravo_cue::builtin::Package;
use pravo_specification::PROVIDERS;
use pravo_specification::package::native;

use super::shape::Provider;
use super::{Context, Snapshot};

/// The meta fields, with documentation for the editor.
pub(super) static META: LazyLock<Snapshot> =
    LazyLock::new(|| Snapshot::new([("meta.cue".into(), include_str!("meta.cue").into())]));

pub(super) enum Imported {
    Files(Snapshot),
    Provider(Provider),
    /// The functions of a standard package, and its constants.
    Native(&'static Package, Snapshot),
}

impl Imported {
    pub(super) fn load(context: &dyn Context, import_path: &str) -> Option<Self> {
        let path = import_path.split(':').next().unwrap_or(import_path);
        if let Some(name) = path.strip_prefix(PROVIDERS) {
            return Some(Self::Provider(Provider {
                name: name.to_owned(),
                schema: context.schema(path)?,
            }));
        }
        match native(path) {
            Some(package) => Some(Self::Native(
                package,
                Snapshot::new([(path.into(), package.source.into())]),
            )),
            None => context.package(import_path).map(Self::Files),
        }
    }
}

/// The most packages that one request follows.
const MAXIMUM_PACKAGES: usize = 1_000;

/// Slots that are filled through a shared reference.
pub(super) struct PackageArena {
    slots: Vec<OnceCell<Box<Imported>>>,
    used: Cell<usize>,
}

impl PackageArena {
    pub(super) fn new() -> Self {
        Self {
            slots: std::iter::repeat_with(OnceCell::new)
                .take(MAXIMUM_PACKAGES)
                .collect(),
            used: Cell::new(0),
        }
    }

    /// Stores a package for the rest of the request. Returns `None` after [`MAXIMUM_PACKAGES`].
    pub(super) fn keep(&self, package: Imported) -> Option<&Imported> {
        let slot = self.slots.get(self.used.replace(self.used.get() + 1))?;
        Some(slot.get_or_init(|| Box::new(package)))
    }
}
