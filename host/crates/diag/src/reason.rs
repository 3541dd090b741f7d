//! Human-readable messages for operating system errors.

/// The operating system's message without the error number, such as `No such file or directory`.
pub fn reason(error: &std::io::Error) -> String {
    let text = error.to_string();
    text.split(" (os error").next().unwrap_or(&text).to_owned()
}
