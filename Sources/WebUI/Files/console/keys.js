// The bytes that a terminal of the type "xterm" sends for keys and for pasted text.

/** @type {Values} */
const cursorKeys = { ArrowUp: "A", ArrowDown: "B", ArrowRight: "C", ArrowLeft: "D", Home: "H", End: "F" };
/** @type {Values} */
const otherKeys = {
  Enter: "\r", Backspace: "\x7f", Tab: "\t", Escape: "\x1b", Insert: "\x1b[2~", Delete: "\x1b[3~", PageUp: "\x1b[5~", PageDown: "\x1b[6~",
  F1: "\x1bOP", F2: "\x1bOQ", F3: "\x1bOR", F4: "\x1bOS", F5: "\x1b[15~", F6: "\x1b[17~", F7: "\x1b[18~", F8: "\x1b[19~", F9: "\x1b[20~",
  F10: "\x1b[21~",
};

/**
 * Returns nothing for a key that the browser should handle: text, pasting, and Shift+Tab, which leaves the terminal.
 * @param {KeyboardEvent} event @param {boolean} hasApplicationKeys
 */
export function bytesOfKey({ key, ctrlKey, altKey, shiftKey, metaKey, isComposing, code }, hasApplicationKeys) {
  if (metaKey || isComposing || shiftKey && ["Tab", "Insert"].includes(key)) return undefined;
  const modifiers = Number(shiftKey) + 2 * Number(altKey) + 4 * Number(ctrlKey);
  if (cursorKeys[key]) return (modifiers ? `\x1b[1;${modifiers + 1}` : hasApplicationKeys ? "\x1bO" : "\x1b[") + cursorKeys[key];
  if (otherKeys[key]) return (altKey ? "\x1b" : "") + otherKeys[key];
  // Control with Alt is AltGr on Windows, and Alt alone types signs on a Mac.
  if (altKey) return !ctrlKey && code === `Key${key.toUpperCase()}` ? `\x1b${key}` : undefined;
  return ctrlKey && /^[a-uw-z@[\\\]^_ ]$/.test(key) ? String.fromCharCode(key.charCodeAt(0) & 31) : undefined;
}

/**
 * Drops control characters, so that pasted text cannot end the brackets and run by itself.
 * @param {string} text @param {boolean} isBracketed
 */
export function bytesOfPaste(text, isBracketed) {
  const typed = text.replace(/\r?\n/g, "\r").replace(/(?![\t\r])\p{Cc}/gu, "");
  return isBracketed ? `\x1b[200~${typed}\x1b[201~` : typed;
}
