//! Divides a text into bytes and copies of what came before. Every constant affects the result.

const WINDOW: usize = 1 << 15;
const SHORTEST: usize = 4;
pub(super) const LONGEST: usize = 258;
/// How far back a copy of the shortest length may reach.
const NEARBY: usize = 4096;
/// A shorter copy gives way to a longer one that starts at the next byte.
const CONVINCING: usize = 16;
/// A copy of this length ends the search.
const SUFFICIENT: usize = 128;
const CANDIDATES: usize = 128;
const HASH_BITS: u32 = 17;
const HASH_FACTOR: u32 = 0x1e35_a7bd;
const PIECES_IN_BLOCK: usize = 1 << 14;

#[derive(Clone, Copy)]
pub(super) enum Piece {
    Byte(u8),
    Copy { length: usize, distance: usize },
}

impl Piece {
    fn length(self) -> usize {
        match self {
            Self::Byte(_) => 1,
            Self::Copy { length, .. } => length,
        }
    }
}

/// Divides `text` into blocks, and calls `emit` with the pieces of each. The second argument is the
/// block's text, if Go's compressor would still have it to store uncompressed.
///
/// A copy that is shorter than [`CONVINCING`] gives way to a longer one at the next byte, which
/// `ahead` keeps for the next round. Every decision mirrors Go's, because other bytes could replace
/// an object.
pub(super) fn for_each_block(text: &[u8], mut emit: impl FnMut(&[Piece], Option<&[u8]>)) {
    let finder = MatchFinder::new(text);
    let mut pieces = Vec::new();
    let mut start = 0;
    let mut at = 0;
    let mut ahead = None;
    while at < text.len() {
        let mut piece: Piece = ahead.take().unwrap_or_else(|| finder.best(at));
        if (SHORTEST..CONVINCING).contains(&piece.length()) {
            ahead = Some(finder.best(at + 1)).filter(|next| next.length() > piece.length());
            if ahead.is_some() {
                piece = Piece::Byte(text[at]);
            }
        }
        pieces.push(piece);
        let end = at + piece.length();
        let is_full = pieces.len() == PIECES_IN_BLOCK;
        if is_full || end == text.len() {
            let is_at_hand = start >= finder.horizon(if is_full { at + 1 } else { end });
            emit(&pieces, is_at_hand.then(|| &text[start..end]));
            pieces.clear();
            start = end;
        }
        at = end;
    }
}

struct MatchFinder<'t> {
    text: &'t [u8],
    /// For each position, the distance to the last one with the same hash, or zero.
    links: Vec<u16>,
}

impl<'t> MatchFinder<'t> {
    fn new(text: &'t [u8]) -> Self {
        // Positions count from one here, so that zero means none.
        let mut latest = vec![0_usize; 1 << HASH_BITS];
        let link = |(at, bytes): (usize, &[u8; SHORTEST])| {
            let hash = u32::from_be_bytes(*bytes).wrapping_mul(HASH_FACTOR) >> (32 - HASH_BITS);
            match std::mem::replace(&mut latest[hash as usize], at) {
                0 => 0,
                earlier => u16::try_from(at - earlier).unwrap_or(0),
            }
        };
        Self {
            text,
            links: (1..).zip(text.array_windows()).map(link).collect(),
        }
    }

    /// The first position that is still in the buffer of Go's compressor when it has reached `at`.
    /// The buffer holds two windows, and drops one shortly before their end if more text follows.
    fn horizon(&self, at: usize) -> usize {
        let needed = (at + SHORTEST + LONGEST).min(self.text.len());
        needed.div_ceil(WINDOW).saturating_sub(2) * WINDOW
    }

    /// The longest copy that Go's compressor would find for the text at `at`, or else the byte
    /// there.
    fn best(&self, at: usize) -> Piece {
        let wanted = &self.text[at..self.text.len().min(at + LONGEST)];
        let first = self.horizon(at).max(at.saturating_sub(WINDOW));
        let before = |position: &usize| {
            let link = self.links.get(*position).filter(|link| **link > 0)?;
            Some(position - usize::from(*link)).filter(|earlier| *earlier >= first)
        };
        let mut best = Piece::Byte(self.text[at]);
        for from in std::iter::successors(before(&at), before).take(CANDIDATES) {
            let source = &self.text[from..];
            let distance = at - from;
            if source.get(best.length()) != wanted.get(best.length()) {
                continue;
            }
            let length = source
                .iter()
                .zip(wanted)
                .take_while(|(a, b)| a == b)
                .count();
            let shortest = if distance > NEARBY {
                SHORTEST + 1
            } else {
                SHORTEST
            };
            if length > best.length() && length >= shortest {
                best = Piece::Copy { length, distance };
                if length >= SUFFICIENT {
                    break;
                }
            }
        }
        best
    }
}
