//! The modules whose items are visible only within `egress`.
#![allow(dead_code)]

#[path = "../../../../../host/crates/net/src/egress/placeholder/mark.rs"]
mod mark;
#[path = "../../../../../host/crates/net/src/egress/relay/mask.rs"]
mod mask;
#[path = "../../../../../host/crates/net/src/egress/placeholder/shape.rs"]
mod shape;
#[path = "streams.rs"]
pub mod streams;

use crate::filter;
use mark as placeholder;
