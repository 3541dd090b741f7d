//! Declarations: fields and their labels, lets, embeddings, attributes.

use super::Parser;
use crate::ast::*;
use crate::token::TokenKind as T;

/// The help text for `a = 1`, which parses as an alias without a field.
const ASSIGNMENT_HELP: &str = "write a field as `name: value`, and an alias as `X=name: value`";

/// The result of parsing at a position where a label may start.
enum LabelOrOther {
    /// A let clause or comprehension.
    Declaration(Declaration),
    /// A label; it may turn out to be an expression that looks like one.
    Label(Label),
    Expression(Expression),
    /// No token was consumed.
    Nothing,
}

/// Reinterprets an expression as a label, or gives it back if it cannot be one.
fn label_of(expression: Expression) -> Result<Label, Expression> {
    match expression {
        Expression::Identifier(node) => Ok(Label::Identifier(*node)),
        Expression::Literal(node)
            if !matches!(node.kind, LiteralKind::Integer | LiteralKind::Float) =>
        {
            Ok(Label::Literal(*node))
        }
        Expression::Interpolation(node) => Ok(Label::Interpolation(node)),
        Expression::Parenthesised(node) => Ok(Label::Parenthesised(node)),
        Expression::List(node) => Ok(Label::Pattern(node)),
        other => Err(other),
    }
}

/// Reinterprets a label as an expression, once it is clear that no colon follows.
fn expression_of(label: Label) -> Expression {
    match label {
        Label::Identifier(node) => Expression::Identifier(Box::new(node)),
        Label::Literal(node) => Expression::Literal(Box::new(node)),
        Label::Interpolation(node) => Expression::Interpolation(node),
        Label::Parenthesised(node) => Expression::Parenthesised(node),
        Label::Pattern(node) => Expression::List(node),
        Label::Alias(node) => {
            let LabelAlias {
                span,
                name,
                equals,
                label,
                comments,
            } = *node;
            Expression::Alias(Box::new(Alias {
                span,
                name,
                equals,
                value: expression_of(label),
                comments,
            }))
        }
    }
}

impl Parser<'_> {
    /// Consumes the comma after a declaration, and reports it if it is missing.
    pub(super) fn declaration_comma(&mut self) {
        if self.at_comma("struct literal", &[T::RightBrace, T::EndOfFile]) {
            self.skip_comma();
        }
    }

    pub(super) fn attribute(&mut self) -> Attribute {
        self.comments.open();
        let span = self.token_span();
        let space = self.token.space;
        let text = self.token.text.clone().into_owned();
        self.next();
        Attribute {
            span,
            space,
            text,
            comments: self.comments.close_new(),
        }
    }

    pub(super) fn struct_(&mut self) -> Struct {
        let open = self.place();
        if self.expect(T::LeftBrace).is_none() {
            let span = self.span(open.offset, open.offset);
            let comments = self.comments.reserve();
            return Struct {
                span,
                open: Some(open),
                declarations: Vec::new(),
                close: Some(open),
                comments,
            };
        }
        let declarations = if self.at(T::RightBrace) {
            Vec::new()
        } else {
            self.declarations()
        };
        self.check_closing_brace(open.offset);
        let close = self.expect_closing(T::RightBrace, "struct literal");
        let span = self.span_from(open.offset);
        let comments = self.comments.reserve();
        Struct {
            span,
            open: Some(open),
            declarations,
            close: Some(close),
            comments,
        }
    }

    /// Declarations up to a closing brace or the end of the file.
    pub(super) fn declarations(&mut self) -> Vec<Declaration> {
        let mut out = Vec::new();
        self.comments.open_list();
        while !matches!(self.token.kind, T::RightBrace | T::EndOfFile) {
            match self.token.kind {
                T::Attribute => {
                    out.push(Declaration::Attribute(Box::new(self.attribute())));
                    self.declaration_comma();
                }
                T::Ellipsis => {
                    self.comments.open();
                    let span = self.token_span();
                    let space = self.token.space;
                    self.next();
                    let comments = self.comments.close_new();
                    out.push(Declaration::Ellipsis(Box::new(Ellipsis {
                        span,
                        space,
                        value: None,
                        comments,
                    })));
                    self.declaration_comma();
                }
                _ => out.push(self.declaration()),
            }
        }
        self.comments.close_list();
        out
    }

    fn declaration(&mut self) -> Declaration {
        self.comments.open();
        let declaration = self.declaration_inside();
        let comments = match &declaration {
            Declaration::Field(node) => &node.comments,
            Declaration::Let(node) => &node.comments,
            Declaration::Embedding(node) => &node.comments,
            Declaration::Comprehension(node) => &node.comments,
            Declaration::Bad(node) => &node.comments,
            Declaration::Ellipsis(node) => &node.comments,
            Declaration::Attribute(node) => &node.comments,
            Declaration::Package(node) => &node.comments,
            Declaration::Import(node) => &node.comments,
            Declaration::Comments(_) => return declaration,
        };
        self.comments.close(comments);
        declaration
    }

    fn embedding(&mut self, value: Expression) -> Declaration {
        let span = value.span();
        Declaration::Embedding(Box::new(Embedding {
            span,
            value,
            comments: self.comments.reserve(),
        }))
    }

    fn bad_declaration(&mut self, start: u32, space: Space) -> Declaration {
        let span = self.span(start, self.token.start);
        Declaration::Bad(Box::new(Bad {
            span,
            space,
            comments: self.comments.reserve(),
        }))
    }

    /// Parses a field, a `let`, a comprehension or an embedding, with its comma. The caller opens
    /// and closes the node for its comments.
    fn declaration_inside(&mut self) -> Declaration {
        let start = self.token.start;
        let space = self.token.space;
        let label = match self.label(false) {
            LabelOrOther::Declaration(declaration) => return declaration,
            LabelOrOther::Label(label) => label,
            LabelOrOther::Expression(Expression::Alias(alias)) => {
                self.refuse_assignment(alias.equals);
                self.declaration_comma();
                return self.bad_declaration(start, space);
            }
            LabelOrOther::Expression(value) => {
                let embedding = self.embedding(value);
                self.declaration_comma();
                return embedding;
            }
            LabelOrOther::Nothing => {
                let value = self.expression();
                let embedding = self.embedding(value);
                self.declaration_comma();
                return embedding;
            }
        };

        // Only a colon proves that this is a field. A plain label on its own is an embedded value.
        let alias = self.postfix_alias();
        let constraint = self.constraint();
        match self.token.kind {
            T::Colon => {}
            T::Comma | T::RightBrace | T::EndOfFile
                if alias.is_none() && constraint.is_none() && !matches!(label, Label::Alias(_)) =>
            {
                if self.at(T::Comma) {
                    self.expect_comma();
                }
                return self.embedding(expression_of(label));
            }
            _ => {
                match &label {
                    Label::Alias(alias) => self.refuse_assignment(alias.equals),
                    _ => self.error_expected("':' after a label"),
                }
                if self.at(T::Comma) {
                    self.next();
                } else if !matches!(self.token.kind, T::RightBrace | T::EndOfFile) {
                    self.synchronise();
                    self.expect_comma();
                }
                return self.bad_declaration(start, space);
            }
        }

        let field = self.field(label, alias, constraint);
        self.declaration_comma();
        Declaration::Field(Box::new(field))
    }

    /// Reports `name = value`, which was read as an alias without a field.
    fn refuse_assignment(&mut self, equals: Place) {
        self.error_with_help(
            equals.offset,
            equals.offset + 1,
            "expected ':' after a label, found '='",
            ASSIGNMENT_HELP,
        );
    }

    fn constraint(&mut self) -> Option<Constraint> {
        let constraint = match self.token.kind {
            T::Option => Constraint::Optional,
            T::Not => Constraint::Required,
            _ => return None,
        };
        self.next();
        Some(constraint)
    }

    fn check_pattern(&mut self, label: &Label) {
        if let Label::Pattern(list) = label.without_alias()
            && list.elements.len() != 1
        {
            let span = list.span;
            let help =
                "write [string]: for all fields, or an expression that matches the labels you want";
            self.error_with_help(
                span.start,
                span.end,
                "the brackets of a pattern need exactly one expression",
                help,
            );
        }
    }

    /// Parses a field from its colon on. In `a: b: 1 @x()`, the attribute belongs to the innermost
    /// field.
    ///
    /// `leave_nesting` is needed even if `enter_nesting` has failed, since that counts the level in
    /// any case.
    fn field(
        &mut self,
        label: Label,
        alias: Option<Box<PostfixAlias>>,
        constraint: Option<Constraint>,
    ) -> Field {
        let start = label.span().start;
        self.check_pattern(&label);
        if let Label::Identifier(identifier) = &label {
            self.check_declared(identifier);
        }
        let colon = self.place();
        self.expect(T::Colon);
        let (value, attributes) = if self.enter_nesting() {
            self.field_value()
        } else {
            let space = self.token.space;
            (self.bad_expression(start, space), Vec::new())
        };
        self.leave_nesting();
        let span = self.span_from(start);
        let comments = self.comments.reserve();
        Field {
            span,
            label,
            alias,
            constraint,
            colon,
            value,
            attributes,
            comments,
        }
    }

    /// Parses what follows a field's colon: a value with its attributes, or the next field of `a:
    /// b: 1`.
    fn field_value(&mut self) -> (Expression, Vec<Attribute>) {
        let value = match self.label(true) {
            LabelOrOther::Label(label) => {
                if matches!(self.token.kind, T::Colon | T::Option | T::Not | T::Tilde) {
                    return (self.chained_field(label), Vec::new());
                }
                expression_of(label)
            }
            LabelOrOther::Expression(value) => value,
            LabelOrOther::Declaration(_) | LabelOrOther::Nothing => self.expression(),
        };
        let mut attributes = Vec::new();
        self.comments.open_list();
        while self.at(T::Attribute) {
            attributes.push(self.attribute());
        }
        self.comments.close_list();
        (value, attributes)
    }

    /// Parses the rest of `b: 1` in `a: b: 1` after its `label`, as a struct without braces.
    fn chained_field(&mut self, label: Label) -> Expression {
        let alias = self.postfix_alias();
        let constraint = self.constraint();
        let field = self.field(label, alias, constraint);
        let span = field.span;
        let comments = self.comments.reserve();
        let declarations = vec![Declaration::Field(Box::new(field))];
        Expression::Struct(Box::new(Struct {
            span,
            open: None,
            declarations,
            close: None,
            comments,
        }))
    }

    /// Parses whatever starts where a label may. `is_field_value` is set after a field's colon,
    /// where `for`, `if` and `try` do not start a comprehension.
    fn label(&mut self, is_field_value: bool) -> LabelOrOther {
        let kind = self.token.kind;
        let expression = match kind {
            // Fast path: plain labels skip expression parsing.
            T::Identifier if self.peek() == T::Colon => {
                return LabelOrOther::Label(Label::Identifier(self.key_identifier()));
            }
            T::String if self.peek() == T::Colon => {
                return LabelOrOther::Label(Label::Literal(
                    self.basic_literal(LiteralKind::String),
                ));
            }
            T::For | T::If | T::Try if !is_field_value => match self.comprehension_declaration() {
                Ok(declaration) => return LabelOrOther::Declaration(declaration),
                Err(name) => Expression::Identifier(Box::new(name)),
            },
            T::Let => match self.let_declaration() {
                Ok(declaration) => return LabelOrOther::Declaration(declaration),
                Err(name) => Expression::Identifier(Box::new(name)),
            },
            T::Identifier | T::String | T::Interpolation | T::LeftParenthesis | T::LeftBracket => {
                self.expression()
            }
            _ if kind.is_keyword() => self.expression(),
            _ => return LabelOrOther::Nothing,
        };
        match label_of(expression) {
            Ok(Label::Identifier(name)) if self.at(T::Bind) => self.label_alias(name),
            Ok(label) => LabelOrOther::Label(label),
            Err(expression) => LabelOrOther::Expression(expression),
        }
    }

    /// Parses the rest of `name=x`, which is a label if `x` can be one, and otherwise an aliased
    /// value.
    fn label_alias(&mut self, name: Identifier) -> LabelOrOther {
        let start = name.span.start;
        let space = name.space;
        let Some((equals, value)) = self.alias_value() else {
            return LabelOrOther::Expression(self.bad_expression(start, space));
        };
        self.check_declared(&name);
        let span = self.span_from(start);
        let comments = self.comments.reserve();
        match label_of(value) {
            Ok(label) => LabelOrOther::Label(Label::Alias(Box::new(LabelAlias {
                span,
                name,
                equals,
                label,
                comments,
            }))),
            Err(value) => LabelOrOther::Expression(Expression::Alias(Box::new(Alias {
                span,
                name,
                equals,
                value,
                comments,
            }))),
        }
    }

    /// Parses `~X`, `~(X)` or `~(K,V)` after a label, if there is one.
    fn postfix_alias(&mut self) -> Option<Box<PostfixAlias>> {
        if !self.at(T::Tilde) {
            return None;
        }
        let start = self.token.start;
        if !self.experiments.postfix_alias && !self.accepts_any_version {
            let help = "before language version v0.18.0, write X=label, or @experiment(aliasv2) at \
                        the top of the file";
            self.error_with_help(
                start,
                start + 1,
                "'~' after a label needs an experiment",
                help,
            );
        }

        self.next();
        let mut label = None;
        let mut open = None;
        let mut close = None;
        let field = if self.at(T::LeftParenthesis) {
            open = Some(self.place());
            self.next();
            let mut field = self.identifier();
            if !self.at(T::RightParenthesis) {
                self.expect(T::Comma);
                label = Some(std::mem::replace(&mut field, self.identifier()));
            }
            close = Some(self.place());
            self.expect(T::RightParenthesis);
            field
        } else {
            self.identifier()
        };

        let span = self.span_from(start);
        let comments = self.comments.reserve();
        Some(Box::new(PostfixAlias {
            span,
            open,
            label,
            field,
            close,
            comments,
        }))
    }

    /// Parses `let x = y` with its comma. Returns `Err` if `let` turns out to be an identifier, as
    /// in `let: 1`.
    fn let_declaration(&mut self) -> Result<Declaration, Identifier> {
        self.comments.open();
        let word = self.token_span();
        let space = self.token.space;
        self.next();
        if !self.at(T::Identifier) {
            return Err(Identifier {
                span: word,
                space,
                name: "let".to_owned(),
                comments: self.comments.close_new(),
            });
        }
        let (name, equals, value) = self.binding();
        let span = self.span_from(word.start);
        self.declaration_comma();
        let comments = self.comments.close_new();
        Ok(Declaration::Let(Box::new(Let {
            span,
            space,
            name,
            equals,
            value,
            comments,
        })))
    }

    /// `x = y`
    pub(super) fn binding(&mut self) -> (Identifier, Place, Expression) {
        let name = self.declared_identifier();
        let equals = self.place();
        self.expect(T::Bind);
        (name, equals, self.expression())
    }
}
