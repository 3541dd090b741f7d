//! The yes-or-no state of a node.

bitflags::bitflags! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(crate) struct Flags: u32 {
        /// It is being evaluated further up the call stack.
        const ON_STACK = 1 << 0;
        /// It is in the queue of woken nodes.
        const QUEUED = 1 << 1;
        /// It waits for another node or for an answer.
        const PARKED = 1 << 2;
        /// It may be read unfinished, to break a deadlock.
        const FROZEN = 1 << 3;
        /// It counts as sealed whatever its parent has left to do.
        const FORCE_SEALED = 1 << 4;
        /// It is wanted with everything below it.
        const FINAL = 1 << 5;
        /// The same, except for fields that only a template declares.
        const BODY = 1 << 6;
        /// It has a struct literal with fields or without embeddings.
        const STRUCT = 1 << 7;
        /// It has a struct literal with embeddings.
        const EMBEDS = 1 << 8;
        /// It has `_` as a conjunct.
        const TOP = 1 << 9;
        /// It has a struct of data that is not an answer.
        const DATA = 1 << 10;
        /// A `for` clause went through its fields before it settled.
        const ITERATED = 1 << 11;
        /// `len` counted its fields.
        const SIZED = 1 << 12;
        /// It is in a definition, an optional field or an imported package.
        const TEMPLATE = 1 << 13;
        /// It is an operand.
        const INLINE = 1 << 14;
        /// It is an operand or below one.
        const UNROOTED = 1 << 15;
        /// It is an operand or a `let`, or below one.
        const BINDING = 1 << 16;
        /// It is a fork or below one.
        const FORKED = 1 << 17;
        /// It is the body of a `try`.
        const ATTEMPT = 1 << 18;
        /// It has a conjunct that is not cyclic.
        const ACYCLIC_CONJUNCT = 1 << 19;
        /// It has a conjunct that is neither cyclic nor a reference.
        const ACYCLIC_VALUE = 1 << 20;
        /// It has a cyclic reference.
        const CYCLIC = 1 << 21;
        /// It has a reference to an ancestor.
        const CYCLIC_ANCESTOR = 1 << 22;
        /// It has a struct with `@host`.
        const HOSTED = 1 << 23;
        /// Its value depends on an unknown.
        const UNKNOWN = 1 << 24;
        /// Its set of fields or elements depends on an unknown.
        const OPEN_ENDED = 1 << 25;
        /// It has `@reference()`: its elements are pointers and are not evaluated.
        const REFERENCE = 1 << 26;
        /// It stands in for an optional field of a hosted node that the body does not set.
        const UNSET = 1 << 27;
        /// It has a field with `@watch()`: the host is told which of its fields others read.
        const WATCHED = 1 << 28;
        /// It stands in for a field with `@view()`.
        const VIEW = 1 << 29;
    }
}
