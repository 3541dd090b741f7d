//! Values and nodes as JSON.

use std::sync::atomic::{AtomicUsize, Ordering};

pub use pravo_cue_library::encode::json::{NotConcrete, compact, pretty};
use pravo_cue_library::encode::json::{line, write_compact, write_string};

use crate::Node;
use crate::graph::{Graph, Scalar};
use crate::inspect::{Concrete, details, shapes};
use crate::order::FieldOrder;
use crate::session::{LimitExceeded, Session};

/// The deepest value that is written from a session.
const MAXIMUM_DEPTH: usize = 400;

/// The bytes that are reserved for each node when a whole package is written, so that the text is
/// seldom moved.
const TYPICAL_LINE: usize = 64;

/// A value with at least this many structs or lists in it takes longer to write than a thread takes
/// to start.
const WIDE: usize = 256;

/// How many parts of a wide value a thread takes at a time.
const BATCH: usize = 32;

/// Formats a settled node like [`pretty`], without building a tree first. Returns `None` if any
/// part is not concrete; build a tree to find out which part and why. A second thread helps with
/// large values.
///
/// # Errors
/// Fails if the output exceeds the session's remaining budget.
///
/// `None` is also returned for a value that is nested more than 400 levels deep.
pub fn pretty_node(session: &mut Session, node: Node) -> Result<Option<String>, LimitExceeded> {
    let room = session.room();
    let mut writer = JsonWriter::new(session.graph(), room);
    if node == session.root() {
        writer
            .out
            .reserve(room.min(session.graph().node_count() * TYPICAL_LINE));
    }
    let written = writer.value(node, 0);
    let mut out = writer.out;
    match written {
        Ok(()) | Err(WriteFailure::NotConcrete) => session.hold(out.len(), node)?,
        Err(WriteFailure::TooLong(at)) => {
            session.hold(room.saturating_add(1).saturating_mul(2), at)?
        }
    }
    session.hold(0, node)?;
    out.push('\n');
    Ok(written.ok().map(|()| out))
}

/// Why a value was not written.
#[derive(Clone, Copy)]
enum WriteFailure {
    NotConcrete,
    /// The output ran out of room at this node.
    TooLong(Node),
}

/// Writes settled nodes.
struct JsonWriter<'g> {
    graph: &'g Graph,
    order: FieldOrder,
    out: String,
    /// How long the output may get.
    room: usize,
    /// Whether another thread is writing too.
    has_helper_thread: bool,
}

impl<'g> JsonWriter<'g> {
    fn new(graph: &'g Graph, room: usize) -> Self {
        Self {
            graph,
            order: FieldOrder::default(),
            out: String::new(),
            room,
            has_helper_thread: false,
        }
    }

    /// Appends the JSON of a node that is `depth` levels deep.
    fn value(&mut self, node: Node, depth: usize) -> Result<(), WriteFailure> {
        let concrete =
            shapes::concrete(self.graph, &self.order, node).ok_or(WriteFailure::NotConcrete)?;
        if depth > MAXIMUM_DEPTH {
            return Err(WriteFailure::NotConcrete);
        }

        match concrete {
            Concrete::Scalar(Scalar::Text(text)) => {
                write_string(&mut self.out, self.graph.scalars.texts.get(text), false)
            }
            Concrete::Scalar(scalar) => {
                write_compact(&mut self.out, &self.graph.scalars.value(scalar))
                    .map_err(|_| WriteFailure::NotConcrete)?
            }
            Concrete::List(elements) => self.composite(('[', ']'), &elements, depth)?,
            Concrete::Struct(fields) => self.composite(('{', '}'), &fields, depth)?,
        }
        if self.out.len() > self.room {
            Err(WriteFailure::TooLong(node))
        } else {
            Ok(())
        }
    }

    /// Appends an object or an array between its brackets. A wide one is written by two threads.
    fn composite(
        &mut self,
        (open, close): (char, char),
        parts: &[Node],
        depth: usize,
    ) -> Result<(), WriteFailure> {
        self.out.push(open);
        if let Some(first) = parts.first() {
            let is_wide = parts.len() >= WIDE
                && !self.has_helper_thread
                && self.graph.has_structure(self.graph.deref(*first));
            let write = || {
                if is_wide {
                    self.parts_on_two_threads(parts, depth + 1)
                } else {
                    self.parts(parts, depth + 1)
                }
            };
            stacker::maybe_grow(64 * 1024, 1024 * 1024, write)?;
            // The last part needs no comma.
            self.out.pop();
            line(&mut self.out, Some(depth));
        }
        self.out.push(close);
        Ok(())
    }

    /// Writes fields or elements, each on a new line and followed by a comma.
    fn parts(&mut self, parts: &[Node], depth: usize) -> Result<(), WriteFailure> {
        for part in parts {
            line(&mut self.out, Some(depth));
            if !self.graph.node(*part).label.is_index() {
                write_string(
                    &mut self.out,
                    details::label_text_of(self.graph, *part),
                    false,
                );
                self.out.push_str(": ");
            }
            self.value(*part, depth)?;
            self.out.push(',');
        }
        Ok(())
    }

    /// Like [`Self::parts`], on two threads. This thread takes batches from the front and a helper
    /// from the back until they meet, so neither waits long for the other. If the helper cannot
    /// start, this thread writes everything.
    ///
    /// Both threads must cut `parts` into the same batches. The shared counter hands out exactly
    /// one turn for each batch, so none is written twice or left out.
    fn parts_on_two_threads(&mut self, parts: &[Node], depth: usize) -> Result<(), WriteFailure> {
        let taken = AtomicUsize::new(0);
        let take = |_: &&[Node]| taken.fetch_add(BATCH, Ordering::Relaxed) < parts.len();
        let mut helper = Self {
            has_helper_thread: true,
            ..Self::new(self.graph, self.room.saturating_sub(self.out.len()))
        };
        let from_the_back = move || {
            parts
                .chunks(BATCH)
                .rev()
                .take_while(take)
                .map(|batch| helper.batch(batch, depth))
                .collect()
        };

        self.has_helper_thread = true;
        let (front, back) = std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().spawn_scoped(scope, from_the_back);
            let front = parts
                .chunks(BATCH)
                .take_while(take)
                .try_for_each(|batch| self.parts(batch, depth));
            let back: Result<Vec<String>, WriteFailure> = match thread {
                Ok(thread) => thread
                    .join()
                    .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
                Err(_) => Ok(Vec::new()),
            };
            (front, back)
        });
        self.has_helper_thread = false;
        front?;
        self.out.extend(back?.into_iter().rev());
        Ok(())
    }

    /// Writes parts to a text of their own.
    fn batch(&mut self, parts: &[Node], depth: usize) -> Result<String, WriteFailure> {
        self.parts(parts, depth)?;
        self.room = self.room.saturating_sub(self.out.len());
        let next = String::with_capacity(self.out.len());
        Ok(std::mem::replace(&mut self.out, next))
    }
}
