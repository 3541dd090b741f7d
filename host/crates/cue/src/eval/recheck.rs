//! Decides whether a read that [`crate::check`] has found outdated makes the result wrong.
//!
//! It does, unless only comprehensions have used it and their [replay](super::replay) agrees with
//! the result.

use pravo_diag::{Diagnostic, Flag, message};

use super::evaluator::Evaluator;
use super::replay::{Replay, ReplayOutcome};
use crate::check::{ComprehensionUse, Read, ReadOrigin, ReadSummary, Seen, chosen, is_set_by};
use crate::graph::{Flags, FrameId, Run, Stop, TaskCode, Wait, spans};
use crate::program::{ComprehensionId, Expr};
use crate::rules::variants::contains;
use crate::{Map, Node, Set};

#[derive(Default)]
pub(crate) struct Recheck {
    /// See [`Session::refuse_unknown_changes`](crate::session::Session::refuse_unknown_changes).
    pub refuses_unknowns: bool,
    /// The copies of frames in which replays run.
    pub(super) frames: Map<FrameId, FrameId>,
    replays: Map<ComprehensionUse, ReplayOutcome>,
    /// The replays that had to wait during the running check.
    blocked: Map<ComprehensionUse, Wait>,
    /// The positions of the reads that wait for such a replay.
    waiting: Map<Wait, Vec<usize>>,
}

/// A read, and the node that is no longer what it saw.
#[derive(Clone, Copy)]
struct OutdatedRead {
    read: Read,
    changed: Node,
}

/// From the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum ReadVerdict {
    Harmless,
    /// On the final values, this comprehension has other iterations.
    OtherIterations(ComprehensionId),
    Wrong,
}

impl Evaluator {
    /// Checks all reads, except those whose replay needs the answer to an open question.
    pub(crate) fn check_all(&mut self) -> Result<(), Diagnostic> {
        self.recheck.replays.clear();
        self.recheck.waiting.clear();
        self.check_reads(self.log.all())?;

        // A replay can need values that nothing else has asked for.
        let mut awaited = Set::default();
        while !self.recheck.waiting.is_empty() && !self.questions.any_open() {
            let waiting = std::mem::take(&mut self.recheck.waiting);
            let before = awaited.len();
            awaited.extend(waiting.keys().copied());
            let mut positions: Vec<_> = waiting.into_values().flatten().collect();
            positions.sort_unstable();

            // If no wait is new, another run would get no further.
            if awaited.len() == before {
                let first = positions.into_iter().find_map(|at| self.outdated(at));
                return first.map_or(Ok(()), |one| Err(self.order_error(one, ReadVerdict::Wrong)));
            }
            self.run().map_err(|_| self.limit_diagnostic())?;
            self.check_reads(positions)?;
        }
        Ok(())
    }

    /// Checks the reads that are new since the last call, and those that may have changed.
    pub(crate) fn check_news(&mut self) -> Result<(), Diagnostic> {
        let mut positions = self.log.take_news();
        self.recheck.waiting.retain(|wait, reads| {
            if self.schedule.has_ended(&self.graph, &self.questions, *wait) {
                positions.append(reads);
            }
            !reads.is_empty()
        });
        positions.sort_unstable();
        positions.dedup();
        self.check_reads(positions)
    }

    /// Judges the reads at these positions of the log, and returns the error of the first that
    /// makes the result wrong. A read whose replay has to wait is kept for later.
    fn check_reads(
        &mut self,
        positions: impl IntoIterator<Item = usize>,
    ) -> Result<(), Diagnostic> {
        self.recheck.blocked.clear();
        for position in positions {
            let Some(outdated) = self.outdated(position) else {
                continue;
            };

            let outer = self.tracer.begin_reads();
            let verdict = self.judge_read(outdated);
            self.tracer.end_reads(outer);
            match verdict {
                Ok(ReadVerdict::Harmless) => {}
                Ok(verdict) => return Err(self.order_error(outdated, verdict)),
                Err(Stop::Wait(wait)) => {
                    self.recheck.waiting.entry(wait).or_default().push(position)
                }
                Err(Stop::Limit) => return Err(self.limit_diagnostic()),
            }
        }
        Ok(())
    }

    /// The read at a position of the log, if what it saw has changed since.
    #[inline]
    fn outdated(&self, position: usize) -> Option<OutdatedRead> {
        let read = self.log.read(position);
        let changed = match read.difference(&self.graph) {
            // Incomplete code has its own error, and a definition is checked where it is used.
            None if self.recheck.refuses_unknowns => read
                .now_unknown(&self.graph)
                .filter(|node| !self.depends_on_failure(*node) && !self.graph.is_definition(*node)),
            changed => changed,
        }?;
        Some(OutdatedRead { read, changed })
    }

    /// Decides whether an outdated read matters to the result.
    fn judge_read(&mut self, outdated: OutdatedRead) -> Run<ReadVerdict> {
        let Read { node, seen, origin } = outdated.read;
        match (seen, origin.code) {
            (Seen::Body(_) | Seen::Valid, _) => Ok(ReadVerdict::Wrong),
            // A list that goes through its own elements, or a branch that selects from its own
            // struct.
            (Seen::Value(_) | Seen::Absent(_), Some(TaskCode::Expr(_)))
                if origin.reader == node =>
            {
                Ok(ReadVerdict::Harmless)
            }
            _ => self.judge_user(outdated, origin, &mut Map::default()),
        }
    }

    /// Judges the code `user`, which has used an outdated value. If that code is in an operand or a
    /// `let`, it is enough that the users of the operand or `let` are unaffected. `lets` has the
    /// verdicts on the `let`s that were followed so far.
    fn judge_user(
        &mut self,
        outdated: OutdatedRead,
        user: ReadOrigin,
        lets: &mut Map<Node, ReadVerdict>,
    ) -> Run<ReadVerdict> {
        let is_direct = lets.is_empty();
        let around = self.graph.ancestors(user.reader);
        let around: Vec<_> = around
            .take_while(|at| self.graph.has(*at, Flags::BINDING))
            .collect();
        let mut best = self.judge_clause(outdated, user, is_direct)?;
        for binding in around {
            if best == ReadVerdict::Harmless {
                break;
            }
            best = best.min(match self.log.clause_of(binding) {
                Some(clause) => self.judge_clause(outdated, clause, is_direct)?,
                None => self.judge_let(outdated, binding, user.reader, lets)?,
            });
        }
        Ok(best)
    }

    /// Judges all users of the `let` `binding`, in which `reader` has used an outdated value.
    /// Returns the worst verdict.
    fn judge_let(
        &mut self,
        outdated: OutdatedRead,
        binding: Node,
        reader: Node,
        lets: &mut Map<Node, ReadVerdict>,
    ) -> Run<ReadVerdict> {
        let users = self.log.users_of(binding).to_vec();
        if users.is_empty() {
            return Ok(ReadVerdict::Wrong);
        }
        if let Some(known) = lets.get(&binding) {
            return Ok(*known);
        }

        // The provisional verdict ends the recursion if the `let` is reached again.
        lets.insert(binding, ReadVerdict::Wrong);
        let mut worst = ReadVerdict::Harmless;
        for user in users {
            // A plain reference evaluates the `let` again, except for its operands.
            let is_copy = matches!(user.code, Some(TaskCode::Expr(expr))
                if matches!(self.program.code.expr(expr), Expr::Let { .. }));
            if !is_copy || self.graph.has(reader, Flags::UNROOTED) {
                let judge = || self.judge_user(outdated, user, lets);
                worst = worst.max(stacker::maybe_grow(64 * 1024, 1024 * 1024, judge)?);
            }
        }
        lets.insert(binding, worst);
        Ok(worst)
    }

    /// Judges a clause that has used an outdated value, by replaying its comprehension. Any other
    /// code is wrong. `is_direct` is false for a read through a `let`, which serves all iterations
    /// of the comprehension.
    ///
    /// An outdated value is one that has changed since it was read, which can happen after a cycle
    /// was broken. A replay runs the clauses again on the final values, and adds nothing. The read
    /// is harmless if the result already has all that the replay gives, and any iteration that is
    /// gone or has other variables is explained by the comprehension's own change.
    fn judge_clause(
        &mut self,
        outdated: OutdatedRead,
        clause: ReadOrigin,
        is_direct: bool,
    ) -> Run<ReadVerdict> {
        let (Some(TaskCode::Comprehension(id)), node) = (clause.code, clause.reader) else {
            return Ok(ReadVerdict::Wrong);
        };

        let rule = self
            .log
            .iterations
            .rule_of(&self.graph, node, id, clause.frame);
        // A struct with an error has no result to compare with.
        let rule = match rule {
            Some(rule) if self.graph.error_code(node).is_none() => rule,
            _ if self.is_changed_by(outdated, id, None) => return Ok(ReadVerdict::Harmless),
            _ => return Ok(ReadVerdict::Wrong),
        };

        self.replay_once(rule)?;
        let frame = if is_direct { clause.frame } else { rule.env };
        let is_harmless = match self.recheck.replays.get(&rule) {
            Some(ReplayOutcome::Complete(changes)) => {
                let has_grown = matches!(outdated.read.seen, Seen::Value(ReadSummary::Members(_)))
                    && changes.sources.contains(&(frame, outdated.changed));
                if changes.gone.contains(&frame) && !has_grown {
                    self.is_changed_by(outdated, id, Some(frame))
                } else {
                    !changes.has_lost_fallback && !changes.rebound.contains(&frame)
                        || self.is_changed_by(outdated, id, None)
                }
            }
            _ => false,
        };
        Ok(if is_harmless {
            ReadVerdict::Harmless
        } else {
            ReadVerdict::OtherIterations(id)
        })
    }

    /// Replays a comprehension, unless its outcome is stored or it has already had to wait during
    /// this check.
    fn replay_once(&mut self, rule: ComprehensionUse) -> Run<()> {
        if let Some(wait) = self.recheck.blocked.get(&rule) {
            return Err(Stop::Wait(*wait));
        }
        if !self.recheck.replays.contains_key(&rule) {
            let replayed = Replay::run(self, rule);
            if let Err(Stop::Wait(wait)) = replayed {
                self.recheck.blocked.insert(rule, wait);
            }
            self.recheck.replays.insert(rule, replayed?);
        }
        Ok(())
    }

    /// Like [`is_set_by`], but a skipped body that has made the node unknown counts too.
    fn is_changed_by(
        &self,
        outdated: OutdatedRead,
        id: ComprehensionId,
        within: Option<FrameId>,
    ) -> bool {
        let OutdatedRead { read, changed } = outdated;
        let whole = spans::of_task(&self.graph, TaskCode::Comprehension(id));
        let mut effects = self.effects.of(changed).iter();
        is_set_by(&self.graph, changed, read.seen, id, within)
            || self.is_unknown_now(changed)
                && effects.any(|effect| contains(whole, self.effects.cause_of(*effect).at))
    }

    fn is_unknown_now(&self, node: Node) -> bool {
        let node = chosen(&self.graph, node);
        self.graph.has(node, Flags::UNKNOWN) && self.graph.node(node).scalar.is_none()
    }

    /// The error for an outdated read that makes the result wrong.
    fn order_error(&self, outdated: OutdatedRead, verdict: ReadVerdict) -> Diagnostic {
        let OutdatedRead { read, changed } = outdated;
        let effect = self.effects.of(changed).first();
        let is_unknown = self.is_unknown_now(changed);
        let skipped = match effect {
            Some(id) if is_unknown => Some(self.effects.cause_of(*id).at),
            _ => None,
        };
        let path = self.report().path(changed);
        let mut error = read.error(&self.graph, changed, &path, skipped);

        if matches!(verdict, ReadVerdict::OtherIterations(id) if self.is_changed_by(outdated, id, None))
        {
            let help = if matches!(read.seen, Seen::Value(ReadSummary::Members(_))) {
                "loop over one struct, and add the new members to another"
            } else {
                "read one field and set another; to follow a chain, let each member set its own field, and test the link first:\n\
                 services: [Name=string]: {for s in services for d in s.needs if d == Name if s.enabled {enabled: true}}"
            };
            error = error
                .with_detail("This code changes its own input. It runs only once, and would give another result on the final values.")
                .with_help(help);
        }
        if is_unknown {
            error = error.with_detail(message!(
                "Its final value is known only after the apply, which would stop halfway if it \
                 differs from the one that was used. To find out now, first apply what it \
                 depends on, with {}.",
                Flag::Target
            ));
        }
        error
    }

    fn limit_diagnostic(&mut self) -> Diagnostic {
        let limit = self.limit_error();
        Diagnostic::error("cue.limit", limit.to_string())
            .with_help(limit.help())
            .with_path(limit.path)
            .at_known(limit.span)
    }
}
