//! What an expanded shape says about its fields and elements.

use std::collections::BTreeSet;
use std::rc::Rc;

use pravo_cue::program::{Declared, Element, Expr, Slot};
use pravo_cue::{Label, Map};

use super::{ANYTHING, Fields, MemberKey, PlaceTable};
use crate::dead_tests::shapes::Combination::{Either, Embedded, Unified};
use crate::dead_tests::shapes::{Closing, Group, PlaceId, ScopeId, ValueShape, Verdict, Verdicts};

/// The number of parts from which a group is indexed.
const INDEXED: usize = 16;

impl<'p> PlaceTable<'p> {
    /// The declarations of a struct literal by label, from the cache if possible.
    fn fields(&mut self, literal: u32) -> Rc<Fields<'p>> {
        let found = self.code.structs.get(literal as usize);
        Rc::clone(self.fields.entry(literal).or_insert_with(|| {
            let mut fields = Fields::default();
            for declared in found.into_iter().flat_map(|found| &found.declarations) {
                let label = match declared {
                    Declared::Field(field) => Some(field.label),
                    Declared::Dynamic { .. } | Declared::Pattern { .. } => None,
                    Declared::Embedding(_) | Declared::Comprehension(_) => continue,
                };
                fields.entry(label).or_default().push(declared);
            }
            Rc::new(fields)
        }))
    }

    fn has_ellipsis(&self, literal: u32) -> bool {
        self.code
            .structs
            .get(literal as usize)
            .is_none_or(|one| one.open)
    }

    /// The labels that a shape declares, and `None` if it may affect others too.
    fn mentions(&mut self, shape: &ValueShape) -> BTreeSet<Option<Label>> {
        let mut labels = BTreeSet::new();
        for part in shape.parts() {
            match part {
                _ if !self.spend(1) => return BTreeSet::from([None]),
                ValueShape::Struct(literal, _) => {
                    let fields = self.fields(*literal);
                    self.spend(fields.len());
                    labels.extend(fields.keys().copied());
                    if self.has_ellipsis(*literal) {
                        labels.insert(None);
                    }
                }
                ValueShape::Group(_) | ValueShape::Always(Verdict::Absent) => {}
                _ => labels.extend([None]),
            }
        }
        labels
    }

    /// The regular fields that any variant declares.
    pub(in crate::dead_tests) fn labels(&mut self, place: PlaceId) -> Vec<Label> {
        let shape = self.shape(place);
        let labels = self.mentions(&shape).into_iter().flatten();
        labels.filter(|label| label.is_regular()).collect()
    }

    /// The parts of a group that may declare the member `key`. Large groups are indexed by label on
    /// first use.
    ///
    /// In the index, `None` has the parts that may affect any label, so those are always included.
    /// Alternatives are never filtered, because one that lacks the member still says that it may be
    /// absent.
    fn relevant(&mut self, group: &Group, key: MemberKey) -> Vec<ValueShape> {
        let label = match key {
            MemberKey::Field(label) if group.how != Either && group.parts.len() >= INDEXED => label,
            _ => return group.parts.clone(),
        };
        let index = group.index.get_or_init(|| {
            let mut index: Map<_, Vec<_>> = Map::default();
            for part in &group.parts {
                let labels = self.mentions(part);
                let is_general = labels.contains(&None);
                for label in labels
                    .into_iter()
                    .filter(|one| !is_general || one.is_none())
                {
                    index.entry(label).or_default().push(part.clone());
                }
            }
            index
        });
        let found = [index.get(&Some(label)), index.get(&None)];
        found.into_iter().flatten().flatten().cloned().collect()
    }

    /// The declarations that the place `parent` has for its member `key`, whose own place is
    /// `member`.
    pub(super) fn declarations_in(
        &mut self,
        parent: PlaceId,
        key: MemberKey,
        member: PlaceId,
    ) -> ValueShape {
        let shape = self.shape(parent);
        let found = self.select(&shape, key, member);
        match key {
            MemberKey::Field(label) if label.is_definition() => found.closed(Closing::Definition),
            // Other roots may publish more than they do now.
            MemberKey::Field(label) if self.code.interner.name(label).0 == "$roots" => {
                ValueShape::group(Embedded, [found, ANYTHING])
            }
            _ => found,
        }
    }

    /// Collects what an expanded shape declares for its member `key`, whose own place is `member`.
    /// The result is combined and closed in the same way as `shape`.
    fn select(&mut self, shape: &ValueShape, key: MemberKey, member: PlaceId) -> ValueShape {
        let is_data = !matches!(key, MemberKey::Field(label) if !label.is_regular());

        match shape {
            _ if !self.spend(1) => ANYTHING,
            ValueShape::Group(group) => {
                let parts = self.relevant(group, key);
                ValueShape::group(
                    group.how,
                    parts.iter().map(|part| self.select(part, key, member)),
                )
            }
            ValueShape::Closed(how, inner) => match (self.select(inner, key, member), how) {
                (found, Closing::Definition | Closing::Inherited) if is_data => {
                    found.closed(Closing::Inherited)
                }
                (found, Closing::Copied) if is_data => found.closed(Closing::Copied),
                (found, _) => found,
            },
            ValueShape::Struct(..) if key == MemberKey::Element => {
                ValueShape::Always(Verdict::Absent)
            }
            ValueShape::Struct(literal, scope) => self.select_field(*literal, *scope, key, member),
            ValueShape::List(literal, scope) if key == MemberKey::Element => {
                let elements = self.code.lists.get(*literal as usize).into_iter().flatten();
                let elements = elements.map(|element| match *element {
                    Element::Value(slot) => self.value(slot, *scope, member),
                    Element::Comprehension(id) => self.yielded(id, *scope),
                    Element::Rest(Some(value)) => ValueShape::Code(value, *scope),
                    Element::Rest(None) => ValueShape::Always(Verdict::Top),
                });
                ValueShape::group(Either, elements)
            }
            ValueShape::ListOf(elements) if key == MemberKey::Element => {
                ValueShape::Copy(*elements)
            }
            // Any value can have hidden fields and definitions.
            ValueShape::List(..) | ValueShape::ListOf(_) | ValueShape::NoMembers if !is_data => {
                ValueShape::Always(Verdict::Absent)
            }
            ValueShape::List(..) | ValueShape::ListOf(_) | ValueShape::NoMembers => {
                ValueShape::NoMembers
            }
            ValueShape::Always(_) => shape.clone(),
            ValueShape::Code(..) | ValueShape::Copy(_) => ANYTHING,
        }
    }

    fn value(&mut self, slot: Slot, scope: ScopeId, member: PlaceId) -> ValueShape {
        self.spend(1);
        ValueShape::Code(slot.value, self.enter_slot(scope, slot, member))
    }

    /// Unifies what one struct literal declares for a member: the fields of that name, and the
    /// patterns, computed labels and `...` that may apply to it.
    fn select_field(
        &mut self,
        literal: u32,
        scope: ScopeId,
        key: MemberKey,
        member: PlaceId,
    ) -> ValueShape {
        let fields = self.fields(literal);
        let (named, is_regular) = match key {
            MemberKey::Field(label) => (fields.get(&Some(label)), label.is_regular()),
            _ => (None, true),
        };
        let general = if is_regular { fields.get(&None) } else { None };

        let mut parts = Vec::new();
        if self.has_ellipsis(literal) {
            parts.push(ValueShape::Always(Verdict::Top));
        }
        for declared in named.into_iter().chain(general).flatten() {
            parts.push(match declared {
                Declared::Field(field) => self.value(field.slot, scope, member),
                Declared::Pattern { pattern, slot }
                    if matches!(self.code.expr(*pattern), Expr::Kind(_)) =>
                {
                    self.value(*slot, scope, member)
                }
                Declared::Pattern { slot, .. } | Declared::Dynamic { slot, .. } => {
                    self.value(*slot, scope, member).or_absent()
                }
                Declared::Embedding(_) | Declared::Comprehension(_) => continue,
            });
        }
        ValueShape::group(Unified, parts)
    }

    /// What the variants at a place say about a name.
    pub(in crate::dead_tests) fn verdicts(&mut self, place: PlaceId, label: Label) -> Verdicts {
        if let Some(known) = self.verdicts.get(&(place, label)) {
            return *known;
        }
        let shape = self.shape(place);
        let found = self.judge(&shape, label);
        self.verdicts.insert((place, label), found);
        found
    }

    /// What the variants of an expanded shape say about a name.
    fn judge(&mut self, shape: &ValueShape, label: Label) -> Verdicts {
        Verdicts::of([match shape {
            _ if !self.spend(1) => Verdict::May,
            ValueShape::Group(group) => {
                let parts = group.parts.iter().map(|part| self.judge(part, label));
                return parts
                    .reduce(|all, one| all.combine(group.how, one))
                    .unwrap_or_default();
            }
            ValueShape::Closed(how, inner) => return self.judge(inner, label).closed(*how),
            ValueShape::Struct(literal, _) => match self.fields(*literal) {
                fields if fields.contains_key(&Some(label)) => Verdict::Declares,
                fields if fields.contains_key(&None) || self.has_ellipsis(*literal) => Verdict::May,
                _ => Verdict::Silent,
            },
            ValueShape::List(..) | ValueShape::ListOf(_) | ValueShape::NoMembers => {
                return Verdicts::default();
            }
            ValueShape::Always(verdict) => *verdict,
            ValueShape::Code(..) | ValueShape::Copy(_) => Verdict::May,
        }])
    }
}
