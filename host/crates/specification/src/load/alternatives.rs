//! Finds the values of tags that a specification mentions, so that an edit can be checked for other
//! stages too.

use std::collections::{BTreeMap, BTreeSet};

use pravo_cue::syntax::lexer::Lexer;
use pravo_cue::syntax::literal::plain_string;
use pravo_cue::syntax::token::{Token, TokenKind};
use pravo_diag::SourceMap;

use super::tags::Request;
use super::{Encoding, Tags};

/// The type of [`Tags::values`].
type TagValues = BTreeSet<(String, Option<String>)>;

impl Tags {
    /// The sets of tags that differ from this one in one tag: an `@if` name is added or removed, or
    /// a field gets another of the literals that it is declared or compared with. Not all of them
    /// have to be valid.
    pub fn alternatives(&self, sources: &SourceMap) -> Vec<Self> {
        let files = sources
            .iter()
            .filter(|(_, source)| Encoding::of(source.path()) == Some(Encoding::Cue));
        let tokens: Vec<_> = files
            .flat_map(|(_, source)| tokens(source.text()))
            .collect();
        let declarations = tokens.split(|token| {
            matches!(
                token.kind,
                TokenKind::Comma | TokenKind::LeftBrace | TokenKind::RightBrace
            )
        });
        let literals = literals_by_name(declarations.clone(), &tokens);

        let mut found = BTreeSet::new();
        for declaration in declarations {
            for attribute in declaration
                .iter()
                .filter(|token| token.kind == TokenKind::Attribute)
            {
                let body = |start: &str| attribute.text.strip_prefix(start)?.strip_suffix(')');
                if let Some(condition) = body("@if(") {
                    found.extend(self.with_one_name_toggled(condition));
                }

                let Some(request) = body("@tag(").map(Request::parse) else {
                    continue;
                };
                let mut values: BTreeSet<_> = request.listed_values().into_iter().collect();
                // A field of the type `bool` needs no `type=`.
                if declaration.iter().any(|token| token.text == "bool") {
                    values.extend(["false", "true"].map(str::to_owned));
                }
                values.extend(
                    declaration
                        .iter()
                        .filter_map(|token| literals.get(&*token.text))
                        .flatten()
                        .cloned(),
                );
                for value in values {
                    found.insert(self.with_value(&request, value));
                }
            }
        }

        found
            .into_iter()
            .filter(|values| *values != self.values)
            .map(|values| Self { values })
            .collect()
    }

    /// For each name in the `condition` of an `@if`, these tags with that name added or removed.
    fn with_one_name_toggled(&self, condition: &str) -> impl Iterator<Item = TagValues> {
        condition
            .split(|c: char| !c.is_alphanumeric() && c != '_')
            .filter(|name| !name.is_empty())
            .map(|name| &self.values ^ &BTreeSet::from([(name.to_owned(), None)]))
    }

    /// These tags, with `value` in place of whatever sets the field of `request`.
    fn with_value(&self, request: &Request, value: String) -> TagValues {
        self.values
            .iter()
            .filter(|(name, _)| request.names().all(|own| own != *name))
            .cloned()
            .chain([(request.name.clone(), Some(value))])
            .collect()
    }
}

fn tokens(text: &str) -> impl Iterator<Item = Token<'_>> {
    let mut lexer = Lexer::new(text);
    std::iter::repeat_with(move || lexer.token())
        .take_while(|token| token.kind != TokenKind::EndOfFile)
}

/// The literals in the disjunctions that each name is declared with, and those that it is compared
/// with.
fn literals_by_name<'t>(
    declarations: impl Iterator<Item = &'t [Token<'t>]>,
    all: &'t [Token<'t>],
) -> BTreeMap<&'t str, BTreeSet<String>> {
    let mut literals = BTreeMap::<_, BTreeSet<_>>::new();
    for declaration in declarations
        .filter(|declaration| declaration.iter().any(|token| token.kind == TokenKind::Or))
    {
        let mut parts = declaration.rsplitn(2, |token| token.kind == TokenKind::Colon);
        if let (Some(value), Some([.., label])) = (parts.next(), parts.next()) {
            literals
                .entry(&*label.text)
                .or_default()
                .extend(value.iter().filter_map(literal));
        }
    }

    for window in all.windows(3) {
        if let [
            left,
            Token {
                kind: TokenKind::Equal | TokenKind::NotEqual,
                ..
            },
            right,
        ] = window
        {
            literals
                .entry(&*left.text)
                .or_default()
                .extend(literal(right));
            literals
                .entry(&*right.text)
                .or_default()
                .extend(literal(left));
        }
    }
    literals
}

fn literal(token: &Token<'_>) -> Option<String> {
    match token.kind {
        TokenKind::String => plain_string(&token.text),
        TokenKind::Integer => Some(token.text.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_tag_differs_at_a_time() {
        let mut sources = SourceMap::new();
        sources.add(
            "a.cue",
            "@if(debug && !quiet)\npackage a\n#Zone: \"a\" | \"b\"\nzone: #Zone @tag(zone)\nbig: \
             bool @tag(big,type=bool)",
        );
        sources.add(
            "b.cue",
            "env: string @tag(stage,short=dev)\nx: \"\\(env)-x\"\nif env == \"prod\" {}\nother: \
             \"c\" | \"d\"",
        );
        let found = Tags::parse(["dev", "debug"]).alternatives(&sources);
        let expected = [
            "big=false debug dev",
            "big=true debug dev",
            "debug dev quiet",
            "debug dev zone=a",
            "debug dev zone=b",
            "debug stage=dev",
            "debug stage=prod",
            "dev",
        ];
        assert_eq!(
            Vec::from_iter(found.iter().map(|tags| tags.arguments().join(" "))),
            expected
        );
    }
}
