//! What the included modules import from the rest of their crates.
#![allow(dead_code)]

pub mod proto {
    include!(concat!(env!("OUT_DIR"), "/tfplugin.rs"));
}

pub mod error {
    pub const MAX_DETAIL: usize = 32 << 10;
}

pub mod rpc {
    #[derive(Clone, Copy)]
    pub enum Protocol {
        V5,
        V6,
    }
}

pub mod terraform {
    #[derive(Debug, Default, serde::Deserialize)]
    #[serde(default)]
    pub struct Terraform {
        pub variadic: std::collections::BTreeSet<String>,
        pub single_instance: bool,
    }
}
