//! A scripted engine, which answers the questions of a project in a chosen order.

use std::collections::BTreeMap;
use std::sync::Arc;

use fastrand::Rng;
use pravo_diag::{Diagnostic, Style, render_all};
use pravo_model::front_end::{Conversation, Event, Needs, Purpose};
use pravo_model::schema::{Attribute, AttributeKind, Block, ProviderSchema, ResourceSchema};
use pravo_model::specification::{Answer, Body, Demand, Kind, Question, QuestionKind};
use pravo_model::{Address, Type, Value};
use pravo_specification::{Options, Rejected, Root};

use super::project::{ATTRIBUTES, Form, Objects, Project, Source};

#[derive(Clone, Copy, PartialEq)]
pub enum Run {
    Validate,
    /// The computed attributes are unknown.
    FirstPlan,
    Apply,
    LaterPlan,
}

/// Which of the available answers the engine gives in each turn.
#[derive(Clone, Copy, Debug)]
pub enum Delivery {
    All,
    Oldest,
    Newest,
    /// A random one, from a seed.
    Single(u64),
    /// About half of them in a random order, from a seed.
    Batches(u64),
}

impl Delivery {
    fn select<T>(&mut self, mut answers: Vec<T>) -> Vec<T> {
        let mut rng = Rng::with_seed(0);
        if let Self::Single(seed) | Self::Batches(seed) = self {
            rng.seed(*seed);
            *seed = rng.u64(..);
            rng.shuffle(&mut answers);
        }
        match self {
            Self::All => {}
            Self::Oldest | Self::Single(_) => answers.truncate(1),
            Self::Newest => answers = Vec::from_iter(answers.pop()),
            Self::Batches(_) => answers.retain(|_| rng.bool()),
        }
        answers
    }
}

/// One schema with the types of both providers.
fn schema() -> Arc<ProviderSchema> {
    let of = |name: &str, kind: Type, attributes: &[(&str, bool, bool)]| {
        let attributes = attributes.iter().map(|&(name, optional, computed)| {
            let plain = Attribute::new(AttributeKind::Type(kind.clone()));
            (
                name.into(),
                Attribute {
                    required: !optional && !computed,
                    optional,
                    computed,
                    ..plain
                },
            )
        });
        let block = Block {
            attributes: attributes.collect(),
            ..Block::default()
        };
        (
            name.to_owned(),
            ResourceSchema {
                block,
                ..ResourceSchema::default()
            },
        )
    };
    let filename = ("filename", false, false);
    let file = [
        filename,
        ("content", true, false),
        ("file_permission", true, true),
    ];
    Arc::new(ProviderSchema {
        resources: BTreeMap::from([
            of("local_file", Type::String, &file),
            of(
                "terraform_data",
                Type::Dynamic,
                &[("input", true, false), ("output", false, true)],
            ),
        ]),
        data_sources: [of(
            "local_file",
            Type::String,
            &[filename, ("content", false, true)],
        )]
        .into(),
        ..ProviderSchema::default()
    })
}

pub fn converse(
    project: &Project,
    form: Form,
    run: Run,
    delivery: Delivery,
) -> Result<Objects, String> {
    let directory = tempfile::tempdir().unwrap();
    project.write(form, directory.path());
    let purpose = match run {
        Run::Validate => Purpose::inspect(Demand::Nothing),
        Run::FirstPlan | Run::LaterPlan => Purpose::provision(Demand::All),
        Run::Apply => Purpose::provision(Demand::Meta),
    };
    let mut conversation = Root::load(directory.path(), &Options::default())
        .and_then(|root| root.converse(&|_| Ok(schema()), &purpose, None))
        .map_err(
            |Rejected {
                 diagnostics,
                 sources,
             }| render_all(&diagnostics, &sources, Style::default()),
        )?;
    let mut engine = Engine {
        project,
        run,
        bodies: BTreeMap::new(),
    };
    engine
        .drive(conversation.as_mut(), delivery)
        .map_err(|errors| render_all(&errors, conversation.sources(), Style::default()))?;
    Ok(engine.objects())
}

struct Engine<'p> {
    project: &'p Project,
    run: Run,
    bodies: BTreeMap<Address, Body>,
}

impl Engine<'_> {
    fn drive(
        &mut self,
        conversation: &mut dyn Conversation,
        mut delivery: Delivery,
    ) -> Result<(), Vec<Diagnostic>> {
        let fault = |summary| Err(vec![Diagnostic::error("test", summary)]);
        let mut open = Vec::new();
        loop {
            let batch = conversation.advance()?;
            let has_events = !batch.events.is_empty();
            for event in batch.events {
                match event {
                    Event::Body(body) if self.bodies.contains_key(&body.address) => {
                        return fault("a body came twice");
                    }
                    Event::Body(body) => _ = self.bodies.insert(body.address.clone(), *body),
                    Event::Question(question) => open.push(question),
                    _ => {}
                }
            }
            if batch.done {
                let errors = conversation.locator().incomplete_resources();
                return if errors.is_empty() || self.run != Run::Validate {
                    Ok(())
                } else {
                    Err(errors)
                };
            }
            let answers = open
                .iter()
                .filter_map(|question| Some((question.id, self.answer(question)?)));
            let answers = Vec::from_iter(answers);
            let has_news = has_events || !answers.is_empty();
            for (id, answer) in delivery.select(answers) {
                open.retain(|question| question.id != id);
                conversation.answer(id, answer);
            }
            if !has_news && !conversation.resolve_false_cycles(Needs::Dependencies) {
                return fault("the engine is stuck");
            }
        }
    }

    /// Whether a body has arrived, with all that it depends on.
    fn has(&self, address: &Address) -> bool {
        self.bodies.get(address).is_some_and(|body| {
            body.references
                .iter()
                .chain(body.depends_on.iter())
                .all(|other| self.has(other))
        })
    }

    fn answer(&self, question: &Question) -> Option<Answer> {
        let QuestionKind::Attribute { owner, path } = &question.kind else {
            panic!("no function is called");
        };
        let input = self
            .project
            .inputs
            .iter()
            .find(|input| input.address == owner.as_str());
        let body = self.bodies.get(owner).filter(|_| self.has(owner));
        let data = input.filter(|input| input.source == Source::Data);
        let value = match (data, self.run) {
            // The plan has read it, so the apply needs no body.
            (Some(data), Run::Apply) => Value::String(data.text()),
            (_, Run::Validate) | (None, Run::FirstPlan) => body.map(|_| Value::Unknown)?,
            (Some(data), _) => body.map(|_| Value::String(data.text()))?,
            _ if input.is_some() => body?.config.attribute("input").clone(),
            _ => body?.config.get(path).cloned().unwrap_or(Value::Null),
        };
        Some(Answer::Known {
            value,
            sensitive: false,
            ephemeral: false,
        })
    }

    fn objects(&self) -> Objects {
        let files = self
            .bodies
            .values()
            .filter(|body| body.kind == Kind::Resource && &*body.type_name == "local_file");
        let attributes = |body: &Body| {
            let set = ATTRIBUTES
                .iter()
                .map(|name| (name, body.config.attribute(name)))
                .filter(|(_, value)| !value.is_null());
            set.map(|(name, value)| ((*name).to_owned(), value.as_str().map(str::to_owned)))
                .collect()
        };
        files
            .map(|body| (body.address.to_string(), attributes(body)))
            .collect()
    }
}
