//! What is deleted along with an object.
