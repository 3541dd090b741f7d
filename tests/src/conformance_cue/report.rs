//! Counts of assertions, and lines for those that fail.

use std::collections::BTreeMap;

/// Counts of assertions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Assertions that pass.
    pub passed: usize,
    /// Assertions that fail.
    pub failed: usize,
    /// Assertions that the data marks as unsupported or incorrect.
    pub todo: usize,
    /// Errors at the expected positions, counted separately.
    pub places: usize,
    /// Errors at other positions.
    pub wrong_places: usize,
    /// Structs that have the same value in every order of their fields, counted separately.
    pub orders: usize,
    /// Structs that do not.
    pub wrong_orders: usize,
}

impl Counts {
    fn add(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.todo += other.todo;
        self.places += other.places;
        self.wrong_places += other.wrong_places;
        self.orders += other.orders;
        self.wrong_orders += other.wrong_orders;
    }
}

/// The result of a run.
#[derive(Debug, Default)]
pub struct Report {
    /// By folder.
    pub folders: BTreeMap<String, Counts>,
    folder: String,
    file: String,
    /// A line for each assertion that fails.
    pub lines: Vec<String>,
}

fn shorten(text: &str) -> String {
    let text = text.replace('\n', "⏎");
    match text.char_indices().nth(160) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or("")),
        None => text,
    }
}

impl Report {
    /// Sets the file that the following assertions belong to.
    pub fn start(&mut self, folder: &str, file: &str) {
        folder.clone_into(&mut self.folder);
        file.clone_into(&mut self.file);
    }

    fn counts(&mut self) -> &mut Counts {
        self.folders.entry(self.folder.clone()).or_default()
    }

    /// Records an assertion that passes.
    pub fn pass(&mut self) {
        self.counts().passed += 1;
    }

    /// Records an assertion that fails.
    pub fn fail(&mut self, path: &str, expected: &str, got: &str) {
        self.counts().failed += 1;
        let line = format!(
            "{}: {path}: expected {}, got {}",
            self.file,
            shorten(expected),
            shorten(got)
        );
        self.lines.push(line);
    }

    /// Records an assertion that is counted separately.
    pub fn todo(&mut self) {
        self.counts().todo += 1;
    }

    /// Records whether an error has the expected positions.
    pub fn place(&mut self, holds: bool) {
        let counts = self.counts();
        if holds {
            counts.places += 1
        } else {
            counts.wrong_places += 1
        }
    }

    /// Records whether other orders of fields produce the same value.
    pub fn order(&mut self, path: &str, verdict: Result<(), String>) {
        match verdict {
            Ok(()) => self.counts().orders += 1,
            Err(got) => {
                self.counts().wrong_orders += 1;
                let line = format!(
                    "{}: {path}: another order gives another value: {}",
                    self.file,
                    shorten(&got)
                );
                self.lines.push(line);
            }
        }
    }

    /// Records the result of an assertion.
    pub fn judge(&mut self, path: &str, expected: &str, verdict: Result<(), String>) {
        match verdict {
            Ok(()) => self.pass(),
            Err(got) => self.fail(path, expected, &got),
        }
    }

    /// Adds the counts and lines from another process.
    pub fn take(&mut self, counts: Counts, lines: impl Iterator<Item = String>) {
        self.counts().add(counts);
        self.lines.extend(lines.filter(|line| !line.is_empty()));
    }

    /// Adds another report.
    pub fn add(&mut self, other: Self) {
        for (folder, counts) in other.folders {
            self.folders.entry(folder).or_default().add(counts);
        }
        self.lines.extend(other.lines);
    }

    /// The counts of all folders together.
    pub fn total(&self) -> Counts {
        let mut total = Counts::default();
        self.folders.values().for_each(|counts| total.add(*counts));
        total
    }

    /// The report as text, with the totals in the last line.
    pub fn text(&self) -> String {
        let mut out = self.lines.join("\n");
        if !out.is_empty() {
            out.push_str("\n\n");
        }
        for (folder, counts) in &self.folders {
            let Counts {
                passed,
                failed,
                todo,
                places,
                wrong_places,
                orders,
                wrong_orders,
            } = counts;
            let name = if folder.is_empty() { "." } else { folder };
            out.push_str(&format!(
                "{name}: passed {passed} failed {failed} of {}",
                passed + failed
            ));
            if *todo > 0 {
                out.push_str(&format!(", todo {todo}"));
            }
            if places + wrong_places > 0 {
                out.push_str(&format!(", places {places} of {}", places + wrong_places));
            }
            if orders + wrong_orders > 0 {
                out.push_str(&format!(", orders {orders} of {}", orders + wrong_orders));
            }
            out.push('\n');
        }
        let Counts {
            passed,
            failed,
            todo,
            places,
            wrong_places,
            orders,
            wrong_orders,
        } = self.total();
        out.push_str(&format!(
            "todo {todo}, places {places} of {}, orders {orders} of {}\n",
            places + wrong_places,
            orders + wrong_orders
        ));
        out.push_str(&format!(
            "passed {passed} failed {failed} of {}\n",
            passed + failed
        ));
        out
    }
}
