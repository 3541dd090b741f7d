//! Bodies, with their attributes and blocks, and how they are written in the native syntax.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span};

use super::json::JsonNode;
use super::parser::{Parsed, Parser, syntax_error};
use super::{Expression, ExpressionKind, json_body};
use crate::value::Name;

/// A file, or the inside of a block, in either syntax. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct Body {
    pub span: Span,
    pub(super) form: BodySyntax,
}

#[derive(Clone, Debug)]
pub(super) enum BodySyntax {
    Native(Arc<Content>),
    Json(JsonNode),
}

/// What is in a body, in the order of the source.
#[derive(Clone, Debug, Default)]
pub struct Content {
    pub attributes: Vec<Attribute>,
    pub blocks: Vec<Block>,
}

#[derive(Clone, Debug)]
pub struct Attribute {
    pub name: Label,
    pub value: Arc<Expression>,
}

#[derive(Clone, Debug)]
pub struct Block {
    pub kind: Label,
    pub labels: Vec<Label>,
    pub body: Body,
}

/// A name and where it is written.
#[derive(Clone, Debug)]
pub struct Label {
    pub text: Name,
    pub span: Span,
}

impl Body {
    /// The attributes and blocks. `labels` gives the number of labels for each kind of block that
    /// the caller expects.
    ///
    /// In JSON, that is what makes a property a block. In the native syntax, other blocks are
    /// returned too, for the caller to refuse.
    pub fn content(
        &self,
        labels: impl Fn(&str) -> Option<usize>,
    ) -> Result<Arc<Content>, Diagnostic> {
        let content = match &self.form {
            BodySyntax::Native(content) => content,
            BodySyntax::Json(node) => return json_body::content(node, &labels).map(Arc::new),
        };
        for Block {
            kind,
            labels: given,
            ..
        } in &content.blocks
        {
            if let Some(count) = labels(&kind.text).filter(|count| *count != given.len()) {
                let message = format!(
                    "the block `{}` takes {count} label{}, not {}",
                    kind.text,
                    if count == 1 { "" } else { "s" },
                    given.len()
                );
                return Err(syntax_error(given.get(count).unwrap_or(kind).span, message));
            }
        }
        Ok(content.clone())
    }

    /// The attributes of a body that must not have blocks, such as that of `locals`.
    pub fn attributes(&self) -> Result<Vec<Attribute>, Diagnostic> {
        let content = self.content(|_| None)?;
        match content.blocks.first() {
            Some(block) => Err(syntax_error(block.kind.span, "a block is not allowed here")
                .with_help("an attribute has `=` after its name")),
            None => Ok(content.attributes.clone()),
        }
    }
}

impl Content {
    /// Fails if an attribute is set twice.
    pub(super) fn check_unique(self) -> Parsed<Self> {
        let mut seen = HashMap::new();
        for Attribute { name, .. } in &self.attributes {
            if let Some(first) = seen.insert(&name.text, name.span) {
                return Err(syntax_error(
                    name.span,
                    format!("the attribute `{}` is set twice", name.text),
                )
                .at(first, "first set here"));
            }
        }
        Ok(self)
    }
}

impl Parser<'_> {
    pub(super) fn file(&mut self) -> Parsed<Body> {
        let content = self.with_lines(true, Self::lines)?;
        if self.rest().is_empty() {
            Ok(self.body(0, content))
        } else {
            Err(self.expected("an attribute or a block"))
        }
    }

    fn body(&self, start: usize, content: Content) -> Body {
        Body {
            span: self.span_from(start),
            form: BodySyntax::Native(content.into()),
        }
    }

    /// Attributes and blocks, up to a closing brace or the end of the text.
    fn lines(&mut self) -> Parsed<Content> {
        let mut content = Content::default();
        self.skip_lines();
        while !self.rest().is_empty() && !self.rest().starts_with('}') {
            let name = self.name("an attribute or a block")?;
            if self.take("=") {
                content.attributes.push(Attribute {
                    name,
                    value: self.expression()?.into(),
                });
            } else {
                content
                    .blocks
                    .push(self.nested(|parser| parser.block(name))?);
            }
            if !self.skip_lines() && !self.rest().is_empty() {
                return Err(self.expected("the end of the line"));
            }
        }
        content.check_unique()
    }

    fn name(&mut self, what: &str) -> Parsed<Label> {
        let start = self.start();
        Ok(Label {
            text: self.identifier(what)?,
            span: self.span_from(start),
        })
    }

    /// Parses the labels and the body of a block, after its `kind`.
    fn block(&mut self, kind: Label) -> Parsed<Block> {
        let mut labels = Vec::new();
        while !self.peek().starts_with('{') {
            labels.push(self.label(if labels.is_empty() {
                "`=`, a label or `{`"
            } else {
                "a label or `{`"
            })?);
        }
        let start = self.at;
        let opening = self.here();
        self.advance(1);
        let content = if self.skip_lines() || self.rest().starts_with('}') {
            self.lines()?
        } else {
            self.one_line()?
        };
        if !self.take("}") {
            return Err(self.expected("`}`").at(opening, "the block starts here"));
        }
        Ok(Block {
            kind,
            labels,
            body: self.body(start, content),
        })
    }

    /// The inside of a block on one line, which is one attribute.
    fn one_line(&mut self) -> Parsed<Content> {
        let name = self.name("an attribute or `}`")?;
        self.require("=")?;
        Ok(Content {
            attributes: vec![Attribute {
                name,
                value: self.expression()?.into(),
            }],
            blocks: Vec::new(),
        })
    }

    /// Parses a block's label, which is a name or a quoted string. `what` describes the expected
    /// input for an error.
    fn label(&mut self, what: &str) -> Parsed<Label> {
        let start = self.start();
        if !self.take("\"") {
            return self.name(what);
        }
        match self.quoted(start)? {
            ExpressionKind::Literal(text) => Ok(Label {
                text: text.as_str().unwrap_or_default().into(),
                span: self.span_from(start),
            }),
            _ => Err(syntax_error(
                self.span_from(start),
                "a label cannot contain `${` or `%{`",
            )),
        }
    }
}
