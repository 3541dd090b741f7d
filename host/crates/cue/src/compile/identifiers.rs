//! Resolves identifiers: names in scope first, then predeclared ones.

use pravo_diag::{Span, codes};

use super::lowering::{ImportTarget, Lowering};
use super::scopes::NameBinding;
use super::standalone::standard;
use crate::intern::Label;
use crate::program::{Core, Expr, ExprId, Imported, Operator};
use crate::syntax::ast;
use crate::{Kinds, Number};

/// The CUE spelling of a name that other languages use for a constant or a type.
fn cue_spelling_of(name: &str) -> Option<&'static str> {
    Some(match name {
        "True" | "TRUE" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" => "true",
        "False" | "FALSE" | "no" | "No" | "NO" | "off" | "Off" | "OFF" => "false",
        "None" | "none" | "nil" | "Null" | "NULL" | "undefined" => "null",
        "str" | "String" | "text" => "string",
        "integer" | "Int" => "int",
        "boolean" | "Bool" => "bool",
        "any" => "_",
        _ => return None,
    })
}

/// How often computed labels may refer to each other in a file.
const MAXIMUM_NESTED_LABELS: u32 = 10_000;

impl<'c, 'a> Lowering<'c, 'a> {
    /// Lowers an identifier to the first meaning that it has: a name in scope, a field of the
    /// package, `self` or a predeclared name. Reports an error if it has none.
    pub(super) fn identifier(&mut self, identifier: &'a ast::Identifier) -> ExprId {
        let span = identifier.span;
        let name = identifier.name.as_str();
        if name == "_" {
            return self.code.add(Expr::Kind(Kinds::TOP), span);
        }
        if let Some((up, meaning)) = self.scopes.find(name) {
            return self.lower_binding(up, meaning, span);
        }
        if let Some(label) = self.package_names.get(name) {
            return self.package_field(*label, span);
        }

        if name == "self"
            && self.experiments.postfix_alias
            && let Some(up) = self.scopes.nearest_struct()
        {
            return self.code.add(Expr::This { up }, span);
        }
        if let Some(expr) = self.predeclared(name, span) {
            return expr;
        }

        // In its own value, the name of a `let` means that `let` only as a last resort.
        if let Some((up, meaning)) = self.scopes.find_hidden(name) {
            return self.lower_binding(up, meaning, span);
        }
        if self.outer.is_some_and(|outer| outer.open) {
            let label = self.code.interner.identifier(name, self.package);
            return self.package_field(label, span);
        }

        let help = self.help_for_unknown_name(name);
        self.error(
            codes::CUE_REFERENCE,
            format!("reference \"{name}\" not found"),
            span,
            &help,
        );
        self.code.add(Expr::Bad, span)
    }

    /// The help for a reference that is not found, or an empty string if there is none to give.
    fn help_for_unknown_name(&mut self, name: &str) -> String {
        let may_search = !self.suggestions.are_exhausted();
        if may_search && self.scopes.is_quoted(name) {
            let aliased = if self.experiments.postfix_alias {
                format!("\"{name}\"~(X)")
            } else {
                format!("X=\"{name}\"")
            };
            return format!(
                "a quoted label cannot be referenced: write {name}: without quotes, or give the \
                 field an alias, {aliased}:"
            );
        }

        if let Some(path) = standard(name) {
            let imported = self.targets.iter().position(|target| matches!(target, ImportTarget::Standard(package, _) if package.path == path));
            let Some(index) = imported else {
                return format!("add import \"{path}\"");
            };
            if let Some(used) = self.used_imports.get_mut(index) {
                *used = true;
            }
            let local = self.scopes.import(index).unwrap_or(name);
            return format!("the package is imported under the name {local}");
        }

        let names = self
            .scopes
            .visible()
            .chain(self.package_names.keys().map(String::as_str));
        let near = if may_search {
            self.suggestions.nearest(name, names)
        } else {
            None
        };
        let meant = near.or_else(|| cue_spelling_of(name).map(str::to_owned));
        meant
            .map(|meant| format!("did you mean \"{meant}\"?"))
            .unwrap_or_default()
    }

    /// A top-level field of the package, or of the package that a standalone expression is
    /// evaluated in.
    fn package_field(&mut self, label: Label, span: Span) -> ExprId {
        let Some(outer) = self.outer else {
            let up = self.scopes.stack.len().saturating_sub(1) as u32;
            return self.code.add(Expr::Field { up, label }, span);
        };
        self.code.imports.push(Imported::Package(outer.package.0));
        let base = self
            .code
            .add(Expr::Import(self.code.imports.len() as u32 - 1), span);
        self.code.add(Expr::Select { base, label }, span)
    }

    /// Lowers a name that has the binding `meaning` in the scope `up` frames further out.
    fn lower_binding(&mut self, up: u32, meaning: NameBinding<'a>, span: Span) -> ExprId {
        let expr = match meaning {
            NameBinding::Field(label) => Expr::Field { up, label },
            NameBinding::Let(id) => Expr::Let { up, id: id.0 },
            NameBinding::This => Expr::This { up },
            NameBinding::FrameLabel => {
                self.code
                    .pattern_labels
                    .extend(self.scopes.pattern(up).map(|value| (span, value)));
                Expr::FrameLabel { up }
            }

            NameBinding::Dynamic(label) => {
                let index =
                    self.aliased_label(label.span(), span, |lowering| lowering.expression(label));
                let base = self.code.add(Expr::This { up }, span);
                Expr::Index { base, index }
            }
            NameBinding::Interpolated(label) => {
                let index =
                    self.aliased_label(label.span, span, |lowering| lowering.interpolation(label));
                let base = self.code.add(Expr::This { up }, span);
                Expr::Index { base, index }
            }

            NameBinding::Label(label) => Expr::Text(label.text()),
            NameBinding::DynamicLabel(label) => {
                return self
                    .aliased_label(label.span(), span, |lowering| lowering.expression(label));
            }
            NameBinding::InterpolatedLabel(label) => {
                return self
                    .aliased_label(label.span, span, |lowering| lowering.interpolation(label));
            }

            NameBinding::Import(index) => {
                if let Some(used) = self.used_imports.get_mut(index) {
                    *used = true;
                }
                let imported = match self.targets.get(index) {
                    Some(ImportTarget::Package(imported) | ImportTarget::Standard(_, imported)) => {
                        *imported
                    }
                    None => Imported::Missing,
                };
                self.code.imports.push(imported);
                Expr::Import(self.code.imports.len() as u32 - 1)
            }
        };
        self.code.add(expr, span)
    }

    /// Lowers the computed label that an alias stands for, where the alias is used. Such labels may
    /// use aliases themselves.
    ///
    /// `label` is the span of the label, and `at` that of the use. A label that leads back to
    /// itself, or too many nested labels in the file, give `Expr::Bad`. That error is reported only
    /// once.
    fn aliased_label(
        &mut self,
        label: Span,
        at: Span,
        lower: impl FnOnce(&mut Self) -> ExprId,
    ) -> ExprId {
        if !self.labels.is_empty() {
            self.nested_labels += 1;
        }
        if self.labels.contains(&label) || self.nested_labels > MAXIMUM_NESTED_LABELS {
            if !self.is_cyclic {
                self.error(
                    "cue.alias",
                    "cyclic reference in field alias".to_owned(),
                    at,
                    "give the label a name with let, and use that",
                );
            }
            self.is_cyclic = true;
            return self.code.add(Expr::Bad, at);
        }
        self.labels.push(label);
        let lowered = lower(self);
        self.labels.pop();
        lowered
    }

    /// Lowers a predeclared type or function. Returns `None` if the name is not predeclared.
    pub(super) fn predeclared(&mut self, name: &str, span: Span) -> Option<ExprId> {
        if matches!(name, "__closeAll" | "__reclose") {
            return Some(self.code.add(Expr::Core(Core::CloseAll), span));
        }
        let name = name.strip_prefix("__").unwrap_or(name);
        let kinds = match name {
            // A wish about how values are kept, which means nothing here.
            "no_sharing" => Kinds::TOP,
            "bool" => Kinds::BOOL,
            "int" => Kinds::INT,
            "float" => Kinds::FLOAT,
            "number" => Kinds::NUMBER,
            "string" => Kinds::STRING,
            "bytes" => Kinds::BYTES,
            "float32" | "float64" => return Some(self.float_range(name == "float32", span)),
            _ => {
                return self
                    .integer_range(name, span)
                    .or_else(|| self.core(name, span));
            }
        };
        Some(self.code.add(Expr::Kind(kinds), span))
    }

    /// Lowers the name of a predeclared function.
    fn core(&mut self, name: &str, span: Span) -> Option<ExprId> {
        let core = match name {
            "len" => Core::Len,
            "close" => Core::Close,
            "and" => Core::And,
            "or" => Core::Or,
            "div" => Core::Div,
            "mod" => Core::Mod,
            "quo" => Core::Quo,
            "rem" => Core::Rem,
            "error" => Core::Error,
            "matchN" => Core::MatchN,
            "matchIf" => Core::MatchIf,
            _ => return None,
        };
        Some(self.code.add(Expr::Core(core), span))
    }

    /// Adds the expression `kinds & >=low & <=high`, without the last part if there is no `high`.
    fn bounded_range(
        &mut self,
        kinds: Kinds,
        low: Number,
        high: Option<Number>,
        span: Span,
    ) -> ExprId {
        let mut operands = vec![self.code.add(Expr::Kind(kinds), span).0];
        let low = self.code.number(low, span);
        let at_least = Expr::Bound {
            operator: Operator::GreaterOrEqual,
            operand: low,
        };
        operands.push(self.code.add(at_least, span).0);
        if let Some(high) = high {
            let high = self.code.number(high, span);
            let at_most = Expr::Bound {
                operator: Operator::LessOrEqual,
                operand: high,
            };
            operands.push(self.code.add(at_most, span).0);
        }
        let operands = self.code.range(&operands);
        self.code.add(Expr::Unify(operands), span)
    }

    /// Lowers a predeclared integer type such as `uint8` or `rune` to its bounds. Returns `None`
    /// for any other name.
    fn integer_range(&mut self, name: &str, span: Span) -> Option<ExprId> {
        if name == "rune" {
            return Some(self.bounded_range(
                Kinds::INT,
                Number::Int(0),
                Some(Number::Int(0x0010_ffff)),
                span,
            ));
        }

        let (unsigned, bits) = match name.strip_prefix("uint") {
            Some(bits) => (true, bits),
            None => (false, name.strip_prefix("int")?),
        };
        if unsigned && bits.is_empty() {
            return Some(self.bounded_range(Kinds::INT, Number::Int(0), None, span));
        }
        let bits: u32 = match bits {
            "8" | "16" | "32" | "64" | "128" => bits.parse().ok()?,
            _ => return None,
        };

        let power = |bits: u32| num_bigint::BigInt::from(1) << bits;
        let (low, high) = if unsigned {
            (num_bigint::BigInt::from(0), power(bits) - 1)
        } else {
            (-power(bits - 1), power(bits - 1) - 1)
        };
        Some(self.bounded_range(
            Kinds::INT,
            Number::from(low),
            Some(Number::from(high)),
            span,
        ))
    }

    /// Lowers `float32` if `small` is set, and otherwise `float64`, to its bounds.
    fn float_range(&mut self, small: bool, span: Span) -> ExprId {
        let text = if small {
            "3.40282346638528859811704183484516925440e+38"
        } else {
            "1.797693134862315708145274237317043567981e+308"
        };
        let high = text.parse::<bigdecimal::BigDecimal>().unwrap_or_default();
        let low = Number::from(-high.clone());
        self.bounded_range(Kinds::NUMBER, low, Some(Number::from(high)), span)
    }
}
