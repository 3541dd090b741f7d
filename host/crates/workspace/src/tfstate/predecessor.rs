//! Checks that nobody else has gone on from the Terraform state that a project was imported from:
//! neither Terraform itself, nor another checkout with a state of its own.

use pravo_diag::{Diagnostic, Severity};
use pravo_engine::Plan;
use pravo_model::settings::StateSettings;
use pravo_model::state::{Annotation, StateStore as _, StateView};

use super::backend::{Backend, LOCAL, Source};
use super::binding::{Binding, OWN_STATE, Status};
use super::owner::Owner;
use super::project::{check_lock, declared, initialised};
use super::{Origin, backend_of, check_backend};
use crate::blocking::blocking;
use crate::parameters::workspaces::state_of;
use crate::state::{commit_annotated, entry};
use crate::{Error, Workspace};

const RETIRE: &str = "state retire-tfstate";

/// Terraform's state as it is now.
pub(super) struct Predecessor {
    pub(super) source: Source,
    /// Where a copy of it at another key would look for its owner.
    by_content: Option<Source>,
    pub(super) origin: Origin,
    /// The credentials may cover only the state itself, so a failure here stops nothing.
    pub(super) owner: Result<Option<Owner>, Error>,
}

enum Finding {
    /// There is no Terraform state to compare with.
    Nothing,
    /// It has not changed since the import.
    Unchanged(Box<Predecessor>),
    /// It cannot be read.
    Unreadable(Status, Error),
}

impl Workspace {
    /// Fails if the plan has changes and may rest on outdated records. Returns a warning if that
    /// cannot be checked.
    pub(crate) fn check_predecessor(
        &self,
        view: &dyn StateView,
        plan: &Plan,
    ) -> Result<Option<Diagnostic>, Error> {
        if plan.is_empty() {
            return Ok(None);
        }
        match self.examine_predecessor(view)? {
            Finding::Unreadable(status, error) => unchecked(status, &error, plan).map(Some),
            Finding::Nothing | Finding::Unchanged(_) => Ok(None),
        }
    }

    /// Repeats that check just before an apply, and writes the owner file. Returns the binding for
    /// the apply to store, if the state lacks it.
    pub(crate) fn claim_predecessor(&self, plan: &Plan) -> Result<Option<Annotation>, Error> {
        if !self.can_have_predecessor() {
            return Ok(None);
        }
        let view = &*self.view()?;
        let (backend, mut status) = self.bound_backend(view)?;
        if !plan.is_empty() {
            match self.examine_predecessor(view)? {
                Finding::Nothing => {}
                Finding::Unreadable(status, error) => drop(unchecked(status, &error, plan)?),
                Finding::Unchanged(predecessor) => {
                    self.loader
                        .warn(blocking(|| check_lock(&predecessor.source))?.as_slice());
                    self.claim(&predecessor, view, None);
                    status = Status::Confirmed;
                }
            }
            self.loader.warn(self.private_state(&backend).as_slice());
        }
        if status == Status::Unconfirmed && declared(self.root()).is_none() {
            return Ok(None);
        }
        Ok(Binding::new(self.root(), &backend, status).annotation(view)?)
    }

    /// Fails if somebody else has gone on from Terraform's state.
    pub(super) fn require_current(&self, view: &dyn StateView) -> Result<(), Error> {
        self.examine_predecessor(view).map(drop)
    }

    /// Notes in the owner file that Terraform's state is current again once it has this serial.
    pub(super) fn note_export(&self, view: &dyn StateView, serial: u64) {
        if Binding::read(view)
            .is_ok_and(|binding| binding.is_some_and(|binding| binding.status == Status::Retired))
        {
            let warning = Diagnostic::warning(
                "tfstate.unchecked",
                "Terraform's state is retired, so pravo will not notice what Terraform does with \
                 this export",
            );
            self.loader.warn(&[warning
                .with_help("run pravo state import-tfstate before you apply with pravo again")]);
        }
        if let Ok(Finding::Unchanged(predecessor)) = self.examine_predecessor(view)
            && matches!(predecessor.owner, Ok(Some(_)))
        {
            self.claim(&predecessor, view, Some(serial));
        }
    }

    /// Records that Terraform's state is no longer in use, so that plans stop reading it. Without
    /// `force`, it must not have changed since the import, and the backend must be the same.
    #[doc(hidden)]
    pub async fn retire_tfstate(&self, force: bool) -> Result<(), Error> {
        self.loader.trust().allow_state_changes()?;
        if Binding::read(&*self.view()?)?.is_none() && Origin::read(&*self.view()?)?.is_none() {
            return Err(Error::message(
                "tfstate.backend",
                format!(
                    "the state {} has not been imported from Terraform",
                    self.store
                ),
            ));
        }
        let lock = self.store.lock(RETIRE)?;
        let annotation = {
            let view = &*self.view()?;
            match check_backend(&self.loader, self.root(), &self.store, view)
                .and_then(|()| self.examine_predecessor(view))
            {
                Ok(Finding::Unchanged(predecessor)) => self.claim(&predecessor, view, None),
                Err(mut error) if !force => {
                    for diagnostic in &mut error.diagnostics {
                        diagnostic
                            .help
                            .push_str("\nif pravo's state is the right one as it is, add --force");
                    }
                    return Err(error);
                }
                _ => {}
            }
            Binding::new(self.root(), &self.bound_backend(view)?.0, Status::Retired)
                .annotation(view)?
        };
        commit_annotated(
            &*lock.write()?,
            Vec::new(),
            Vec::from_iter(annotation),
            entry(RETIRE),
        )
        .await
    }

    /// A pull request must not choose a server for the credentials, and cannot be applied anyway.
    fn can_have_predecessor(&self) -> bool {
        self.root().project().is_some()
            && self.loader.state_kind.is_permanent()
            && self.loader.trust().is_reviewed()
    }

    /// The backend that the state is bound to, or else the one that it would be bound to now.
    pub(super) fn bound_backend(&self, view: &dyn StateView) -> Result<(Backend, Status), Error> {
        let (loader, root) = (&self.loader, self.root());
        Ok(
            match Binding::read(view)?
                .filter(|binding| binding.check(loader, root, &self.store).is_ok())
            {
                Some(binding) => (binding.current_backend(loader, root)?, binding.status),
                // If the block and the last `terraform init` disagree, Terraform has used the latter.
                None => match backend_of(loader, root, &[]) {
                    Ok(backend) => (backend, Status::Unconfirmed),
                    Err(_) => (
                        initialised(loader)?.unwrap_or_default(),
                        Status::Unconfirmed,
                    ),
                },
            },
        )
    }

    fn examine_predecessor(&self, view: &dyn StateView) -> Result<Finding, Error> {
        let Some(imported) = Origin::read(view)?.filter(|_| self.can_have_predecessor()) else {
            return Ok(Finding::Nothing);
        };
        let (backend, status) = self.bound_backend(view)?;
        if status == Status::Retired {
            return Ok(Finding::Nothing);
        }
        let predecessor = match self.read_predecessor(&backend, status) {
            Ok(predecessor) => predecessor,
            Err(_) if status == Status::Unconfirmed && declared(self.root()).is_none() => {
                return Ok(Finding::Nothing);
            }
            Err(error) => return Ok(Finding::Unreadable(status, error)),
        };
        let Predecessor {
            source,
            origin,
            owner,
            ..
        } = &predecessor;
        if origin.lineage != imported.lineage {
            return Err(self.other_lineage(&source.place(), origin, &imported));
        }
        if let Ok(Some(owner)) = owner {
            owner.check(source, origin, view)?;
        }
        if origin.serial > imported.serial {
            let summary = format!(
                "the Terraform state {} has changed since it was imported: its serial was {}, and \
                 is {} now",
                source.place(),
                imported.serial,
                origin.serial
            );
            let error = Diagnostic::error("tfstate.advanced", summary)
                .with_detail(
                    "pravo could destroy what Terraform has let go, or create what already exists.",
                )
                .with_help(
                    "pull the code that was applied, and catch up with pravo state import-tfstate",
                );
            return Err(Error::of(error));
        }
        Ok(Finding::Unchanged(Box::new(predecessor)))
    }

    /// A server is contacted only if pravo or Terraform is known to have used it.
    pub(super) fn read_predecessor(
        &self,
        backend: &Backend,
        status: Status,
    ) -> Result<Predecessor, Error> {
        if status != Status::Confirmed
            && backend.kind != LOCAL
            && initialised(&self.loader)?.is_none()
        {
            return Err(Error::message(
                "tfstate.backend",
                "it was imported from a file, and terraform init has not run here",
            ));
        }
        let source = self.open_backend(backend).map_err(Error::of)?;
        blocking(|| {
            let text = source.fetch()?;
            let origin = Origin::of_text(&text).ok_or_else(|| {
                Error::message(
                    "tfstate",
                    format!("{} has no lineage and serial", source.place()),
                )
            })?;
            Ok(Predecessor {
                owner: Owner::read(&source, &origin),
                by_content: self.loader.source_by_content(&text)?,
                source,
                origin,
            })
        })
    }

    pub(super) fn other_lineage(&self, place: &str, found: &Origin, imported: &Origin) -> Error {
        let summary = format!(
            "{place} is not the Terraform state that {} was imported from",
            self.store.place()
        );
        let error = Diagnostic::error("tfstate.lineage", summary)
            .with_detail(format!(
                "Its lineage is {:?}, and that of the imported one is {:?}. Two states are never \
                 merged.",
                found.lineage, imported.lineage
            ))
            .with_help(format!(
                "{OWN_STATE}\nif Terraform's state has moved or no longer matters, run pravo \
                 {RETIRE} --force"
            ));
        Error::of(error)
    }

    fn claim(
        &self,
        Predecessor {
            source,
            origin,
            by_content,
            owner,
        }: &Predecessor,
        view: &dyn StateView,
        exported: Option<u64>,
    ) {
        let mut claim = Owner::new(origin, &self.store, view);
        claim.exported = exported;
        let warn = |file: &Source, error: &Error| {
            let summary = format!(
                "other users of {} cannot be told that it is out of date",
                source.place()
            );
            let help = format!(
                "allow reading and writing {}, or tell them yourself and run pravo {RETIRE}",
                file.owner_name()
            );
            let warning = Diagnostic::warning("tfstate.owner", summary).with_detail(reason(error));
            self.loader.warn(&[warning.with_help(help)]);
        };
        match owner {
            Ok(Some(owner)) if *owner == claim => {}
            Ok(_) => blocking(|| claim.write(source)).unwrap_or_else(|error| warn(source, &error)),
            Err(error) => return warn(source, error),
        }
        // The content is another one after each catch-up.
        if let Some(file) = by_content
            && let Err(error) = blocking(|| claim.write(file))
            && matches!(owner, Ok(None))
        {
            warn(file, &error);
        }
    }

    /// A warning if Terraform's state was shared, and pravo's is the default file.
    pub(super) fn private_state(&self, backend: &Backend) -> Option<Diagnostic> {
        let workspace = self.root().workspace();
        let is_shared = backend.kind != LOCAL
            || backend
                .local_path(workspace)
                .is_ok_and(|path| path.is_absolute() || path.starts_with(".."));
        let is_private = self.settings().state.location
            == state_of(StateSettings::default(), workspace).location;
        (is_shared && is_private && declared(self.root()).is_some()).then(|| {
            Diagnostic::warning(
                "tfstate.private",
                format!(
                    "the project has a shared backend, but {} is only in this checkout",
                    self.store
                ),
            )
            .with_help("pravo state share puts it next to Terraform's state")
        })
    }
}

/// Only a deletion cannot be repaired later, so only that is refused.
fn unchecked(status: Status, error: &Error, plan: &Plan) -> Result<Diagnostic, Error> {
    let warning = Diagnostic::warning(
        "tfstate.unchecked",
        "pravo cannot check whether Terraform has changed its state since the import",
    )
    .with_detail(reason(error))
    .with_help(format!(
        "if nobody uses that state any longer, run pravo {RETIRE}\n{OWN_STATE}"
    ));
    if status == Status::Confirmed && plan.document.summary.destroy > 0 {
        return Err(Error::of(Diagnostic {
            severity: Severity::Error,
            summary: format!("the plan destroys objects, and {}", warning.summary),
            ..warning
        }));
    }
    Ok(warning)
}

fn reason(error: &Error) -> String {
    error
        .diagnostics
        .first()
        .map(|first| first.summary.clone())
        .unwrap_or_default()
}
