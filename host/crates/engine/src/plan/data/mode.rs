//! The kinds of plan, and the rules in which they differ.

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Reason;

use super::remaining::Remaining;
use super::scope::Scope;
use crate::run::options::PlanOptions;

/// What a plan is for.
#[derive(Clone, Copy)]
pub(crate) enum PlanMode<'a> {
    /// Makes the objects match the specification.
    Change,
    /// Deletes the objects. See [`super::destroy`].
    Destroy,
    /// `pravo import`: records an existing object and changes no object.
    Import { address: &'a Address, id: &'a str },
    /// `--invoke`: runs these actions and changes no resource.
    Invoke(&'a [Address]),
    /// Plans what the previous round of an apply has left. See [`super::round`].
    NextRound(&'a Remaining),
}

impl<'a> PlanMode<'a> {
    /// The mode of a first round.
    pub(crate) fn of(options: &'a PlanOptions) -> Result<Self, Diagnostic> {
        match (options.destroy, &options.import, options.invoke.as_slice()) {
            (false, None, []) => Ok(Self::Change),
            (true, None, []) => Ok(Self::Destroy),
            (false, Some((address, id)), []) => Ok(Self::Import { address, id }),
            (false, None, actions) => Ok(Self::Invoke(actions)),
            (true, _, [_, ..]) => Err(Diagnostic::error(
                "plan.action",
                "--invoke only runs actions, so it cannot be combined with a destroy",
            )),
            (_, Some(_), _) => Err(Diagnostic::error(
                "plan.import",
                "an import only records an object, so it cannot be combined with a destroy or \
                 --invoke",
            )),
        }
    }

    pub(crate) fn is_destroy(self) -> bool {
        matches!(self, Self::Destroy)
    }

    pub(crate) fn is_import(self) -> bool {
        matches!(self, Self::Import { .. })
    }

    pub(crate) fn is_first_round(self) -> bool {
        !matches!(self, Self::NextRound(_))
    }

    /// The scope before `--target` and `--exclude` are resolved. `None` stands for everything.
    pub(crate) fn initial_scope(self) -> Option<Scope> {
        match self {
            Self::Change | Self::Destroy | Self::Import { .. } => None,
            Self::Invoke(_) => Some(Scope::default()),
            Self::NextRound(remaining) => remaining.scope.clone(),
        }
    }

    /// The actions that run although no change triggers them.
    pub(crate) fn requested_actions(self) -> &'a [Address] {
        match self {
            Self::Invoke(actions) => actions,
            _ => &[],
        }
    }

    /// Why an object is deleted without being replaced.
    pub(crate) fn deletion_reason(self) -> Reason {
        match self {
            Self::Destroy => Reason::Destroy,
            _ => Reason::LeftSpecification,
        }
    }

    /// Whether an earlier round has dealt with an address.
    pub(crate) fn has_planned(self, address: &Address) -> bool {
        matches!(self, Self::NextRound(remaining) if !remaining.waiting.contains(address))
    }

    /// Whether an earlier round has found that a data source waits for an interrupted create.
    pub(crate) fn stays_unread(self, address: &Address) -> bool {
        matches!(self, Self::NextRound(remaining) if remaining.unread.contains(address))
    }

    /// Whether an earlier round has held an address back for a reason that still applies.
    pub(crate) fn stays_held(self, address: &Address) -> bool {
        matches!(self, Self::NextRound(remaining) if remaining.held.contains(address))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plan_has_only_one_mode() {
        let address: Address = "a".parse().unwrap();
        for bits in 0..8_u8 {
            let options = PlanOptions {
                destroy: bits & 1 != 0,
                import: (bits & 2 != 0).then(|| (address.clone(), "id".to_owned())),
                invoke: Vec::from_iter((bits & 4 != 0).then(|| address.clone())),
                ..PlanOptions::default()
            };
            assert_eq!(
                PlanMode::of(&options).is_ok(),
                bits.count_ones() <= 1,
                "{options:?}"
            );
        }
    }
}
