// Routes and their certificates, of one assembly or of all. The gateway never sends a private key.

import { assemblyLink } from "../base/address.js";
import { change, get, getList, path, save, withQuery } from "../base/api.js";
import { h } from "../base/draw.js";
import { watched } from "../base/live.js";
import { Resource } from "../base/resource.js";
import { isAdmin, may } from "../base/session.js";
import { count, day, plain, when } from "../base/words.js";
import { ask, confirmLoss, report, tell } from "../parts/dialog.js";
import { button, checkbox, choice, field, labelled, rowButton } from "../parts/forms.js";
import { aside, head, help, link, loaded, row, section, state, table, warning, webLink } from "../parts/layout.js";
import { dnsRecords, drawDomain, listed } from "./domain.js";

/**
 * @typedef {{source: string, name?: string, issuer: string, hosts: string[], notAfter: string}} Certificate
 * @typedef {{address: string, organisation: string, url?: string, assembly?: string, component?: string, port?: string,
 *   servers?: number, certificate?: Certificate, reservedUntil?: string, dns?: string[], messages: string[], isAdded?: boolean,
 *   rules?: string[]}} RouteRow
 * @typedef {{host?: string, organisation: string, certificate?: Certificate, renewsAt?: string, message?: string}} CertificateRow
 * @typedef {{settings?: {directory: string, contact?: string}, account?: string, message?: string}} Acme
 */

/** @type {Values} */
const sources = { acme: "from ACME", authority: "from the cluster's authority", own: "your own" };

/** @param {string} label @param {string} name @param {boolean} required @param {string} hint */
const pemField = (label, name, required, hint) =>
  labelled(label, h("textarea", { name, required, rows: required ? 8 : 3, autocomplete: "off", spellcheck: "false" }), hint);

/** @param {Certificate} certificate */
const validity = ({ notAfter }) => Date.parse(notAfter) < Date.now() ? state("bad", "expired") : `until ${day(notAfter)}`;

/** @param {Component} component */
export const isRoutable = ({ isJob, ports, container }) =>
  !isJob && Boolean(ports?.length || (container?.exposedPorts ?? container?.portsForRoutes)?.length);

/** @param {Assembly} assembly */
export function askRoute({ name, specification }) {
  ask({
    title: "Add a route",
    body: () => [
      choice("Component", "component", specification.components.filter(isRoutable).map(each => each.name)),
      field("Address", "address", { placeholder: "chosen by the cluster" }, "A host such as shop.example.com, with a path if you like."),
      field("Port", "port", { placeholder: "the first" }, "Its name, or its number inside the container."),
      field("Admit only", "ranges", { placeholder: "everybody" }, "Addresses and ranges, such as 203.0.113.0/24."),
      aside("Nothing restarts, and later updates keep the route."),
    ],
    verb: "Add",
    async submit({ component, address, port, ranges }) {
      const order = {
        component, address: address.trim() || "auto", port: port.trim() || undefined, allowFrom: ranges.trim() ? listed(ranges) : undefined,
      };
      tell("The route is added.", await change("POST", path`assemblies/${name}/routes`, order));
    },
  });
}

/** @param {RouteRow[]} routes @param {boolean} namesAssemblies */
function routeTable(routes, namesAssemblies) {
  const release = (/** @type {string} */ host) => confirmLoss("Release", host,
    "Any organisation may then take this host name. Take it out of your DNS first.", () => change("POST", path`hosts/${host}/release`));
  const remove = (/** @type {RouteRow} */ { assembly = "", address }) => confirmLoss("Remove", `the route ${address}`,
    "The ingress nodes stop serving it. The instances go on.",
    () => change("DELETE", withQuery(path`assemblies/${assembly}/routes`, { address })));
  return table(routes, each => `${each.address} ${each.assembly}`, {
    "Address.roomy": each => [webLink(each.url ?? each.address), each.rules && aside(`It ${each.rules.join("; ")}.`), dnsRecords(each.dns),
      each.messages.map(text => h("div.small.warned", {}, plain(text)))],
    "Leads to": ({ assembly, component, port, servers = 0, reservedUntil, organisation }) => assembly
      ? [namesAssemblies && [link(assemblyLink(assembly), assembly), " · "], component, port && `, port ${port}`,
        h("div.small", {}, state(servers ? "good" : "warn", count(servers, "instance")))]
      : aside(`Nothing. ${organisation} keeps the name`, reservedUntil && ` until ${day(reservedUntil)}`, "."),
    "Certificate.wide": ({ certificate }) => certificate ? [sources[certificate.source], aside(validity(certificate))] : "–",
    ".actions": routes.some(each => !each.assembly || each.isAdded) && (each => may("operator", each.organisation) && (each.assembly
      ? each.isAdded && rowButton("Remove…", each.address, () => remove(each))
      : rowButton("Release…", each.address, () => release(each.address)))),
  }, ["No routes. A route gives a service an address that stays. A compose file can ask for one by ",
    h("code", {}, "x-megam: {routes: [auto]}"), " in the service."]);
}

/** @param {List<CertificateRow>} list */
function certificateTable({ items }) {
  const renew = (/** @type {string} */ host) => report(change("POST", path`hosts/${host}/renew`), `A certificate for ${host} is ordered.`);
  const remove = (/** @type {string} */ name, /** @type {string} */ organisation) => confirmLoss("Remove", `the certificate ${name}`,
    "Its key is deleted. Its hosts get a certificate from ACME or from the cluster's authority.",
    () => change("DELETE", withQuery(path`certificates/${name}`, { organisation })));
  return table(items, each => each.host ?? `${each.organisation} ${each.certificate?.name}`, {
    "Host.roomy": ({ host, certificate, message }) =>
      [host ?? [certificate?.hosts.join(", "), aside("No route uses it.")], message && h("div.small.warned", {}, plain(message))],
    "Issuer.wide": ({ certificate }) => certificate ? [certificate.issuer, aside(sources[certificate.source])] : "–",
    Valid: ({ certificate, renewsAt }) => certificate ? [validity(certificate), renewsAt && aside(`renews ${when(renewsAt)}`)] : "none yet",
    ".actions": ({ host, organisation, certificate: { name } = { name: undefined } }) => may("operator", organisation) && (name
      ? rowButton("Remove…", name, () => remove(name, organisation)) : host && rowButton("Renew", host, () => renew(host))),
  }, "No certificates. Each host name of a route gets one by itself.");
}

/** @param {string[]} organisations */
function askCertificate(organisations) {
  ask({
    title: "Add your own certificate",
    body: () => [
      pemField("Certificate, issuers and key", "pem", true, "In PEM, in any order. It serves every route that it covers."),
      field("Name", "title", { placeholder: "from its first host" }, "It replaces a certificate of the same name."),
      organisations.length > 1 && choice("Organisation", "organisation", organisations),
      isAdmin() && checkbox("It is for this page, and not for routes", "isForPage"),
    ],
    verb: "Add",
    async submit({ pem, title, isForPage, organisation = organisations[0] }) {
      const holder = isForPage ? "@admins" : organisation;
      const added = await change("POST", "certificates", { pem, name: title.trim() || undefined, organisation: holder });
      tell(`${added.certificate.name} is added.`, added);
    },
  });
}

/** @param {Acme} acme */
function askAcme({ settings }) {
  ask({
    title: "Choose an ACME service",
    body: () => [
      field("Directory", "directory", { required: true, value: settings?.directory },
        "letsencrypt, letsencrypt-staging, or the URL of another service."),
      field("Contact", "contact", { type: "email", value: settings?.contact },
        "Some services require it. Let's Encrypt sends no mail; a channel tells you of a failing renewal."),
      h("details", {}, h("summary", {}, "A private service, or an external account"), h("div.stack", {},
        pemField("The service's own authority", "trusted", false, "In PEM."),
        field("Account id", "externalID"), field("Account key", "externalKey", { type: "password", autocomplete: "new-password" }))),
      settings && aside("This replaces all settings, also those of a private service."),
      checkbox("I agree to the service's terms", "agree", { required: true }),
    ],
    verb: "Save",
    async submit(values) {
      const given = Object.entries(values).map(([name, value]) => [name, value.trim()]).filter(([, value]) => value);
      tell("The ACME service is set.", await change("PUT", "acme", { ...Object.fromEntries(given), agree: Boolean(values.agree) }));
    },
  });
}

/** @param {Acme} acme */
function drawAcme(acme) {
  const { settings, account, message } = acme;
  const remove = () => confirmLoss("Stop using", "ACME", "The account's key is deleted. Its certificates serve until they expire.",
    () => change("DELETE", "acme"));
  return section("ACME", [
    h("div.sheet.padded", {}, settings
      ? [settings.directory, aside(state(account ? "good" : "busy", account ? "registered" : "not registered yet"))]
      : "No service is chosen, so the cluster's own authority signs the certificates. Browsers do not trust those."),
    message && warning(plain(message)),
  ], row(button("Choose a service…", () => askAcme(acme), { class: "slim" }),
    settings && button("Stop using…", remove, { class: "slim" })));
}

/** @param {Visit} visit @returns {(shown?: Assembly) => Content} */
export function routesTab({ signal, name: assembly }) {
  /** @type {Loaded<List<RouteRow>>} */
  const routes = watched(signal, assembly || "*", () => getList("routes", { assembly }), 10);
  return shown => section("Routes", loaded(routes, "the routes", list => routeTable(list.items, !assembly)),
    row(assembly && link("#/routes", "Certificates"), help("routes", "", "About routes"),
      shown && may("operator", shown.organisation) && button("Add a route…", () => askRoute(shown), { class: "slim" })));
}

/** @param {Visit} visit @returns {Draw} */
export function routesView(visit) {
  const { signal } = visit;
  const drawRoutes = routesTab(visit);
  /** @type {Loaded<List<CertificateRow>>} */
  const certificates = watched(signal, "*", () => getList("certificates"), 10);
  /** @type {Loaded<List<Organisation>>} */
  const organisations = new Resource(signal, () => getList("organisations"), 0);
  /** @type {Loaded<Acme> | false} */
  const acme = isAdmin() && new Resource(signal, () => get("acme"), 10);
  /** @type {Loaded<import("./domain.js").Domain>} */
  const domain = new Resource(signal, () => get("domain"), 10);
  const own = () => (organisations.value?.items ?? []).map(each => each.name).filter(name => may("operator", name));
  const saveAuthority = () => report(get("route-authority").then(({ certificate }) => save(new Blob([certificate]), "routes-ca.crt")));
  return () => [
    head("Routes", "The addresses at which the ingress nodes serve your components."),
    drawRoutes(),
    loaded(domain, "the domain", drawDomain),
    section("Certificates", loaded(certificates, "the certificates", certificateTable), row(
      help("certificates", "", "About certificates"),
      certificates.value?.items.some(each => each.certificate?.source === "authority")
        && button("Download the authority", saveAuthority, { class: "slim" }),
      own().length > 0 && button("Add your own…", () => askCertificate(own()), { class: "slim" }))),
    acme && loaded(acme, "the ACME service", drawAcme),
  ];
}
