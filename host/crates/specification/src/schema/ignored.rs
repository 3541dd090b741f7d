//! Which parts of a body `ignore_changes` covers, and whether the object differs in them. Paths and
//! values are in CUE's form.

use pravo_model::schema::Block;
use pravo_model::specification::IgnoreChanges;
use pravo_model::{Address, Path, PathStep, Segment, Type, Value};

use super::path::{Fields, Level};

/// The entries of `ignore_changes` as paths. `"*"` is the empty one.
pub(crate) struct Ignored(Vec<Vec<Segment>>);

/// The position of a path relative to an entry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum RelativePosition {
    Above,
    AtOrBelow,
    Beside,
}

impl Ignored {
    pub(crate) fn new(block: &Block, ignore: &IgnoreChanges) -> Self {
        let segments = |name: &String| {
            let is_member = block.attributes.contains_key(name.as_str())
                || block.blocks.contains_key(name.as_str());
            match name.parse::<Address>() {
                Ok(path) if !is_member => path.segments(),
                _ => vec![Segment::Field(name.clone())],
            }
        };
        Self(match ignore {
            IgnoreChanges::None => Vec::new(),
            IgnoreChanges::All => vec![Vec::new()],
            IgnoreChanges::Names(names) => names.iter().map(segments).collect(),
        })
    }

    /// Whether anything at, above or below a path is ignored.
    pub(crate) fn touches(&self, path: &Path) -> bool {
        self.0
            .iter()
            .any(|entry| position(entry, path.steps()) != RelativePosition::Beside)
    }

    /// Whether a path is at or below an ignored one.
    fn covers(&self, path: &[PathStep]) -> bool {
        self.0
            .iter()
            .any(|entry| position(entry, path) == RelativePosition::AtOrBelow)
    }

    /// Whether the object differs from the body in an ignored value at a path. Both values are
    /// those of the path's first attribute.
    ///
    /// For a map or list, only the keys or the length are compared, since each member has its own
    /// path. Set elements have no paths.
    pub(crate) fn hides_difference(
        &self,
        block: &Block,
        path: &Path,
        configured: &Value,
        object: &Value,
    ) -> bool {
        let Some((first, below)) = path.steps().split_first() else {
            return false;
        };

        // Descend to the path in both values, but stop at a set.
        let mut level = Level::Object(Fields::Block(block)).step(first);
        let mut configured = configured;
        let mut object = object;
        for step in below {
            if is_unordered(level) {
                break;
            }
            let step_path = Path(vec![step.clone()]);
            let Some(inner) = configured.get(&step_path) else {
                return false;
            };
            level = level.step(step);
            configured = inner;
            object = object.get(&step_path).unwrap_or(&Value::Null);
        }

        let is_covered = self.covers(path.steps());
        match (configured, object) {
            (_, Value::Unknown) => false,
            (Value::Map(_), Value::Map(_)) if has_fixed_fields(level) => false,
            (Value::Map(_), Value::Map(_) | Value::Null) if !has_fixed_fields(level) => {
                let mut keys = [configured, object]
                    .into_iter()
                    .flat_map(|value| value.as_map().into_iter().flatten())
                    .map(|(key, _)| key);
                let is_in_one = |key: &str| {
                    !object.attribute(key).is_unknown()
                        && configured.attribute(key).is_null() != object.attribute(key).is_null()
                };
                keys.any(|key| {
                    is_in_one(key)
                        && self.covers(path.then(PathStep::Attribute(key.clone())).steps())
                })
            }
            (Value::List(written), Value::List(elements)) if !is_unordered(level) => {
                is_covered && written.len() != elements.len()
            }
            // Whatever it turns out to be, a part of it is ignored.
            (Value::Unknown, _) => self.touches(path),
            _ => is_covered && !agrees(level, configured, object),
        }
    }
}

/// Compares a `path` with an `entry` of `ignore_changes`. Selecting a field of a list selects it in
/// each element, and a block that CUE writes as a struct may be addressed as element 0 of a list.
fn position(entry: &[Segment], path: &[PathStep]) -> RelativePosition {
    match (entry, path) {
        ([], _) => RelativePosition::AtOrBelow,
        (_, []) => RelativePosition::Above,
        ([Segment::Field(wanted), entry @ ..], [PathStep::Attribute(name), path @ ..])
            if wanted == name.as_str() =>
        {
            position(entry, path)
        }
        ([Segment::Index(wanted), entry @ ..], [PathStep::Index(index), path @ ..])
            if wanted == index =>
        {
            position(entry, path)
        }
        ([Segment::Field(_), ..], [PathStep::Index(_), path @ ..]) => position(entry, path),
        ([Segment::Index(0), entry @ ..], [PathStep::Attribute(_), ..]) => position(entry, path),
        _ => RelativePosition::Beside,
    }
}

/// Whether the object matches everything that is configured. It may have more attributes, and old
/// SDKs do not distinguish null from empty.
fn agrees(level: Level<'_>, configured: &Value, object: &Value) -> bool {
    match (configured, object) {
        (_, Value::Unknown) => true,
        (Value::Map(fields), Value::Map(entries)) => {
            let is_unset = |value: &Value| value.is_null() && has_fixed_fields(level);
            (has_fixed_fields(level) || fields.len() == entries.len())
                && fields.iter().all(|(name, field)| {
                    is_unset(field) || agrees(level.field(name), field, object.attribute(name))
                })
        }
        (Value::List(written), Value::List(elements)) if is_unordered(level) => {
            same_set(level.element(0), written, elements)
        }
        (Value::List(written), Value::List(elements)) => {
            let mut pairs = written.iter().zip(elements).enumerate();
            written.len() == elements.len()
                && pairs.all(|(index, (written, element))| {
                    agrees(level.element(index), written, element)
                })
        }
        (Value::Null, other) | (other, Value::Null) => other.is_zero(),
        _ => configured == object,
    }
}

/// Whether each written element agrees with some actual element, and the other way round.
fn same_set(element: Level<'_>, written: &[Value], elements: &[Value]) -> bool {
    if !has_fixed_fields(element) && elements.iter().all(Value::is_wholly_known) {
        return Value::set(written.to_vec()) == Value::set(elements.to_vec());
    }
    written
        .iter()
        .all(|written| elements.iter().any(|other| agrees(element, written, other)))
        && elements.iter().all(|other| {
            written
                .iter()
                .any(|written| agrees(element, written, other))
        })
}

fn is_unordered(level: Level<'_>) -> bool {
    level.is_set() && !matches!(level, Level::Singleton(..))
}

fn has_fixed_fields(level: Level<'_>) -> bool {
    matches!(
        level,
        Level::Object(_) | Level::Singleton(..) | Level::Type(Type::Object(_))
    )
}
