//! A history: everything that happens to one project, as plain data that can be replayed and
//! shrunk.

pub mod generate;
pub mod shrink;

use pravo_engine::Refresh;
use pravo_model::Address;

use crate::project::Id;
use crate::project::edits::Edit;
use crate::provider::schema::Profile;

#[derive(Clone, Debug, PartialEq)]
pub struct History {
    pub profile: Profile,
    pub parallelism: usize,
    /// Whether the provider can ask which account it is in.
    pub tells_account: bool,
    pub steps: Vec<Step>,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Step {
    Edit(Edit),
    /// All tokens are revoked, and the literal ones are replaced.
    RotateTokens,
    /// Somebody changes or deletes a managed object, chosen by its position among them.
    Drift {
        position: usize,
        deletes: bool,
    },
    Apply(Options, Conditions),
    /// Somebody saves a plan, perhaps on a branch that has one more edit.
    SavePlan(Person, Option<Edit>, Options),
    /// Merges their branch, and applies their plan in the checkout that it was made in, as a
    /// delayed pipeline does.
    ApplySavedPlan(Person, Conditions),
    /// Two people save plans for their own edits, and then apply them in this order.
    Race(Box<[Edit; 2]>, Refresh),
    /// The operator creates the object of a resource, and perhaps adds an import for it.
    CreateByHand {
        resource: Id,
        imports: bool,
    },
    /// The operator gives an object a new password, and also the objects that have a copy of it.
    SetPassword(Id),
    /// The operator creates the object of a resource by hand, and runs `pravo import`.
    Import(Id, Conditions),
    Taint(Id),
    /// `-refresh-only`, which is `pravo drift --accept`.
    RefreshOnly(Conditions),
    /// An edit to an alarm is applied while there is nothing else to do.
    ChangeAlarm(Edit),
    /// A resource is replaced, but the front end has another note for it in the apply than in the plan.
    ChangeOfMind(Id),
    /// A colleague applies with Terraform, and pravo imports the result.
    ApplyWithTerraform(Options),
    /// pravo starts with a new store, and imports all of Terraform's entries.
    StartSyncing,
    /// A plan that skips is compared with one that reads everything.
    ComparePlans,
    /// Undoes this many of the latest transactions. The specification stays as it is.
    Undo(usize, Conditions),
    BackUp,
    /// The state is lost, and the last backup is restored along with the checkout of that time.
    Restore,
    /// The operator applies, and follows pravo's advice, until there is nothing left to do.
    Converge,
    /// Likewise with `destroy`.
    TearDown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Person {
    Alice,
    Bob,
}

/// The command line.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Options {
    pub destroy: bool,
    pub adopt: bool,
    pub refresh: Refresh,
    pub target: Option<Address>,
    pub exclude: Option<Address>,
    pub replace: Option<Address>,
    /// The arguments of `pravo import`.
    pub import: Option<(Address, String)>,
    pub retry: Vec<Address>,
    pub relocate: Vec<Address>,
}

/// The faults that a run of pravo faces.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Conditions {
    /// The seed of the latencies.
    pub pace: u64,
    pub troubles: Vec<Trouble>,
}

/// Reads and writes are counted from 1 in each run, and so are moments: there is one before and one
/// after every write and commit.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Trouble {
    Kill(u32),
    PowerCut(u32),
    /// Each `Interrupt` counts, so two at the same moment are a first and a second interrupt.
    Interrupt(u32),
    FailRead(u32),
    FailWrite(u32, Fault),
    /// Every update fails as [`Fault::Misleading`].
    FailUpdates,
    DeclineFurtherRounds,
}

/// How a write fails.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Fault {
    /// It returns an error and does nothing.
    Rejected,
    /// It returns an error with a misleading object. An update in the old SDK is not performed but
    /// returns the plan. Any other write is performed.
    Misleading,
    CrashBefore,
    CrashAfter,
}

impl Fault {
    pub const ALL: [Self; 4] = [
        Self::Rejected,
        Self::Misleading,
        Self::CrashBefore,
        Self::CrashAfter,
    ];
}

impl Options {
    /// Whether the plan aims to make everything match the specification.
    pub fn is_whole(&self) -> bool {
        !self.destroy && self.target.is_none() && self.exclude.is_none() && self.import.is_none()
    }
}
