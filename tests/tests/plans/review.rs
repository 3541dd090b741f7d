//! Plans that a person can review: structured diffs, folding, the summary and Markdown.
