//! A create has failed, and its object has a name that the configuration has chosen.
//!
//! It may have failed because somebody else's object has that name, and a tainted record would get
//! that one destroyed. So the intent stays open, as after an interrupted create: the next plan
//! reads the object, and asks whose it is.

use pravo_diag::Diagnostic;
use pravo_model::state::IntentAction;

use super::RunningStep;
use crate::diagnostics::Failed;
use crate::records::{CurrentObject, LastRead, Record};

impl RunningStep<'_> {
    /// Warns that a failed create is not recorded, and adds its partial `object` to the open
    /// intent, since the object may have values that no read returns. The record in the intent is
    /// suspect, which distinguishes this create from one that was killed.
    pub(super) async fn leave_unconfirmed(
        &mut self,
        mut record: Record,
        object: &CurrentObject,
    ) -> Result<(), Failed> {
        let subject = &self.job.subject;
        let address = subject.address();
        let summary =
            format!("{address} is not recorded, because its object may have existed before");
        self.step_result.diagnostics.push(
            Diagnostic::warning("state.unconfirmed", summary)
                .with_path(address.to_string())
                .with_help("its create has failed halfway; the next run checks the object, and says how to go on"),
        );

        // A read with half of an identity would prove nothing.
        let is_lacking = |name: &String| {
            self.job.target.after.attribute(name).is_unknown()
                && object.value.attribute(name).is_zero()
        };
        if subject.schema().identity.iter().any(is_lacking) {
            return Ok(());
        }
        record.head.fingerprint = None;
        record.head.last_read = LastRead::Suspect;
        record.object = subject.store(object, &self.marks(&object.value)).ok();
        self.commit(vec![self.open_intent(
            IntentAction::Create,
            None,
            Some(record),
        )])
        .await
    }
}
