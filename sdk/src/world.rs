//! The generated bindings of `wit/provider`. The crate's `wit` is the newest release.

/// The bindings that wit-bindgen generates for the world.
#[allow(unsafe_code, missing_docs, clippy::all, clippy::pedantic)]
pub mod bindings {
    wit_bindgen::generate!({
        path: "wit/deps/v0_1",
        world: "provider-world",
        pub_export_macro: true,
        export_macro_name: "export_component",
        default_bindings_module: "::pravo_sdk::guest::bindings",
    });
}

/// The imports that world 0.2 adds. A component imports only those that it calls.
#[allow(unsafe_code, missing_docs, clippy::all, clippy::pedantic)]
pub(crate) mod added {
    wit_bindgen::generate!({
        path: "wit",
        inline: "package pravo:sdk;
            world added {
                import pravo:provider/http@0.2.0;
                import pravo:provider/project@0.2.0;
                import pravo:provider/wait@0.2.0;
                import pravo:provider/transport@0.2.1;
                import pravo:provider/tcp@0.2.2;
                import pravo:provider/checkpoint@0.2.3;
            }",
        world: "pravo:sdk/added",
        generate_all,
    });
}
