//! Doc comments of fields.

use super::lowering::Lowering;
use crate::intern::Text;
use crate::program::{Declared, FieldDeclaration};
use crate::syntax::ast::{self, Expression};

impl<'a> Lowering<'_, 'a> {
    /// The doc comments of a field. In `a: b: 1` they belong to `b`.
    pub(super) fn comments_above(&mut self, field: &'a ast::Field) -> Vec<Text> {
        if !self.code.is_documented {
            return Vec::new();
        }
        let mut comments: Vec<Text> = field
            .comments
            .doc()
            .map(|group| self.code.interner.text(group.text().trim()))
            .collect();
        comments.append(&mut self.above);
        if is_chain(&field.value) {
            self.above = std::mem::take(&mut comments);
        }
        comments
    }

    /// Stores the doc comments of a field.
    pub(super) fn document(&mut self, declared: &Declared, comments: Vec<Text>) {
        let (Declared::Field(FieldDeclaration { slot, .. })
        | Declared::Pattern { slot, .. }
        | Declared::Dynamic { slot, .. }) = declared
        else {
            return;
        };
        if !comments.is_empty() {
            self.code.documentation.insert(slot.value, comments);
        }
    }
}

/// Whether a value is the rest of a chain of labels, as `b: 1` is in `a: b: 1`, and its field has a
/// fixed label.
fn is_chain(value: &Expression) -> bool {
    let Expression::Struct(value) = value else {
        return false;
    };
    let [ast::Declaration::Field(inner)] = value.declarations.as_slice() else {
        return false;
    };
    value.open.is_none()
        && matches!(
            inner.label,
            ast::Label::Identifier(_) | ast::Label::Literal(_)
        )
}
