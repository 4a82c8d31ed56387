// The organisations' logins at registries of images. The gateway never sends a password.

import { change, getList, path } from "../base/api.js";
import { Resource } from "../base/resource.js";
import { may } from "../base/session.js";
import { ago } from "../base/words.js";
import { ask, confirmLoss, tell } from "../parts/dialog.js";
import { button, choice, field, rowButton } from "../parts/forms.js";
import { aside, loaded, section, table } from "../parts/layout.js";

/** @typedef {{registry: string, user: string, organisation: string, updatedAt: string, by?: string}} RegistryLogin */

/** @param {string[]} organisations */
function askLogin(organisations) {
  ask({
    title: "Add a registry login",
    body: () => [
      field("Registry", "registry", { required: true }, "Such as docker.io or ghcr.io/team. An earlier login for it is replaced."),
      organisations.length > 1 && choice("Organisation", "organisation", organisations),
      field("User", "user", { required: true, autocomplete: "off" }),
      field("Password or token", "password", { required: true, type: "password", autocomplete: "new-password" }, "It is not shown again."),
    ],
    verb: "Add",
    async submit({ registry, user, password, organisation }) {
      await change("POST", "registries", { registry: registry.trim(), user: user.trim(), password, organisation });
      tell("The login is added. The next pull uses it.");
    },
  });
}

/** @param {RegistryLogin} login */
function remove({ registry, organisation }) {
  const [host, ...rest] = registry.split("/");
  const namespace = rest.length ? path`&namespace=${rest.join("/")}` : "";
  confirmLoss("Remove", `the login for ${registry}`, "Running instances go on. An instance whose node lacks its image waits.",
    () => change("DELETE", path`registries/${host}?organisation=${organisation}` + namespace));
}

/** @param {List<RegistryLogin>} list */
function loginTable({ items }) {
  return table(items, each => `${each.organisation} ${each.registry}`, {
    Registry: each => [each.registry, aside(each.organisation)],
    User: each => each.user,
    "Set.wide": each => [ago(each.updatedAt), each.by && aside(each.by)],
    ".actions": each => may("operator", each.organisation) && rowButton("Remove…", each.registry, () => remove(each)),
  }, "No logins. A login lets every node pull an organisation's private images.");
}

/** @param {Visit} visit @returns {Draw} */
export function registrySection({ signal }) {
  /** @type {Loaded<List<RegistryLogin>>} */
  const logins = new Resource(signal, () => getList("registries"));
  /** @type {Loaded<List<Organisation>>} */
  const organisations = new Resource(signal, () => getList("organisations"), 0);
  const add = () => askLogin((organisations.value?.items ?? []).map(each => each.name).filter(name => may("operator", name)));
  return () => section("Registries", loaded(logins, "the registry logins", loginTable),
    may("operator") && button("Add a login…", add, { class: "slim" }));
}
