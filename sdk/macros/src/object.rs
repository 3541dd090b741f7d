//! The derive macros, which generate a schema, a decoder and an encoder from a struct's fields.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Attribute, Data, DeriveInput, Error, Expr, ExprLit, Field, Fields, Lit, Meta};

use crate::field_options::{FieldOptions, Role};
use crate::struct_options::StructOptions;

/// Options that only work if the schema or the planner can reach the field.
const RULE_OPTIONS: [&str; 9] = [
    "identity",
    "issued_once",
    "equivalent",
    "default",
    "validate",
    "replace",
    "keep_prior",
    "write_only",
    "sensitive",
];

/// Implements `Object` for a struct, and also `AttributeValue` if the struct is nested.
pub fn derive(input: &DeriveInput, role: Role) -> Result<TokenStream, Error> {
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(
            input,
            "this macro can only be derived for a struct",
        ));
    };
    let Fields::Named(fields) = &data.fields else {
        return Err(Error::new_spanned(
            input,
            "the struct must have named fields",
        ));
    };

    let name = &input.ident;
    let struct_options = StructOptions::parse(input, fields, role)?;
    let constants = &struct_options.constants;
    let description = documentation(&input.attrs);

    let mut definitions = Vec::new();
    let mut assertions = Vec::new();
    let mut rules = Vec::new();
    let mut readers = Vec::new();
    let mut writers = Vec::new();
    let mut flattened = Vec::new();
    let mut flattened_readers = Vec::new();
    for field in &fields.named {
        let ident = &field.ident;
        let field_type = &field.ty;
        let options = FieldOptions::parse(field, role)?;
        let label = options.new_name().unwrap_or_else(|| attribute_name(field));
        let unread = struct_options
            .is_unread_by_plan(field)
            .then(|| quote!(.unread_by_plan()));

        // A flattened struct contributes its own fields, and reads them from the same object.
        if options.has("flatten") {
            rules.push(quote!(<#field_type as ::pravo_sdk::Object>::HAS_RULES));
            definitions.push(quote!(for field in <#field_type as ::pravo_sdk::Object>::fields() { fields.push(field #unread); }));
            flattened_readers
                .push(quote!(#ident: <#field_type as ::pravo_sdk::Object>::from_value(value)?));
            flattened.push(quote!(::pravo_sdk::Object::to_value(&self.#ident)));
            continue;
        }

        if struct_options.has_user_timeouts && label == "timeouts" {
            return Err(Error::new_spanned(
                ident,
                "`user_timeouts` adds the attribute timeouts by itself: remove this field",
            ));
        }
        if readers.iter().any(|(other, _)| *other == label) {
            return Err(Error::new_spanned(
                ident,
                format!("another attribute is already called {label}"),
            ));
        }

        let builder_calls = options.builder_calls(field)?;
        let description = documentation(&field.attrs);
        definitions.push(quote!(fields.push(::pravo_sdk::Field::new::<#field_type>(#label).description(#description) #builder_calls #unread);));
        assertions.push(options.assertions(field, role));
        if options.find(&RULE_OPTIONS).is_some() {
            rules.push(quote!(true));
        } else {
            rules.push(quote!(<#field_type as ::pravo_sdk::AttributeValue>::FORM.has_rules()));
        }
        readers.push((
            label.clone(),
            quote!(#ident: ::pravo_sdk::object::take(&mut members, #label)?),
        ));
        writers.push(quote!((#label, ::pravo_sdk::AttributeValue::to_value(&self.#ident))));
    }

    // Read the attributes in name order, so that no lookups are needed.
    readers.sort_by(|(a, _), (b, _)| a.cmp(b));
    let readers = readers
        .into_iter()
        .map(|(_, reader)| reader)
        .chain(flattened_readers);

    let members = (!writers.is_empty()).then(|| quote!(let mut members = value.members();));
    let nested = (role == Role::Nested).then(|| attribute_value(name));
    Ok(quote! {
        impl ::pravo_sdk::Object for #name {
            #constants
            const DESCRIPTION: &'static str = #description;
            const HAS_RULES: bool = false #(| #rules)*;
            fn fields() -> ::std::vec::Vec<::pravo_sdk::Field> {
                use ::pravo_sdk::attribute::AnyFieldType as _;
                let mut fields = ::std::vec::Vec::new();
                #(#definitions)*
                fields
            }
            fn from_value(value: &::pravo_sdk::Value) -> ::core::result::Result<Self, ::pravo_sdk::Mismatch> {
                #members
                ::core::result::Result::Ok(Self { #(#readers),* })
            }
            fn to_value(&self) -> ::pravo_sdk::Value {
                ::pravo_sdk::object::join(::std::vec![#(#writers),*], ::std::vec![#(#flattened),*])
            }
        }
        #nested
        #(#assertions)*
    })
}

/// Lets a nested struct be used as the type of an attribute.
fn attribute_value(name: &syn::Ident) -> TokenStream {
    quote! {
        impl ::pravo_sdk::AttributeValue for #name {
            const FORM: ::pravo_sdk::attribute::Form = ::pravo_sdk::attribute::Form::object(<Self as ::pravo_sdk::Object>::HAS_RULES);
            fn kind() -> ::pravo_sdk::schema::AttributeKind { ::pravo_sdk::object::nested_kind::<Self>() }
            fn nested_fields() -> ::std::vec::Vec<::pravo_sdk::Field> { <Self as ::pravo_sdk::Object>::fields() }
            fn from_value(value: &::pravo_sdk::Value) -> ::core::result::Result<Self, ::pravo_sdk::Mismatch> {
                ::pravo_sdk::object::nested_from_value(value)
            }
            fn to_value(&self) -> ::pravo_sdk::Value { ::pravo_sdk::Object::to_value(self) }
        }
    }
}

/// The attribute name of a field: its identifier without `r#`.
fn attribute_name(field: &Field) -> String {
    field
        .ident
        .as_ref()
        .map(|ident| ident.to_string().trim_start_matches("r#").to_owned())
        .unwrap_or_default()
}

/// The doc comment, without the leading space on each line.
pub fn documentation(attributes: &[Attribute]) -> String {
    let lines: Vec<_> = attributes.iter().filter_map(documentation_line).collect();
    lines.join("\n").trim().to_owned()
}

/// The text of a `#[doc = "…"]` attribute, or `None` for any other attribute.
fn documentation_line(attribute: &Attribute) -> Option<String> {
    let Meta::NameValue(pair) = &attribute.meta else {
        return None;
    };
    if !pair.path.is_ident("doc") {
        return None;
    }
    let Expr::Lit(ExprLit {
        lit: Lit::Str(text),
        ..
    }) = &pair.value
    else {
        return None;
    };

    let text = text.value();
    let line = text.strip_prefix(' ').unwrap_or(&text);
    Some(line.trim_end().to_owned())
}
