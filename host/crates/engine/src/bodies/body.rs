//! A body as the engine works with it. A front end sends it in several events, because the released
//! [`specification::Body`] cannot gain fields. That type documents the fields that both have.

use std::sync::Arc;

use pravo_diag::Span;
use pravo_model::front_end::{self, Language, Uses};
use pravo_model::specification::{self, InstanceId, Kind, Meta, Move};
use pravo_model::{Address, Dependencies, Path, Value};

/// A resource, data source, ephemeral or action that is evaluated as far as possible.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Body {
    pub(crate) address: Address,
    pub(crate) kind: Kind,
    pub(crate) role: BodyRole,
    pub(crate) type_name: Arc<str>,
    pub(crate) instance: InstanceId,
    /// The address of the copy through which the body uses its provider instance, if any.
    pub(crate) passed_as: Option<Address>,
    pub(crate) config: Value,
    pub(crate) sensitive: Vec<Path>,
    pub(crate) ephemeral: Vec<Path>,
    pub(crate) meta: Meta,
    /// The addresses that the body reads. `depends_on` has those that it only comes after.
    pub(crate) references: Dependencies,
    pub(crate) depends_on: Dependencies,
    pub(crate) relations: Relations,
    pub(crate) reads_failed: bool,
    pub(crate) span: Span,
}

/// What a body is for, beyond its kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum BodyRole {
    #[default]
    Ordinary,
    /// A data source of a `check` block. If it cannot be read, that is only a warning.
    Check,
    /// It runs when something triggers it. Like an ephemeral, it has no record.
    Action,
}

/// How a body relates to other addresses and to its front end.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Relations {
    /// The dependencies whose changes defer a read. `None` if all of them do.
    pub(crate) deferring: Option<Dependencies>,
    /// The blocks that defer a read if they lose an instance.
    pub(crate) deferring_blocks: Dependencies,
    /// Where its record may be, the most recent address first.
    pub(crate) previous: Vec<Move>,
    pub(crate) language: Language,
    /// The instances that it uses, if its dependencies are whole blocks.
    pub(crate) uses: Option<Uses>,
}

impl Body {
    /// Adds the relations that the front end has sent for this body. What the body comes after is
    /// added to its references, so that it is ordered, targeted and stored like any other
    /// dependency.
    pub(crate) fn relate(&mut self, relations: front_end::Relations) {
        self.relations = Relations {
            deferring: (!relations.after.is_empty())
                .then(|| self.references.union(&self.depends_on)),
            deferring_blocks: relations.deferring_blocks,
            previous: relations.previous,
            language: relations.language,
            uses: relations.uses,
        };
        self.references = self
            .references
            .union(&relations.after.without(&self.address));
        if relations.may_fail && self.kind == Kind::Data {
            self.role = BodyRole::Check;
        }
    }

    /// The addresses that the body reads and those that it lists in `depends_on`, as precisely as
    /// its front end can tell.
    pub(crate) fn uses(&self) -> Uses {
        self.relations.uses.clone().unwrap_or_else(|| Uses {
            references: self.references.clone(),
            depends_on: self.depends_on.clone(),
        })
    }

    /// Whether the body's type is part of its address, so that a record of another type cannot
    /// belong to it.
    pub(crate) fn address_names_type(&self) -> bool {
        self.relations.language == Language::Terraform
    }

    /// Whether the front end asks for its whole object, including the attributes that the body
    /// sets, and may then reject that object, as a postcondition does.
    pub(crate) fn is_read_back(&self) -> bool {
        self.relations.language == Language::Terraform
    }
}

impl From<specification::Body> for Body {
    fn from(body: specification::Body) -> Self {
        Self {
            address: body.address,
            kind: body.kind,
            type_name: body.type_name,
            instance: body.instance,
            config: body.config,
            sensitive: body.sensitive,
            ephemeral: body.ephemeral,
            meta: body.meta,
            references: body.references,
            depends_on: body.depends_on,
            reads_failed: body.reads_failed,
            span: body.span,
            role: BodyRole::Ordinary,
            passed_as: None,
            relations: Relations::default(),
        }
    }
}

impl From<Body> for specification::Body {
    fn from(body: Body) -> Self {
        Self {
            address: body.address,
            kind: body.kind,
            type_name: body.type_name,
            instance: body.instance,
            config: body.config,
            sensitive: body.sensitive,
            ephemeral: body.ephemeral,
            meta: body.meta,
            references: body.references,
            depends_on: body.depends_on,
            reads_failed: body.reads_failed,
            span: body.span,
        }
    }
}
