//! Evaluates the expressions of a node whose references are all finished.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::HashMap;

use pravo_diag::{Diagnostic, FileId, SourceMap, codes};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::{Expression, Reference};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Marks, Name, Value};
use pravo_model::front_end::Event;
use pravo_model::front_end::Purpose;

use super::attributes::check_repetition;
use super::functions::Call;
use super::graph::{NodeId, NodeItem, NodeResult, NodeStop};
use super::host::ModuleHost;
use super::modules::{ModuleId, ModuleInstance};
use super::validation::unknown_variable;
use super::{Mount, Setup, Turn, declared, references};

/// What an evaluation and its calls of provider functions have left behind.
#[derive(Default)]
pub(super) struct CallLog {
    /// Calls without a result. The evaluation has used unknown values for them, so it has to be
    /// repeated.
    pub(super) unanswered: RefCell<Vec<Call>>,
    /// The marked parts of all arguments.
    pub(super) secrets: RefCell<Vec<pravo_model::Value>>,
    pub(super) has_failed: Cell<bool>,
    /// A limit that an argument has exceeded, which `try` must not hide.
    pub(super) limit: Cell<Option<Diagnostic>>,
    pub(super) warnings: RefCell<Vec<Diagnostic>>,
}

/// The names that an expression can use at one place in a module instance.
#[derive(Clone)]
pub(super) struct ModuleScope<'a> {
    pub(super) mount: &'a Mount,
    pub(super) evaluator: &'a Evaluator<'a>,
    pub(super) calls: &'a CallLog,
    module: ModuleId,
    /// `count`, `each`, `self` and the iterators of dynamic blocks, the innermost last.
    bindings: Vec<(Name, Value)>,
    /// The variable whose validations are being evaluated. Validations read each variable's value
    /// before its own validations.
    validated: Option<Name>,
    /// Whether this is the content of a `dynamic` block whose collection is unknown. As in
    /// Terraform, only its names and references are checked.
    pub(super) is_template: bool,
}

impl<'a> ModuleScope<'a> {
    pub(super) fn new(
        mount: &'a Mount,
        evaluator: &'a Evaluator<'a>,
        calls: &'a CallLog,
        module: ModuleId,
    ) -> Self {
        Self {
            mount,
            evaluator,
            calls,
            module,
            bindings: Vec::new(),
            validated: None,
            is_template: false,
        }
    }

    pub(super) fn value(&self, expression: &Expression) -> Result<Value, Diagnostic> {
        self.evaluator.evaluate(expression, self)
    }

    pub(super) fn with(&self, bindings: impl IntoIterator<Item = (Name, Value)>) -> Self {
        Self {
            bindings: self.bindings.iter().cloned().chain(bindings).collect(),
            ..self.clone()
        }
    }

    pub(super) fn for_validation_of(&self, variable: &Name) -> Self {
        Self {
            validated: Some(variable.clone()),
            ..self.clone()
        }
    }

    pub(super) fn module_id(&self) -> ModuleId {
        self.module
    }

    pub(super) fn module(&self) -> &ModuleInstance {
        self.mount.modules.get(self.module)
    }

    /// The node of an item in this module instance.
    pub(super) fn find(&self, item: NodeItem) -> Option<NodeId> {
        self.mount.graph.find(self.module, item)
    }
}

/// Resolves a reference that starts with `path`, `terraform` or `tofu`, for the module in
/// `directory`.
pub(super) fn built_in(
    setup: &Setup,
    purpose: &Purpose,
    directory: &str,
    reference: &Reference<'_>,
) -> Result<Value, Diagnostic> {
    let error = |summary: String| {
        Diagnostic::error(codes::TERRAFORM_REFERENCE, summary).at(reference.span, "")
    };
    match (reference.root, reference.name(0).unwrap_or_default()) {
        ("path", "module") => Ok(Value::string(directory)),
        ("path", "root") if setup.address.is_none() => Ok(Value::string(&setup.tree.path)),
        ("path", "root") => Ok(Value::string(".")),
        ("path", "cwd") => setup
            .started_in
            .clone()
            .map_or_else(|| setup.files.working_directory(), Ok)
            .map(Value::string)
            .map_err(|_| error("the working directory is not known".into())),
        ("path", _) => Err(error("`path` has only `module`, `root` and `cwd`".into())),
        (_, "workspace") => setup.workspace.as_ref().map(Value::string).ok_or_else(|| {
            error("the module reads `terraform.workspace`, but this root has no workspaces".into())
                .with_help("set $workspace in the call")
        }),
        (_, "applying") => Ok(Value::from(purpose.is_apply).marked(Marks::EPHEMERAL)),
        (root, _) => Err(error(format!(
            "`{root}` has only `workspace` and `applying`"
        ))),
    }
}

impl Scope for ModuleScope<'_> {
    /// Returns the value that a reference starts with, and how many of its steps that has used up,
    /// such as 1 for `var.name` and 0 for `each`. Local bindings hide all other names. This never
    /// waits: the caller must already have waited for the nodes that the expression refers to.
    fn resolve(&self, reference: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        if let Some((_, value)) = self
            .bindings
            .iter()
            .rev()
            .find(|(name, _)| **name == *reference.root)
        {
            if self.mount.setup.is_validation {
                check_repetition(reference)?;
            }
            return Ok((value.clone(), 0));
        }

        if matches!(reference.root, "path" | "terraform" | "tofu") {
            if self.mount.validation.is_standalone
                && reference.root != "path"
                && reference.name(0) == Some("workspace")
            {
                return Ok((Value::unknown(Type::String), 1));
            }
            let setup = &self.mount.setup;
            let directory = &self.module().tree.path;
            return Ok((built_in(setup, &setup.purpose, directory, reference)?, 1));
        }
        if let Some(test) = &self.module().tree.test
            && reference.root == "run"
        {
            return Ok((test.earlier_outputs(), 0));
        }

        let (item, steps) =
            match references::referenced_item(&self.module().tree.module, reference)? {
                (NodeItem::ValidVariable(name), steps) if self.validated.is_some() => {
                    (NodeItem::Variable(name), steps)
                }
                found => found,
            };
        let module = &self.module().tree.module;
        if self.mount.setup.is_validation || self.mount.test().is_some() {
            self.mount.check_attributes(module, reference)?;
        }

        // A validation checks the code for any value of a variable, except in the variable's own
        // validations.
        if self.mount.setup.is_validation
            && let NodeItem::Variable(name) | NodeItem::ValidVariable(name) = &item
            && self.validated.as_ref() != Some(name)
        {
            return Ok((unknown_variable(declared(&module.variables, name)?), steps));
        }

        match self.find(item).and_then(|id| self.mount.graph.result(id)) {
            Some(result) => Ok((result.value.clone(), steps)),
            None => Err(Diagnostic::error(
                codes::TERRAFORM_REFERENCE,
                "this cannot be referred to here",
            )
            .at(reference.span, "")),
        }
    }

    fn mistake(&self, reference: &Reference<'_>) -> Option<Diagnostic> {
        // A mistake must not keep anybody from looking at the objects, or from destroying them.
        if !self.mount.provisions() {
            return None;
        }
        let error = if self
            .bindings
            .iter()
            .any(|(name, _)| **name == *reference.root)
        {
            check_repetition(reference).err()?
        } else {
            self.mount
                .check_attributes(&self.module().tree.module, reference)
                .err()?
        };
        Some(error.with_detail(
            "As in Terraform, `try` and `can` do not catch this, because it can never succeed.",
        ))
    }

    fn call(&self, name: &str, arguments: &[Value]) -> Option<Result<Value, String>> {
        self.provider_function(name, arguments)
    }
}

impl Mount {
    pub(super) fn host<'a>(
        &'a self,
        module: ModuleId,
        sources: &'a mut SourceMap,
        templates: HashMap<String, FileId>,
    ) -> ModuleHost<'a> {
        ModuleHost {
            files: &self.setup.files,
            current: OnceCell::new(),
            memory: &self.setup.memory,
            purpose: (self.console.as_ref()).map_or(&self.setup.purpose, |one| &one.purpose),
            download: self.modules.get(module).tree.download.as_deref(),
            generation: self.arrivals,
            sources: RefCell::new(sources),
            templates: templates.into(),
        }
    }

    /// Runs `work` in a module instance. If that calls provider functions whose results are
    /// missing, the node waits for them.
    ///
    /// `work` sees unknown values for such calls, so its result and its warnings are dropped, even
    /// if the result is an error. The node runs again from the start once the engine has answered,
    /// so `work` must be safe to repeat.
    pub(super) fn evaluate<T>(
        &mut self,
        id: NodeId,
        module: ModuleId,
        turn: &mut Turn<'_>,
        work: impl FnOnce(&ModuleScope<'_>) -> Result<T, Diagnostic>,
    ) -> NodeResult<T> {
        let templates = std::mem::take(&mut self.templates);
        let calls = CallLog::default();
        let host = self.host(module, turn.sources, templates);
        let evaluator = Evaluator::new(
            &host,
            Limits {
                work: self.work_limit(),
                ..self.setup.limits
            },
        )
        .after(self.usage.work, turn.errors.len())
        .with_memo(&self.memo)
        .with_patterns(self.patterns.clone());
        let result = work(&ModuleScope::new(self, &evaluator, &calls, module));
        let spent = evaluator.work();
        self.templates = host.templates.into_inner();
        self.graph.add_work(id, spent - self.usage.work);
        self.usage.work = spent;

        if calls.has_failed.get() {
            self.graph.note_failure(id);
        }
        if let Some(limit) = calls.limit.take() {
            return Err(limit.into());
        }
        let unanswered = calls.unanswered.into_inner();
        if unanswered.is_empty() {
            for warning in calls.warnings.into_inner() {
                self.report(warning, turn);
            }
            return Ok(result?);
        }
        let secrets = calls.secrets.into_inner();
        turn.events
            .extend(secrets.into_iter().map(Event::SecretArgument));
        self.await_calls(id, unanswered, turn);
        Err(NodeStop::Waiting)
    }
}
