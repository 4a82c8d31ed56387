// Reads a .dockerignore, to spare the upload of the files that it surely excludes.
//
// The gateway has the last word: it applies the whole syntax, and asks for any path that was left out wrongly.

/** @typedef {{isException: boolean, names: (string | null)[]}} Pattern Among the names, null stands for `**`. */

/**
 * Matches a name against a pattern with `*` and `?`. It returns only to the last star: a regular expression would try
 * all of them, and freeze the page.
 * @param {string} pattern @param {string} name
 */
function matchesName(pattern, name) {
  let part = 0, position = 0, afterStar = -1, starEnd = 0;
  while (part < pattern.length || position < name.length) {
    if (pattern[part] === "*") {
      afterStar = ++part;
      starEnd = position;
    } else if (position < name.length && (pattern[part] === "?" || pattern[part] === name[position])) {
      part++;
      position++;
    } else if (afterStar >= 0 && starEnd < name.length) {
      part = afterStar;
      position = ++starEnd;
    } else {
      return false;
    }
  }
  return true;
}

/** @param {string} text @returns {Pattern[]} */
export function readPatterns(text) {
  return text.split(/[\r\n]+/).filter(line => !line.startsWith("#")).flatMap(line => {
    const isException = line.trim().startsWith("!");
    const names = line.trim().slice(isException ? 1 : 0).trim().split("/").filter(name => name && name !== ".");
    // Sets and escapes are left to the gateway. Here they exclude nothing, and an exception takes back any name.
    const isSpecial = (/** @type {string} */ name) => /[[\\]/.test(name);
    if (!names.length || !isException && names.some(isSpecial)) return [];
    const spelled = names.flatMap(name => /^\*\*./.test(name) ? ["**", name.slice(1)] : [name]);
    if (spelled.at(-1) === "**") spelled.splice(-1, 0, "*");
    return [{ isException, names: spelled.map(name => name === "**" ? null : isSpecial(name) ? "*" : name) }];
  });
}

/**
 * Follows a path through a pattern. It tells whether the pattern matches the path or a folder above it, and else
 * whether it may match something below.
 * @param {Pattern} pattern @param {string[]} path
 */
function follow({ names }, path) {
  let places = new Set([0]);
  const skipStars = () => places.forEach(place => names[place] === null && places.add(place + 1));
  skipStars();
  for (const name of path) {
    places = new Set([...places].flatMap(place =>
      names[place] === null ? [place] : matchesName(names[place] ?? "", name) ? [place + 1] : []));
    skipStars();
    if (places.has(names.length)) return "matches";
  }
  return places.size ? "below" : "never";
}

/**
 * Whether a path is excluded with all that lies below it. The last pattern that matches decides.
 * @param {Pattern[]} patterns @param {string[]} path The names from the folder of the patterns' file. @param {boolean} isFolder
 */
export function excludes(patterns, path, isFolder) {
  for (const pattern of [...patterns].reverse()) {
    const reach = follow(pattern, path);
    if (reach === "matches") return !pattern.isException;
    if (reach === "below" && pattern.isException && isFolder) return false;
  }
  return false;
}
