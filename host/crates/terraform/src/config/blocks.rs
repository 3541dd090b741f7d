//! Merges a block with those that override it, and checks the names in it.

use std::collections::HashSet;
use std::sync::Arc;

use pravo_diag::{Diagnostic, Span, codes, nearest};
use pravo_hcl::syntax::{Attribute, Block, Body, Content, Label, is_identifier};
use pravo_hcl::value::Name;

use super::{Expr, newer};

pub(super) type Decoded<T> = Result<T, Diagnostic>;

/// The block whose contents go to the provider or the module even if they are named like
/// meta-arguments.
pub(super) const ESCAPE: &str = "_";

pub(super) fn invalid(span: Span, summary: impl Into<pravo_diag::Message>) -> Diagnostic {
    Diagnostic::error("terraform.block", summary).at(span, "")
}

pub(super) fn duplicate(what: impl std::fmt::Display, span: Span, first: Span) -> Diagnostic {
    Diagnostic::error("terraform.duplicate", format!("{what} is declared twice"))
        .at(span, "")
        .at(first, "first declared here")
}

/// The help for a misspelt name. It is empty if no name is close.
pub(crate) fn suggestion<'a>(name: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    nearest(name, names)
        .map(|near| format!("did you mean `{near}`?"))
        .unwrap_or_default()
}

/// The names that Terraform itself defines in a kind of block.
#[derive(Debug)]
pub(super) struct BlockSchema {
    /// What messages call the block.
    pub(super) what: &'static str,
    pub(super) attributes: &'static [&'static str],
    /// Each with its number of labels.
    pub(super) blocks: &'static [(&'static str, usize)],
}

impl BlockSchema {
    /// The number of labels of the nested block `name`, if the schema has such a block.
    fn labels(&self, name: &str) -> Option<usize> {
        self.blocks
            .iter()
            .find(|(kind, _)| *kind == name)
            .map(|(_, labels)| *labels)
    }

    fn has_attribute(&self, attribute: &Attribute) -> bool {
        self.attributes.contains(&&*attribute.name.text)
    }

    fn has_block(&self, block: &Block) -> bool {
        self.labels(&block.kind.text).is_some()
    }

    /// The contents of a body that may have no other names.
    pub(super) fn content(&self, body: &Body) -> Decoded<Arc<Content>> {
        self.check(body.content(|name| self.labels(name))?)
    }

    /// Like [`BlockSchema::content`], without the newer syntax that pravo knows by name.
    pub(super) fn supported_content(&self, body: &Body) -> Decoded<Arc<Content>> {
        let mut content = Arc::unwrap_or_clone(body.content(|name| self.labels(name))?);
        let is_supported = |name: &Label| newer::refusal(self.what, name).is_none();
        content.attributes.retain(|one| is_supported(&one.name));
        content.blocks.retain(|one| is_supported(&one.kind));
        self.check(content.into())
    }

    /// Returns `content`, unless it has an argument or a block that the schema lacks.
    pub(super) fn check(&self, content: Arc<Content>) -> Decoded<Arc<Content>> {
        newer::check_names(self.what, &content)?;
        let attributes = content
            .attributes
            .iter()
            .filter(|attribute| !self.has_attribute(attribute))
            .map(|attribute| (&attribute.name, "argument"));
        let blocks = content
            .blocks
            .iter()
            .filter(|block| !self.has_block(block))
            .map(|block| (&block.kind, "block"));
        let unknown = attributes
            .chain(blocks)
            .next()
            .map(|(name, kind)| self.unknown(name, kind));
        unknown.map_or(Ok(content), Err)
    }

    fn unknown(&self, Label { text: name, span }: &Label, kind: &str) -> Diagnostic {
        let help = match self.labels(name) {
            Some(_) => format!("it is a block: write `{name} {{ … }}`, without `=`"),
            None if self.attributes.contains(&&**name) => {
                format!("it is an argument: write `{name} = …`")
            }
            None => suggestion(
                name,
                self.attributes
                    .iter()
                    .copied()
                    .chain(self.blocks.iter().map(|(kind, _)| *kind)),
            ),
        };
        invalid(*span, format!("{} has no {kind} `{name}`", self.what)).with_help(help)
    }
}

/// A block, and those that override it.
#[derive(Clone, Debug)]
pub(super) struct MergedBlock {
    /// The header of the original block.
    pub(super) span: Span,
    pub(super) labels: Vec<Label>,
    pub(super) bodies: Vec<Body>,
}

impl From<&Block> for MergedBlock {
    fn from(block: &Block) -> Self {
        Self {
            span: header(block),
            labels: block.labels.clone(),
            bodies: vec![block.body.clone()],
        }
    }
}

pub(super) fn header(block: &Block) -> Span {
    block
        .labels
        .last()
        .map_or(block.kind.span, |last| block.kind.span.to(last.span))
}

impl MergedBlock {
    /// The label at `index`, which must be an identifier.
    pub(super) fn name(&self, index: usize) -> Decoded<Name> {
        let label = self
            .labels
            .get(index)
            .ok_or_else(|| invalid(self.span, "this block lacks a label"))?;
        identifier(&label.text, label.span)
    }

    /// The contents of a block that may have only the names in the schema.
    pub(super) fn fields(&self, schema: &BlockSchema) -> Decoded<BlockFields> {
        let layers = self
            .bodies
            .iter()
            .map(|body| schema.content(body).map(Arc::unwrap_or_clone));
        Ok(BlockFields {
            span: self.span,
            content: overlay(layers)?,
        })
    }

    /// The original and each override on its own.
    pub(super) fn layers(&self) -> impl Iterator<Item = Self> {
        self.bodies.iter().map(|body| Self {
            span: self.span,
            labels: self.labels.clone(),
            bodies: vec![body.clone()],
        })
    }

    /// Splits the block into its meta-arguments, which `meta` names, and the remaining arguments.
    pub(super) fn split(&self, meta: &'static BlockSchema) -> Decoded<(BlockFields, Arguments)> {
        let layers = self.bodies.iter().map(|body| {
            let content = body.content(|name| meta.labels(name))?;
            let attributes = content
                .attributes
                .iter()
                .filter(|attribute| meta.has_attribute(attribute))
                .cloned()
                .collect();
            Ok(Content {
                attributes,
                blocks: content
                    .blocks
                    .iter()
                    .filter(|block| meta.has_block(block))
                    .cloned()
                    .collect(),
            })
        });
        Ok((
            BlockFields {
                span: self.span,
                content: overlay(layers)?,
            },
            Arguments {
                bodies: self.bodies.clone(),
                meta,
            },
        ))
    }

    /// Collects the nested block `kind` from the original and from each override. This is for
    /// blocks such as `lifecycle`, which an override changes argument by argument instead of
    /// replacing them.
    pub(super) fn nested(&self, schema: &BlockSchema, kind: &str) -> Decoded<Self> {
        let mut nested = Self {
            span: self.span,
            labels: Vec::new(),
            bodies: Vec::new(),
        };
        for body in &self.bodies {
            nested.bodies.extend(
                single(&*body.content(|name| schema.labels(name))?, kind)?
                    .map(|block| block.body.clone()),
            );
        }
        Ok(nested)
    }
}

pub(super) fn identifier(name: &str, span: Span) -> Decoded<Name> {
    if is_identifier(name) {
        return Ok(name.into());
    }
    let help = "a name starts with a letter or an underscore, and has only letters, digits, \
                underscores and dashes";
    Err(invalid(span, format!("{name:?} is not a valid name")).with_help(help))
}

/// The block of this `kind` in `content`, if there is one. Two are an error.
pub(super) fn single<'c>(content: &'c Content, kind: &str) -> Decoded<Option<&'c Block>> {
    let mut blocks = content
        .blocks
        .iter()
        .filter(|block| *block.kind.text == *kind);
    match (blocks.next(), blocks.next()) {
        (Some(first), Some(second)) => Err(duplicate(
            format_args!("`{kind}`"),
            header(second),
            header(first),
        )),
        (only, _) => Ok(only),
    }
}

/// Merges the contents of a block and its overrides. Each layer replaces the attributes that it
/// sets, and all blocks of the kinds that it has.
fn overlay(mut layers: impl Iterator<Item = Decoded<Content>>) -> Decoded<Content> {
    fn kind(block: &Block) -> &str {
        match block.labels.first() {
            Some(generated) if &*block.kind.text == "dynamic" => &generated.text,
            _ => &block.kind.text,
        }
    }

    let mut merged = layers.next().transpose()?.unwrap_or_default();
    for layer in layers {
        let layer = layer?;
        let names: HashSet<&str> = layer
            .attributes
            .iter()
            .map(|attribute| &*attribute.name.text)
            .chain(layer.blocks.iter().map(kind))
            .collect();
        // Without a schema, JSON's dynamic blocks look like one attribute, whatever they generate.
        merged.attributes.retain(|attribute| {
            &*attribute.name.text == "dynamic" || !names.contains(&*attribute.name.text)
        });
        merged.blocks.retain(|block| !names.contains(kind(block)));
        merged.attributes.extend(layer.attributes);
        merged.blocks.extend(layer.blocks);
    }
    Ok(merged)
}

/// The contents of a block whose names have been checked.
pub(super) struct BlockFields {
    /// The header of the block.
    pub(super) span: Span,
    content: Content,
}

impl BlockFields {
    pub(super) fn get(&self, name: &str) -> Option<&Expr> {
        self.content
            .attributes
            .iter()
            .find(|attribute| *attribute.name.text == *name)
            .map(|attribute| &attribute.value)
    }

    pub(super) fn required(&self, name: &str) -> Decoded<&Expr> {
        self.get(name)
            .ok_or_else(|| invalid(self.span, format!("this block needs the argument `{name}`")))
    }

    pub(super) fn blocks(&self, kind: &str) -> impl Iterator<Item = MergedBlock> {
        self.content
            .blocks
            .iter()
            .filter(move |block| *block.kind.text == *kind)
            .map(MergedBlock::from)
    }

    /// A block of which there may be at most one.
    pub(super) fn block(&self, kind: &str) -> Decoded<Option<MergedBlock>> {
        Ok(single(&self.content, kind)?.map(MergedBlock::from))
    }

    /// Refuses names that have no meaning in Terraform, but that it does not pass on either.
    pub(super) fn refuse_reserved(&self, schema: &BlockSchema, reserved: &[&str]) -> Decoded<()> {
        newer::check_names(schema.what, &self.content)?;
        let mut names = self
            .content
            .attributes
            .iter()
            .map(|attribute| &attribute.name)
            .chain(self.content.blocks.iter().map(|block| &block.kind));
        let Some(name) = names.find(|name| reserved.contains(&&*name.text)) else {
            return Ok(());
        };
        let error = Diagnostic::error(
            codes::TERRAFORM_UNSUPPORTED,
            format!("`{}` is not supported in this block", name.text),
        )
        .at(name.span, "");
        Err(error.with_help(
            "Terraform reserves the name; to set an argument that has it, put that in a `_ { \
             … }` block",
        ))
    }
}

/// The part of a block that goes to a provider. Which of its names are blocks is known only with
/// the schema.
#[derive(Clone, Debug)]
pub struct Arguments {
    bodies: Vec<Body>,
    meta: &'static BlockSchema,
}

impl Arguments {
    /// The attributes and blocks without the meta-arguments, with overrides applied. `labels` is as
    /// for [`Body::content`].
    pub fn content(
        &self,
        labels: &dyn Fn(&str) -> Option<usize>,
    ) -> Result<Arc<Content>, Diagnostic> {
        overlay(self.bodies.iter().map(|body| self.layer(body, labels))).map(Arc::new)
    }

    pub(crate) fn may_call(&self, functions: &[&str]) -> bool {
        self.bodies.iter().any(|body| body.may_call(functions))
    }

    /// The contents of one body without its meta-arguments. What is in its `_` block is moved up
    /// into the result.
    fn layer(&self, body: &Body, labels: &dyn Fn(&str) -> Option<usize>) -> Decoded<Content> {
        let all = body.content(|name| {
            if self.meta.attributes.contains(&name) {
                None
            } else {
                self.meta.labels(name).or_else(|| labels(name))
            }
        })?;

        let mut attributes: Vec<Attribute> = all
            .attributes
            .iter()
            .filter(|attribute| !self.meta.has_attribute(attribute))
            .cloned()
            .collect();
        let mut blocks: Vec<Block> = all
            .blocks
            .iter()
            .filter(|block| !self.meta.has_block(block))
            .cloned()
            .collect();

        if let Some(escape) = single(&all, ESCAPE)? {
            let escaped = escape.body.content(labels)?;
            let plain: HashSet<&Name> = attributes
                .iter()
                .map(|attribute| &attribute.name.text)
                .collect();
            if let Some(Attribute { name, .. }) = escaped
                .attributes
                .iter()
                .find(|attribute| plain.contains(&attribute.name.text))
            {
                return Err(invalid(
                    name.span,
                    format!(
                        "`{}` is set both inside and outside the `_` block",
                        name.text
                    ),
                ));
            }
            attributes.extend_from_slice(&escaped.attributes);
            blocks.extend_from_slice(&escaped.blocks);
        }
        Ok(Content { attributes, blocks })
    }
}
