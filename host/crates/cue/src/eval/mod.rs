//! The recursive core: unifying a conjunct evaluates an expression, which settles another node,
//! which unifies its conjuncts.
//!
//! A **node** is a field, an element, a `let` or an operand. It has **conjuncts**: expressions with
//! their environments. A reference copies no value: the node is unified with the conjuncts of the
//! target.
//!
//! # Transitions
//!
//! Nodes are evaluated on demand, by [`Evaluator::ensure`].
//!
//! | from | to | what happens |
//! |---|---|---|
//! | new | expanded | Literals are unified at once, and their fields become new nodes. Whatever must be computed becomes a **task**. |
//! | expanded | parked | A task needs an unfinished node or an answer, or the node is not **sealed**: an ancestor may still add a conjunct. |
//! | parked | expanded | The wait has ended and the task runs again from its start. In a cycle, its members may read a draft or an unfinished value. |
//! | expanded | settled | No task is left and the node is sealed. Disjunctions are decided, closedness and validators checked. |
//! | settled | expanded | A conjunct arrives after a deadlock was broken. |
//!
//! A scalar can be read as soon as it is known. Recursion is bounded: deeper nodes are queued and
//! their readers parked.
//!
//! # Where to read
//!
//! | job | start | then |
//! |---|---|---|
//! | settle a node | [`run`] | [`advance`] |
//! | unify a conjunct | [`conjuncts`] | [`scalars`], [`bounds`], [`structs`], [`lists`], [`references`], [`comprehensions`], [`validators`], [`matchers`] |
//! | decide a disjunction | [`disjunctions`] | [`filters`], [`forks`], [`duplicates`] |
//! | compute an operand | [`operands`] | [`resolve`], [`selections`], [`operators`], [`calls`], [`members`] |
//! | ask the host | [`hosted`] | [`unset`], [`existence`], [`pointers`] |
//! | keep defaults from hiding a missing input | [`missing`] | [`variants`], [`member_tests`] |
//! | judge a read whose value has changed | [`recheck`] | [`replay`] |
//! | keep the order of fields independent of timing | [`timing`] | [`crate::order`] |
//! | end a cycle of waiting | [`stalls`] | [`crate::schedule`] |
//! | make unknown what skipped code might change | [`skipped`] | [`crate::rules::effects`], [`unknown_choices`], [`unknown_order`] |
//!
//! These files call each other, as the language's constructs contain each other. A rule that needs
//! no evaluation belongs in [`crate::rules`].

mod advance;
mod arguments;
mod bounds;
mod caller;
mod calls;
mod chains;
mod comprehensions;
mod conjuncts;
mod custom_errors;
mod disjunctions;
mod duplicates;
mod equality;
mod evaluator;
mod existence;
mod fields;
mod filters;
mod forks;
mod hosted;
mod lists;
mod matchers;
mod member_tests;
mod members;
mod missing;
mod operands;
mod operators;
mod patterns;
mod pointers;
mod predeclared;
mod probes;
mod recheck;
mod references;
mod replay;
mod resolve;
mod run;
mod scalars;
mod selections;
mod skipped;
mod stalls;
mod structs;
mod timing;
mod tries;
mod unknown_choices;
mod unknown_order;
mod unset;
mod validators;
mod variants;

pub(crate) use evaluator::Evaluator;
