//! Import declarations.

use super::Formatter;
use super::printer::Whitespace;
use crate::ast::*;

impl<'a> Formatter<'a> {
    /// Prints an import declaration. A single package stays without parentheses, unless it had them
    /// or a comment precedes its path.
    pub(super) fn import(&mut self, node: &'a Import) {
        self.printer.space(node.space);
        self.word("import");
        self.request(Whitespace::BLANK);
        let plain = |spec: &ImportSpec| {
            spec.comments
                .groups()
                .iter()
                .all(|group| group.position > 1)
        };

        match node.specs.as_slice() {
            [] => {
                if let Some(place) = node.open {
                    self.printer.place(place);
                }
                self.operator("(");
                if let Some(place) = node.close {
                    self.printer.place(place);
                }
                self.operator(")");
                self.request(Whitespace::NEWLINE);
                return;
            }
            [spec] if plain(spec) && node.open.is_none() => self.import_specs(&node.specs),
            _ => {
                if let Some(place) = node.open {
                    self.printer.place(place);
                }
                self.operator("(");
                self.request(Whitespace::NEWLINE | Whitespace::INDENT);
                self.import_specs(&node.specs);
                self.request(Whitespace::UNINDENT | Whitespace::NEWLINE);
                if let Some(place) = node.close {
                    self.printer.place(place);
                }
                self.operator(")");
                self.request(Whitespace::NEWLINE);
            }
        }
        self.request(Whitespace::SECTION | Whitespace::NO_OVERRIDE);
    }

    fn import_specs(&mut self, specs: &'a [ImportSpec]) {
        self.push_frame();
        for (at, spec) in specs.iter().enumerate() {
            if at > 0 {
                self.request(Whitespace::DECLARATION_COMMA);
            }
            self.enter(&spec.comments);
            match &spec.name {
                Some(name) => {
                    self.label_name(name);
                    self.request(Whitespace::BLANK);
                }
                None => self.next_position(),
            }
            self.enter(&spec.path.comments);
            self.printer.space(spec.path.space);
            self.printer.literal(&spec.path);
            self.leave();
            self.request(Whitespace::NEWLINE);
            self.leave();
        }
        self.leave();
    }
}
