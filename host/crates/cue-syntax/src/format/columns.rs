//! Aligns columns across consecutive lines, like Go's `text/tabwriter`.
//!
//! A tab stop terminates a cell; text after a line's last tab stop is not aligned. Consecutive
//! lines with a cell in the same column form a block, padded to its widest cell plus one space.
//! Empty columns take no room. Empty cells at the start of a line are indentation and are written
//! as tabs.

const TAB_WIDTH: usize = 8;

#[derive(Clone, Debug, Default)]
struct Cell {
    text: String,
    width: usize,
    /// Whether the cell ends in an indentation tab rather than an alignment stop.
    hard: bool,
}

/// Collects lines and writes them aligned.
#[derive(Debug, Default)]
pub(super) struct Columns {
    lines: Vec<Vec<Cell>>,
    cell: Cell,
    out: String,
}

impl Columns {
    pub(super) fn new() -> Self {
        Self {
            lines: vec![Vec::new()],
            cell: Cell::default(),
            out: String::new(),
        }
    }

    /// Appends to the current cell. Newlines in `text` do not end the row.
    pub(super) fn text(&mut self, text: &str) {
        self.cell.text.push_str(text);
        self.cell.width += text.chars().count();
    }

    /// Moves the current cell into the current line. Returns the number of cells in that line.
    fn end_cell(&mut self, hard: bool) -> usize {
        let cell = Cell {
            hard,
            ..std::mem::take(&mut self.cell)
        };
        match self.lines.last_mut() {
            Some(line) => {
                line.push(cell);
                line.len()
            }
            None => {
                self.lines.push(vec![cell]);
                1
            }
        }
    }

    /// Ends the cell with an indentation tab.
    pub(super) fn tab(&mut self) {
        self.end_cell(true);
    }

    /// Ends the cell with an alignment stop.
    pub(super) fn stop(&mut self) {
        self.end_cell(false);
    }

    pub(super) fn line_break(&mut self) {
        let cells = self.end_cell(false);
        self.lines.push(Vec::new());
        // A line without tab stops ends every column block.
        if cells == 1 {
            self.flush();
        }
    }

    /// Ends the line and every column block.
    pub(super) fn section_break(&mut self) {
        self.end_cell(false);
        self.lines.push(Vec::new());
        self.flush();
    }

    fn flush(&mut self) {
        let lines = std::mem::take(&mut self.lines);
        let mut writer = ColumnWriter {
            lines: &lines,
            widths: Vec::new(),
            out: &mut self.out,
        };
        writer.block(0, lines.len());
        self.lines.push(Vec::new());
    }

    /// Returns the aligned text.
    pub(super) fn finish(mut self) -> String {
        self.end_cell(false);
        self.flush();
        self.out
    }
}

struct ColumnWriter<'a> {
    lines: &'a [Vec<Cell>],
    widths: Vec<usize>,
    out: &'a mut String,
}

impl ColumnWriter<'_> {
    /// Aligns and writes lines `start..end`, given the widths of their leading columns in
    /// `self.widths`.
    ///
    /// Each run of lines that has a cell in the next column gets a width for it, and is handled
    /// recursively. A line's last cell belongs to no column. A column of only empty alignment stops
    /// has width 0.
    fn block(&mut self, mut start: usize, end: usize) {
        let column = self.widths.len();
        let lines = self.lines;
        let cell = |at: usize| {
            lines
                .get(at)
                .filter(|line| column + 1 < line.len())
                .and_then(|line| line.get(column))
        };
        let mut at = start;
        while at < end {
            if cell(at).is_none() {
                at += 1;
                continue;
            }
            self.write(start, at);
            start = at;
            let mut width = 0;
            let mut empty = true;
            while at < end
                && let Some(cell) = cell(at)
            {
                width = width.max(cell.width + 1);
                empty &= cell.width == 0 && !cell.hard;
                at += 1;
            }
            self.widths.push(if empty { 0 } else { width });
            self.block(start, at);
            self.widths.pop();
            start = at;
        }
        self.write(start, end);
    }

    /// Writes lines `start..end`, padding their cells to `self.widths`.
    fn write(&mut self, start: usize, end: usize) {
        for at in start..end {
            let Some(line) = self.lines.get(at) else {
                return;
            };
            let mut indentation = true;
            for (column, cell) in line.iter().enumerate() {
                indentation &= cell.width == 0;
                self.out.push_str(&cell.text);
                let Some(width) = self.widths.get(column) else {
                    continue;
                };
                if indentation {
                    let width = width.div_ceil(TAB_WIDTH) * TAB_WIDTH;
                    self.out
                        .extend(std::iter::repeat_n('\t', width / TAB_WIDTH));
                } else {
                    self.out
                        .extend(std::iter::repeat_n(' ', width.saturating_sub(cell.width)));
                }
            }
            if at + 1 < self.lines.len() {
                self.out.push('\n');
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_of_neighbours_are_aligned() {
        let mut columns = Columns::new();
        for (label, value) in [("a:", "1"), ("long:", "2")] {
            columns.tab();
            columns.text(label);
            columns.stop();
            columns.text(value);
            columns.line_break();
        }
        columns.section_break();
        columns.text("b:");
        columns.stop();
        columns.text("3");
        assert_eq!(columns.finish(), "\ta:    1\n\tlong: 2\n\nb: 3");
    }
}
