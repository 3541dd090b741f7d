//! The custom section `pravo:manifest`: JSON that the host reads before it compiles a component.

use proc_macro2::TokenStream;
use quote::quote;
use syn::parse::{Parse, ParseStream};
use syn::{Error, LitByteStr, LitStr, Token};

/// `"name", "version", "needs as JSON"`. If the version is omitted, the crate's version is used.
struct Manifest {
    name: LitStr,
    version: Option<LitStr>,
    needs: LitStr,
}

impl Parse for Manifest {
    fn parse(input: ParseStream<'_>) -> Result<Self, Error> {
        let name = input.parse()?;
        input.parse::<Token![,]>()?;
        let version = input.parse()?;
        input.parse::<Token![,]>()?;
        Ok(Self {
            name,
            version,
            needs: input.parse()?,
        })
    }
}

pub fn expand(input: TokenStream) -> Result<TokenStream, Error> {
    let Manifest {
        name,
        version,
        needs,
    } = syn::parse2(input)?;
    let version = version.map_or_else(
        || std::env::var("CARGO_PKG_VERSION"),
        |version| Ok(version.value()),
    );
    let version = version.map_err(|_| {
        Error::new_spanned(&name, "CARGO_PKG_VERSION is not set: specify `version`")
    })?;
    let text = format!(
        "{{\"world\":\"0.2\",\"name\":{:?},\"version\":{:?},\"needs\":{}}}",
        name.value(),
        version,
        needs.value().trim()
    );
    let bytes = LitByteStr::new(text.as_bytes(), name.span());
    let length = text.len();
    Ok(quote! {
        #[cfg(target_arch = "wasm32")]
        #[allow(unsafe_code)]
        #[used]
        #[unsafe(link_section = "pravo:manifest")]
        static PRAVO_MANIFEST: [u8; #length] = *#bytes;
    })
}
