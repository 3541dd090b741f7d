//! `#[function]`: a Rust function as a provider's function.

use proc_macro2::TokenStream;
use quote::quote;
use syn::{Error, FnArg, ItemFn, Pat, ReturnType};

use crate::object::documentation;

/// Emits the function unchanged, and a module of the same name whose `definition()` describes and
/// calls it.
pub fn expand(item: &ItemFn) -> Result<TokenStream, Error> {
    let name = &item.sig.ident;
    let visibility = &item.vis;
    let label = name.to_string();
    let description = documentation(&item.attrs);
    let ReturnType::Type(_, output) = &item.sig.output else {
        return Err(Error::new_spanned(
            &item.sig,
            "a provider function must return Result<T, FunctionError>",
        ));
    };

    let mut parameters = Vec::new();
    let mut arguments = Vec::new();
    for (index, input) in item.sig.inputs.iter().enumerate() {
        let FnArg::Typed(input) = input else {
            return Err(Error::new_spanned(
                input,
                "a provider function cannot take `self`",
            ));
        };
        let Pat::Ident(ident) = &*input.pat else {
            return Err(Error::new_spanned(
                input,
                "each parameter must be a plain name, not a pattern",
            ));
        };
        let parameter = ident.ident.to_string();
        let parameter_type = &input.ty;
        parameters.push(quote!(::pravo_sdk::function::parameter::<#parameter_type>(#parameter)));
        arguments
            .push(quote!(::pravo_sdk::function::argument::<#parameter_type>(arguments, #index)?));
    }

    Ok(quote! {
        #item
        #[doc = concat!("The provider function `", #label, "`.")]
        #visibility mod #name {
            #[allow(unused_imports)]
            use super::*;
            /// The definition to register with `Provider::function`.
            pub fn definition() -> ::pravo_sdk::FunctionDefinition {
                ::pravo_sdk::function::define::<#output>(
                    #label,
                    #description,
                    ::std::vec![#(#parameters),*],
                    |arguments| ::pravo_sdk::function::answer(super::#name(#(#arguments),*)),
                )
            }
        }
    })
}
