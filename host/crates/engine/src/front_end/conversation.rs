//! The loop that advances a specification, hands over what it finds, returns the answers and waits for more.
//!
//! A plan, an apply, a survey (`output`, `validate`, `drift`) and the graph differ only in their [`Participant`].

use std::thread;

use pravo_diag::Diagnostic;
use pravo_model::specification::{Answer, Body, Event, Progress, QuestionId, ReplaceTrigger, Specification};
use tokio::runtime::Handle;

/// The engine's side of a conversation.
pub(crate) trait Participant: Send {
    /// Why it breaks the conversation off.
    type Error: Send;

    /// Whether [`Participant::receive`] runs on a second thread while the specification evaluates its next batch.
    const CONCURRENT: bool = false;

    /// Takes a batch, possibly empty, and does all that is possible without waiting.
    fn receive(&mut self, events: Vec<Event>, actions: Vec<Body>) -> Result<(), Self::Error>;

    /// Takes the `replace_triggered_by` entries of the batch that it is about to receive.
    fn note_triggers(&mut self, _triggers: Vec<ReplaceTrigger>) {}

    /// The answers found since the last call.
    fn take_answers(&mut self) -> Vec<(QuestionId, Answer)>;

    /// Called when neither side has news. Waits for some, and returns `false` if none can come. `done`: there will be no further events.
    async fn wait(&mut self, done: bool) -> Result<bool, Self::Error>;
}

/// How a conversation ended.
pub(crate) enum Ending {
    /// Everything is evaluated.
    Complete,
    /// Each side waits for the other.
    Stuck,
    /// The specification has errors.
    Invalid(Vec<Diagnostic>),
}

/// The result of one [`Specification::advance`], with the actions and the triggers that it completed.
pub(crate) type Batch = Result<(Progress, Vec<Body>, Vec<ReplaceTrigger>), Vec<Diagnostic>>;

/// Runs a conversation to its end. `ahead` is a first batch that [`overlap`] has evaluated already.
pub(crate) async fn converse<P: Participant>(
    specification: &mut dyn Specification,
    participant: &mut P,
    mut ahead: Option<Batch>,
) -> Result<Ending, P::Error> {
    // Whether the batch ahead was evaluated before the latest answers were given.
    let mut outdated = false;
    loop {
        let (Progress { events, more, done }, actions, triggers) = match ahead.take().unwrap_or_else(|| advance(specification)) {
            Ok(batch) => batch,
            Err(errors) => return Ok(Ending::Invalid(errors)),
        };
        participant.note_triggers(triggers);
        let was_empty = events.is_empty() && actions.is_empty();
        let (received, next) = overlap((P::CONCURRENT && more).then_some(&mut *specification), || participant.receive(events, actions));
        received?;
        ahead = next;

        let answers = participant.take_answers();
        let answered = !answers.is_empty();
        for (question, answer) in answers {
            specification.answer(question, answer);
        }
        let has_news = answered || more || outdated;
        outdated = answered && ahead.is_some();
        if has_news || participant.wait(done).await? {
            continue;
        }
        if done {
            return Ok(Ending::Complete);
        }
        // A specification reports a cycle only in place of an empty batch, so it gets one more turn after a full one.
        if was_empty {
            return Ok(Ending::Stuck);
        }
    }
}

fn advance(specification: &mut dyn Specification) -> Batch {
    Ok((specification.advance()?, specification.take_actions(), specification.take_replace_triggers()))
}

/// Runs `work` while the specification, if one is given, evaluates one batch. The results do not depend on which is faster.
pub(crate) fn overlap<'s, T: Send>(specification: Option<&mut (dyn Specification + 's)>, work: impl FnOnce() -> T + Send) -> (T, Option<Batch>) {
    let Some(specification) = specification else { return (work(), None) };
    let runtime = Handle::current();
    thread::scope(|scope| {
        // The specification stays on its thread, with its memory.
        let work = scope.spawn(move || {
            let _entered = runtime.enter();
            work()
        });
        let batch = advance(specification);
        (work.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)), Some(batch))
    })
}
