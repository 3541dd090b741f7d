//! Builds the value of a YAML document from its tokens.

use std::collections::{HashMap, HashSet};

use super::scalars;
use super::tokens::ScalarStyle;
use super::tokens::Token::{self, Sign};
use crate::failure::Failure;
use crate::functions::arguments::Arguments;
use crate::types::{Type, convert};
use crate::value::{Entries, Value};

const STANDARD_TAGS: &str = "tag:yaml.org,2002:";

pub(super) enum YamlError {
    /// The text is not in Terraform's dialect.
    Form(Failure),
    /// It has no value in Terraform's language.
    Meaning(Failure),
}

impl From<Failure> for YamlError {
    fn from(failure: Failure) -> Self {
        Self::Meaning(failure)
    }
}

type Result<T> = std::result::Result<T, YamlError>;

fn malformed<T>(message: &str) -> Result<T> {
    Err(YamlError::Form(Failure::new(message)))
}

fn meaningless<T>(message: &str) -> Result<T> {
    Err(YamlError::Meaning(Failure::new(message)))
}

#[derive(Clone, Copy, PartialEq)]
enum NodePosition {
    /// The value in an indented mapping, where a sequence need not be indented further.
    BlockValue,
    /// The element of a sequence in brackets, which cannot be empty.
    FlowElement,
    Other,
}

struct DocumentReader<'r> {
    tokens: &'r [(Token<'r>, usize)],
    /// The line of the last token that was looked at.
    line: usize,
    handles: HashMap<&'r str, &'r str>,
    anchors: HashMap<&'r str, Value>,
    /// The anchors of the unfinished nodes.
    open: Vec<Option<&'r str>>,
    call: &'r Arguments<'r>,
}

/// Builds the value of the only document in `tokens`. An error says in which line it is.
pub(super) fn read(tokens: &[(Token<'_>, usize)], call: &Arguments<'_>) -> Result<Value> {
    let mut reader = DocumentReader {
        tokens,
        line: 1,
        handles: HashMap::from([("", ""), ("!!", STANDARD_TAGS)]),
        anchors: HashMap::new(),
        open: Vec::new(),
        call,
    };
    reader.document().map_err(|error| {
        let line = format!("line {}", reader.line);
        match error {
            YamlError::Form(failure) => YamlError::Form(failure.within(line)),
            YamlError::Meaning(failure) => YamlError::Meaning(failure.within(line)),
        }
    })
}

impl<'r> DocumentReader<'r> {
    fn peek(&mut self) -> &'r Token<'r> {
        let Some((token, line)) = self.tokens.first() else {
            return &Token::End;
        };
        self.line = *line;
        token
    }

    fn advance(&mut self) {
        self.tokens.split_off_first();
    }

    fn eat(&mut self, token: &Token<'_>) -> bool {
        self.peek() == token && self.tokens.split_off_first().is_some()
    }

    fn expect(&mut self, token: &Token<'_>, what: &str) -> Result<()> {
        if self.eat(token) {
            Ok(())
        } else {
            malformed(&format!("expected {what}"))
        }
    }

    /// Reads the directives and the root node, and checks that nothing follows.
    fn document(&mut self) -> Result<Value> {
        let mut directives = HashSet::new();
        loop {
            let handle = match self.peek() {
                Token::TagDirective(handle, prefix) => {
                    self.handles.insert(handle, prefix);
                    Some(handle)
                }
                Token::VersionDirective => None,
                Token::End | Token::DocumentEnd => return meaningless("there is no YAML document"),
                _ => break,
            };
            if !directives.insert(handle) {
                return malformed("a directive is repeated");
            }
            self.advance();
        }
        if !self.eat(&Token::DocumentStart) && !directives.is_empty() {
            return malformed("expected `---`");
        }
        let value = self.node(NodePosition::Other)?;
        while self.eat(&Token::DocumentEnd) {}
        if self.eat(&Token::DocumentStart) {
            return meaningless("there is more than one YAML document");
        }
        self.expect(&Token::End, "the end of the document")?;
        Ok(value)
    }

    /// The anchor of a node, and its tag without the standard prefix.
    fn properties(&mut self) -> Result<(Option<&'r str>, Option<String>)> {
        let mut anchor = None;
        let mut tag = None;
        loop {
            match self.peek() {
                Token::Anchor(name) if anchor.is_none() => anchor = Some(*name),
                Token::Tag(handle, rest) if tag.is_none() => {
                    let whole = [*self.handles.get(handle).unwrap_or(handle), rest].concat();
                    let Some(name) = whole.strip_prefix(STANDARD_TAGS) else {
                        return meaningless("this tag is not known");
                    };
                    tag = Some(name.to_owned());
                }
                _ => return Ok((anchor, tag)),
            }
            self.advance();
        }
    }

    /// Reads an alias, a collection or a scalar, and remembers the value under its anchor.
    ///
    /// `self.open` has an entry for each unfinished node, with or without an anchor. Its length is
    /// therefore the depth, and an alias to an anchor in it would be a cycle.
    fn node(&mut self, place: NodePosition) -> Result<Value> {
        if let Token::Alias(name) = self.peek() {
            self.advance();
            return match self.anchors.get(name) {
                Some(value) if !self.open.contains(&Some(name)) => Ok(value.clone()),
                _ => malformed("an alias must refer to an earlier value"),
            };
        }

        let (anchor, tag) = self.properties()?;
        self.call.budget().fit_depth(self.open.len())?;
        self.open.push(anchor);
        let value = match (self.peek(), tag.as_deref()) {
            (Sign('-'), None | Some("seq")) if place == NodePosition::BlockValue => {
                self.elements()?
            }
            (start @ (Token::Sequence | Sign('[')), None | Some("seq"))
            | (start @ (Token::Mapping | Sign('{')), None | Some("map")) => {
                self.collection(start)?
            }
            (Token::Sequence | Token::Mapping | Sign('[' | '{'), _) => {
                return meaningless("the value does not fit its tag");
            }
            (Sign(_), None) if place == NodePosition::FlowElement && anchor.is_none() => {
                return malformed("expected a value");
            }
            (_, tag) => self.scalar(tag)?,
        };
        self.open.pop();
        self.call.budget().admit(&value)?;
        self.anchors
            .extend(anchor.map(|name| (name, value.clone())));
        Ok(value)
    }

    /// Reads a scalar. If the next token is not one, the scalar is empty and nothing is consumed.
    ///
    /// Earlier releases of pravo kept the text of an untagged block as it is. `corrected` chooses
    /// that result if objects were made from it.
    fn scalar(&mut self, tag: Option<&str>) -> Result<Value> {
        let Token::Scalar { text, style } = self.peek() else {
            return Ok(scalars::resolve("", false, tag)?);
        };
        self.advance();
        let value = scalars::resolve(text, *style == ScalarStyle::Quoted, tag)?;
        if *style != ScalarStyle::Block || tag.is_some() {
            return Ok(value);
        }
        // Terraform reads a block like a plain scalar, and converts that back: `yes` is "true".
        let converted = convert(&value, &Type::String, self.call.budget())?;
        let is_verbatim = self
            .call
            .corrected(text.as_str(), converted.as_str().unwrap_or("(null)"))
            == text;
        Ok(if is_verbatim {
            Value::string(text)
        } else {
            converted
        })
    }

    /// Reads the sequence or mapping that the next token, `start`, opens.
    fn collection(&mut self, start: &Token<'_>) -> Result<Value> {
        self.advance();
        let mut entries = Entries::new();
        match start {
            Token::Sequence => {
                let elements = self.elements()?;
                return self.expect(&Token::Outdent, "`-`").map(|()| elements);
            }
            Sign('[') => return self.separated(']', Self::flow_element).map(Value::tuple),
            Token::Mapping => {
                while !self.eat(&Token::Outdent) {
                    if *self.peek() != Sign('?') {
                        return malformed("expected a key");
                    }
                    self.entry(&mut entries, NodePosition::BlockValue)?;
                }
            }
            _ => {
                _ = self.separated('}', |reader| {
                    reader.entry(&mut entries, NodePosition::Other)
                })?
            }
        }
        Ok(Value::object(entries))
    }

    /// Reads the elements of an indented sequence, each of which starts with `-`.
    fn elements(&mut self) -> Result<Value> {
        let mut elements = Vec::new();
        while self.eat(&Sign('-')) {
            elements.push(self.node(NodePosition::Other)?);
        }
        Ok(Value::tuple(elements))
    }

    /// Reads parts that are separated by commas, and the closing bracket `end`.
    fn separated<T>(
        &mut self,
        end: char,
        mut part: impl FnMut(&mut Self) -> Result<T>,
    ) -> Result<Vec<T>> {
        let mut parts = Vec::new();
        while !self.eat(&Sign(end)) {
            parts.push(part(self)?);
            if *self.peek() != Sign(end) {
                self.expect(&Sign(','), "a comma or a closing bracket")?;
            }
        }
        Ok(parts)
    }

    /// Reads an element in brackets. `key: value` there is a mapping with one entry.
    fn flow_element(&mut self) -> Result<Value> {
        if *self.peek() != Sign('?') {
            return self.node(NodePosition::FlowElement);
        }
        let mut pair = Entries::new();
        self.entry(&mut pair, NodePosition::Other)?;
        Ok(Value::object(pair))
    }

    /// Reads a key and its value into `entries`. A later entry replaces an earlier one, and so does
    /// one that `<<` merges in.
    ///
    /// The lexer puts a `?` before every key that has a colon. Without one, as in `{a, b}`, the
    /// value is null.
    fn entry(&mut self, entries: &mut Entries, place: NodePosition) -> Result<()> {
        let may_have_value = self.eat(&Sign('?'));
        let (_, tag) = self.properties()?;
        if let Token::Alias(_) = self.peek() {
            return malformed("a key cannot be an alias");
        }
        let key = convert(
            &self.scalar(tag.as_deref())?,
            &Type::String,
            self.call.budget(),
        )?;
        let Some(key) = key.as_str() else {
            return meaningless("a key must be a string, a number or a boolean");
        };
        let value = if may_have_value && self.eat(&Sign(':')) {
            self.node(place)?
        } else {
            Value::null(Type::Dynamic)
        };
        match value.as_mapping() {
            _ if key != "<<" || tag.is_some() => _ = entries.insert(key.into(), value),
            Some(merged) => {
                self.call.budget().spend(value.size())?;
                entries.extend(merged.clone());
            }
            None => return malformed("`<<` needs a mapping"),
        }
        Ok(())
    }
}
