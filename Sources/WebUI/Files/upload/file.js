// Reads a chosen or dropped file for the gateway.

import { Problem } from "../base/api.js";
import { bytes } from "../base/words.js";

const largestFileBytes = 64 << 20;
const largestTextBytes = 1 << 20;

/** @param {Blob} content @param {string} name @returns {Promise<string>} */
export async function base64Of(content, name) {
  if (content.size > largestFileBytes) throw new Problem({ detail: `${name} is larger than ${bytes(largestFileBytes)}.` });
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    reader.onerror = () => reject(new Problem({ detail: `${name} cannot be read. Choose it again.` }));
    reader.readAsDataURL(content);
  });
}

/**
 * Reads UTF-8 as text to edit, and anything else as it is.
 * @param {File} file @returns {Promise<Upload>}
 */
export async function readFile(file) {
  const fileName = file.name;
  const base64 = await base64Of(file, fileName);
  if (file.size > largestTextBytes) return { base64, fileName };
  const text = await file.text();
  return text.includes("\0") || text.includes("\ufffd") ? { base64, fileName } : { text, fileName };
}
