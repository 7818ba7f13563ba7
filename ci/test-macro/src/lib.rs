//! The `#[test]` attribute of `harness/tests/system`.
//!
//! Those tests have their own runner, and the built-in attribute registers tests only with libtest.

use proc_macro::TokenStream;
use quote::quote;
use syn::parse::Nothing;
use syn::{Error, ItemFn, parse_macro_input};

/// Registers a function, which may be `async`, as a `crate::runner::Test`.
///
/// An `ignore` attribute puts the test in the slow tier, as it does under libtest.
#[proc_macro_attribute]
pub fn test(arguments: TokenStream, item: TokenStream) -> TokenStream {
    parse_macro_input!(arguments as Nothing);
    let mut function = parse_macro_input!(item as ItemFn);
    if let Some(attribute) = function.attrs.iter().find(|it| it.path().is_ident("should_panic")) {
        return Error::new_spanned(attribute, "not supported in system tests")
            .into_compile_error()
            .into();
    }
    let is_slow = function.attrs.extract_if(.., |it| it.path().is_ident("ignore")).count() > 0;
    let name = &function.sig.ident;
    let call = if function.sig.asyncness.is_some() {
        quote!(|| crate::runner::block_on(#name()))
    } else {
        quote!(#name)
    };
    quote! {
        #function
        inventory::submit!(crate::runner::Test {
            path: concat!(module_path!(), "::", stringify!(#name)),
            is_slow: #is_slow,
            function: #call,
        });
    }
    .into()
}
