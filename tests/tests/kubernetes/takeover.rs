//! Taking over objects from kubectl, Helm and other projects.
