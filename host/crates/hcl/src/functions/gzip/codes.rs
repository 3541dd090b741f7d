//! Huffman codes with a limit on their length.

/// A canonical code. Both lists are indexed by symbol.
pub(super) struct HuffmanCode {
    /// Zero for a symbol that does not occur.
    pub(super) lengths: Vec<usize>,
    /// With the first bit in the lowest place.
    pub(super) words: Vec<usize>,
}

impl HuffmanCode {
    /// The canonical code in which each symbol's word has the given length.
    pub(super) fn with_lengths(lengths: Vec<usize>) -> Self {
        let mut symbols: Vec<usize> = (0..lengths.len())
            .filter(|symbol| lengths[*symbol] > 0)
            .collect();
        symbols.sort_by_key(|symbol| lengths[*symbol]);
        // The next word is kept in the highest bits.
        let mut words = vec![0; lengths.len()];
        let mut next = 0_u16;
        for symbol in symbols {
            words[symbol] = next.reverse_bits().into();
            next = next.wrapping_add(1 << (16 - lengths[symbol]));
        }
        Self { lengths, words }
    }

    /// The best code for these frequencies, by the package-merge algorithm. In a tie, a package
    /// comes before a symbol, and a lower symbol before a higher one.
    pub(super) fn optimal(counts: &[usize], longest: usize) -> Self {
        let symbols = counts.iter().enumerate().filter(|(_, count)| **count > 0);
        let symbols: Vec<_> = symbols
            .map(|(symbol, count)| (*count, Some(symbol)))
            .collect();

        // Each row has the symbols and the pairs ("packages") of the row before, sorted by weight.
        // A package has `None` in place of a symbol.
        let mut rows: Vec<Vec<(usize, Option<usize>)>> = Vec::new();
        for _ in 0..symbols.len().saturating_sub(1).clamp(1, longest) {
            let pairs = rows.last().into_iter().flat_map(|row| row.as_chunks().0);
            let mut row: Vec<(usize, Option<usize>)> =
                pairs.map(|[a, b]| (a.0 + b.0, None)).collect();
            row.extend(&symbols);
            row.sort_unstable();
            rows.push(row);
        }

        // A symbol's length is the number of rows in which it is chosen. Choosing a package chooses
        // two entries of the row before.
        let mut lengths = vec![0; counts.len()];
        let mut wanted = 2 * symbols.len().max(2) - 2;
        for row in rows.iter().rev() {
            for (_, symbol) in row.iter().take(std::mem::take(&mut wanted)) {
                match symbol {
                    Some(symbol) => lengths[*symbol] += 1,
                    None => wanted += 2,
                }
            }
        }
        Self::with_lengths(lengths)
    }

    /// The number of bits for symbols with these frequencies.
    pub(super) fn cost(&self, counts: &[usize]) -> usize {
        counts
            .iter()
            .zip(&self.lengths)
            .map(|(count, length)| count * length)
            .sum()
    }
}
