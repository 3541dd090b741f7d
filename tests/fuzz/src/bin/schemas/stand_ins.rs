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
    pub type Terraform = serde::de::IgnoredAny;
}

pub mod compat {
    pub struct Source;
}

pub mod binary {
    pub mod address {
        pub fn is_host(text: &str) -> bool {
            text.split('.').all(crate::package::is_label)
        }
    }

    pub mod hash {
        pub fn sha256(_: impl std::io::Read) -> std::io::Result<crate::ContentHash> {
            Err(std::io::ErrorKind::Unsupported.into())
        }
    }
}
