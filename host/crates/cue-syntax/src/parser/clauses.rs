//! Comprehensions and their clauses.

use super::Parser;
use crate::ast::*;
use crate::token::TokenKind as T;

impl Parser<'_> {
    /// Parses a comprehension in a struct, with its comma. Returns `Err` with the first keyword if
    /// that turns out to be an identifier.
    pub(super) fn comprehension_declaration(&mut self) -> Result<Declaration, Identifier> {
        self.comments.open();
        match self.comprehension_or_name() {
            Ok(comprehension) => {
                if self.at_comma("struct literal", &[T::RightBrace]) {
                    self.skip_comma();
                }
                self.comments.close(&comprehension.comments);
                Ok(Declaration::Comprehension(Box::new(comprehension)))
            }
            Err(name) => {
                self.comments.close(&name.comments);
                Err(name)
            }
        }
    }

    /// Parses a comprehension. Returns `Err` if its first keyword turns out to be an identifier, as
    /// in `if: 1`.
    pub(super) fn comprehension_or_name(&mut self) -> Result<Comprehension, Identifier> {
        let start = self.token.start;
        let mut clauses = Vec::new();
        loop {
            let clause = match self.token.kind {
                T::For => self.for_clause(clauses.is_empty())?,
                T::If => self.if_clause(clauses.is_empty())?,
                T::Let => self.let_clause(),
                T::Try => self.try_clause(clauses.is_empty())?,
                _ => break,
            };
            clauses.push(clause);
            if self.at(T::Comma) {
                self.next();
            }
        }
        self.comments.open();
        let value = Expression::Struct(Box::new(self.struct_()));
        self.close_on(&value);
        let fallback = matches!(self.token.kind, T::Else | T::Fallback | T::Otherwise)
            .then(|| Box::new(self.fallback(&clauses)));
        let span = self.span_from(start);
        Ok(Comprehension {
            span,
            clauses,
            value,
            fallback,
            comments: self.comments.reserve(),
        })
    }

    /// Consumes a clause keyword. In the first clause, returns `Err` if the next token shows that
    /// it is an identifier.
    ///
    /// On success, returns the keyword's offset and leading whitespace, and leaves a node open for
    /// comments, which the caller must close. `if !x` is a condition, whereas `if!: x` is a
    /// required field.
    fn clause_keyword(&mut self, first: bool) -> Result<(u32, Space), Identifier> {
        self.comments.open();
        let span = self.token_span();
        let space = self.token.space;
        let name = self.token.text.clone().into_owned();
        let condition = self.at(T::If);
        let try_ = self.at(T::Try);
        self.next();
        let is_name = first
            && match self.token.kind {
                T::Colon | T::Bind | T::Option | T::Comma | T::EndOfFile => true,
                T::Not => !condition || self.peek() == T::Colon,
                T::Tilde | T::RightBrace | T::RightBracket => try_,
                _ => false,
            };
        if is_name {
            return Err(Identifier {
                span,
                space,
                name,
                comments: self.comments.close_new(),
            });
        }
        Ok((span.start, space))
    }

    /// Parses `for v in x` or `for k, v in x`. The comment position is set to 4 before `in` in
    /// either form, as if there were a key and a comma, because the formatter also skips a position
    /// for a missing key.
    fn for_clause(&mut self, first: bool) -> Result<Clause, Identifier> {
        let (start, space) = self.clause_keyword(first)?;
        let mut value = self.declared_identifier();
        let mut key = None;
        let mut comma = None;
        if self.at(T::Comma) {
            comma = Some(self.place());
            self.next();
            key = Some(std::mem::replace(&mut value, self.declared_identifier()));
        }
        self.comments.set_position(4);
        let in_ = self.place();
        self.expect(T::In);
        let source = self.expression();
        let span = self.span_from(start);
        let comments = self.comments.close_new();
        Ok(Clause::For(Box::new(For {
            span,
            space,
            key,
            comma,
            value,
            in_,
            source,
            comments,
        })))
    }

    fn if_clause(&mut self, first: bool) -> Result<Clause, Identifier> {
        let (start, space) = self.clause_keyword(first)?;
        let condition = self.expression();
        let span = self.span_from(start);
        Ok(Clause::If(Box::new(If {
            span,
            space,
            condition,
            comments: self.comments.close_new(),
        })))
    }

    fn let_clause(&mut self) -> Clause {
        self.comments.open();
        let start = self.token.start;
        let space = self.token.space;
        self.next();
        let (name, equals, value) = self.binding();
        let span = self.span_from(start);
        let comments = self.comments.close_new();
        Clause::Let(Box::new(Let {
            span,
            space,
            name,
            equals,
            value,
            comments,
        }))
    }

    fn try_clause(&mut self, first: bool) -> Result<Clause, Identifier> {
        let (start, space) = self.clause_keyword(first)?;
        if !self.experiments.try_ {
            let help = "write @experiment(try) at the top of the file";
            self.error_with_help(start, start + 3, "'try' needs an experiment", help);
        }
        let binding = self.at(T::Identifier).then(|| {
            let (name, equals, value) = self.binding();
            TryBinding {
                name,
                equals,
                value,
            }
        });
        let span = self.span_from(start);
        Ok(Clause::Try(Box::new(Try {
            span,
            space,
            binding,
            comments: self.comments.close_new(),
        })))
    }

    /// Parses `else {…}` or `otherwise {…}`, and checks that the keyword suits the `clauses` before
    /// it.
    fn fallback(&mut self, clauses: &[Clause]) -> Fallback {
        self.comments.open();
        let start = self.token.start;
        let space = self.token.space;
        let keyword = match self.token.kind {
            T::Else => FallbackKeyword::Else,
            T::Fallback => FallbackKeyword::Fallback,
            _ => FallbackKeyword::Otherwise,
        };
        let single = matches!(clauses, [Clause::If(_) | Clause::Try(_)]);
        let end = self.token.end;
        let name = self.token.kind.name();
        if !self.experiments.try_ {
            let help = "write @experiment(try) at the top of the file";
            self.error_with_help(start, end, format!("{name} needs an experiment"), help);
        }
        if single && keyword != FallbackKeyword::Else {
            self.error(start, end, "use 'else' after a single 'if' or 'try'");
        }
        if !single && keyword == FallbackKeyword::Else {
            self.error(
                start,
                end,
                "use 'otherwise' after several clauses or a 'for'",
            );
        }
        self.next();
        let body = self.struct_();
        let span = self.span_from(start);
        Fallback {
            span,
            space,
            keyword,
            body,
            comments: self.comments.close_new(),
        }
    }
}
