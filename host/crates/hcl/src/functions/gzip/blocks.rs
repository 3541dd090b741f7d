//! Writes each block in the shortest of DEFLATE's three encodings.

use std::iter::repeat_n;

use super::codes::HuffmanCode;
use super::matches::{LONGEST, Piece};

const END_OF_BLOCK: usize = 256;
/// The order in which a header lists the lengths of its own code.
const HEADER_ORDER: [usize; 19] = [
    16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15,
];

/// A value and its number of bits.
type BitField = (usize, usize);

#[derive(Clone, Copy)]
struct Symbol {
    number: usize,
    extra: BitField,
}

impl Symbol {
    fn plain(number: usize) -> Self {
        Self {
            number,
            extra: (0, 0),
        }
    }

    /// Lengths and distances are like floating-point numbers: the symbol has the exponent and
    /// `precision` bits, and the others follow it.
    fn scaled(first: usize, value: usize, precision: u32) -> Self {
        let width = value.max(1).ilog2().saturating_sub(precision) as usize;
        Self {
            number: first + (width << precision) + (value >> width),
            extra: (value % (1 << width), width),
        }
    }

    /// The symbol for a piece's byte or length, and the symbol for its distance if it is a copy.
    fn of(piece: Piece) -> (Self, Option<Self>) {
        match piece {
            Piece::Byte(byte) => (Self::plain(byte.into()), None),
            Piece::Copy { length, distance } => (
                if length == LONGEST {
                    Self::plain(285)
                } else {
                    Self::scaled(257, length - 3, 2)
                },
                Some(Self::scaled(0, distance - 1, 1)),
            ),
        }
    }

    /// The symbol's word in `code`, followed by its extra bits.
    fn fields(self, code: &HuffmanCode) -> [BitField; 2] {
        [
            (code.words[self.number], code.lengths[self.number]),
            self.extra,
        ]
    }
}

/// The frequencies, up to the highest symbol. If there is no symbol, the first one counts once.
fn count(symbols: impl Iterator<Item = Symbol>) -> Vec<usize> {
    let mut counts = Vec::new();
    for Symbol { number, .. } in symbols {
        counts.resize(counts.len().max(number + 1), 0);
        counts[number] += 1;
    }
    if counts.is_empty() { vec![1] } else { counts }
}

/// The header of a compressed block, and its codes for literals and lengths (`main`) and for
/// distances.
struct BlockEncoding {
    header: Vec<BitField>,
    main: HuffmanCode,
    distances: HuffmanCode,
}

impl BlockEncoding {
    /// The predefined codes of RFC 1951, section 3.2.6.
    fn fixed() -> Self {
        let runs = [(8, 144), (9, 112), (7, 24), (8, 8)];
        Self {
            header: vec![(0b010, 3)],
            main: HuffmanCode::with_lengths(
                runs.into_iter()
                    .flat_map(|(length, times)| repeat_n(length, times))
                    .collect(),
            ),
            distances: HuffmanCode::with_lengths(vec![5; 30]),
        }
    }

    /// The given codes, with a header that describes them as in RFC 1951, section 3.2.7.
    ///
    /// The header has the block type, the numbers of lengths in each of the three codes, the
    /// three-bit lengths of the header's own code without trailing zeros, and then the compressed
    /// lengths. Each field is a value and its number of bits.
    fn dynamic(main: HuffmanCode, distances: HuffmanCode) -> Self {
        let runs = run_lengths(&[&main.lengths[..], &distances.lengths].concat());
        let code = HuffmanCode::optimal(&count(runs.iter().copied()), 7);
        let mut listed = Vec::from(
            HEADER_ORDER.map(|symbol| (code.lengths.get(symbol).copied().unwrap_or(0), 3)),
        );
        while listed.len() > 4 && listed.pop_if(|(length, _)| *length == 0).is_some() {}
        let mut header = vec![
            (0b100, 3),
            (main.lengths.len() - 257, 5),
            (distances.lengths.len() - 1, 5),
            (listed.len() - 4, 4),
        ];
        header.extend(listed);
        header.extend(runs.iter().flat_map(|run| run.fields(&code)));
        Self {
            header,
            main,
            distances,
        }
    }
}

/// Compresses the code lengths for a header. Symbol 16 repeats the previous length, and 17 and 18
/// stand for short and long runs of zeros.
///
/// `least` is the shortest run that a symbol stands for, and `width` the number of extra bits that
/// add to it (RFC 1951, section 3.2.7). Symbol 16 cannot start a run. The choices must stay Go's,
/// because other bytes could replace an object.
fn run_lengths(lengths: &[usize]) -> Vec<Symbol> {
    let mut symbols = Vec::new();
    for run in lengths.chunk_by(usize::eq) {
        let length = run[0];
        let mut left = run.len();
        while left > 0 {
            let (number, least, width) = match (length, left) {
                (0, 11..) => (18, 11, 7),
                (0, 3..) => (17, 3, 3),
                (_, 3..) if left < run.len() => (16, 3, 2),
                _ => (length, 1, 0),
            };
            let more = (left - least).min((1 << width) - 1);
            symbols.push(Symbol {
                number,
                extra: (more, width),
            });
            left -= least + more;
        }
    }
    symbols
}

#[derive(Default)]
pub(super) struct BitWriter {
    bytes: Vec<u8>,
    /// What does not fill a byte yet.
    pending: BitField,
}

impl BitWriter {
    fn write(&mut self, fields: impl IntoIterator<Item = BitField>) {
        let (bits, count) = &mut self.pending;
        for (value, width) in fields {
            *bits |= value << *count;
            *count += width;
            while *count >= 8 {
                self.bytes.push(*bits as u8);
                *bits >>= 8;
                *count -= 8;
            }
        }
    }

    /// Writes an uncompressed block, whose header is padded to a whole byte.
    fn store(&mut self, text: &[u8]) {
        let header = (self.pending.1 + 3).next_multiple_of(8) - self.pending.1;
        self.write([(0, header), (text.len(), 16), (text.len() ^ 0xffff, 16)]);
        self.bytes.extend(text);
    }

    /// Writes `pieces` as one block in the shortest encoding. `text` is what they stand for, if the
    /// block may be stored uncompressed.
    ///
    /// A stored block holds at most 65,535 bytes and has 5 more as its header. In a tie, the fixed
    /// codes win over the dynamic ones, and both over storing. Another choice would change the
    /// bytes, which must be Terraform's.
    pub(super) fn block(&mut self, pieces: &[Piece], text: Option<&[u8]>) {
        let mut symbols: Vec<_> = pieces.iter().copied().map(Symbol::of).collect();
        symbols.push((Symbol::plain(END_OF_BLOCK), None));
        let main = symbols.iter().map(|(symbol, _)| *symbol);
        let distances = symbols.iter().filter_map(|(_, distance)| *distance);
        let extra: usize = main
            .clone()
            .chain(distances.clone())
            .map(|symbol| symbol.extra.1)
            .sum();
        let main = count(main);
        let distances = count(distances);

        let cost = |encoding: &BlockEncoding| {
            let header: usize = encoding.header.iter().map(|(_, width)| width).sum();
            header + encoding.main.cost(&main) + encoding.distances.cost(&distances) + extra
        };
        let dynamic = BlockEncoding::dynamic(
            HuffmanCode::optimal(&main, 15),
            HuffmanCode::optimal(&distances, 15),
        );
        let best = std::cmp::min_by_key(BlockEncoding::fixed(), dynamic, cost);
        if let Some(text) =
            text.filter(|text| text.len() <= 0xffff && (text.len() + 5) * 8 < cost(&best))
        {
            return self.store(text);
        }

        self.write(best.header);
        for (first, distance) in symbols {
            self.write(first.fields(&best.main));
            self.write(
                distance
                    .into_iter()
                    .flat_map(|symbol| symbol.fields(&best.distances)),
            );
        }
    }

    /// Ends the output with an empty stored block, which aligns it to a byte.
    pub(super) fn flush(mut self) -> Vec<u8> {
        self.store(&[]);
        self.bytes
    }
}
