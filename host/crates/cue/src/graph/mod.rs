//! The data of an evaluation: nodes, their conjuncts, and the tables that these refer to. Nothing
//! here evaluates.
//!
//! | here | in CUE's Go evaluator |
//! |---|---|
//! | [`NodeData`], [`NodeState`] | `Vertex`, `nodeContext` |
//! | [`Conjunct`], [`ConjunctInfo`] | `Conjunct`, `CloseInfo` |
//! | `Frame` | `Environment` |
//! | [`BottomData`] | `Bottom` |

pub(crate) mod bottom;
mod clock;
mod conjunct;
mod constraints;
mod copies;
mod disjuncts;
mod finality;
mod flags;
mod growth;
mod ids;
mod literals;
mod node;
mod nodes;
mod occurrences;
mod operand;
pub(crate) mod paths;
mod scalars;
pub(crate) mod sets;
pub(crate) mod spans;
pub(crate) mod state;
mod store;
mod tally;
mod task_index;
mod tasks;
mod terms;
pub(crate) mod timeline;
mod values;
pub(crate) mod versions;
mod waits;

pub use bottom::ErrorCode;
pub(crate) use bottom::{BottomData, Culprit, Reason};
pub(crate) use clock::{Clock, Time, Wake};
pub(crate) use conjunct::{
    Conjunct, ConjunctInfo, CycleType, Datum, FollowedReference, Hosted, ReferenceLink,
};
pub(crate) use constraints::{Bound, LabelMatcher, Pattern, Validator, ValidatorCheck};
pub(crate) use copies::SkippedFields;
pub(crate) use disjuncts::{ChosenBranch, DefaultMark, DefaultMode, Disjunct, Forks, Leaf};
pub(crate) use flags::Flags;
pub use ids::QuestionId;
pub(crate) use ids::{
    BottomId, DatumId, FrameId, Id, InfoId, MAP_ENTRY, NO_NODE, OccurrenceId, ROOT, ReferenceId,
    StepId, Table, TraceId,
};
pub(crate) use node::{NodeData, Phase, StructInfo};
pub(crate) use occurrences::Closing;
pub(crate) use operand::{NoValue, Operand, Target};
pub(crate) use scalars::Scalar;
pub use scalars::quote;
pub(crate) use state::NodeState;
pub(crate) use store::Graph;
pub(crate) use tasks::{Task, TaskCode, Tasks};
pub(crate) use terms::Term;
pub(crate) use waits::{OneOfMany, Reader, Run, Stop, Wait};
