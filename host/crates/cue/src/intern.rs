//! Texts and labels by number.
//!
//! Equal texts have equal numbers, so that names are compared as integers. Labels of hidden fields
//! carry the import path of their package.

use std::hash::BuildHasher;
use std::sync::Arc;

/// The ID of an interned string.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Text(pub u32);

/// What a label is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum LabelKind {
    /// `a`, `"a-b"`
    Regular,
    /// `#A`
    Definition,
    /// `_a`
    Hidden,
    /// `_#A`
    HiddenDefinition,
    /// An element of a list.
    Index,
    /// Not a field: the value of a `let`, an operand, the root.
    Anonymous,
}

/// A label: its kind, and its name or index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Label(u32);

impl Label {
    /// No field.
    pub const NONE: Self = Self(5);

    /// A label of a kind.
    pub fn new(kind: LabelKind, id: u32) -> Self {
        let tag = match kind {
            LabelKind::Regular => 0,
            LabelKind::Definition => 1,
            LabelKind::Hidden => 2,
            LabelKind::HiddenDefinition => 3,
            LabelKind::Index => 4,
            LabelKind::Anonymous => 5,
        };
        Self(id << 3 | tag)
    }

    /// An element of a list.
    pub fn index(index: usize) -> Self {
        Self::new(LabelKind::Index, index as u32)
    }

    /// A regular field.
    pub fn regular(text: Text) -> Self {
        Self::new(LabelKind::Regular, text.0)
    }

    /// What it is.
    pub fn kind(self) -> LabelKind {
        match self.0 & 7 {
            0 => LabelKind::Regular,
            1 => LabelKind::Definition,
            2 => LabelKind::Hidden,
            3 => LabelKind::HiddenDefinition,
            4 => LabelKind::Index,
            _ => LabelKind::Anonymous,
        }
    }

    /// Kind and text as one number.
    pub(crate) fn number(self) -> u32 {
        self.0
    }

    /// The ID of its name, or its index.
    pub fn id(self) -> u32 {
        self.0 >> 3
    }

    /// The name of a label that is not an index.
    pub fn text(self) -> Text {
        Text(self.id())
    }

    /// Whether it is a regular field.
    pub fn is_regular(self) -> bool {
        self.0 & 7 == 0
    }

    /// `#A` or `_#A`
    pub fn is_definition(self) -> bool {
        matches!(self.0 & 7, 1 | 3)
    }

    /// `_a` or `_#A`
    pub fn is_hidden(self) -> bool {
        matches!(self.0 & 7, 2 | 3)
    }

    /// An element of a list.
    pub fn is_index(self) -> bool {
        self.0 & 7 == 4
    }
}

/// Interned strings.
#[derive(Clone, Debug, Default)]
pub struct Interner {
    texts: Vec<Arc<str>>,
    bytes: usize,
    /// A hash table with linear probing, at most half full. Unlike a map, it is copied and enlarged
    /// without touching the strings.
    slots: Vec<Slot>,
    hasher: foldhash::fast::RandomState,
}

/// A place in the table of an [`Interner`].
#[derive(Clone, Copy, Debug, Default)]
struct Slot {
    hash: u32,
    /// The ID of the string plus one, or 0 if the slot is free.
    entry: u32,
}

impl Interner {
    /// Interns a string, and returns its ID.
    pub fn text(&mut self, text: &str) -> Text {
        let hash = self.hash(text);
        if let Some(known) = self.probe(hash, text) {
            return known;
        }
        self.bytes += text.len();
        self.texts.push(Arc::from(text));
        if 2 * self.texts.len() > self.slots.len() {
            let larger = vec![Slot::default(); (4 * self.texts.len()).next_power_of_two()];
            for slot in std::mem::replace(&mut self.slots, larger) {
                if slot.entry != 0 {
                    self.place(slot);
                }
            }
        }
        let entry = self.texts.len() as u32;
        self.place(Slot { hash, entry });
        Text(entry - 1)
    }

    /// The ID of a string, if it has been interned.
    pub fn find(&self, text: &str) -> Option<Text> {
        self.probe(self.hash(text), text)
    }

    fn hash(&self, text: &str) -> u32 {
        self.hasher.hash_one(text) as u32
    }

    /// Looks a string up in the table, given its hash.
    fn probe(&self, hash: u32, text: &str) -> Option<Text> {
        let mask = self.slots.len().checked_sub(1)?;
        let taken = (hash as usize..)
            .map(|at| self.slots[at & mask])
            .take_while(|slot| slot.entry != 0);
        taken
            .filter(|slot| slot.hash == hash)
            .map(|slot| Text(slot.entry - 1))
            .find(|id| **self.get(*id) == *text)
    }

    /// Fills the first free slot for a hash.
    fn place(&mut self, slot: Slot) {
        let mask = self.slots.len() - 1;
        let mut at = slot.hash as usize & mask;
        while self.slots[at].entry != 0 {
            at = (at + 1) & mask;
        }
        self.slots[at] = slot;
    }

    /// The string with this ID.
    pub fn get(&self, text: Text) -> &Arc<str> {
        static EMPTY: std::sync::LazyLock<Arc<str>> = std::sync::LazyLock::new(|| Arc::from(""));
        self.texts.get(text.0 as usize).unwrap_or(&EMPTY)
    }

    /// A regular label.
    pub fn regular(&mut self, text: &str) -> Label {
        Label::regular(self.text(text))
    }

    /// The label that an identifier names in a package.
    pub fn identifier(&mut self, name: &str, package: &str) -> Label {
        if name.starts_with("_#") {
            let text = self.text(&format!("{name}\0{package}"));
            Label::new(LabelKind::HiddenDefinition, text.0)
        } else if name.starts_with('_') {
            let text = self.text(&format!("{name}\0{package}"));
            Label::new(LabelKind::Hidden, text.0)
        } else if name.starts_with('#') {
            let text = self.text(name);
            Label::new(LabelKind::Definition, text.0)
        } else {
            self.regular(name)
        }
    }

    /// The name of a label, and the package of a hidden label. The package is empty for other
    /// labels.
    pub fn name(&self, label: Label) -> (&str, &str) {
        let text: &str = self.get(label.text());
        if label.is_hidden() {
            text.split_once('\0').unwrap_or((text, ""))
        } else {
            (text, "")
        }
    }

    /// The number of interned strings.
    pub fn len(&self) -> usize {
        self.texts.len()
    }

    /// The total length of the interned strings.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Whether no string has been interned.
    pub fn is_empty(&self) -> bool {
        self.texts.is_empty()
    }
}

/// Whether a string can be used as a field name without quotes.
pub fn is_identifier(text: &str) -> bool {
    let rest = text
        .strip_prefix("_#")
        .or_else(|| text.strip_prefix('#'))
        .unwrap_or(text);
    let mut chars = rest.chars();
    let good = |c: char| c == '_' || c == '$' || c.is_alphabetic();
    chars.next().is_some_and(good) && chars.all(|c| good(c) || c.is_numeric()) && text != "_"
}
