//! Evaluates the `source` and `version` of calls, before there is a plan.
//!
//! They may use variables, local values and `path.module`. Everything else is unknown, so a local
//! value may mix both kinds as long as only known parts are used.
//!
//! Each call of a module has two scopes. One knows only the variables that have `const = true`, as
//! in Terraform. The other is for [`early`](super::early) evaluation as in OpenTofu, and fetches any
//! variable when an expression needs it.

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::eval::{Evaluator, Scope};
use pravo_hcl::syntax::{Expression, Reference};
use pravo_hcl::types::Type;
use pravo_hcl::value::{Marks, Name, Value};

use super::Origin;
use crate::config::{Call, Condition, Module, Variable};
use crate::mount::label;

/// The values that a module's constant variables are given, each with the place where it is
/// written.
pub(super) type ConstantArguments = BTreeMap<Name, (Value, Span)>;

/// A scope from which those of the called modules fetch their variables.
pub(super) type SharedScope = Rc<RefCell<ConstantScope>>;

/// Where a scope for early evaluation fetches its variables.
#[derive(Clone)]
pub(super) enum EarlyInputs {
    /// From the values that whoever runs the project has given.
    Operator(Rc<OnceCell<ConstantArguments>>),
    /// From the arguments of a call, which are evaluated in the caller's scope.
    Call(SharedScope, Arc<Call>),
    /// Nowhere: CUE calls the module, and its inputs are not known yet.
    Unknown,
}

/// What is known in one call of a module while the tree is read.
#[derive(Clone)]
pub(super) struct ConstantScope {
    module: Arc<Module>,
    /// `path.module`.
    path: Value,
    /// The constant variables that have a value.
    variables: BTreeMap<Name, Value>,
    /// The constant variables that have been used.
    used: RefCell<BTreeMap<Name, Value>>,
    /// The local values that have been needed so far.
    locals: HashMap<Name, Value>,
    /// `None` if only constant variables may be used.
    early_inputs: Option<EarlyInputs>,
    /// The project's variables that were fetched for this scope or a called module, and have no
    /// value.
    unset: Vec<Arc<Variable>>,
}

impl Call {
    /// Whether its source or version refers to anything.
    pub(super) fn is_variable(&self) -> bool {
        let mut expressions = self.version.iter().chain([&self.source]);
        expressions.any(|expression| !expression.references().is_empty())
    }
}

pub(super) fn constant_variables(module: &Module) -> impl Iterator<Item = &Arc<Variable>> {
    module
        .variables
        .values()
        .filter(|variable| variable.is_constant)
}

impl ConstantScope {
    /// Creates the scope of one call of `module`, whose `path.module` is `path`. A constant
    /// variable that gets no value, or a null that it does not allow, takes its default. If it has
    /// none, that is an error only once the variable is used.
    pub(super) fn new(
        module: Arc<Module>,
        path: &str,
        mut given: ConstantArguments,
        evaluator: &Evaluator<'_>,
    ) -> Result<Self, Diagnostic> {
        let mut variables = BTreeMap::new();
        for variable in constant_variables(&module) {
            let value = value_of(variable, given.remove(&variable.name), evaluator)?;
            variables.extend(value.map(|value| (variable.name.clone(), value)));
        }
        let known = Self {
            module,
            path: Value::string(path),
            variables,
            used: RefCell::default(),
            locals: HashMap::new(),
            early_inputs: None,
            unset: Vec::new(),
        };
        // Validate a copy, so that the variables which only validations read do not count as used.
        known.clone().validate(evaluator)?;
        Ok(known)
    }

    /// Creates a scope that can use all variables of `module`.
    pub(super) fn early(module: Arc<Module>, path: &str, inputs: EarlyInputs) -> Self {
        Self {
            module,
            path: Value::string(path),
            variables: BTreeMap::new(),
            used: RefCell::default(),
            locals: HashMap::new(),
            early_inputs: Some(inputs),
            unset: Vec::new(),
        }
    }

    /// Keeps a value that its variable rejects from choosing a module. A validation that cannot be
    /// evaluated yet is left to the plan, which checks all of them.
    fn validate(mut self, evaluator: &Evaluator<'_>) -> Result<(), Diagnostic> {
        constant_variables(&self.module.clone())
            .try_for_each(|variable| self.validate_variable(variable, evaluator))
    }

    fn validate_variable(
        &mut self,
        variable: &Variable,
        evaluator: &Evaluator<'_>,
    ) -> Result<(), Diagnostic> {
        for Condition { condition, message } in &variable.validations {
            let mut evaluate = |expression: &Expression, ty| {
                let value = self.evaluate(expression, evaluator).ok()?;
                evaluator.convert(&value, ty, expression.span).ok()
            };
            if evaluate(condition, &Type::Bool).and_then(|holds| holds.as_bool()) != Some(false) {
                continue;
            }
            let message = evaluate(message, &Type::String).filter(|text| !text.marks().any());
            let detail = message.as_ref().and_then(Value::as_str).unwrap_or_default();
            let summary = format!("the value of var.{} is not valid", variable.name);
            return Err(Diagnostic::error("terraform.condition", summary)
                .at(condition.span, "")
                .with_detail(detail.trim()));
        }
        Ok(())
    }

    /// Evaluates the `source` and the `version` of a call.
    pub(super) fn origin(
        &mut self,
        call: &Call,
        evaluator: &Evaluator<'_>,
    ) -> Result<Origin, Diagnostic> {
        let mut text = |expression: &Expression, what| {
            let value = self.constant(expression, what, evaluator)?;
            let text = evaluator.convert(&value, &Type::String, expression.span)?;
            Ok::<_, Diagnostic>(text.as_str().map(str::to_owned))
        };
        let source = text(&call.source, "the source of a module")?
            .filter(|source| !source.is_empty())
            .ok_or_else(|| {
                invalid(
                    "the source of a module cannot be null or empty",
                    call.source.span,
                )
            })?;
        let version = match &call.version {
            Some(version) => text(version, "the version of a module")?,
            None => None,
        };
        Ok(Origin { source, version })
    }

    /// What a call passes to the constant variables of the module that it calls.
    pub(super) fn arguments(
        &mut self,
        call: &Call,
        called: &Module,
        evaluator: &Evaluator<'_>,
    ) -> Result<ConstantArguments, Diagnostic> {
        let mut given = ConstantArguments::new();
        for Variable { name, .. } in constant_variables(called).map(|variable| &**variable) {
            if let Some(argument) = call.arguments.get(name) {
                let what = format!("the value of the constant variable `{name}`");
                let value = self.constant(&argument.value, &what, evaluator)?;
                given.insert(name.clone(), (value, argument.value.span));
            }
        }
        Ok(given)
    }

    /// The variables that sources, versions and arguments have used.
    pub(super) fn used(&self) -> BTreeMap<Name, Value> {
        self.used.borrow().clone()
    }

    /// Evaluates an expression whose value must be known, and must not be secret. `what` describes
    /// the value in errors.
    pub(super) fn constant(
        &mut self,
        expression: &Expression,
        what: &str,
        evaluator: &Evaluator<'_>,
    ) -> Result<Value, Diagnostic> {
        let value = self.known(expression, what, evaluator)?;
        if value.all_marks().any() {
            return Err(invalid(format!("{what} cannot be secret"), expression.span)
                .with_help("it is shown and stored; supply credentials through the environment"));
        }
        Ok(value)
    }

    /// Like [`Self::constant`], but the value may be secret.
    pub(super) fn known(
        &mut self,
        expression: &Expression,
        what: &str,
        evaluator: &Evaluator<'_>,
    ) -> Result<Value, Diagnostic> {
        let value = self.evaluate(expression, evaluator)?;
        if value.is_wholly_known() {
            return Ok(value);
        }

        let unknown = expression.references().into_iter().find(|reference| {
            self.resolve(reference)
                .is_ok_and(|(value, _)| !value.is_wholly_known())
        });
        let span = unknown.map_or(expression.span, |reference| reference.span);
        if let Some(variable) = self.unset.last() {
            return Err(unset_error(
                variable,
                &format!("is needed for {what}"),
                span,
            ));
        }
        let help = match self.early_inputs {
            Some(EarlyInputs::Operator(_) | EarlyInputs::Call(..)) => {
                "it can use only variables and local values that depend on no resource, `count` or \
                 `each`"
            }
            Some(EarlyInputs::Unknown) | None => {
                "it can use only variables that have `const = true`, and local values made from them"
            }
        };
        Err(invalid(format!("{what} must be known before the plan"), span).with_help(help))
    }

    /// In a scope for early evaluation, gives values to the variables that `expression` refers to.
    fn fetch_variables(
        &mut self,
        expression: &Expression,
        evaluator: &Evaluator<'_>,
    ) -> Result<(), Diagnostic> {
        let Some(inputs) = self.early_inputs.clone() else {
            return Ok(());
        };
        let module = self.module.clone();
        let references = expression.references();
        let variables = references
            .iter()
            .filter(|reference| reference.root == "var")
            .filter_map(|reference| module.variables.get(name_in(reference)?));

        for variable in variables {
            if self.variables.contains_key(&variable.name) {
                continue;
            }
            let value = self.fetch(variable, &inputs, evaluator)?.marked(Marks {
                concealed: false,
                sensitive: variable.sensitive,
                ephemeral: variable.ephemeral,
            });
            self.variables.insert(variable.name.clone(), value);
            if let Err(error) = self.validate_variable(variable, evaluator) {
                self.variables.remove(&variable.name);
                return Err(error);
            }
        }
        Ok(())
    }

    /// The value of a variable, which is unknown if only the plan can tell.
    fn fetch(
        &mut self,
        variable: &Arc<Variable>,
        inputs: &EarlyInputs,
        evaluator: &Evaluator<'_>,
    ) -> Result<Value, Diagnostic> {
        let given = match inputs {
            EarlyInputs::Operator(values) => values
                .get()
                .and_then(|values| values.get(&variable.name).cloned()),
            EarlyInputs::Call(caller, call) => call.arguments.get(&variable.name).map(|argument| {
                // An argument that reads a file, for example, fails here but not in the plan.
                let mut caller = caller.borrow_mut();
                let value = caller.evaluate(&argument.value, evaluator);
                self.unset.extend(caller.unset.iter().cloned());
                let value = value.unwrap_or_else(|_| Value::untyped());
                (value, argument.value.span)
            }),
            EarlyInputs::Unknown if variable.is_constant => None,
            EarlyInputs::Unknown => return Ok(Value::untyped()),
        };

        let value = value_of(variable, given, evaluator)?;
        Ok(value.unwrap_or_else(|| {
            self.unset.push(variable.clone());
            Value::untyped()
        }))
    }

    /// Evaluates `expression`, after the local values that it needs. Uses no recursion for those.
    fn evaluate(
        &mut self,
        expression: &Expression,
        evaluator: &Evaluator<'_>,
    ) -> Result<Value, Diagnostic> {
        let module = self.module.clone();
        let needed_by = |expression: &Expression| {
            let references = expression.references();
            let locals = references
                .iter()
                .filter(|reference| reference.root == "local")
                .filter_map(|reference| module.locals.get(name_in(reference)?));
            locals.map(|local| (local, false)).collect::<Vec<_>>()
        };

        // Each local value is visited twice: first to queue the local values that it needs, and
        // then, with `is_ready`, to evaluate it.
        let mut pending = needed_by(expression);
        let mut started = HashSet::new();
        while let Some((local, is_ready)) = pending.pop() {
            let name = &local.name.text;
            if is_ready {
                self.fetch_variables(&local.value, evaluator)?;
                let value = evaluator.evaluate(&local.value, self)?;
                self.locals.insert(name.clone(), value);
            } else if self.locals.contains_key(name) {
                continue;
            } else if started.insert(name) {
                pending.push((local, true));
                pending.extend(needed_by(&local.value));
            } else {
                let summary = format!("local.{name} depends on itself");
                return Err(invalid(summary, local.name.span));
            }
        }
        self.fetch_variables(expression, evaluator)?;
        evaluator.evaluate(expression, self)
    }

    /// The value of a variable, which is also noted as used. Returns `None` if the variable is not
    /// declared or not available in this scope, and fails if it is constant but has no value.
    fn variable(&self, name: &str, span: Span) -> Result<Option<Value>, Diagnostic> {
        let Some(variable) = self.module.variables.get(name) else {
            return Ok(None);
        };
        let value = match self.variables.get(name) {
            Some(value) => value,
            None if variable.is_constant => {
                return Err(unset_error(variable, "chooses a module", span));
            }
            None => return Ok(None),
        };
        self.used
            .borrow_mut()
            .insert(variable.name.clone(), value.clone());
        Ok(Some(value.clone()))
    }
}

impl Scope for ConstantScope {
    /// Returns the value that a reference starts with, and how many of its steps that has used up:
    /// 1 for the name after `var`, `local` or `path`. Anything else is not known before the plan,
    /// so it is an unknown value, to which the evaluator applies all steps.
    fn resolve(&self, reference: &Reference<'_>) -> Result<(Value, usize), Diagnostic> {
        let value = match (reference.root, name_in(reference)) {
            ("var", Some(name)) => self.variable(name, reference.span)?,
            ("local", Some(name)) => self.locals.get(name).cloned(),
            ("path", Some("module")) => Some(self.path.clone()),
            ("path", Some("root")) => Some(Value::string(".")),
            _ => None,
        };
        Ok(value.map_or((Value::untyped(), 0), |value| (value, 1)))
    }

    fn call(&self, name: &str, _: &[Value]) -> Option<Result<Value, String>> {
        name.starts_with("provider::").then(|| Ok(Value::untyped()))
    }
}

/// The value of a variable that is `given` this value, if any. A null that the variable does not
/// allow counts as no value.
fn value_of(
    variable: &Variable,
    given: Option<(Value, Span)>,
    evaluator: &Evaluator<'_>,
) -> Result<Option<Value>, Diagnostic> {
    let given = given.filter(|(value, _)| variable.nullable || !value.is_null());
    match (given, &variable.constraint) {
        (None, _) => Ok(variable.default.clone()),
        (Some((value, _)), None) => Ok(Some(value)),
        (Some((value, span)), Some(ty)) => evaluator.constrain(&value, ty, span).map(Some),
    }
}

/// The error for a variable without a value. `role` follows its name in the sentence.
fn unset_error(variable: &Variable, role: &str, span: Span) -> Diagnostic {
    let name = &variable.name;
    let summary = format!("var.{name} {role}, but has no value and no default");
    Diagnostic::error("terraform.variable", summary)
        .at(span, "")
        .at(variable.span, "")
        .with_help(format!(
            "give it a default, or set it for every command: in a .tfvars file, with \
             TF_VAR_{name}, or with -var {name}=VALUE"
        ))
}

fn name_in<'e>(reference: &Reference<'e>) -> Option<&'e str> {
    label(reference.steps.first()?)
}

fn invalid(summary: impl Into<pravo_diag::Message>, span: Span) -> Diagnostic {
    Diagnostic::error("terraform.source", summary).at(span, "")
}
