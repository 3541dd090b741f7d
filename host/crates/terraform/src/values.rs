//! Converts between HCL's values, which carry their type and marks, and those of the model, which
//! have them on the side.

use pravo_hcl::number::Number;
use pravo_hcl::types::Type;
use pravo_hcl::value::{Data, Marks, Value, normalized};
use pravo_model::{self as model, Path, PathStep};

/// The parts of a value that are sensitive or ephemeral.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MarkedPaths {
    pub sensitive: Vec<Path>,
    pub ephemeral: Vec<Path>,
}

impl MarkedPaths {
    pub(crate) fn add(&mut self, path: &Path, marks: Marks) {
        if marks.hides() {
            self.sensitive.push(path.clone());
        }
        if marks.ephemeral {
            self.ephemeral.push(path.clone());
        }
    }

    /// The marks that occur anywhere.
    pub(crate) fn all(&self) -> Marks {
        Marks {
            sensitive: !self.sensitive.is_empty(),
            ephemeral: !self.ephemeral.is_empty(),
            ..Marks::NONE
        }
    }

    pub(crate) fn sorted(mut self) -> Self {
        for paths in [&mut self.sensitive, &mut self.ephemeral] {
            paths.sort();
            paths.dedup();
        }
        self
    }
}

/// A number that the model cannot hold, such as infinity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NumberOutOfRange;

pub fn hcl_type(ty: &model::Type) -> Type {
    match ty {
        model::Type::Bool => Type::Bool,
        model::Type::Number => Type::Number,
        model::Type::String => Type::String,
        model::Type::Dynamic => Type::Dynamic,
        model::Type::List(element) => Type::list(hcl_type(element)),
        model::Type::Set(element) => Type::set(hcl_type(element)),
        model::Type::Map(element) => Type::map(hcl_type(element)),
        model::Type::Tuple(elements) => Type::Tuple(elements.iter().map(hcl_type).collect()),
        model::Type::Object(attributes) => Type::object(
            attributes
                .iter()
                .map(|(name, ty)| (name.as_str().into(), hcl_type(ty))),
        ),
    }
}

/// Converts a value to the model's form. `path` is where it is, and `marked` receives the paths of
/// its marks.
pub fn to_model(
    value: &Value,
    path: &mut Path,
    marked: &mut MarkedPaths,
) -> Result<model::Value, NumberOutOfRange> {
    marked.add(path, value.marks());
    let mut part = |step: PathStep, part: &Value| {
        path.0.push(step);
        let converted = to_model(part, path, marked);
        path.0.pop();
        converted
    };

    Ok(match value.data() {
        Data::Null => model::Value::Null,
        Data::Unknown(_) => model::Value::Unknown,
        Data::Bool(truth) => model::Value::Bool(*truth),
        Data::Number(number) => model::Value::Number(match number.to_i64() {
            Some(integer) => integer.into(),
            None => number.to_string().parse().map_err(|_| NumberOutOfRange)?,
        }),
        Data::String(text) => model::Value::string(&**text),
        Data::Sequence(elements) => {
            let elements = (0..)
                .zip(elements.iter())
                .map(|(index, element)| part(PathStep::Index(index), element))
                .collect::<Result<_, _>>()?;
            if matches!(value.ty(), Type::Set(_)) {
                model::Value::set(elements)
            } else {
                model::Value::List(elements)
            }
        }
        Data::Mapping(entries) => {
            let step = if matches!(value.ty(), Type::Map(_)) {
                PathStep::Key
            } else {
                PathStep::Attribute
            };
            let entries = entries.iter().map(|(name, entry)| {
                Ok((
                    model::Name::new(name),
                    part(step(model::Name::new(name)), entry)?,
                ))
            });
            model::Value::Map(entries.collect::<Result<_, _>>()?)
        }
    })
}

/// Converts a value of the model. Where the type is dynamic, lists become tuples and maps become
/// objects.
pub fn from_model(value: &model::Value, ty: &Type, marked: &[(Path, Marks)]) -> Value {
    let marks = marked.iter().map(|(path, marks)| (path.steps(), *marks));
    convert(value, ty, &marks.collect::<Vec<_>>())
}

/// A mark, and the path from a value to the part that has it.
type Mark<'a> = (&'a [PathStep], Marks);

fn convert(value: &model::Value, ty: &Type, marks: &[Mark<'_>]) -> Value {
    // A value without addressable parts takes the marks that are meant for them.
    let has_parts = matches!(value, model::Value::List(_) | model::Value::Map(_))
        && !matches!(ty, Type::Set(_));
    let own: Marks = marks
        .iter()
        .filter(|(path, _)| path.is_empty() || !has_parts)
        .map(|(_, marks)| *marks)
        .collect();
    let converted = match value {
        model::Value::Null => Value::null(ty.clone()),
        model::Value::Unknown => Value::unknown(ty.clone()),
        model::Value::Bool(truth) => (*truth).into(),
        model::Value::Number(number) => number
            .as_i64()
            .map(Number::from)
            .or_else(|| Number::parse(&number.to_string()))
            .map_or_else(|| Value::unknown(Type::Number), Value::from),
        model::Value::String(text) => Value::string(text),
        model::Value::List(elements) => sequence(elements, ty, if has_parts { marks } else { &[] }),
        model::Value::Map(entries) => mapping(entries, ty, marks),
    };
    converted.marked(own)
}

/// The marks whose path starts with a step for which `is_step` holds, without that step.
fn below<'a>(marks: &[Mark<'a>], is_step: impl Fn(&PathStep) -> bool) -> Vec<Mark<'a>> {
    marks
        .iter()
        .filter_map(|(path, marks)| {
            path.split_first()
                .filter(|(step, _)| is_step(step))
                .map(|(_, rest)| (rest, *marks))
        })
        .collect()
}

fn sequence(elements: &[model::Value], ty: &Type, marks: &[Mark<'_>]) -> Value {
    let type_at = |index: usize| match ty {
        Type::Tuple(types) => types.get(index),
        other => other.element(),
    };
    let element = |(index, element): (usize, _)| {
        convert(
            element,
            type_at(index).unwrap_or(&Type::Dynamic),
            &below(marks, |step| *step == PathStep::Index(index as u64)),
        )
    };
    let elements: Vec<Value> = elements.iter().enumerate().map(element).collect();
    match (ty, common_type(ty, elements.iter())) {
        (Type::List(_), Some(element)) => Value::list(element, elements),
        (Type::Set(_), Some(element)) => Value::set(element, elements),
        _ => Value::tuple(elements),
    }
}

fn mapping(entries: &model::Entries, ty: &Type, marks: &[Mark<'_>]) -> Value {
    let entry = |name: &str, value, ty| {
        convert(
            value,
            ty,
            &below(
                marks,
                |step| matches!(step, PathStep::Attribute(key) | PathStep::Key(key) if key == name),
            ),
        )
    };
    if let Type::Object(types) = ty {
        let attribute = |name: &str| entries.get(name).unwrap_or(&model::Value::Null);
        return Value::object(
            types
                .iter()
                .map(|(name, ty)| (name.clone(), entry(name, attribute(name), ty)))
                .collect(),
        );
    }
    let element = ty.element().unwrap_or(&Type::Dynamic);
    let entries: pravo_hcl::value::Entries = entries
        .iter()
        .map(|(name, value)| (normalized(name), entry(name, value, element)))
        .collect();
    match common_type(ty, entries.values()) {
        Some(element) => Value::map(element, entries),
        None => Value::object(entries),
    }
}

/// The element type of a collection. If the schema leaves it open, there is one only if the
/// elements agree.
fn common_type<'a>(
    collection: &Type,
    mut elements: impl Iterator<Item = &'a Value>,
) -> Option<Type> {
    let declared = collection.element()?;
    match elements.next() {
        Some(first) if declared.has_dynamic() => elements
            .all(|other| other.ty() == first.ty())
            .then(|| first.ty().clone()),
        _ => Some(declared.clone()),
    }
}
