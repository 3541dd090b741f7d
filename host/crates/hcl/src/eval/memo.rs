//! Reuses costly results, so that the instances of a block share what does not differ among them.
//!
//! A result is reused if it comes from the same [`Site`] and identical inputs. Errors are never
//! kept, and neither is anything that depends on the clock, on chance or on a missing answer.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};

use super::{Evaluation, EvaluationContext, Evaluator};
use crate::host::FileView;
use crate::syntax::{Expression, ExpressionKind, ExpressionUses, Reference, Site};
use crate::value::Value;

/// Less work than this is cheaper to repeat than to look up.
const MINIMUM_WORK: usize = 64;
/// Instances may alternate among a few inputs, such as one for each region.
const RESULTS_PER_SITE: usize = 16;

/// The results that evaluators share, with the most recently used of each site first.
#[derive(Default)]
pub struct Memo(RefCell<BTreeMap<Site, VecDeque<MemoEntry>>>);

/// A result, with everything that decides whether it can be reused.
struct MemoEntry {
    inputs: Vec<Value>,
    value: Value,
    /// The state of the files that the value was computed from, if it used any.
    view: Option<FileView>,
    /// Whether the value was computed under an unknown condition. If it used files, the host has to
    /// be asked again before the value is really used.
    was_tentative: bool,
    /// See [`Evaluator::leniency`].
    leniency: Option<&'static str>,
}

impl Memo {
    fn has(&self, site: Site) -> bool {
        self.0.borrow().contains_key(&site)
    }

    /// Removes and returns the entry of `site` whose inputs are identical to `inputs`.
    fn take(&self, site: Site, inputs: &[Value]) -> Option<MemoEntry> {
        let mut sites = self.0.borrow_mut();
        let entries = sites.get_mut(&site)?;
        let position = entries.iter().position(|entry| {
            entry.inputs.len() == inputs.len()
                && entry
                    .inputs
                    .iter()
                    .zip(inputs)
                    .all(|(a, b)| a.is_identical(b))
        })?;
        entries.remove(position)
    }

    /// Stores the most recently used entry of `site`, and drops the oldest if there are too many.
    fn put(&self, site: Site, entry: MemoEntry) {
        let mut sites = self.0.borrow_mut();
        let entries = sites.entry(site).or_default();
        entries.truncate(RESULTS_PER_SITE - 1);
        entries.push_front(entry);
    }
}

impl Evaluator<'_> {
    /// Returns the result of `compute`, or an earlier result for the same `site` and `inputs`.
    /// `compute` must depend on nothing else.
    pub(crate) fn reusing<E>(
        &self,
        site: Site,
        inputs: &[Value],
        compute: impl FnOnce() -> Result<Value, E>,
    ) -> Result<Value, E> {
        self.reusing_in(&mut (), site, |()| Some(inputs.to_vec()), |()| compute())
    }

    /// Like [`Evaluator::reusing`], but calls `find_inputs` only at a site that has proved costly.
    /// `context` is the state that both closures need.
    ///
    /// A site is a piece of code, and has an entry in the memo only after a costly result.
    /// `find_inputs` returns `None` to prevent reuse. A reused result must repeat the side effects
    /// of computing it, which are its use of files and its leniency (that Terraform 1.11 would have
    /// failed).
    fn reusing_in<C, E>(
        &self,
        context: &mut C,
        site: Site,
        find_inputs: impl Fn(&C) -> Option<Vec<Value>>,
        compute: impl FnOnce(&mut C) -> Result<Value, E>,
    ) -> Result<Value, E> {
        let Some(memo) = self.memo else {
            return compute(context);
        };

        // A result from files is valid only for the same view of them, and a tentative one only in
        // another tentative evaluation.
        let inputs = memo.has(site).then(|| find_inputs(context)).flatten();
        if let Some(entry) = inputs.as_ref().and_then(|inputs| memo.take(site, inputs))
            && (entry.view.is_none()
                || entry.view == self.host.view()
                    && (!entry.was_tentative || self.is_tentative.get()))
        {
            if entry.view.is_some() {
                self.note_file_use();
            }
            let value = entry.value.clone();
            self.leniency.set(entry.leniency.or(self.leniency.get()));
            memo.put(site, entry);
            return Ok(value);
        }

        // Compare the counters before and after, to learn what the computation depends on.
        let work = self.work();
        let outside_calls = self.outside_calls.get();
        let file_uses = self.file_uses.get();
        let earlier = self.leniency.take();
        let result = compute(context);
        let leniency = self.leniency.get();
        self.leniency.set(leniency.or(earlier));

        // Keep a result only if it was costly and would be the same next time.
        if let Ok(value) = &result
            && self.work() - work >= MINIMUM_WORK
            && self.outside_calls.get() == outside_calls
            && !self.budget.is_stopped()
            && let Some(inputs) = inputs.or_else(|| find_inputs(context))
        {
            let view = if self.file_uses.get() == file_uses {
                None
            } else if let Some(view) = self.host.view() {
                Some(view)
            } else {
                return result;
            };
            let value = value.clone();
            memo.put(
                site,
                MemoEntry {
                    inputs,
                    value,
                    view,
                    was_tentative: self.is_tentative.get(),
                    leniency,
                },
            );
        }
        result
    }
}

impl Evaluation<'_> {
    /// Evaluates an expression, unless its references had the same values before.
    ///
    /// A failed evaluation still has a stand-in value, which travels as `Err` so that it is not
    /// kept. `self.failed` is cleared to see this expression's own failure, and is merged back.
    pub(super) fn reuse_or_dispatch(&mut self, expression: &Expression) -> Value {
        // A template is parsed again by each evaluator, so its sites would only pile up.
        if self.place != EvaluationContext::Module
            || matches!(expression.kind, ExpressionKind::Literal(_))
        {
            return self.dispatch(expression);
        }
        let outer = std::mem::take(&mut self.failed);
        let (Ok(value) | Err(value)) = self.evaluator.reusing_in(
            self,
            expression.site,
            |run| run.inputs(expression),
            |run| match run.dispatch(expression) {
                value if run.failed => Err(value),
                value => Ok(value),
            },
        );
        self.failed |= outer;
        value
    }

    /// Lists the values that `expression` depends on, as its key in the memo. Returns `None` if a
    /// reference cannot be resolved or the budget runs out.
    fn inputs(&self, expression: &Expression) -> Option<Vec<Value>> {
        let uses = ExpressionUses::of(expression);
        self.budget().spend(uses.size / 4).ok()?;
        let inputs = uses
            .references
            .iter()
            .map(|reference| self.input(reference));
        inputs.collect::<Option<Vec<_>>>().map(Vec::into_flattened)
    }

    /// Resolves a reference for the memo's key. Follows attributes as far as they exist, since
    /// `a.b` may be unchanged although `a` is not. Returns the value and the number of steps that
    /// led to it.
    fn input(&self, reference: &Reference<'_>) -> Option<[Value; 2]> {
        let (mut value, mut taken) = self.variable(reference).ok()?;
        while let Some(part) = reference
            .name(taken)
            .and_then(|name| value.as_mapping()?.get(name))
        {
            value = part.clone().marked(value.marks());
            taken += 1;
        }
        Some([value, taken.into()])
    }
}
