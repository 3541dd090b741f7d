//! Bodies: configured attributes in the types of the schema, meta fields, edges, marks.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use pravo_cue::session::AskSet;
use pravo_cue::{Ask, Node};
use pravo_diag::{Diagnostic, Span};
use pravo_model::Dependencies;
use pravo_model::specification::{Body, Demand, Event, InstanceId, Kind, Meta, Move};

use super::Conversation;
use super::instances::plain;
use super::reading::{Findings, PartReader};
use super::registry::{Entry, EntryId, GroupEntry};
use super::triggers::without_triggers;
use super::walk::Identity;
use crate::body;
use crate::evaluation::{Part, PartValue, State};
use crate::meta::{Positions, group_from, meta};
use crate::place::{Fields, Level, place};
use crate::raw::{Raw, RawPath, RawStep, place_text};

/// What became of a body.
enum BodyStatus {
    Done,
    Waiting(Vec<Ask>),
    Held,
    Refused,
}

impl Conversation {
    /// Gives away the bodies that are evaluated as far as they can be. Whether there was one.
    pub(super) fn finish_bodies(&mut self) -> bool {
        let mut worked = false;
        let mut open = std::mem::take(&mut self.open_bodies);
        open.append(&mut self.held_bodies);
        let mut open = open.into_iter();
        for id in open.by_ref() {
            match self.finish_body(id) {
                BodyStatus::Done => worked = true,
                BodyStatus::Refused => {
                    if let Some(entry) = self.registry.entries.get_mut(id.0 as usize) {
                        entry.refused = true;
                    }
                }
                BodyStatus::Held => self.held_bodies.push(id),
                BodyStatus::Waiting(asks) => match asks.last() {
                    // What was asked last is mostly answered last.
                    Some(ask) => self.waiting_bodies.entry(*ask).or_default().push(id),
                    None => self.held_bodies.push(id),
                },
            }
            if self.events.len() >= super::BATCH {
                break;
            }
        }
        self.open_bodies.extend(open);
        worked
    }

    fn finish_body(&mut self, id: EntryId) -> BodyStatus {
        let Some(entry) = self.registry.entry(id).cloned() else { return BodyStatus::Refused };
        match self.evaluation.body_state(entry.node) {
            State::Waiting(asks) => return BodyStatus::Waiting(asks),
            State::Failed { .. } => {
                self.errors.extend(self.evaluation.failures(entry.node));
                return BodyStatus::Refused;
            }
            _ => {}
        }
        let announced = self.registry.instance(entry.instance).is_some_and(|instance| instance.announced.is_some());
        if !announced || self.group_is_open(&entry) {
            return BodyStatus::Held;
        }
        let (depends_on, triggers) = match self.depends_on(&entry).and_then(|found| Ok(found.zip(self.triggers(&entry)?))) {
            Ok(Some(found)) => found,
            Ok(None) => return BodyStatus::Held,
            Err(errors) => {
                self.errors.extend(errors);
                return BodyStatus::Refused;
            }
        };
        match self.read_body(id, &entry) {
            Ok(mut body) => {
                super::concealed::conceal_secrets(&mut self.sources, self.registry.schema(&entry), &body.config);
                body.depends_on = depends_on;
                body.meta.triggers = triggers;
                if entry.is_action {
                    self.actions.push(body);
                } else {
                    self.events.push(Event::Body(Box::new(body)));
                }
                self.questions.give(id);
                if let Some(entry) = self.registry.entries.get_mut(id.0 as usize) {
                    entry.done = true;
                }
                BodyStatus::Done
            }
            Err(errors) => {
                self.errors.extend(errors);
                BodyStatus::Refused
            }
        }
    }

    fn read_body(&mut self, id: EntryId, entry: &Entry) -> Result<Body, Vec<Diagnostic>> {
        let name = entry.address.to_string();
        let mut part = self.evaluation.body(entry.node);
        let Some(schema) = self.registry.schema(entry) else {
            return Err(vec![Diagnostic::error("specification.type", format!("{name}: there is no type {}", entry.type_name)).at(entry.span, "")]);
        };
        encode_bytes(Level::Object(Fields::Block(&schema.block)), &mut part);
        let fields = match part.value {
            PartValue::Struct(fields) => without_triggers(fields),
            PartValue::Open if self.demand == Demand::Nothing => return Ok(self.undecided_body(entry)),
            PartValue::Open => return Err(vec![self.open_body(entry, part.node)]),
            _ => Vec::new(),
        };
        let around = self.evaluation.trace(entry.node);
        let marks = around.marks.with(self.evaluation.presence(entry.node).all_marks());
        if marks.sensitive || marks.ephemeral {
            return Err(vec![self.hidden_presence(entry, marks.sensitive)]);
        }
        let findings = Findings { owners: vec![around.owners], ..Findings::default() };
        let mut reader = PartReader { evaluation: &self.evaluation, name: &name, concrete: true, findings };
        let (mut raw, mut path): (Vec<(String, Raw)>, _) = (Vec::with_capacity(fields.len()), Vec::new());
        for (field, part) in fields.iter().filter(|(field, _)| field != "$depends_on") {
            raw.push((field.clone(), reader.below(RawStep::Field(field.clone()), part, &mut path)));
        }
        if self.demand == Demand::Nothing {
            raw.retain(|(name, raw)| !(name.starts_with('$') && raw.first_unknown().is_some()));
        }
        let mut findings = Findings { fields, ..reader.findings };
        let mut errors = std::mem::take(&mut findings.errors);
        let positions = BodyPositions { conversation: self, findings: &findings, span: entry.span };
        let meta = meta(&entry.address, schema, &raw, &positions).unwrap_or_else(|more| {
            errors.extend(more);
            Meta::default()
        });
        let (sensitive, ephemeral) = self.marks(entry, &findings, &mut errors);
        let config = match body::configured(&schema.block, raw) {
            Ok(config) => config,
            Err(mismatches) => {
                self.mismatches(&name, entry.span, &findings, mismatches);
                return Err(errors);
            }
        };
        if !errors.is_empty() {
            return Err(errors);
        }
        let mut nested = self.registry.nested.get(&id).cloned().unwrap_or_default();
        for hidden in self.evaluation.hidden(entry.node) {
            nested.extend(self.read_hidden(hidden, &mut findings));
        }
        let nested = self.registry.addresses(&nested);
        let references = self.read_by(&findings).union(&nested).without(&entry.address);
        Ok(Body {
            address: entry.address.clone(),
            kind: entry.kind,
            type_name: entry.type_name.clone(),
            instance: InstanceId(entry.instance),
            config,
            sensitive,
            ephemeral,
            meta: self.with_group_move(entry, meta),
            references,
            depends_on: Dependencies::default(),
            reads_failed: self.reads_failed(&findings),
            span: entry.span,
        })
    }

    /// A body of which it is not known what it has.
    fn undecided_body(&self, entry: &Entry) -> Body {
        Body {
            address: entry.address.clone(),
            kind: entry.kind,
            type_name: entry.type_name.clone(),
            instance: InstanceId(entry.instance),
            config: pravo_model::Value::Unknown,
            sensitive: Vec::new(),
            ephemeral: Vec::new(),
            meta: Meta::default(),
            references: Dependencies::default(),
            depends_on: Dependencies::default(),
            reads_failed: false,
            span: entry.span,
        }
    }

    fn reads_failed(&self, findings: &Findings) -> bool {
        let has_failed = |asks: &AskSet| self.evaluation.questions(*asks).into_iter().any(|ask| self.questions.has_failed(ask));
        self.questions.have_failed() && findings.asks.iter().any(has_failed)
    }

    /// What a hidden field of a body refers to, the resources that it is another name of among it: it is no attribute, but what it reads is
    /// read in the body.
    fn read_hidden(&self, hidden: Node, findings: &mut Findings) -> Vec<EntryId> {
        let mut named = Vec::new();
        let mut open = vec![hidden];
        while let Some(node) = open.pop() {
            if self.registry.by_node.contains_key(&node) {
                continue;
            }
            match self.identity(node) {
                Identity::Alias(target) if self.registry.by_node.contains_key(&target) => named.extend(self.registry.by_node.get(&target)),
                _ => {
                    findings.owners.push(self.evaluation.trace(node).owners);
                    open.extend(self.evaluation.children(node).into_iter().map(|(_, node)| node));
                }
            }
        }
        named
    }

    /// The marks of a body as paths of the schema; an ephemeral value where it would be stored is an error.
    fn marks(&self, entry: &Entry, findings: &Findings, errors: &mut Vec<Diagnostic>) -> (Vec<pravo_model::Path>, Vec<pravo_model::Path>) {
        let Some(block) = self.registry.block(entry) else { return Default::default() };
        if let Some(path) = findings.sensitive.iter().find(|path| is_meta(path)) {
            let summary = format!("{}: it is made from a sensitive value", place_text(&entry.address, path));
            let help = "meta fields are shown and stored: let them depend on other values";
            let at = self.span_of(findings, path).unwrap_or(entry.span);
            errors.push(Diagnostic::error("specification.sensitive", summary).with_path(entry.address.to_string()).at(at, "").with_help(help));
        }
        let attributes = findings.sensitive.iter().filter(|path| !is_meta(path));
        let mut sensitive: Vec<pravo_model::Path> = attributes.map(|path| place(block, path).path).collect();
        sensitive.sort();
        sensitive.dedup();
        let mut ephemeral = Vec::new();
        for (path, node) in &findings.ephemeral {
            let place = place(block, path);
            if is_meta(path) || (entry.kind != Kind::Ephemeral && !place.write_only) {
                let summary = format!("{}: an ephemeral value would be stored here", place_text(&entry.address, path));
                let help = "ephemeral values go to provider configurations, other ephemerals and write-only attributes";
                let span = self.evaluation.value_span(*node).unwrap_or(entry.span);
                errors.push(Diagnostic::error("specification.ephemeral", summary).with_path(entry.address.to_string()).at(span, "").with_help(help));
            }
            ephemeral.push(place.path);
        }
        ephemeral.sort();
        ephemeral.dedup();
        (sensitive, ephemeral)
    }

    /// Whether a resource exists, and how it is called, is seen by everybody.
    fn hidden_presence(&self, entry: &Entry, sensitive: bool) -> Diagnostic {
        let what = if sensitive { "a sensitive value" } else { "an ephemeral value" };
        // The address itself may be the secret.
        let summary = format!("the address of a {} or its presence is made from {what}", entry.type_name);
        let help = "addresses are shown and stored: let labels and guards around resources depend on other values";
        Diagnostic::error("specification.presence", summary).at(entry.span, "").with_help(help)
    }

    fn open_body(&self, entry: &Entry, node: pravo_cue::Node) -> Diagnostic {
        let openings = self.evaluation.openings(node);
        let asks: Vec<Ask> = openings.iter().flat_map(|opening| opening.asks.clone()).collect();
        let what = self.unknown_text(&asks);
        let summary = format!("which attributes {} has must be known when planning, but it depends on {what}", entry.address);
        let help = "let an attribute be null where it is not set, in place of leaving it out: x: [if c {1}, null][0]";
        let at = openings.first().map_or(entry.span, |opening| opening.at);
        Diagnostic::error("specification.presence", summary).with_path(entry.address.to_string()).at(at, "").with_help(help)
    }

    fn group_is_open(&self, entry: &Entry) -> bool {
        entry.group.and_then(|group| self.registry.groups.get(group as usize)).is_some_and(|group| group.moved.is_none())
    }

    /// The move of a group, brought to a resource below it; its own wins.
    fn with_group_move(&self, entry: &Entry, mut meta: Meta) -> Meta {
        let group = entry.group.and_then(|group| self.registry.groups.get(group as usize));
        if meta.from.is_none()
            && let Some(group) = group
            && let Some(Some(moved)) = &group.moved
            && let Some(from) = entry.address.rebase(&group.address, &moved.from)
        {
            let instance = self.registry.instance(entry.instance).and_then(|instance| instance.address.rebase(&group.address, &moved.from));
            meta.from = Some(Move { from, instance, ..moved.clone() });
        }
        if entry.kind == Kind::Ephemeral {
            meta.from = None;
        }
        meta
    }

    /// What the `$from` of a group says; `None` outside where it is not evaluated yet.
    pub(super) fn group_move(&self, group: &GroupEntry) -> Result<Option<Option<Move>>, Vec<Diagnostic>> {
        match self.evaluation.state(group.from) {
            State::Waiting(_) => return Ok(None),
            State::Failed { .. } => return Err(self.evaluation.failures(group.from)),
            _ => {}
        }
        let part = self.evaluation.value(group.from);
        let from = plain(&part);
        let findings = Findings { fields: vec![("$from".to_owned(), part)], ..Findings::default() };
        let positions = BodyPositions { conversation: self, findings: &findings, span: self.nowhere };
        if self.demand == Demand::Nothing && from.first_unknown().is_some() {
            return Ok(Some(None));
        }
        group_from(&group.address, &from, &positions).map(Some)
    }
}

/// Where an attribute takes any type, bytes become Base64 text, as in CUE's JSON.
fn encode_bytes(level: Level<'_>, part: &mut Part) {
    match &mut part.value {
        PartValue::Bytes(bytes) if matches!(level, Level::Type(pravo_model::Type::Dynamic)) => {
            part.value = PartValue::String(BASE64_STANDARD.encode(bytes))
        }
        PartValue::List(elements) => elements.iter_mut().enumerate().for_each(|(index, part)| encode_bytes(level.element(index), part)),
        PartValue::Struct(fields) => fields.iter_mut().for_each(|(name, part)| encode_bytes(level.field(name), part)),
        _ => {}
    }
}

fn is_meta(path: &RawPath) -> bool {
    matches!(path.first(), Some(RawStep::Field(name)) if name.starts_with('$'))
}

struct BodyPositions<'c> {
    conversation: &'c Conversation,
    findings: &'c Findings,
    span: Span,
}

impl Positions for BodyPositions<'_> {
    fn span(&self, path: &[RawStep]) -> Span {
        self.conversation.span_of(self.findings, path).unwrap_or(self.span)
    }

    fn unknown(&self, path: &[RawStep]) -> String {
        let Some(part) = self.findings.part(path) else { return self.conversation.unknown_text(&[]) };
        let evaluation = &self.conversation.evaluation;
        let asks = evaluation.trace(part.node).asks.into_iter().flat_map(|asks| evaluation.questions(asks));
        self.conversation.unknown_text(&asks.collect::<Vec<_>>())
    }
}
