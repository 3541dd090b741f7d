//! Import declarations.

use super::Formatter;
use super::printer::White;
use crate::ast::*;

impl<'a> Formatter<'a> {
    pub(super) fn import(&mut self, node: &'a Import) {
        self.printer.space(node.space);
        self.word("import");
        self.white(White::BLANK);
        let plain = |spec: &ImportSpec| spec.comments.groups().iter().all(|group| group.position > 1);
        match node.specs.as_slice() {
            [] => {
                node.open.into_iter().for_each(|place| self.printer.place(place));
                self.operator("(");
                node.close.into_iter().for_each(|place| self.printer.place(place));
                self.operator(")");
                self.white(White::NEWLINE);
                return;
            }
            [spec] if plain(spec) && node.open.is_none() => self.import_specs(&node.specs),
            _ => {
                node.open.into_iter().for_each(|place| self.printer.place(place));
                self.operator("(");
                self.white(White::NEWLINE | White::INDENT);
                self.import_specs(&node.specs);
                self.white(White::UNINDENT | White::NEWLINE);
                node.close.into_iter().for_each(|place| self.printer.place(place));
                self.operator(")");
                self.white(White::NEWLINE);
            }
        }
        self.white(White::SECTION | White::NO_OVERRIDE);
    }

    fn import_specs(&mut self, specs: &'a [ImportSpec]) {
        self.enter_part();
        for (at, spec) in specs.iter().enumerate() {
            if at > 0 {
                self.white(White::DECLARATION_COMMA);
            }
            self.enter(&spec.comments);
            match &spec.name {
                Some(name) => {
                    self.label_name(name);
                    self.white(White::BLANK);
                }
                None => self.next_part(),
            }
            self.enter(&spec.path.comments);
            self.printer.space(spec.path.space);
            self.printer.literal(&spec.path);
            self.leave();
            self.white(White::NEWLINE);
            self.leave();
        }
        self.leave();
    }
}
