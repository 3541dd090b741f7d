//! Applies, destroys and undos are interrupted at each of their moments in turn.
//!
//! After every command, the state must account for every object. The operator then converges, and
//! "No changes" is only true if no object is left over, so none may exist twice either.

use super::sample;
use crate::history::{Conditions, History, Options, Step, Trouble, generate};
use crate::log::Detail;
use crate::provider::schema::Profile;
use crate::replay::replay;
use crate::store::Storage;
use crate::world::Counts;

/// How many applies of each history are interrupted.
const APPLIES: usize = 2;

/// One history is replayed hundreds of times, so only one in so many seeds is played.
const SEED_STEP: usize = 300;

#[derive(Clone, Copy)]
enum Command {
    Apply,
    Destroy,
    Undo,
}

impl Command {
    fn step(self, troubles: Vec<Trouble>, pace: u64) -> Step {
        let conditions = Conditions { pace, troubles };
        let options = Options {
            destroy: matches!(self, Self::Destroy),
            ..Options::default()
        };
        match self {
            Self::Apply | Self::Destroy => Step::Apply(options, conditions),
            Self::Undo => Step::Undo(1, conditions),
        }
    }
}

/// One interrupt, two at once, and a runner that asks first and then kills.
fn endings(moment: u32) -> [Vec<Trouble>; 3] {
    let first = Trouble::Interrupt(moment);
    [
        vec![first],
        vec![first, first],
        vec![first, Trouble::Kill(moment + 1)],
    ]
}

/// Plays `history` followed by the command, once for each moment and each way to end it there.
fn interrupt_everywhere(history: &History, command: Command, seed: u64, total: &mut Counts) {
    for moment in 1.. {
        for troubles in endings(moment) {
            let mut history = history.clone();
            history.steps.push(command.step(troubles, seed));
            history.steps.push(Step::Converge);

            let report = replay(&history, Storage::Model, Detail::None);
            if let Some(violation) = report.violation {
                let log = replay(&history, Storage::Model, Detail::Summary).log;
                panic!("seed {seed}: {violation:?}\n{}", log.join("\n"));
            }
            // The command has ended before this moment.
            if !report.counts.contains_key("interrupts") {
                return;
            }
            for (event, count) in report.counts {
                *total.entry(event).or_default() += count;
            }
        }
    }
}

#[test]
fn no_interrupt_leaves_an_object_untracked_or_duplicated() {
    let mut total = Counts::new();
    for (profile, seed) in sample(SEED_STEP) {
        let mut history = generate::without_extras(profile, seed);
        let mut applies = 0;
        for step in std::mem::take(&mut history.steps) {
            match step {
                Step::Edit(_) => history.steps.push(step),
                Step::Apply(..) | Step::Converge => {
                    interrupt_everywhere(&history, Command::Apply, seed, &mut total);
                    history.steps.push(Step::Converge);
                    applies += 1;
                }
                _ => {}
            }
            if applies == APPLIES {
                break;
            }
        }

        interrupt_everywhere(&history, Command::Destroy, seed, &mut total);
        // The histories of components do not model an undo.
        if profile != Profile::Component {
            interrupt_everywhere(&history, Command::Undo, seed, &mut total);
        }
    }

    println!("{total:#?}");
    for event in [
        "calls cancelled before their write",
        "calls cancelled after their write",
        "kills after a call",
    ] {
        assert!(total.contains_key(event), "there were no {event}");
    }
}
