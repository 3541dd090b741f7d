//! Lays out a [`Difference`] as Terraform's lines, with their signs and their indentation.

use pravo_terraform::hcl::syntax::is_identifier;

use super::difference::{BlockGroup, Difference, DifferenceContent, Edit, MemberDifferences};
use super::strings::quoted;
use crate::render::paint::{Color, Paint};
use crate::render::text::{UNKNOWN, counted};

const INDENT: &str = "    ";

/// The attributes that are shown in full even if they are unchanged, because they identify an
/// object.
const IDENTIFYING: [&str; 3] = ["id", "name", "tags"];

/// How a value is laid out. The value starts in the middle of a line, and does not end its last.
#[derive(Clone, Copy)]
pub(super) struct DiffLayout {
    paint: Paint,
    /// How deeply the line on which the value starts is nested.
    depth: usize,
    shows_unchanged: bool,
    /// Whether a removed value ends with `-> null`.
    points_to_null: bool,
    /// Whether the lines have a column for signs.
    has_signs: bool,
}

impl DiffLayout {
    pub(super) fn new(paint: Paint) -> Self {
        Self {
            paint,
            depth: 0,
            shows_unchanged: false,
            points_to_null: true,
            has_signs: true,
        }
    }

    pub(super) fn showing_unchanged(mut self, shows_unchanged: bool) -> Self {
        self.shows_unchanged |= shows_unchanged;
        self
    }

    pub(super) fn without_signs(mut self) -> Self {
        self.has_signs = false;
        self.pointing_to_null(false)
    }

    fn pointing_to_null(mut self, points_to_null: bool) -> Self {
        self.points_to_null = points_to_null;
        self
    }

    fn deeper(mut self) -> Self {
        self.depth += 1;
        self
    }

    /// The start of a line: its indentation and its sign.
    pub(super) fn margin(self, edit: Edit) -> String {
        let indentation = INDENT.repeat(self.depth);
        if !self.has_signs {
            return indentation;
        }
        let sign = match edit {
            Edit::Keep => " ".into(),
            Edit::Add => self.paint.paint(Color::Green, "+"),
            Edit::Remove => self.paint.paint(Color::Red, "-"),
            Edit::Change => self.paint.paint(Color::Yellow, "~"),
        };
        format!("{indentation}  {sign} ")
    }

    pub(super) fn text(self, difference: &Difference) -> String {
        let forces = self.replacement_mark(difference);
        let to_null = self.null_suffix(difference);
        let closing = self.margin(Edit::Keep);

        match &difference.content {
            DifferenceContent::Literal { before, after } => {
                self.literal(difference, before.as_deref(), after.as_deref()) + &forces
            }
            DifferenceContent::Heredoc(lines) => {
                let line =
                    |(edit, line): &(Edit, String)| self.deeper().margin(*edit) + line + "\n";
                let lines: String = lines.iter().map(line).collect();
                format!("<<-EOT{forces}\n{lines}{closing}EOT{to_null}")
            }
            DifferenceContent::Json(document) => self.json(difference, document),
            DifferenceContent::OtherType { removed, added } => {
                let side = self.pointing_to_null(false);
                format!(
                    "{} {} {}",
                    side.text(removed),
                    self.arrow(),
                    side.text(added)
                )
            }
            DifferenceContent::Unknown(None) => format!("{UNKNOWN}{forces}"),
            DifferenceContent::Unknown(Some(replaced)) => {
                let replaced = self.pointing_to_null(false).text(replaced);
                format!("{replaced} -> {UNKNOWN}{forces}")
            }
            DifferenceContent::Sensitive => format!("(sensitive value){to_null}{forces}"),
            DifferenceContent::SensitiveBlock => format!(
                "{{{forces}\n\
                 {closing}  # At least one attribute in this block is (or was) sensitive,\n\
                 {closing}  # so its contents will not be displayed.\n\
                 {closing}}}"
            ),
            DifferenceContent::WriteOnly { is_sensitive } => {
                let sensitive = if *is_sensitive { "sensitive, " } else { "" };
                format!("({sensitive}write-only attribute){to_null}{forces}")
            }
            DifferenceContent::Object {
                members,
                has_schema,
            } => {
                let inner = self.deeper().pointing_to_null(*has_schema);
                self.enclose(difference, ['{', '}'], &inner.attribute_lines(members))
            }
            DifferenceContent::Map {
                entries,
                has_schema,
            } => {
                let points_to_null = !has_schema && difference.edit != Edit::Remove;
                let inner = self.deeper().pointing_to_null(points_to_null);
                self.enclose(
                    difference,
                    ['{', '}'],
                    &inner.entry_lines(entries, !has_schema),
                )
            }
            DifferenceContent::Sequence {
                elements,
                shows_neighbours,
            } => {
                let inner = self.deeper().pointing_to_null(false);
                let lines = inner.element_lines(elements, *shows_neighbours);
                self.enclose(difference, ['[', ']'], &lines)
            }
            DifferenceContent::Block { attributes, groups } => {
                if attributes.is_empty() && groups.is_empty() {
                    return format!("{{}}{forces}");
                }
                let attribute_lines = self.deeper().attribute_lines(attributes);
                let block_lines = self.deeper().block_lines(groups, !attributes.is_empty());
                format!("{{{forces}\n{attribute_lines}{block_lines}{closing}}}")
            }
        }
    }

    fn literal(self, difference: &Difference, before: Option<&str>, after: Option<&str>) -> String {
        let null = self.paint.paint(Color::Dim, "null");
        let old = before.unwrap_or(&null);
        let new = after.unwrap_or(&null);
        match difference.edit {
            Edit::Add => new.to_owned(),
            Edit::Remove if before.is_some() => format!("{old}{}", self.null_suffix(difference)),
            Edit::Remove | Edit::Keep => old.to_owned(),
            Edit::Change => format!("{old} {} {new}", self.arrow()),
        }
    }

    /// A string as a call of `jsonencode`. `document` is the difference of what the string holds.
    fn json(self, string: &Difference, document: &Difference) -> String {
        let is_only_whitespace = string.edit == Edit::Change && document.edit == Edit::Keep;
        let (remark, forces) = match (is_only_whitespace, string.forces_replacement) {
            (true, true) => (" # whitespace changes force replacement", String::new()),
            (true, false) => (" # whitespace changes", String::new()),
            (false, _) => ("", self.replacement_mark(string)),
        };

        let inner = self
            .deeper()
            .pointing_to_null(false)
            .showing_unchanged(is_only_whitespace);
        let text = inner.text(document);
        if !text.contains('\n') {
            return format!("jsonencode({text}){remark}{forces}");
        }

        let is_edited = string.edit == Edit::Change && !is_only_whitespace;
        let opening = inner.margin(if is_edited { Edit::Change } else { Edit::Keep });
        let closing = self.margin(Edit::Keep);
        let to_null = self.null_suffix(string);
        format!("jsonencode({remark}\n{opening}{text}{forces}\n{closing}){to_null}")
    }

    /// Puts the lines of a collection between its brackets.
    fn enclose(self, collection: &Difference, [open, close]: [char; 2], lines: &str) -> String {
        let forces = self.replacement_mark(collection);
        let to_null = self.null_suffix(collection);
        if lines.is_empty() {
            return format!("{open}{close}{to_null}{forces}");
        }
        let closing = self.margin(Edit::Keep);
        format!("{open}{forces}\n{lines}{closing}{close}{to_null}")
    }

    /// The lines of the attributes of a block or an object. Hidden attributes count for the
    /// alignment too.
    fn attribute_lines(self, attributes: &MemberDifferences) -> String {
        let widths = attributes.keys().map(|name| attribute_name(name).len());
        let width = widths.max().unwrap_or(0);

        let mut lines = String::new();
        let mut hidden = 0;
        for (name, attribute) in attributes {
            let layout = self.showing_unchanged(IDENTIFYING.contains(&name.as_str()));
            if layout.hides(attribute) {
                hidden += 1;
            } else {
                lines += &layout.assignment(&attribute_name(name), width, attribute);
                lines.push('\n');
            }
        }
        lines + &self.hidden_line(hidden, "attribute")
    }

    fn entry_lines(self, entries: &MemberDifferences, aligns_keys: bool) -> String {
        let widths = entries.keys().map(|key| quoted(key).len());
        let width = if aligns_keys { widths.max() } else { None };

        let mut lines = String::new();
        let mut hidden = 0;
        for (key, entry) in entries {
            if self.hides(entry) {
                hidden += 1;
                continue;
            }
            lines += &self.assignment(&quoted(key), width.unwrap_or(0), entry);
            if matches!(entry.content, DifferenceContent::Object { .. }) {
                lines.push(',');
            }
            lines.push('\n');
        }
        lines + &self.hidden_line(hidden, "element")
    }

    /// `name = value` with its margin, where the name is padded to `width`.
    pub(super) fn assignment(self, name: &str, width: usize, value: &Difference) -> String {
        let padding = " ".repeat(width.saturating_sub(name.chars().count()));
        let margin = self.margin(value.edit);
        format!("{margin}{name}{padding} = {}", self.text(value))
    }

    /// The lines of a list or a set. With neighbours, each run of hidden elements is counted in its
    /// place. Otherwise all are counted at the end.
    fn element_lines(self, elements: &[Difference], shows_neighbours: bool) -> String {
        let mut lines = String::new();
        let mut hidden = 0;
        for (index, element) in elements.iter().enumerate() {
            let nearby = &elements[index.saturating_sub(1)..elements.len().min(index + 2)];
            let is_neighbour = shows_neighbours
                && element.edit == Edit::Keep
                && nearby.iter().any(|other| other.edit != Edit::Keep);
            let layout = self.showing_unchanged(is_neighbour);
            if layout.hides(element) {
                hidden += 1;
                continue;
            }

            if shows_neighbours {
                lines += &self.hidden_line(std::mem::take(&mut hidden), "element");
            }
            lines.extend([&self.margin(element.edit), &layout.text(element), ",\n"]);
        }
        lines + &self.hidden_line(hidden, "element")
    }

    /// The nested blocks of a block. If that block has attributes, each group starts with a blank
    /// line.
    fn block_lines(self, groups: &[BlockGroup], follows_attributes: bool) -> String {
        let mut lines = String::new();
        let mut hidden = 0;
        for group in groups {
            let mut needs_blank_line = follows_attributes;
            for block in &group.blocks {
                if self.hides(&block.body) {
                    hidden += 1;
                    continue;
                }
                if std::mem::take(&mut needs_blank_line) {
                    lines.push('\n');
                }
                lines += &self.margin(block.body.edit);
                lines += &attribute_name(&group.name);
                if let Some(label) = &block.label {
                    lines.extend([" ", &quoted(label)]);
                }
                lines.extend([" ", &self.text(&block.body), "\n"]);
            }
        }

        if hidden > 0 {
            lines.push('\n');
        }
        lines + &self.hidden_line(hidden, "block")
    }

    fn hides(self, difference: &Difference) -> bool {
        difference.edit == Edit::Keep && !self.shows_unchanged
    }

    /// The line that counts what is hidden, or nothing if `count` is zero.
    fn hidden_line(self, count: usize, noun: &str) -> String {
        if count == 0 {
            return String::new();
        }
        let remark = format!(
            "# ({} hidden)",
            counted(count, &format!("unchanged {noun}"))
        );
        let margin = self.margin(Edit::Keep);
        format!("{margin}{}\n", self.paint.paint(Color::Dim, &remark))
    }

    fn arrow(self) -> String {
        self.paint.paint(Color::Yellow, "->").into_owned()
    }

    fn null_suffix(self, difference: &Difference) -> String {
        if self.points_to_null && difference.edit == Edit::Remove {
            format!(" {}", self.paint.paint(Color::Dim, "-> null"))
        } else {
            String::new()
        }
    }

    fn replacement_mark(self, difference: &Difference) -> String {
        if difference.forces_replacement {
            format!(" {}", self.paint.paint(Color::Red, "# forces replacement"))
        } else {
            String::new()
        }
    }
}

/// The name of an attribute or an output, in quotes unless it is an identifier.
pub(super) fn attribute_name(name: &str) -> String {
    if is_identifier(name) {
        name.to_owned()
    } else {
        quoted(name)
    }
}
