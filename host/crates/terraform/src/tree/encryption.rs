//! Evaluates OpenTofu's `encryption` block, together with `TF_ENCRYPTION`.

use std::num::NonZeroU32;

use pravo_diag::{Diagnostic, Span};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::syntax::{self, Expression};
use pravo_hcl::types::Type;
use pravo_hcl::value::Value;

use super::TreeReader;
use super::sources::ConstantScope;
use super::walk::TreeWalk;
use crate::config::encryption::{EncryptionBlock, Target, TypedBlock, TypedName};
use crate::config::{Constants, constant, suggestion};
use crate::encryption::{AesGcm, CODE, Encryption, HashFunction, Method, Pbkdf2, VARIABLE};
use crate::mount::label;

// These defaults and minimums are OpenTofu's.
const DEFAULT_ITERATIONS: u32 = 600_000;
const MINIMUM_ITERATIONS: u32 = 200_000;
const DEFAULT_LENGTH: u32 = 32;
const MINIMUM_PASSPHRASE_BYTES: usize = 16;

const MAXIMUM_SALT_BYTES: u32 = 1 << 16;

const PBKDF2_ARGUMENTS: [&str; 6] = [
    "passphrase",
    "iterations",
    "key_length",
    "salt_length",
    "hash_function",
    "encrypted_metadata_alias",
];

impl TreeReader<'_> {
    /// How the project is encrypted. `variable` is the value of `TF_ENCRYPTION`. The modules that the
    /// project calls need not be installed.
    pub fn encryption(&mut self, variable: Option<&str>) -> Result<Encryption, Vec<Diagnostic>> {
        let from_variable = match variable {
            Some(text) => Some(self.parse_variable(text).map_err(|error| vec![error])?),
            None => None,
        };
        let (mut walk, project) = TreeWalk::read_top(self)?;
        let mut block = project.encryption.clone().unwrap_or_default();
        block.merge(from_variable.unwrap_or_default());

        let scope = walk.project_scope(&project);
        let evaluated = walk.evaluate_early(&scope, |scope, evaluator| {
            let mut evaluation = EncryptionEvaluation {
                block: &block,
                scope,
                evaluator,
            };
            evaluation.all_targets()
        });
        evaluated.map_err(|error| vec![error])
    }

    /// Parses `TF_ENCRYPTION`. It usually has the passphrase, so errors get a text of blanks to
    /// point into, which still gives them the right line and column.
    fn parse_variable(&mut self, text: &str) -> Result<EncryptionBlock, Diagnostic> {
        let blank = |byte: u8| if byte == b'\n' { '\n' } else { ' ' };
        let file = self
            .sources
            .add(VARIABLE, text.bytes().map(blank).collect::<String>());
        let body = if text.trim_start().starts_with('{') {
            syntax::parse_json(file, text)
        } else {
            syntax::parse(file, text)
        };

        // The parser's own message may quote the text.
        let body = body.map_err(|error| {
            let span = error.labels.first().map(|label| label.span);
            Diagnostic::error(CODE, format!("{VARIABLE} is not valid HCL or JSON"))
                .at_known(span)
                .with_help("it has the contents of an `encryption` block, without the block itself")
        })?;
        EncryptionBlock::decode(&body, &Constants::default())
    }
}

struct EncryptionEvaluation<'a> {
    block: &'a EncryptionBlock,
    scope: &'a mut ConstantScope,
    evaluator: &'a Evaluator<'static>,
}

impl EncryptionEvaluation<'_> {
    fn all_targets(&mut self) -> Result<Encryption, Diagnostic> {
        let block = self.block;
        let mut remote_states = Vec::new();
        for target in block.remote_states.values() {
            remote_states.extend(self.methods(Some(target))?);
        }
        Ok(Encryption {
            state: self.methods(block.state.as_ref())?,
            plan: self.methods(block.plan.as_ref())?,
            remote_states,
        })
    }

    /// The method of a target, followed by its fallbacks.
    fn methods(&mut self, target: Option<&Target>) -> Result<Vec<Method>, Diagnostic> {
        let is_enforced = target.is_some_and(|target| target.is_enforced);
        let mut methods = Vec::new();
        for target in std::iter::successors(target, |target| target.fallback.as_deref()) {
            let Some(reference) = &target.method else {
                let error = invalid("this block has no encryption method", target.span);
                return Err(error.with_help(format!("set `method`, here or in {VARIABLE}")));
            };
            let method = self.method(reference)?;
            if is_enforced && matches!(method, Method::Unencrypted) {
                let summary = "the method `unencrypted` cannot be used together with `enforced`";
                return Err(invalid(summary, reference.span));
            }
            methods.push(method);
        }
        Ok(methods)
    }

    fn method(&mut self, reference: &Expression) -> Result<Method, Diagnostic> {
        let block = self.block;
        let name = typed_name(reference, "method")?;
        let method = block
            .methods
            .get(&name)
            .ok_or_else(|| undeclared("method", &name, reference.span))?;
        match &*name.0 {
            "unencrypted" => return Ok(Method::Unencrypted),
            "aes_gcm" => check_arguments(method, &["keys", "aad"])?,
            other => return Err(unsupported(&format!("the method `{other}`"), method.span)),
        }

        let keys = method
            .arguments
            .get("keys")
            .ok_or_else(|| invalid("this block needs the argument `keys`", method.span))?;
        Ok(Method::AesGcm(AesGcm {
            key: self.key_provider(&keys.value)?,
            aad: self.additional_data(method)?,
        }))
    }

    fn additional_data(&mut self, method: &TypedBlock) -> Result<Vec<u8>, Diagnostic> {
        let Some((value, span)) = self.argument(method, "aad")? else {
            return Ok(Vec::new());
        };
        let byte = |element: &Value| self.text(element, span).ok()?.parse().ok();
        value
            .as_sequence()
            .and_then(|elements| elements.iter().map(byte).collect())
            .ok_or_else(|| invalid("`aad` must be a list of numbers from 0 to 255", span))
    }

    fn key_provider(&mut self, reference: &Expression) -> Result<Pbkdf2, Diagnostic> {
        let block = self.block;
        let name = typed_name(reference, "key_provider")?;
        let provider = block
            .key_providers
            .get(&name)
            .ok_or_else(|| undeclared("key_provider", &name, reference.span))?;
        let (kind, label) = &name;
        if &**kind != "pbkdf2" {
            let what = format!("the key provider `{kind}`");
            return Err(unsupported(&what, provider.span));
        }
        if let Some(chain) = provider.arguments.get("chain") {
            return Err(unsupported("`chain`", chain.name.span));
        }
        check_arguments(provider, &PBKDF2_ARGUMENTS)?;

        let passphrase = self.string(provider, "passphrase")?.unwrap_or_default();
        if passphrase.len() < MINIMUM_PASSPHRASE_BYTES {
            let summary = format!(
                "this key provider needs a passphrase of at least {MINIMUM_PASSPHRASE_BYTES} \
                 characters"
            );
            return Err(invalid(summary, provider.span));
        }
        let hash_function = match self.string(provider, "hash_function")?.as_deref() {
            None | Some("sha512") => HashFunction::Sha512,
            Some("sha256") => HashFunction::Sha256,
            Some(_) => {
                let summary = "`hash_function` must be sha256 or sha512";
                return Err(invalid(summary, provider.span));
            }
        };

        let iterations = MINIMUM_ITERATIONS..=Pbkdf2::MAXIMUM_ITERATIONS;
        let iterations = self.number(provider, "iterations", iterations)?;
        let salt_length = self.number(provider, "salt_length", 1..=MAXIMUM_SALT_BYTES)?;
        let key_length = self.number(provider, "key_length", 16..=32)?;
        let key_length = key_length.unwrap_or(DEFAULT_LENGTH) as usize;
        if !Pbkdf2::KEY_LENGTHS.contains(&key_length) {
            let summary = "`aes_gcm` needs a `key_length` of 16, 24 or 32";
            return Err(invalid(summary, provider.span));
        }

        let alias = self.string(provider, "encrypted_metadata_alias")?;
        Ok(Pbkdf2 {
            metadata_name: alias
                .filter(|alias| !alias.is_empty())
                .unwrap_or_else(|| format!("key_provider.{kind}.{label}")),
            passphrase,
            iterations: NonZeroU32::new(iterations.unwrap_or(DEFAULT_ITERATIONS))
                .unwrap_or(NonZeroU32::MIN),
            key_length,
            salt_length: salt_length.unwrap_or(DEFAULT_LENGTH) as usize,
            hash_function,
        })
    }

    /// The value of an argument and its position, unless it is missing or null.
    fn argument(
        &mut self,
        block: &TypedBlock,
        name: &str,
    ) -> Result<Option<(Value, Span)>, Diagnostic> {
        let Some(argument) = block.arguments.get(name) else {
            return Ok(None);
        };
        let what = format!("`{name}`");
        let value = self.scope.known(&argument.value, &what, self.evaluator)?;
        Ok((!value.is_null()).then_some((value, argument.value.span)))
    }

    fn text(&self, value: &Value, span: Span) -> Result<String, Diagnostic> {
        let text = self.evaluator.convert(value, &Type::String, span)?;
        Ok(text.unmarked().as_str().unwrap_or_default().to_owned())
    }

    fn string(&mut self, block: &TypedBlock, name: &str) -> Result<Option<String>, Diagnostic> {
        match self.argument(block, name)? {
            Some((value, span)) => self.text(&value, span).map(Some),
            None => Ok(None),
        }
    }

    fn number(
        &mut self,
        block: &TypedBlock,
        name: &str,
        range: std::ops::RangeInclusive<u32>,
    ) -> Result<Option<u32>, Diagnostic> {
        let Some((value, span)) = self.argument(block, name)? else {
            return Ok(None);
        };
        match self.text(&value, span)?.parse() {
            Ok(number) if range.contains(&number) => Ok(Some(number)),
            _ => {
                let (least, most) = range.into_inner();
                let summary = format!("`{name}` must be a whole number from {least} to {most}");
                Err(invalid(summary, span))
            }
        }
    }
}

/// The type and the name in a reference such as `method.aes_gcm.team`, which starts with `root`. In
/// JSON, such a reference is a string.
fn typed_name(expression: &Expression, root: &str) -> Result<TypedName, Diagnostic> {
    let in_string = constant(expression).ok();
    let references = expression.references();
    let parts: Vec<&str> = match (&in_string, references.as_slice()) {
        (Some(text), _) => text.as_str().unwrap_or_default().split('.').collect(),
        (None, [reference]) => {
            let steps = reference.steps.iter().filter_map(label);
            [reference.root].into_iter().chain(steps).collect()
        }
        _ => Vec::new(),
    };
    match parts.as_slice() {
        &[first, kind, name] if first == root => Ok((kind.into(), name.into())),
        _ => {
            let summary = format!("this must be a reference of the form {root}.TYPE.NAME");
            Err(invalid(summary, expression.span))
        }
    }
}

fn check_arguments(block: &TypedBlock, known: &[&str]) -> Result<(), Diagnostic> {
    let mut names = block.arguments.values().map(|argument| &argument.name);
    match names.find(|name| !known.contains(&&*name.text)) {
        Some(name) => {
            let summary = format!("this block has no argument `{}`", name.text);
            let help = suggestion(&name.text, known.iter().copied());
            Err(invalid(summary, name.span).with_help(help))
        }
        None => Ok(()),
    }
}

fn invalid(summary: impl Into<pravo_diag::Message>, span: Span) -> Diagnostic {
    Diagnostic::error(CODE, summary).at(span, "")
}

fn undeclared(root: &str, (kind, name): &TypedName, span: Span) -> Diagnostic {
    invalid(format!("{root}.{kind}.{name} is not declared"), span).with_help(format!(
        "declare it in the `encryption` block, or set {VARIABLE}"
    ))
}

fn unsupported(what: &str, span: Span) -> Diagnostic {
    invalid(format!("{what} is not supported"), span).with_help(
        "pravo encrypts with the key provider `pbkdf2` and the method `aes_gcm`; use OpenTofu \
         itself for this root",
    )
}
