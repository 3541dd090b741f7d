//! Derives an attribute from a struct that wraps another attribute type.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Field};

/// Implements `AttributeValue` by passing everything on to the struct's only field.
pub fn derive(input: &DeriveInput) -> Result<TokenStream, Error> {
    let field = only_field(input)?;
    let member = match &field.ident {
        Some(name) => quote!(#name),
        None => quote!(0),
    };
    let field_type = &field.ty;
    let inner = quote!(<#field_type as ::pravo_sdk::AttributeValue>);

    let name = &input.ident;
    let (impl_generics, type_generics, where_clause) = input.generics.split_for_impl();
    Ok(quote! {
        impl #impl_generics ::pravo_sdk::AttributeValue for #name #type_generics #where_clause {
            const FORM: ::pravo_sdk::attribute::Form = #inner::FORM;
            const CHOICES: &'static [&'static str] = #inner::CHOICES;
            const DEFAULT_CHOICE: ::core::option::Option<&'static str> = #inner::DEFAULT_CHOICE;
            const RANGE: ::pravo_sdk::attribute::IntegerRange = #inner::RANGE;
            const SPELLING: ::core::option::Option<::pravo_sdk::attribute::Spelling> = #inner::SPELLING;
            fn nested_fields() -> ::std::vec::Vec<::pravo_sdk::Field> {
                #inner::nested_fields()
            }
            fn kind() -> ::pravo_sdk::schema::AttributeKind {
                #inner::kind()
            }
            fn from_value(value: &::pravo_sdk::Value) -> ::core::result::Result<Self, ::pravo_sdk::Mismatch> {
                ::core::result::Result::Ok(Self { #member: #inner::from_value(value)? })
            }
            fn to_value(&self) -> ::pravo_sdk::Value {
                #inner::to_value(&self.#member)
            }
        }
        impl #impl_generics ::pravo_sdk::attribute::IsNewtype for #name #type_generics #where_clause {}
    })
}

fn only_field(input: &DeriveInput) -> Result<&Field, Error> {
    if let Data::Struct(data) = &input.data
        && data.fields.len() == 1
        && let Some(field) = data.fields.iter().next()
    {
        return Ok(field);
    }
    Err(Error::new_spanned(
        &input.ident,
        "a newtype is a struct with one field; for several fields, use #[derive(Nested)]",
    ))
}
