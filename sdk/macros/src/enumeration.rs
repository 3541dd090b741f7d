//! Derives a string attribute from an enum without fields.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Data, DeriveInput, Error, Fields, LitStr, Variant};

pub fn derive(input: &DeriveInput) -> Result<TokenStream, Error> {
    let Data::Enum(data) = &input.data else {
        return Err(Error::new_spanned(
            input,
            "this macro can only be derived for an enum",
        ));
    };

    let name = &input.ident;
    let variants: Vec<_> = data.variants.iter().map(|variant| &variant.ident).collect();
    let labels: Vec<_> = data.variants.iter().map(label).collect::<Result<_, _>>()?;
    let default_choice = match data.variants.iter().find(|variant| is_default(variant)) {
        Some(variant) => {
            let label = label(variant)?;
            quote!(Some(#label))
        }
        None => quote!(None),
    };
    Ok(quote! {
        impl ::pravo_sdk::AttributeValue for #name {
            const CHOICES: &'static [&'static str] = &[#(#labels),*];
            const DEFAULT_CHOICE: ::core::option::Option<&'static str> = ::core::option::Option::#default_choice;
            fn kind() -> ::pravo_sdk::schema::AttributeKind {
                <::std::string::String as ::pravo_sdk::AttributeValue>::kind()
            }
            fn from_value(value: &::pravo_sdk::Value) -> ::core::result::Result<Self, ::pravo_sdk::Mismatch> {
                match <::std::string::String as ::pravo_sdk::AttributeValue>::from_value(value)?.as_str() {
                    #(#labels => ::core::result::Result::Ok(Self::#variants),)*
                    other => ::core::result::Result::Err(::pravo_sdk::Mismatch::no_choice(other, &[#(#labels),*])),
                }
            }
            fn to_value(&self) -> ::pravo_sdk::Value {
                ::pravo_sdk::Value::string(match self { #(Self::#variants => #labels),* })
            }
        }
    })
}

/// Whether `#[derive(Default)]` picks this variant.
fn is_default(variant: &Variant) -> bool {
    let mut attributes = variant.attrs.iter();
    attributes.any(|attribute| attribute.path().is_ident("default"))
}

/// The string for a variant: its `rename`, or else its name in snake case.
fn label(variant: &Variant) -> Result<String, Error> {
    if !matches!(variant.fields, Fields::Unit) {
        return Err(Error::new_spanned(variant, "a variant cannot have fields"));
    }
    let mut label = String::new();
    for letter in variant.ident.to_string().chars() {
        if letter.is_uppercase() && !label.is_empty() {
            label.push('_');
        }
        label.extend(letter.to_lowercase());
    }

    for attribute in variant
        .attrs
        .iter()
        .filter(|attribute| attribute.path().is_ident("pravo"))
    {
        attribute.parse_nested_meta(|meta| {
            if !meta.path.is_ident("rename") {
                return Err(meta.error("unknown option: a variant accepts only rename = STRING"));
            }
            label = meta.value()?.parse::<LitStr>()?.value();
            Ok(())
        })?;
    }
    Ok(label)
}
