// The fields for the inputs of a file. A draft keeps an input as `input:NAME`.

import { bind, field } from "../parts/forms.js";
import { aside } from "../parts/layout.js";
import { hasEnvFile } from "../variables/env-file.js";

/**
 * Returns the value that an earlier launch or update was given, which holds until it is changed.
 * @param {string} input @param {Assembly} [current]
 */
const givenValue = (input, current) =>
  current?.specification.givenInputs?.includes(input) ? current.specification.inputs[input] : undefined;

/** @param {string} input @param {Assembly} [current] */
const hadInput = (input, current) => current?.specification.inputs[input] !== undefined;

/** @param {Values} draft @param {Check} [check] @param {Assembly} [current] */
export function typedInputs(draft, check, current) {
  const typed = Object.entries(draft).flatMap(([key, value]) => key.startsWith("input:") ? [[key.slice("input:".length), value]] : [])
    .filter(([name]) => !check?.valid || check.inputs.some(input => input.name === name));
  return {
    inputs: Object.fromEntries(typed.filter(([, value]) => value)),
    resetInputs: typed.filter(([name, value]) => value === "" && givenValue(name, current) !== undefined).map(([name]) => name),
  };
}

/** @param {Input} input @param {Values} draft @param {Assembly | undefined} current @param {() => void} edited */
function drawInput({ name, description, missing, secret, default: fallback }, draft, current, edited) {
  const given = givenValue(name, current);
  const binding = bind(draft, `input:${name}`, edited);
  // The gateway hides a part of some values, such as the password in a URL. The rest must not be sent back as the value.
  const isHidden = secret || given?.includes("(secret)");
  const isKept = given === undefined ? (isHidden || missing) && hadInput(name, current) : binding.value === undefined;
  // A setting may have the value, so only the plan can tell that it is missing.
  const needed = hasEnvFile(draft) ? "required, here or in .env" : "required";
  return field(name, `input:${name}`, {
    ...binding, ...isHidden ? { type: "password", autocomplete: "new-password" } : { value: binding.value ?? given },
    placeholder: isKept ? "stays as it is" : fallback ?? (missing && needed),
  }, description);
}

/** @param {Values} draft @param {Check | undefined} check @param {Assembly | undefined} current @param {() => void} edited */
export function drawInputs(draft, check, current, edited) {
  // A file that the gateway wrote from values uses none of the old inputs, so a field for one would change nothing.
  const isUsed = (/** @type {Input} */ { name }) => check?.form !== "assembly" || draft.base64 || draft.text.includes(`\${${name}}`);
  const inputs = check?.inputs.filter(input => isUsed(input) || input.missing && !hadInput(input.name, current)) ?? [];
  if (!inputs.length) return aside("If the file uses inputs, they appear here.");
  return inputs.map(input => drawInput(input, draft, current, edited));
}
