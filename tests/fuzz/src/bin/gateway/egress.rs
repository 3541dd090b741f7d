//! The modules whose items are visible only within `egress`.

#[expect(dead_code, reason = "the target calls only part of this file")]
#[path = "../../../../../host/crates/net/src/egress/placeholder/mark.rs"]
mod mark;
#[expect(dead_code, reason = "the target calls only part of this file")]
#[path = "../../../../../host/crates/net/src/egress/relay/mask.rs"]
mod mask;
#[expect(dead_code, reason = "`mark` needs only its constants")]
#[path = "../../../../../host/crates/net/src/egress/placeholder/shape.rs"]
mod shape;
#[path = "streams.rs"]
pub mod streams;

use crate::filter;
use mark as placeholder;
