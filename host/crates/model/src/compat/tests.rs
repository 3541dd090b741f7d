use std::sync::{Arc, Mutex};

use pravo_diag::{Diagnostic, FileId, SourceMap, Span};

use super::{AsConversation, AsSpecification, CallPlace, Settings, Specification, VersionWish};
use crate::front_end::{
    Batch, Conversation, Event, Inputs, Locator, Outputs, Purpose, ReplaceTrigger,
};
use crate::settings::{Bucket, EngineSettings, Location, RootSettings};
use crate::specification::{
    Answer, Body, Demand, Input, InstanceId, Kind, Output, Question, QuestionId, QuestionKind,
};
use crate::{Address, Dependencies, Path, Value};

const SPAN: Span = Span {
    file: FileId(0),
    start: 1,
    end: 2,
};

fn address(text: &str) -> Address {
    text.parse().unwrap()
}

fn body(name: &str, kind: Kind) -> Box<Body> {
    let (sensitive, ephemeral, meta, references, depends_on) = Default::default();
    let (address, type_name, instance, config) =
        (address(name), "thing".into(), InstanceId(0), Value::Null);
    Box::new(Body {
        address,
        kind,
        type_name,
        instance,
        config,
        sensitive,
        ephemeral,
        meta,
        references,
        depends_on,
        reads_failed: false,
        span: SPAN,
    })
}

fn events() -> Vec<Event> {
    vec![
        Event::ReplaceTrigger(ReplaceTrigger::new(
            address("a"),
            address("b"),
            Path::root(),
        )),
        Event::Body(body("a", Kind::Resource)),
        Event::Question(Question {
            id: QuestionId(7),
            kind: QuestionKind::Attribute {
                owner: address("b"),
                path: Path::root(),
            },
        }),
        Event::Action(body("restart", Kind::Ephemeral)),
    ]
}

/// What a conversation was told.
#[derive(Default)]
struct Log {
    purpose: Purpose,
    advances: usize,
    answers: Vec<(QuestionId, Answer)>,
}

/// A conversation whose methods all return something recognisable.
#[derive(Default)]
struct Sample(SourceMap, Arc<Mutex<Log>>);

impl Sample {
    fn released() -> (Box<dyn Specification>, Arc<Mutex<Log>>) {
        let sample = Self::default();
        let log = Arc::clone(&sample.1);
        let set_purpose = |sample: &mut Self, purpose: &Purpose| {
            if purpose.outputs.contains(&Some("?".to_owned())) {
                return Err(vec![Diagnostic::error("path", "malformed")]);
            }
            sample.1.lock().unwrap().purpose = purpose.clone();
            Ok(())
        };
        (
            Box::new(AsSpecification::with_outputs(
                sample,
                Settings {
                    parallelism: 3,
                    ..Settings::default()
                },
                set_purpose,
            )),
            log,
        )
    }
}

impl Conversation for Sample {
    fn settings(&self) -> EngineSettings {
        EngineSettings::default()
    }

    fn sources(&self) -> &SourceMap {
        &self.0
    }

    fn advance(&mut self) -> Result<Batch, Vec<Diagnostic>> {
        self.1.lock().unwrap().advances += 1;
        Ok(Batch::new(events(), true, false))
    }

    fn answer(&mut self, question: QuestionId, answer: Answer) {
        self.1.lock().unwrap().answers.push((question, answer));
    }

    fn locator(&self) -> &dyn Locator {
        self
    }

    fn inputs(&self) -> &dyn Inputs {
        self
    }

    fn outputs(&mut self) -> Option<&mut dyn Outputs> {
        Some(self)
    }
}

impl Locator for Sample {
    fn locate(&self, _: &str) -> Option<Span> {
        Some(SPAN)
    }

    fn waits(&self) -> Vec<(Address, Dependencies)> {
        vec![(address("waiting"), Dependencies::default())]
    }

    fn written_path(&self, path: &str) -> Option<String> {
        Some(path.to_uppercase())
    }

    fn originals(&self, _: &Address) -> Vec<Address> {
        vec![address("original")]
    }

    fn invalid_bodies(&self) -> Vec<Address> {
        vec![address("invalid")]
    }

    fn incomplete_resources(&self) -> Vec<Diagnostic> {
        vec![Diagnostic::error("incomplete", "")]
    }
}

impl Inputs for Sample {
    fn hashes(&self) -> Vec<Input> {
        vec![Input {
            name: "main.cue".to_owned(),
            hash: "1".to_owned(),
        }]
    }
}

impl Outputs for Sample {
    fn output(&mut self, path: Option<&str>) -> Result<Output, Vec<Diagnostic>> {
        Ok(Output {
            value: path.unwrap_or_default().into(),
            sensitive: Vec::new(),
        })
    }

    fn not_concrete(&self) -> Vec<Diagnostic> {
        vec![Diagnostic::error("open", "")]
    }
}

#[test]
fn nothing_is_lost_on_the_way_through_both_adapters() {
    let ((released, log), purpose) = (
        Sample::released(),
        Purpose::inspect(Demand::Meta)
            .with_output(Some("x"))
            .with_output(None),
    );
    let mut conversation = AsConversation::new(released, &purpose).ok().unwrap();
    assert_eq!(
        conversation.advance(),
        Ok(Batch::new(events(), true, false))
    );
    conversation.answer(QuestionId(7), Answer::Failed);
    let log = log.lock().unwrap();
    assert_eq!(
        (&log.purpose, log.answers.as_slice()),
        (&purpose, [(QuestionId(7), Answer::Failed)].as_slice())
    );
    assert_eq!(conversation.settings().parallelism, 3);

    let (mut sample, locator) = (Sample::default(), conversation.locator());
    assert_eq!(
        (
            locator.locate("a"),
            locator.written_path("a"),
            locator.waits()
        ),
        (Some(SPAN), Some("A".to_owned()), sample.waits())
    );
    assert_eq!(
        [locator.originals(&address("a")), locator.invalid_bodies()].concat(),
        [address("original"), address("invalid")]
    );
    assert_eq!(
        locator.incomplete_resources(),
        sample.incomplete_resources()
    );
    assert_eq!(conversation.inputs().hashes(), sample.hashes());
    let outputs = conversation.outputs().unwrap();
    assert_eq!(
        (outputs.output(Some("x")), outputs.not_concrete()),
        (sample.output(Some("x")), sample.not_concrete())
    );
}

#[test]
fn a_prepared_batch_is_returned_once_and_its_actions_come_separately() {
    let (mut released, log) = Sample::released();
    released.prepare();
    assert_eq!(log.lock().unwrap().advances, 1);
    assert_eq!(
        (
            released.advance().unwrap().events.len(),
            log.lock().unwrap().advances
        ),
        (2, 1)
    );
    assert_eq!(
        [released.take_actions(), released.take_actions()],
        [vec![*body("restart", Kind::Ephemeral)], Vec::new()]
    );
    released.advance().unwrap();
    assert_eq!(log.lock().unwrap().advances, 2);
}

#[test]
fn a_malformed_output_path_is_rejected_and_forgotten() {
    let (mut released, log) = Sample::released();
    assert!(released.want_output(Some("?")).is_err());
    released.demand(Demand::Nothing);
    assert_eq!(
        log.lock().unwrap().purpose,
        Purpose::provision(Demand::Nothing)
    );
    assert!(AsConversation::new(released, &Purpose::default().with_output(Some("?"))).is_err());
}

#[test]
fn the_released_settings_have_the_path_of_a_local_state() {
    let pravo = Some(VersionWish {
        constraint: ">=0.1".to_owned(),
        span: CallPlace::default().span,
    });
    let mut root = RootSettings {
        pravo: pravo.clone(),
        state: Location::File("x.state".to_owned()).into(),
        ..RootSettings::default()
    };
    root.engine.parallelism = 4;
    assert_eq!(
        Settings::from(&root),
        Settings {
            parallelism: 4,
            state: "x.state".to_owned(),
            pravo,
            ..Settings::default()
        }
    );
    root.state = Location::S3(Bucket::default()).into();
    assert_eq!(Settings::from(&root).state, "pravo.state");
}
