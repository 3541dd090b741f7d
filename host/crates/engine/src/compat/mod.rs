//! What exists only to keep the released API working. The rest of the engine does not use it.

pub(crate) mod adopt;
