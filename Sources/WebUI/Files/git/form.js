// The form that makes an assembly follow a repository.

import { Problem, change, newToken, path } from "../base/api.js";
import { h } from "../base/draw.js";
import { rowOf } from "../base/live.js";
import { tell } from "../parts/dialog.js";
import { Task, bind, choice, field } from "../parts/forms.js";
import { aside, help, row } from "../parts/layout.js";
import { envFileField, envFileOf, envPathField, hasEnvFile } from "../variables/env-file.js";
import { changeSource, gitLink } from "./calls.js";

const forges = [["", "Find out"], ["github", "GitHub"], ["gitlab", "GitLab"], ["gitea", "Gitea or Forgejo"], ["plain", "None"]];

/** @param {Values} draft */
export const placeFields = draft => [
  choice("Follow", "follows", [["branch", "A branch"], ["tags", "The highest of some tags"]], bind(draft, "follows")),
  draft.follows === "tags" ? field("Tags", "tags", { required: true, placeholder: "v*", ...bind(draft, "tags") })
    : field("Branch", "branch", { placeholder: "the default branch", ...bind(draft, "branch") }),
  field("Folder", "folder", { placeholder: "the repository's root", ...bind(draft, "folder") }),
  field("Project file", "file", { placeholder: "compose.yaml or Dockerfile", ...bind(draft, "file") }),
];

/** @param {Values} draft */
export const tokenField = (draft, required = false) =>
  field("Token", "token", { type: "password", autocomplete: "new-password", required, ...bind(draft, "token") },
    ["It reads a private repository over HTTPS, and writes commit statuses and comments. It is not shown again. ",
      help("git-sources", "tokens-and-deploy-keys", "The rights that it needs")]);

/** @param {Values} draft */
export const userField = draft => field("User", "user", bind(draft, "user"), "Only if the host wants a certain name with the token.");

/**
 * Returns the name that megam deploy would choose: that of the folder, or else of the repository.
 * @param {Values} draft
 */
function usualName({ url, folder }) {
  const parts = [...url.trim().replace(/\.git\/*$/, "").split(/[/:]/), ...folder.trim().split("/")].filter(part => part && part !== ".");
  return (parts.at(-1) ?? "").toLowerCase().replace(/[^a-z0-9]+/g, "-").slice(0, 63).replace(/^-|-$/g, "");
}

export class RepositoryForm {
  /** @param {AbortSignal} signal @param {string[]} organisations @param {string} [current] The launched assembly that is to follow. */
  constructor(signal, organisations, current) {
    this.signal = signal;
    this.organisations = organisations;
    this.current = current;
    /** @type {Values} */
    this.draft = {
      url: "", follows: "branch", branch: "", tags: "", folder: "", file: "", token: "", user: "", forge: "", forgeURL: "", name: "",
      organisation: organisations[0], envText: "", envPath: "",
    };
    this.task = new Task();
  }

  get isChosen() {
    return this.draft.url.trim() !== "";
  }

  async submit() {
    const { draft, current } = this;
    const assembly = current ?? (draft.name.trim() || usualName(draft));
    if (!assembly) throw new Problem({ detail: "Give the assembly a name." });
    if (!current && rowOf(assembly)) {
      throw new Problem({ detail: `${assembly} exists already. Give this one another name, or open ${assembly} and its settings.` });
    }
    const lines = !current && await envFileOf(draft);
    if (lines) {
      const changes = { envFile: { ...lines, file: draft.envPath.trim() || undefined } };
      await change("POST", path`settings/${assembly}`, { changes, organisation: draft.organisation, token: newToken() });
    }
    const given = ["url", draft.follows, "folder", "file", "token", "user", "forge", "forgeURL"].filter(name => draft[name].trim());
    const fields = Object.fromEntries(given.map(name => [name, draft[name].trim()]));
    const detail = await changeSource({ assembly, organisation: draft.organisation }, { ...fields, deploys: true });
    if (detail.warnings.length) tell(`${assembly} follows the repository.`, detail);
    if (!this.signal.aborted) location.hash = gitLink(detail.source, 0);
  }

  drawRest() {
    const { draft, task, current, organisations } = this;
    return [
      placeFields(draft), tokenField(draft),
      !current && field("Name", "title", { placeholder: usualName(draft), ...bind(draft, "name") }),
      organisations.length > 1 && choice("Organisation", "organisation", organisations, bind(draft, "organisation")),
      !current && envFileField(draft, () => {}, "Optional. If the project lacks a value, the next page asks for it."),
      !current && hasEnvFile(draft) && envPathField(draft, () => {}),
      h("details", {}, h("summary", {}, "If GitHub, GitLab or Gitea is not recognised"), h("div.stack", {},
        choice("Kind", "forge", forges, bind(draft, "forge")),
        field("Web address", "forgeURL", bind(draft, "forgeURL"), "Only if it does not follow from the repository's URL."),
        userField(draft))),
      aside(current ? `The newest commit replaces ${current} now, and so does each push.`
        : "The newest commit is deployed now, without a plan, and so is each push."),
      task.complaint(),
      row(task.submitButton("Deploy")),
    ];
  }

  draw() {
    const url = { required: true, placeholder: "https://example.com/acme/shop.git", ...bind(this.draft, "url") };
    return h("div.sheet.padded", {}, this.task.form(() => this.submit(),
      field("Repository URL", "url", url, this.isChosen && "For an SSH address, the cluster makes a deploy key."),
      this.isChosen && this.drawRest()));
  }
}
