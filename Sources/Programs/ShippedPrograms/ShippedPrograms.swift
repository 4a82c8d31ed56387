// This module has no code. It depends on the programs that users get, so that one `swift build --target` links them all.
// `--product` takes one name, and each call plans the whole package again and ends with idle cores.
