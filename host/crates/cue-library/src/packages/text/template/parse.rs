//! The template parser.

use super::lex::{Token, lex};
use super::literals::{character, error, number, unquote};
use super::tree::{Node, Operand, Pipeline, Templates};
use crate::Value;
use crate::packages::arguments::Result;

/// How deep actions may be nested in actions.
const MAXIMUM_DEPTH: usize = 200;

pub(super) const FUNCTIONS: &[&str] = &[
    "and", "call", "html", "index", "slice", "js", "len", "not", "or", "print", "printf",
    "println", "urlquery", "eq", "ge", "gt", "le", "lt", "ne",
];

/// How a list of nodes ended.
#[derive(PartialEq, Eq)]
enum Terminator {
    Input,
    Keyword,
    Else,
    ElseIf,
    ElseWith,
}

/// Parses the main template and the named templates that it defines.
pub(super) fn parse(text: &str) -> Result<Templates> {
    let mut parser = Parser {
        tokens: lex(text)?,
        at: 0,
        depth: 0,
        ranges: 0,
        variables: vec![String::new()],
        templates: Templates::new(),
    };
    let (nodes, end) = parser.nodes(true)?;
    if end != Terminator::Input {
        return Err(error("unexpected {{end}} or {{else}}"));
    }
    parser.templates.insert(String::new(), nodes);
    Ok(parser.templates)
}

struct Parser<'t> {
    tokens: Vec<Token<'t>>,
    at: usize,
    depth: usize,
    ranges: usize,
    variables: Vec<String>,
    templates: Templates,
}

impl<'t> Parser<'t> {
    fn peek(&self) -> Option<&Token<'t>> {
        self.tokens.get(self.at)
    }

    fn next(&mut self) -> Option<Token<'t>> {
        let token = self.tokens.get(self.at).cloned();
        self.at += 1;
        token
    }

    fn take(&mut self, token: &Token<'_>) -> bool {
        let found = self.peek() == Some(token);
        if found {
            self.at += 1;
        }
        found
    }

    fn skip_spaces(&mut self) {
        while self.take(&Token::Space) {}
    }

    /// Consumes the `}}` that ends the action `what`.
    fn expect_close(&mut self, what: &str) -> Result<()> {
        self.skip_spaces();
        if self.take(&Token::Close) {
            Ok(())
        } else {
            Err(error(format!("unexpected text in {what}")))
        }
    }

    /// Parses nodes up to the enclosing `{{end}}` or `{{else}}`, or to the end of the input if
    /// `top` is set.
    fn nodes(&mut self, top: bool) -> Result<(Vec<Node>, Terminator)> {
        self.depth += 1;
        if self.depth > MAXIMUM_DEPTH {
            return Err(error(format!(
                "actions are nested deeper than {MAXIMUM_DEPTH} levels"
            )));
        }
        let mut nodes = Vec::new();
        let end = loop {
            match self.next() {
                None if top => break Terminator::Input,
                None => {
                    return Err(error(
                        "unexpected end of the template: an {{end}} is missing",
                    ));
                }
                Some(Token::Text(text)) => nodes.push(Node::Text(text.to_owned())),
                Some(_) => match self.action(top, &mut nodes)? {
                    Some(end) => break end,
                    None => continue,
                },
            }
        };
        self.depth -= 1;
        Ok((nodes, end))
    }

    /// Parses an action after its `{{`, and appends its node, if any. Returns `Some` for an `end`
    /// or `else`, which ends the current list of nodes.
    fn action(&mut self, top: bool, nodes: &mut Vec<Node>) -> Result<Option<Terminator>> {
        self.skip_spaces();
        let Some(Token::Word(word)) = self.peek().cloned() else {
            nodes.push(Node::Action(self.pipeline("command", &Token::Close)?));
            return Ok(None);
        };
        self.at += 1;
        match word {
            "end" => return self.expect_close("end").map(|()| Some(Terminator::Keyword)),
            "else" => return self.else_action().map(Some),
            "if" => nodes.push(self.control("if")?),
            "with" => nodes.push(self.control("with")?),
            "range" => nodes.push(self.control("range")?),
            "break" | "continue" if self.ranges > 0 => {
                self.expect_close(word)?;
                nodes.push(if word == "break" {
                    Node::Break
                } else {
                    Node::Continue
                });
            }
            "template" | "block" => nodes.push(self.template(word)?),
            "define" if top && self.depth == 1 => {
                let name = self.name("define clause")?;
                self.expect_close("define clause")?;
                self.define(name)?;
            }
            "define" => return Err(error("unexpected define")),
            _ => {
                self.at -= 1;
                nodes.push(Node::Action(self.pipeline("command", &Token::Close)?));
            }
        }
        Ok(None)
    }

    fn else_action(&mut self) -> Result<Terminator> {
        self.skip_spaces();
        match self.peek() {
            Some(Token::Word("if")) => Ok(Terminator::ElseIf),
            Some(Token::Word("with")) => Ok(Terminator::ElseWith),
            _ => self.expect_close("else").map(|()| Terminator::Else),
        }
    }

    /// `if`, `with` or `range`, up to its end.
    ///
    /// Variables that the action declares are in scope in both of its branches. `self.ranges`
    /// counts the loop bodies in which `break` and `continue` are allowed, which excludes the
    /// loop's own `else`.
    fn control(&mut self, word: &str) -> Result<Node> {
        let outer = self.variables.len();
        let pipeline = self.pipeline(word, &Token::Close)?;
        let is_range = word == "range";
        if is_range {
            self.ranges += 1;
        }
        let (body, end) = self.nodes(false)?;
        if is_range {
            self.ranges -= 1;
        }
        let otherwise = match end {
            Terminator::Else => match self.nodes(false)? {
                (nodes, Terminator::Keyword) => nodes,
                _ => return Err(error("expected end")),
            },
            // An `else if` or `else with` chain shares one `{{end}}`.
            Terminator::ElseIf if word == "if" => vec![self.chained("if")?],
            Terminator::ElseWith if word == "with" => vec![self.chained("with")?],
            Terminator::Keyword => Vec::new(),
            _ => return Err(error(format!("unexpected else in {word}"))),
        };
        self.variables.truncate(outer);
        Ok(match word {
            "if" => Node::If(pipeline, body, otherwise),
            "with" => Node::With(pipeline, body, otherwise),
            _ => Node::Range(pipeline, body, otherwise),
        })
    }

    /// Parses the `if` or `with` after an `else`, as a nested action.
    fn chained(&mut self, word: &str) -> Result<Node> {
        self.at += 1;
        self.depth += 1;
        if self.depth > MAXIMUM_DEPTH {
            return Err(error(format!(
                "actions are nested deeper than {MAXIMUM_DEPTH} levels"
            )));
        }
        let node = self.control(word);
        self.depth -= 1;
        node
    }

    fn name(&mut self, context: &str) -> Result<String> {
        self.skip_spaces();
        match self.next() {
            Some(Token::Quoted(text)) => unquote(text),
            _ => Err(error(format!("expected a quoted name in the {context}"))),
        }
    }

    /// Parses a template's body up to its `{{end}}`, in a fresh scope, and stores it under `name`.
    fn define(&mut self, name: String) -> Result<()> {
        let variables = std::mem::replace(&mut self.variables, vec![String::new()]);
        let ranges = std::mem::take(&mut self.ranges);
        let (nodes, end) = self.nodes(false)?;
        if end != Terminator::Keyword {
            return Err(error("unexpected else in a definition"));
        }
        self.variables = variables;
        self.ranges = ranges;
        // A definition that is empty does not replace one that is not.
        let is_blank = |node: &Node| matches!(node, Node::Text(text) if text.trim().is_empty());
        if !nodes.iter().all(is_blank) || !self.templates.contains_key(&name) {
            self.templates.insert(name, nodes);
        }
        Ok(())
    }

    /// Parses a `template` action, or a `block`, which also defines the template that it calls.
    fn template(&mut self, word: &str) -> Result<Node> {
        let name = self.name("template clause")?;
        self.skip_spaces();
        if word == "template" && self.take(&Token::Close) {
            return Ok(Node::Template(name, None));
        }
        let pipeline = self.pipeline("template clause", &Token::Close)?;
        if word == "block" {
            self.define(name.clone())?;
        }
        Ok(Node::Template(name, Some(pipeline)))
    }

    /// Parses a pipeline through the token `end`. `context` names the action, for errors.
    fn pipeline(&mut self, context: &str, end: &Token<'_>) -> Result<Pipeline> {
        let mut pipeline = Pipeline::default();
        self.declarations(context, &mut pipeline)?;
        loop {
            self.skip_spaces();
            if self.take(end) {
                break;
            }
            let command = self.command()?;
            let executable = !matches!(
                command.first(),
                Some(Operand::Dot | Operand::Nil | Operand::Constant(_))
            );
            if !pipeline.commands.is_empty() && !executable {
                return Err(error(format!(
                    "non executable command in pipeline stage {}",
                    pipeline.commands.len() + 1
                )));
            }
            pipeline.commands.push(command);
        }
        if pipeline.commands.is_empty() {
            Err(error(format!("missing value for {context}")))
        } else {
            Ok(pipeline)
        }
    }

    /// Parses the variables that start a pipeline, if any: `$x :=`, `$x =`, or in a range `$i, $x
    /// :=`.
    fn declarations(&mut self, context: &str, pipeline: &mut Pipeline) -> Result<()> {
        loop {
            self.skip_spaces();
            let start = self.at;
            let Some(Token::Variable(name)) = self.peek().cloned() else {
                return Ok(());
            };
            self.at += 1;
            self.skip_spaces();
            let declared = self.peek() == Some(&Token::Declare);
            let comma = self.peek() == Some(&Token::Comma);
            if !declared && !comma && self.peek() != Some(&Token::Assign) {
                self.at = start;
                return Ok(());
            }
            self.at += 1;
            pipeline.variables.push(name.to_owned());
            self.variables.push(name.to_owned());
            if !comma {
                pipeline.assigns = !declared;
                return Ok(());
            }
            if context != "range" || pipeline.variables.len() > 1 {
                return Err(error(format!("too many declarations in {context}")));
            }
        }
    }

    /// Parses the operands of one stage of a pipeline, and the `|` after them, if any.
    fn command(&mut self) -> Result<Vec<Operand>> {
        let mut operands = Vec::new();
        loop {
            self.skip_spaces();
            operands.extend(self.operand()?);
            match self.peek() {
                Some(Token::Space) => {}
                Some(Token::Close | Token::RightParen) => break,
                Some(Token::Pipe) => {
                    self.at += 1;
                    self.skip_spaces();
                    if matches!(self.peek(), Some(Token::Close | Token::RightParen)) {
                        return Err(error("missing command after a pipe"));
                    }
                    break;
                }
                _ => return Err(error("unexpected text in an operand")),
            }
        }
        if operands.is_empty() {
            Err(error("empty command"))
        } else {
            Ok(operands)
        }
    }

    /// Parses an operand with its chain of fields. Consumes nothing if no operand is next.
    fn operand(&mut self) -> Result<Option<Operand>> {
        let start = self.at;
        let operand = match self.next() {
            Some(Token::Word("true")) => Operand::Constant(Value::Bool(true)),
            Some(Token::Word("false")) => Operand::Constant(Value::Bool(false)),
            Some(Token::Word("nil")) => Operand::Nil,
            Some(Token::Word(name)) if FUNCTIONS.contains(&name) => {
                Operand::Function(name.to_owned())
            }
            Some(Token::Word(name)) => return Err(error(format!("function {name:?} not defined"))),
            Some(Token::Dot) => Operand::Dot,
            Some(Token::Field(name)) => Operand::Field(vec![name.to_owned()]),
            Some(Token::Variable(name))
                if self.variables.iter().any(|variable| variable == name) =>
            {
                Operand::Variable(name.to_owned(), Vec::new())
            }
            Some(Token::Variable(name)) => {
                return Err(error(format!("undefined variable \"${name}\"")));
            }
            Some(Token::Number(text)) => Operand::Constant(Value::Number(number(text)?)),
            Some(Token::Character(text)) => Operand::Constant(character(text)?),
            Some(Token::Quoted(text)) => Operand::Constant(Value::string(unquote(text)?)),
            Some(Token::LeftParen) => {
                self.depth += 1;
                if self.depth > MAXIMUM_DEPTH {
                    return Err(error("max expression depth exceeded"));
                }
                let pipeline = self.pipeline("parenthesized pipeline", &Token::RightParen)?;
                self.depth -= 1;
                Operand::Pipeline(pipeline, Vec::new())
            }
            _ => {
                self.at = start;
                return Ok(None);
            }
        };

        let mut fields = Vec::new();
        while let Some(Token::Field(name)) = self.peek() {
            fields.push((*name).to_owned());
            self.at += 1;
        }
        if fields.is_empty() {
            return Ok(Some(operand));
        }
        Ok(Some(match operand {
            Operand::Field(first) => Operand::Field(first.into_iter().chain(fields).collect()),
            Operand::Variable(name, _) => Operand::Variable(name, fields),
            Operand::Pipeline(pipeline, _) => Operand::Pipeline(pipeline, fields),
            Operand::Function(name) => Operand::Call(name, fields),
            _ => return Err(error("unexpected . after a term")),
        }))
    }
}
