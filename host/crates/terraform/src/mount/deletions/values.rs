//! Follows the references of a `count`, a `for_each` or an `enabled` to the variables and local
//! values behind it.

use std::collections::HashSet;

use pravo_diag::{SourceMap, Span};
use pravo_hcl::syntax::{Expression, Reference};
use pravo_hcl::value::{Name, Value};
use pravo_model::deletion_reasons::{CodePlace, ReasonChain, ReasonStep, StepKind};

use super::operands::{deciding_references, loop_of};
use crate::address::Quoted;
use crate::config::Repetition;
use crate::mount::Mount;
use crate::mount::graph::NodeItem;
use crate::mount::modules::ModuleId;
use crate::mount::references::referenced_item;

const MOST_STEPS: usize = 24;
const MAXIMUM_DEPTH: u8 = 12;

/// Longer strings are only called a string, and longer code is only named by its place.
const LONGEST_STRING: usize = 80;

/// Writes the steps that explain the deletion of one resource, and keeps secrets out of them.
pub(super) struct ChainWriter<'a> {
    mount: &'a Mount,
    sources: &'a SourceMap,
    is_secret: &'a dyn Fn(&str) -> bool,
    chain: ReasonChain,
    depth: u8,
    /// The references that already have a step, each with its module instance.
    described: HashSet<(ModuleId, String)>,
    /// Set below an expression that reads a secret, since its other operands may equal the secret.
    hides_values: bool,
}

/// Where an expression is evaluated.
#[derive(Clone, Copy)]
pub(super) struct ExpressionContext {
    module: ModuleId,
    /// For an argument of a call, the instance that it is passed to, which decides `each` and
    /// `count`.
    called: Option<ModuleId>,
}

impl ExpressionContext {
    pub(super) fn of(module: ModuleId) -> Self {
        Self {
            module,
            called: None,
        }
    }
}

/// What a reference has read.
struct ReadValue<'a> {
    /// The reference as far as it consists of names: `var.config.backups`.
    name: String,
    /// `None` for `each` and `count`.
    item: Option<NodeItem>,
    value: Option<&'a Value>,
    is_secret: bool,
    /// Whether the value depends on a resource. Such strings are not shown, because a provider does
    /// not mark every secret that it reads.
    is_from_provider: bool,
}

/// Where the value of a reference comes from.
#[derive(Default)]
struct Definition<'a> {
    spans: Vec<Span>,
    is_default: bool,
    expression: Option<(ExpressionContext, &'a Expression)>,
}

impl<'a> ChainWriter<'a> {
    pub(super) fn new(
        mount: &'a Mount,
        sources: &'a SourceMap,
        is_secret: &'a dyn Fn(&str) -> bool,
    ) -> Self {
        Self {
            mount,
            sources,
            is_secret,
            chain: ReasonChain::default(),
            depth: 0,
            described: HashSet::new(),
            hides_values: false,
        }
    }

    pub(super) fn finish(self) -> ReasonChain {
        self.chain
    }

    pub(super) fn place(&self, span: Span) -> String {
        CodePlace::of(self.sources, span)
            .map_or_else(|| "an unknown place".to_owned(), |place| place.to_string())
    }

    fn step(&self, kind: StepKind, text: String, spans: &[Span]) -> ReasonStep {
        let places = spans
            .iter()
            .filter_map(|span| CodePlace::of(self.sources, *span));
        ReasonStep {
            depth: self.depth,
            kind,
            text,
            places: places.collect(),
        }
    }

    pub(super) fn add(&mut self, kind: StepKind, text: String, spans: &[Span]) {
        self.chain.push(self.step(kind, text, spans), None);
    }

    pub(super) fn add_with_key(&mut self, text: String, key: String, span: Span) {
        let step = self.step(StepKind::Loop, text, &[span]);
        self.chain.push(step, Some(key));
    }

    /// Adds steps for the references that decide an expression, below the last step.
    pub(super) fn explain_expression(&mut self, scope: ExpressionContext, expression: &Expression) {
        if self.depth >= MAXIMUM_DEPTH {
            return;
        }
        let hid_values = self.hides_values;
        let reads_secret = expression
            .references()
            .iter()
            .filter_map(|reference| self.read(scope, reference))
            .any(|read| read.is_secret);
        self.hides_values |= reads_secret;

        let lookup = |reference: &Reference<'_>| self.public_value(scope, reference);
        let reads: Vec<ReadValue<'a>> = deciding_references(expression, &lookup, 0)
            .iter()
            .filter_map(|reference| self.read(scope, reference))
            .collect();

        self.depth += 1;
        for read in reads {
            if self.chain.len() < MOST_STEPS
                && self.described.insert((scope.module, read.name.clone()))
            {
                self.describe(scope, &read);
            }
        }
        self.describe_filter(scope, expression);
        self.depth -= 1;
        self.hides_values = hid_values;
    }

    /// Names the `if` of a `for`. Its outcome for each element is no longer known.
    fn describe_filter(&mut self, scope: ExpressionContext, expression: &Expression) {
        let Some(condition) = loop_of(expression).and_then(|found| found.condition.as_ref()) else {
            return;
        };
        if self.chain.len() >= MOST_STEPS {
            return;
        }

        let has_secret_part = expression
            .references()
            .iter()
            .filter_map(|reference| self.read(scope, reference)?.value)
            .any(|value| value.all_marks().any());
        let place = self.place(condition.span);
        let text = match self.quote(condition.span) {
            Some(quoted) if !has_secret_part => {
                format!("the `if` at {place} keeps only the elements for which {quoted} is true")
            }
            _ => format!("the `if` at {place} decides which elements are kept"),
        };
        self.add(StepKind::Condition, text, &[condition.span]);
    }

    /// Code in backticks, if it is short and has no secret in it.
    fn quote(&self, span: Span) -> Option<String> {
        let source = self.sources.get(span.file)?;
        let text = source.text().get(span.start as usize..span.end as usize)?;
        let mut strings = text.split(['"', '\\']).skip(1);
        if self.hides_values
            || text.len() > LONGEST_STRING
            || text.contains('\n')
            || strings.any(|piece| !piece.is_empty() && (self.is_secret)(piece))
        {
            return None;
        }
        Some(format!("`{text}`"))
    }

    /// The value of a reference that consists of names. Returns `None` below an expression that
    /// reads a secret, since the choice of the operands that are shown would give the secret away.
    fn public_value(&self, scope: ExpressionContext, reference: &Reference<'_>) -> Option<Value> {
        if self.hides_values || reference.steps.iter().any(|step| step.name().is_none()) {
            return None;
        }
        self.read(scope, reference)?.value.cloned()
    }

    /// Looks up what `reference` has evaluated to, as far as its steps are names.
    fn read(&self, scope: ExpressionContext, reference: &Reference<'_>) -> Option<ReadValue<'a>> {
        let mount = self.mount;
        let (item, own_steps, whole, trace) = if matches!(reference.root, "each" | "count") {
            let instance = mount.modules.get(scope.called?);
            let (_, bound) = instance.caller.as_ref()?.repeat.binding.as_ref()?;
            (None, 0, bound, &instance.trace)
        } else {
            let declarations = &mount.modules.get(scope.module).tree.module;
            let (item, own_steps) = referenced_item(declarations, reference).ok()?;
            let node = mount.graph.find(scope.module, item.clone())?;
            let result = mount.graph.result(node)?;
            (Some(item), own_steps, &result.value, &result.trace)
        };

        let names: Vec<&str> = reference
            .steps
            .iter()
            .map_while(|step| step.name())
            .collect();
        let mut value = Some(whole);
        let mut is_secret = false;
        for name in names.iter().skip(own_steps) {
            is_secret |= value.is_some_and(|whole| whole.marks().any());
            value = value.and_then(|whole| whole.as_mapping()?.get(*name));
        }
        is_secret |= value.is_some_and(|part| part.marks().any());

        Some(ReadValue {
            name: [&[reference.root], names.as_slice()].concat().join("."),
            item,
            value,
            is_secret,
            is_from_provider: !trace.resources.is_empty(),
        })
    }

    /// Adds a step with the value that a reference has read, followed by steps for the expression
    /// that defines it.
    fn describe(&mut self, scope: ExpressionContext, read: &ReadValue<'_>) {
        let definition = match &read.item {
            Some(item) => self.definition_of(scope.module, item),
            None => self.repetition_of_call(scope),
        };
        let definition = definition.unwrap_or_default();
        let places: Vec<String> = definition
            .spans
            .iter()
            .map(|span| self.place(*span))
            .collect();
        let at = if places.is_empty() {
            String::new()
        } else {
            format!(" ({})", places.join(", "))
        };

        let name = &read.name;
        let value = self.shown(read);
        if definition.is_default {
            let text = format!("`{name}` has its default, {value}{at}");
            self.add(StepKind::Default, text, &definition.spans);
        } else {
            let text = format!("`{name}` is {value}{at}");
            self.add(StepKind::Value, text, &definition.spans);
        }

        // The operands of a secret would give it away.
        let has_secret_part = read.value.is_some_and(|value| value.all_marks().any());
        if let Some((scope, expression)) = definition.expression
            && !read.is_secret
            && !has_secret_part
        {
            self.explain_expression(scope, expression);
        }
    }

    /// The `for_each` or the `count` that gives an argument of a call its `each` or its `count`.
    fn repetition_of_call(&self, scope: ExpressionContext) -> Option<Definition<'a>> {
        let mount = self.mount;
        let caller = mount.modules.get(scope.called?).caller.as_ref()?;
        let (Repetition::ForEach(source) | Repetition::Count(source)) = &caller.call.repetition
        else {
            return None;
        };
        Some(Definition {
            spans: vec![source.span],
            is_default: false,
            expression: Some((ExpressionContext::of(caller.module), &**source)),
        })
    }

    fn definition_of(&self, module: ModuleId, item: &NodeItem) -> Option<Definition<'a>> {
        let mount = self.mount;
        let declarations = &mount.modules.get(module).tree.module;
        let at = |span: Span| Definition {
            spans: vec![span],
            ..Definition::default()
        };
        let computed = |module, expression: &'a Expression| Definition {
            expression: Some((ExpressionContext::of(module), expression)),
            ..at(expression.span)
        };

        Some(match item {
            NodeItem::Variable(name) | NodeItem::ValidVariable(name) => {
                self.definition_of_variable(module, name)?
            }
            NodeItem::Local(name) => computed(module, &declarations.locals.get(name)?.value),
            NodeItem::CallOutputs(call, output) => {
                let called = mount.called_instance(module, call, None);
                match called.zip(output.as_ref()) {
                    Some((called, output)) => {
                        let outputs = &mount.modules.get(called).tree.module.outputs;
                        computed(called, &outputs.get(output)?.value)
                    }
                    None => at(declarations.calls.get(call)?.span),
                }
            }
            NodeItem::Objects(name) => at(declarations.resources.get(name)?.span),
            _ => return None,
        })
    }

    /// Where the variable `name` of a module instance gets its value: from an input, from an
    /// argument of the call, or from its default.
    fn definition_of_variable(&self, module: ModuleId, name: &Name) -> Option<Definition<'a>> {
        let mount = self.mount;
        let instance = mount.modules.get(module);
        let declared = instance.tree.module.variables.get(name)?.span;

        let Some(caller) = &instance.caller else {
            let input = mount.inputs.get(name);
            let mut spans: Vec<Span> = input.and_then(|(_, span)| *span).into_iter().collect();
            spans.retain(|span| self.is_in_file(*span));
            spans.push(declared);
            return Some(Definition {
                spans,
                is_default: input.is_none(),
                expression: None,
            });
        };
        let scope = ExpressionContext {
            module: caller.module,
            called: Some(module),
        };
        Some(match caller.call.arguments.get(name) {
            Some(argument) => Definition {
                spans: vec![argument.value.span],
                is_default: false,
                expression: Some((scope, &argument.value)),
            },
            None => Definition {
                spans: vec![declared, caller.call.span],
                is_default: true,
                expression: None,
            },
        })
    }

    /// Whether a span is in a file, and not in a value from the command line or the environment.
    fn is_in_file(&self, span: Span) -> bool {
        let source = self.sources.get(span.file);
        let extension = source.and_then(|source| source.path().extension()?.to_str());
        matches!(extension, Some("tfvars" | "json" | "cue" | "hcl"))
    }

    /// Describes a value for a reason chain, without revealing a secret.
    fn shown(&self, read: &ReadValue<'_>) -> String {
        let value = match read.value {
            _ if read.is_secret || self.hides_values => return "hidden".to_owned(),
            Some(value) if value.is_known() => value,
            _ => return "not known".to_owned(),
        };

        let members = value
            .as_sequence()
            .map(<[Value]>::len)
            .or_else(|| value.as_mapping().map(|entries| entries.len()));
        match members {
            Some(0) => return "empty".to_owned(),
            Some(1) => return "a collection of 1 element".to_owned(),
            Some(count) => return format!("a collection of {count} elements"),
            None => {}
        }

        let number = value.as_number().map(ToString::to_string);
        match (number.as_deref().or(value.as_str()), value.as_bool()) {
            (None, Some(truth)) => truth.to_string(),
            (None, None) => "null".to_owned(),
            (Some(text), _) if !text.is_empty() && (self.is_secret)(text) => "hidden".to_owned(),
            (Some(text), _) if number.is_some() => text.to_owned(),
            (Some(_), _) if read.is_from_provider => "a string from a provider".to_owned(),
            (Some(text), _) if text.len() > LONGEST_STRING => "a long string".to_owned(),
            (Some(text), _) => Quoted(text).to_string(),
        }
    }
}
