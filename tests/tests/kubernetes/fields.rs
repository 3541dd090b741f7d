//! Fields that the server or other managers fill in, keep or add.
