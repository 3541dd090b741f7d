//! Determines which tags can select the state.
//!
//! Evaluation cannot answer this, because a false condition or a file excluded by `@if` leaves no
//! trace. Instead, references are followed through the syntax tree, starting at `$settings.state`.
//! The result may include tags that make no difference.

use std::collections::{BTreeSet, HashSet};

use pravo_cue::syntax::ast::{
    Attribute, BinaryOperator, Comprehension, Declaration, Expression, Field, File, Label,
    SelectorName,
};

use super::condition::parse_condition;
use super::tags::Request;
use crate::literals;

/// Labels from the root. `None` is a computed label or a pattern.
type Path = Vec<Option<String>>;

/// Something that contributes to the value at a path.
struct Contribution<'a> {
    path: Path,
    reads: Vec<Path>,
    /// The `@tag` of its field and the `@if` of its file.
    attributes: Vec<&'a Attribute>,
}

/// Finds the tags that `$settings.state` may depend on. Returns one set of names for each choice: a
/// `@tag` with its shorthands, or all names in the relevant `@if` conditions.
pub(super) fn state_tags<'a>(files: impl Iterator<Item = &'a File>) -> BTreeSet<BTreeSet<String>> {
    let mut collector = ReadCollector::default();
    for file in files {
        collector.conditions = file
            .leading_attributes()
            .filter(|attribute| attribute.name() == "if")
            .collect();
        collector.declarations(&file.declarations);
    }

    // Starting at `$settings.state`, follow everything that the overlapping parts read.
    let mut choices = BTreeSet::new();
    let mut conditions = BTreeSet::new();
    let mut open = vec![vec![Some("$settings".to_owned()), Some("state".to_owned())]];
    let mut seen = HashSet::new();
    while let Some(wanted) = open.pop() {
        for part in collector
            .parts
            .extract_if(.., |part| overlap(&part.path, &wanted))
        {
            // Anything that is unified with an enclosing struct may read any of that struct's
            // fields.
            let enclosing = if part.reads.is_empty() {
                None
            } else {
                wanted.get(..part.path.len()).map(<[_]>::to_vec)
            };
            open.extend(
                part.reads
                    .into_iter()
                    .chain(enclosing)
                    .filter(|path| seen.insert(path.clone())),
            );
            for attribute in part.attributes {
                if attribute.name() == "tag" {
                    choices.insert(Request::parse(attribute.body()).names().collect());
                } else if let Some(condition) = parse_condition(attribute.body()) {
                    condition.holds(&mut |name| conditions.insert(name.to_owned()));
                }
            }
        }
    }

    if !conditions.is_empty() {
        choices.insert(conditions);
    }
    choices
}

/// Whether one path may be a prefix of the other. Top-level computed labels are assumed to name
/// resources, which settings cannot read.
fn overlap(one: &Path, other: &Path) -> bool {
    one.iter()
        .zip(other)
        .enumerate()
        .all(|(depth, (one, other))| {
            one == other || depth > 0 && (one.is_none() || other.is_none())
        })
}

/// Collects, for each path in the files, what the value there reads and which tags affect it.
#[derive(Default)]
struct ReadCollector<'a> {
    parts: Vec<Contribution<'a>>,
    path: Path,
    /// Whether fields belong to an operand, such as the argument of a call, and not to the value at
    /// `path`.
    is_in_operand: bool,
    /// What the enclosing comprehensions and computed labels read.
    guards: Vec<Path>,
    conditions: Vec<&'a Attribute>,
}

impl<'a> ReadCollector<'a> {
    /// Records that the value at the current path has these `reads` and this `tag`, together with
    /// the enclosing guards and the conditions of the file.
    fn add(&mut self, reads: Vec<Path>, tag: Option<&'a Attribute>) {
        let reads = [reads, self.guards.clone()].concat();
        let attributes = self
            .conditions
            .iter()
            .copied()
            .chain(tag)
            .collect::<Vec<_>>();
        if !reads.is_empty() || !attributes.is_empty() {
            self.parts.push(Contribution {
                path: self.path.clone(),
                reads,
                attributes,
            });
        }
    }

    /// Runs `collect` with `label` appended to the current path. Inside an operand, the path stays
    /// the same.
    fn below(&mut self, label: Option<String>, collect: impl FnOnce(&mut Self)) {
        let depth = self.path.len();
        if !self.is_in_operand {
            self.path.push(label);
        }
        collect(self);
        self.path.truncate(depth);
    }

    /// Runs `collect` under the condition of these expressions.
    ///
    /// What the expressions `by` read is added to everything that `collect` records, since they
    /// decide whether those fields exist and what they are called.
    fn guarded(&mut self, by: Vec<&'a Expression>, collect: impl FnOnce(&mut Self)) {
        let first = self.parts.len();
        let guards = self.guards.len();
        self.operands(by);
        let reads: BTreeSet<Path> = self
            .parts
            .drain(first..)
            .flat_map(|part| part.reads)
            .filter(|read| !self.guards.contains(read))
            .collect();
        self.guards.extend(reads);
        collect(self);
        self.guards.truncate(guards);
    }

    fn declarations(&mut self, declarations: &'a [Declaration]) {
        for declaration in declarations {
            match declaration {
                Declaration::Field(field) => self.field(field),
                Declaration::Let(binding) => self.below(Some(binding.name.name.clone()), |this| {
                    this.value(&binding.value)
                }),
                Declaration::Embedding(embedding) => self.value(&embedding.value),
                Declaration::Comprehension(comprehension) => self.comprehension(comprehension),
                _ => {}
            }
        }
    }

    /// Collects a field: its aliases, what its label reads, its tags and its value.
    fn field(&mut self, field: &'a Field) {
        let label = field.label.without_alias();
        let name = literals::name(label);
        let prefix = if let Label::Alias(alias) = &field.label {
            Some(&alias.name)
        } else {
            None
        };
        for alias in prefix
            .into_iter()
            .chain(field.alias.as_ref().map(|alias| &alias.field))
        {
            let aliased = self.path.iter().chain([&name]).cloned().collect();
            self.below(Some(alias.name.clone()), |this| {
                this.add(vec![aliased], None)
            });
        }

        let computed = match label {
            Label::Interpolation(text) => text.expressions.iter().collect(),
            Label::Parenthesised(label) => vec![&label.inner],
            Label::Pattern(pattern) => pattern.elements.iter().collect(),
            _ => Vec::new(),
        };
        self.guarded(computed, |this| {
            this.below(name, |this| {
                field
                    .attributes
                    .iter()
                    .filter(|attribute| attribute.name() == "tag")
                    .for_each(|tag| this.add(Vec::new(), Some(tag)));
                this.value(&field.value);
            });
        });
    }

    fn comprehension(&mut self, comprehension: &'a Comprehension) {
        let clauses = comprehension.clauses.iter().filter_map(literals::operand);
        self.guarded(clauses.collect(), |this| {
            this.value(&comprehension.value);
            comprehension
                .fallback
                .iter()
                .for_each(|fallback| this.declarations(&fallback.body.declarations));
        });
    }

    /// Collects an expression whose fields are those of the value at `path`.
    fn value(&mut self, expression: &'a Expression) {
        match expression.without_closedness() {
            Expression::Struct(inner) if !inner.declarations.is_empty() => {
                self.declarations(&inner.declarations)
            }
            Expression::Parenthesised(inner) => self.value(&inner.inner),
            Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => {
                binary
                    .operands()
                    .into_iter()
                    .for_each(|operand| self.value(operand));
            }
            Expression::Alias(alias) => {
                let aliased = self.path.clone();
                self.below(Some(alias.name.name.clone()), |this| {
                    this.add(vec![aliased], None)
                });
                self.value(&alias.value);
            }
            other => {
                self.add(Vec::new(), None);
                self.operands(vec![other]);
            }
        }
    }

    /// Collects what expressions read. Chains of operators are long, so only structs recurse.
    fn operands(&mut self, mut open: Vec<&'a Expression>) {
        let was_in_operand = std::mem::replace(&mut self.is_in_operand, true);
        while let Some(expression) = open.pop() {
            match expression {
                Expression::Identifier(_) | Expression::Selector(_) => {
                    open.extend(self.reference(expression))
                }
                Expression::Struct(inner) => self.declarations(&inner.declarations),
                Expression::Comprehension(comprehension) => self.comprehension(comprehension),
                Expression::Interpolation(text) => open.extend(&text.expressions),
                Expression::List(list) => open.extend(&list.elements),
                Expression::Ellipsis(ellipsis) => open.extend(&ellipsis.value),
                Expression::Alias(alias) => open.push(&alias.value),
                Expression::Parenthesised(inner) => open.push(&inner.inner),
                Expression::Index(index) => open.extend([&index.operand, &index.index]),
                Expression::Slice(slice) => open.extend(
                    [&slice.operand]
                        .into_iter()
                        .chain(&slice.low)
                        .chain(&slice.high),
                ),
                Expression::Call(call) => {
                    open.extend(call.arguments.iter().chain([&call.function]))
                }
                Expression::Unary(unary) => open.push(&unary.operand),
                Expression::Binary(binary) => open.extend([&binary.left, &binary.right]),
                Expression::Postfix(postfix) => open.push(&postfix.operand),
                Expression::Bottom(_) | Expression::Literal(_) | Expression::Bad(_) => {}
            }
        }
        self.is_in_operand = was_in_operand;
    }

    /// Records `a.b.c` as read in every enclosing scope. If the innermost operand is not an
    /// identifier, returns it instead.
    fn reference(&mut self, mut expression: &'a Expression) -> Option<&'a Expression> {
        let mut labels = Vec::new();
        while let Expression::Selector(selector) = expression {
            labels.push(match &selector.name {
                SelectorName::Identifier(name) => Some(name.name.clone()),
                SelectorName::String(text) => literals::decode(&text.text),
            });
            expression = &selector.operand;
        }
        let Expression::Identifier(first) = expression else {
            return Some(expression);
        };
        if first.name != "self" {
            labels.push(Some(first.name.clone()));
        }
        let reads = (0..=self.path.len())
            .map(|depth| {
                self.path
                    .iter()
                    .take(depth)
                    .chain(labels.iter().rev())
                    .cloned()
                    .collect()
            })
            .collect();
        self.add(reads, None);
        None
    }
}

#[cfg(test)]
mod tests {
    use crate::{Options, Root};

    const TAGS: &str =
        "stage: *\"dev\" | \"prod\" @tag(stage)\nsize: *1 | int @tag(size,type=int)\n";

    fn choices(files: &[&str]) -> Vec<String> {
        let directory = tempfile::tempdir().unwrap();
        for (index, text) in files.iter().enumerate() {
            let text = if text.starts_with("@if") {
                text.replacen('\n', "\npackage demo\n", 1)
            } else {
                format!("package demo\n{text}")
            };
            std::fs::write(directory.path().join(format!("{index}.cue")), text).unwrap();
        }
        let root = Root::load(directory.path(), &Options::default()).unwrap();
        root.state_tags()
            .into_iter()
            .map(|names| Vec::from_iter(names).join("|"))
            .collect()
    }

    #[test]
    fn references_are_followed_from_the_settings_of_the_state() {
        for settings in [
            r#"$settings: {parallelism: size, state: redb: path: "\(stage).state"}"#,
            r#"if stage == "prod" {$settings: state: redb: path: "prod.state"}"#,
            r#"let s = stage, $settings: state: redb: path: {dev: "a", prod: "b"}[s]"#,
            r#"_all: {for s in ["dev", "prod"] {(s): redb: path: s}}, $settings: state: _all[stage]"#,
            r#"#Names: {of: _, file: of}, names: #Names & {of: stage}, $settings: state: redb: path: names.file"#,
            r#"X="a-b": {n: size, s: stage}, $settings: state: redb: path: stage, other: X.n"#,
            r#"config: {n: size, s: stage}, $settings: state: redb: path: config.s"#,
            r#"for n in ["a"] {(n): count: size}, $settings: state: redb: path: stage"#,
        ] {
            assert_eq!(choices(&[TAGS, settings]), ["stage"], "{settings}");
        }
        assert_eq!(
            choices(&[
                TAGS,
                r#"$settings: state: redb: path: "one.state", pet: prefix: stage"#
            ]),
            [""; 0]
        );
        assert_eq!(
            choices(&[r#"$settings: state: redb: path: *"a" | string @tag(file,short=a|b)"#]),
            ["a|b|file"]
        );
    }

    #[test]
    fn files_that_are_left_out_count_too() {
        let files = [
            TAGS,
            "@if(live && !test)\n$settings: state: redb: path: \"live.state\"",
            "@if(debug)\nverbose: true",
        ];
        assert_eq!(choices(&files), ["live|test"]);
    }
}
