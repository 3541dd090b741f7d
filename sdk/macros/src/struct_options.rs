//! Parses the options of `#[pravo(…)]` on a struct.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse::{Parse, ParseStream};
use syn::{DeriveInput, Error, Field, FieldsNamed, Ident, LitInt, LitStr};

use crate::field_options::Role;

const USAGE: &str = "unknown option: a struct accepts name, version and deprecated; a resource \
                     also accepts bulk, repeatable, expires, plans_delete, plan_reads, timeout, \
                     user_timeouts, confirms_create, import_id and former_name";

/// The options on a struct, as opposed to those on its fields.
pub struct StructOptions {
    /// The constants of `Object` that the options set.
    pub constants: TokenStream,
    pub has_user_timeouts: bool,
    /// The fields that `plan_reads(…)` lists, if the struct has that option.
    plan_reads: Option<Vec<Ident>>,
}

impl StructOptions {
    pub fn parse(input: &DeriveInput, fields: &FieldsNamed, role: Role) -> Result<Self, Error> {
        let mut name = String::new();
        let mut version = 0_u64;
        let mut deprecated = quote!(None);
        let mut extra_constants = Vec::new();
        let mut plan_reads = None;
        let mut has_user_timeouts = false;
        let mut former_names = Vec::<LitStr>::new();

        for attribute in input
            .attrs
            .iter()
            .filter(|attribute| attribute.path().is_ident("pravo"))
        {
            attribute.parse_nested_meta(|meta| {
                match (meta.path.require_ident()?.to_string().as_str(), role) {
                    ("name", _) => name = meta.value()?.parse::<LitStr>()?.value(),
                    ("version", _) => version = meta.value()?.parse::<LitInt>()?.base10_parse()?,
                    ("deprecated", _) => deprecated = meta.value()?.parse().map(|text: LitStr| quote!(Some(#text)))?,
                    ("bulk", _) => extra_constants.push(quote! { const BULK: bool = true; }),
                    ("repeatable", Role::Resource) => extra_constants.push(quote! { const REPEATABLE: bool = true; }),
                    ("expires", Role::Resource) => extra_constants.push(quote! { const EXPIRES: bool = true; }),
                    ("plans_delete", Role::Resource) => extra_constants.push(quote! { const PLANS_DELETE: bool = true; }),
                    ("confirms_create", Role::Resource) => extra_constants.push(quote! { const CONFIRMS_CREATE: bool = true; }),
                    ("user_timeouts", Role::Resource) => has_user_timeouts = true,
                    ("import_id", Role::Resource) => {
                        let form: LitStr = meta.value()?.parse()?;
                        extra_constants.push(quote! { const IMPORT_ID: ::core::option::Option<&'static str> = ::core::option::Option::Some(#form); });
                    }
                    ("plan_reads", Role::Resource) => plan_reads = Some(field_names(meta.input, fields)?),
                    ("former_name", Role::Resource) => former_names.push(meta.value()?.parse()?),
                    ("timeout", Role::Resource) => {
                        let seconds = timeout_seconds(&meta.value()?.parse()?)?;
                        extra_constants.push(quote! { const TIMEOUT_SECONDS: ::core::option::Option<u64> = ::core::option::Option::Some(#seconds); });
                    }
                    _ => return Err(meta.error(USAGE)),
                }
                Ok(())
            })?;
        }

        let constants = quote! {
            const NAME: &'static str = #name;
            const VERSION: u64 = #version;
            const DEPRECATED: ::core::option::Option<&'static str> = ::core::option::Option::#deprecated;
            const FORMER_NAMES: &'static [&'static str] = &[#(#former_names),*];
            const USER_TIMEOUTS: bool = #has_user_timeouts;
            #(#extra_constants)*
        };
        Ok(Self {
            constants,
            has_user_timeouts,
            plan_reads,
        })
    }

    /// Whether the struct has a `plan_reads` that omits this field.
    pub fn is_unread_by_plan(&self, field: &Field) -> bool {
        match (&self.plan_reads, &field.ident) {
            (Some(read), Some(name)) => !read.contains(name),
            _ => false,
        }
    }
}

/// Parses a list such as `(a, b)`, and checks that the struct has a field of each name.
fn field_names(input: ParseStream<'_>, fields: &FieldsNamed) -> Result<Vec<Ident>, Error> {
    let list;
    syn::parenthesized!(list in input);
    let exists = |name: &Ident| {
        fields
            .named
            .iter()
            .any(|field| field.ident.as_ref() == Some(name))
    };

    let mut names = Vec::new();
    for name in list.parse_terminated(Ident::parse, syn::Token![,])? {
        if !exists(&name) {
            return Err(Error::new_spanned(name, "the struct has no such field"));
        }
        names.push(name);
    }
    Ok(names)
}

/// Parses a duration such as `"1h"`.
fn timeout_seconds(text: &LitStr) -> Result<u64, Error> {
    let seconds = humantime::parse_duration(&text.value())
        .ok()
        .map(|duration| duration.as_secs());
    seconds
        .filter(|seconds| (1..=86_400).contains(seconds))
        .ok_or_else(|| Error::new_spanned(text, r#"the timeout must be between "1s" and "24h""#))
}
