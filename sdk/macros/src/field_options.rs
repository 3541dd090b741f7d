//! Parses the options of `#[pravo(…)]` on a field, and checks that they are compatible.

use proc_macro2::TokenStream;
use quote::{quote, quote_spanned};
use syn::spanned::Spanned;
use syn::{Error, Expr, ExprLit, Field, Ident, Lit};

/// What a struct is derived as.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Role {
    Resource,
    /// A data source, an ephemeral or the provider's configuration: never planned.
    Unplanned,
    /// Flattened into other structs.
    Attributes,
    Nested,
}

/// Each row has an option, the options that it cannot be combined with, and the reason.
const CONFLICTS: [(&str, &[&str], &str); 6] = [
    (
        "identity",
        &["equivalent"],
        "two spellings would count as two objects; accept only one with `validate`",
    ),
    (
        "required",
        &["optional", "computed", "default"],
        "a required attribute is always configured",
    ),
    (
        "write_only",
        &["computed", "default", "identity"],
        "a write-only attribute is null in every plan and record",
    ),
    (
        "write_only",
        &["replace"],
        "a write-only value is not stored, so changes to it cannot be detected; add a version \
         attribute with `replace`",
    ),
    (
        "issued_once",
        &[
            "required",
            "optional",
            "default",
            "write_only",
            "identity",
            "block",
        ],
        "the service issues the secret, and only the record has it afterwards",
    ),
    (
        "block",
        &["required", "computed", "default", "sensitive", "write_only"],
        "put this option on the block's attributes instead",
    ),
];

/// The options of one field, in order. Each is a name, and the expression after its `=` if it has
/// one.
pub struct FieldOptions(Vec<(Ident, Option<Expr>)>);

impl FieldOptions {
    pub fn parse(field: &Field, role: Role) -> Result<Self, Error> {
        let mut options = Self(Vec::new());
        for attribute in field
            .attrs
            .iter()
            .filter(|attribute| attribute.path().is_ident("pravo"))
        {
            attribute.parse_nested_meta(|meta| {
                let value = if meta.input.peek(syn::Token![=]) {
                    Some(meta.value()?.parse()?)
                } else {
                    None
                };
                options.0.push((meta.path.require_ident()?.clone(), value));
                Ok(())
            })?;
        }

        // A misspelt option comes first, because it may be the cause of the other errors.
        options.builder_calls(field)?;
        options.check(role)?;

        let can_be_set = options
            .find(&[
                "required",
                "optional",
                "computed",
                "default",
                "flatten",
                "block",
                "issued_once",
            ])
            .is_some();
        if role == Role::Resource && !can_be_set {
            return Err(Error::new_spanned(
                &field.ident,
                "this attribute can never be set: mark it `required`, `optional` or `computed`",
            ));
        }
        Ok(options)
    }

    /// The first option on the field that is one of `words`.
    pub fn find(&self, words: &[&str]) -> Option<&Ident> {
        self.0
            .iter()
            .map(|(word, _)| word)
            .find(|word| words.iter().any(|wanted| word == wanted))
    }

    /// The string after `rename`.
    pub fn new_name(&self) -> Option<String> {
        self.0.iter().find_map(|(word, value)| match value {
            Some(Expr::Lit(ExprLit {
                lit: Lit::Str(name),
                ..
            })) if word == "rename" => Some(name.value()),
            _ => None,
        })
    }

    pub fn has(&self, word: &str) -> bool {
        self.find(&[word]).is_some()
    }

    /// Fails if the options contradict each other, or are not allowed in a struct with this role.
    fn check(&self, role: Role) -> Result<(), Error> {
        if let Some(word) = self.find(&["flatten"])
            && self.0.len() > 1
        {
            return Err(Error::new_spanned(
                word,
                "`flatten` cannot be combined with other options: put them on the fields of the \
                 flattened struct",
            ));
        }
        for (one, others, reason) in CONFLICTS {
            if self.has(one)
                && let Some(other) = self.find(others)
            {
                return Err(Error::new_spanned(
                    other,
                    format!("`{one}` and `{other}` are mutually exclusive: {reason}"),
                ));
            }
        }
        if let Some(word) = self.find(&["path"])
            && !self.has("identity")
        {
            return Err(Error::new_spanned(word, "`path` requires `identity`"));
        }
        if role == Role::Nested
            && let Some(word) = self.find(&["path", "block"])
        {
            return Err(Error::new_spanned(
                word,
                format!("`{word}` can only be used on a top-level attribute"),
            ));
        }
        Ok(())
    }

    /// Generates the calls to `Field`'s builder methods.
    pub fn builder_calls(&self, field: &Field) -> Result<TokenStream, Error> {
        let field_type = &field.ty;
        let adapter = quote!(::pravo_sdk::attribute::FieldType::<#field_type>);
        let call = |(word, value): &(Ident, Option<Expr>)| match (word.to_string().as_str(), value)
        {
            (
                "required" | "optional" | "computed" | "sensitive" | "write_only" | "keep_prior"
                | "identity" | "path" | "replace" | "block" | "issued_once",
                None,
            ) => Ok(quote!(.#word())),
            ("flatten", None) => Ok(TokenStream::new()),
            ("example", Some(example)) => Ok(quote!(.example(&#adapter::default_value(#example)))),
            ("replace", Some(decide)) => Ok(quote!(.replace_if(#decide))),
            ("default", Some(default)) => {
                Ok(quote!(.default_value(&#adapter::default_value(#default))))
            }
            ("validate", Some(check)) => {
                Ok(quote!(.validate::<#field_type, _>(#adapter::check(#check))))
            }
            ("equivalent", Some(compare)) => Ok(quote!(.equivalent::<#field_type>(#compare))),
            ("rename", Some(_)) if self.new_name().is_some() => Ok(TokenStream::new()),
            ("deprecated", Some(reason)) => Ok(quote!(.deprecated(#reason))),
            _ => Err(Error::new_spanned(
                word,
                "unknown option: a field accepts required, optional, computed, sensitive, \
                 write_only, keep_prior, identity, path, block, replace, replace = FUNCTION, \
                 issued_once, default = VALUE, example = VALUE, validate = CHECK, \
                 equivalent = FUNCTION, rename = STRING and deprecated = STRING, or only flatten",
            )),
        };
        self.0.iter().map(call).collect()
    }

    /// Finds an option that has no effect on this field. Also returns where it would have one, for
    /// the warning.
    fn without_effect(&self, role: Role) -> Option<(&Ident, &'static str)> {
        let resource_only = [
            "replace",
            "keep_prior",
            "identity",
            "write_only",
            "equivalent",
        ];
        if role == Role::Unplanned
            && let Some(word) = self.find(&resource_only)
        {
            return Some((word, "in a resource"));
        }

        let is_computed_by_provider =
            self.find(&["computed", "issued_once"]).is_some() && !self.has("default");
        if !is_computed_by_provider && let Some(word) = self.find(&["keep_prior"]) {
            return Some((word, "on a computed attribute without a default"));
        }

        let is_configurable = self.find(&["required", "optional", "block"]).is_some();
        if !is_configurable && let Some(word) = self.find(&["validate"]) {
            return Some((word, "on an attribute that can be configured"));
        }
        None
    }

    /// Compile-time checks that need the field's type, and a warning for an option that is harmless
    /// but has no effect.
    pub fn assertions(&self, field: &Field, role: Role) -> TokenStream {
        let field_type = &field.ty;
        let is_block = self.has("block");

        // A macro cannot emit a warning on stable Rust, so it uses a deprecated constant instead.
        let warning = self.without_effect(role).map(|(word, condition)| {
            let note = format!("`{word}` has an effect only {condition}");
            quote_spanned!(word.span()=> #[deprecated(note = #note)] const NO_EFFECT: () = (); NO_EFFECT)
        });
        quote_spanned!(field_type.span()=> const _: () = { <#field_type as ::pravo_sdk::AttributeValue>::FORM.assert(#is_block); #warning };)
    }
}
