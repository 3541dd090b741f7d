//! Decides whether a Terraform state may be imported into a project's state, and how.

use pravo_diag::Diagnostic;
use pravo_model::state::{Annotation, StateView};

use super::backend::Backend;
use super::binding::{Binding, Status};
use super::owner::Owner;
use super::{Fetched, Origin, Tfstate};
use crate::{Error, Workspace};

#[derive(Default)]
pub(crate) struct Admission {
    pub(crate) kind: ImportKind,
    /// What binds the state to Terraform's.
    pub(crate) annotations: Vec<Annotation>,
    pub(crate) warning: Option<Diagnostic>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ImportKind {
    /// Adds the records that the state lacks.
    #[default]
    Add,
    /// Merges a later version of the state that was imported.
    CatchUp { was_exported: bool },
    /// Changes nothing, but finds the imported state in another backend.
    Relocation,
}

impl Workspace {
    /// `fetched` is `None` for a state from a file.
    pub(crate) fn admit_import(
        &self,
        tfstate: &Tfstate,
        fetched: Option<&Fetched>,
        view: &dyn StateView,
    ) -> Result<Admission, Error> {
        let (root, has_records) = (self.root(), !view.heads()?.is_empty());
        if root.project().is_none() {
            return Ok(Admission::default());
        }
        // Terraform's state does not show whether two aliases had the same login.
        let mut inherited = root.warnings();
        inherited
            .retain(|warning| !has_records && warning.code == "specification.inherited_credential");
        if !inherited.is_empty() {
            inherited
                .iter_mut()
                .for_each(|error| error.severity = pravo_diag::Severity::Error);
            return Err(Error::new(inherited, root.sources().clone()));
        }
        let is_continued = Origin::is_continued(tfstate, view)?;
        let imported = Origin::read(view)?.filter(|_| has_records || is_continued);
        let other_backend = Binding::read(view)?
            .filter(|_| has_records)
            .and_then(|binding| {
                match fetched {
                    Some(fetched) => {
                        binding.require(&fetched.backend, "this import", root, &self.store)
                    }
                    None => binding.check(&self.loader, root, &self.store),
                }
                .err()
            });
        let place = fetched.map_or("this", |fetched| &fetched.place);
        let (backend, status, owner) = self.find_in_backend(tfstate, fetched, view)?;

        let kind = match (&tfstate.origin, &imported) {
            // An empty state adds nothing, and does not take the place of the imported one.
            (_, Some(_)) if !is_continued && tfstate.records.is_empty() => {
                return other_backend.map_or_else(|| Ok(Admission::default()), Err);
            }
            (Some(new), Some(old)) if !is_continued => {
                return Err(self.other_lineage(place, new, old));
            }
            _ if other_backend.is_some() && is_continued => ImportKind::Relocation,
            (Some(new), Some(old)) if new.serial < old.serial => {
                let summary = format!(
                    "nothing was imported: this state has serial {}, and serial {} has already \
                     been imported",
                    new.serial, old.serial
                );
                let error = Diagnostic::error("tfstate.outdated", summary);
                return Err(Error::of(
                    error.with_help("import the current version of the state"),
                ));
            }
            (Some(new), Some(old)) if new.serial > old.serial => ImportKind::CatchUp {
                // Without an owner file, an export cannot be ruled out.
                was_exported: owner.is_none_or(|owner| owner.has_handed_back(new)),
            },
            // The state began in pravo, and has been exported.
            (_, None) if is_continued => ImportKind::CatchUp { was_exported: true },
            // Terraform gives an export a new lineage when it is pushed to an empty remote backend.
            (_, None)
                if has_records
                    && fetched.is_some()
                    && other_backend.is_none()
                    && self.loader.followed_backend()?.is_some() =>
            {
                ImportKind::CatchUp { was_exported: true }
            }
            _ => other_backend.map_or(Ok(ImportKind::Add), Err)?,
        };
        let binding = Binding::new(root, &backend, status).annotation(view)?;
        Ok(Admission {
            kind,
            annotations: binding
                .into_iter()
                .chain(Origin::annotation(tfstate, view)?)
                .collect(),
            warning: self.private_state(&backend),
        })
    }

    /// Finds the backend of the state that is being imported, and fails if another state owns it.
    fn find_in_backend(
        &self,
        tfstate: &Tfstate,
        fetched: Option<&Fetched>,
        view: &dyn StateView,
    ) -> Result<(Backend, Status, Option<Owner>), Error> {
        let (backend, status) = match fetched {
            Some(fetched) => (fetched.backend.clone(), Status::Confirmed),
            None => self.bound_backend(view)?,
        };
        let Some(origin) = &tfstate.origin else {
            return Ok((backend, Status::Unconfirmed, None));
        };
        let source = match fetched {
            Some(_) => self.open_backend(&backend).map_err(Error::of)?,
            None => match self.read_predecessor(&backend, status) {
                Ok(found) if found.origin.lineage == origin.lineage => found.source,
                _ => return Ok((backend, status, None)),
            },
        };
        // The first apply warns about an owner file that cannot be read.
        let owner = Owner::read(&source, origin).ok().flatten();
        if let Some(owner) = &owner {
            owner.check(&source, origin, view)?;
        }
        if let Some(fetched) = fetched {
            self.loader.refuse_copy(fetched, view)?;
        }
        Ok((backend, Status::Confirmed, owner))
    }
}
